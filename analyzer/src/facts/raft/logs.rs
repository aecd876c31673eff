//! Replicated logs: which entry stood where in whose log, at any event.
//!
//! What a peer never said is unknown, not absent. Its log is known from an index on, up to where it certainly reaches;
//! behind that there may be more, unless it was seen to end. All that is kept is each entry that was ever written, and
//! how far the log reached after each change; a question is answered by two searches.

mod anomalies;
mod walk;

use peerscope_format::value::{Id, Term};
use peerscope_format::vocabulary::Kind;
use std::hash::{Hash, Hasher};

pub(crate) use self::anomalies::Lowest;
use rustc_hash::FxHashSet;

use crate::facts::{Accounts, Coverage, Facts, Losses, Stops};
use crate::model::{Dense, Event, EventId, Grouped, PeerId, Trace};

/// What identifies the content of an entry, as a number: two that differ are different.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Digest(u64);

impl Digest {
    pub(crate) fn new(id: Id<'_>) -> Digest {
        let mut hasher = rustc_hash::FxHasher::default();
        id.hash(&mut hasher);
        Digest(hasher.finish().max(1))
    }

    /// The digest of an `apply` event, which can be any value.
    pub(crate) fn applied(event: Event<'_>) -> Option<Digest> {
        let (.., value) = event.record().fields().find(|(name, ..)| *name == "digest")?;
        Id::digest(value).map(Digest::new)
    }
}

/// An entry as a peer wrote it; what is absent is unknown and matches anything.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Whose log it came into.
    pub peer: PeerId,
    /// Where it stands.
    pub index: u64,
    /// The term in which a leader took it in.
    pub term: Option<Term>,
    /// Its content.
    pub digest: Option<Digest>,
    /// The event that wrote it.
    pub event: EventId,
}

impl Entry {
    /// Whether it is certainly another than `other`, at the same index.
    pub fn differs(&self, other: &Entry) -> bool {
        let terms = self.term.zip(other.term).is_some_and(|(one, other)| one != other);
        terms || self.digest.zip(other.digest).is_some_and(|(one, other)| one != other)
    }
}

/// What stands at an index of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Slot {
    /// This entry.
    Entry(Entry),
    /// Nothing: the log ends before.
    Absent,
    /// Nobody knows.
    Unknown,
}

impl Slot {
    /// The entry, if it is known.
    pub fn entry(self) -> Option<Entry> {
        if let Slot::Entry(entry) = self { Some(entry) } else { None }
    }
}

/// An event that wrote over entries which were there, or removed them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rewrite {
    /// Whose log.
    pub peer: PeerId,
    /// The event.
    pub event: EventId,
    /// The first index that it concerns.
    pub from: u64,
    /// The entry with this index, and those behind it, were left as they were; `None` if none was left.
    pub left: Option<u64>,
}

/// An entry, as small as it goes.
#[derive(Clone, Copy, Debug)]
struct Row {
    index: u64,
    /// [`UNKNOWN`] if it is unknown.
    term: u64,
    /// 0 if it is unknown.
    digest: u64,
    peer: PeerId,
    event: EventId,
}

/// No term is as large; one that says so is not compared.
const UNKNOWN: u64 = u64::MAX;

impl Row {
    fn entry(self) -> Entry {
        let Row { index, term, digest, peer, event } = self;
        let term = (term != UNKNOWN).then_some(Term(term));
        Entry { peer, index, term, digest: (digest != 0).then_some(Digest(digest)), event }
    }
}

/// How far a log is known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Extent {
    /// Below this index nothing is known.
    start: u64,
    /// It certainly reaches up to here; this index is the first behind.
    certain: u64,
    /// There may be more, up to here.
    next: u64,
    /// Whether nothing stands at `next` or behind.
    bounded: bool,
}

/// How far the log of `peer` is known from `event` on; from its beginning, if there is none.
#[derive(Clone, Copy, Debug)]
struct Change {
    peer: PeerId,
    event: Option<EventId>,
    extent: Extent,
    /// Whether the log changed without a word before the next change: then all this is known at `event` alone.
    fades: bool,
}

/// All logs of a trace.
#[derive(Debug, Default)]
pub struct Logs {
    /// By peer and index, then in the trace's order.
    rows: Vec<Row>,
    /// By peer, in the trace's order.
    changes: Vec<Change>,
    /// By peer: where its rows and its changes begin; one more than there are peers.
    starts: Vec<[u32; 2]>,
    /// By peer: the number of its cluster.
    clusters: Vec<u32>,
    /// Places in `rows`, by cluster, index and term, then in the trace's order.
    by_entry: Vec<u32>,
    rewrites: Vec<Rewrite>,
    /// Peers whose logs changed without a word at some time.
    silent: rustc_hash::FxHashSet<PeerId>,
    /// Peers with a `log.append` or `snapshot` that does not record which entries it brought.
    incomplete: FxHashSet<PeerId>,
    /// Entries of which it is unknown what stands before them, by event.
    unled: FxHashSet<EventId>,
    /// By peer: the largest term of a snapshot that it installed: up to there it has entries that it never wrote.
    installed: Vec<Option<Term>>,
}

