//! Groups the steps that only one of two runs has into differences, and sorts those by whether they can have led to the
//! failure.

use std::collections::{HashMap, HashSet};

use peerscope_trace::model::TaskId;

use super::failure::Failure;
use super::steps::{Class, FAILING, PASSING, Step, Steps};

/// A step that both runs have this often is routine, as a heartbeat is.
const ROUTINE: usize = 3;

/// How much a difference matters, the most first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Weight {
    /// Nothing in the runs speaks against it as a cause.
    Suspect,
    /// Only remarks on an input differ, and no state or message. For example, another vote is the first to be counted.
    NoEffect,
    /// Both runs have these remarks, with their numbers in other combinations.
    Swapped,
    /// Both runs repeat the step, and one does so more often.
    Routine,
    /// It is not in the causal past of the failure.
    Unrelated,
    /// It is the failure, or comes after it.
    TooLate,
}

/// Steps of one task that the other run lacks, or for which it has others.
pub(super) struct Difference {
    /// For each run, the index of its first differing step, if it has any.
    pub(super) first: [Option<usize>; 2],
    /// The last step before it that both runs have on its task or lane, as an index in the failing run.
    pub(super) anchor: Option<usize>,
    pub(super) weight: Weight,
    /// Whether the other run has the first step too, but less often.
    pub(super) is_surplus: bool,
    lane: usize,
    /// The input that it handles, if both runs have that.
    input: Option<usize>,
    /// The index of the failing run's step at which it happens, or after which it would.
    position: Option<usize>,
}

impl Difference {
    /// The keys by which it finds its counterpart in the other run. A routine step has none.
    fn origins(&self) -> impl Iterator<Item = (usize, Option<usize>)> + use<> {
        let lane = self.lane;
        let steps = self.input.map(Some).into_iter().chain([self.anchor]);
        let origins = steps.map(move |step| (lane, step));
        (self.weight != Weight::Routine).then_some(origins).into_iter().flatten()
    }
}

/// All differences: the suspects in the order of the failing run, and then the others.
pub(super) fn differences(steps: &Steps, failure: Option<&Failure<'_>>) -> Vec<Difference> {
    let tallies = steps.of_run.each_ref().map(|run| Tally::new(run));
    let mut all = of_run(steps, FAILING, &tallies);
    merge(&mut all, of_run(steps, PASSING, &tallies));
    if let Some(failure) = failure {
        relate(&mut all, &steps.of_run[FAILING], failure);
    }
    all.sort_by_key(|difference| (difference.weight, difference.position, difference.first[FAILING].is_none()));
    all
}

/// Adds the differences of the passing run to those of the failing one. Two are one if they handle the same input, or else
/// follow the same step.
fn merge(all: &mut Vec<Difference>, passing: Vec<Difference>) {
    let mut by_origin = HashMap::new();
    for (index, ours) in all.iter().enumerate() {
        for origin in ours.origins() {
            by_origin.entry(origin).or_insert(index);
        }
    }
    // A step of the passing run would come after the differences that precede it there, which may be its cause.
    let mut earliest = None;
    for theirs in passing {
        let mut partners = theirs.origins().filter_map(|origin| by_origin.get(&origin).copied());
        match partners.find(|index| all[*index].first[PASSING].is_none()) {
            Some(index) => {
                all[index].first[PASSING] = theirs.first[PASSING];
                all[index].weight = all[index].weight.min(theirs.weight);
                earliest = earliest.max(all[index].position);
            }
            None => {
                earliest = earliest.max(theirs.position);
                all.push(Difference { position: earliest, ..theirs });
            }
        }
    }
}

/// Lowers the weight of the differences that cannot have led to the failure. `steps` are those of the failing run.
fn relate(all: &mut [Difference], steps: &[Step], failure: &Failure<'_>) {
    let own_event = |difference: &Difference| difference.first[FAILING].map(|index| steps[index].event);
    // A test can observe its peers in ways that are not recorded. Its causal past then has none of their differences.
    let mut suspects = all.iter().filter(|difference| difference.weight == Weight::Suspect).filter_map(own_event);
    let is_past_complete = suspects.any(|event| failure.follows_from_peer(event));
    for difference in all {
        // A missing step is in no causal past, and can be the cause nonetheless.
        let is_outside = own_event(difference).is_some_and(|event| is_past_complete && !failure.follows_from(event));
        let event = difference.position.map(|index| steps[index].event);
        if event >= Some(failure.event) {
            difference.weight = Weight::TooLate;
        } else if is_outside || event.is_some_and(|event| failure.is_in_another_test(event)) {
            difference.weight = Weight::Unrelated;
        }
    }
}

