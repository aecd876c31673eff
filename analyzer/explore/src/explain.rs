//! Describes the deciding choice of a failure in words.
//!
//! An experiment has found that choice. The words add only what the events of the failing run and of its twin state.
//! There is a remedy only where those show its premise. The manual lists the usual fixes for each kind of choice.

mod endless;
mod limit;
pub mod tally;

use std::collections::BTreeSet;

use peerscope_detect::course;
use peerscope_detect::facts::Facts;
use peerscope_format::filter::PANIC_TOPIC;
use peerscope_format::value::Id;
use peerscope_format::vocabulary::Kind;
use peerscope_report::report::twin::{Cause, CauseKind, Operation, Order, Precision};
use peerscope_trace::model::{Event, EventId, Trace};
use peerscope_trace::text::duration;

pub use self::endless::endless_wait;
use self::limit::Limit;
pub use self::limit::suspected_timers;

use super::choices::{self, Choice};
use super::fairness::{self, Doubt};
use super::margin::{self, TIMER_SLACK_NS};
use super::network::Fault;
use super::pair::{Timer, is_test_task, noun, who};
use super::plan::{Effect, Fired};
use super::source::Sources;
use super::test_code::is_test_code;

/// More injections than these are no cause that a reader could act on, unless they are all values of one kind.
pub const MAX_DECIDING: usize = 4;

const UNAWAITED: &str = "The test does not wait for that task. Make it wait, unless the program promises to.";

const WAIT_FOR_WORK: &str = "Make that task wait for the work that must come first.";

const SORT: &str = "Sort the entries, or compare them without regard to order.";

const RECHECK: &str = "The task has released this lock in between. Check the state again after acquiring it.";

/// What a comparison with the twin has shown about the deciding injections.
#[derive(Default)]
pub struct Effects {
    pub order: Option<Order>,
    /// Whether an experiment has shown that this order decides the result.
    pub is_confirmed: bool,
    /// An order that only decides the result together with what its first task does next.
    pub indirect: Option<Order>,
    /// Whether that one is of operations on one object, which the failure needs in this order.
    pub is_necessary: bool,
    /// Whether the test also fails if the hold ends before that failure.
    pub may_end_early: bool,
    /// Those of the run with the injections.
    pub timers: Vec<Timer>,
}

impl Effects {
    /// Whether the order is confirmed, and its two sides can be told apart.
    pub fn swaps_two_lines(&self) -> bool {
        self.is_confirmed && self.order.as_ref().is_some_and(Order::has_two_lines)
    }
}

/// The injections without which a run passes.
pub struct Deciding<'t> {
    pub trace: &'t Trace,
    /// At least one.
    pub fired: &'t [Fired],
    /// The limit of time that their pauses have exceeded, if that is known.
    pub limit: Option<&'t Doubt>,
    /// Whether they break the test only at one phase of the wall clock.
    pub needs_clock: bool,
    pub effects: Effects,
    pub sources: Sources<'t>,
}

