//! Collects the RPCs of a lab, and finds the request or reply that a step of a peer belongs to.

use rustc_hash::FxHashMap;

use super::fields::{Names, Purpose};
use super::{Actor, Event, Field, Peer};
use crate::rust::cargo::value::{Value, intern};
use crate::rust::lab::rewrite::protocol::{Kind, Note};

/// A reply that goes through a channel is used within this time, even by a loop that polls.
const HANDOVER_NS: u64 = 15_000_000;
/// The most fields of an event of a call, besides those of its message and `via`.
const OWN_FIELDS: usize = 5;

pub(super) struct Call {
    pub(super) id: u64,
    pub(super) sent: Actor,
    site: String,
    pub(super) method: &'static str,
    pub(super) purpose: Purpose,
    /// The position of the callee, if that is in the caller's cluster or the caller is a client.
    pub(super) to: Option<u64>,
    request: Vec<Field>,
    reply_type: String,
    pub(super) received: Option<Actor>,
    /// The task that has made the reply, and the site.
    maker: Option<(u64, String)>,
    /// When that task has passed the reply to the handler through a channel. From then on, the reply can leave.
    passed: Option<u64>,
    /// Whether a command for Raft has been made from its request.
    is_submitted: bool,
    pub(super) replied: Option<Actor>,
    /// `None` for an error.
    reply: Option<Vec<Field>>,
    returned: Option<(Actor, &'static str)>,
}

impl Call {
    pub(super) fn argument(&self, name: &str) -> Option<i64> {
        self.request.iter().find_map(|field| match field {
            (own, Value::U64(number)) if *own == name => Some(*number as i64),
            _ => None,
        })
    }

    /// Where the reply was made. Empty if that is unknown.
    pub(super) fn reply_site(&self) -> &str {
        self.maker.as_ref().map_or("", |(_, site)| site.as_str())
    }

    pub(super) fn is_accepted(&self) -> bool {
        self.reply.iter().flatten().any(|field| *field == ("success", true.into()))
    }

    pub(super) fn is_granted(&self) -> bool {
        self.reply.iter().flatten().any(|field| *field == ("granted", true.into()))
    }
}

#[derive(Default)]
pub(super) struct Calls {
    /// In the order of their IDs, which begin at 1.
    pub(super) all: Vec<Call>,
    names: Names,
    /// The results of [`method_name`].
    methods: FxHashMap<&'static str, &'static str>,
    /// The position of the call that a task handles, or whose handler has spawned it.
    handled: FxHashMap<u64, usize>,
    /// By peer, the positions of the calls that it is handling.
    open: FxHashMap<usize, Vec<usize>>,
    /// By peer, who has got a reply of Raft, and the position of its call.
    replies: FxHashMap<usize, Vec<(Actor, usize)>>,
    /// By task, the position of the call whose reply it has passed on in its current turn, with no save since.
    passing: FxHashMap<u64, usize>,
}

impl Calls {
    pub(super) fn add(&mut self, actor: Actor, note: &Note, peers: &[Peer]) {
        if note.kind == Kind::Send {
            return self.send(actor, note, peers);
        }
        let position = (note.number(0) as usize).wrapping_sub(1);
        let Some(call) = self.all.get_mut(position) else { return };
        match note.kind {
            Kind::Return if call.sent.peer == 0 || !peers[call.sent.peer].is_stopped => {
                let actor = Actor { peer: call.sent.peer, ..actor };
                if call.purpose != Purpose::Service && note.text(0) == "ok" {
                    self.replies.entry(actor.peer).or_default().push((actor, position));
                }
                call.returned = Some((actor, intern(note.text(0))));
            }
            // Nobody hears from a peer that has crashed, although its threads go on.
            _ if peers[actor.peer].is_stopped => {}
            Kind::Receive => {
                call.received = Some(actor);
                self.handled.insert(actor.task, position);
                self.open.entry(actor.peer).or_default().push(position);
            }
            Kind::Reply => {
                call.replied = Some(actor);
                call.reply = (note.number(1) == 1).then(|| self.names.read(note.text(0), call.purpose, true));
                self.open.entry(actor.peer).or_default().retain(|other| *other != position);
            }
            _ => {}
        }
    }

