//! Separates the program's failures from those that injected delays caused.
//!
//! A delay may reveal that something bad can happen. It cannot show that something good takes too long, because the
//! time was ours. So a failure is excused if it depends on a clock.

use peerscope_format::filter::PANIC_TOPIC;
use peerscope_format::vocabulary::{Body, Kind};

use super::plan::{delay_events, test_name};
use crate::detect::finding::TEST_FAILED;
use crate::detect::registry;
use crate::model::{Event, Trace};
use crate::report::FindingNote;

/// Words of failure messages that measure time.
const TIME_WORDS: &[&str] = &[
    "timeout",
    "timed out",
    "time out",
    "time limit",
    "deadline",
    "too long",
    "too slow",
    "took ",
    "elapsed",
    "in time",
    "within ",
    "never satisfied",
    "has completed",
];

/// The safety assertions of the labs' tester. All its others assume a fast network, or a leader that stays.
const LAB_SAFETY: &[&str] = &[
    "(>1) leaders",
    "but no majority",
    "committed values do not match",
    "commit index=",
    "duplicate element",
    "get wrong value",
    "in minority completed",
    "missing element",
    "not linearizable",
    "received:",
    "two clients acquired",
    "wrong order",
];

/// The tester reports this for a message that a killed peer delivers late, which a crashed process could not do.
const LAB_APPLY_ORDER: &str = "apply out of order";

/// The detectors outside the families `locks` and `signaling` that report a task which waits.
const WAITING: &[&str] = &["leaked-task", "pool-exhausted", "stuck-task", "unanswered-rpc"];

/// The detectors of those families whose errors hold whatever other tasks do next.
const CERTAIN: &[&str] =
    &["channel-misuse", "deadlock-cycle", "lock-never-released", "self-deadlock", "wait-group-misuse"];

/// Whether the delays in `trace` may explain `finding` in a correct program.
pub fn is_excused(trace: &Trace, finding: &FindingNote) -> bool {
    let in_test = |event: &Event<'_>| finding.test.is_none() || test_name(*event) == finding.test;
    let delays: Vec<_> = delay_events(trace).filter(in_test).collect();
    let end = trace.events_of(&[Kind::TestEnd]).filter(|_| finding.test.is_some()).find(in_test);
    if finding.detector != TEST_FAILED && finding.detector != "task-panicked" {
        let family = registry::find(finding.detector).map_or("", |detector| detector.family());
        let waits = WAITING.contains(&finding.detector)
            || matches!(family, "locks" | "signaling") && !CERTAIN.contains(&finding.detector);
        let last = || end.map(Event::ts).or_else(|| trace.times().max()).unwrap_or(0);
        return waits && {
            let last = last();
            delays.iter().any(|delay| end_of(*delay) >= last)
        };
    }
    if let Some(panic) = rust_panic(trace, in_test) {
        // In Rust an assertion is a panic. One in a thread or task that the test spawned is a crash.
        let is_spawned = trace.events_of(&[Kind::TaskSpawn]).any(|spawn| match spawn.body() {
            Body::TaskSpawn(body) => body.child.and_then(|child| trace.task_of(spawn, child)) == panic.task(),
            _ => false,
        });
        let is_late = mentions(&finding.title, TIME_WORDS) || !is_spawned && follows_clock(panic);
        return is_late && delays.iter().any(|delay| delay.id() < panic.id());
    }
    // The limit of a whole run also counts the delays of earlier tests.
    let Some(end) = end.filter(|end| end.field("verdict") == Some("fail")) else {
        let is_late = finding.detector == TEST_FAILED || mentions(&finding.title, TIME_WORDS);
        return is_late && delay_events(trace).next().is_some();
    };
    let message: &str = end.field("why").unwrap_or_default();
    if delays.is_empty() {
        return false;
    }
    if message.contains(LAB_APPLY_ORDER) {
        return delays.iter().any(|delay| outlives_peer(*delay));
    }
    if mentions(message, &["leak", "goroutines"]) && delays.iter().any(|delay| end_of(*delay) >= end.ts()) {
        return true;
    }
    let is_lab = delays.iter().any(|delay| trace.source(delay.source()).is_go())
        && trace.peers().ids().any(|peer| trace.peers().scope(peer).test == end.test());
    if is_lab && mentions(message, LAB_SAFETY) {
        return false;
    }
    let is_assertion = |log: &Event<'_>| log.topic() == Some("test") && log.level() == Some("error") && in_test(log);
    let assertion = trace.events_of(&[Kind::Log]).find(is_assertion);
    // A message without an assertion is that of a panic or an exit.
    let is_crash = finding.detector != TEST_FAILED || assertion.is_none() && !message.is_empty();
    mentions(message, TIME_WORDS) || !is_crash && (is_lab || follows_clock(assertion.unwrap_or(end)))
}

