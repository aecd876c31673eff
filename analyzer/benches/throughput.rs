//! Benchmarks how fast a trace is read and checked. Each figure is compared with another from the same run:
//!
//! - decoding the native file, against a plain copy of the same bytes;
//! - reading JSON Lines, against `serde_json` parsing the same lines into values;
//! - the viewer's time to its first frame: reading the trace, then computing the facts, in parallel and in sequence;
//! - the whole check at three sizes, to show how it scales, with pooled tasks and with one task per request;
//! - all Raft checks at two sizes, from the trace in memory to the verdict;
//! - `peerscope check` on a lab run of 12,000 events, from start to exit, against `peerscope --version`.
//!
//! Four more benchmarks run only when named. `memory` measures a check of 100 million events. `growth` measures many
//! shapes of trace at two sizes, and `examples` does the same for each detector's example. `rules` measures a check
//! with ten rules against one without, at two sizes.
//!
//! Run it with `cargo bench -p peerscope-analyzer`. To select some of `decode json picture check raft start`, name
//! them, as in `--bench throughput -- raft check`. The traces are synthetic: their peers elect, replicate and lock as
//! in the Raft lab.

#[cfg(unix)]
#[path = "throughput/examples.rs"]
mod examples;
#[cfg(unix)]
#[path = "throughput/growth.rs"]
mod growth;
#[cfg(unix)]
#[path = "throughput/rules.rs"]
mod rules;

use std::hint::black_box;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use peerscope_detect::detect::{self, registry::Detector, registry::Thresholds};
use peerscope_detect::facts::Facts;
use peerscope_format::shape::Record;
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::Image;
use peerscope_report::report::{self, Options};
use peerscope_trace::read;
use peerscope_trace::testing::synthetic::{lab, raft, short_tasks};

const ROUNDS: usize = 5;

fn main() {
    let named: Vec<String> = std::env::args().skip(1).filter(|argument| !argument.starts_with('-')).collect();
    let parts: [(&str, fn()); 6] = [
        ("decode", || decode(&lab(1_000_000))),
        ("json", || json(&lab(1_000_000))),
        ("picture", || first_picture(&lab(1_000_000))),
        ("check", check_growth),
        ("raft", raft_detectors),
        ("start", || command_line(&lab(12_000))),
    ];
    // It takes a minute and a GB of disk.
    #[cfg(unix)]
    if named.iter().any(|part| part == "memory") {
        memory();
    }
    #[cfg(unix)]
    if named.iter().any(|part| part == "growth") {
        growth::run();
    }
    #[cfg(unix)]
    if named.iter().any(|part| part == "examples") {
        examples::run();
    }
    #[cfg(unix)]
    if named.iter().any(|part| part == "rules") {
        rules::run();
    }
    for (_, run) in parts.iter().filter(|(name, _)| named.is_empty() || named.iter().any(|part| part == name)) {
        run();
    }
}

/// The shortest of several runs: what the machine does beside us only makes one longer.
fn shortest(mut run: impl FnMut()) -> Duration {
    let time = |()| {
        let begin = Instant::now();
        run();
        begin.elapsed()
    };
    std::iter::repeat_n((), ROUNDS).map(time).min().unwrap_or_default()
}

fn rate(count: u64, time: Duration) -> f64 {
    count as f64 / time.as_secs_f64() / 1e6
}

fn count(image: &Image) -> u64 {
    image.chunks.iter().map(|chunk| image.records(chunk).count() as u64).sum()
}

