//! The decisions that clocks made in a test, and which of them a delay changed.
//!
//! A timeout that wins is no evidence by itself: programs have tickers, and tests wait for timeouts on purpose. So the
//! decisions of a delayed run are compared, line by line, with those of a run without delays.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::ops::Range;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, Trace};

use super::plan::test_name;

/// Two runs of one seed differ by this much where no delay has reached: the longest step of a simulation, and a timer's
/// lateness. A task that records nothing for longer has been waiting.
const JITTER_NS: u64 = 3_000_000;
/// A simulated timer wakes its task at least 50 µs late. Another task does so much sooner; on a real machine, within
/// a millisecond.
const SIMULATED_WAKE_UP_NS: u64 = 40_000;
const REAL_WAKE_UP_NS: u64 = 1_000_000;

/// How a decision came out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    /// A timer ended a wait that something else could have ended, or it ran a callback.
    Expired,
    /// Something else came first.
    InTime,
    /// The result of a comparison of times.
    Compared(bool),
}

/// The decisions of one test: when each line had each outcome, counted from the test's start.
#[derive(Clone, Debug, Default)]
pub(super) struct Decisions {
    times: BTreeMap<(String, Outcome), Vec<u64>>,
    /// The names of the tasks for which a timer has expired at each line, with the times.
    expired_for: BTreeMap<String, BTreeMap<u64, String>>,
}

/// What clocks did in one test.
#[derive(Default)]
pub(super) struct Clocks {
    pub(super) decisions: Decisions,
    /// The events that follow a wait for time alone, such as a sleep.
    pub(super) wake_ups: Vec<EventId>,
    /// The time of the test's first event.
    pub(super) start: u64,
}

/// What one task waits for.
#[derive(Default)]
struct Wait<'t> {
    last: Option<Event<'t>>,
    /// The lines of the timers in its `select`, and whether that has other cases.
    timers: Vec<&'t str>,
    has_alternative: bool,
}

