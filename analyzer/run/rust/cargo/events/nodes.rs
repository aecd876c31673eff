//! Turns the records of a scenario with nodes into events, and gives each task the node that it runs on.

use std::borrow::Cow;
use std::collections::BTreeMap;

use peerscope_format::vocabulary;
use peerscope_format::wire::Context;
use rustc_hash::FxHashMap;

use super::{Translator, some};
use crate::rust::cargo::event::{Event, Field};
use crate::rust::cargo::protocol::{AT_LINE, Kind, Origin, SEPARATOR, TASK, Transport};
use crate::rust::cargo::value::{Value, intern};
use crate::rust::lab::translate::Abort;

/// A node from one start to the next crash. Machines are numbered from 1.
struct Machine {
    context: Context,
    killed_at: Option<u64>,
}

#[derive(Default)]
pub(in crate::rust::cargo) struct Nodes {
    pub(in crate::rust::cargo) exist: bool,
    machines: Vec<Machine>,
    /// The machine of each thread, and of each task that the program has recorded itself.
    threads: FxHashMap<u32, usize>,
    recorded: FxHashMap<u64, usize>,
    /// The machine of each thread and async task that has begun and not ended.
    running: BTreeMap<u32, usize>,
    /// When the scenario has passed or failed.
    ended_at: Option<u64>,
}

impl Nodes {
    pub(super) fn machine(&self, thread: u32) -> usize {
        self.threads.get(&thread).copied().unwrap_or(0)
    }

    /// The context of each [`Event::peer`].
    pub(in crate::rust::cargo) fn contexts(&self) -> Vec<Context> {
        [Context::default()].into_iter().chain(self.machines.iter().map(|it| it.context.clone())).collect()
    }

    /// Moves an event that the program has recorded to its node. Returns `None` if it is to be left out.
    pub(in crate::rust::cargo) fn adopt(
        &self,
        own: Context,
        ts: u64,
        kind: Option<vocabulary::Kind>,
    ) -> Option<Context> {
        use vocabulary::Kind::{PeerStart, PeerStop, ProcessEnd};
        let is_after = |end: Option<u64>| end.is_some_and(|end| end < ts) && kind != Some(ProcessEnd);
        let number = if let Some(peerscope_format::value::Value::U64(task)) = &own.task {
            self.recorded.get(task)
        } else {
            None
        };
        match number.and_then(|number| self.machines.get(number.checked_sub(1)?)) {
            _ if is_after(self.ended_at) => None,
            Some(machine) if is_after(machine.killed_at) || matches!(kind, Some(PeerStart | PeerStop)) => None,
            Some(machine) => Some(Context { test: own.test, task: own.task, ..machine.context.clone() }),
            None => Some(own),
        }
    }
}