    fn send(&mut self, actor: Actor, note: &Note, peers: &[Peer]) {
        let mut texts = note.texts();
        let [site, server, method, reply_type, content] = std::array::from_fn(|_| texts.next().unwrap_or_default());
        let caller = &peers[actor.peer];
        let mut method = *self.methods.entry(intern(method)).or_insert_with(|| intern(&method_name(method)));
        let callee = peers.iter().rfind(|peer| peer.server == server);
        let to = callee.filter(|it| it.cluster == caller.cluster).map(|it| it.position).or(server.parse().ok());
        if content.contains("pre_vote: true") {
            method = "PreVote";
        }
        let purpose = match () {
            () if actor.peer == 0 || to.is_none() => Purpose::Service,
            () if method.contains("Vote") => Purpose::Vote,
            () if method.contains("Snap") => Purpose::Snapshot,
            () => Purpose::Replication,
        };
        self.all.push(Call {
            // The requests of a peer that has crashed are left out.
            id: if actor.peer != 0 && caller.is_stopped { 0 } else { self.all.len() as u64 + 1 },
            sent: actor,
            site: site.into(),
            request: self.names.read(content, purpose, false),
            reply_type: reply_type.rsplit(':').next().unwrap_or_default().into(),
            method,
            purpose,
            to,
            received: None,
            maker: None,
            passed: None,
            is_submitted: false,
            replied: None,
            reply: None,
            returned: None,
        });
    }

    pub(super) fn spawn(&mut self, parent: u64, child: u64) {
        self.handled.extend(self.handled.get(&parent).map(|call| (child, *call)));
    }

    /// Gives a reply its site. Returns the task of the handler, if that has left one of Raft's calls to the `actor`.
    pub(super) fn make_reply(&mut self, actor: Actor, site: &str, reply_type: &str) -> Option<u64> {
        self.end_turn(actor.task);
        let open = self.open.get(&actor.peer)?;
        let fits = |position: &&usize| match &self.all[**position].maker {
            Some((maker, _)) if *maker == actor.task && self.all[**position].passed.is_some() => false,
            Some((maker, _)) if reply_type.is_empty() => *maker == actor.task,
            _ => self.all[**position].reply_type == reply_type,
        };
        let own = self.handled.get(&actor.task).filter(|position| open.contains(position));
        // Of two requests that wait for an event loop, it could be either.
        let position = own.or_else(|| match Vec::from_iter(open.iter().filter(fits))[..] {
            [only] => Some(only),
            _ => None,
        });
        let call = &mut self.all[*position?];
        (call.maker, call.passed) = (Some((actor.task, site.into())), None);
        call.received.map(|it| it.task).filter(|task| *task != actor.task && call.purpose != Purpose::Service)
    }

    /// Notes that `actor` sends a value of this type. Returns whether that is a reply that it has made for a handler.
    pub(super) fn pass_on(&mut self, actor: Actor, type_name: &str) -> bool {
        // An event that carries a received reply is of another type.
        let inner = type_name.strip_prefix("core::result::Result<").unwrap_or(type_name);
        let name = inner.split(',').next().and_then(|path| path.rsplit("::").next());
        let fits = |position: &usize| {
            let call = &self.all[*position];
            let is_maker = call.maker.as_ref().is_some_and(|(maker, _)| *maker == actor.task);
            let is_handler = call.received.is_some_and(|it| it.task == actor.task);
            is_maker && !is_handler && call.passed.is_none() && name == Some(&call.reply_type)
        };
        let open = self.open.get(&actor.peer).into_iter().flatten().copied();
        let [position] = Vec::from_iter(open.filter(fits))[..] else { return false };
        self.all[position].passed = Some(actor.ts);
        self.passing.insert(actor.task, position);
        true
    }

    pub(super) fn end_turn(&mut self, task: u64) {
        self.passing.remove(&task);
    }

    /// Notes an item of a step. Returns whether a reply that `actor` has passed on now follows it.
    ///
    /// Nobody sees the state in the middle of a turn, so only a save can come too late.
    pub(super) fn delay_reply(&mut self, actor: Actor, item: Kind) -> bool {
        self.take_back(actor.task);
        match (item, self.passing.get(&actor.task)) {
            (Kind::Persist, _) => self.end_turn(actor.task),
            (Kind::Set | Kind::Log, Some(position)) if let Some(passed) = &mut self.all[*position].passed => {
                *passed = actor.ts + 1;
                return true;
            }
            _ => {}
        }
        false
    }

    /// A handler that goes on to use the state or a lock may save, or wait for a save, before it replies.
    pub(super) fn take_back(&mut self, task: u64) {
        if let Some(call) = self.handled.get(&task).map(|position| &mut self.all[*position])
            && call.received.is_some_and(|it| it.task == task)
        {
            call.passed = None;
        }
    }

