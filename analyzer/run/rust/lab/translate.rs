//! Turns the notes of an edited Rust lab into events about its peers, messages, faults and Raft state.
//!
//! The state is interpreted only at the end, when the whole run can show how the solution numbers its log.

mod calls;
mod fields;
mod layout;
mod links;
mod service;
mod shadow;
mod starts;
mod steps;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use peerscope_detect::recorded;
use peerscope_format::wire::Context;
use rustc_hash::FxHashMap;

use self::calls::Calls;
use self::layout::Layout;
use self::links::Links;
use self::service::Service;
use self::starts::Starts;
use self::steps::{Item, Steps};
use crate::rust::cargo::event::{Event, Field, warning};
use crate::rust::cargo::value::{Value, intern};
use crate::rust::lab::rewrite::protocol::{ITEM_SEPARATOR, Key, Kind, Note, snapshot};
use crate::simulation::compare::PRINTED_TOPIC;

/// Who does something, and when.
#[derive(Clone, Copy, Default)]
pub(in crate::rust) struct Actor {
    pub(in crate::rust) ts: u64,
    pub(in crate::rust) task: u64,
    /// The number of a start of a peer, or 0.
    pub(in crate::rust) peer: usize,
    /// A lock that its thread holds.
    pub(in crate::rust) lock: Option<u64>,
}

impl Actor {
    /// `site` may be empty.
    fn event(self, kind: &'static str, site: &str, mut fields: Vec<Field>) -> Event {
        let mut lines = site.split(ITEM_SEPARATOR).filter(|line| !line.is_empty()).map(intern).map(Value::from);
        if let Some(src) = lines.next() {
            fields.push(("src", src));
            let via = Vec::from_iter(lines);
            if !via.is_empty() {
                fields.push(("via", Value::List(via)));
            }
        }
        Event { peer: self.peer, ..Event::new(self.ts, Some(self.task), kind, fields) }
    }
}

/// One incarnation of a peer.
#[derive(Default)]
struct Peer {
    server: String,
    position: u64,
    members: u64,
    /// The position of its list of members among all such lists.
    cluster: usize,
    incarnation: u64,
    start: Actor,
    site: String,
    is_stopped: bool,
    steps: Steps,
    /// The time and the value of each write of its term.
    terms: Vec<(u64, i64)>,
}

impl Peer {
    /// Unlike the events, this includes the middle of a step.
    fn term_at(&self, ts: u64) -> Option<u64> {
        let earlier = &self.terms[..self.terms.partition_point(|(written, _)| *written <= ts)];
        u64::try_from(earlier.last()?.1).ok()
    }
}

fn is_printed(event: &Event) -> bool {
    event.kind == "log" && event.fields.contains(&("topic", PRINTED_TOPIC.into()))
}

/// A failure that the test's own thread does not see. The trace ends there.
pub(in crate::rust) struct Abort {
    pub(in crate::rust) ts: u64,
    pub(in crate::rust) why: String,
    pub(in crate::rust) src: Option<String>,
    /// The fields that name the kind of the failure, if one of our checks has failed.
    pub(in crate::rust) facts: Vec<Field>,
}

pub(in crate::rust) struct Lab {
    events: Vec<Event>,
    /// The first stands for no peer.
    peers: Vec<Peer>,
    clusters: Vec<Vec<String>>,
    /// The peer and the async task for which each thread runs.
    running: FxHashMap<u32, (usize, Option<u64>)>,
    /// The IDs of async tasks follow this one.
    last_thread: u64,
    /// The peer of each async task that has begun.
    tasks: FxHashMap<u64, usize>,
    /// How those end that have panicked.
    pub(in crate::rust) panics: FxHashMap<u64, String>,
    calls: Calls,
    links: Links,
    starts: Starts,
    service: Service,
    /// The indexes at which services have taken snapshots.
    snapshots: BTreeSet<i64>,
    pub(in crate::rust) abort: Option<Abort>,
}