impl<'t> Deciding<'t> {
    pub fn cause(&self) -> Option<Cause> {
        let slow = self.fired.iter().filter(|it| it.exact.takes_time());
        // Of several preemptions, one that the test does not wait for says most about the remedy.
        let is_unawaited =
            |it: &&Fired| it.exact.is_preemption() && self.assertion_without(self.trace.event(it.event)).is_some();
        let unawaited = || self.fired.iter().take(MAX_DECIDING).find(is_unawaited).filter(|_| self.fired.len() > 1);
        let first =
            slow.clone().max_by_key(|it| it.exact.rule.duration_ns).or_else(unawaited).or(self.fired.first())?;
        let margin_ns = rounded(slow.map(|it| self.length(it)).sum());
        let event = self.trace.event(first.event);
        let described = |(kind, text, remedy): (CauseKind, String, &str)| {
            let margin_ms = (kind != CauseKind::Clock && margin_ns > 0).then(|| margin_ns as f64 / 1e6);
            Cause::new(kind, event.src().map(str::to_owned), margin_ms, text, remedy)
        };
        let mut cause = match first.exact.effect {
            Effect::Choose { kind, .. } => described(value(kind, event)),
            Effect::Preempt { .. } | Effect::PreemptTask { .. } => self.order(first),
            Effect::Network(_) => described(self.network(first)),
            _ if self.needs_clock => described(value(Choice::Clock, event)),
            _ => {
                let mut cause = described(self.pause(first));
                cause.is_race_in_program = self.is_crash_of_program();
                if let Some(Doubt::Slept(line) | Doubt::Timeout(line) | Doubt::Deadline(line)) = self.limit {
                    cause.limit = Some(line.clone());
                }
                cause.order.clone_from(&self.effects.order);
                cause
            }
        };
        if first.exact.rule.duration_ns > 0
            && let Some(Limit::Timer(timer)) = self.exceeded(event)
        {
            cause.timer = Some(timer.src.clone());
        }
        if self.fired.len() > MAX_DECIDING && first.exact.is_preemption() {
            let (noun, at) = (noun(event), event.src().unwrap_or_default());
            cause.text = format!("fails if a {noun} that reaches {at} is often held up there while others continue");
            cause.remedy.clear();
        } else if self.fired.len() > MAX_DECIDING {
            let lines = BTreeSet::from_iter(self.fired.iter().filter_map(|it| it.exact.rule.at.as_deref()));
            let more = if lines.len() > MAX_DECIDING { " and elsewhere" } else { "" };
            let lines = Vec::from_iter(lines.into_iter().take(MAX_DECIDING)).join(", ");
            cause.text = format!("many choices at {lines}{more} decide the result together");
        } else if self.fired.len() > 1 {
            cause.text += &format!(" (one of {} conditions)", self.fired.len());
        }
        if self.fired.len() > 1 && !first.exact.is_choice() {
            cause.precision = cause.precision.max(Precision::Partial);
        }
        let any_is = |field| self.fired.iter().any(|it| self.trace.event(it.event).field(field) == Some(true));
        if any_is("local") {
            cause.text += "; today's `LocalSet` does not use this order";
        } else if any_is("one_thread") {
            cause.text += "; this order needs a multi-threaded runtime";
        }
        Some(cause)
    }

    /// The same, if the trace is of a run that passes because of its preemptions.
    pub fn cause_of_pass(&self) -> Option<Cause> {
        let first = self.fired.first()?;
        let mut cause = self.order(first);
        if cause.order.is_some() {
            return self.cause();
        }
        cause.text = format!("can fail by itself, but passes if {}", self.held(self.trace.event(first.event)));
        cause.remedy = WAIT_FOR_WORK.into();
        Some(cause)
    }

    /// Returns how long a delay has lasted. Like any timer, it can end a little late.
    fn length(&self, delay: &Fired) -> u64 {
        let event = self.trace.event(delay.event);
        if delay.exact.rule.duration_ns == 0 { 0 } else { margin::real_end(event) - event.ts() }
    }

    fn lateness(&self, fired: &Fired) -> String {
        let (event, time) = (self.trace.event(fired.event), duration::format(rounded(self.length(fired))));
        let (at, arrival) = (event.src().unwrap_or_default(), arrival(event));
        let what = match fired.exact.effect {
            Effect::Stall => format!("the whole process stalls for {time} at {at}"),
            Effect::Pause if event.field("place") == Some("wake") => format!("the sleep at {at} ends {time} late"),
            _ if is_test_task(event) => format!("the test is {time} late at {at}"),
            _ => format!("the {} at {at} is {time} late", noun(event)),
        };
        what + &arrival
    }

    fn pause(&self, fired: &Fired) -> (CauseKind, String, &'static str) {
        let event = self.trace.event(fired.event);
        let limit = self.exceeded(event);
        let remedy = if self.is_between_locks(event) { RECHECK } else { self.remedy_for(limit.as_ref()) };
        // If a reading of the clock decides, it does not matter what else has happened meanwhile.
        let is_reading = matches!(limit, Some(Limit::Reading(_) | Limit::OwnReading));
        let order = self.effects.order.as_ref().filter(|_| !is_reading);
        let order = order.map_or(String::new(), |order| format!("; then {order}"));
        let limit = limit.as_ref().map(Limit::to_string).unwrap_or_default();
        (CauseKind::Pause, format!("fails if {}{limit}{order}", self.lateness(fired)), remedy)
    }