    /// The task that stands for the request from which `actor` has made a command with these fields.
    pub(super) fn submitter(&mut self, actor: Actor, content: &str) -> Option<u64> {
        let open = self.open.get(&actor.peer)?;
        if self.handled.get(&actor.task).is_some_and(|position| open.contains(position)) {
            return Some(actor.task);
        }
        // An event loop submits for a handler. The command may name the values differently.
        let command = self.names.read(content, Purpose::Service, false);
        let is_in_command = |(_, value): &Field| command.iter().any(|(_, other)| other == value);
        let fits = |position: &usize| {
            let call = &self.all[*position];
            let is_waiting = call.purpose == Purpose::Service && !call.is_submitted;
            is_waiting && !call.request.is_empty() && call.request.iter().all(is_in_command)
        };
        let fitting = Vec::from_iter(open.iter().copied().filter(fits));
        let oldest = *fitting.first()?;
        // Several can fit if they are attempts of one operation.
        if fitting.iter().any(|other| self.all[*other].request != self.all[oldest].request) {
            return None;
        }
        self.all[oldest].is_submitted = true;
        self.all[oldest].received.map(|it| it.task)
    }

    pub(super) fn handled_by(&self, task: u64) -> Option<&Call> {
        self.all.get(*self.handled.get(&task)?).filter(|call| call.received.is_some_and(|it| it.task == task))
    }

    /// The reply on which `user` acts, among those that `fits` selects.
    ///
    /// Of several, the one of the newest term counts, so that a stale reply is not blamed for the effect of a current one.
    pub(super) fn reply_for(&self, user: Actor, fits: impl Fn(&Call) -> bool) -> Option<&Call> {
        /// The task that has got the reply may wait long for a lock.
        const MAX_LATER_REPLIES: usize = 64;
        let all = self.replies.get(&user.peer)?;
        let earlier = all[..all.partition_point(|(actor, _)| actor.ts < user.ts)].iter().rev().take(MAX_LATER_REPLIES);
        let earlier = earlier.map(|(actor, position)| (actor, &self.all[*position]));
        if let Some((_, own)) = earlier.clone().find(|(actor, _)| actor.task == user.task).filter(|(_, it)| fits(it)) {
            return Some(own);
        }
        let recent = earlier.filter(|(actor, call)| actor.ts + HANDOVER_NS > user.ts && fits(call));
        recent.max_by_key(|(actor, call)| (call.argument("msg_term"), actor.ts)).map(|(_, call)| call)
    }

    pub(super) fn write(&self, peers: &[Peer], rename: &dyn Fn(&Field) -> Field, events: &mut Vec<Event>) {
        for call in self.all.iter().filter(|call| call.id != 0) {
            let from = (call.purpose != Purpose::Service).then_some(peers[call.sent.peer].position);
            let fields =
                |(side, other): (&'static str, Option<u64>), content: &[Field], outcome: Option<&'static str>| {
                    let mut fields = Vec::with_capacity(OWN_FIELDS + content.len());
                    fields.push(("rpc", call.id.into()));
                    fields.push(("method", call.method.into()));
                    fields.extend(other.map(|it| (side, it.into())));
                    fields.extend(outcome.map(|it| ("outcome", it.into())));
                    fields.extend(content.iter().map(rename));
                    fields
                };
            let (site, reply) = (call.maker.as_ref().map_or("", |it| &it.1), call.reply.as_deref().unwrap_or_default());
            events.push(call.sent.event("rpc.send", &call.site, fields(("to", call.to), &call.request, None)));
            events.extend(
                call.received.map(|it| it.event("rpc.recv", site, fields(("from", from), &call.request, None))),
            );
            let error = call.reply.is_none().then_some("error");
            let passed = call.passed.filter(|_| call.reply.is_some()).unwrap_or(u64::MAX);
            let replied = call.replied.map(|it| Actor { ts: it.ts.min(passed), ..it });
            events.extend(replied.map(|it| it.event("rpc.reply", site, fields(("to", from), reply, error))));
            if let Some((actor, outcome)) = call.returned {
                let reply = if outcome == "ok" { reply } else { &[] };
                events.push(actor.event("rpc.return", &call.site, fields(("from", call.to), reply, Some(outcome))));
            }
        }
    }
}

/// Both `raft.request_vote` and `lab::RequestVoteArgs` become `RequestVote`.
fn method_name(method: &str) -> String {
    let name = method.trim_end_matches(['>', ')']).rsplit(['.', ':']).next().unwrap_or_default();
    let words = name.strip_suffix("Args").filter(|stem| !stem.is_empty()).unwrap_or(name).split('_');
    words.flat_map(|word| word.chars().take(1).flat_map(char::to_uppercase).chain(word.chars().skip(1))).collect()
}
