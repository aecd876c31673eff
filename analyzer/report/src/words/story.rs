//! The story of a failure: the few events that explain it, in order, as the rows of a sequence diagram.
//!
//! A story has rows and lanes, but no sizes or colors. The viewer and the HTML report draw it, and the text report prints
//! its steps. All its strings are escaped.

mod arrows;
pub(crate) mod bands;
mod bars;
mod excerpt;
mod lanes;
mod links;
mod losses;
mod protocol;
mod select;
#[cfg(test)]
mod tests;
mod text;

use std::ops::Range;

use peerscope_detect::facts::Facts;
use peerscope_trace::model::{Event, EventId, TaskId};

use self::bands::Bands;
pub use self::excerpt::{Excerpt, Question, Subject};
pub(crate) use self::lanes::{Lanes, Owner};
use self::select::Selection;
pub(crate) use self::select::witnesses;

use super::answers::Answers;
use super::message::roughly;
use crate::plumbing::Plumbing;
use crate::report::Report;
use crate::report::provenance::StepId;
use crate::report::twin::Cause;

/// A gap between two steps is labelled if it is this long, or at least the minimum and a tenth of the story.
const LONG_GAP_NS: u64 = 100_000_000;
const MIN_GAP_NS: u64 = 1_000_000;

/// The diagram of a finding, or of the events that the user has asked for.
#[derive(Debug)]
pub struct Story {
    /// The heading of each lane, and a second line that may be empty.
    pub headings: Vec<(String, String)>,
    /// The rows.
    pub steps: Vec<Step>,
    /// The messages and dependencies between them.
    pub arrows: Vec<Arrow>,
    /// The states of the lanes.
    pub bars: Vec<Bar>,
    pub(crate) lanes: Lanes,
}

/// One row.
#[derive(Clone, Debug)]
pub struct Step {
    /// Its event. For an operation that has none, this is the next event of the trace.
    pub event: EventId,
    /// An index into [`Story::headings`].
    pub lane: usize,
    /// Why it is in the story.
    pub kind: StepKind,
    /// What happens. Backticks mark code.
    pub text: String,
    /// The fields of a message, or nothing.
    pub fields: String,
    /// How its message was lost, and why.
    pub loss: Option<String>,
    /// "file:line".
    pub src: Option<String>,
    /// What separates it from the step before, such as "346 ms later".
    pub gap: Option<String>,
    /// The task of an operation that has no event.
    actor: Option<TaskId>,
    /// The step of the replay with values, for a statement.
    statement: Option<StepId>,
}

/// Why a step is in a story.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepKind {
    /// It is the witness with this number, from 1.
    Witness(usize),
    /// The same, at the line that is responsible.
    Responsible(usize),
    /// It is part of the choice that decides the failure, or the event whose past is shown.
    Deciding,
    /// It is another finding that this one has led to.
    Consequence,
    /// It connects the other steps.
    Context,
    /// The program has logged it.
    Log,
    /// It belongs to the passing run. Such steps come last.
    Passing,
    /// It is a statement that led to the failure, from a replay with values.
    Statement,
}

impl StepKind {
    /// Returns the number of a witness.
    pub fn number(self) -> Option<usize> {
        match self {
            StepKind::Witness(number) | StepKind::Responsible(number) => Some(number),
            _ => None,
        }
    }
}

/// A line between two places, each of them a row and a lane. It never leads upwards.
#[derive(Debug)]
pub struct Arrow {
    /// Its tail.
    pub from: (usize, usize),
    /// Its head.
    pub to: (usize, usize),
    /// What it stands for.
    pub kind: ArrowKind,
    /// A few words, or none.
    pub label: String,
}

/// What an arrow stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ArrowKind {
    /// A request or a one-way message.
    Message,
    /// The reply to a request.
    Reply,
    /// One step comes before the other.
    Before,
    /// A task waits for another.
    Blocked,
    /// A message without an id, whose send is a guess.
    Guess,
    /// A request, reply or message that never reaches the lane of its head.
    Lost,
}

/// A state that lasts for some steps.
#[derive(Debug)]
pub struct Bar {
    /// An index into [`Story::headings`].
    pub lane: usize,
    /// Row `n` has the halves `2n`, before its step, and `2n + 1`, after it.
    pub halves: Range<usize>,
    /// The state.
    pub kind: BarKind,
    /// The state in a few words.
    pub label: String,
}

/// The state that a bar shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BarKind {
    /// A peer is disconnected or partitioned.
    CutOff,
    /// A peer is down.
    Stopped,
    /// A peer has a role in a term, as far as they are known. The role is one of Raft's.
    Role(Option<&'static str>, Option<u64>),
    /// A task holds a lock.
    Hold {
        /// Numbers the locks of the story.
        lock: usize,
        /// How many locks the task has acquired before this one.
        depth: usize,
    },
    /// A task is blocked.
    Wait,
    /// The search holds a task up.
    Pause,
    /// A client's operation is in progress.
    Operation,
}

