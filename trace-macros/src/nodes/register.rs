//! The clients that use `delete` and `compare_and_set`. They have a key of their own, which the analyzer checks as a register.

use std::thread;

use super::Node;
use super::clients::{USUAL_CALL, answer_within};
use super::operations::Random;
use super::scheduler::Machine;
use super::scheduler::Value::{self, Bool, Number, Optional, Optionals, Text};
use super::system::Result;
use super::world::World;

const KEY: &str = "z";
/// A comparison only goes wrong if another client writes meanwhile.
const CLIENTS: usize = 2;

#[derive(Clone)]
enum Call {
    Read,
    Write(String),
    Delete,
    Swap { expected: Option<String>, value: String },
}

enum Reply {
    Value(Option<String>),
    Done,
    Swapped(bool),
}

impl World {
    pub(super) fn start_register_clients(&'static self) {
        if self.system.delete.is_none() && self.system.compare_and_set.is_none() {
            return;
        }
        for _ in 0..CLIENTS {
            let client = self.new_client();
            Machine::TEST.spawn("client", move || self.use_register(client));
        }
    }

    fn use_register(&'static self, client: u64) {
        let mut random = Random::new(client);
        let mut node = self.latest();
        while !self.state().clients_stop {
            let has_answered = self.call_register(client, node, self.choose_call(&mut random));
            if !has_answered || random.below(8) == 0 {
                node = self.next(node);
            }
            thread::sleep(self.pause_of_client(&mut random));
        }
    }

    fn choose_call(&self, random: &mut Random) -> Call {
        match random.below(8) {
            0..3 if !self.system.has_stale_reads => Call::Read,
            3 if self.system.delete.is_some() => Call::Delete,
            5.. if self.system.compare_and_set.is_some() => {
                let expected = self.state().register.clone();
                Call::Swap { expected, value: self.new_value() }
            }
            _ => Call::Write(self.new_value()),
        }
    }

    /// Returns whether the node has answered.
    fn call_register(&'static self, client: u64, node: usize, call: Call) -> bool {
        let Ok(machine) = self.machine_for(node) else { return false };
        record_call(client, &call);
        let sent = call.clone();
        let answer = answer_within(machine, "register", self.system.timeout * USUAL_CALL, move || {
            self.ask(node, |node| self.perform_on_register(node, &sent))
        });
        let Ok((server, reply)) = answer else {
            let outcome = if matches!(call, Call::Read) { "fail" } else { "unknown" };
            record_return(client, node, outcome, None);
            return false;
        };
        let result = match &reply {
            Reply::Value(value) => Some(Optional(value.as_deref())),
            Reply::Swapped(has_swapped) => Some(Bool(*has_swapped)),
            Reply::Done => None,
        };
        record_return(client, server, "ok", result);
        match (call, reply) {
            (Call::Write(value), _) | (Call::Swap { value, .. }, Reply::Swapped(true)) => {
                self.state().register = Some(value);
            }
            (Call::Delete, _) => self.state().register = None,
            _ => {}
        }
        true
    }

    fn perform_on_register(&self, node: &Node, call: &Call) -> Result<Reply> {
        let system = &self.system;
        match call {
            // Some systems return an empty text for an absent key.
            Call::Read => Ok(Reply::Value((system.get)(node, KEY)?.filter(|value| !value.is_empty()))),
            Call::Write(value) => (system.put)(node, KEY, value).map(|()| Reply::Done),
            Call::Delete => system.delete.as_ref().ok_or("no `delete`")?(node, KEY).map(|()| Reply::Done),
            Call::Swap { expected, value } => {
                let swap = system.compare_and_set.as_ref().ok_or("no `compare_and_set`")?;
                swap(node, KEY, expected.as_deref(), value).map(Reply::Swapped)
            }
        }
    }
}

fn record_call(client: u64, call: &Call) {
    let (op, args) = match call {
        Call::Read => ("read", None),
        Call::Write(value) => ("write", Some(Text(value))),
        Call::Delete => ("write", Some(Optional(None))),
        Call::Swap { expected, value } => ("cas", Some(Optionals([expected.as_deref(), Some(value)]))),
    };
    let mut fields =
        vec![("client", Number(client)), ("model", Text("register")), ("op", Text(op)), ("key", Text(KEY))];
    fields.extend(args.map(|args| ("args", args)));
    Machine::TEST.emit("op.call", &fields);
}

fn record_return(client: u64, server: usize, outcome: &str, result: Option<Value<'_>>) {
    let mut fields = vec![("client", Number(client)), ("outcome", Text(outcome)), ("server", Number(server as u64))];
    fields.extend(result.map(|result| ("result", result)));
    Machine::TEST.emit("op.return", &fields);
}
