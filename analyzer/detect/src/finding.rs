//! The types in which a bug detector returns its results.
//!
//! A [`Finding`] describes one bug, with the trace events that prove it (its witnesses) and a suggested fix. A [`Gap`]
//! says that the trace lacks data which the detector needs, so that missing data is not mistaken for a clean result.

use peerscope_format::value::Term;
use peerscope_trace::model::{EventId, PeerId, PeerScope, RpcId, TaskId, VariableId};

use crate::counts::Counts;
use crate::kinds::{Check, Fix, GapKind, Symptom};

// Diagnosis cannot import the detectors, so those that it names take their names from here.
/// The detector whose findings diagnosis starts from.
pub const TEST_FAILED: &str = "test-failed";
/// The detector that reports a panic.
pub const TASK_PANICKED: &str = "task-panicked";
/// The detector that reports long waits without a proof.
pub const OVERDUE_WAIT: &str = "overdue-wait";
pub(crate) const ANSWER_BEFORE_PERSIST: &str = "answer-before-persist";
pub(crate) const COMMIT_WITHOUT_QUORUM: &str = "commit-without-quorum";
pub(crate) const LEADER_WITHOUT_MAJORITY: &str = "leader-without-majority";
pub(crate) const NOT_LINEARIZABLE: &str = "not-linearizable";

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

/// Something that one bug can damage and another can depend on. Diagnosis links two findings through an object that the
/// first [affects](Finding::affects) and the second is [affected by](Finding::affected_by).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Object {
    /// One period during which a task holds a lock, identified by the acquire event.
    Hold(EventId),
    /// A task.
    Task(TaskId),
    /// An RPC: a request and its reply.
    Rpc(RpcId),
    /// A critical section, from a task's first acquire until it holds no lock again. Identified by that acquire.
    Section(EventId),
    /// A peer's entering a term, possibly not for the first time.
    Term(PeerId, Term),
    /// A peer's stored vote in a term.
    Ballot(PeerId, Term),
    /// The election of a cluster's leader for a term.
    Election(PeerScope, Term),
    /// A cluster's committed log. Once a rule that protects it is broken, any of its entries may be wrong.
    History(PeerScope),
    /// A peer's commit index and last applied index.
    Progress(PeerId),
    /// A panic that ended a task, identified by the event that records it.
    Panic(EventId),
    /// A variable whose accesses are not synchronized.
    Variable(VariableId),
    /// A response to a client, identified by the event at which the client received it.
    Answer(EventId),
}

impl Object {
    /// Whether damage to this object can explain a finding regardless of which came first.
    ///
    /// For example, a stuck task also blocks the tasks that began to wait for it before it got stuck. For the other
    /// objects, the damage must come before its effect.
    pub fn lasts(self) -> bool {
        match self {
            Object::Hold(_) | Object::Task(_) | Object::Variable(_) | Object::Answer(_) => true,
            Object::Rpc(_) | Object::Section(_) | Object::Term(..) | Object::Panic(_) => false,
            Object::Ballot(..) | Object::Election(..) | Object::History(_) | Object::Progress(_) => false,
        }
    }
}

/// An event that is part of the evidence for a finding, with a description of its role.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Witness {
    /// The event.
    pub event: EventId,
    /// A description of the event, such as "peer 2 votes for peer 1 in term 2".
    pub text: String,
}

impl Witness {
    /// Creates a witness.
    pub fn new(event: EventId, text: impl Into<String>) -> Self {
        Witness { event, text: text.into() }
    }
}

/// How a test has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TestFailure {
    /// The test's own message, on one line. It may be empty. That of one of our checks can end with its diagnosis.
    pub message: String,
    /// The check that has failed, if the test is one of our scenarios.
    pub check: Option<Check>,
    /// What the test has observed.
    pub symptom: Symptom,
    /// Whether the simulator has stopped it, because its threads only spin.
    pub spins: bool,
    /// What its Raft cluster did before, if nothing explains the failure.
    pub counts: Option<Box<Counts>>,
}

