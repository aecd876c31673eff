//! Reconstructs the periods in which each Raft peer was a follower, a candidate or a leader.
//!
//! It also lists the peers that claimed to lead each term, by recording the role or by acting as only a leader does.
//! Two such peers in one term violate Raft's Election Safety.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId, PeerId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::facts::lines::announcements::{self, Announcement};
use crate::facts::trace::losses::lost_count;

/// A time during which a peer's incarnation had one role in one term.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Role {
    /// The peer.
    pub peer: PeerId,
    /// Its incarnation, from 0.
    pub incarnation: u64,
    /// The name of the role. The known names (`follower`, `candidate`, `leader`, `precandidate` and `learner`) are
    /// converted to lowercase; any other is kept as recorded.
    pub role: Box<str>,
    /// The term, where known.
    pub term: Option<Term>,
    /// The `role` event, or the line of a log that announces it.
    pub begin: EventId,
    /// The event that ended it: the next `role`, a higher term (for a leader), the end of the incarnation, or a loss of
    /// events, after which the role is unknown.
    pub end: Option<EventId>,
}

impl Role {
    /// Whether the peer has this role right after `event`.
    pub fn covers(&self, event: EventId) -> bool {
        self.begin <= event && self.end.is_none_or(|end| event < end)
    }
}

/// A peer's claim to lead a term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The peer.
    pub peer: PeerId,
    /// The term.
    pub term: Term,
    /// The event that makes the claim. This is a `role` event for `leader`, possibly restored from disk, or an event in
    /// which the leader of an earlier term acts as leader in this one.
    pub event: EventId,
}

/// All roles of a trace.
#[derive(Debug, Default)]
pub struct Roles {
    roles: Vec<Role>,
    /// By peer and incarnation: indexes into `roles`.
    by_life: FxHashMap<(PeerId, u64), Vec<u32>>,
    claims: Vec<Claim>,
    /// The claims by peer, term, and whether they were restored.
    claimed: FxHashMap<(PeerId, Term, bool), EventId>,
    unknown_words: Vec<(PeerId, Box<str>, EventId)>,
    are_announced: bool,
}

/// The roles that the vocabulary knows.
const WORDS: [&str; 5] = ["follower", "candidate", "leader", "precandidate", "learner"];

/// A known role in lower case, or any other word unchanged.
pub fn canonical_role(word: &str) -> &str {
    WORDS.into_iter().find(|known| known.eq_ignore_ascii_case(word)).unwrap_or(word)
}

impl Roles {
    /// Finds all roles and claims of `trace`.
    pub fn new(trace: &Trace) -> Self {
        let mut walk = Walk::default();
        let (lives, count) = trace.lives();
        // By incarnation: the term that it leads. Apart from roles, starts, stops and losses, the only relevant events
        // are those of a leader in a higher term.
        let mut led: Vec<Option<Term>> = vec![None; count];
        // By incarnation: its latest term. Needed only if some `role` events have no term.
        let is_termless = trace.events_of(&[Kind::Role]).any(|role| role.term().is_none());
        let mut terms: Vec<Option<Term>> = vec![None; if is_termless { count } else { 0 }];
        for event in trace.events() {
            let life = lives[event.base_index()] as usize;
            if let Some(known) = terms.get_mut(life) {
                *known = event.term().or(*known);
            }
            let states = matches!(event.kind(), Some(Kind::Role | Kind::PeerStart | Kind::PeerStop));
            if !states && event.kind() != Some(Kind::Lost) && led[life].is_none_or(|led| event.term() <= Some(led)) {
                continue;
            }
            if lost_count(event).is_some() {
                walk.lose(event);
                continue;
            }
            let Some(peer) = event.peer() else { continue };
            walk.event(event, peer, event.term().or_else(|| *terms.get(life)?));
            if states {
                let now = walk.now.get(&(peer, event.incarnation()));
                led[life] = now.filter(|now| now.leader).and_then(|now| now.term);
            }
        }
        for Announcement { event, peer, role, term } in announcements::all(trace) {
            walk.found.are_announced = true;
            walk.begin(trace.event(event), peer, role, term);
        }
        let mut found = walk.found;
        for (place, role) in found.roles.iter().enumerate() {
            found.by_life.entry((role.peer, role.incarnation)).or_default().push(place as u32);
        }
        found
    }

    /// The last role that this incarnation of the peer stated at or before `event`, whether it has ended since or not.
    pub fn stated_at(&self, peer: PeerId, incarnation: u64, event: EventId) -> Option<&Role> {
        let roles = self.by_life.get(&(peer, incarnation))?;
        let known = roles.partition_point(|place| self.roles[*place as usize].begin <= event);
        Some(&self.roles[roles[known.checked_sub(1)?] as usize])
    }

    /// The leader role of the peer that recorded `event`, if it is a leader at that moment.
    pub fn leading_at(&self, event: Event<'_>) -> Option<&Role> {
        let role = self.stated_at(event.peer()?, event.incarnation(), event.id())?;
        (&*role.role == "leader" && role.covers(event.id())).then_some(role)
    }

    /// Whether the roles are guessed from the sentences of a log.
    pub fn are_announced(&self) -> bool {
        self.are_announced
    }

    /// All roles, ordered by their first event.
    pub fn all(&self) -> &[Role] {
        &self.roles
    }

    /// The peer's roles, ordered by their first event.
    pub fn of_peer(&self, peer: PeerId) -> impl Iterator<Item = &Role> {
        self.roles.iter().filter(move |role| role.peer == peer)
    }

    /// The claims to lead, in trace order.
    ///
    /// Only the first claim for each peer and term is listed, plus the first that was restored after a restart. A
    /// restored claim is not a new election, and it does not hide one.
    pub fn claims(&self) -> &[Claim] {
        &self.claims
    }

