//! Summarizes what a trace contains and lacks: the event kinds that each peer records, and whether events were lost or
//! a file is truncated or damaged.
//!
//! A detector uses this to report what it could not check, instead of treating missing data as a bug or as a pass.

use peerscope_format::header::StopReason;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Dense, Event, PeerId, Scope, Seen, Source, SourceId, TaskId, Trace};
use peerscope_trace::read::{Problem, ProblemKind};
use rustc_hash::FxHashSet;

use super::losses::{is_unread, leaves_holes, lost_count};
use crate::kinds::Ending;

/// What the trace shows of one peer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PeerCoverage {
    /// Bit n is set if the peer records events of the nth [`Kind`].
    kinds: u128,
    /// The same for events that name no task.
    kinds_without_task: u128,
    /// Whether any of its events has a term.
    pub(crate) has_terms: bool,
    /// How many events it wrote.
    pub events: u64,
    /// Whether what it did before its first event is unknown: no `peer.start`, or one that says `attached`.
    pub joined_in_mid_life: bool,
    /// Whether a `peer.start` says that the peer was already running when recording began (`how: attached`).
    pub attached: bool,
    /// Whether the peer recorded a `lost` event, with or without a count.
    pub lost: bool,
    /// The sum of the counts in the peer's `lost` events.
    pub lost_events: u64,
}

impl PeerCoverage {
    /// Whether the peer ever writes events of this kind; if not, it is uninstrumented for it.
    pub fn writes(&self, kind: Kind) -> bool {
        self.kinds >> kind as u32 & 1 == 1
    }

    /// Whether the peer records events of this kind that name no task. Such events are ordered within the peer, but
    /// they do not show how many tasks recorded them, which task waits, or which holds a lock.
    pub fn writes_without_task(&self, kind: Kind) -> bool {
        self.kinds_without_task >> kind as u32 & 1 == 1
    }
}

/// What the trace shows, and what it does not.
#[derive(Debug, Default)]
pub struct Coverage {
    peers: Vec<PeerCoverage>,
    /// Bit n is set if the trace has any event of the nth [`Kind`].
    kinds_written: u128,
    /// The same for events that name no task.
    kinds_without_task: u128,
    /// The same for events that name no peer.
    kinds_without_peer: u128,
    /// Whether recording began after some peer had started.
    pub(crate) attached: bool,
    /// By task: whether it is async.
    polled: Vec<bool>,
    /// Whether a file has no end: its program was killed, or is still running.
    pub cut_off: bool,
    /// Like `cut_off`, but ignoring the processes that were killed on purpose.
    pub ends_early: bool,
    /// Why, if the trace is cut off.
    pub ending: Ending,
    /// The processes that were killed on purpose.
    pub(crate) killed: FxHashSet<SourceId>,
    /// Whether any events were reported as lost, with or without a count.
    pub lost: bool,
    /// Whether a loss while recording names no peer, and so may affect all of them. The recorder's own count of lost events is such a
    /// loss.
    pub lost_for_all: bool,
    /// The total of the counts of lost events, from recorders and from `lost` events.
    pub lost_events: u64,
    /// Whether some part of a file could not be read.
    pub damaged: bool,
    /// Whether the unreadable part can be anywhere, not just at the end.
    pub(crate) has_holes: bool,
}

fn ending(trace: &Trace) -> Ending {
    let was_stopped = |source: &Source| source.header.stopped().is_some_and(|it| it.why != StopReason::Observed);
    if trace.sources().iter().all(Source::is_imported) {
        Ending::LastLine
    } else if trace.sources().iter().any(was_stopped) {
        Ending::Stopped
    } else {
        Ending::Truncated
    }
}