    fn network(&self, fired: &Fired) -> (CauseKind, String, &'static str) {
        let limit = (fired.exact.rule.duration_ns > 0).then(|| self.exceeded(self.trace.event(fired.event))).flatten();
        let remedy = match fired.exact.effect {
            Effect::Network(Fault::Split) => {
                "One read can return part of a message. Keep reading until it is complete."
            }
            _ => self.remedy_for(limit.as_ref()),
        };
        let limit = limit.as_ref().map(Limit::to_string).unwrap_or_default();
        (CauseKind::Network, format!("fails if {}{limit}", fired.exact), remedy)
    }

    fn remedy_for(&self, limit: Option<&Limit<'_>>) -> &'static str {
        // The tests of a lab are not the student's to change.
        let is_lab = course::is_lab(self.trace);
        // A test that waits longer would only hide a panic of the program.
        limit.filter(|_| !is_lab && !self.has_program_panicked()).map_or("", Limit::remedy)
    }

    /// Whether the overtaken operation takes a lock of the program that its task had before the `pause`, and the failure
    /// follows from what happens then.
    fn is_between_locks(&self, pause: Event<'_>) -> bool {
        let trace = self.trace;
        let Some(Order { first, second: Operation { before_event: Some(next), src, .. } }) = &self.effects.order else {
            return false;
        };
        let acquisitions = || trace.events_of(&[Kind::LockAcquire]);
        let Some(again) = acquisitions().find(|it| it.id().0 == *next && it.src() == Some(src)) else { return false };
        let is_same = |it: Event<'_>| it.task() == again.task() && it.field::<u64>("lock") == again.field("lock");
        // In a loop, the order may name a later turn than the one that this run's failure follows from.
        let again = acquisitions().find(|it| it.id() > pause.id() && is_same(*it)).unwrap_or(again);
        let failure = trace.events_of(&[Kind::Log]).find(fairness::is_failure);
        !is_test_task(again)
            && [&first.src, src].iter().all(|line| !is_test_code(line, self.sources))
            && acquisitions().take_while(|it| it.id() < pause.id()).any(is_same)
            && failure.is_some_and(|failure| Facts::new(trace, &[]).precedes(again.id(), failure.id()))
    }

    /// Whether the first failure is a panic outside the test's code.
    fn has_program_panicked(&self) -> bool {
        let failure = self.trace.events_of(&[Kind::Log]).find(fairness::is_failure);
        let panic = failure.filter(|failure| failure.topic() == Some(PANIC_TOPIC));
        panic.and_then(Event::src).is_some_and(|line| !is_test_code(line, self.sources))
    }

    /// Whether the program has panicked, and no sleep or timeout of the test has had a part in that.
    fn is_crash_of_program(&self) -> bool {
        let is_in_program = |line: &str| !is_test_code(line, self.sources);
        self.has_program_panicked()
            && match self.limit {
                Some(Doubt::Slept(line) | Doubt::Timeout(line) | Doubt::Deadline(line)) => is_in_program(line),
                limit => limit != Some(&Doubt::TestDelayed),
            }
    }

    fn order(&self, fired: &Fired) -> Cause {
        let late = self.trace.event(fired.event);
        let order = self.effects.order.clone();
        let lines = match &order {
            Some(order) => vec![&*order.first.src, &order.second.src],
            None => Vec::from_iter(self.effects.indirect.as_ref().map(|it| &*it.second.src).or(late.src())),
        };
        let in_test = lines.iter().filter(|line| is_test_code(line, self.sources)).count();
        let assertion = self.assertion_without(late);
        // A preemption ends before any timer. A test that fails later has waited, for example for a program that hangs.
        let is_at_once = |assertion: Event<'_>| assertion.ts().saturating_sub(late.ts()) < TIMER_SLACK_NS;
        // A task in a dependency can go on without events.
        let is_held = |assertion: Event<'_>| {
            is_at_once(assertion) && self.trace.next_in_line(late.id()).is_none_or(|it| it > assertion.id())
        };
        let (text, remedy) = match (&order, assertion) {
            (Some(order), Some(assertion)) if is_at_once(assertion) && !self.is_of_test(&order.second) => {
                (order.to_string(), UNAWAITED)
            }
            // Even between two lines of the test, it can be the program that has failed to keep them in order.
            (Some(order), _) => (order.to_string(), ""),
            (None, _) if let Some(Order { first, second }) = &self.effects.indirect => {
                (format!("{first} and continues before {second}"), "")
            }
            (None, Some(assertion)) if is_held(assertion) && !self.effects.may_end_early => {
                let (at, held) = (assertion.src().unwrap_or_default(), late.src().unwrap_or_default());
                (format!("the test checks at {at} while {} is still at {held}", who(late)), UNAWAITED)
            }
            (None, _) => (format!("fails if {}", self.held(late)), ""),
        };
        let mut cause = Cause::new(CauseKind::Order, lines.last().map(|line| (*line).to_owned()), None, text, remedy);
        cause.is_race_in_program = assertion.is_none() && !self.is_idle_worker(late) && in_test == 0;
        cause.precision = match (&order, &self.effects.indirect) {
            (Some(_), _) => Precision::Exact,
            (None, Some(_)) => Precision::Partial,
            (None, None) => Precision::Vague,
        };
        cause.order = order;
        cause
    }

