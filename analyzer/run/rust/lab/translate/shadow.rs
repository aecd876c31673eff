//! Turns the steps of each peer into events about its term, role, vote, log and indexes, in the numbering of the paper.

mod log;

use std::collections::{BTreeMap, VecDeque};

use super::calls::{Call, Calls};
use super::fields::Purpose;
use super::layout::{self, Bounds, Layout};
use super::steps::{Batch, Entry, Fields, Item, Step};
use super::{Actor, Event, Field, Peer};
use crate::rust::cargo::value::Value;
use crate::rust::lab::rewrite::protocol::{KEYS, Key, Kind, role};

/// The IDs of the locks that stand for event loops follow this one.
const FIRST_LOOP: u64 = 2_000_000;

pub(super) fn write(peers: &[Peer], calls: &Calls, layout: &Layout, events: &mut Vec<Event>) {
    let with_steps = peers.iter().filter(|peer| layout.has(Key::Term) && !peer.steps.all.is_empty());
    let mut shadows = Vec::from_iter(with_steps.map(|peer| Shadow::new(peer, peers, calls, layout)));
    // A peer that installs a snapshot needs the term that it had in the log of another.
    let mut order = Vec::new();
    for (position, shadow) in shadows.iter().enumerate() {
        let times = shadow.peer.steps.all.iter().scan(0, |latest, step| {
            *latest = step.begin.ts.max(*latest);
            Some(*latest)
        });
        order.extend(times.enumerate().map(|(step, ts)| (ts, position, step)));
    }
    order.sort_unstable();
    let mut snapshot_terms = BTreeMap::new();
    for (_, position, step) in order {
        let shadow = &mut shadows[position];
        std::mem::swap(&mut shadow.state.snapshot_terms, &mut snapshot_terms);
        shadow.add_step(step);
        std::mem::swap(&mut shadow.state.snapshot_terms, &mut snapshot_terms);
        events.append(&mut shadow.events);
    }
}

/// The state of one incarnation, as recorded so far.
#[derive(Default)]
struct State {
    term: i64,
    role: i64,
    /// The candidate, and the term in which it got the vote.
    vote: Option<(u64, i64)>,
    /// The last index in the snapshot. The entries follow it.
    base: i64,
    entries: Vec<Entry>,
    commit: i64,
    /// The service has, or will get, a snapshot up to here.
    covered: i64,
    /// The latest indexes that were sent to the service as an entry, and as a snapshot.
    delivered: i64,
    offered: i64,
    /// By index, the snapshots on their way to the service, and whether each follows a later entry.
    is_stale: BTreeMap<i64, VecDeque<bool>>,
    is_newly_elected: bool,
    /// The solution's own values, at the end of the previous batch.
    own_commit: i64,
    own_applied: i64,
    progress: BTreeMap<u64, [Option<i64>; 2]>,
    /// By cluster and index. All peers share them.
    snapshot_terms: BTreeMap<(usize, i64), i64>,
}

/// What the items of a batch have done.
#[derive(Default)]
struct Writes<'a> {
    /// The last write of each key.
    sites: [Option<&'a str>; KEYS],
    /// The same for each follower's `nextIndex` and `matchIndex`.
    progress: BTreeMap<(Key, u64), &'a str>,
    cleared_vote: Option<&'a str>,
    truncation: Option<&'a str>,
    /// The first position of the log that may have changed.
    first_position: Option<i64>,
    /// The site, term, vote and log of the last save.
    saved: Option<(&'a str, i64, Option<u64>, Bounds)>,
    deliveries: Vec<&'a Item>,
}

impl<'a> Writes<'a> {
    fn site(&self, key: Key) -> Option<&'a str> {
        self.sites[key as usize]
    }
}

struct Shadow<'a> {
    peer: &'a Peer,
    peers: &'a [Peer],
    calls: &'a Calls,
    layout: &'a Layout,
    /// The number of steps that set the state up.
    startup: usize,
    /// Whether no recorded lock orders its steps.
    has_loop: bool,
    fields: Fields,
    writes: Writes<'a>,
    state: State,
    /// Of the events of the current batch.
    actor: Actor,
    events: Vec<Event>,
}

