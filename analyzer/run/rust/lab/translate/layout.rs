//! Checks the state mapping against what the peers have sent and applied, and finds how a solution numbers its log.
//!
//! A wrong mapping disagrees nearly always, and a bug only sometimes. What fails is not recorded, and becomes a gap.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use peerscope_detect::recorded::{WRONG_LOG_MAPPING, WRONG_MAPPING};

use super::calls::{Call, Calls};
use super::fields::{self, INDEXES, Purpose};
use super::steps::{Batch, Entry, Fields, Step};
use super::{Field, Peer};
use crate::rust::cargo::value::Value;
use crate::rust::lab::rewrite::protocol::{KEYS, Key, Kind, OFFSETS, role};

/// A solution restores its state within this time, also in an event loop of its own.
const STARTUP_NS: u64 = 1_000_000;

/// A hypothesis about the start of a compacted log.
#[derive(Clone, Copy, Default)]
struct Start {
    /// The field, or the index of the first entry, from which the index of the first slot follows.
    source: Option<Key>,
    shift: i64,
    /// Whether that slot stands for the snapshot.
    has_placeholder: bool,
}

/// The indexes of the first slot, of the snapshot and of the last entry.
#[derive(Clone, Copy, Default)]
pub(super) struct Bounds {
    first: i64,
    pub(super) base: i64,
    pub(super) last: i64,
}

impl Bounds {
    pub(super) fn index(self, position: i64) -> i64 {
        self.first + position
    }

    /// At `base`, this is the placeholder if there is one.
    pub(super) fn entry(self, fields: &Fields, index: i64) -> Option<Entry> {
        fields.log.get(usize::try_from(index - self.first).ok()?).copied()
    }
}

impl Start {
    fn bounds(self, initial: &Fields, now: &Fields) -> Bounds {
        let uncompacted = 1 - initial.log.len() as i64;
        let first = match self.source {
            Some(Key::EntryIndex) => {
                now.log.first().map(|entry| entry.index.min(1 << 48)).filter(|it| *it > uncompacted)
            }
            Some(key) if now.get(key) != initial.get(key) => Some(now.get(key) + self.shift),
            _ => None,
        };
        let base = first.map_or(0, |first| (first - 1 + i64::from(self.has_placeholder)).max(0));
        let first = first.unwrap_or(uncompacted);
        Bounds { first, base, last: base.max(first + now.log.len() as i64 - 1) }
    }
}

#[derive(Clone, Copy, Default)]
struct Tally {
    agree: i64,
    disagree: i64,
}

impl Tally {
    fn add(&mut self, agrees: bool) {
        *if agrees { &mut self.agree } else { &mut self.disagree } += 1;
    }

    fn fails(self) -> bool {
        self.disagree > 3 * self.agree
    }
}

/// How well a hypothesis explains the run.
#[derive(Clone, Copy, Default)]
struct Trial {
    start: Start,
    bounds: Bounds,
    score: i64,
    compactions: Tally,
    applies: Tally,
}

#[derive(Default)]
pub(super) struct Layout {
    /// The fields of a new peer.
    initial: Fields,
    start: Start,
    wrong: BTreeSet<Key>,
    /// Whether the indexes in messages are those of the paper.
    pub(super) has_standard_messages: bool,
    pub(super) has_standard_votes: bool,
    /// What the values of a role mean, if it is a mere number.
    roles: BTreeMap<i64, i64>,
    /// The kind of each gap, if the analyzer decides by it, and its text.
    pub(super) gaps: Vec<(Option<&'static str>, String)>,
}

/// The number of a peer's steps that set up or restore its state.
pub(super) fn startup(peer: &Peer, calls: &Calls) -> usize {
    let is_own = |actor: &super::Actor| actor.peer == peer.start.peer;
    let first = |of: fn(&Call) -> Option<super::Actor>| {
        calls.all.iter().filter_map(of).filter(is_own).map(|actor| actor.ts).min().unwrap_or(u64::MAX)
    };
    let first_message = first(|call| Some(call.sent)).min(first(|call| call.replied));
    let end = first(|call| call.received).min(peer.start.ts + STARTUP_NS);
    let is_startup = |step: &&Step| {
        let mut items = step.batches.iter().flat_map(|batch| &batch.items);
        let campaigns =
            items.clone().any(|it| it.kind == Kind::Set && it.numbers == [Key::Role as i64, role::CANDIDATE]);
        let is_early = step.begin.ts < end && !campaigns;
        step.begin.ts < first_message && (is_early || items.any(|item| item.kind == Kind::Load))
    };
    peer.steps.all.iter().take_while(is_startup).count().max(1).min(peer.steps.all.len())
}

impl Layout {
    /// Converts a field of a message. It loses its standard name if its meaning is not verified.
    pub(super) fn message_field(&self, (name, value): &Field) -> Field {
        match (*name, value) {
            _ if !self.has_standard_messages && INDEXES.contains(name) => (fields::own_name(name), value.clone()),
            ("last_index", _) if !self.has_standard_votes => (fields::own_name(name), value.clone()),
            ("leader_commit", _) if !self.has(Key::Commit) => (fields::own_name(name), value.clone()),
            ("leader_commit", Value::U64(index)) => (*name, self.index(Key::Commit, (*index as i64).max(0)).into()),
            _ => (*name, value.clone()),
        }
    }

