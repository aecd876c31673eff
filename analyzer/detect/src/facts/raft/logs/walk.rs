//! Builds every Raft peer's log in a single pass over the trace's appends, truncations, snapshots and restarts.
//!
//! It records each entry that was written, and the range of indexes that is known after each change. Lost events or a
//! restart shrink that range, so that missing data is never mistaken for a missing entry.

use peerscope_format::value::{Entries, LogIndex, Term};
use peerscope_format::vocabulary::{Body, Kind, LogAppend, Persist, Snapshot};
use peerscope_trace::model::{Dense, Event, EventId, PeerId, Trace};

use super::{Change, Digest, Extent, Logs, Rewrite, Row, UNKNOWN};
use crate::facts::trace::lives::{Lives, Turn};
use crate::facts::{Accounts, Coverage, Losses, Stops};

/// The state of one peer at the current point of the pass.
#[derive(Clone, Copy, Debug, Default)]
struct Now {
    extent: Extent,
    /// The entries below this index have not changed since they were persisted. `None` if the peer does not record how
    /// much of its log is durable.
    durable: Option<u64>,
    /// Whether this incarnation has begun to restore its log.
    restoring: bool,
    /// The last index of the snapshot that this incarnation restored before its log.
    restored_snapshot: Option<u64>,
    /// The last index of the snapshot that this incarnation installed. Discarding the log does not discard the
    /// snapshot.
    installed: u64,
    /// Whether an incarnation was seen before.
    lived: bool,
    /// The position of its last change in the list of changes.
    last: Option<usize>,
}

impl Now {
    /// Starts a new incarnation.
    fn start(&mut self, how: Option<&str>) {
        (self.restoring, self.restored_snapshot, self.installed) = (false, None, 0);
        if self.lived {
            match (how, self.durable) {
                (Some("fresh"), _) => self.extent = Extent::default(),
                // Entries that were not persisted may have been lost in the crash.
                (_, Some(durable)) => self.extent.certain = self.extent.certain.min(durable),
                _ => {}
            }
        }
    }
}

pub(super) struct Walk<'t> {
    trace: &'t Trace,
    coverage: &'t Coverage,
    stops: &'t Stops,
    lives: Lives,
    peers: Vec<Now>,
    found: Logs,
}

impl<'t> Walk<'t> {
    pub(super) fn new(trace: &'t Trace, coverage: &'t Coverage, accounts: &Accounts, stops: &'t Stops) -> Self {
        // A peer that is traced from term 0 starts with an empty log, provided that it records its appends at all.
        let empty = Extent { start: 0, certain: 1, next: 1, bounded: true };
        let records_durability = records_durability(trace, coverage);
        let first = |peer: PeerId| {
            let is_new = accounts.since(peer) == Some(Term(1)) && coverage.peer(peer).writes(Kind::LogAppend);
            let extent = if is_new { empty } else { Extent::default() };
            // If a peer records what it persists, nothing is durable until its first such record.
            Now { extent, durable: records_durability[peer.index()].then_some(NOTHING), ..Now::default() }
        };
        let mut peers: Vec<_> = trace.peers().ids().map(first).collect();
        let mut found = Logs { installed: vec![None; peers.len()], ..Logs::default() };
        for (peer, now) in trace.peers().ids().zip(&mut peers).filter(|(_, now)| now.extent.bounded) {
            now.last = Some(found.changes.len());
            found.changes.push(Change { peer, event: None, extent: now.extent, fades: false });
        }
        Walk { trace, coverage, stops, lives: Lives::new(trace), peers, found }
    }

    pub(super) fn run(mut self, losses: &Losses) -> Logs {
        let kinds = [Kind::PeerStart, Kind::LogAppend, Kind::LogTruncate, Kind::Snapshot, Kind::Persist, Kind::Lost];
        let changes = self.trace.count_of(&[Kind::LogAppend, Kind::LogTruncate, Kind::Snapshot]);
        if changes == 0 {
            return self.found;
        }
        self.found.changes.reserve(changes);
        // Most changes write one entry.
        self.found.rows.reserve(changes);
        for event in self.trace.events_of(&kinds) {
            if event.kind() == Some(Kind::Lost) {
                losses.concerned(event).for_each(|peer| self.lose(event.id(), peer));
                continue;
            }
            // The log of a peer that records no appends could contain anything, so leave it unknown.
            let Some(peer) = event.peer().filter(|peer| self.coverage.peer(*peer).writes(Kind::LogAppend)) else {
                continue;
            };
            match self.lives.turn(event) {
                Turn::Over => continue,
                Turn::New if event.kind() != Some(Kind::PeerStart) => self.peers[peer.index()].start(None),
                Turn::New | Turn::Same => {}
            }
            let before = self.peers[peer.index()].extent;
            match event.kind() {
                Some(Kind::LogAppend) => self.append(event, peer),
                Some(Kind::Snapshot) => self.snapshot(event, peer),
                _ => self.other(event, peer),
            }
            self.peers[peer.index()].lived = true;
            if self.peers[peer.index()].extent != before || event.kind() == Some(Kind::LogAppend) {
                self.change(event.id(), peer);
            }
        }
        self.found
    }