fn decode(image: &Image) {
    let events = count(image);
    let bytes: usize = image.chunks.iter().map(|chunk| chunk.payload.len()).sum();
    let walked = shortest(|| {
        for chunk in &image.chunks {
            for record in image.records(chunk) {
                black_box(record.expect("a whole record"));
            }
        }
    });
    let decoded = shortest(|| {
        for chunk in &image.chunks {
            for record in image.records(chunk) {
                let record = record.expect("a whole record");
                let shape = image.tables.shapes.get(u64::from(record.shape)).expect("its shape");
                black_box(Record::new(shape, &chunk.payload[record.values], &image.tables.strings).body());
            }
        }
    });
    let copied = shortest(|| {
        for chunk in &image.chunks {
            black_box(chunk.payload.to_vec());
        }
    });
    println!("native file, {events} events, {:.1} bytes an event, one core", bytes as f64 / events as f64);
    println!("  records        {:7.1} M events/s (target 50)", rate(events, walked));
    println!("  and typed      {:7.1} M events/s", rate(events, decoded));
    println!("  plain copy     {:7.1} M events/s ({:.1}x the records)", rate(events, copied), ratio(walked, copied));
}

fn ratio(one: Duration, other: Duration) -> f64 {
    one.as_secs_f64() / other.as_secs_f64()
}

fn json(image: &Image) {
    let text = to_json(image);
    let ours = shortest(|| {
        black_box(peerscope_format::json::read(&mut &text[..]).expect("our own lines"));
    });
    let serde = shortest(|| {
        for line in text.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
            black_box(serde_json::from_slice::<serde_json::Value>(line).expect("our own lines"));
        }
    });
    let rate = |time| rate(text.len() as u64, time);
    println!("JSON Lines, {} MB, two cores", text.len() / 1_000_000);
    println!("  read           {:7.1} MB/s (target 400)", rate(ours));
    println!("  serde_json     {:7.1} MB/s into values, one core ({:.1}x our time)", rate(serde), ratio(serde, ours));
}

fn to_json(image: &Image) -> Vec<u8> {
    let mut writer = peerscope_format::json::LineWriter::new(Vec::new());
    writer.header(&image.header).expect("memory takes all");
    let clock = image.clock();
    for chunk in &image.chunks {
        for record in image.records(chunk) {
            let record = record.expect("a whole record");
            let context = image.tables.whose(record.context, record.task);
            let shape = image.tables.shapes.get(u64::from(record.shape)).expect("its shape");
            let fields = Record::new(shape, &chunk.payload[record.values], &image.tables.strings);
            writer
                .event(clock.ns(record.ticks), record.simulated, &context, record.term, &fields)
                .expect("memory takes all");
        }
    }
    writer.into_inner()
}

fn first_picture(image: &Image) {
    let images = || [("lab".to_owned(), image.clone())];
    let read = shortest(|| drop(black_box(read::from_images(images()))));
    let (trace, problems) = read::from_images(images());
    let one_by_one = shortest(|| {
        let facts = Facts::new(&trace, &problems);
        black_box((facts.holds(), facts.waits(), facts.roles(), facts.coverage(), facts.wait_graph()));
    });
    let side_by_side = shortest(|| Facts::new(&trace, &problems).compute_for_view());
    let ms = |time: Duration| time.as_secs_f64() * 1e3;
    println!("before a first picture, {} events", trace.len());
    println!("  to a trace     {:7.1} ms (target 25, with the facts 50)", ms(read));
    println!(
        "  facts          {:7.1} ms, one by one {:.1}x of that",
        ms(side_by_side),
        ratio(one_by_one, side_by_side)
    );
}

fn check_growth() {
    println!("whole check, all detectors");
    let mut before: Option<(u64, Duration)> = None;
    for size in [100_000, 1_000_000, 5_000_000] {
        let image = lab(size);
        let events = count(&image);
        let time = (0..3).map(|_| check_once(image.clone())).min().unwrap_or_default();
        let growth = before.map_or(String::new(), |(fewer, less)| {
            format!(", {:.1}x the events, {:.1}x the time", events as f64 / fewer as f64, ratio(time, less))
        });
        println!("  {events:>9} events  {:5.2} M events/s (target 3){growth}", rate(events, time));
        let image = short_tasks(size);
        let short = (0..3).map(|_| check_once(image.clone())).min().unwrap_or_default();
        println!(
            "    short tasks     {:5.2} M events/s, {:.2}x the time (target 1.5)",
            rate(events, short),
            ratio(short, time)
        );
        before = Some((events, time));
    }
}

