//! Numbers the incarnations of a peer (a node of the traced system) across the processes of one run.
//!
//! Each restart of a peer begins a new incarnation. A recorder can count only the restarts within its own process. The
//! reader sees all files, so it treats a start of the same peer in a later process as the next incarnation. It also
//! reports two processes that run the same peer at the same time.

use std::collections::BTreeMap;

use peerscope_format::header::RUN;
use peerscope_format::vocabulary::Kind;
use rustc_hash::FxHashMap;

use super::clocks::moment;
use super::runs::starts::Starts;
use super::{Problem, ProblemKind};
use crate::model::{Dense, EventId, PeerId, SourceId, Trace};

/// The evidence for which files belong to the same run.
pub(super) struct Together {
    /// Files that are connected by messages, directly or not. They are certainly from one run.
    pub(super) by_messages: Groups,
    /// As `by_messages`, and also files with the same run id. A script may give many runs the same id, so it proves
    /// nothing for a process that contains all peers.
    pub(super) by_mark: Groups,
}

impl Together {
    pub(super) fn new(trace: &Trace) -> Self {
        let mut by_messages = Groups((0..trace.sources().len()).map(SourceId::from_index).collect());
        for edge in trace.edges().iter() {
            by_messages.join(trace.event(edge.giver).source(), trace.event(edge.taker).source());
        }
        let (mut by_mark, mut marked) = (by_messages.clone(), BTreeMap::new());
        for (number, source) in trace.sources().iter().enumerate() {
            if let Some(mark) = source.header.meta(RUN) {
                let source = SourceId::from_index(number);
                by_mark.join(*marked.entry(format!("{mark:?}")).or_insert(source), source);
            }
        }
        Together { by_messages, by_mark }
    }
}

/// A union-find structure over files. Each entry is the file's parent, or the file itself if it represents its group.
#[derive(Clone)]
pub(super) struct Groups(Vec<SourceId>);

impl Groups {
    /// The representative of the group of `file`.
    pub(super) fn of(&self, mut file: SourceId) -> SourceId {
        while self.0[file.index()] != file {
            file = self.0[file.index()];
        }
        file
    }

    fn join(&mut self, one: SourceId, other: SourceId) {
        let (one, other) = (self.of(one), self.of(other));
        self.0[one.max(other).index()] = one.min(other);
    }

    /// Whether all `files` are in the same group.
    pub(super) fn have(&self, files: impl IntoIterator<Item = SourceId>) -> bool {
        let mut files = files.into_iter().map(|file| self.of(file));
        files.next().is_none_or(|first| files.all(|other| other == first))
    }
}

/// The events of one peer in one file.
struct Life {
    file: SourceId,
    first: EventId,
    last: EventId,
    /// Its first `peer.start` in this file.
    start: Option<EventId>,
    /// Its lowest and highest incarnation, as numbered in the file.
    least: u64,
    most: u64,
}

/// Renumbers the incarnations of each peer across all files. Returns a problem for each peer that two processes of one
/// run ran at the same time.
pub(super) fn number(trace: &mut Trace, together: &Together) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut later: FxHashMap<(SourceId, PeerId), u64> = FxHashMap::default();
    for (peer, mut lives) in lives(trace) {
        lives.sort_by_key(|life| (life.start.is_none(), life.start.unwrap_or(life.first)));
        let (mut next, mut before): (u64, Option<&Life>) = (0, None);
        let starts = lives.partition_point(|life| life.start.is_some());
        for life in &lives[..starts] {
            // Keep the numbers of a program that already counts incarnations across processes.
            let shift = next.saturating_sub(life.least);
            next = life.most.saturating_add(shift).saturating_add(1);
            later.insert((life.file, peer), shift);
            problems.extend(before.and_then(|before| at_once(trace, together, peer, before, life)));
            before = Some(life);
        }
        // A process that records for a peer without starting it, such as a forked child, belongs to the incarnation
        // that was current.
        for life in &lives[starts..] {
            let of = lives[..starts].iter().rfind(|other| other.start.is_some_and(|start| start < life.first));
            later.insert((life.file, peer), of.map_or(0, |of| later[&(of.file, peer)]));
        }
    }
    later.retain(|_, shift| *shift > 0);
    if !later.is_empty() {
        trace.count_incarnations(|file, peer| later.get(&(file, peer)).copied().unwrap_or(0));
        let mut restarts = Starts::new(trace).restarts;
        restarts.retain(|start| trace.event(*start).incarnation() > 0);
        trace.set_restarts(restarts);
    }
    problems
}

/// For each peer that appears in several files, summarizes its events in each of them.
fn lives(trace: &Trace) -> BTreeMap<PeerId, Vec<Life>> {
    let mut files: BTreeMap<PeerId, SourceId> = BTreeMap::new();
    let mut lives: BTreeMap<PeerId, Vec<Life>> = BTreeMap::new();
    for scope in trace.base_scopes() {
        if let Some(peer) = scope.peer
            && *files.entry(peer).or_insert(scope.source) != scope.source
        {
            lives.entry(peer).or_default();
        }
    }
    if lives.is_empty() {
        return lives;
    }
    for event in trace.events() {
        let Some(lives) = event.peer().and_then(|peer| lives.get_mut(&peer)) else { continue };
        let (file, id, incarnation) = (event.source(), event.id(), event.incarnation());
        let place = lives.iter().position(|life| life.file == file).unwrap_or_else(|| {
            lives.push(Life { file, first: id, last: id, start: None, least: incarnation, most: incarnation });
            lives.len() - 1
        });
        let life = &mut lives[place];
        life.last = id;
        (life.least, life.most) = (life.least.min(incarnation), life.most.max(incarnation));
        if event.kind() == Some(Kind::PeerStart) {
            life.start.get_or_insert(id);
        }
    }
    lives
}

/// Reports that the `earlier` process was still running the peer when the `later` one started it. This requires a
/// shared clock.
fn at_once(trace: &Trace, together: &Together, peer: PeerId, earlier: &Life, later: &Life) -> Option<Problem> {
    let [one, other] = [earlier, later].map(|life| trace.source(life.file));
    let boots = [one, other].map(|source| moment(&source.header).map(|(boot, _)| boot));
    let is_comparable = boots[0].is_some() && boots[0] == boots[1];
    // Files that are not known to be one run are reported elsewhere.
    if !is_comparable || later.start? > earlier.last || !together.by_mark.have([earlier.file, later.file]) {
        return None;
    }
    let (peer, one, other) = (trace.peers().id(peer), &one.name, &other.name);
    let detail = format!(
        "peer {peer} starts in {other} while still running in {one}: treated as incarnations of one peer; \
            give each process its own peer id"
    );
    Some(Problem { source: None, kind: ProblemKind::Unrelated, offset: None, detail })
}