impl Lab {
    pub(in crate::rust) fn new(last_thread: u64) -> Lab {
        let (events, clusters, running, tasks, panics, calls, links, snapshots, abort) = Default::default();
        let (starts, service) = Default::default();
        let peers = vec![Peer { is_stopped: true, ..Peer::default() }];
        Lab {
            events,
            peers,
            clusters,
            running,
            last_thread,
            tasks,
            panics,
            calls,
            links,
            starts,
            service,
            snapshots,
            abort,
        }
    }

    pub(in crate::rust) fn has_peers(&self) -> bool {
        self.peers.len() > 1
    }

    /// The peer and the async task for which `thread` runs.
    pub(in crate::rust) fn running(&self, thread: u32) -> (usize, Option<u64>) {
        self.running.get(&thread).copied().unwrap_or_default()
    }

    pub(in crate::rust) fn has_crashed(&self, thread: u32) -> bool {
        matches!(self.running(thread), (peer @ 1.., _) if self.peers[peer].is_stopped)
    }

    pub(in crate::rust) fn waits(&mut self, actor: Actor) {
        self.peers[actor.peer].steps.end(actor.task);
        self.calls.end_turn(actor.task);
    }

    pub(in crate::rust) fn releases(&mut self, actor: Actor, lock: u64) {
        self.peers[actor.peer].steps.release(actor.task, lock);
        self.calls.take_back(actor.task);
    }

    /// Marks the rest of each peer's life as unknown.
    pub(in crate::rust) fn overflows(&mut self, actor: Actor) {
        self.events.push(warning(actor.ts, "the end of a run that has too many events"));
        for (peer, life) in self.peers.iter_mut().enumerate().filter(|(_, life)| !life.is_stopped) {
            life.steps.abandon();
            self.events.push(Actor { peer, ..actor }.event("lost", "", vec![("why", "too many events".into())]));
        }
    }

