//! Finds where two runs part.
//!
//! Two runs of a program interleave their peers differently without any consequence, so each peer's steps are compared
//! with those of the same peer in the other run. Steps match if they have the same words. Times are ignored.

use std::collections::{BTreeMap, VecDeque};

use peerscope_detect::facts::Facts;
use peerscope_report::report::twin::Comparison;
use peerscope_report::words::story::{Stories, sentence};
use peerscope_trace::model::{Dense, EventId, Trace};

use crate::data::words::names;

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
        let matches = |[ours, theirs]: [EventId; 2]| words(failing, ours) == words(passing, theirs);
        let mut lanes: BTreeMap<String, Lane> = BTreeMap::new();
        // Walking both runs at once stops at the first difference, however long they are.
        for index in 0..steps[0].len().max(steps[1].len()) {
            for (side, steps) in steps.iter().enumerate() {
                let Some(&event) = steps.get(index) else { continue };
                let name = lane(side, event);
                let own = lanes.entry(name.clone()).or_default();
                match own.pair(side, event) {
                    Some(pair) if matches(pair) => own.accept(pair),
                    Some(pair) => {
                        let summary = format!("The runs part at step {} of {name}.", names::grouped(own.matched + 1));
                        return Parting { at: pair.map(Point::differing), summary };
                    }
                    None => {}
                }
            }
        }
        if lanes.values().all(|lane| lane.matched == 0) {
            return Parting::nowhere("The runs cannot be aligned, because no peer or task has steps in both.");
        }
        if let Some(parting) = Parting::at_extra_step(&lanes) {
            return parting;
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

    /// The earliest step that a lane takes in only one run, after all its others have matched.
    fn at_extra_step(lanes: &BTreeMap<String, Lane>) -> Option<Parting> {
        let extras = lanes.iter().filter_map(|(name, lane)| Some((name, lane, lane.first_unpaired()?)));
        let (name, lane, (side, event)) = extras.min_by_key(|(.., (_, event))| *event)?;
        let mut at = [Point::START; 2];
        at[side] = Point::differing(event);
        if let Some(last) = lane.last_match {
            at[1 - side].event = EventId(last[1 - side].0 + 1);
        }
        let run = ["failing", "passing"][side];
        let number = names::grouped(lane.matched + 1);
        Some(Parting {
            at,
            summary: format!("The runs part at step {number} of {name}, which only the {run} run has."),
        })
    }

    fn nowhere(why: &str) -> Parting {
        Parting { at: [Point::START; 2], summary: format!("{why} Both are shown from their start.") }
    }
}

/// The progress of one peer or task through both runs.
#[derive(Default)]
struct Lane {
    /// For each run, the steps whose counterparts have not been reached.
    unpaired: [VecDeque<EventId>; 2],
    matched: usize,
    last_match: Option<[EventId; 2]>,
}

impl Lane {
    /// Adds the next step of one run. Returns it with its counterpart, if that has been reached.
    fn pair(&mut self, side: usize, event: EventId) -> Option<[EventId; 2]> {
        let Some(other) = self.unpaired[1 - side].pop_front() else {
            self.unpaired[side].push_back(event);
            return None;
        };
        Some(if side == 0 { [event, other] } else { [other, event] })
    }

    fn accept(&mut self, pair: [EventId; 2]) {
        self.matched += 1;
        self.last_match = Some(pair);
    }

    fn first_unpaired(&self) -> Option<(usize, EventId)> {
        (0..2).find_map(|side| Some((side, *self.unpaired[side].front()?)))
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
    sentence(facts, facts.trace().event(event))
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
