//! Peers that start in several processes of one run. A recorder knows how often a peer has started in its own process; that
//! another process ran it before, only who reads both can see: the later one is the peer's next incarnation.

use std::collections::BTreeMap;

use peerscope_format::header::RUN;
use peerscope_format::vocabulary::Kind;
use rustc_hash::FxHashMap;

use super::clocks::moment;
use super::{Problem, ProblemKind};
use crate::model::{Dense, EventId, PeerId, SourceId, Trace};

/// Which files are of one run.
pub(super) struct Together {
    /// A message went from one to the other, or both have spoken with a third: that is certain.
    pub(super) by_messages: Groups,
    /// Or they bear the same mark. A script may give that to many runs, so that it proves nothing of a process that has all peers.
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

/// Files in groups: for each, another one of its group, or itself if it stands for all.
#[derive(Clone)]
pub(super) struct Groups(Vec<SourceId>);

impl Groups {
    /// The file that stands for the group of `file`.
    fn of(&self, mut file: SourceId) -> SourceId {
        while self.0[file.index()] != file {
            file = self.0[file.index()];
        }
        file
    }

    fn join(&mut self, one: SourceId, other: SourceId) {
        let (one, other) = (self.of(one), self.of(other));
        self.0[one.max(other).index()] = one.min(other);
    }

    /// Whether `files` are one group.
    pub(super) fn have(&self, files: impl IntoIterator<Item = SourceId>) -> bool {
        let mut files = files.into_iter().map(|file| self.of(file));
        files.next().is_none_or(|first| files.all(|other| other == first))
    }
}

/// What one file tells of a peer.
struct Life {
    file: SourceId,
    first: EventId,
    last: EventId,
    /// Where it starts there.
    start: Option<EventId>,
    /// Its incarnations, as the file counts them.
    least: u64,
    most: u64,
}

/// Counts the incarnations of each peer over all files. What is wrong with that comes back: a peer that two processes of one run
/// had at the same time.
pub(super) fn number(trace: &mut Trace, together: &Together) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut later: FxHashMap<(SourceId, PeerId), u64> = FxHashMap::default();
    for (peer, mut lives) in lives(trace) {
        lives.sort_by_key(|life| (life.start.is_none(), life.start.unwrap_or(life.first)));
        let (mut next, mut before): (u64, Option<&Life>) = (0, None);
        let starts = lives.partition_point(|life| life.start.is_some());
        for life in &lives[..starts] {
            // Who counts over processes himself is right.
            let shift = next.saturating_sub(life.least);
            next = life.most.saturating_add(shift).saturating_add(1);
            later.insert((life.file, peer), shift);
            problems.extend(before.and_then(|before| at_once(trace, together, peer, before, life)));
            before = Some(life);
        }
        // Who speaks for a peer that it has not started (a forked child, a helper) speaks for the one that there was.
        for life in &lives[starts..] {
            let of = lives[..starts].iter().rfind(|other| other.start.is_some_and(|start| start < life.first));
            later.insert((life.file, peer), of.map_or(0, |of| later[&(of.file, peer)]));
        }
    }
    later.retain(|_, shift| *shift > 0);
    if !later.is_empty() {
        trace.count_incarnations(|file, peer| later.get(&(file, peer)).copied().unwrap_or(0));
    }
    problems
}

/// What each file tells of the peers that are named in several.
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

/// That the `earlier` process still ran the peer when the `later` one started it, where their clocks can tell.
fn at_once(trace: &Trace, together: &Together, peer: PeerId, earlier: &Life, later: &Life) -> Option<Problem> {
    let [one, other] = [earlier, later].map(|life| trace.source(life.file));
    let boots = [one, other].map(|source| moment(&source.header).map(|(boot, _)| boot));
    let is_comparable = boots[0].is_some() && boots[0] == boots[1];
    // If nothing says that they are one run, that is said.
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