impl Logs {
    pub(crate) fn new(trace: &Trace, coverage: &Coverage, accounts: &Accounts, losses: &Losses, stops: &Stops) -> Self {
        let mut logs = walk::Walk::new(trace, coverage, accounts, stops).run(losses);
        let peers = trace.peers().len();
        logs.changes = Grouped::new(peers, || logs.changes.iter().map(|one| (one.peer.index(), *one))).into_values();
        logs.rows = Grouped::new(peers, || logs.rows.iter().map(|row| (row.peer.index(), *row))).into_values();
        // Those of a peer come nearly in order.
        logs.rows.sort_by_key(|row| u128::from(row.peer.0) << 64 | u128::from(row.index));
        let (mut row, mut change) = (0, 0);
        for peer in 0..=trace.peers().len() {
            row += logs.rows[row..].iter().take_while(|row| row.peer.index() < peer).count();
            change += logs.changes[change..].iter().take_while(|change| change.peer.index() < peer).count();
            logs.starts.push([row as u32, change as u32]);
        }
        logs.clusters = crate::facts::clusters(trace);
        let mut by_entry: Vec<u32> = (0..logs.rows.len() as u32).collect();
        let key = |place: &u32| {
            let Row { index, term, peer, event, .. } = logs.rows[*place as usize];
            (u128::from(logs.clusters[peer.index()]) << 64 | u128::from(index), term, event)
        };
        by_entry.sort_by_key(key);
        logs.by_entry = by_entry;
        logs
    }

    /// Whether nobody wrote an entry.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// The log of `peer` right after `event`; `None` if nothing is known of it.
    pub fn at(&self, peer: PeerId, event: EventId) -> Option<Log<'_>> {
        self.last_recorded(peer, event).filter(|log| !log.fades || log.changed[0] == Some(event))
    }

    /// Like [`Logs::at`], even if the log may have changed since without a record.
    pub(crate) fn last_recorded(&self, peer: PeerId, event: EventId) -> Option<Log<'_>> {
        let changes = self.changes_of(peer);
        let known = changes.partition_point(|change| change.event <= Some(event));
        let Change { extent, fades, event: last, .. } = changes[known.checked_sub(1)?];
        let next = changes.get(known).and_then(|change| change.event);
        Some(Log { rows: self.rows_of(peer), extent, event, fades, changed: [last, next] })
    }

    fn changes_of(&self, peer: PeerId) -> &[Change] {
        let [begin, end] = [0, 1].map(|next| self.starts[peer.index() + next][1] as usize);
        &self.changes[begin..end]
    }

    /// How long the log of `peer` certainly was: the index of its last entry, 0 if it had none, `None` where that is unknown; and
    /// from which event on, if not from the beginning.
    pub fn lengths(&self, peer: PeerId) -> impl Iterator<Item = (Option<EventId>, Option<u64>)> {
        self.changes_of(peer).iter().map(|change| (change.event, change.extent.certain.checked_sub(1)))
    }

    /// The log of `peer` right before `event`; `None` if nothing is known of it.
    pub fn before(&self, peer: PeerId, event: EventId) -> Option<Log<'_>> {
        self.at(peer, EventId(event.0.checked_sub(1)?))
    }

    /// The entries of each cluster with the same index and the same term, which is known, in the trace's order: by Log
    /// Matching they are one entry.
    pub fn same_entries(&self) -> impl Iterator<Item = impl Iterator<Item = Entry> + Clone> {
        let key = |place: &u32| {
            let row = self.rows[*place as usize];
            (self.clusters[row.peer.index()], row.index, row.term)
        };
        let groups = self.by_entry.chunk_by(move |one, other| key(one) == key(other));
        let known = groups.filter(|group| self.rows[group[0] as usize].term != UNKNOWN);
        known.map(|group| group.iter().map(|place| self.rows[*place as usize].entry()))
    }

    /// Who ever had an entry of `entry`'s cluster that may be the same.
    pub fn copies(&self, entry: &Entry) -> impl Iterator<Item = Entry> {
        let cluster = self.clusters[entry.peer.index()];
        let key = |place: &u32| {
            let row = self.rows[*place as usize];
            (self.clusters[row.peer.index()], row.index)
        };
        let begin = self.by_entry.partition_point(|place| key(place) < (cluster, entry.index));
        let end = self.by_entry.partition_point(|place| key(place) <= (cluster, entry.index));
        let entry = *entry;
        let at_index = self.by_entry[begin..end].iter().map(|place| self.rows[*place as usize].entry());
        at_index.filter(move |copy| !copy.differs(&entry))
    }

    /// Whether it is certain that `entry` stood in its peer's log at `at`, an event of that peer: since nothing else ever
    /// stood there, or by the order of events.
    pub fn is_settled(&self, facts: &Facts<'_>, entry: &Entry, at: EventId) -> bool {
        let rows = self.rows_of(entry.peer);
        let at_index = &rows[rows.partition_point(|row| row.index < entry.index)..];
        let mut all = at_index.iter().take_while(|row| row.index == entry.index);
        all.all(|row| !row.entry().differs(entry))
            || self.at(entry.peer, at).is_some_and(|log| log.is_ordered(facts, at))
    }

    fn rows_of(&self, peer: PeerId) -> &[Row] {
        let [begin, end] = [0, 1].map(|next| self.starts[peer.index() + next][0] as usize);
        &self.rows[begin..end]
    }

    /// The entry before `entry` in the same log when that was written.
    pub fn previous(&self, entry: &Entry) -> Option<Entry> {
        let index = entry.index.checked_sub(1)?;
        if self.unled.contains(&entry.event) && self.is_first(entry) {
            return None;
        }
        last(self.rows_of(entry.peer), index, entry.event).map(Row::entry)
    }

    /// Whether `entry` is the first that its event wrote.
    fn is_first(&self, entry: &Entry) -> bool {
        let before = entry.index.checked_sub(1).and_then(|index| last(self.rows_of(entry.peer), index, entry.event));
        before.is_none_or(|row| row.event != entry.event)
    }

    /// Where entries were overwritten or removed, in the trace's order; not what a restart read back.
    pub fn rewrites(&self) -> &[Rewrite] {
        &self.rewrites
    }

    /// The peers whose logs changed without a word: they wrote behind what they had.
    pub fn silent(&self) -> &rustc_hash::FxHashSet<PeerId> {
        &self.silent
    }

    /// The first term of which all entries that ever came into the peer's log were written in the trace; `None` if
    /// there is none.
    pub fn written_since(&self, facts: &Facts<'_>, peer: PeerId) -> Option<Term> {
        let since = facts
            .accounts()
            .since(peer)
            .filter(|_| !self.silent.contains(&peer) && !self.incomplete.contains(&peer))?;
        match self.installed[peer.index()] {
            Some(term) => term.0.checked_add(1).map(|after| since.max(Term(after))),
            None => Some(since),
        }
    }
}

