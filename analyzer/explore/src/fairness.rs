//! Decides whether a failure that needs a delay is the program's.
//!
//! A delay can show that something bad is possible. It cannot show that something good takes too long, because the time
//! was ours. So a failure is in doubt if a clock decided it. The evidence is in the events, never in the words of a
//! message; only the labs have a list of the assertions that assume timing. A preemption spends no time, and so leaves
//! no doubt.

mod unrecorded;

use std::collections::BTreeMap;
use std::fmt;

use peerscope_detect::course::{self, Symptom};
use peerscope_detect::detect::custom::Timing;
use peerscope_detect::detect::registry;
use peerscope_detect::facts::trace::failures::is_failed_assertion;
use peerscope_detect::finding::TEST_FAILED;
use peerscope_detect::kinds::Check;
use peerscope_detect::recorded;
use peerscope_format::filter::PANIC_TOPIC;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_report::report::{FindingNote, template};
use peerscope_trace::model::{Event, EventId, Trace};

use super::clocks::{self, Clocks, Decisions};
use super::plan::{delay_events, test_name};
use super::source::Sources;
use super::test_code::TestCode;

/// The detectors outside the families `locks` and `signaling` that report a task which waits.
const WAITING: &[&str] = &[
    registry::LEAKED_TASK,
    registry::OVERDUE_WAIT,
    registry::POOL_EXHAUSTED,
    registry::STUCK_TASK,
    registry::UNANSWERED_RPC,
];

/// The detectors of those families whose errors hold whatever other tasks do next.
const CERTAIN: &[&str] = &[
    registry::CHANNEL_MISUSE,
    registry::DEADLOCK_CYCLE,
    registry::LOCK_NEVER_RELEASED,
    registry::SELF_DEADLOCK,
    registry::WAIT_GROUP_MISUSE,
];

/// The time that a delayed server gets to take its snapshots. The exact value is a judgement.
const CATCH_UP_NS: u64 = 2_000_000_000;

/// Why a delay may explain a failure of a correct program. Most carry a source line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// A task waited while a delay was in progress.
    Unfinished,
    /// The run reached a time limit.
    TimeLimit,
    /// The lab's assertion assumes timing.
    LabTiming,
    /// The failing task was itself delayed.
    TestDelayed,
    /// The test slept here.
    Slept(String),
    /// A timeout won here, unlike in the run without delays.
    Timeout(String),
    /// The program read the clock here.
    Deadline(String),
    /// The pauses together took longer than a test must survive.
    Paused,
    /// The tests ran in an order that the user's command does not use.
    Shuffled,
    /// The test's own future has changed places with a task, which its runtime of one thread does not do.
    OneThread,
    /// A lab's tester has checked a message of a killed peer against the peer that replaced it.
    KilledPeer,
    /// An earlier run with the same simulated clock has left files behind.
    Leftovers,
    /// Another process of the search was writing files at the same time.
    Neighbors,
    /// The run had a temporary directory of its own.
    Tmpdir,
}

impl Doubt {
    /// Whether the test assumes that the machine is fast. It is then flaky if a short pause breaks it.
    pub fn is_about_speed(&self) -> bool {
        matches!(self, Doubt::TestDelayed | Doubt::Slept(_) | Doubt::Timeout(_) | Doubt::Deadline(_) | Doubt::Paused)
    }
}

impl fmt::Display for Doubt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Doubt::Unfinished => write!(f, "a delay was still in progress when the test ended"),
            Doubt::TimeLimit => write!(f, "the run reached a time limit"),
            Doubt::LabTiming => write!(f, "this assertion of the tester assumes that peers and the network are fast"),
            Doubt::TestDelayed => write!(f, "the test itself was delayed before it asserted"),
            Doubt::Slept(at) => write!(f, "the test waited for time, not for the program, at {at}"),
            Doubt::Timeout(at) => write!(f, "a timeout won at {at}, and does not without delays"),
            Doubt::Deadline(at) => write!(f, "the delays can change the comparison of times at {at}"),
            Doubt::Paused => write!(f, "it needs a pause that is longer than --pause"),
            Doubt::Shuffled => write!(f, "the command does not run the tests in this order"),
            Doubt::OneThread => write!(f, "the test assumes the order in which one thread runs its tasks"),
            Doubt::Leftovers => write!(f, "it has met the files of an earlier run with the same simulated clock"),
            Doubt::Neighbors => write!(f, "it ran beside another test that writes files, and passes alone"),
            Doubt::Tmpdir => write!(f, "it had a temporary directory of its own, and passes with yours"),
            Doubt::KilledPeer => write!(f, "the tester has received the entry from a peer that it had already killed"),
        }
    }
}