/// One bug, with the events that prove it. Its test, phase and time are those of its [key event](Finding::key_event).
///
/// Diagnosis links findings through shared [`Object`]s: a finding that affects an object is a possible cause of a
/// finding that is affected by the same object.
#[derive(Clone, Debug)]
pub struct Finding {
    /// How strong the evidence is.
    pub class: Class,
    /// Whether this is a violation or a risky pattern.
    pub nature: Nature,
    /// A one-sentence summary that names the tasks, locks or peers involved.
    pub title: String,
    /// The peers that it concerns.
    pub peers: Vec<PeerId>,
    /// The term that it concerns.
    pub term: Option<Term>,
    /// The log indexes that it concerns, the most important first. A view of the logs highlights them.
    pub indexes: Vec<u64>,
    /// The events that prove it, in causal order.
    pub witnesses: Vec<Witness>,
    /// What to change.
    pub fix: Fix,
    /// How the test has failed, if this is a failed test.
    pub failure: Option<TestFailure>,
    /// The objects that this bug affects from its key event on, such as a lock hold that it never releases.
    pub affects: Vec<Object>,
    /// The objects through which another bug may have caused this one, each with the event that depends on the object,
    /// such as a lock hold and the wait for it.
    pub affected_by: Vec<(Object, EventId)>,
    /// The event at which the bug occurred, or first occurred.
    pub key_event: EventId,
    /// The number of occurrences. It is more than 1 if the detector merged several into this finding.
    pub count: usize,
    /// For a predicted bug, the schedule that triggers it, given as the last event of each participating task. The
    /// schedule runs all events up to these, in trace order.
    pub schedule: Vec<EventId>,
}

impl Finding {
    /// Creates a finding that has no witnesses, peers or objects yet.
    pub fn new(
        class: Class,
        nature: Nature,
        key_event: EventId,
        title: impl Into<String>,
        fix: impl Into<Fix>,
    ) -> Self {
        Finding {
            class,
            nature,
            title: title.into(),
            peers: Vec::new(),
            term: None,
            indexes: Vec::new(),
            witnesses: Vec::new(),
            fix: fix.into(),
            failure: None,
            affects: Vec::new(),
            affected_by: Vec::new(),
            key_event,
            count: 1,
            schedule: Vec::new(),
        }
    }

    /// The severity, which follows from the class and the nature.
    pub fn severity(&self) -> Severity {
        Severity::of(self.class, self.nature)
    }

    /// Makes it a warning that causes no other finding: the rule was broken, but safely in this run.
    pub(crate) fn downgrade(&mut self) {
        self.nature = Nature::Habit;
        self.affects.clear();
    }

    /// Adds a witness.
    pub fn witness(&mut self, event: EventId, text: impl Into<String>) {
        self.witnesses.push(Witness::new(event, text));
    }

    /// Sorts the witnesses into trace order, which is consistent with happens-before. An event that was added several
    /// times keeps its first description.
    pub fn order_witnesses(&mut self) {
        self.witnesses.sort_by_key(|witness| witness.event);
        self.witnesses.dedup_by_key(|witness| witness.event);
    }
}

/// A coverage gap: a part of the trace that a detector could not check, and the reason. The absence of findings there
/// does not show that the program is correct.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// What it is about.
    pub kind: GapKind,
    /// The reason, as a clause that names the peers. All detectors with the same gap use the same words.
    pub why: String,
    /// The affected peers. Empty means all of them.
    pub peers: Vec<PeerId>,
    /// How to instrument the program to close the gap. May be empty.
    pub advice: &'static str,
}

impl Gap {
    /// A gap for the whole trace.
    pub fn everywhere(why: impl Into<String>) -> Self {
        Gap::of(Vec::new(), why)
    }

    /// A gap for some peers.
    pub fn of(peers: Vec<PeerId>, why: impl Into<String>) -> Self {
        Gap { kind: GapKind::Other, why: why.into(), peers, advice: "" }
    }

    /// Adds advice on how to close the gap.
    pub fn advise(self, advice: &'static str) -> Self {
        Gap { advice, ..self }
    }

    /// Adds advice on which field or event to record.
    pub fn ask_to_record(self, advice: &'static str) -> Self {
        self.about(GapKind::Unrecorded).advise(advice)
    }

    /// Sets its kind.
    pub fn about(self, kind: GapKind) -> Self {
        Gap { kind, ..self }
    }
}

/// The result of running one detector. Without findings and gaps, the trace is clean, or the detector did not apply
/// because the trace has nothing for it to check.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// The bugs that the detector found.
    pub findings: Vec<Finding>,
    /// The parts of the trace that it could not check.
    pub gaps: Vec<Gap>,
    /// Whether it saw a bug that another detector reports. It is then not clean, even without findings of its own.
    pub reported_elsewhere: bool,
}

impl Outcome {
    /// Creates an outcome from findings and gaps.
    pub fn new(findings: Vec<Finding>, gaps: Vec<Gap>) -> Self {
        Outcome { findings, gaps, reported_elsewhere: false }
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