impl Coverage {
    /// Computes the coverage of `trace`. `problems` are those returned when it was read.
    pub fn new(trace: &Trace, problems: &[Problem]) -> Self {
        let has = |kinds: &[ProblemKind]| problems.iter().any(|problem| kinds.contains(&problem.kind));
        let recorders = trace.sources().iter().fold(0_u64, |sum, source| sum.saturating_add(source.lost_events));
        let killed = super::stops::killed_processes(trace);
        let mut cuts = problems.iter().filter(|problem| problem.kind == ProblemKind::CutOff);
        let mut coverage = Coverage {
            ends_early: cuts.any(|cut| cut.source.is_none_or(|source| !killed.contains(&source))),
            ending: ending(trace),
            killed,
            peers: vec![PeerCoverage { joined_in_mid_life: true, ..PeerCoverage::default() }; trace.peers().len()],
            kinds_written: 0,
            kinds_without_task: 0,
            kinds_without_peer: 0,
            attached: false,
            polled: vec![false; trace.tasks().len()],
            cut_off: has(&[ProblemKind::CutOff]),
            lost: recorders > 0,
            lost_for_all: recorders > 0,
            lost_events: recorders,
            has_holes: problems.iter().any(|problem| leaves_holes(trace, problem)),
            damaged: has(&[ProblemKind::Truncated, ProblemKind::Corrupt]),
        };
        for event in trace.events_of(&[Kind::Lost, Kind::PeerStart]) {
            if event.kind() == Some(Kind::Lost) {
                coverage.lose(event);
            } else {
                coverage.start(event);
            }
        }
        for task in trace.events_of(&[Kind::TaskPoll]).filter_map(Event::task) {
            coverage.polled[task.index()] = true;
        }
        trace.seen().for_each(|(scope, seen)| coverage.take_in(&scope, seen));
        coverage
    }

    /// Adds the event kinds and the event count of one scope.
    fn take_in(&mut self, scope: &Scope, seen: Seen) {
        self.kinds_without_peer |= if scope.peer.is_none() { seen.kinds } else { 0 };
        self.kinds_written |= seen.kinds;
        self.kinds_without_task |= seen.kinds_without_task;
        let Some(peer) = scope.peer.map(|peer| &mut self.peers[peer.index()]) else { return };
        peer.has_terms |= scope.term.is_some();
        peer.kinds |= seen.kinds;
        peer.kinds_without_task |= seen.kinds_without_task;
        peer.events += u64::from(seen.events);
    }

    fn start(&mut self, event: Event<'_>) {
        let (Some(peer), Body::PeerStart(body)) = (event.peer(), event.body()) else { return };
        let peer = &mut self.peers[peer.index()];
        let attached = body.how == Some("attached");
        if !peer.writes(Kind::PeerStart) {
            peer.joined_in_mid_life = attached;
        }
        peer.kinds |= 1 << Kind::PeerStart as u32;
        peer.attached |= attached;
        self.attached |= attached;
    }

    fn lose(&mut self, event: Event<'_>) {
        let Some(events) = lost_count(event) else { return };
        self.lost = true;
        if is_unread(event) {
            (self.damaged, self.has_holes) = (true, true);
            return;
        }
        self.lost_for_all |= event.peer().is_none();
        self.lost_events = self.lost_events.saturating_add(events);
        let Some(peer) = event.peer().map(|peer| &mut self.peers[peer.index()]) else { return };
        peer.lost = true;
        peer.lost_events = peer.lost_events.saturating_add(events);
    }

    /// What the trace shows of `peer`.
    ///
    /// # Panics
    /// If `peer` belongs to another trace.
    pub fn peer(&self, peer: PeerId) -> &PeerCoverage {
        &self.peers[peer.index()]
    }

    /// Whether the task is an async one: it was polled.
    pub fn is_polled(&self, task: TaskId) -> bool {
        self.polled.get(task.index()) == Some(&true)
    }

    /// Whether the trace has any event of this kind.
    pub fn writes(&self, kind: Kind) -> bool {
        self.kinds_written >> kind as u32 & 1 == 1
    }

    /// Whether any event of this kind, of a peer or of none, names no task.
    pub fn writes_without_task(&self, kind: Kind) -> bool {
        self.kinds_without_task >> kind as u32 & 1 == 1
    }

    /// Whether any event of this kind names no peer.
    pub(crate) fn writes_without_peer(&self, kind: Kind) -> bool {
        self.kinds_without_peer >> kind as u32 & 1 == 1
    }

    /// Whether the trace is whole: not cut off, nothing lost, nothing damaged.
    pub fn is_whole(&self) -> bool {
        !self.cut_off && !self.damaged && !self.lost
    }
}
