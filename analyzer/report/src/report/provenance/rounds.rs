//! "Why again and again?" for a run without a detailed replay, such as a Rust test's.
//!
//! A loop shows in a task's events as a source line that keeps coming back. The provenance is the count of its rounds,
//! and the events of the last whole one. The tasks of peers are left out, because their timers and heartbeats loop in
//! healthy runs too.

use std::cmp::Reverse;
use std::path::Path;

use peerscope_detect::facts::Facts;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, TaskId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use super::{PLACES, Place, Provenance, is_symptom};
use crate::report::escape::clip;
use crate::report::excerpt::Excerpts;
use crate::report::log::describe;
use crate::report::{Report, duration};

const MIN_ROUNDS: usize = 10;
/// How many of a task's last events are read, and how many events before the failure are searched for tasks.
const MAX_EVENTS: usize = 200_000;
/// A round with more events is not recognized.
const MAX_ROUND: usize = 64;
const MAX_LOOPS: usize = 2;
/// The Rust simulator records every use of a lock, so ordinary work repeats lines too. A shorter loop is taken for that.
const MIN_INFERRED_NS: u64 = 10_000_000;

/// A loop that a task was still in.
struct Loop<'t> {
    count: usize,
    /// Whether the task's events were read back to before its first round.
    is_whole: bool,
    waited_ns: u64,
    /// The events of its last whole round.
    round: Vec<Event<'t>>,
}

impl<'t> Loop<'t> {
    /// The loop in the last events of `task` before `failure`, unless the task has left it and done other things.
    fn of(trace: &'t Trace, task: TaskId, failure: Event<'t>) -> Option<Loop<'t>> {
        let all = trace.task_events(task).before(failure.id());
        let events = all.iter().rev().take(MAX_EVENTS).map(|id| trace.event(id));
        let events = Vec::from_iter(events.filter(|event| event.src().is_some()));
        let site = |event: &Event<'t>| (event.src(), event.kind_name());
        // By site, the positions of its events, from the latest and for as long as they are at most a round apart.
        let mut sites = FxHashMap::<_, Vec<usize>>::default();
        for (position, event) in events.iter().enumerate() {
            let positions = sites.entry(site(event)).or_default();
            if position - positions.last().unwrap_or(&0) <= MAX_ROUND {
                positions.push(position);
            }
        }
        // The outermost loop repeats least often. Its round begins with the site that came first.
        let repeated = sites.values().filter(|positions| positions.len() >= MIN_ROUNDS);
        let first = repeated.clone().map(|positions| positions[positions.len() - 1]).max()?;
        let starts = repeated.filter(|positions| positions[positions.len() - 1] + MAX_ROUND > first);
        let starts =
            starts.min_by_key(|positions| (positions.len().ilog2(), Reverse(positions[positions.len() - 1])))?;
        let (last, first) = (events[starts[0]], events[starts[starts.len() - 1]]);
        let waited_ns = last.ts().saturating_sub(first.ts());
        let is_current = failure.ts().saturating_sub(last.ts()) <= waited_ns / 2;
        let round = events[starts[0] + 1..=starts[1]].iter().rev().copied().collect();
        let is_work = last.field("scheduler") == Some(true) && waited_ns < MIN_INFERRED_NS;
        (is_current && !is_work).then(|| Loop {
            count: starts.len(),
            is_whole: all.iter().nth(MAX_EVENTS).is_none(),
            waited_ns,
            round,
        })
    }
}

impl Provenance {
    /// The loops that a failed test and its clients were still in, from the recorded events alone. It is empty if there are
    /// none, or if a rule proves a cause. Source lines are quoted from below `root`.
    pub fn of_loops(facts: &Facts<'_>, report: &Report, root: Option<&Path>) -> Provenance {
        let trace = facts.trace();
        // A trace can hold several tests, and `report` can be that of one.
        let first =
            report.groups_from_failure().first().map(|group| &report.findings[group.shown]).filter(|it| is_symptom(it));
        let cited = first.and_then(|it| it.witnesses.first()).filter(|it| (it.event as usize) < trace.len());
        let test = cited.map(|witness| trace.event(EventId(witness.event)).test());
        let mut failures = facts.failures().iter().map(|it| it.event);
        let Some(failure) = failures.find(|it| Some(trace.event(*it).test()) == test) else {
            return Provenance::default();
        };
        let (failure, mut seen) = (trace.event(failure), FxHashSet::default());
        let recent = (0..=failure.id().0).rev().take(MAX_EVENTS).map(|id| trace.event(EventId(id)));
        let last = recent.filter(|event| event.test() == failure.test() && seen.insert(event.task()));
        // The loop of a Raft's test only shows that it has waited. The counts say what the cluster did in that time.
        let shows_test = first.is_none_or(|it| it.counts().is_none());
        let open = last.filter(|event| match event.task() == failure.task() {
            true => shows_test,
            false => event.peer().is_none() && event.kind() != Some(Kind::TaskEnd),
        });
        let mut loops = Vec::from_iter(open.filter_map(|event| Loop::of(trace, event.task()?, failure)));
        loops.sort_by_key(|it| Reverse(it.waited_ns));
        // Clients that run the same code are described once.
        let mut heads = FxHashSet::default();
        loops.retain(|it| heads.insert(it.round[0].src()));
        let (mut excerpts, mut places) = (Excerpts::new(root), Vec::<Place>::new());
        for Loop { count, is_whole, waited_ns, round } in loops.into_iter().take(MAX_LOOPS) {
            let head = places.len();
            for event in round {
                let (src, text) = (event.src().unwrap_or_default(), clip(describe(event).trim_end(), 200).into_owned());
                if let Some(known) = places[head..].iter_mut().find(|place| place.src == src) {
                    // What a call returned says more than that it was made.
                    known.notes.pop();
                    known.notes.push(text);
                    continue;
                }
                let (at_least, time) = (if is_whole { "" } else { "at least " }, duration::format(waited_ns));
                let rounds = (places.len() == head).then(|| format!("went round {at_least}{count} times in {time}"));
                let (depth, rank) = (usize::from(rounds.is_none()), places.len());
                let notes = rounds.into_iter().chain([text]).collect();
                places.push(Place { depth, rank, ..Place::of_event(event, excerpts.line(src), notes) });
            }
        }
        places.truncate(PLACES);
        Provenance { places, ..Provenance::default() }
    }
}