    fn change(&mut self, event: EventId, peer: PeerId) {
        let now = &mut self.peers[peer.index()];
        now.last = Some(self.found.changes.len());
        self.found.changes.push(Change { peer, event: Some(event), extent: now.extent, fades: false });
    }

    /// Forgets the peer's log, because the lost events may have changed it in any way.
    fn lose(&mut self, event: EventId, peer: PeerId) {
        let before = self.peers[peer.index()].extent;
        self.forget(peer);
        if before != Extent::default() {
            self.change(event, peer);
        }
    }

    /// Nothing is known of the peer's log from here on.
    fn forget(&mut self, peer: PeerId) {
        let now = &mut self.peers[peer.index()];
        (now.extent, now.durable) = (Extent::default(), now.durable.map(|_| NOTHING));
    }

    fn append(&mut self, event: Event<'_>, peer: PeerId) {
        let Some(LogAppend { first: Some(LogIndex(first)), entries: entries @ Some(_), .. }) = event.typed() else {
            self.found.incomplete.insert(peer);
            return self.forget(peer);
        };
        let now = &mut self.peers[peer.index()];
        let end = first.saturating_add(entries.as_ref().map_or(0, Entries::len) as u64);
        if event.restored() && !std::mem::replace(&mut now.restoring, true) {
            // The restored entries are the whole log.
            let start = match now.restored_snapshot {
                Some(last) if last.saturating_add(1) == first => last,
                _ if first <= 1 => 0,
                _ => first,
            };
            now.extent = Extent { start, certain: first.max(1), next: first.max(1), bounded: true };
            now.durable = now.durable.map(|_| first.max(1));
        }
        if end > first {
            let before = now.extent;
            now.extent = grown(before, first, end);
            if !event.restored() && !self.coverage.writes(Kind::LogTruncate) {
                // If the program records no truncations, any write may also have removed the later entries.
                now.extent.certain = end;
            }
            if event.restored() {
                now.durable = now.durable.map(|_| end);
            } else {
                now.durable = now.durable.map(|durable| durable.min(first));
                if first < before.certain {
                    let left = (end < before.next).then_some(end);
                    self.found.rewrites.push(Rewrite { peer, event: event.id(), from: first, left });
                }
                if before.bounded && first > before.next {
                    self.found.jumps(peer, now.last);
                }
            }
            if first <= before.start || first > before.next {
                self.found.unled.insert(event.id());
            }
            self.write(event.id(), peer, first, entries);
        }
    }

    fn write(&mut self, event: EventId, peer: PeerId, first: u64, entries: Option<Entries<'_>>) {
        let entries = entries.iter().flat_map(|entries| entries.iter());
        self.found.rows.extend((first..u64::MAX).zip(entries).map(|(index, entry)| Row {
            index,
            term: entry.term.map_or(UNKNOWN, |term| term.0),
            digest: entry.digest.map_or(0, |id| Digest::new(id).0),
            peer,
            event,
        }));
    }