/// The first panic of a test that is not written in Go.
fn rust_panic<'t>(trace: &'t Trace, in_test: impl Fn(&Event<'t>) -> bool) -> Option<Event<'t>> {
    let mut panics = trace.events_of(&[Kind::Log]).filter(|log| log.topic() == Some(PANIC_TOPIC));
    panics.find(|panic| in_test(panic) && !trace.source(panic.source()).is_go())
}

fn mentions(message: &str, words: &[&str]) -> bool {
    let message = message.to_lowercase();
    words.iter().any(|word| message.contains(word))
}

fn end_of(delay: Event<'_>) -> u64 {
    delay.ts().saturating_add(delay.field("for").unwrap_or(0))
}

fn outlives_peer(delay: Event<'_>) -> bool {
    let is_own = |stop: &Event<'_>| stop.peer() == delay.peer() && stop.incarnation() == delay.incarnation();
    delay.trace().events_of(&[Kind::PeerStop]).filter(is_own).any(|stop| stop.ts() <= end_of(delay))
}

/// Whether the last wait of a task before `assertion` was ended by a clock, and not by the code under test.
fn follows_clock(assertion: Event<'_>) -> bool {
    let trace = assertion.trace();
    let Some(line) = assertion.line() else { return false };
    let mut earlier = trace.line_events(line).before(assertion.id()).iter().rev().map(|id| trace.event(id));
    let by_clock = earlier.find_map(|event| match (event.kind()?, event.field::<&str>("outcome")) {
        (Kind::SleepEnd | Kind::TimerFire, _) | (_, Some("timeout")) => Some(true),
        // A library closed it, as a context does at its deadline.
        (Kind::ChanReceived, _) if is_external(event) => Some(true),
        (Kind::ChanReceived, None | Some("ok" | "closed")) => Some(false),
        (Kind::GroupPass | Kind::TaskJoined | Kind::CondWake | Kind::RpcReturn, _) => Some(false),
        _ => None,
    });
    by_clock.unwrap_or(false)
}

/// Whether no recorded task sends on the channel of `receive` or closes it.
fn is_external(receive: Event<'_>) -> bool {
    let channel = |event: Event<'_>| (event.source(), event.field::<u64>("chan"));
    let mut uses = receive.trace().events_of(&[Kind::ChanSend, Kind::ChanSent, Kind::ChanClose]);
    !uses.any(|event| channel(event) == channel(receive))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::{Options, check};

    const DELAY: &str = r#""kind":"fault","task":2,"what":"delay","point":"lock","for":5,"rule":0,"nth":1"#;
    const PEER_DELAY: &str = r#""kind":"fault","task":2,"peer":0,"what":"delay","point":"lock","for":50,"rule":0"#;
    const SLEEP: [&str; 2] = [r#""kind":"sleep","task":1,"for":10"#, r#""kind":"sleep.end","task":1"#];
    const JOIN: &str = r#""kind":"group.pass","task":1,"group":1"#;

    /// Whether a test that does `steps` and fails with `message` is excused.
    fn excuses(steps: &[&str], message: &str) -> bool {
        let log = format!(r#""kind":"log","task":1,"topic":"test","level":"error","msg":"{message}""#);
        let end = format!(r#""kind":"test.end","task":1,"name":"T","verdict":"fail","why":"{message}""#);
        let events = [&[r#""kind":"test.begin","task":1,"name":"T""#], steps, &[&log, &end]].concat();
        let mut trace = crate::explore::trace_of(&events);
        trace.assume("language", &"go".into());
        let report = check(&trace, &[], &Options::default());
        is_excused(&trace, report.findings.iter().find(|it| it.detector == TEST_FAILED).expect("a failure"))
    }

    #[test]
    fn an_assertion_counts_if_the_test_waited_for_the_program() {
        assert!(!excuses(&[DELAY, SLEEP[0], SLEEP[1], JOIN], "a write was made after the lease expired"));
        assert!(excuses(&[DELAY, JOIN, SLEEP[0], SLEEP[1]], "not done"));
        assert!(excuses(&[DELAY, JOIN], "the request took 3s"));
        assert!(!excuses(&[DELAY, JOIN], "1 task leaked"));
        assert!(excuses(&[JOIN, &DELAY.replace(":5,", ":500,")], "1 task leaked"));
        assert!(excuses(&[DELAY, r#""kind":"chan.received","task":1,"chan":4"#], "no reply"));
    }

    #[test]
    fn a_rust_assertion_counts_unless_the_test_only_slept() {
        let excuses = |steps: &[&str], task: u32| {
            let panic = format!(r#""kind":"log","task":{task},"topic":"panic","level":"error","msg":"left != right""#);
            let end = r#""kind":"test.end","task":1,"name":"T","verdict":"fail","why":"left != right""#;
            let begin = [r#""kind":"test.begin","task":1,"name":"T""#, r#""kind":"task.spawn","task":1,"child":2"#];
            let trace = crate::explore::trace_of(&[&begin, steps, &[&panic, end]].concat());
            let report = check(&trace, &[], &Options::default());
            is_excused(&trace, report.findings.iter().find(|it| it.detector == TEST_FAILED).expect("a failure"))
        };
        assert!(excuses(&[DELAY, SLEEP[0], SLEEP[1]], 1));
        assert!(!excuses(&SLEEP, 1));
        assert!(!excuses(&[DELAY, SLEEP[0], SLEEP[1], JOIN], 1));
        assert!(!excuses(&[DELAY, r#""kind":"sleep","task":2,"for":10"#, r#""kind":"sleep.end","task":2"#], 2));
    }

    #[test]
    fn nothing_is_excused_without_a_delay() {
        assert!(!excuses(&SLEEP, "timed out"));
    }

    #[test]
    fn only_the_safety_assertions_of_a_lab_count() {
        assert!(excuses(&[PEER_DELAY, JOIN], "leader rejected Start()"));
        assert!(!excuses(&[PEER_DELAY, SLEEP[0], SLEEP[1]], "term 2 has 2 (>1) leaders"));
        assert!(!excuses(&[PEER_DELAY], "server 0 apply out of order 3"));
        assert!(excuses(&[PEER_DELAY, r#""kind":"peer.stop","task":1,"peer":0"#], "server 0 apply out of order 3"));
    }
}