/// What clocks decided in a run without delays, by test.
#[derive(Clone, Debug, Default)]
pub struct Baseline(pub(super) BTreeMap<Option<String>, Decisions>);

impl Baseline {
    /// Adds the tests of a trace.
    pub fn add(&mut self, trace: &Trace) {
        self.0.extend(clocks::read(trace).into_iter().map(|(test, clocks)| (test, clocks.decisions)));
    }
}

/// Whether the async tasks of `trace` have run in an order that a test on one thread may assume never happens.
pub fn has_reordered_test(trace: &Trace) -> bool {
    trace.events_with_field(&[Kind::Fault], "with_test").any(|event| event.field("one_thread") == Some(true))
}

/// Whether a lab's tester has failed on an entry that it received from a peer that it had killed. No solution can
/// prevent that, because the peer may already be blocked in its send.
pub fn fails_on_killed_peer(trace: &Trace) -> bool {
    let sender = || {
        let mut reports = trace.events_of(&[Kind::Log, Kind::TestEnd]);
        let (failure, message) = reports.find_map(|event| Some((event, failure_message(event)?)))?;
        course::assumes_instant_kill(&message).then_some(())?;
        let earlier = std::iter::successors(Some(failure.id()), |id| trace.previous_in_line(*id));
        let received = earlier.map(|id| trace.event(id)).find(|it| it.kind() == Some(Kind::ChanReceived))?;
        let channel = received.field::<u64>("chan");
        let send = trace.events_of(&[Kind::ChanSend, Kind::ChanSent]).find(|it| it.field("chan") == channel)?;
        Some((send.peer()?, send.incarnation(), failure.id()))
    };
    course::is_lab(trace)
        && sender().is_some_and(|(peer, incarnation, failure)| {
            let mut stops = trace.events_of(&[Kind::PeerStop]).take_while(|stop| stop.id() < failure);
            stops.any(|stop| stop.peer() == Some(peer) && stop.incarnation() == incarnation)
        })
}

/// The text of a failed assertion, a panic or a failed test. After `log.Fatalf`, only the test's end says that it failed.
fn failure_message(event: Event<'_>) -> Option<String> {
    match event.body() {
        Body::Log(log) if is_failure(&event) => Some(template::render(log.msg.unwrap_or_default(), log.args)),
        Body::TestEnd(end) if end.verdict == Some("fail") => Some(end.why.unwrap_or_default().to_owned()),
        _ => None,
    }
}

/// How the delays in `trace` may explain `finding` in a correct program, if they can.
pub fn doubt(trace: &Trace, finding: &FindingNote, baseline: &Baseline, sources: Sources<'_>) -> Option<Doubt> {
    let in_test = |event: &Event<'_>| finding.test.is_none() || test_name(*event) == finding.test;
    let delays: Vec<_> = delay_events(trace).filter(in_test).collect();
    let ends = || trace.events_of(&[Kind::TestEnd]).filter(|_| finding.test.is_some()).filter(in_test);
    if finding.detector != TEST_FAILED && finding.detector != registry::TASK_PANICKED {
        let last = ends().next().map(Event::ts).or_else(|| trace.times().max()).unwrap_or(0);
        let is_unfinished = reports_wait(finding) && delays.iter().any(|delay| end_of(*delay) >= last);
        return is_unfinished.then_some(Doubt::Unfinished);
    }
    let end = ends().find(|end| end.field("verdict") == Some("fail"));
    let Some(failure) = trace.events_of(&[Kind::Log]).filter(is_failure).find(in_test).or(end) else {
        // The limit of a whole run also counts the delays of earlier tests.
        return (finding.detector == TEST_FAILED && delay_events(trace).next().is_some()).then_some(Doubt::TimeLimit);
    };
    let delays: Vec<_> = delays.into_iter().filter(|delay| delay.id() < failure.id()).collect();
    // Nodes must survive any delay. Their deadlines only begin after the last one.
    if delays.is_empty() || peerscope_detect::nodes::run_in(trace, failure.test()) {
        return None;
    }
    if course::is_lab(trace) {
        let message = end.and_then(|end| end.field("why")).unwrap_or(&*finding.title);
        // A scenario's last checks use the tester's words, but their deadlines only begin after the last delay.
        let cause = recorded::cause(end.unwrap_or(failure));
        if recorded::check(cause, message).is_some_and(Check::follows_faults) {
            return None;
        }
        return doubt_in_lab(failure, cause, message, &delays);
    }
    let test = test_name(failure);
    // A goroutine of a dependency can belong to no test, and still fail because of one.
    let is_of_any_test = test.is_none() && unrecorded::is_of_adopted_goroutine(failure);
    let tests = clocks::read(trace).into_iter().filter(|(name, _)| is_of_any_test || *name == test);
    deciding_limit(failure, &delays, tests, baseline, sources)
}