/// Counts of the steps of one run.
#[derive(Default)]
struct Tally {
    by_words: HashMap<u64, usize>,
    /// For each shape, the sum of [`Step::numbers`], and the number of steps.
    by_shape: HashMap<u64, (u64, usize)>,
    /// The lanes that record their state.
    with_state: HashSet<usize>,
}

impl Tally {
    fn new(steps: &[Step]) -> Tally {
        let mut tally = Tally::default();
        for step in steps {
            *tally.by_words.entry(step.words).or_default() += 1;
            let (numbers, count) = tally.by_shape.entry(step.shape).or_default();
            *numbers = numbers.wrapping_add(step.numbers);
            *count += 1;
            if step.class == Class::State {
                tally.with_state.insert(step.lane);
            }
        }
        tally
    }

    fn count(&self, step: &Step) -> usize {
        self.by_words.get(&step.words).copied().unwrap_or(0)
    }
}

/// What is known of a task while its run is scanned.
#[derive(Default)]
struct Task {
    anchor: Option<usize>,
    /// Whether it is handling an input.
    has_input: bool,
    /// The index of that input in the failing run, if both runs have it.
    common_input: Option<usize>,
    /// The index of the difference that its next unmatched step would join.
    open: Option<usize>,
}

/// The differences that consist of steps of `run`. The handling of one input is one difference.
fn of_run(steps: &Steps, run: usize, tallies: &[Tally; 2]) -> Vec<Difference> {
    let own = &tallies[run];
    let other = &tallies[1 - run];
    let mut all: Vec<Difference> = Vec::new();
    let mut tasks: HashMap<(usize, Option<TaskId>), Task> = HashMap::new();
    let mut lane_anchors = vec![None; steps.lanes.len()];
    let mut latest_anchor = None;
    let mut routines = HashSet::new();
    for (index, step) in steps.of_run[run].iter().enumerate() {
        let task = tasks.entry((step.lane, step.task)).or_default();
        let common = step.twin.map(|twin| if run == FAILING { index } else { twin });
        if step.class == Class::Input {
            task.has_input = true;
            task.common_input = common;
            task.open = None;
        }
        if common.is_some() {
            latest_anchor = common;
            lane_anchors[step.lane] = common;
            task.anchor = common;
            // Without an input, only neighboring steps belong together.
            if !task.has_input {
                task.open = None;
            }
            continue;
        }
        let weight = weight(step, task.has_input, own, other);
        match task.open {
            _ if weight == Weight::Routine && !routines.insert(step.words) => continue,
            Some(open) if weight != Weight::Routine => {
                all[open].weight = all[open].weight.min(weight);
                continue;
            }
            _ => task.open = (weight != Weight::Routine).then_some(all.len()),
        }
        let anchor = task.anchor.or(lane_anchors[step.lane]);
        let position = if run == FAILING { Some(index) } else { anchor.max(latest_anchor) };
        let mut first = [None; 2];
        first[run] = Some(index);
        let is_surplus = other.count(step) > 0;
        all.push(Difference { first, anchor, weight, is_surplus, lane: step.lane, input: task.common_input, position });
    }
    all
}

/// The weight of an unmatched step by itself. `own` is the tally of its run.
fn weight(step: &Step, has_input: bool, own: &Tally, other: &Tally) -> Weight {
    let other_shape = other.by_shape.get(&step.shape);
    match step.class {
        _ if other.count(step) >= ROUTINE => Weight::Routine,
        Class::Remark if other_shape == own.by_shape.get(&step.shape) => Weight::Swapped,
        // If a peer records no state, its remarks are the only sign of it.
        Class::Remark if other_shape.is_some() && has_input && own.with_state.contains(&step.lane) => Weight::NoEffect,
        _ => Weight::Suspect,
    }
}