    pub(in crate::rust) fn add(&mut self, thread: u32, actor: Actor, note: &Note) {
        let (first, site) = (note.number(0), note.text(0));
        let mut emit = |kind, site, fields| self.events.push(actor.event(kind, site, fields));
        match note.kind {
            Kind::Enter => self.enter(thread, actor, first as usize, note.number(1) as u64),
            Kind::Spawn => {
                let child = self.last_thread + first as u64;
                emit("task.spawn", site, vec![("child", child.into()), ("daemon", true.into())]);
                self.calls.spawn(actor.task, child);
                self.peers[actor.peer].steps.expose(actor);
            }
            Kind::End => {
                let task = self.last_thread + first as u64;
                // The network drops a handler whose link is cut.
                let is_cancelled = self.calls.handled_by(task).is_some_and(|call| call.replied.is_none());
                let without_panic = if is_cancelled { "cancelled" } else { "ok" };
                let how = self.panics.remove(&task).map_or(without_panic.into(), Value::from);
                let end = |peer| Actor { task, peer, ..actor }.event("task.end", "", vec![("how", how)]);
                self.events.extend(self.tasks.remove(&task).map(end));
            }
            Kind::Start => self.start(actor, note),
            Kind::Stop if let Some(peer) = self.peers.get_mut(first as usize) => {
                peer.is_stopped = true;
                peer.steps.cut();
                self.links.stop(actor, peer);
                let own = Actor { peer: first as usize, ..actor };
                self.events.push(own.event("peer.stop", "", vec![("how", "crashed".into())]));
            }
            Kind::Link if let Some(peer) = self.peers.get_mut(first as usize).filter(|it| !it.is_stopped) => {
                peer.members = peer.members.max(note.number(1) as u64 + 1);
                self.links.set(actor, [peer.position, note.number(1) as u64], note.number(2) == 1);
            }
            Kind::Stop | Kind::Link => {}
            Kind::Fault => {
                let named = note.texts().skip(1).map(|server| self.peers.iter().rfind(|peer| peer.server == server));
                // The link of a client is no fault of a peer.
                if let Some(peers) = named.collect::<Option<Vec<_>>>() {
                    self.links.fault(actor, site, first == 1, &peers);
                }
            }
            Kind::Send | Kind::Receive | Kind::Reply | Kind::Return => {
                self.peers[actor.peer].steps.expose(actor);
                self.calls.add(actor, note, &self.peers);
            }
            Kind::MakeReply => {
                if let Some(handler) = self.calls.make_reply(actor, site, note.text(1)) {
                    self.peers[actor.peer].steps.serve(actor, handler);
                }
            }
            Kind::PassOn => {
                if self.calls.pass_on(actor, note.text(0)) {
                    self.peers[actor.peer].steps.expose(actor);
                }
            }
            Kind::Submit | Kind::MakeIndex => self.starts.add(actor, note),
            // Nobody hears from a peer that has crashed, although its threads go on.
            Kind::Accept | Kind::Table | Kind::Take | Kind::Function | Kind::Write | Kind::Done
                if actor.peer != 0 && self.peers[actor.peer].is_stopped => {}
            Kind::Accept => {
                self.starts.add(actor, note);
                let is_of_service = actor.peer != 0 && !note.text(1).is_empty();
                if is_of_service {
                    self.service.submit(actor, self.calls.submitter(actor, note.text(2)), note);
                }
            }
            Kind::Table | Kind::Take | Kind::Function | Kind::Write | Kind::Done => self.service.add(actor, note),
            Kind::NextStep => self.waits(actor),
            Kind::Snapshot if note.number(1) == snapshot::TAKEN => _ = self.snapshots.insert(first),
            Kind::Set | Kind::Log | Kind::Load | Kind::Persist | Kind::Apply | Kind::Snapshot => {
                let peer = &mut self.peers[actor.peer];
                if !peer.is_stopped {
                    if note.kind == Kind::Set && first == Key::Term as i64 {
                        peer.terms.push((actor.ts, note.number(1)));
                    }
                    peer.steps.add(actor, Item { kind: note.kind, numbers: note.numbers.clone(), site: site.into() });
                    if self.calls.delay_reply(actor, note.kind) {
                        peer.steps.expose(actor);
                    }
                }
            }
            Kind::Operation => {
                self.service.add_operation(note);
                let fields = ["op", "key", "args"].into_iter().zip(note.texts().skip(1).map(Value::text));
                let client = [("client", actor.task.into()), ("model", "kv".into())];
                emit("op.call", site, client.into_iter().chain(fields).collect());
            }
            Kind::Result => {
                self.service.add_operation(note);
                let result = (first == 1).then(|| ("result", Value::text(note.text(0))));
                let client = [("client", actor.task.into()), ("outcome", "ok".into())];
                emit("op.return", "", client.into_iter().chain(result).collect());
            }
            Kind::Phase => {
                let texts = ["name", "action", recorded::COMMANDS_TO].into_iter().zip(note.texts().map(Value::text));
                let numbers = note.numbers.iter().map(|number| Value::U64(*number as u64));
                emit(
                    "test.phase",
                    "",
                    texts.chain(["who", "amount", "for", "rule"].into_iter().zip(numbers)).collect(),
                );
            }
            Kind::Election => {
                emit("test.phase", "", vec![("name", Value::text(note.text(0))), (recorded::ELECTION, true.into())]);
            }
            Kind::Recovery => {
                emit("test.phase", "", vec![("name", Value::text(note.text(0))), (recorded::RECOVERY, true.into())]);
            }
            Kind::Cause => {
                let mut fields = vec![
                    ("msg", "a check of the scenario fails".into()),
                    ("level", "info".into()),
                    ("topic", recorded::SCENARIO_TOPIC.into()),
                    (recorded::CAUSE, Value::text(note.text(0))),
                ];
                let subject = note.numbers.iter().map(|number| Value::U64(*number as u64));
                fields.extend([recorded::CHECKED_PEER, recorded::CHECKED_INDEX].into_iter().zip(subject));
                emit("log", "", fields);
            }
            Kind::Gap => self.events.push(warning(actor.ts, note.text(0))),
            Kind::Storm => {
                let src = site.split(ITEM_SEPARATOR).next().map(Into::into);
                let facts = vec![(recorded::CAUSE, recorded::TOO_MANY_RPCS.into())];
                self.abort.get_or_insert(Abort { ts: actor.ts, why: note.text(1).into(), src, facts });
            }
        }
    }

