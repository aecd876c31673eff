//! Benchmarks building and querying the happens-before order of a trace.
//!
//! It measures events per second for [`Order::new`], the wait-for graph and race detection. It also measures the peak
//! memory, the growth with ten times as many events, happens-before queries per second, and the time to predict bugs in
//! other interleavings.
//!
//! Run it with `cargo bench -p peerscope-analyzer --bench order`. The default sizes are 5 M and 50 M events; pass
//! others as arguments. The traces are synthetic: 8 or 64 tasks share locks at random, so nearly every edge adds new
//! ordering. The baseline stores a plain vector clock at each event. It runs only on the smallest trace, as it takes 4
//! bytes per task and event.

mod common;

use std::hint::black_box;
use std::time::Duration;

use peerscope_detect::detect;
use peerscope_detect::detect::registry::Thresholds;
use peerscope_detect::facts::Facts;
use peerscope_trace::model::{EventId, Trace};
use peerscope_trace::order::Order;
use peerscope_trace::read;
use peerscope_trace::testing::synthetic::{owners, tasks};
use peerscope_trace::testing::vector_clocks::VectorClocks;

use self::common::{forget_peak, resident};

/// How many events the trace has on which a vector clock at each is kept.
const SMALL: u64 = 1_000_000;
const ROUNDS: usize = 3;
const QUESTIONS: usize = 1_000_000;
/// Events that are no farther apart are near.
const NEAR: u32 = 1_000;

fn main() {
    let sizes: Vec<u64> = std::env::args().skip(1).filter_map(|argument| argument.parse().ok()).collect();
    let sizes = if sizes.is_empty() { vec![5_000_000, 50_000_000] } else { sizes };
    for count in [8, 64] {
        println!("{count} tasks");
        predictions(SMALL, count);
        beside_vector_clocks(&trace(SMALL, count));
        let mut before: Option<(usize, Duration)> = None;
        for size in &sizes {
            let trace = trace(*size, count);
            let time = order(&trace);
            if let Some((fewer, less)) = before {
                let growth = time.as_secs_f64() / less.as_secs_f64();
                println!("    {:.1}x the events, {growth:.1}x the time", trace.len() as f64 / fewer as f64);
            }
            before = Some((trace.len(), time));
        }
    }
}

fn trace(events: u64, count: u64) -> Trace {
    read::from_images([("tasks".to_owned(), tasks(events, count))]).0
}

/// Tells what the order of `trace` costs; returns the time that it took.
fn order(trace: &Trace) -> Duration {
    forget_peak();
    let (order, first) = timed(|| Order::new(trace));
    let peak = resident("VmHWM:") as f64 / trace.len() as f64;
    // What the machine does beside us only makes one longer.
    let time = (1..ROUNDS).map(|_| timed(|| drop(black_box(Order::new(trace)))).1).fold(first, Duration::min);
    println!(
        "  {:>9} events: order {:.1} M events/s; with the trace {peak:.1} bytes an event at its peak",
        trace.len(),
        rate(trace.len(), time)
    );
    println!("    before? {}", questions(trace, |a, b| order.before(a, b)));
    drop(order);
    let (stuck, graph) = timed(|| Facts::new(trace, &[]).wait_graph().stuck().len());
    println!("    wait-for graph {:.1} M events/s", rate(trace.len(), graph));
    black_box(stuck);
    println!("    races {:.1} M events/s, with the order and the holds", rate(trace.len(), races(trace)));
    time
}

/// Tells what predictions cost on a trace in which most things look as if they could go wrong.
fn predictions(events: u64, tasks: u64) {
    let trace = read::from_images([("owners".to_owned(), owners(events, tasks))]).0;
    for name in ["data-race", "lock-order-inversion"] {
        let facts = Facts::new(&trace, &[]);
        let prepared = detect::run(&facts, &Thresholds::default(), |detector| detector.name == name);
        let (verdict, time) =
            common::timed(|| detect::run(&facts, &Thresholds::predicting(), |detector| detector.name == name));
        let whole = if verdict.gaps.is_empty() { "all looked at" } else { "not all looked at" };
        println!(
            "  {:>9} events: {name} predicts {} in {:.2} s, {whole} ({} without)",
            trace.len(),
            verdict.findings.len(),
            time.as_secs_f64(),
            prepared.findings.len()
        );
    }
}

/// What it takes to find that no two accesses of a variable race, two of five events being such.
fn races(trace: &Trace) -> Duration {
    let facts = Facts::new(trace, &[]);
    let (verdict, time) =
        common::timed(|| detect::run(&facts, &Thresholds::default(), |detector| detector.name == "data-race"));
    assert_eq!((verdict.findings.len(), verdict.clean), (0, vec!["data-race"]), "each variable has its lock");
    time
}

fn beside_vector_clocks(trace: &Trace) {
    let (order, ours) = timed(|| Order::new(trace));
    let (clocks, theirs) = timed(|| VectorClocks::new(trace));
    for (a, b) in [u32::MAX, NEAR].into_iter().flat_map(|most| pairs(trace, most).take(QUESTIONS / 10)) {
        assert_eq!(order.before(a, b), clocks.before(a, b), "{a:?} before {b:?}");
    }
    println!(
        "  {:>9} events beside a vector clock at each: {:.1}x as fast",
        trace.len(),
        theirs.as_secs_f64() / ours.as_secs_f64()
    );
    println!("    before? {}", questions(trace, |a, b| order.before(a, b)));
    println!(
        "    theirs  {}, {} bytes an event",
        questions(trace, |a, b| clocks.before(a, b)),
        clocks.bytes() / trace.len()
    );
}

/// How many questions a second are answered, about events anywhere and about near ones.
fn questions(trace: &Trace, before: impl Fn(EventId, EventId) -> bool) -> String {
    let [far, near] = [u32::MAX, NEAR].map(|most| {
        let pairs: Vec<_> = pairs(trace, most).take(QUESTIONS).collect();
        let (yes, time) = timed(|| pairs.iter().filter(|(a, b)| before(*a, *b)).count());
        format!("{:.1} M/s ({} % yes)", rate(QUESTIONS, time), yes * 100 / QUESTIONS)
    });
    format!("{far}, {near} of events at most {NEAR} apart")
}

/// Pairs of events, the same in each run, the earlier first and at most so far apart.
fn pairs(trace: &Trace, most: u32) -> impl Iterator<Item = (EventId, EventId)> {
    let (len, mut random) = (trace.len() as u32, 88_172_645_463_325_252_u64);
    std::iter::repeat_with(move || {
        random ^= random << 13;
        random ^= random >> 7;
        random ^= random << 17;
        let (a, b) = (random as u32 % len, (random >> 32) as u32);
        let b = if most > len { b % len } else { (a + 1 + b % most).min(len - 1) };
        (EventId(a.min(b)), EventId(a.max(b)))
    })
}

/// What `run` gives, and how long the processor worked for it: what else the machine does hardly counts. (It is one thread that does
/// the work.) Where the system does not say it, the time that passed.
fn timed<R>(run: impl FnOnce() -> R) -> (R, Duration) {
    let worked = || std::fs::read_to_string("/proc/thread-self/schedstat").ok()?.split(' ').next()?.parse::<u64>().ok();
    let before = worked();
    let (result, passed) = common::timed(run);
    let worked = worked().zip(before).map(|(after, before)| Duration::from_nanos(after.saturating_sub(before)));
    (result, worked.unwrap_or(passed))
}

fn rate(count: usize, time: Duration) -> f64 {
    count as f64 / time.as_secs_f64() / 1e6
}