/// What clocks did in each test of `trace`, by name.
pub(super) fn read(trace: &Trace) -> BTreeMap<Option<String>, Clocks> {
    let (mut tests, mut tasks) = (HashMap::new(), HashMap::<_, Wait<'_>>::new());
    let (mut callbacks, mut previous_ts) = (HashSet::new(), 0);
    let wake_up_ns = wake_up_ns(trace);
    for event in trace.events() {
        let silence = event.ts().saturating_sub(std::mem::replace(&mut previous_ts, event.ts()));
        let (Some(kind), Some(task)) = (event.kind(), event.task()) else { continue };
        let new = || (test_name(event), Clocks { start: event.ts(), ..Clocks::default() });
        let (_, Clocks { decisions, wake_ups, start }) = tests.entry(event.test()).or_insert_with(new);
        let mut decide = |src: &str, outcome| decisions.add(event, src, outcome, event.ts().saturating_sub(*start));
        let (wait, src) = (tasks.entry(task).or_default(), event.src().unwrap_or_default());
        let is_select = event.field::<u64>("select").is_some();
        match kind {
            Kind::TimerSet if is_select => wait.timers.push(src),
            Kind::ChanSend | Kind::ChanRecv if is_select => wait.has_alternative = true,
            Kind::TimerSet if event.field("callback") == Some(true) => _ = callbacks.insert(src),
            Kind::TaskBegin if callbacks.contains(src) => decide(src, Outcome::Expired),
            Kind::SleepEnd => wake_ups.push(event.id()),
            Kind::TimerFire if is_select && !wait.has_alternative => wake_ups.push(event.id()),
            _ if kind == Kind::TimerFire
                || event.field("outcome") == Some("timeout")
                || silence >= wake_up_ns && follows_unrecorded_wait(wait.last, event) =>
            {
                decide(src, Outcome::Expired);
                wake_ups.push(event.id());
            }
            _ => wait.timers.iter().for_each(|timer| decide(timer, Outcome::InTime)),
        }
        if let Some(result) = event.field("compared").filter(|_| kind == Kind::Log) {
            decide(src, Outcome::Compared(result));
        }
        if !(is_select && matches!(kind, Kind::TimerSet | Kind::ChanSend | Kind::ChanRecv)) {
            *wait = Wait::default();
        }
        wait.last = Some(event);
    }
    for (set, outcome, ts) in context_deadlines(trace, previous_ts) {
        if let Some((_, clocks)) = tests.get_mut(&set.test()) {
            clocks.decisions.add(set, set.src().unwrap_or_default(), outcome, ts.saturating_sub(clocks.start));
        }
    }
    // The repetitions of a test have the same name. The first stands for all.
    let mut tests = Vec::from_iter(tests.into_values());
    tests.sort_by_key(|(_, clocks)| std::cmp::Reverse(clocks.start));
    tests.into_iter().collect()
}

/// The silence before an event that shows that no other task has woken its task.
fn wake_up_ns(trace: &Trace) -> u64 {
    let is_simulated = trace.sources().iter().any(|source| source.header.meta("simulated").is_some());
    if is_simulated { SIMULATED_WAKE_UP_NS } else { REAL_WAKE_UP_NS }
}

/// The event of any task just before this one.
pub(super) fn previous(event: Event<'_>) -> Option<Event<'_>> {
    Some(event.trace().event(EventId(event.id().0.checked_sub(1)?)))
}

/// Whether no task has run just before `event`.
pub(super) fn follows_silence(event: Event<'_>) -> bool {
    previous(event).is_none_or(|last| event.ts().saturating_sub(last.ts()) >= wake_up_ns(event.trace()))
}

/// The event that set each deadline of a Go context, with its outcome and the time of that, up to `end`.
fn context_deadlines(trace: &Trace, end: u64) -> Vec<(Event<'_>, Outcome, u64)> {
    let mut deadlines = BTreeMap::new();
    for event in trace.events_with_field(&[Kind::Log], "deadline").filter(|event| event.topic() == Some("clock")) {
        let id = (event.source(), event.field::<u64>("deadline"));
        if let Some(after) = event.field("after") {
            deadlines.insert(id, (event, Outcome::Expired, event.ts().saturating_add(after)));
        } else if let Some(deadline) = deadlines.get_mut(&id).filter(|(.., due)| event.ts() < *due) {
            *deadline = (deadline.0, Outcome::InTime, event.ts());
        }
    }
    deadlines.into_values().filter(|(.., ts)| *ts <= end).collect()
}

/// Whether a task has waited in code that is not instrumented, or for a channel of such code. If no other task has just
/// run, a timer there has woken it.
fn follows_unrecorded_wait(last: Option<Event<'_>>, event: Event<'_>) -> bool {
    let Some(last) = last.filter(|last| event.ts().saturating_sub(last.ts()) >= JITTER_NS) else { return false };
    match last.kind() {
        // Only a channel that is not instrumented numbers no messages.
        Some(Kind::ChanRecv | Kind::TimerSet) if event.kind() == Some(Kind::ChanReceived) => {
            event.field::<u64>("seq").is_none()
        }
        // A preemption spends no time, so it does not explain the wait.
        Some(Kind::Fault) => last.field("what") == Some("preempt"),
        Some(
            Kind::ChanSend
            | Kind::ChanRecv
            | Kind::CondWait
            | Kind::GroupWait
            | Kind::LockWait
            | Kind::RpcSend
            | Kind::SemWait
            | Kind::TaskJoin
            | Kind::TaskPend,
        ) => false,
        Some(Kind::TimerSet) => last.field::<u64>("select").is_none(),
        _ => true,
    }
}

impl Decisions {
    fn add(&mut self, event: Event<'_>, src: &str, outcome: Outcome, at: u64) {
        if let Some(task) = event.task().filter(|_| outcome == Outcome::Expired) {
            self.expired_for.entry(src.to_owned()).or_default().insert(at, event.trace().tasks().name(task).into());
        }
        let times = self.times.entry((src.to_owned(), outcome)).or_default();
        times.insert(times.partition_point(|other| *other <= at), at);
    }

    fn times(&self, src: &str, outcome: Outcome) -> &[u64] {
        self.times.get(&(src.to_owned(), outcome)).map_or(&[], Vec::as_slice)
    }

    /// The line and the time of each timeout that has expired.
    pub(super) fn expiries(&self) -> impl Iterator<Item = (&str, u64)> {
        let expired = self.times.iter().filter(|((_, outcome), _)| *outcome == Outcome::Expired);
        expired.flat_map(|((src, _), times)| times.iter().map(|at| (&**src, *at)))
    }

    /// Whether a wait at `src` that has expired here has nearly done so in `other`, which is `ahead_ns` faster. If `other`
    /// does not show when its waits there have ended, this one must have expired in one of the `delays`.
    pub(super) fn is_close(&self, other: &Decisions, src: &str, ahead_ns: u64, delays: &[Range<u64>]) -> bool {
        let in_time = other.times(src, Outcome::InTime);
        let is_close = |expiry: &u64| match in_time {
            [] => delays.iter().any(|it| (it.start..it.end.saturating_add(JITTER_NS)).contains(expiry)),
            _ => in_time.iter().any(|end| end.abs_diff(*expiry) <= ahead_ns + JITTER_NS),
        };
        self.times(src, Outcome::Expired).iter().any(is_close)
    }

    /// Whether a comparison at `src` was true in one of the two runs, and false in the other. If not, it was merely
    /// made more often.
    pub(super) fn has_flipped(&self, other: &Decisions, src: &str) -> bool {
        let has = |run: &Decisions, result| !run.times(src, Outcome::Compared(result)).is_empty();
        [false, true].into_iter().any(|result| has(self, result) && has(other, !result))
    }

    fn task_at(&self, src: &str, at: u64) -> Option<&String> {
        self.expired_for.get(src)?.get(&at)
    }

    /// Whether a line has this outcome again and again, and seldom another: a ticker, or a deadline that is far away.
    fn is_routine(&self, src: &str, outcome: Outcome) -> bool {
        let other = match outcome {
            Outcome::Compared(result) => Outcome::Compared(!result),
            _ => Outcome::InTime,
        };
        self.times(src, outcome).len() >= 3 * self.times(src, other).len().max(1)
    }

    /// The line of the first decision before `end` that the `delays` may have changed, and whether it is a comparison.
    /// `plain` has the decisions of a run without delays. All times count from the test's start.
    pub(super) fn changed(&self, plain: &Decisions, delays: &[Range<u64>], end: u64) -> Option<(&str, bool)> {
        let first_delay = delays.iter().map(|delay| delay.start).min()?;
        let mut changed = Vec::new();
        for ((src, outcome), times) in &self.times {
            if *outcome == Outcome::InTime || plain.is_routine(src, *outcome) {
                continue;
            }
            let usual = plain.times(src, *outcome);
            let is_usual = |index: usize, at: u64| {
                let next = usual.partition_point(|other| other + JITTER_NS < at);
                let mut simultaneous = usual[next..].iter().take_while(|other| **other <= at + JITTER_NS);
                // It is another wait if its task differs, or if fewer waits at this line have ended in time before it.
                let in_time = |all: &Decisions| all.times(src, Outcome::InTime).partition_point(|other| *other <= at);
                let is_simultaneous = simultaneous.any(|other| plain.task_at(src, *other) == self.task_at(src, at))
                    && in_time(self) >= in_time(plain);
                // After a delay, the same decision may only come later.
                let is_postponed = usual.get(index).is_some_and(|other| *other <= at);
                let is_during_delay = delays.iter().any(|delay| delay.contains(&at));
                index < usual.len() && (is_simultaneous || is_postponed && !is_during_delay)
            };
            let times = times.iter().enumerate().filter(|(_, at)| (first_delay..=end).contains(at));
            let first = times.into_iter().find(|(index, at)| !is_usual(*index, **at));
            changed.extend(first.map(|(_, at)| (*at, &**src, *outcome != Outcome::Expired)));
        }
        changed.into_iter().min().map(|(_, src, is_comparison)| (src, is_comparison))
    }
}