    /// The event at which `peer` first claimed to lead `term`.
    pub(crate) fn claim(&self, peer: PeerId, term: Term) -> Option<EventId> {
        self.claimed.get(&(peer, term, false)).copied()
    }

    /// The role names that are not recognized, and so may or may not mean leader. Each is listed once per peer, with
    /// the first event that uses it.
    pub fn unknown_words(&self) -> &[(PeerId, Box<str>, EventId)] {
        &self.unknown_words
    }
}

#[derive(Default)]
struct Walk {
    found: Roles,
    unknown: FxHashSet<(PeerId, Box<str>)>,
    /// By peer and incarnation.
    now: FxHashMap<(PeerId, u64), Now>,
    /// By peer: the incarnations that have a role.
    live: FxHashMap<PeerId, Vec<u64>>,
}

/// The current role of one incarnation of a peer.
#[derive(Clone, Copy)]
struct Now {
    /// The index of its last role in the list.
    role: usize,
    /// Whether that role is `leader`.
    leader: bool,
    /// The term of that role.
    term: Option<Term>,
}

impl Walk {
    /// Ends the roles that the lost events may have changed.
    fn lose(&mut self, lost: Event<'_>) {
        let roles = &mut self.found.roles;
        self.now.retain(|(peer, _), now| {
            let role = &mut roles[now.role];
            let is_whole = lost.trace().event(role.begin).source() != lost.source()
                || lost.peer().is_some_and(|of| of != *peer)
                || lost.peer().is_none() && lost.task().is_some();
            if !is_whole {
                role.end.get_or_insert(lost.id());
            }
            is_whole
        });
    }

    /// `term` is that of the event, or the last one before it.
    fn event(&mut self, event: Event<'_>, peer: PeerId, term: Option<Term>) {
        let key = (peer, event.incarnation());
        match event.kind() {
            Some(Kind::Role) => return self.role(event, peer, term),
            Some(Kind::PeerStop) => {
                if let Some(now) = self.now.remove(&key) {
                    self.end(now.role, event.id());
                }
                return;
            }
            Some(Kind::PeerStart) => {
                for incarnation in self.live.remove(&peer).unwrap_or_default() {
                    if let Some(now) = self.now.remove(&(peer, incarnation)) {
                        self.end(now.role, event.id());
                    }
                }
                return;
            }
            _ => {}
        }
        let Some(now) = self.now.get(&key) else { return };
        let (Some(led), Some(term), true) = (now.term, event.term(), now.leader) else { return };
        if term > led {
            let role = now.role;
            self.end(role, event.id());
            if let Some(term) = claimed_term(event).filter(|term| *term > led) {
                self.claim(peer, term, event);
            }
        }
    }

    fn role(&mut self, event: Event<'_>, peer: PeerId, term: Option<Term>) {
        let Body::Role(body) = event.body() else { return };
        let Some(role) = body.role else { return };
        let word = WORDS.into_iter().find(|word| word.eq_ignore_ascii_case(role));
        if word.is_none() && self.unknown.insert((peer, role.into())) {
            self.found.unknown_words.push((peer, role.into(), event.id()));
        }
        self.begin(event, peer, word.unwrap_or(role), term);
    }

    fn begin(&mut self, event: Event<'_>, peer: PeerId, role: &str, term: Option<Term>) {
        let now = Now { role: self.found.roles.len(), leader: role == "leader", term };
        match self.now.insert((peer, event.incarnation()), now) {
            Some(before) => self.end(before.role, event.id()),
            None => self.live.entry(peer).or_default().push(event.incarnation()),
        }
        self.found.roles.push(Role {
            peer,
            incarnation: event.incarnation(),
            role: role.into(),
            term,
            begin: event.id(),
            end: None,
        });
        if let (true, Some(term)) = (now.leader, term) {
            self.claim(peer, term, event);
        }
    }

    /// Ends the role, unless it has already ended.
    fn end(&mut self, role: usize, event: EventId) {
        self.found.roles[role].end.get_or_insert(event);
    }

    fn claim(&mut self, peer: PeerId, term: Term, event: Event<'_>) {
        if *self.found.claimed.entry((peer, term, event.restored())).or_insert(event.id()) == event.id() {
            self.found.claims.push(Claim { peer, term, event: event.id() });
        }
    }
}

/// The term that `event` claims to lead, if only a leader would record such an event.
///
/// Only a leader advances a follower's `matchIndex`, or sends requests with a `prev_index` or `leader_commit`. Method
/// names are not evidence: any peer may send `PutAppend`, `AppendEntriesAck` or `FetchSnapshot`. Clearing `matchIndex`
/// when stepping down does not count either. A request may have been built before its sender's term rose, so it counts
/// for the term that it carries.
fn claimed_term(event: Event<'_>) -> Option<Term> {
    let (leads, msg_term) = match event.kind()? {
        Kind::Progress => {
            let Body::Progress(body) = event.body() else { return None };
            let is_own = body.of.and_then(|id| event.trace().peer_of(event, id)) == event.peer();
            return event.term().filter(|_| !is_own && body.matched.is_some_and(|matched| matched.0 > 0));
        }
        Kind::RpcSend | Kind::MsgSend => match event.body() {
            Body::RpcSend(body) => (body.prev_index.is_some() || body.leader_commit.is_some(), body.msg_term),
            Body::MsgSend(body) => {
                let answers = body.granted.is_some() || body.success.is_some();
                ((body.prev_index.is_some() || body.leader_commit.is_some()) && !answers, body.msg_term)
            }
            _ => return None,
        },
        _ => return None,
    };
    msg_term.filter(|_| leads)
}
