//! Finds where two runs part.
//!
//! Two runs of a program interleave their peers differently without any consequence, so each peer's steps are compared
//! with those of the same peer in the other run. Steps match if they have the same words. Times are ignored.

use std::collections::BTreeMap;

use peerscope_detect::facts::Facts;
use peerscope_report::report::log::describe;
use peerscope_report::report::twin::Comparison;
use peerscope_report::words::story::{Stories, sentence};
use peerscope_report::words::with_own_fields;
use peerscope_trace::model::{Dense, EventId, Trace};
use peerscope_trace::vocabulary::Kind;

use crate::data::words::names;

/// The tasks of a peer also interleave, so a step matches one that is up to this many places away.
const NEARBY: usize = 4;

/// Where a run parts from the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Point {
    /// It is the end of the trace if the run has no further event.
    pub(crate) event: EventId,
    /// Whether that event is the first difference, and not merely the next one.
    pub(crate) differs: bool,
}

impl Point {
    const START: Point = Point { event: EventId(0), differs: false };

    fn differing(event: EventId) -> Point {
        Point { event, differs: true }
    }
}

/// Where the failing and the passing run part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Parting {
    pub(crate) at: [Point; 2],
    /// A sentence or two for the user.
    pub(crate) summary: String,
}

impl Parting {
    /// A flaky failure and its twin ran under one seed, so they are equal event by event up to the deciding choice.
    pub(crate) fn of_twins(comparison: &Comparison, failing: &Trace, passing: &Trace) -> Parting {
        if comparison.common == comparison.rows() {
            return Parting::nowhere(&comparison.summary());
        }
        let point = |events: &[EventId], trace: &Trace| match events.get(comparison.common) {
            Some(event) => Point::differing(*event),
            None => Point { event: EventId::from_index(trace.len()), differs: false },
        };
        let at = [point(&comparison.failing, failing), point(&comparison.passing, passing)];
        Parting { at, summary: comparison.summary() }
    }

    /// Compares two runs that have only their program in common.
    pub(crate) fn of_runs(failing: &Facts<'_>, passing: &Facts<'_>) -> Parting {
        let steps = [steps(failing), steps(passing)];
        let lane = |side: usize, event| lane_of([failing.trace(), passing.trace()][side], event);
        let mut lanes: BTreeMap<String, Lane> = BTreeMap::new();
        for (side, steps) in steps.iter().enumerate() {
            for event in steps {
                lanes.entry(lane(side, *event)).or_default().steps[side].push(*event);
            }
        }
        if !lanes.values().any(Lane::is_in_both_runs) {
            return Parting::nowhere("The runs cannot be aligned, because no peer or task has steps in both.");
        }
        let words = |side: usize, event| if side == 0 { words(failing, event) } else { words(passing, event) };
        let differences = lanes.iter().filter_map(|(name, lane)| Some((name, lane.first_difference(&words)?)));
        // Another order is often harmless, so it counts only if nothing else differs.
        if let Some((name, difference)) = differences.min_by_key(|(_, it)| (it.is_only_order, it.earliest())) {
            return Parting { at: difference.at, summary: difference.summary(name) };
        }
        let mut pairs = steps[0].iter().zip(&steps[1]).map(|(ours, theirs)| [*ours, *theirs]);
        match pairs.find(|[ours, theirs]| lane(0, *ours) != lane(1, *theirs)) {
            Some(pair) => {
                let summary = "Each peer and task takes the same steps in both runs. Their order first differs here.";
                Parting { at: pair.map(Point::differing), summary: summary.into() }
            }
            None => Parting::nowhere("The runs do not part: they have the same steps in the same order."),
        }
    }

    fn nowhere(why: &str) -> Parting {
        Parting { at: [Point::START; 2], summary: format!("{why} Both are shown from their start.") }
    }
}

/// The steps of one peer or task, in the failing and in the passing run.
#[derive(Default)]
struct Lane {
    steps: [Vec<EventId>; 2],
}

/// Where a lane first differs.
struct Difference {
    /// The position of the step in its lane.
    index: usize,
    at: [Point; 2],
    /// Whether both runs have all steps of the lane.
    is_only_order: bool,
}

impl Lane {
    fn is_in_both_runs(&self) -> bool {
        self.steps.iter().all(|steps| !steps.is_empty())
    }

    fn first_difference(&self, words: &dyn Fn(usize, EventId) -> String) -> Option<Difference> {
        let [ours, theirs] = &self.steps;
        let mut is_matched = vec![false; theirs.len()];
        let mut only_ours = None;
        let mut first_moved = None;
        for (index, step) in ours.iter().enumerate() {
            // By then, each nearby step of the other run has had its chance to match.
            if only_ours.is_some_and(|first| index > first + 2 * NEARBY) {
                break;
            }
            let text = words(0, *step);
            let mut nearby = index.saturating_sub(NEARBY)..theirs.len().min(index + NEARBY + 1);
            match nearby.find(|other| !is_matched[*other] && words(1, theirs[*other]) == text) {
                Some(other) => {
                    is_matched[other] = true;
                    first_moved = first_moved.or((other != index).then_some(index));
                }
                None => only_ours = only_ours.or(Some(index)),
            }
        }
        let unmatched = [only_ours, is_matched.iter().position(|is_matched| !is_matched)];
        let Some(index) = unmatched.into_iter().flatten().min() else {
            let index = first_moved?;
            return Some(Difference {
                index,
                at: [ours[index], theirs[index]].map(Point::differing),
                is_only_order: true,
            });
        };
        let at = [0, 1].map(|side| match unmatched[side] {
            Some(own) if own <= index + NEARBY => Point::differing(self.steps[side][own]),
            _ => self.after(side, index),
        });
        Some(Difference { index, at, is_only_order: false })
    }