/// The same for a process of tests that has exited with an error, although it has no finding.
pub fn doubt_of_exit(trace: &Trace, baseline: &Baseline, sources: Sources<'_>) -> Option<Doubt> {
    let delays = Vec::from_iter(delay_events(trace));
    if delays.is_empty() {
        return None;
    }
    // Without the time of the exit, nothing shows what has led to it. In a lab, only the known assertions are judged.
    let Some(exit) = trace.events_of(&[Kind::ProcessEnd]).last().filter(|_| !course::is_lab(trace)) else {
        return Some(Doubt::Paused);
    };
    deciding_limit(exit, &delays, clocks::read(trace).into_iter(), baseline, sources)
}

/// The timeout or the wait through which the `delays` may have caused a `failure`. `tests` has the clocks of each test
/// that can have taken part. There must be a delay.
fn deciding_limit(
    failure: Event<'_>,
    delays: &[Event<'_>],
    mut tests: impl Iterator<Item = (Option<String>, Clocks)>,
    baseline: &Baseline,
    sources: Sources<'_>,
) -> Option<Doubt> {
    let by_clocks = |(test, clocks): (_, Clocks)| {
        let since_start = |ts: u64| ts.saturating_sub(clocks.start);
        let spans = Vec::from_iter(delays.iter().map(|delay| since_start(delay.ts())..since_start(end_of(*delay))));
        let plain = baseline.0.get(&test).cloned().unwrap_or_default();
        let changed = clocks.decisions.changed(&plain, &spans, since_start(failure.ts()));
        let changed =
            changed.map(|(at, is_comparison)| if is_comparison { Doubt::Deadline } else { Doubt::Timeout }(at.into()));
        let compared = changed.clone().filter(|it| matches!(it, Doubt::Deadline(_)));
        compared.or_else(|| sleep_before(failure, delays, &clocks, sources)).or(changed)
    };
    // A stall holds up all tasks, and so the test too.
    let holds_test = |delay: &Event<'_>| delay.field("own") == Some(true) || delay.field("what") == Some("stall");
    let is_verdict = is_assertion(failure);
    let is_test_delayed = is_verdict && delays.iter().any(holds_test);
    let has_unrecorded_limit = unrecorded::may_be_watchdog(failure, delays)
        || is_verdict && unrecorded::may_have_measured_pause(failure, delays);
    // The weakest doubt comes last, because `confirm` may dismiss it.
    tests
        .find_map(by_clocks)
        .or_else(|| rust_clock_reading(failure, delays[0], sources))
        .or(is_test_delayed.then_some(Doubt::TestDelayed))
        .or(has_unrecorded_limit.then_some(Doubt::Paused))
}

/// The same for a violation of a project's own rule.
pub fn doubt_of_rule(trace: &Trace, timing: Timing) -> Option<Doubt> {
    let is_left_behind = |task| trace.lifetime(task).spawn.is_some() && trace.lifetime(task).end.is_none();
    match timing {
        // No task is left that could still have done it.
        Timing::Eventually if !trace.tasks().ids().any(is_left_behind) => None,
        Timing::Eventually | Timing::Unknown if has_delay_after_tests(trace) => Some(Doubt::Unfinished),
        Timing::Eventually | Timing::Deadline => Some(Doubt::Paused),
        Timing::Irrelevant | Timing::Unknown => None,
    }
}

/// The same for the `failure` of a lab's test, after these `delays`.
fn doubt_in_lab(failure: Event<'_>, cause: Option<&str>, message: &str, delays: &[Event<'_>]) -> Option<Doubt> {
    let mut of_peers = delays.iter().copied().filter(|delay| delay.peer().is_some());
    let needs_speed = match course::classify(cause, message) {
        _ if course::assumes_timing(cause, message) => true,
        _ if course::assumes_instant_kill(message) => of_peers.any(outlives_peer),
        // A server that was held up may not have caught up with its snapshots yet.
        Symptom::Size => of_peers.any(|delay| end_of(delay).saturating_add(CATCH_UP_NS) > failure.ts()),
        // The tester was not written for a Raft that stands still, and some of its code then crashes.
        Symptom::Other | Symptom::Hang | Symptom::NoLeader if failure.src().is_some_and(course::is_tester_file) => {
            return (failure.trace().has_terms() && failure.peer().is_none() && of_peers.next().is_some())
                .then_some(Doubt::Paused);
        }
        _ => false,
    };
    needs_speed.then_some(Doubt::LabTiming)
}

