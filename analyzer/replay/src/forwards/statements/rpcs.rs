//! Executes the events between the statements, in order to carry requests and replies from one task to another.

use peerscope_format::vocabulary::Kind as EventKind;
use peerscope_trace::model::{Event, EventId};

use super::Pass;
use crate::forwards::memory::{Id, Node};
use crate::forwards::{Action, Step, events};
use crate::values::links;
use peerscope_report::words::names;

impl<'r> Pass<'r, '_> {
    /// Executes the events until the trace has `count` of them.
    pub(super) fn catch_up(&mut self, count: u32, until: u64) {
        while self.events < count.min(self.trace.len() as u32) && self.now <= until {
            let event = self.trace.event(EventId(self.events));
            self.events += 1;
            self.now = self.now.max(event.ts());
            match event.kind() {
                _ if self.now > until => {}
                Some(EventKind::PeerStart) => {
                    self.incarnations.extend(event.peer().map(|peer| (peer, event.incarnation())));
                }
                Some(EventKind::RpcSend | EventKind::RpcRecv | EventKind::RpcReply | EventKind::RpcReturn) => {
                    self.execute_rpc(event);
                }
                _ => {}
            }
        }
    }

    /// The request and the reply in the call of an RPC that recorded `event`.
    fn arguments(&mut self, event: Event<'r>) -> Option<(Id, Id)> {
        let step = links::step_of(self.log, event)?;
        let call = self.log.statement(step)?.call(&["Call", "Go"])?;
        // `Go` takes a channel after them.
        let mut last = call.parts.iter().rev().skip(usize::from(call.name == "Go"));
        let reply = last.next()?;
        let request = last.next()?;
        Some((self.machine.evaluate(step, request), self.machine.evaluate(step, reply)))
    }

    fn execute_rpc(&mut self, event: Event<'r>) -> Option<()> {
        if !self.machine.memory.has_appeared {
            return None;
        }
        let rpc = names::rpc_of(event)?;
        let task = links::number_of(self.trace, event.task()?)?;
        let (action, message) = match event.kind()? {
            EventKind::RpcSend => {
                let (request, _) = self.arguments(event)?;
                let sent = self.machine.memory.encoded(request);
                self.requests.insert(rpc, sent);
                (Action::Sent, sent)
            }
            EventKind::RpcRecv => {
                let received = self.machine.memory.encoded(*self.requests.get(&rpc)?);
                self.machine.requests.insert(task, received);
                (Action::Received, received)
            }
            EventKind::RpcReply => {
                let sent = self.machine.memory.encoded(self.reply_pointers.remove(&task)?);
                self.replies.insert(rpc, sent);
                (Action::Sent, sent)
            }
            _ if event.field("outcome").is_some_and(|outcome: &str| outcome != "ok") => {
                (Action::Unanswered, *self.requests.get(&rpc)?)
            }
            _ => {
                let received = self.replies.remove(&rpc)?;
                let (_, pointer) = self.arguments(event)?;
                let Node::Pointer { address, of } = self.machine.memory.nodes[pointer] else { return None };
                self.machine.memory.store(address, of, received);
                (Action::Received, received)
            }
        };
        let hit = self.machine.memory.hits(message).into_iter().next()?;
        self.history.steps.push(Step {
            place: Some(hit.path.trim_start_matches(['.', ' ']).to_owned()).filter(|place| !place.is_empty()),
            text: self.machine.memory.text_of(hit.leaf),
            detail: Some(events::message(self.facts, event)),
            ..Step::of(event, action)
        });
        Some(())
    }
}