/// Computes the stories of one run.
pub struct Stories<'a, 't> {
    facts: &'a Facts<'t>,
    pub(crate) plumbing: Plumbing,
    pub(crate) bands: Bands<'a>,
    answers: Answers<'a, 't>,
}

impl<'a, 't> Stories<'a, 't> {
    /// Reads the roles and faults of the run.
    pub fn new(facts: &'a Facts<'t>) -> Self {
        let answers = Answers::new(facts, facts.trace().is_simulated());
        Stories { facts, plumbing: Plumbing::of(facts.trace()), bands: Bands::new(facts), answers }
    }

    /// Returns the story of the finding at `index` in the run's `report`, unless it has no witnesses. `cause` is what a
    /// search has found out about the run.
    pub fn of_finding(&self, report: &Report, index: usize, cause: Option<&Cause>) -> Option<Story> {
        let finding = report.findings.get(index)?;
        let mut selection = Selection::of_finding(self, report, finding, cause)?;
        selection.add_unreachable_peers();
        Some(self.arrange(selection, report.simulated))
    }

    /// Gives the witnesses of the report's first bug the steps that lead up to them, for the text report.
    pub fn annotate(&self, report: &mut Report) {
        let Some(index) = report.groups().first().map(|group| group.shown) else { return };
        let Some(story) = self.of_finding(report, index, None) else { return };
        let mut lines = Vec::new();
        for step in &story.steps {
            match step.kind.number() {
                Some(number) => report.findings[index].witnesses[number - 1].lead_up = std::mem::take(&mut lines),
                None if matches!(step.kind, StepKind::Consequence | StepKind::Statement) => {}
                // The witnesses of a failure without a cause already are its context.
                None if step.kind == StepKind::Context && report.findings[index].is_cause_unknown() => {}
                None => lines.push(step.sentence()),
            }
        }
    }

    fn arrange(&self, selection: Selection<'_, 'a, 't>, uses_simulated_time: bool) -> Story {
        let trace = self.facts.trace();
        let (mut steps, lanes) = selection.finish();
        let time = |step: &Step| match trace.event(step.event) {
            event if uses_simulated_time => event.sim(),
            event => Some(event.ts()),
        };
        let times = Vec::from_iter(steps.iter().filter(|step| step.kind != StepKind::Passing).map(time));
        let whole = times.iter().flatten().max().unwrap_or(&0) - times.iter().flatten().min().unwrap_or(&0);
        for (pair, step) in times.windows(2).zip(&mut steps[1..]) {
            let gap = pair[0].zip(pair[1]).map_or(0, |(before, own)| own.saturating_sub(before));
            if gap >= (whole / 10).clamp(MIN_GAP_NS, LONG_GAP_NS) {
                step.gap.get_or_insert(format!("{} later", roughly(gap)));
            }
        }
        let mut arrows = arrows::connect(self.facts, &lanes, &mut steps);
        arrows.extend(losses::mark(self, &lanes, &mut steps));
        let bars = bars::of(self, &lanes, &steps);
        Story { headings: lanes.headings(self.facts, &steps), steps, arrows, bars, lanes }
    }
}

impl Story {
    /// Returns all events of a run that has log lines, and is short enough for one screen.
    pub fn of_short_run(facts: &Facts<'_>) -> Option<Story> {
        let stories = (facts.trace().len() <= select::MAX_STEPS).then(|| Stories::new(facts))?;
        Some(stories.arrange(Selection::of_short_run(&stories)?, false))
    }
}

impl Step {
    /// Returns the task of a statement or an operation, which has no event of its own.
    pub fn actor(&self) -> Option<TaskId> {
        self.actor
    }

    /// Returns the step of a statement in the replay with values.
    pub fn statement(&self) -> Option<StepId> {
        self.statement
    }

    /// Returns its text with its fields and its loss.
    pub fn sentence(&self) -> String {
        let mut sentence = self.text.clone();
        sentence.extend((!self.fields.is_empty()).then(|| format!(" ({})", self.fields)));
        sentence.extend(self.loss.as_ref().map(|loss| format!(": {loss}")));
        sentence
    }
}

/// Returns what happens in `event`, with its peer or task and the fields of its message.
pub fn sentence(facts: &Facts<'_>, event: Event<'_>) -> String {
    let text = text::sentence(facts, event, Lanes::new(true, &[]).owner(event));
    let fields = text::fields(event);
    if fields.is_empty() { text } else { format!("{text} ({fields})") }
}
