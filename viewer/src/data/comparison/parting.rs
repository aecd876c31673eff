//! Lists the places where two runs part, each with a sentence for the user.

use peerscope_detect::facts::Facts;
use peerscope_report::report::twin::Comparison;
use peerscope_trace::model::{Dense, EventId, Trace};

use super::differences::{Difference, Weight, differences};
use super::failure::Failure;
use super::steps::{FAILING, PASSING, Step, Steps};
use crate::data::words::names;

/// Where a run parts from the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Point {
    /// It is the end of the trace if the run has no further event.
    pub(crate) event: EventId,
    /// Whether that event differs, and not merely the next one.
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

    /// Compares two runs that have only their program in common. The differences that can have led to the failure come
    /// first, and the list is never empty.
    pub(crate) fn of_runs(failing: &Facts<'_>, passing: &Facts<'_>) -> Vec<Parting> {
        let steps = Steps::new(failing, passing);
        if !steps.share_a_lane() {
            return vec![Parting::nowhere("The runs cannot be aligned, because no peer or task has steps in both.")];
        }
        let differences = differences(&steps, Failure::find(failing).as_ref());
        let mut partings = Vec::new();
        // Another order is often harmless, so it counts only if no other difference can be the cause.
        if differences.first().is_none_or(|first| first.weight != Weight::Suspect) {
            partings.extend(Parting::in_order(&steps));
        }
        partings.extend(differences.iter().map(|difference| Parting::at(&steps, difference)));
        if partings.is_empty() {
            partings.push(Parting::nowhere("The runs do not part: they have the same steps in the same order."));
        }
        partings
    }

    fn at(steps: &Steps, difference: &Difference) -> Parting {
        let own = |run: usize| difference.first[run].map(|index| &steps.of_run[run][index]);
        let anchor = difference.anchor.map(|index| &steps.of_run[FAILING][index]);
        let anchors = [anchor, anchor.and_then(|step| step.twin).map(|index| &steps.of_run[PASSING][index])];
        let at = [FAILING, PASSING].map(|run| match (own(run), anchors[run]) {
            (Some(step), _) => Point::differing(step.event),
            (None, Some(anchor)) => Point { event: EventId(anchor.event.0 + 1), differs: false },
            (None, None) => Point::START,
        });
        let step = own(FAILING).or(own(PASSING)).map(|step| name(steps, step)).unwrap_or_default();
        let whose = match (at.map(|point| point.differs), difference.is_surplus) {
            ([true, false], false) => ", which only the failing run has",
            ([false, true], false) => ", which only the passing run has",
            ([true, false], true) => ", which the failing run has more often",
            ([false, true], true) => ", which the passing run has more often",
            _ => "",
        };
        let remark = match difference.weight {
            Weight::Suspect => "",
            Weight::NoEffect => " No recorded state or message differs there.",
            Weight::Swapped => " Both runs have its numbers, in another order.",
            Weight::Routine => " Both runs repeat it.",
            Weight::Unrelated => " No recorded event leads from it to the failure.",
            Weight::TooLate => " It is not before the failure.",
        };
        Parting { at, summary: format!("The runs part at {step}{whose}.{remark}") }
    }

    /// Where the steps that both runs have first come in another order: on one lane, or else between lanes.
    fn in_order(steps: &Steps) -> Option<Parting> {
        let common = |run: usize| steps.of_run[run].iter().filter(|step| step.twin.is_some());
        let by_lane = |run: usize| {
            let mut sorted = Vec::from_iter(common(run));
            sorted.sort_by_key(|step| step.lane);
            sorted
        };
        let differ = |(ours, theirs): &(&Step, &Step)| ours.words != theirs.words;
        let on_lanes = by_lane(FAILING).into_iter().zip(by_lane(PASSING)).filter(differ);
        let on_lane = on_lanes.min_by_key(|(ours, _)| ours.event);
        let (ours, theirs) = on_lane.or_else(|| common(FAILING).zip(common(PASSING)).find(differ))?;
        let summary = match on_lane {
            Some(_) => format!("The order of the steps that both runs have first differs at {}.", name(steps, ours)),
            None => {
                "Each peer and task takes its common steps in the same order. Their interleaving first differs here."
                    .into()
            }
        };
        Some(Parting { at: [ours.event, theirs.event].map(Point::differing), summary })
    }

    fn nowhere(why: &str) -> Parting {
        Parting { at: [Point::START; 2], summary: format!("{why} Both are shown from their start.") }
    }
}

/// Such as "step 7 of peer 0".
fn name(steps: &Steps, step: &Step) -> String {
    format!("step {} of {}", names::grouped(step.place + 1), steps.lanes[step.lane])
}
