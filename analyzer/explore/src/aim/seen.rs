//! Which lines the runs of one version have executed, and how long they waited there.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_detect::kinds::GapKind;
use peerscope_format::vocabulary::Kind;
use peerscope_report::report::Report;
use peerscope_report::report::instrumentation::unchecked;
use peerscope_trace::model::{Event, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

/// In Rust, such a wait has its timeout in the field `for`, and sets no timer.
pub(super) const WAITS_WITH_TIMEOUT: [Kind; 3] = [Kind::CondWait, Kind::ChanRecv, Kind::LockWait];

/// What the runs of one version have executed.
#[derive(Debug, Default)]
pub struct Seen {
    /// By "file:line", the most events in one trace.
    pub(super) lines: BTreeMap<String, u64>,
    /// By "file:line", the longest sleep in ns.
    pub(super) sleeps: BTreeMap<String, u64>,
    /// The same for timers, and the deadlines of contexts.
    pub(super) timers: BTreeMap<String, u64>,
    /// The lines whose sleep or timer has run to its end in a test that passed. A timeout ends sooner if all goes well.
    pub(super) waited_out: BTreeSet<String>,
    /// For each rule that has lacked its events or their fields in every run, the gap that says so.
    unchecked_rules: Option<BTreeMap<&'static str, String>>,
    /// The first gap with which a run has left a whole part of its test unchecked, such as a kind of fault.
    unchecked_part: Option<String>,
}

impl Seen {
    /// Adds what the rules could not check in one run.
    pub(crate) fn add_gaps(&mut self, report: &Report) {
        let gaps = report.gaps.iter().filter(|gap| matches!(gap.kind, GapKind::Rule { lacks_input: true, .. }));
        let gaps = BTreeMap::from_iter(gaps.map(|gap| (gap.detector, gap.why.clone())));
        self.unchecked_rules.get_or_insert_with(|| gaps.clone()).retain(|rule, _| gaps.contains_key(rule));
    }

    /// Returns why no run could check `rule`.
    pub fn gap_of(&self, rule: &str) -> Option<String> {
        self.unchecked_rules.as_ref()?.get(rule).cloned()
    }

    pub fn unchecked_part(&self) -> Option<String> {
        self.unchecked_part.clone()
    }

    /// Adds what a trace shows.
    pub fn add(&mut self, trace: &Trace) {
        if self.unchecked_part.is_none() {
            let part = unchecked::find(trace).into_iter().find(|part| !part.is_of_lab_scenarios());
            self.unchecked_part = part.map(|part| part.text);
        }
        let mut counts = FxHashMap::<&str, u64>::default();
        trace.events().filter_map(|event| event.src()).for_each(|src| *counts.entry(src).or_default() += 1);
        for (src, count) in counts {
            self.lines.entry(src.to_owned()).and_modify(|most| *most = count.max(*most)).or_insert(count);
        }
        let (mut sleeps, mut timers) = (FxHashMap::default(), FxHashMap::default());
        let is_relevant = |event: &Event<'_>| event.kind() != Some(Kind::Log) || event.topic() == Some("clock");
        for event in trace.events_of(&[Kind::Sleep, Kind::TimerSet, Kind::Log]).filter(is_relevant) {
            match (event.src(), event.field::<u64>("for"), event.field::<u64>("after")) {
                (Some(src), Some(ns), _) => _ = sleeps.insert(src, ns),
                (Some(src), _, Some(ns)) => _ = timers.insert(src, ns),
                _ => {}
            }
        }
        timers.extend(trace.events_of(&WAITS_WITH_TIMEOUT).filter_map(|wait| wait.src().zip(wait.field("for"))));
        self.waited_out.extend(lines_waited_out(trace).into_iter().map(str::to_owned));
        for (all, waits) in [(&mut self.sleeps, sleeps), (&mut self.timers, timers)] {
            for (src, ns) in waits {
                all.entry(src.to_owned()).and_modify(|longest| *longest = ns.max(*longest)).or_insert(ns);
            }
        }
    }

    /// The lines with a sleep or a timer, each with its longest one in ns.
    pub fn waits(&self) -> impl Iterator<Item = (&String, &u64)> {
        self.sleeps.iter().chain(&self.timers)
    }

    /// Those of `lines` that have had an event.
    pub(super) fn among<'l>(&self, lines: impl IntoIterator<Item = &'l String>) -> Vec<&'l String> {
        lines.into_iter().filter(|line| self.lines.contains_key(*line)).collect()
    }
}

/// Returns the lines at which a task has waited for the whole length of a sleep or a timer, if all tests of `trace` passed.
fn lines_waited_out(trace: &Trace) -> FxHashSet<&str> {
    let ends = || trace.events_of(&[Kind::TestEnd]);
    let has_failed = ends().any(|end| end.field("verdict") == Some("fail"));
    let Some(end) = ends().last().filter(|_| !has_failed) else { return FxHashSet::default() };

    let is_waited_out = |wait: &Event<'_>| {
        let next = trace.next_in_line(wait.id()).map(|id| trace.event(id));
        let (Some(next), Some(length_ns)) = (next, wait.field::<u64>("for")) else { return false };
        next.id() < end.id() && next.ts() >= wait.ts().saturating_add(length_ns)
    };
    let waits = trace.events_of(&[Kind::Sleep]).chain(trace.events_of(&WAITS_WITH_TIMEOUT)).filter(is_waited_out);
    let timers = trace.events_of(&[Kind::TimerFire]).filter(|fire| fire.id() < end.id());
    waits.chain(timers).filter_map(|event| event.src()).collect()
}
