//! Chooses the columns (*lanes*) of a finding's diagram and event log in the HTML report. They are peers for a protocol
//! bug, and tasks for a concurrency bug.

use peerscope_format::vocabulary::Kind;

use super::markup::Markup;
use crate::detect::registry;
use crate::model::{ClientId, Event, EventId, PeerId, PeerScope, TaskId, Trace};
use crate::report::FindingNote;
use crate::report::log::by_column;
use crate::words::names;

pub(super) const MAX_LANES: usize = 9;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Lane {
    Peer(PeerId),
    Task(TaskId),
    Client(ClientId),
    /// The test harness, and whatever exceeds [`MAX_LANES`].
    Other,
}

impl Lane {
    pub(super) fn name(self, trace: &Trace) -> String {
        match self {
            Lane::Peer(peer) => names::peer(trace, peer),
            Lane::Task(task) if names::short_task(trace, task).starts_with("task ") => names::short_task(trace, task),
            Lane::Task(task) => names::task(trace, task),
            Lane::Client(client) => names::thing("client", &trace.tables().clients, client),
            Lane::Other => "other".into(),
        }
    }
}

pub(super) struct Lanes<'t> {
    pub(super) all: Vec<Lane>,
    /// The cluster that the finding is about; `None` if the lanes are tasks.
    pub(super) cluster: Option<PeerScope>,
    pub(super) witnesses: Vec<Event<'t>>,
}

impl<'t> Lanes<'t> {
    pub(super) fn new(trace: &'t Trace, finding: &FindingNote) -> Self {
        let witnesses: Vec<_> = finding.witnesses.iter().map(|witness| trace.event(EventId(witness.event))).collect();
        let is_raft = registry::find(finding.detector).is_some_and(|detector| detector.matches("raft"));
        let by_task = !is_raft && witnesses.iter().any(|event| event.task().is_some() && is_synchronization(*event));
        let peers = trace.peers();
        let of_test = || peers.ids().find(|peer| witnesses.iter().any(|it| it.test() == peers.scope(*peer).test));
        let member = witnesses.iter().rev().find_map(|event| event.peer()).or_else(of_test);
        let cluster = member.filter(|_| !by_task).map(|peer| peers.scope(peer));

        let mut lanes = Lanes { all: Vec::new(), cluster, witnesses };
        let involved: Vec<_> = lanes.witnesses.iter().map(|event| lanes.owner(*event)).collect();
        let members = cluster.into_iter().flat_map(|cluster| members(trace, cluster)).map(Lane::Peer);
        for lane in involved.iter().copied().chain(members) {
            if lanes.all.len() < MAX_LANES && lane != Lane::Other && !lanes.all.contains(&lane) {
                lanes.all.push(lane);
            }
        }
        let mut all = lanes.all.clone();
        all.sort_by_key(|lane| lanes.peer(*lane).map(|peer| peers.id(peer)));
        all.extend(involved.iter().any(|lane| !lanes.all.contains(lane)).then_some(Lane::Other));
        Lanes { all, ..lanes }
    }

    pub(super) fn owner(&self, event: Event<'_>) -> Lane {
        let lane = if self.cluster.is_some() { event.peer().map(Lane::Peer) } else { event.task().map(Lane::Task) };
        names::client_of(event).map(Lane::Client).or(lane).unwrap_or(Lane::Other)
    }

    /// The peer that a lane works for in this finding. A pool thread serves others at other times.
    fn peer(&self, lane: Lane) -> Option<PeerId> {
        match lane {
            Lane::Peer(peer) => Some(peer),
            Lane::Task(task) => self.witnesses.iter().find(|event| event.task() == Some(task))?.peer(),
            _ => None,
        }
    }

    pub(super) fn position(&self, lane: Lane) -> Option<usize> {
        self.all.iter().position(|other| *other == lane)
    }

    pub(super) fn column(&self, event: Event<'_>) -> Option<usize> {
        self.position(self.owner(event))
    }

    pub(super) fn write_headings(&self, out: &mut Markup, trace: &Trace, selector: &'static str) {
        for lane in &self.all {
            out.nest(selector, |out| {
                out.text(lane.name(trace));
                if let (Lane::Task(_), Some(peer)) = (lane, self.peer(*lane)) {
                    out.leaf("small", names::peer(trace, peer));
                }
            });
        }
    }
}

/// The peers of a cluster, ordered by id.
pub(super) fn members(trace: &Trace, cluster: PeerScope) -> Vec<PeerId> {
    by_column(trace, trace.peers().ids().filter(|peer| trace.peers().scope(*peer) == cluster))
}

/// Whether the event concerns the tasks of one process rather than the protocol between peers.
pub(super) fn is_synchronization(event: Event<'_>) -> bool {
    let subject = event.kind().map(Kind::name).and_then(|name| name.split('.').next());
    matches!(subject, Some("task" | "lock" | "sem" | "cond" | "chan" | "group" | "once" | "sleep" | "var"))
}