    fn is_of_test(&self, operation: &Operation) -> bool {
        let is_own = |begin: Event<'_>| self.trace.task_of(begin, Id::Number(operation.task)) == begin.task();
        self.trace.events_of(&[Kind::TestBegin, Kind::TaskBegin]).any(|begin| is_own(begin) && is_test_task(begin))
    }

    /// Describes a preemption whose effect is not among the recorded operations.
    fn held(&self, preemption: Event<'_>) -> String {
        let at = preemption.src().unwrap_or_default();
        format!("{} is held up at {at}{} while other tasks continue", who(preemption), arrival(preemption))
    }

    /// Whether `preemption` holds a task of the program before it takes its next job, while only the test goes on. That
    /// splits no work of the program: the test has assumed that the task keeps up.
    fn is_idle_worker(&self, preemption: Event<'_>) -> bool {
        let trace = self.trace;
        let begin = trace.events_of(&[Kind::TaskBegin]).find(|begin| begin.task() == preemption.task());
        let is_worker = begin.and_then(Event::src).is_some_and(|src| !is_test_code(src, self.sources));
        let Some(next) = trace.next_in_line(preemption.id()).filter(|_| is_worker) else { return false };
        let mut meanwhile = (preemption.id().0 + 1..next.0).map(|id| trace.event(EventId(id)));
        let is_idle = match preemption.field("before") {
            Some("channel") => matches!(trace.event(next).kind(), Some(Kind::ChanRecv | Kind::ChanReceived)),
            point => point == Some("start"),
        };
        is_idle && meanwhile.all(is_test_task)
    }

