//! What a detector says: findings, each a story with witnesses; and gaps, where it could not look.

use peerscope_format::value::Term;

use crate::model::{EventId, PeerId, PeerScope, RpcId, TaskId, VariableId};

/// The detector whose findings diagnosis starts from.
pub(crate) const TEST_FAILED: &str = "test-failed";

/// How the fix of a failed test begins if no finding explains it.
pub(crate) const CAUSE_UNKNOWN: &str = "cause unknown";

/// The detector that reports a panic.
pub(crate) const TASK_PANICKED: &str = "task-panicked";

/// How strong the evidence for a finding is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Class {
    /// The bug occurred in this trace.
    Happened,
    /// The bug occurs in a feasible reordering of this trace.
    Predicted,
    /// The trace suggests the bug but does not prove it.
    Suspected,
}

impl Class {
    /// The name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Class::Happened => "happened",
            Class::Predicted => "predicted",
            Class::Suspected => "suspected",
        }
    }
}

/// Whether a finding is a violation or a risky pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Nature {
    /// A safety or liveness property is violated.
    Violation,
    /// A risky pattern, which may not have caused a failure yet.
    Habit,
}

/// The severity of a finding, derived from its [`Class`] and [`Nature`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// A violation that occurred.
    Error,
    /// A predicted violation, or a risky pattern that occurred.
    Warning,
    /// A possible, unconfirmed bug.
    Info,
}

impl Severity {
    /// The severity of a finding of this class and nature.
    pub fn of(class: Class, nature: Nature) -> Severity {
        match (class, nature) {
            (Class::Happened, Nature::Violation) => Severity::Error,
            (Class::Happened, Nature::Habit) | (Class::Predicted, _) => Severity::Warning,
            (Class::Suspected, _) => Severity::Info,
        }
    }

    /// The name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Severity::Error => "error",
            Severity::Warning => "warning",
            Severity::Info => "info",
        }
    }
}

/// Something that one finding does harm with and another suffers from: the joint of a causal chain.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Object {
    /// A hold of a lock, by its acquire.
    Hold(EventId),
    /// A task.
    Task(TaskId),
    /// A request and its answer.
    Rpc(RpcId),
    /// What a task did from one moment at which it held no lock to the next, by the acquire that began it.
    Section(EventId),
    /// That a peer is in a term (again).
    Term(PeerId, Term),
    /// What a peer remembers of its vote in a term.
    Ballot(PeerId, Term),
    /// Who leads a term of a cluster.
    Election(PeerScope, Term),
    /// What a cluster has committed: once a rule that guards it is broken, nothing of it is sure.
    History(PeerScope),
    /// How far a peer has committed and applied.
    Progress(PeerId),
    /// A panic that ended a task, by the event that says it.
    Panic(EventId),
    /// A variable to whose accesses nothing gives an order.
    Variable(VariableId),
    /// What a client was told, by the event at which he was.
    Answer(EventId),
}

impl Object {
    /// Whether the harm lasts: who is stuck stays so, and it matters not whether somebody came to suffer from it before or
    /// after. Other harm must be done before it can be suffered from.
    pub fn lasts(self) -> bool {
        match self {
            Object::Hold(_) | Object::Task(_) | Object::Variable(_) | Object::Answer(_) => true,
            Object::Rpc(_) | Object::Section(_) | Object::Term(..) | Object::Panic(_) => false,
            Object::Ballot(..) | Object::Election(..) | Object::History(_) | Object::Progress(_) => false,
        }
    }
}

/// One event of the proof, and what it means to the story.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Witness {
    /// The event.
    pub event: EventId,
    /// What happened there, in words: "peer 2 votes for peer 1 in term 2".
    pub text: String,
}

impl Witness {
    /// A witness.
    pub fn new(event: EventId, text: impl Into<String>) -> Self {
        Witness { event, text: text.into() }
    }
}