    /// The place in a run after the first `count` steps of the lane.
    fn after(&self, side: usize, count: usize) -> Point {
        let last = self.steps[side].iter().take(count).next_back();
        last.map_or(Point::START, |last| Point { event: EventId(last.0 + 1), differs: false })
    }
}

impl Difference {
    fn earliest(&self) -> Option<EventId> {
        self.at.iter().filter(|point| point.differs).map(|point| point.event).min()
    }

    fn summary(&self, lane: &str) -> String {
        let step = format!("step {} of {lane}", names::grouped(self.index + 1));
        match self.at.map(|point| point.differs) {
            _ if self.is_only_order => format!("Both runs have the same steps. Their order first differs at {step}."),
            [true, false] => format!("The runs part at {step}, which only the failing run has."),
            [false, true] => format!("The runs part at {step}, which only the passing run has."),
            _ => format!("The runs part at {step}."),
        }
    }
}

/// The events that a diagram draws unless it is asked for locks and tasks.
fn steps(facts: &Facts<'_>) -> Vec<EventId> {
    let stories = Stories::new(facts);
    facts.trace().events().filter(|event| !stories.is_internal(*event)).map(|event| event.id()).collect()
}

fn lane_of(trace: &Trace, event: EventId) -> String {
    let event = trace.event(event);
    match (event.peer(), event.task()) {
        (Some(peer), _) => names::peer(trace, peer),
        // Beside peers, the tasks of the test have other numbers in each run.
        (None, Some(task)) if trace.peers().is_empty() => names::task(trace, task),
        (None, _) => "the test".into(),
    }
}

fn words(facts: &Facts<'_>, event: EventId) -> String {
    let event = facts.trace().event(event);
    match event.kind() {
        // A sentence has only the start of a long line.
        None | Some(Kind::Log) => with_own_fields(describe(event), event),
        _ => sentence(facts, event),
    }
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_and_problems;

    use super::*;
    use crate::data::run::Run;

    /// "0a 1b" is a run in which peer 0 logs "a", and then peer 1 logs "b".
    fn run(steps: &str, start: usize) -> Run {
        let lines = steps.split(' ').enumerate().map(|(index, step)| {
            let (peer, text) = step.split_at(1);
            format!("{{\"ts\":{},\"peer\":{peer},\"kind\":\"log\",\"msg\":\"{text}\"}}\n", start + index)
        });
        let (trace, problems) = trace_and_problems(&[&String::from_iter(lines)]);
        Run::new(trace, problems)
    }

    /// The first differing event of each run, and the summary.
    fn parting(failing: &str, passing: &str) -> ([Option<u32>; 2], String) {
        let passing = run(passing, 500);
        let parting = run(failing, 0).facts(|ours| passing.facts(|theirs| Parting::of_runs(ours, theirs)));
        (parting.at.map(|point| point.differs.then_some(point.event.0)), parting.summary)
    }

    #[test]
    fn another_interleaving_does_not_hide_the_first_difference_of_a_peer() {
        let expected = ([Some(3), Some(1)], "The runs part at step 2 of peer 1.".to_owned());
        assert_eq!(parting("0a 1a 0b 1x", "1a 1b 0a 0b"), expected);
    }

    #[test]
    fn a_step_that_only_one_run_has_is_the_parting() {
        let (events, summary) = parting("0a 1a", "0a 1a 0b");
        assert_eq!(events, [None, Some(2)]);
        assert_eq!(summary, "The runs part at step 2 of peer 0, which only the passing run has.");
    }

    #[test]
    fn a_peer_that_stops_early_comes_before_a_later_difference() {
        let (events, summary) = parting("0a 1a 1b 1x", "0a 0b 1a 1b 1c");
        assert!(events == [None, Some(1)] && summary.contains("step 2 of peer 0"), "{summary}");
    }

    #[test]
    fn swapped_steps_of_a_peer_count_only_if_nothing_else_differs() {
        assert_eq!(parting("0b 0a 0c 0x", "0a 0b 0c 0d").0, [Some(3), Some(3)]);
        let (events, summary) = parting("0c 0b 0a", "0c 0a 0b");
        assert!(events == [Some(1), Some(1)] && summary.contains("order first differs at step 2"), "{summary}");
    }

    #[test]
    fn the_end_of_a_long_line_counts() {
        let start = "a".repeat(500);
        assert_eq!(parting(&format!("0{start}1"), &format!("0{start}2")).0, [Some(0), Some(0)]);
    }

    #[test]
    fn runs_with_the_same_steps_part_where_their_order_differs() {
        let (events, summary) = parting("0a 0b 1a", "0a 1a 0b");
        assert!(events == [Some(1), Some(1)] && summary.contains("Their order first differs"), "{summary}");
    }

    #[test]
    fn equal_and_unrelated_runs_are_called_so() {
        let (events, summary) = parting("0a 1b", "0a 1b");
        assert!(events == [None, None] && summary.starts_with("The runs do not part"), "{summary}");
        let (events, summary) = parting("0a 1b", "2a 3b");
        assert!(events == [None, None] && summary.starts_with("The runs cannot be aligned"), "{summary}");
    }
}
