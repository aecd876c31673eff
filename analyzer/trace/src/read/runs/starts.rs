//! Finds out how the peers of each file begin: from scratch, or with the state of an earlier process.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_format::header::RUN;
use peerscope_format::vocabulary::Kind;
use rustc_hash::FxHashMap;

use crate::model::{Event, EventId, PeerId, SourceId, Trace};

/// How the peers of each file begin.
#[derive(Default)]
pub(in crate::read) struct Starts {
    /// For each peer, the files in which its first incarnation starts from scratch.
    pub(super) fresh: BTreeMap<PeerId, BTreeSet<SourceId>>,
    /// The files that continue an existing peer. They may start long after the others.
    pub(super) continued: BTreeSet<SourceId>,
    /// For each peer, the files that start it in any way.
    pub(super) any: BTreeMap<PeerId, BTreeSet<SourceId>>,
    /// For each file, its last event.
    pub(super) last: BTreeMap<SourceId, EventId>,
    /// The starts that are recorded as fresh, but restore the state of another process.
    pub(in crate::read) restarts: Vec<EventId>,
    /// Whether some peer has state in each of its files, so that its very first start may be in none of them.
    pub(super) lacks_beginning: bool,
}

/// The first start of a peer in a file.
struct First<'t> {
    event: Event<'t>,
    /// The term that this incarnation restores, or 0.
    term: u64,
}

impl First<'_> {
    /// A ring calls a start that it has overwritten `attached`, and keeps the recorded word as `began`.
    fn how(&self) -> Option<&str> {
        self.event.field("began").or_else(|| self.event.field("how"))
    }
}

impl Starts {
    /// Only the first start of a peer in each file counts. Its incarnation is not used, because the reader renumbers it.
    pub(in crate::read) fn new(trace: &Trace) -> Self {
        let mut starts = Starts::default();
        for (scope, seen) in trace.seen() {
            let last = starts.last.entry(scope.source).or_insert(seen.last);
            *last = seen.last.max(*last);
        }
        let firsts = first_starts(trace);
        let mut members: FxHashMap<_, usize> = FxHashMap::default();
        for (peer, files) in &firsts {
            files.keys().for_each(|file| *members.entry((*file, trace.peers().scope(*peer))).or_default() += 1);
        }
        for (&peer, files) in &firsts {
            // A process with several peers of one cluster is a test, which may have made up their state.
            let is_server = |file: SourceId| members[&(file, trace.peers().scope(peer))] == 1;
            let mark = |file: SourceId| trace.source(file).header.meta(RUN);
            let shares_mark = |file: SourceId| {
                mark(file).is_some() && files.keys().any(|other| *other != file && mark(*other) == mark(file))
            };
            // Some programs give a peer with an empty disk a first term, and a first entry.
            let initial_term = files.values().map(|first| first.term).min().unwrap_or(0);
            for (&file, first) in files {
                starts.any.entry(peer).or_default().insert(file);
                let is_restart = first.term > initial_term && is_server(file) || first.term > 0 && shares_mark(file);
                match first.how() {
                    Some("restarted" | "attached") => _ = starts.continued.insert(file),
                    // A recorder calls the first start in each process fresh.
                    how if is_restart => {
                        starts.continued.insert(file);
                        starts.restarts.extend((how == Some("fresh")).then_some(first.event.id()));
                    }
                    Some("fresh") => _ = starts.fresh.entry(peer).or_default().insert(file),
                    _ => {}
                }
            }
            starts.lacks_beginning |= initial_term > 0 && files.keys().copied().all(is_server);
        }
        starts
    }

    /// Takes a file for a continuation if its program has counted earlier incarnations itself.
    pub(super) fn trust_incarnations(&mut self, trace: &Trace) {
        let again = trace.base_scopes().iter().filter(|scope| scope.incarnation > 0);
        self.continued.extend(again.map(|scope| scope.source));
        let firsts = trace.base_scopes().iter().filter(|scope| scope.incarnation == 0);
        let firsts: BTreeSet<_> = firsts.map(|scope| (scope.peer, scope.source)).collect();
        for (peer, files) in &mut self.fresh {
            files.retain(|file| firsts.contains(&(Some(*peer), *file)));
        }
    }
}

fn first_starts(trace: &Trace) -> BTreeMap<PeerId, BTreeMap<SourceId, First<'_>>> {
    let mut firsts: BTreeMap<PeerId, BTreeMap<SourceId, First<'_>>> = BTreeMap::new();
    for event in trace.events_of(&[Kind::PeerStart]) {
        let Some(peer) = event.peer() else { continue };
        firsts.entry(peer).or_default().entry(event.source()).or_insert(First { event, term: 0 });
    }
    for event in trace.events_with_field(&[Kind::TermChange, Kind::Vote, Kind::LogAppend], "restored") {
        let Some(first) = event.peer().and_then(|peer| firsts.get_mut(&peer)?.get_mut(&event.source())) else {
            continue;
        };
        let is_from_disk = event.restored() && event.field::<&str>("kept_by").is_none();
        if is_from_disk && event.incarnation() == first.event.incarnation() {
            first.term = first.term.max(event.term().map_or(0, |term| term.0));
        }
    }
    firsts
}