    fn enter(&mut self, thread: u32, old: Actor, peer: usize, task: u64) {
        self.waits(old);
        let peer = if peer < self.peers.len() { peer } else { 0 };
        let task = (task != 0).then_some(self.last_thread + task);
        self.running.insert(thread, (peer, task));
        if let Some(task) = task
            && self.tasks.insert(task, peer).is_none()
        {
            self.events.push(Actor { task, peer, ..old }.event("task.begin", "", vec![("daemon", true.into())]));
        }
    }

    fn start(&mut self, actor: Actor, note: &Note) {
        let (server, members) = (note.text(1), Vec::from_iter(note.texts().skip(2).map(String::from)));
        let peer = Peer {
            server: server.into(),
            position: note.number(0) as u64,
            members: members.len() as u64,
            cluster: self.clusters.iter().position(|known| *known == members).unwrap_or(self.clusters.len()),
            incarnation: self.peers.iter().filter(|earlier| earlier.server == server).count() as u64,
            start: Actor { peer: self.peers.len(), ..actor },
            site: note.text(0).into(),
            ..Peer::default()
        };
        self.clusters.extend((peer.cluster == self.clusters.len()).then_some(members));
        self.links.start(actor, &peer);
        self.peers.push(peer);
    }

    /// Adds its events to those of the scheduler, and returns the context of each [`Event::peer`].
    pub(in crate::rust) fn finish(self, events: &mut Vec<Event>) -> Vec<Context> {
        let Lab { events: own, mut peers, calls, links, starts, service, snapshots, clusters, .. } = self;
        if peers.len() == 1 {
            return Vec::new();
        }
        peers.iter_mut().for_each(|peer| peer.steps.cut());
        let cluster = |position: usize| (clusters.len() > 1).then(|| (position as u64).into());
        let of_peer = |peer: &Peer| Context {
            cluster: cluster(peer.cluster),
            peer: Some(peer.position.into()),
            incarnation: Some(peer.incarnation.into()),
            ..Context::default()
        };
        let mut contexts = Vec::from_iter([Context::default()].into_iter().chain(peers[1..].iter().map(of_peer)));
        contexts.extend((0..clusters.len()).map(|it| Context { cluster: cluster(it), ..Context::default() }));
        // A fault belongs to a cluster, and to none of its peers.
        events
            .extend(links.finish().into_iter().map(|(cluster, event)| Event { peer: peers.len() + cluster, ..event }));
        for peer in &peers[1..] {
            let how = if peer.incarnation == 0 { "fresh" } else { "restarted" };
            let members = Value::List((0..peer.members).map(Value::U64).collect());
            events.push(peer.start.event("peer.start", &peer.site, vec![("how", how.into()), ("members", members)]));
        }
        events.extend(own);
        let layout = Layout::verify(&peers, &calls, &snapshots);
        for (kind, text) in &layout.gaps {
            let mut gap = warning(0, text);
            gap.fields.extend(kind.map(|kind| (recorded::GAP, kind.into())));
            events.push(gap);
        }
        calls.write(&peers, &|field| layout.message_field(field), events);
        shadow::write(&peers, &calls, &layout, events);
        service.write(events);
        events.sort_by_key(|event| event.ts);
        let of_starts = starts.check(events);
        if !of_starts.is_empty() {
            events.extend(of_starts);
            events.sort_by_key(|event| event.ts);
        }
        let mut terms = vec![None; contexts.len()];
        for event in events {
            event.term = event.term.or(terms[event.peer]);
            terms[event.peer] = event.term.filter(|_| event.kind != "peer.stop");
            // A line that follows a write of the term has the new one, although the step has not ended.
            if event.term.is_some() && is_printed(event) {
                event.term = peers.get(event.peer).and_then(|peer| peer.term_at(event.ts)).or(event.term);
            }
        }
        contexts
    }
}