fn check_once(image: Image) -> Duration {
    let begin = Instant::now();
    let (trace, problems) = read::from_images([("lab".to_owned(), image)]);
    let report = report::check(&trace, &problems, &Options::default());
    assert!(report.findings.is_empty(), "a correct lab: {:?}", report.findings.first());
    black_box((trace, report));
    begin.elapsed()
}

fn raft_detectors() {
    println!("all detectors of Raft, with the facts that they need");
    let mut before: Option<(u64, Duration)> = None;
    for size in [500_000, 5_000_000] {
        let (trace, problems) = read::from_images([("raft".to_owned(), raft(size))]);
        let events = trace.len() as u64;
        let time = shortest(|| {
            let facts = Facts::new(&trace, &problems);
            let verdict = detect::run(&facts, &Thresholds::default(), is_of_raft);
            assert!(verdict.findings.is_empty(), "a correct Raft: {:?}", verdict.findings.first());
            black_box(verdict);
        });
        let growth = before.map_or(String::new(), |(fewer, less)| {
            format!(", {:.1}x the events, {:.1}x the time", events as f64 / fewer as f64, ratio(time, less))
        });
        println!("  {events:>9} events  {:5.2} M events/s (target 3){growth}", rate(events, time));
        before = Some((events, time));
    }
}

/// Whether a detector judges by what only a consensus protocol does.
fn is_of_raft(detector: &Detector) -> bool {
    let kinds = [Kind::Role, Kind::Vote, Kind::Commit, Kind::Apply, Kind::Snapshot, Kind::Persist, Kind::Progress];
    detector.judges_by.iter().any(|kind| kinds.contains(kind))
}

/// The memory of a process that checks a file, at two sizes for the growth.
#[cfg(unix)]
fn memory() {
    let folder = tempfile::tempdir().expect("a folder");
    println!("peerscope check of a large file");
    for events in [10_000_000, 100_000_000] {
        let path = folder.path().join("large.pscope");
        peerscope_trace::testing::synthetic::write(&path, events).expect("room for a trace");
        let begin = Instant::now();
        let mut command = Command::new(env!("CARGO_BIN_EXE_peerscope"));
        let status = command.arg("check").arg(&path).stdout(Stdio::null()).stderr(Stdio::null()).status();
        let time = begin.elapsed();
        black_box(status.expect("our own program"));
        // SAFETY: all-zero is a value of it, and the pointer leads to it. It tells of the largest child so far, which is this one.
        let kib = unsafe {
            let mut usage = std::mem::zeroed::<libc::rusage>();
            libc::getrusage(libc::RUSAGE_CHILDREN, &raw mut usage);
            usage.ru_maxrss as u64
        };
        let (gib, bytes) = (kib as f64 / 1_048_576.0, (kib * 1024) as f64 / events as f64);
        println!(
            "  {events:>11} events  {gib:5.2} GiB, {bytes:.1} bytes an event (targets 8, 32), {:.2} M events/s",
            rate(events, time)
        );
    }
}

fn command_line(image: &Image) {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("lab.pscope");
    let mut file = std::fs::File::create(&path).expect("a file");
    image.write_to(&mut file).expect("room for a trace");
    let run = |arguments: &[&str]| {
        shortest(|| {
            let mut command = Command::new(env!("CARGO_BIN_EXE_peerscope"));
            let status = command.args(arguments).arg(&path).stdout(Stdio::null()).stderr(Stdio::null()).status();
            black_box(status.expect("our own program"));
        })
    };
    let (check, version) = (run(&["check"]), run(&["--version"]));
    println!("peerscope check of {} events, start to exit", count(image));
    println!("  check          {:7.2} ms (target 50)", check.as_secs_f64() * 1e3);
    println!("  --version      {:7.2} ms ({:.1}x less)", version.as_secs_f64() * 1e3, ratio(check, version));
}