/// The last row at `index` that was written up to `event`.
fn last(rows: &[Row], index: u64, event: EventId) -> Option<Row> {
    let past_end = rows.partition_point(|row| (row.index, row.event) <= (index, event));
    past_end.checked_sub(1).map(|place| rows[place]).filter(|row| row.index == index)
}

/// A peer's log at some event.
#[derive(Clone, Copy, Debug)]
pub struct Log<'l> {
    rows: &'l [Row],
    extent: Extent,
    event: EventId,
    /// Whether it may have changed unrecorded since its last change.
    fades: bool,
    /// The events that changed it last before and first after.
    changed: [Option<EventId>; 2],
}

impl Log<'_> {
    /// The indexes at which it certainly has entries.
    pub(crate) fn known(&self) -> std::ops::Range<u64> {
        self.extent.start..self.extent.certain
    }

    /// The entry that it last held at `index`, if it now ends before that.
    pub(crate) fn removed(&self, index: u64) -> Option<Entry> {
        last(self.rows, index, self.event).filter(|_| self.slot(index) == Slot::Absent).map(Row::entry)
    }

    /// What stands at `index`.
    pub fn slot(&self, index: u64) -> Slot {
        let Extent { start, certain, next, bounded } = self.extent;
        if bounded && index >= next {
            return Slot::Absent;
        }
        let known = (start..certain).contains(&index).then(|| last(self.rows, index, self.event)).flatten();
        known.map_or(Slot::Unknown, |row| Slot::Entry(row.entry()))
    }

    /// Whether a snapshot covers `index`, so that nobody knows the entry and it is there all the same.
    pub fn is_compacted(&self, facts: &Facts<'_>, index: u64) -> bool {
        let first = last(self.rows, self.extent.start, self.event).filter(|_| index < self.extent.start);
        first.is_some_and(|row| facts.trace().event(row.event).kind() == Some(Kind::Snapshot))
    }

    /// The last entry of which it is certain that it stands there; there may be more.
    pub fn reaches(&self) -> Option<Entry> {
        self.slot(self.extent.certain.checked_sub(1)?).entry()
    }

    /// The index and the term of its last entry: 0 and 0 if it is empty, `None` if it is not known where it ends.
    pub fn end(&self) -> Option<(u64, Term)> {
        let Extent { certain, next, bounded, start } = self.extent;
        if !bounded || certain != next {
            return None;
        }
        if next <= 1 && start == 0 && self.reaches().is_none() {
            return Some((0, Term(0)));
        }
        self.reaches().and_then(|entry| Some((entry.index, entry.term?)))
    }

    /// Whether the order of the trace proves that the log was this at `at`, an event of the same peer: what changed it
    /// last happened before, and what changed it next after.
    pub fn is_ordered(&self, facts: &Facts<'_>, at: EventId) -> bool {
        let [last, next] = self.changed;
        last.is_none_or(|last| last == at || facts.precedes(last, at))
            && next.is_none_or(|next| next == at || facts.precedes(at, next))
    }
}