    /// Applies a snapshot event.
    ///
    /// Compaction leaves the known entries unchanged. After a leader's snapshot is installed, the log ends at the
    /// snapshot, or may keep its later entries if it was longer. If the event does not say which kind it is, only the
    /// entries that the snapshot covers are certain.
    fn snapshot(&mut self, event: Event<'_>, peer: PeerId) {
        let Some(Snapshot { last_index: Some(LogIndex(last)), last_term, how, .. }) = event.typed() else {
            self.found.incomplete.insert(peer);
            return self.forget(peer);
        };
        let now = &mut self.peers[peer.index()];
        let (before, next_index) = (now.extent, last.saturating_add(1));
        let (is_installed, is_taken) = (how == Some("installed"), how == Some("taken"));
        if !is_taken {
            now.installed = last;
        }
        let replaced = Extent { start: last, certain: next_index, next: next_index, bounded: true };
        if event.restored() {
            now.restored_snapshot = Some(last);
            // The log may continue after the snapshot, as it did before the restart.
            now.extent = match last {
                _ if last < before.certain => before,
                _ if last < before.next => Extent { next: before.next, bounded: before.bounded, ..replaced },
                _ => Extent { bounded: false, ..replaced },
            };
            now.durable = now.durable.map(|durable| durable.max(next_index));
        } else if !is_taken && last < before.next {
            now.extent = Extent { next: before.next, bounded: before.bounded, ..replaced };
            now.durable = now.durable.map(|durable| durable.min(last));
        } else if is_installed {
            now.extent = replaced;
            now.durable = now.durable.map(|durable| durable.min(last));
        } else if last >= before.next {
            // The peer compacts entries whose append it never recorded.
            if is_taken && before.bounded {
                self.found.jumps(peer, now.last);
            }
            now.extent = Extent { bounded: false, ..replaced };
        } else {
            return;
        }
        // Restoring its own snapshot gives the peer no entries that it did not have.
        if !(event.restored() && before.bounded && last < before.next) {
            let installed = &mut self.found.installed[peer.index()];
            *installed = (*installed).max(Some(last_term.or(event.term()).unwrap_or(Term(u64::MAX))));
        }
        let (term, event) = (last_term.map_or(UNKNOWN, |term| term.0), event.id());
        // The entry before the snapshot's last one is unknown.
        self.found.unled.insert(event);
        self.found.rows.push(Row { index: last, term, digest: 0, peer, event });
    }

    fn other(&mut self, event: Event<'_>, peer: PeerId) {
        let now = &mut self.peers[peer.index()];
        match event.body() {
            Body::LogTruncate(body) => {
                let Some(LogIndex(from)) = body.from else { return self.forget(peer) };
                let (from, before) = (from.max(now.installed.saturating_add(1)), now.extent);
                if from >= before.next && before.bounded {
                    return;
                }
                if from < before.certain {
                    self.found.rewrites.push(Rewrite { peer, event: event.id(), from, left: None });
                }
                let start = if from > before.next { from } else { before.start.min(from) };
                now.extent = Extent { start, certain: from, next: from, bounded: true };
                now.durable = now.durable.map(|durable| durable.min(from));
            }
            Body::Persist(body) => {
                if let Some(LogIndex(last)) = body.last_index.filter(|_| self.stops.before(event).is_none()) {
                    now.durable = Some(last.saturating_add(1));
                }
            }
            Body::PeerStart(_) => now.start(event.how_started()),
            _ => {}
        }
    }
}

/// The first index that is not durable when nothing has been persisted.
const NOTHING: u64 = 1;

/// By peer: whether it ever records how much of its log is durable.
fn records_durability(trace: &Trace, coverage: &Coverage) -> Vec<bool> {
    let mut records = vec![false; trace.peers().len()];
    let mut open = trace.peers().ids().filter(|peer| coverage.peer(*peer).writes(Kind::Persist)).count();
    for event in trace.events_of(&[Kind::Persist]) {
        if open == 0 {
            break;
        }
        if let Some(peer) = event.peer().filter(|peer| !records[peer.index()])
            && event.typed::<Persist<'_>>().is_some_and(|body| body.last_index.is_some())
        {
            records[peer.index()] = true;
            open -= 1;
        }
    }
    records
}

impl Logs {
    /// Notes that the log of `peer` had an unrecorded change after its last recorded one.
    fn jumps(&mut self, peer: PeerId, last: Option<usize>) {
        self.silent.insert(peer);
        if let Some(last) = last {
            self.changes[last].fades = true;
        }
    }
}

/// The known range of a log after the entries `first..end` were written to it.
fn grown(before: Extent, first: u64, end: u64) -> Extent {
    let Extent { start, certain, next, bounded } = before;
    if first > next || end < start {
        // The entries in between are unknown. The known range must be contiguous, so drop the old one.
        return Extent { start: first, certain: end, next: end, bounded: false };
    }
    Extent { start: start.min(first), certain: certain.max(end), next: next.max(end), bounded }
}