    pub(super) fn has(&self, key: Key) -> bool {
        self.initial.has(key) && !self.wrong.contains(&key)
    }

    pub(super) fn role(&self, fields: &Fields) -> i64 {
        let value = fields.get(Key::Role);
        self.roles.get(&value).copied().unwrap_or(value)
    }

    /// Converts the value of a `commitIndex`, `lastApplied` or `matchIndex`. Some are the first index that is left out.
    pub(super) fn index(&self, key: Key, value: i64) -> i64 {
        let initial = self.initial.get(if key == Key::Applied { key } else { Key::Commit });
        (value - i64::from(initial == 1)).max(0)
    }

    pub(super) fn bounds(&self, fields: &Fields) -> Bounds {
        self.start.bounds(&self.initial, fields)
    }

    pub(super) fn verify(peers: &[Peer], calls: &Calls, snapshots: &BTreeSet<i64>) -> Layout {
        let mut layout = Layout { has_standard_messages: true, has_standard_votes: true, ..Layout::default() };
        let Some(first) = peers.iter().find(|peer| !peer.steps.all.is_empty()) else { return layout };
        for batch in first.steps.all[..startup(first, calls)].iter().flat_map(|step| &step.batches) {
            batch.items.iter().for_each(|item| _ = layout.initial.update(item));
        }
        let mut evidence = Evidence::new(&layout.initial, snapshots);
        peers.iter().for_each(|peer| evidence.add_peer(peer, calls, peers));
        let Evidence { trials, keys, messages, votes, numbers, of_followers, .. } = evidence;
        layout.has_standard_votes = !votes.fails();
        for implied in [role::CANDIDATE, role::LEADER] {
            let own = numbers
                .iter()
                .filter(|((role, number), _)| *role == implied && *number != layout.initial.get(Key::Role));
            layout.roles.extend(own.max_by_key(|(_, count)| **count).map(|((role, number), _)| (*number, *role)));
        }
        let mut followers = Tally::default();
        for value in of_followers {
            followers.add(layout.roles.get(&value).copied().unwrap_or(value) != role::LEADER);
        }
        let best = trials.into_iter().min_by_key(|trial| Reverse(trial.score)).unwrap_or_default();
        (layout.start, layout.has_standard_messages) = (best.start, !messages.into_iter().any(Tally::fails));
        let fails = |key: Key| keys[key as usize].fails();
        let log = [Key::Log, Key::Commit, Key::Applied, Key::Next, Key::Match];
        let all = (Some(WRONG_MAPPING), "the Raft state mapping failed verification:");
        let of_log = (Some(WRONG_LOG_MAPPING), "the Raft state mapping failed verification for the log:");
        let has_other_commit = layout.initial.get(Key::Commit) > 1 || fails(Key::Commit);
        let checks: [(bool, &[Key], &str, _, &str); 9] = [
            (fails(Key::Term), Key::ALL, "term", all, "requests carry another term"),
            (
                fails(Key::Role),
                &[Key::Role, Key::Next, Key::Match],
                "role",
                all,
                "peers that are no leaders send entries",
            ),
            (followers.fails(), &[Key::Role, Key::Next, Key::Match], "role", all, "leaders accept another's entries"),
            (
                fails(Key::Vote),
                &[Key::Vote],
                "vote",
                (None, "votes, because"),
                "the mapped field does not hold the candidate's index",
            ),
            (layout.initial.log.len() > 1, &log, "log", of_log, "a new peer has several entries"),
            (
                best.compactions.fails(),
                &log,
                "snapshot_index",
                of_log,
                "no mapped field says where a compacted log begins",
            ),
            (
                best.applies.fails(),
                &log,
                "log",
                of_log,
                "the applied commands differ from the entries at their indexes",
            ),
            (
                has_other_commit,
                &log[1..],
                "commit",
                (None, "commits, because"),
                "the mapped field is not the last committed index",
            ),
            (
                fails(Key::Next),
                &[Key::Next],
                "next_index",
                (None, "nextIndex, because"),
                "some requests do not begin at the last value seen in the mapped field",
            ),
        ];
        for (has_failed, keys, name, (kind, effect), why) in checks {
            if has_failed && layout.has(keys[0]) {
                layout.wrong.extend(keys);
                // The right field fails too, if it changes unseen, or before another task sends the request.
                let condition = if keys[0] == Key::Next { "if that is the wrong field, " } else { "" };
                let remedy = format!("{condition}add `{name} = \"FIELD\"` under [rust] in peerscope.toml");
                layout.gaps.push((kind, format!("{effect} {why}; {remedy}")));
            }
        }
        if !layout.has_standard_votes {
            layout.gaps.push((None, "the last index in requests, because it is not 0 for an empty log".into()));
        }
        if !layout.has_standard_messages {
            layout.wrong.extend([Key::Next, Key::Match]);
            let (kind, effect) = of_log;
            layout.gaps.push((kind, format!("{effect} requests have no `prev_log_index` that counts from 1")));
        }
        layout
    }
}

struct Evidence<'a> {
    initial: &'a Fields,
    snapshots: &'a BTreeSet<i64>,
    /// The more usual ones come first.
    trials: Vec<Trial>,
    keys: [Tally; KEYS],
    /// Of `prevLogIndex`, with an empty log and with entries.
    messages: [Tally; 2],
    /// Of `lastLogIndex`.
    votes: Tally,
    /// How often a role that is a mere number has had each value, by the role that a request implies.
    numbers: BTreeMap<(i64, i64), usize>,
    /// The role of each peer that has accepted a request of its term's leader.
    of_followers: Vec<i64>,
    /// The values that the current peer's term has had so far.
    terms: BTreeSet<i64>,
}

