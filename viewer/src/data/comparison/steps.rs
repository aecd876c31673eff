//! Lists the steps of two runs, and matches each with the same step of the other run.
//!
//! Steps are the same if their peer takes them in the same term, and they have the same words. Their times and their
//! order are ignored, because the peers and tasks of any two runs interleave differently.

use std::collections::{HashMap, VecDeque};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

use peerscope_detect::facts::Facts;
use peerscope_report::report::log::describe;
use peerscope_report::words::story::{Stories, sentence};
use peerscope_report::words::with_own_fields;
use peerscope_trace::model::{Event, EventId, TaskId};
use peerscope_trace::vocabulary::Kind;

use crate::data::words::names;

/// The indexes of the runs in an array of two.
pub(super) const FAILING: usize = 0;
pub(super) const PASSING: usize = 1;

/// What a step does.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    /// A message arrives or a timer fires, and the task's next steps handle that.
    Input,
    /// It changes the state of a Raft.
    State,
    /// It only comments on other steps, as a log line does.
    Remark,
    Other,
}

/// An event that a diagram draws unless it is asked for locks and tasks.
pub(super) struct Step {
    pub(super) event: EventId,
    pub(super) task: Option<TaskId>,
    /// An index into [`Steps::lanes`], and the step's place on that lane, from 0.
    pub(super) lane: usize,
    pub(super) place: usize,
    pub(super) class: Class,
    /// Hashes of its lane, its term and its words: with their numbers, and without.
    pub(super) words: u64,
    pub(super) shape: u64,
    /// A hash of those numbers. Its sum over several steps does not change if they swap a number.
    pub(super) numbers: u64,
    /// The index of the same step in the other run.
    pub(super) twin: Option<usize>,
}

/// The steps of both runs.
pub(super) struct Steps {
    pub(super) of_run: [Vec<Step>; 2],
    /// The names of the peers or, without peers, of the tasks.
    pub(super) lanes: Vec<String>,
}

impl Steps {
    pub(super) fn new(failing: &Facts<'_>, passing: &Facts<'_>) -> Steps {
        let mut lanes = HashMap::new();
        let mut of_run = [steps(failing, &mut lanes), steps(passing, &mut lanes)];
        let [ours, theirs] = &mut of_run;
        let mut free: HashMap<u64, VecDeque<usize>> = HashMap::new();
        for (index, step) in theirs.iter().enumerate() {
            free.entry(step.words).or_default().push_back(index);
        }
        for (index, step) in ours.iter_mut().enumerate() {
            step.twin = free.get_mut(&step.words).and_then(VecDeque::pop_front);
            if let Some(twin) = step.twin {
                theirs[twin].twin = Some(index);
            }
        }
        let mut lanes = Vec::from_iter(lanes);
        lanes.sort_unstable_by_key(|(_, index)| *index);
        Steps { of_run, lanes: lanes.into_iter().map(|(name, _)| name).collect() }
    }

    /// Whether any lane has steps in both runs.
    pub(super) fn share_a_lane(&self) -> bool {
        // The lanes of the failing run are numbered first.
        let last = self.of_run[FAILING].iter().map(|step| step.lane).max();
        self.of_run[PASSING].iter().any(|step| Some(step.lane) <= last)
    }
}

/// `lanes` has the index of each lane's name, and gets those that are new.
fn steps(facts: &Facts<'_>, lanes: &mut HashMap<String, usize>) -> Vec<Step> {
    let stories = Stories::new(facts);
    let mut counts: HashMap<usize, usize> = HashMap::new();
    let mut steps = Vec::new();
    for event in facts.trace().events().filter(|event| !stories.is_internal(*event)) {
        let unused = lanes.len();
        let lane = *lanes.entry(lane_of(event)).or_insert(unused);
        let count = counts.entry(lane).or_default();
        let class = class(event);
        // An input has the term that earlier inputs have left, which depends on their order.
        let term = if class == Class::Input { None } else { event.term().map(|term| term.0) };
        let text = words(facts, event);
        let shape = text.replace(|letter: char| letter.is_ascii_digit(), "");
        let numbers = text.split(|letter: char| !letter.is_ascii_digit()).filter(|number| !number.is_empty());
        steps.push(Step {
            event: event.id(),
            task: event.task(),
            lane,
            place: *count,
            class,
            words: hash((lane, term, &text)),
            shape: hash((lane, term, shape)),
            numbers: numbers.enumerate().map(hash).fold(0, u64::wrapping_add),
            twin: None,
        });
        *count += 1;
    }
    steps
}

fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

fn class(event: Event<'_>) -> Class {
    use Kind::*;
    match event.kind() {
        Some(RpcRecv | RpcReturn | MsgRecv | ChanReceived | TimerFire) => Class::Input,
        Some(Role | TermChange | Vote | LogAppend | LogTruncate | Commit | Apply | Persist) => Class::State,
        Some(Log | ReplyUsed) => Class::Remark,
        _ => Class::Other,
    }
}

fn lane_of(event: Event<'_>) -> String {
    let trace = event.trace();
    match (event.peer(), event.task()) {
        (Some(peer), _) => names::peer(trace, peer),
        // Beside peers, the tasks of the test have other numbers in each run.
        (None, Some(task)) if trace.peers().is_empty() => names::task(trace, task),
        (None, _) => "the test".into(),
    }
}

fn words(facts: &Facts<'_>, event: Event<'_>) -> String {
    match event.kind() {
        // A sentence has only the start of a long line.
        None | Some(Kind::Log) => with_own_fields(describe(event), event),
        // The term identifies the entry. Its command may be random.
        Some(Kind::Apply) => format!("{} {:?}", sentence(facts, event), event.field::<u64>("entry_term")),
        // The source files may name the channels of only one of the runs.
        _ => {
            let text = sentence(facts, event);
            names::with_recorded_names(facts, event, &text).unwrap_or(text)
        }
    }
}