/// Whether a delay was still in progress when the last test ended. A check for leaks may then have seen its task.
pub fn has_delay_after_tests(trace: &Trace) -> bool {
    let last = trace.events_of(&[Kind::TestEnd]).last();
    last.is_some_and(|last| delay_events(trace).any(|delay| end_of(delay) > last.ts()))
}

/// The failed test that `finding` only follows, among the `findings` of `trace`.
///
/// A test that goes on after a failed assertion, or cleans up, often waits for what has just failed to happen.
pub fn failure_before<'f>(
    trace: &Trace,
    finding: &FindingNote,
    findings: &'f [FindingNote],
) -> Option<&'f FindingNote> {
    let is_own = |log: &Event<'_>| {
        is_failed_assertion(*log) && finding.test.as_ref().is_none_or(|_| test_name(*log) == finding.test)
    };
    let assertion = trace.events_of(&[Kind::Log]).find(is_own)?;
    let is_later = finding.witnesses.iter().any(|witness| witness.event > assertion.id().0);
    let failure = findings.iter().find(|it| it.detector == TEST_FAILED && it.test == test_name(assertion))?;
    (finding.id == failure.id || reports_wait(finding) && is_later).then_some(failure)
}

/// Whether a `log` event is a panic or a failed assertion.
pub(super) fn is_failure(log: &Event<'_>) -> bool {
    log.topic() == Some(PANIC_TOPIC) || is_failed_assertion(*log)
}

pub fn reports_wait(finding: &FindingNote) -> bool {
    let family = registry::find(finding.detector).map_or("", |detector| detector.family());
    WAITING.contains(&finding.detector)
        || matches!(family, "locks" | "signaling") && !CERTAIN.contains(&finding.detector)
}

/// Whether a failure is the test's own verdict, and not a crash of the program. In Rust, both are panics.
///
/// A panic after the last test is its verdict on a task that was late. One in a goroutine of uninstrumented code may be a
/// verdict too.
fn is_assertion(failure: Event<'_>) -> bool {
    let trace = failure.trace();
    let is_over = |end: Event<'_>| end.id() < failure.id() && end.field("verdict") == Some("pass");
    let is_child = |spawn: Event<'_>| spawn.field("child").and_then(|it| trace.task_of(spawn, it)) == failure.task();
    let is_of_program = match trace.source(failure.source()).is_go() {
        true => !unrecorded::is_of_adopted_goroutine(failure),
        false => trace.events_of(&[Kind::TaskSpawn]).any(is_child),
    };
    failure.topic() != Some(PANIC_TOPIC)
        || !is_of_program
        || trace.events_of(&[Kind::TestEnd]).last().is_some_and(is_over)
}

pub(super) fn end_of(delay: Event<'_>) -> u64 {
    delay.ts().saturating_add(delay.field("for").unwrap_or(0))
}

fn outlives_peer(delay: Event<'_>) -> bool {
    let is_own = |stop: &Event<'_>| stop.peer() == delay.peer() && stop.incarnation() == delay.incarnation();
    delay.trace().events_of(&[Kind::PeerStop]).filter(is_own).any(|stop| stop.ts() <= end_of(delay))
}