impl<'a> Shadow<'a> {
    fn new(peer: &'a Peer, peers: &'a [Peer], calls: &'a Calls, layout: &'a Layout) -> Shadow<'a> {
        let startup = layout::startup(peer, calls);
        let is_unordered = |step: &Step| step.handler.is_some() || step.begin.lock.is_none() && changes(step);
        let has_loop = peer.steps.all[startup..].iter().any(is_unordered);
        let (fields, writes, state, actor, events) = Default::default();
        Shadow { peer, peers, calls, layout, startup, has_loop, fields, writes, state, actor, events }
    }

    fn emit(&mut self, kind: &'static str, site: &str, fields: Vec<Field>) {
        let term = (kind == "term").then_some(self.state.term.max(0) as u64);
        self.events.push(Event { term, ..self.actor.event(kind, site, fields) });
    }

    /// Records a write that does its harm later. The analyzer blames it for the findings that follow.
    fn emit_origin(&mut self, site: &str, message: String, fields: Vec<Field>) {
        self.emit("log", site, [vec![("msg", message.into()), ("topic", "state".into())], fields].concat());
    }

    fn add_step(&mut self, position: usize) {
        let step = &self.peer.steps.all[position];
        self.actor = Actor { task: step.handler.unwrap_or(step.begin.task), ..step.begin };
        // The loop takes one event at a time, which a trace expresses as a lock.
        let lock = ("lock", Value::U64(FIRST_LOOP + step.begin.peer as u64));
        if self.has_loop && position == 0 {
            self.emit("lock.new", "", vec![lock.clone(), ("name", "event loop".into())]);
        }
        let hold = || vec![lock.clone(), ("seq", (position as u64 + 1).into()), ("scheduler", true.into())];
        let is_turn = self.has_loop && (step.handler.is_some() || changes(step));
        if is_turn {
            self.emit("lock.acquire", "", hold());
        }
        for batch in &step.batches {
            self.read(batch);
            if position >= self.startup {
                self.record(step);
            }
        }
        if step.batches.is_empty() && position >= self.startup {
            self.record_repeated_grant();
        }
        if position + 1 == self.startup {
            self.record_start();
        }
        if is_turn {
            self.emit("lock.release", "", hold());
        }
    }

    fn vote(&self) -> Option<u64> {
        u64::try_from(self.fields.get(Key::Vote)).ok().filter(|vote| *vote < self.peer.members)
    }

    fn read(&mut self, batch: &'a Batch) {
        self.actor.ts = batch.ts;
        for item in &batch.items {
            match (item.kind, &item.numbers[..]) {
                (Kind::Set, [key, values @ ..])
                    if let Some(&key @ (Key::Next | Key::Match)) = Key::ALL.get(*key as usize) =>
                {
                    let changed = (0..).zip(values).filter(|(of, value)| self.fields.of(key, *of) != Some(**value));
                    self.writes.progress.extend(changed.map(|(of, _)| ((key, of), item.site.as_str())));
                }
                (Kind::Log, [kept, ..]) => {
                    self.writes.first_position = Some(self.writes.first_position.unwrap_or(*kept).min(*kept));
                    if *kept < self.fields.log.len() as i64 {
                        self.writes.truncation.get_or_insert(&item.site);
                    }
                }
                (Kind::Persist, _) => {
                    let (term, bounds) = (self.fields.get(Key::Term), self.layout.bounds(&self.fields));
                    self.writes.saved = Some((&item.site, term, self.vote(), bounds));
                }
                (Kind::Apply | Kind::Snapshot, _) => self.writes.deliveries.push(item),
                _ => {}
            }
            let Some(key) = self.fields.update(item) else { continue };
            self.writes.sites[key as usize] = Some(&item.site);
            if key == Key::Vote && self.vote().is_none() {
                self.writes.cleared_vote = Some(&item.site);
            }
        }
    }

    fn record_start(&mut self) {
        let (mut writes, is_restored) = (std::mem::take(&mut self.writes), self.peer.incarnation > 0);
        // What still has its value from the constructor is missing in the code that has restored the term.
        let mut items = self.peer.steps.all.iter().flat_map(|step| &step.batches).flat_map(|batch| &batch.items);
        let constructor = items.find(|item| item.kind == Kind::Set).map(|item| item.site.as_str());
        let restore = writes.site(Key::Term);
        writes.sites.iter_mut().filter(|site| **site == constructor).for_each(|site| *site = restore);
        let site = |key| writes.site(key).unwrap_or_default();
        let restored = || Vec::from_iter(is_restored.then(|| ("restored", true.into())));
        self.state.term = self.fields.get(Key::Term);
        self.emit("term", site(Key::Term), restored());
        if is_restored && self.layout.has(Key::Vote) && self.state.term > 0 {
            self.state.vote = self.vote().map(|vote| (vote, self.state.term));
            self.emit("vote", site(Key::Vote), [vec![("for", vote_value(self.vote()))], restored()].concat());
        }
        if self.layout.has(Key::Log) {
            self.record_initial_log(&writes, is_restored);
        }
        if self.layout.has(Key::Role) {
            self.emit("role", site(Key::Role), vec![("role", "follower".into())]);
        }
        self.record_deliveries(&writes);
    }

    fn record(&mut self, step: &Step) {
        let writes = std::mem::take(&mut self.writes);
        let (request, user) = (self.calls.handled_by(self.actor.task), Actor { ts: self.actor.ts, ..step.begin });
        let earlier = self.events.len();
        self.record_election(&writes, request, user);
        let is_recorded = self.events.len() > earlier;
        // A vote that has changed since the save must follow it, or the save would seem to drop it.
        let has_changed_since_save = writes.saved.as_ref().is_some_and(|(_, _, saved, _)| *saved != self.vote());
        let unsaved_vote = self.events.pop_if(|event| is_recorded && has_changed_since_save && event.kind == "vote");
        let has_log = self.layout.has(Key::Log);
        if has_log {
            self.record_log(&writes);
        }
        if let Some((site, term, vote, bounds)) = writes.saved {
            let mut fields = vec![("durable_term", term.into())];
            fields.extend(self.layout.has(Key::Vote).then(|| ("vote", vote_value(vote))));
            // The log and its offset change in separate statements.
            let last = if bounds.base == self.state.base { bounds.last } else { self.last() };
            fields.extend(has_log.then(|| ("last_index", last.into())));
            self.emit("persist", site, fields);
        }
        self.events.extend(unsaved_vote);
        if has_log {
            self.record_progress(&writes, request.is_none().then_some(user));
            self.record_indexes(&writes);
        }
        self.record_deliveries(&writes);
    }

    fn use_reply(&mut self, reply: Option<&Call>, site: &str, purpose: &'static str) {
        if let Some(call) = reply {
            self.emit("reply.used", site, vec![("rpc", call.id.into()), ("purpose", purpose.into())]);
        }
    }

    /// Whether `call` asks for, or is granted, the vote that this peer has now.
    fn shows_vote(&self, call: &Call) -> bool {
        let is_own = call.sent.peer == self.actor.peer;
        let is_granted = call.replied.is_some_and(|it| it.peer == self.actor.peer) && call.is_granted();
        let is_for_it = Some(self.peers[call.sent.peer].position) == self.vote()
            && call.argument("msg_term") == Some(self.fields.get(Key::Term));
        call.purpose == Purpose::Vote && !call.method.contains("Pre") && (is_own || is_granted) && is_for_it
    }

    /// Whether this peer gets `call` later, and has a step for it that can record the vote.
    ///
    /// Without such a step, the grant would seem not to be stored at all.
    fn has_later_step(&self, call: &Call) -> bool {
        let is_later = |received: &Actor| received.peer == self.actor.peer && received.ts > self.actor.ts;
        let Some(handler) = call.received.filter(is_later) else { return false };
        self.peer.steps.all.iter().any(|step| step.handler.unwrap_or(step.begin.task) == handler.task)
    }

    /// Records a vote that is left from an earlier term, if the current handler grants it again.
    fn record_repeated_grant(&mut self) {
        let calls = self.calls;
        let Some(request) = calls.handled_by(self.actor.task).filter(|call| self.shows_vote(call)) else { return };
        let vote = self.vote();
        let new = vote.map(|vote| (vote, self.state.term));
        if self.layout.has(Key::Vote) && self.state.vote != new {
            self.state.vote = new;
            self.emit("vote", request.reply_site(), vec![("for", vote_value(vote))]);
        }
    }

    fn record_election(&mut self, writes: &Writes<'_>, request: Option<&Call>, user: Actor) {
        let (term, vote) = (self.fields.get(Key::Term), self.vote());
        let is_new_term = std::mem::replace(&mut self.state.term, term) != term;
        let term_site = writes.site(Key::Term).unwrap_or_default();
        if is_new_term {
            self.emit("term", term_site, Vec::new());
        }
        // A vote that is left from an earlier term counts only if a message shows that it was cast again.
        let is_cast_now = |call: &Call| self.shows_vote(call) && !self.has_later_step(call);
        let keeps_vote = is_new_term && vote.is_some() && self.calls.all.iter().any(is_cast_now);
        let is_granted_again = request.is_some_and(|call| self.shows_vote(call));
        let casts = writes.site(Key::Vote).is_some() || keeps_vote || is_granted_again;
        let role = match self.layout.role(&self.fields) {
            role::NOT_LEADER if request.is_none() && casts && vote == Some(self.peer.position) => role::CANDIDATE,
            role::NOT_LEADER if request.is_none() && !is_new_term && self.state.role == role::CANDIDATE => {
                role::CANDIDATE
            }
            known @ (role::CANDIDATE | role::LEADER) => known,
            _ => role::FOLLOWER,
        };
        // A peer can vote for itself and win in one step. That vote is part of its majority.
        let vote_comes_first = role == role::LEADER && vote == Some(self.peer.position);
        if casts && vote_comes_first {
            self.record_vote(writes, request, role);
        }
        let is_new_role = std::mem::replace(&mut self.state.role, role) != role;
        if self.layout.has(Key::Role) && (is_new_role || is_new_term && role == role::CANDIDATE) {
            let site = writes.site(Key::Role).unwrap_or(term_site);
            self.state.is_newly_elected = role == role::LEADER;
            if role == role::LEADER {
                self.use_reply(self.calls.reply_for(user, Call::is_granted), site, "become leader");
            }
            self.emit("role", site, vec![("role", ["follower", "candidate", "leader"][role as usize].into())]);
        }
        if casts && !vote_comes_first {
            self.record_vote(writes, request, role);
        }
    }

    /// `role` is the one in which the peer ends its step.
    fn record_vote(&mut self, writes: &Writes<'_>, request: Option<&Call>, role: i64) {
        let (term, vote) = (self.state.term, self.vote());
        let new = vote.map(|vote| (vote, term));
        if self.layout.has(Key::Vote) && self.state.vote != new {
            let old = std::mem::replace(&mut self.state.vote, new);
            if let Some(site) = writes.cleared_vote.filter(|_| old.is_some_and(|(_, cast_in)| cast_in == term)) {
                self.emit("vote", site, vec![("for", Value::Null)]);
            }
            if vote.is_some() {
                // To grant the same vote again changes no field, so only the reply has a line.
                let written = writes.site(Key::Vote).or(writes.site(Key::Term));
                let site = written.or(request.map(Call::reply_site)).unwrap_or_default();
                // A solution that stores the term of its vote never clears it, and may write it again with a new term.
                let campaigns = vote == Some(self.peer.position) && role != role::FOLLOWER;
                let is_unchanged = old.map(|(before, _)| before) == vote && writes.cleared_vote.is_none();
                let is_doubtful = is_unchanged && writes.site(Key::Vote).is_some() && !campaigns;
                let mut fields = vec![("for", vote_value(vote))];
                fields.extend(is_doubtful.then(|| ("unchanged", true.into())));
                self.emit("vote", site, fields);
            }
        }
    }

    /// `user` is `None` in a handler, which acts on no reply.
    fn record_progress(&mut self, writes: &Writes<'_>, user: Option<Actor>) {
        // A new leader may reset its indexes in a later step.
        if self.state.role != role::LEADER || writes.progress.is_empty() {
            return;
        }
        let is_first = std::mem::take(&mut self.state.is_newly_elected);
        for follower in (0..self.peer.members).filter(|follower| *follower != self.peer.position) {
            let read = |key| self.fields.of(key, follower).filter(|index| self.layout.has(key) && *index >= 0);
            let (next, matched) = (read(Key::Next), read(Key::Match).map(|index| self.layout.index(Key::Match, index)));
            let [next_site, match_site] =
                [Key::Next, Key::Match].map(|key| writes.progress.get(&(key, follower)).copied());
            let old = self.state.progress.insert(follower, [next, matched]).filter(|_| !is_first);
            let Some(site) = match_site.or(next_site).filter(|_| old != Some([next, matched])) else { continue };
            let is_takeover = writes.site(Key::Role).is_some();
            let fits = |call: &Call| call.to == Some(follower) && call.purpose != Purpose::Vote;
            let is_single = writes.progress.keys().all(|(_, of)| [follower, self.peer.position].contains(of));
            let reply = user.filter(|_| is_single && !is_takeover).and_then(|user| self.calls.reply_for(user, fits));
            // A leader may raise `nextIndex` when it sends.
            let is_ahead = match_site.is_none() && old.is_some_and(|[before, _]| next > before);
            self.use_reply(reply.filter(|_| !is_ahead), site, "update nextIndex and matchIndex");
            // Some solutions start `matchIndex` at what is committed, which claims no acknowledgement.
            let is_floor = |index: &i64| reply.is_none() && (1..=self.state.commit).contains(index) && !is_single;
            let matched = matched.filter(|index| (match_site.is_some() || is_takeover) && !is_floor(index));
            let indexes =
                [("next", next), ("match", matched)].into_iter().filter_map(|(name, it)| Some((name, it?.into())));
            let fields = Vec::from_iter([("of", follower.into())].into_iter().chain(indexes));
            if fields.len() > 1 {
                self.emit("progress", site, fields);
            }
        }
    }
}

fn changes(step: &Step) -> bool {
    step.batches.iter().flat_map(|batch| &batch.items).any(|item| matches!(item.kind, Kind::Set | Kind::Log))
}

fn vote_value(vote: Option<u64>) -> Value {
    vote.map_or(Value::Null, Value::U64)
}