impl Translator<'_> {
    /// Returns whether the record needs no other translation.
    pub(super) fn add_of_nodes(&mut self) -> bool {
        let (record, [a, b, c]) = (self.record, self.record.values);
        self.nodes.exist |= record.kind == Kind::Event;
        if !self.nodes.exist {
            return false;
        } else if self.nodes.ended_at.is_some() {
            // Clients may still wait for an answer.
            return !self.me().is_leader;
        }
        let machine = self.nodes.machine(record.thread);
        self.nodes
            .recorded
            .extend(record.tasks.into_iter().filter(|task| *task != 0).map(|task| (task.into(), machine)));
        match record.kind {
            Kind::Spawn => _ = self.nodes.threads.insert(a as u32, b as usize),
            Kind::Begin => _ = self.nodes.running.insert(record.thread, machine),
            Kind::TaskSpawn => _ = self.nodes.running.insert(a as u32, machine),
            Kind::End => _ = self.nodes.running.remove(&record.thread),
            Kind::TaskEnd if record.task & TASK != 0 => _ = self.nodes.running.remove(&record.task),
            Kind::Boot => {
                let context = Context { peer: Some(b.into()), incarnation: Some(c.into()), ..Context::default() };
                self.nodes.machines.push(Machine { context, killed_at: None });
            }
            Kind::Kill => self.kill(a as usize),
            Kind::Event => _ = self.add_event(a as usize, b as usize),
            Kind::Send => self
                .emit("msg.send", [("msg", some(a)), ("method", method(c)), ("to", some(b)), ("bytes", some(c >> 8))]),
            Kind::Receive => self.emit("msg.recv", [("msg", some(a)), ("method", method(c)), ("from", some(b))]),
            _ => {}
        }
        // The scenario has its own events for panics.
        record.kind == Kind::Panic
    }

    /// Ends the tasks of a machine, or for 0 those of the clients.
    fn kill(&mut self, peer: usize) {
        let ts = self.record.stamp;
        self.nodes.machines.get_mut(peer.wrapping_sub(1)).into_iter().for_each(|it| it.killed_at = Some(ts));
        for (key, _) in self.nodes.running.extract_if(.., |_, machine| *machine == peer) {
            let thread = self.threads.entry(key).or_default();
            (thread.wait, thread.polls.lock) = (None, None);
            self.holds.retain(|(_, holder), _| *holder != key);
            self.events
                .push(Event { peer, ..Event::new(ts, Some(thread.id), "task.end", vec![("how", "killed".into())]) });
        }
    }

    fn add_event(&mut self, length: usize, peer: usize) -> Option<()> {
        let (text, ts) = (std::mem::take(&mut self.text), self.record.stamp);
        let mut parts = text.get(..length)?.split(|byte| *byte == SEPARATOR).map(String::from_utf8_lossy);
        let kind = vocabulary::Kind::from_name(&parts.next()?)?;
        let field = || Some((intern(&parts.next()?), self.value(&parts.next()?)?));
        let mut fields: Vec<Field> = std::iter::from_fn(field).collect();
        let src = self.symbols.src(self.record.origin).map(Cow::Borrowed);
        let src =
            if let Some((_, Value::Text(own))) = fields.pop_if(|(name, _)| *name == "src") { Some(own) } else { src };
        if kind == vocabulary::Kind::TestEnd {
            self.nodes.ended_at = Some(ts);
            match fields.pop() {
                Some(("why", Value::Text(why))) => {
                    self.lab.abort = Some(Abort { ts, why: why.into(), src: src.map(String::from), facts: fields })
                }
                _ => self.kill(0),
            }
        } else {
            fields.extend(src.map(|src| ("src", Value::Text(src))));
            let task = Some(self.task());
            self.events.push(Event { peer, ..Event::new(ts, task, kind.name(), fields) });
        }
        Some(())
    }

    fn value(&self, text: &str) -> Option<Value> {
        let line = |address: &str| {
            let src = self.symbols.src(Origin { caller: address.parse().ok()?, ..Origin::default() })?;
            Some(format!(" at {src}"))
        };
        match text.split_at_checked(1)? {
            ("n", number) => number.parse().ok().map(Value::U64),
            ("m", text) => Some(Value::Map(vec![("message", Value::text(text))])),
            ("l", numbers) => Some(Value::List(numbers.split(' ').flat_map(str::parse).map(Value::U64).collect())),
            ("b", truth) => truth.parse().ok().map(Value::Bool),
            ("o", _) => Some(Value::Null),
            ("w", words) => Some(Value::List(words.split(' ').map(word_or_null).collect())),
            (_, text) => {
                let parts = text.split(AT_LINE).enumerate();
                some(String::from_iter(
                    parts.filter_map(|(at, part)| if at % 2 == 0 { Some(part.into()) } else { line(part) }),
                ))
            }
        }
    }
}

fn word_or_null(word: &str) -> Value {
    if word.is_empty() { Value::Null } else { Value::text(word) }
}

fn method(value: u64) -> Option<Value> {
    some(match Transport::from_number(value & 0xff)? {
        Transport::Tcp => "TCP",
        Transport::Udp => "UDP",
        Transport::Grpc => "gRPC",
    })
}
