//! Follows one log entry through its cluster: where each peer appended, removed, committed and applied it.

use peerscope_format::vocabulary::{Apply, Commit, Kind, Snapshot};
use peerscope_trace::model::{Event, EventId, PeerId};

use crate::facts::{Entry, Facts, Slot};

/// What has become of a log entry.
#[derive(Clone, Debug)]
pub struct EntryHistory {
    /// The entry.
    pub entry: Entry,
    /// What the peers did with it, in trace order.
    pub milestones: Vec<Milestone>,
    /// Its first commit.
    pub commit: Option<EventId>,
    /// The first commit of another entry at its index.
    pub rival_commit: Option<EventId>,
    /// Whether the trace would show a commit of it.
    pub shows_commits: bool,
}

/// One thing that a peer did with an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Milestone {
    /// The peer.
    pub peer: PeerId,
    /// What it did.
    pub kind: MilestoneKind,
    /// Where it did that.
    pub event: EventId,
}

/// What a peer did with an entry. Only the first commit, apply and snapshot of each peer are listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MilestoneKind {
    /// The entry came into its log.
    Stored,
    /// It removed or overwrote the entry.
    Removed,
    /// Its commit index reached the entry.
    Committed,
    /// It applied the entry.
    Applied,
    /// It installed a snapshot that covers the index of the entry.
    Installed,
}

impl EntryHistory {
    /// Follows `entry` up to the event before `end`. It takes time linear in the changes of the logs.
    pub fn until(facts: &Facts<'_>, entry: Entry, end: EventId) -> EntryHistory {
        let trace = facts.trace();
        let cluster = trace.peers().scope(entry.peer);
        let mut history =
            EntryHistory { entry, milestones: Vec::new(), commit: None, rival_commit: None, shows_commits: false };
        let mut has_unknown_commit = false;
        let kinds = [Kind::LogAppend, Kind::LogTruncate, Kind::Commit, Kind::Apply, Kind::Snapshot];
        for event in trace.events_of(&kinds).take_while(|event| event.id() < end) {
            let Some(peer) = event.peer().filter(|peer| trace.peers().scope(*peer) == cluster) else { continue };
            let log = || facts.logs().last_recorded(peer, event.id());
            let slot = || log().map_or(Slot::Unknown, |log| log.slot(entry.index));
            match event.kind() {
                Some(Kind::Commit) if !commits(event, entry.index) => {}
                Some(Kind::Commit) => match slot() {
                    Slot::Entry(it) if it.differs(&entry) => _ = history.rival_commit.get_or_insert(event.id()),
                    Slot::Entry(_) => {
                        history.commit.get_or_insert(event.id());
                        history.add_first(peer, MilestoneKind::Committed, event.id());
                    }
                    Slot::Unknown => has_unknown_commit = true,
                    Slot::Absent => {}
                },
                Some(Kind::Apply) if applies(event, &entry, slot) => {
                    history.add_first(peer, MilestoneKind::Applied, event.id());
                }
                Some(Kind::Snapshot) if installs(event, entry.index) => {
                    history.add_first(peer, MilestoneKind::Installed, event.id());
                }
                Some(Kind::LogAppend | Kind::LogTruncate) => history.change(peer, slot(), event.id()),
                _ => {}
            }
        }
        let is_settled = history.commit.is_some() || history.rival_commit.is_some() || !has_unknown_commit;
        let coverage = facts.coverage().peer(entry.peer);
        history.shows_commits = is_settled && coverage.writes(Kind::Commit) && !coverage.lost;
        history
    }

    /// Each peer that has stored the entry, and where that peer has removed it without storing it again.
    pub fn copies(&self) -> Vec<(PeerId, Option<EventId>)> {
        let mut copies = Vec::new();
        for it in self.milestones.iter().filter(|it| it.kind == MilestoneKind::Stored) {
            if copies.iter().all(|(peer, _)| *peer != it.peer) {
                let removal = self.last_change(it.peer).filter(|last| last.kind == MilestoneKind::Removed);
                copies.push((it.peer, removal.map(|removal| removal.event)));
            }
        }
        copies
    }

    fn last_change(&self, peer: PeerId) -> Option<&Milestone> {
        self.milestones
            .iter()
            .rfind(|it| it.peer == peer && matches!(it.kind, MilestoneKind::Stored | MilestoneKind::Removed))
    }

    /// Notes that the log of `peer` has `slot` at the entry's index after `event`.
    fn change(&mut self, peer: PeerId, slot: Slot, event: EventId) {
        let had_it = self.last_change(peer).is_some_and(|last| last.kind == MilestoneKind::Stored);
        let has_it = slot.entry().is_some_and(|it| !it.differs(&self.entry));
        if slot != Slot::Unknown && has_it != had_it {
            self.milestones.push(Milestone {
                peer,
                kind: if has_it { MilestoneKind::Stored } else { MilestoneKind::Removed },
                event,
            });
        }
    }

    fn add_first(&mut self, peer: PeerId, kind: MilestoneKind, event: EventId) {
        if !self.milestones.iter().any(|it| (it.peer, it.kind) == (peer, kind)) {
            self.milestones.push(Milestone { peer, kind, event });
        }
    }
}

fn commits(event: Event<'_>, index: u64) -> bool {
    event.typed::<Commit>().and_then(|commit| commit.index).is_some_and(|reached| reached.0 >= index)
}

/// Whether `event` is known to apply `entry`, by its own fields or by the `slot` of its peer's log.
fn applies(event: Event<'_>, entry: &Entry, slot: impl Fn() -> Slot) -> bool {
    let Some(Apply { index: Some(index), entry_term, .. }) = event.typed() else { return false };
    if index.0 != entry.index || entry_term.zip(entry.term).is_some_and(|(applied, own)| applied != own) {
        return false;
    }
    slot().entry().map_or(entry_term.is_some(), |stored| !stored.differs(entry))
}

fn installs(event: Event<'_>, index: u64) -> bool {
    let Some(Snapshot { last_index: Some(last), how: Some("installed"), .. }) = event.typed() else { return false };
    last.0 >= index && !event.restored()
}
