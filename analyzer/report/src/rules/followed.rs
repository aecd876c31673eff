//! The form `followed_by`: each event, the *trigger*, needs a later one of its group, the *response*.
//!
//! One response serves all earlier triggers. A trigger without one is a violation only if the trace shows that none
//! could still have come in time.

use peerscope_detect::finding::Class;
use peerscope_detect::kinds::Ending;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Accuracy, Event, EventId, TestId};
use rustc_hash::{FxHashMap, FxHashSet};

use super::check::{Check, Match};
use super::selector::Selector;
use super::within;
use crate::report::duration;

#[derive(Default)]
struct Group {
    /// The earliest trigger without a response.
    open: Option<EventId>,
    /// The latest response before that.
    previous: Option<EventId>,
    /// The response to `open`, if it came too late. Later events of the group are then ignored.
    late: Option<EventId>,
}

pub(super) fn check<'a>(check: &mut Check<'a, '_>, filter: &'a Selector, limit_ns: Option<u64>) {
    let trace = check.facts.trace();
    let mut groups = check.scan(Some(filter), |_, Match { event, is_each, is_other }, group: &mut Group| {
        if group.late.is_some() {
            return;
        }
        if is_other {
            if limit_ns.zip(group.open).is_some_and(|(limit, open)| elapsed(trace.event(open), event) > limit) {
                group.late = Some(event.id());
                return;
            }
            (group.open, group.previous) = (None, Some(event.id()));
        }
        if is_each {
            group.open.get_or_insert(event.id());
        }
    });
    groups.retain(|group| group.open.is_some());
    if groups.is_empty() {
        return;
    }
    groups.sort_by_key(|group| group.open);
    let endings = Endings::new(check);
    for group in groups {
        let [Some(trigger), previous, late] =
            [group.open, group.previous, group.late].map(|it| it.map(|id| trace.event(id)))
        else {
            continue;
        };
        let may_be_later = |it: Event<'_>| clock_error(it, trigger) > 0 && !check.facts.precedes(it.id(), trigger.id());
        let doubt = match (late, limit_ns) {
            _ if endings.may_miss_events => Some("may be followed by an event that is missing"),
            _ if previous.is_some_and(may_be_later) => Some(CLOCKS),
            (Some(late), Some(limit)) => (!exceeds(trigger, late, limit)).then_some(CLOCKS),
            _ => endings.doubt(check.test(trigger), trigger, limit_ns),
        };
        match doubt {
            Some(reason) => check.skip(trigger, reason),
            None => check.report(Class::Happened, trigger, |check| {
                let mut title = format!("`{}` is not followed by `{filter}`{}", check.rule.each, within(limit_ns));
                title.extend(late.map(|late| format!(", but after {}", duration::format(elapsed(trigger, late)))));
                let end = endings.of_tests.get(&check.test(trigger)).copied();
                (title, Vec::from_iter(late.or(end)))
            }),
        }
    }
}

const CLOCKS: &str = "depend on the clocks of two machines";

/// How the tests of a trace end.
struct Endings<'t> {
    may_miss_events: bool,
    is_truncated: bool,
    ending: Ending,
    of_tests: FxHashMap<Option<TestId>, Event<'t>>,
    failed: FxHashSet<Option<TestId>>,
}

impl<'t> Endings<'t> {
    fn new(check: &Check<'_, 't>) -> Self {
        let (facts, trace) = (check.facts, check.facts.trace());
        let crashes = trace.events_of(&[Kind::ProcessEnd]).filter(|end| end.field("how") == Some("panic"));
        let failures = facts.failures().iter().map(|failure| trace.event(failure.event));
        Endings {
            may_miss_events: check.may_miss_events(),
            is_truncated: facts.coverage().ends_early,
            ending: check.facts.coverage().ending,
            of_tests: trace.events_of(&[Kind::TestEnd]).map(|end| (check.test(end), end)).collect(),
            failed: failures.chain(crashes).map(|failure| check.test(failure)).collect(),
        }
    }

    /// Returns why `trigger`, which has no response, is no violation.
    fn doubt(&self, test: Option<TestId>, trigger: Event<'t>, limit_ns: Option<u64>) -> Option<&'static str> {
        let open = match self.ending {
            Ending::Truncated | Ending::LastLine => "are still open where the trace is truncated",
            Ending::Stopped => "are still open where the run was stopped",
        };
        let (trace, test_end) = (trigger.trace(), self.of_tests.get(&test).copied());
        let end = test_end.or_else(|| trace.events().next_back())?;
        match limit_ns {
            // Another file may end long before this one.
            _ if self.is_truncated && trace.sources().len() > 1 => Some(open),
            Some(limit) if exceeds(trigger, end, limit) => None,
            _ if self.is_truncated && test_end.is_none() => Some(open),
            _ if self.failed.contains(&test) => Some("are still open when their test fails"),
            _ if end.id() < trigger.id() => Some("come after the end of their test"),
            Some(_) => Some("still have time when the run ends"),
            None => None,
        }
    }
}

fn elapsed(from: Event<'_>, to: Event<'_>) -> u64 {
    let (from, to) = from.sim().zip(to.sim()).unwrap_or((from.ts(), to.ts()));
    to.saturating_sub(from)
}

/// Whether more than `limit_ns` has passed, however wrong the clocks are.
fn exceeds(from: Event<'_>, to: Event<'_>, limit_ns: u64) -> bool {
    elapsed(from, to) > limit_ns.saturating_add(clock_error(from, to))
}

fn clock_error(one: Event<'_>, other: Event<'_>) -> u64 {
    let error = |event: Event<'_>| match event.trace().source(event.source()).clock.accuracy() {
        Accuracy::Reference => 0,
        Accuracy::Within(ns) => ns,
        Accuracy::Unknown | Accuracy::Unsteady => u64::MAX,
    };
    if one.source() == other.source() { 0 } else { error(one).saturating_add(error(other)) }
}