impl<'a> Evidence<'a> {
    fn new(initial: &'a Fields, snapshots: &'a BTreeSet<i64>) -> Evidence<'a> {
        let has_dummy = !initial.log.is_empty();
        let mut starts = Vec::new();
        for key in OFFSETS.into_iter().filter(|key| initial.has(*key)) {
            let mut forms = [has_dummy, !has_dummy].map(|it| [0, 1, 2].map(|shift| (shift, it))).concat();
            // Usually the field grows by the index of the snapshot.
            forms.sort_by_key(|(shift, has_placeholder)| {
                shift + i64::from(*has_placeholder) != 1 - initial.get(key).max(0)
            });
            starts.extend(forms.into_iter().map(|(shift, has_placeholder)| Start {
                source: Some(key),
                shift,
                has_placeholder,
            }));
        }
        starts.push(Start::default());
        starts.extend([has_dummy, !has_dummy].map(|it| Start {
            source: Some(Key::EntryIndex),
            shift: 0,
            has_placeholder: it,
        }));
        let trials = starts.into_iter().map(|start| Trial { start, ..Trial::default() }).collect();
        Evidence {
            initial,
            snapshots,
            trials,
            keys: Default::default(),
            messages: Default::default(),
            votes: Tally::default(),
            numbers: BTreeMap::new(),
            of_followers: Vec::new(),
            terms: BTreeSet::new(),
        }
    }

    fn add_peer(&mut self, peer: &Peer, calls: &Calls, peers: &[Peer]) {
        let time = |call: &Call| match call.replied {
            _ if call.id == 0 || call.purpose == Purpose::Service || call.method.contains("Pre") => None,
            _ if call.sent.peer == peer.start.peer => Some(call.sent.ts),
            Some(replied) if replied.peer == peer.start.peer && (call.is_granted() || call.is_accepted()) => {
                Some(replied.ts)
            }
            _ => None,
        };
        let mut own = Vec::from_iter(calls.all.iter().filter_map(|call| Some((time(call)?, call))));
        own.sort_by_key(|(ts, _)| Reverse(*ts));
        let (mut fields, startup) = (Fields::default(), startup(peer, calls));
        let (mut committed, mut applied) = (0, 0);
        self.terms.clear();
        for (position, step) in peer.steps.all.iter().enumerate() {
            for batch in &step.batches {
                while let Some((_, call)) = own.pop_if(|(ts, _)| *ts < batch.ts) {
                    self.add_call(&fields, call, peer, peers);
                }
                self.add_batch(&mut fields, batch, position < startup);
                self.terms.insert(fields.get(Key::Term));
                committed = fields.get(Key::Commit).max(committed);
                applied = batch.items.iter().rfind(|it| it.kind == Kind::Apply).map_or(applied, |it| it.numbers[0]);
            }
        }
        own.iter().for_each(|(_, call)| self.add_call(&fields, call, peer, peers));
        if applied > 0 {
            self.keys[Key::Commit as usize].add(committed - self.initial.get(Key::Commit).max(0) >= applied);
        }
    }

    /// `fields` are those of `peer`, which sends the request, or grants or accepts it.
    fn add_call(&mut self, fields: &Fields, call: &Call, peer: &Peer, peers: &[Peer]) {
        let mut add = |key: Key, agrees| self.keys[key as usize].add(agrees);
        let is_current = call.argument("msg_term").is_none_or(|term| term == fields.get(Key::Term));
        // A vote that is missing says nothing about the mapping.
        let shows_vote = call.purpose == Purpose::Vote && (call.sent.peer == peer.start.peer || call.is_granted());
        if shows_vote && is_current && fields.get(Key::Vote) != self.initial.get(Key::Vote) {
            add(Key::Vote, fields.get(Key::Vote) == peers[call.sent.peer].position as i64);
        }
        if call.sent.peer != peer.start.peer {
            if call.purpose == Purpose::Replication && is_current {
                self.of_followers.push(fields.get(Key::Role));
            }
            return;
        }
        // A task can send a request long after it was built.
        let is_of_earlier_term = call.argument("msg_term").is_some_and(|term| self.terms.contains(&term));
        add(Key::Term, is_current || is_of_earlier_term);
        if is_current && fields.get(Key::Role) >= role::NUMBERS {
            let implied = if call.purpose == Purpose::Vote { role::CANDIDATE } else { role::LEADER };
            *self.numbers.entry((implied, fields.get(Key::Role))).or_default() += 1;
            add(Key::Role, fields.get(Key::Role) != self.initial.get(Key::Role));
        } else if call.purpose == Purpose::Replication && is_current {
            add(Key::Role, fields.get(Key::Role) == role::LEADER);
        }
        let (previous, count) = (call.argument("prev_index"), call.argument("count").unwrap_or(0));
        if let Some((previous, next)) = previous.zip(call.to.and_then(|to| fields.of(Key::Next, to)))
            && count > 0
        {
            add(Key::Next, [0, count].contains(&(next - 1).wrapping_sub(previous)));
        }
        let is_empty = fields.has(Key::Log)
            && fields.log == self.initial.log
            && fields.get(Key::Commit) == self.initial.get(Key::Commit);
        if let Some(index) = previous.or(call.argument("last_index")).filter(|_| is_empty && peer.incarnation == 0) {
            if previous.is_some() { &mut self.messages[0] } else { &mut self.votes }.add(index == 0);
        }
        let is_whole = self.trials.iter().all(|trial| trial.bounds.base == 0);
        if count > 0 && is_whole && fields.has(Key::Log) {
            let last = fields.log.len() as i64 - self.initial.log.len() as i64;
            self.messages[1].add(previous.is_some_and(|previous| previous <= last - count));
        }
    }

    fn add_batch(&mut self, fields: &mut Fields, batch: &Batch, is_startup: bool) {
        let (old_length, old_last, old_commit) =
            (fields.log.len(), fields.log.last().copied(), fields.get(Key::Commit));
        let changed = Vec::from_iter(batch.items.iter().filter_map(|item| fields.update(item)));
        let moves = changed.iter().any(|key| *key == Key::Log || OFFSETS.contains(key));
        let keeps_end = fields.log.last().copied() == old_last && old_last.is_some_and(|entry| entry.digest > 0);
        for trial in &mut self.trials {
            let (old, new) =
                (trial.bounds, if moves { trial.start.bounds(self.initial, fields) } else { trial.bounds });
            trial.bounds = new;
            if new.base != old.base && !is_startup {
                let fits = new.base > old.base && (new.last == old.last || new.last == new.base);
                // A wrong hypothesis can make a short log look empty.
                let keeps_last = fits && new.last == old.last;
                trial.score +=
                    if fits { 2 } else { -2 } + i64::from(keeps_last) + i64::from(self.snapshots.contains(&new.base));
                trial.compactions.add(fits || self.snapshots.contains(&new.base));
            } else if fields.log.len() < old_length && !is_startup {
                let is_offered = self.snapshots.range(old.base + 1..).next().is_some();
                let is_emptied = new.last == new.base && old_commit > old.base && is_offered;
                if keeps_end || is_emptied {
                    trial.score -= 2;
                    trial.compactions.add(false);
                }
            }
            for apply in batch.items.iter().filter(|it| it.kind == Kind::Apply && it.numbers[0] > new.base) {
                let agrees = new.entry(fields, apply.numbers[0]).is_some_and(|entry| entry.digest == apply.numbers[1]);
                trial.score -= i64::from(!agrees);
                trial.applies.add(agrees);
            }
        }
    }
}