    /// The test's failed assertion, if nothing orders it after the operation that `preemption` holds up.
    fn assertion_without(&self, preemption: Event<'_>) -> Option<Event<'t>> {
        let failure = self.trace.events_of(&[Kind::Log]).find(fairness::is_failure)?;
        let is_own = is_test_task(failure) && failure.src().is_some_and(|src| is_test_code(src, self.sources));
        let is_later = is_own && failure.id() > preemption.id() && !is_test_task(preemption);
        (is_later && !Facts::new(self.trace, &[]).precedes(preemption.id(), failure.id())).then_some(failure)
    }
}

/// Returns the lines at which test code starts exactly one task.
pub fn starts_in_test(trace: &Trace, sources: Sources<'_>) -> Vec<String> {
    let mut lines = Vec::from_iter(trace.events_of(&[Kind::TaskSpawn]).filter_map(Event::src));
    lines.sort();
    let single = lines.chunk_by(PartialEq::eq).filter(|same| same.len() == 1).map(|same| same[0]);
    single.filter(|at| is_test_code(at, sources)).map(str::to_owned).collect()
}

/// Whether the first assertion fails, or the first task panics, while `preemption` holds its task.
pub fn fails_during(trace: &Trace, preemption: &Fired) -> bool {
    // In Rust, the panic of another task has this topic, and fails the test only when that joins the task.
    let is_failure = |log: &Event<'_>| fairness::is_failure(log) || log.topic() == Some("thread");
    let Some(failure) = trace.events_of(&[Kind::Log]).find(is_failure) else { return false };
    preemption.event < failure.id() && trace.next_in_line(preemption.event).is_none_or(|next| next > failure.id())
}

/// The cause of a failure that needs these other tests in its process. `order` is that of their race, if it is known.
pub fn other_tests(others: &[String], are_at_once: bool, order: Option<Order>) -> Cause {
    let names = others.iter().take(3).map(String::as_str).collect::<Vec<_>>().join(" and ");
    let more = if others.len() > 3 { format!(" and {} more", others.len() - 3) } else { String::new() };
    let (how, remedy) = match (are_at_once, &order) {
        (true, Some(_)) => ("beside", "Give each test its own state, or make the tests that share it hold one lock."),
        // The other test may only slow this one down.
        (true, None) => ("beside", ""),
        (false, _) => ("with", "Give each test its own state, or restore what a test changes when it ends."),
    };
    let race = order.as_ref().map(|order| format!("; {order}")).unwrap_or_default();
    let text = format!("fails in one process {how} {names}{more}, and passes alone{race}");
    // Several tests are seldom needed. More often, there was no time to find the one that is.
    let precision = match (others.len(), &order) {
        (2.., _) => Precision::Vague,
        (_, None) if are_at_once => Precision::Partial,
        _ => Precision::Exact,
    };
    let mut cause = Cause::new(CauseKind::OtherTest, None, None, text, remedy);
    (cause.order, cause.precision) = (order, precision);
    cause
}

fn value(kind: Choice, event: Event<'_>) -> (CauseKind, String, &'static str) {
    let (at, arrival) = (event.src().unwrap_or_default(), arrival(event));
    let subject = match event.field::<&str>("call") {
        Some(call @ ("range" | "select")) => format!("the {call}"),
        Some(call) => format!("`{call}`"),
        None => kind.subject().into(),
    };
    let result = event.field::<&str>("msg").filter(|text| !text.is_empty()).unwrap_or("decides the result");
    let place = event.field::<&str>("library").map_or(at.into(), |line| format!("{line} (from {at})"));
    let text = format!("{subject} at {place} {result}{arrival}");
    match kind {
        Choice::MapOrder if peerscope_detect::recorded::is_tokio_seed(event) => (
            CauseKind::Random,
            format!(
                "the keys that tokio drew at {at} decide the result; `select!` and this thread's hash maps use them"
            ),
            "",
        ),
        // In Rust, a thread's first map draws the keys of all its maps.
        Choice::MapOrder if !event.trace().source(event.source()).is_go() => (
            CauseKind::MapOrder,
            format!("the order of a hash map or set decides the result: the one at {at}, or a later one of its thread"),
            SORT,
        ),
        Choice::MapOrder => (CauseKind::MapOrder, text, SORT),
        Choice::Select => (
            CauseKind::Select,
            text,
            "A select takes any case that is ready. Check the preferred one first, by itself.",
        ),
        Choice::Random => (CauseKind::Random, text, ""),
        Choice::Clock | Choice::Files => {
            let mut phases =
                event.trace().events_with_field(&[Kind::Log], "salt").filter(|it| it.field("choice") == Some("clock"));
            let is_at_midnight = phases.any(|phase| phase.field("salt").is_some_and(choices::is_at_midnight));
            let unit = if is_at_midnight { "a minute, an hour or a day" } else { "a second" };
            let text = format!("fails at certain times, such as when {unit} ends while the test is near {at}");
            (CauseKind::Clock, text, "")
        }
    }
}

/// Says which operation at its line `event` is, unless it is the first. One execution of a line can have several.
fn arrival(event: Event<'_>) -> String {
    let Some(nth) = event.field::<u64>("nth").filter(|nth| *nth > 1) else { return String::new() };
    let suffix = match (nth % 100, nth % 10) {
        (11..=13, _) => "th",
        (_, 1) => "st",
        (_, 2) => "nd",
        (_, 3) => "rd",
        _ => "th",
    };
    format!(" (the {nth}{suffix} operation at that line)")
}

/// Rounds up to two significant digits, which is what the measurement of a margin has.
fn rounded(ns: u64) -> u64 {
    ns.next_multiple_of(10_u64.pow(ns.max(1).ilog10().saturating_sub(1)))
}

#[cfg(test)]
mod tests;
