//! The clients that use `delete` and `compare_and_set`. They have a key of their own, which the analyzer checks as a register.

use std::thread;

use super::Node;
use super::clients::{USUAL_CALL, answer_within};
use super::operations::Random;
use super::scheduler::Machine;
use super::scheduler::Value::{self, Bool, Number, Optional, Optionals, Text};
use super::system::Result;
use super::world::{Checked, World};

const KEY: &str = "z";
/// A comparison only goes wrong if another client writes meanwhile.
const CLIENTS: usize = 2;

#[derive(Clone)]
pub(super) enum Call {
    Read,
    Write(String),
    Delete,
    Swap { expected: Option<String>, value: String },
}

impl Call {
    pub(super) fn name(&self) -> &'static str {
        match self {
            Call::Read => "get",
            Call::Write(_) => "put",
            Call::Delete => "delete",
            Call::Swap { .. } => "compare_and_set",
        }
    }
}

enum Reply {
    Value(Option<String>),
    Done,
    Swapped(bool),
}

impl World {
    fn has_register(&self) -> bool {
        self.system.delete.is_some() || self.system.compare_and_set.is_some()
    }

    /// Returns a call of each optional function, to be tried first. Its errors would otherwise pass for those of faults.
    pub(super) fn optional_calls(&self) -> impl Iterator<Item = Call> + use<> {
        let delete = self.system.delete.is_some().then_some(Call::Delete);
        let swap =
            self.system.compare_and_set.is_some().then(|| Call::Swap { expected: None, value: self.new_value() });
        delete.into_iter().chain(swap)
    }

    /// Adds the last value to the history.
    pub(super) fn read_register(&'static self) {
        if self.system.has_stale_reads && self.system.delete.is_some() {
            let gap = Text("whether a deleted key is gone, because reads may be stale");
            Machine::TEST.emit("log", &[("msg", gap), ("level", Text("warn")), ("topic", Text("coverage"))]);
        }
        if self.has_register() && !self.system.has_stale_reads {
            // The analyzer checks the result.
            let _ = self.call_register_anywhere(&Call::Read);
        }
    }

    /// Tries each node in turn. If none answers, it returns the error of the first.
    pub(super) fn call_register_anywhere(&'static self, call: &Call) -> Checked {
        let client = self.new_client();
        let first = self.latest();
        let mut outcome = self.call_register(client, first, call.clone());
        for node in (first + 1..self.system.nodes).chain(0..first) {
            outcome = outcome.or_else(|error| self.call_register(client, node, call.clone()).map_err(|_| error));
        }
        outcome
    }

    pub(super) fn start_register_clients(&'static self) {
        if !self.has_register() {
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
            let has_answered = self.call_register(client, node, self.choose_call(&mut random)).is_ok();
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

    fn call_register(&'static self, client: u64, node: usize, call: Call) -> Checked {
        let machine = self.machine_for(node)?;
        record_call(client, &call);
        let sent = call.clone();
        let answer = answer_within(machine, "register", self.system.timeout * USUAL_CALL, move || {
            self.ask(node, |node| self.perform_on_register(node, &sent))
        });
        let (server, reply) = answer.inspect_err(|_| {
            let outcome = if matches!(call, Call::Read) { "fail" } else { "unknown" };
            record_return(client, node, outcome, None);
        })?;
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
        Ok(())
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