/// One bug, with the events that prove it. Its test, phase and time are those of its [key event](Finding::key_event).
///
/// Diagnosis links findings through shared [`Object`]s: a finding that affects an object is a possible cause of a finding
/// that is affected by the same object.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct Finding {
    /// How sure it is.
    pub class: Class,
    /// What it is about.
    pub nature: Nature,
    /// One sentence with the real names.
    pub title: String,
    /// The peers that it concerns.
    pub peers: Vec<PeerId>,
    /// The term that it concerns.
    pub term: Option<Term>,
    /// The events that prove it, in causal order.
    pub witnesses: Vec<Witness>,
    /// What to change.
    pub fix: String,
    /// The objects that this bug affects from its key event on, such as a lock hold that it never releases. Read it with
    /// [`Finding::affects`].
    pub acts: Vec<Object>,
    /// The objects through which another bug may have caused this one, each with the event that depends on the object,
    /// such as a lock hold and the wait for it. Read it with [`Finding::affected_by`].
    pub suffers: Vec<(Object, EventId)>,
    /// The event at which the bug occurred, or first occurred. Read it with [`Finding::key_event`].
    pub deed: EventId,
    /// How often it came true, where the detector itself gathered several cases into one story.
    pub count: usize,
    /// Of a prediction, the run that shows it: all events up to these, the last of each task that has a part in it, in the trace's
    /// order.
    pub schedule: Vec<EventId>,
}

impl Finding {
    /// A finding that is still to be given its witnesses, peers and objects.
    pub fn new(
        class: Class,
        nature: Nature,
        key_event: EventId,
        title: impl Into<String>,
        fix: impl Into<String>,
    ) -> Self {
        Finding {
            class,
            nature,
            title: title.into(),
            peers: Vec::new(),
            term: None,
            witnesses: Vec::new(),
            fix: fix.into(),
            acts: Vec::new(),
            suffers: Vec::new(),
            deed: key_event,
            count: 1,
            schedule: Vec::new(),
        }
    }

    /// The event at which the bug occurred, or first occurred. An alias of the field `deed`.
    pub fn key_event(&self) -> EventId {
        self.deed
    }

    /// The objects through which this bug may cause others. An alias of the field `acts`.
    pub fn affects(&self) -> &[Object] {
        &self.acts
    }

    /// The objects through which another bug may have caused this one, each with the event that depends on it. An alias of
    /// the field `suffers`.
    pub fn affected_by(&self) -> &[(Object, EventId)] {
        &self.suffers
    }

    /// How loud it is.
    pub fn severity(&self) -> Severity {
        Severity::of(self.class, self.nature)
    }

    /// Makes it a warning that causes no other finding: the rule was broken, but safely in this run.
    pub(crate) fn downgrade(&mut self) {
        self.nature = Nature::Habit;
        self.acts.clear();
    }

    /// Adds a witness.
    pub fn witness(&mut self, event: EventId, text: impl Into<String>) {
        self.witnesses.push(Witness::new(event, text));
    }

    /// Puts the witnesses into the trace's order, which extends happens-before. An event that several parts of the story
    /// named keeps the first of their texts.
    pub fn order_witnesses(&mut self) {
        self.witnesses.sort_by_key(|witness| witness.event);
        self.witnesses.dedup_by_key(|witness| witness.event);
    }
}

/// Where a detector could not look, and why: absence of evidence is no evidence of absence.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// Why not: a clause that names the peers, in the same words for all detectors that it keeps from judging.
    pub why: String,
    /// The peers for which it holds; empty = all.
    pub peers: Vec<PeerId>,
    /// What whoever instruments the program can do about it; may be empty.
    pub advice: &'static str,
}

impl Gap {
    /// A gap for the whole trace.
    pub fn everywhere(why: impl Into<String>) -> Self {
        Gap { why: why.into(), peers: Vec::new(), advice: "" }
    }

    /// A gap for some peers.
    pub fn of(peers: Vec<PeerId>, why: impl Into<String>) -> Self {
        Gap { why: why.into(), peers, advice: "" }
    }

    /// The gap with a word on what to do about it.
    pub fn advise(self, advice: &'static str) -> Self {
        Gap { advice, ..self }
    }
}

/// What a detector's run gives. No findings and no gaps = clean, or idle where there was nothing to look at.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// What it found.
    pub findings: Vec<Finding>,
    /// Where it was blind.
    pub gaps: Vec<Gap>,
    /// Whether it saw a bug that another detector reports. It is then not clean, even without findings of its own.
    pub told_elsewhere: bool,
}

impl Outcome {
    /// Findings and gaps.
    pub fn new(findings: Vec<Finding>, gaps: Vec<Gap>) -> Self {
        Outcome { findings, gaps, told_elsewhere: false }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn severity_follows_from_class_and_nature() {
        assert_eq!(Severity::of(Class::Happened, Nature::Violation), Severity::Error);
        assert_eq!(Severity::of(Class::Happened, Nature::Habit), Severity::Warning);
        assert_eq!(Severity::of(Class::Predicted, Nature::Violation), Severity::Warning);
        assert_eq!(Severity::of(Class::Suspected, Nature::Violation), Severity::Info);
    }
}