/// Whether a delay held a task between two critical sections of one lock, while another task took that lock.
fn splits_critical_sections(delay: Event<'_>) -> bool {
    let trace = delay.trace();
    let lock = |event: Event<'_>, kind| event.field::<u64>("lock").filter(|_| event.kind() == Some(kind));
    let neighbor = |step: fn(&Trace, EventId) -> Option<EventId>| {
        let events = std::iter::successors(Some(delay.id()), |id| step(trace, *id)).map(|id| trace.event(id));
        events.into_iter().find(|event| !matches!(event.kind(), Some(Kind::Fault | Kind::Log | Kind::LockWait)))
    };
    let (Some(before), Some(after)) = (neighbor(Trace::previous_in_line), neighbor(Trace::next_in_line)) else {
        return false;
    };
    let released = lock(before, Kind::LockRelease);
    let mut between = (delay.id().0..after.id().0).map(|id| lock(trace.event(EventId(id)), Kind::LockAcquire));
    released.is_some() && lock(after, Kind::LockAcquire) == released && between.any(|other| other == released)
}

/// A sleep with which the test gave the program time, and in which the delays took it: the last wait of the task that
/// asserts, or one in the test's own code.
fn sleep_before(failure: Event<'_>, delays: &[Event<'_>], clocks: &Clocks, sources: Sources<'_>) -> Option<Doubt> {
    let trace = failure.trace();
    let first = delays.iter().find(|delay| end_of(**delay) > delay.ts())?;
    let wake_ups = clocks.wake_ups.iter().filter(|id| (first.id()..=failure.id()).contains(id));
    let mut wake_ups = wake_ups.map(|id| trace.event(*id));
    let is_wait_for_program = |event: &Event<'_>| {
        matches!(
            event.kind(),
            Some(Kind::ChanReceived | Kind::GroupPass | Kind::TaskJoined | Kind::CondWake | Kind::RpcReturn)
        )
    };
    let own = trace.line_events(failure.line()?).before(failure.id());
    let waited = own.iter().rev().find(|id| is_wait_for_program(&trace.event(*id)));
    let mut files = BTreeMap::new();
    let mut is_test_code = |src: &str| {
        let (file, line) = src.rsplit_once(':').unwrap_or((src, ""));
        files.entry(file.to_owned()).or_insert_with(|| TestCode::of(file, sources)).contains(line.parse().unwrap_or(1))
    };
    // No sleep of a test excuses a crash of the program.
    if !is_assertion(failure) && !failure.src().is_some_and(&mut is_test_code) {
        return None;
    }
    // Tests also sleep to start their tasks in a certain order. That does not excuse a check that is stale when it is used.
    // A lock that the Rust simulator has inferred may be the inside of a channel, where nothing is checked.
    let is_stale_check =
        delays.iter().all(|delay| delay.field::<&str>("call").is_none() && splits_critical_sections(*delay));
    let sleep = wake_ups.rfind(|event| {
        let is_last_wait = event.task() == failure.task() && waited.is_none_or(|waited| waited <= event.id());
        // The timer of an async runtime in a simulated Rust test can be any sleep or timeout.
        let may_be_of_test = event.field("library") == Some(true) || event.src().is_some_and(&mut is_test_code);
        is_last_wait || !is_stale_check && may_be_of_test
    })?;
    Some(Doubt::Slept(sleep.src().unwrap_or("an unknown line").into()))
}

/// The last reading of the clock between the first delay and the failure. Only a simulation records those. In real time,
/// this looks at the source of the function that failed.
fn rust_clock_reading(failure: Event<'_>, first_delay: Event<'_>, sources: Sources<'_>) -> Option<Doubt> {
    let trace = failure.trace();
    if trace.source(failure.source()).header.meta("simulated").is_some() {
        let reading = unrecorded::clock_readings(failure).filter(|event| event.id() >= first_delay.id()).last()?;
        return Some(Doubt::Deadline(reading.src()?.into()));
    }
    let (file, line) = failure.src()?.rsplit_once(':').filter(|(file, _)| file.ends_with(".rs"))?;
    let source = sources(file)?;
    let above: Vec<_> = source.lines().zip(1..=line.parse::<usize>().ok()?).collect();
    let mut function = above.into_iter().rev().take_while(|(text, _)| !text.contains("fn "));
    let (_, line) = function.find(|(text, _)| text.contains(".elapsed()") || text.contains("::now()"))?;
    Some(Doubt::Deadline(format!("{file}:{line}")))
}

#[cfg(test)]
mod tests;
