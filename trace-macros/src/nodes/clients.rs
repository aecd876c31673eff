//! The clients of a scenario. They record each operation, and the analyzer checks that the history is linearizable.

use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use super::operations::Random;
use super::scheduler::Value::{Number, Text};
use super::scheduler::{Machine, record_commands, record_step, request};
use super::world::{Checked, World, Written};
use super::{Fault, Node, system};
use crate::scenario::steps::Step;

// A deposed leader only shows a stale value if a reader stays with it while a writer moves on.
const LOYAL_READER: u64 = 0;
const LOYAL_WRITER: u64 = 1;
const ROAMING_WRITER: u64 = 2;
pub(super) const CHECKING_CLIENT: u64 = 3;

pub(super) const NO_ANSWER: &str = "no answer";

/// All other keys are written only once.
pub(super) const SHARED_KEYS: [&str; 2] = ["x", "y"];
/// How many timeouts a client waits for an answer.
pub(super) const USUAL_CALL: u32 = 3;

/// A put, or a get if it has no value.
#[derive(Clone)]
pub(super) struct Operation {
    key: String,
    value: Option<String>,
}

impl Operation {
    pub(super) fn get(key: &str) -> Operation {
        Operation { key: key.into(), value: None }
    }
}

/// The node that has answered and the value, which is empty if there is none; or the text of an error.
pub(super) type Answer<T = String> = Result<(usize, T), String>;

impl World {
    pub(super) fn start_clients(&'static self) {
        for client in [LOYAL_READER, LOYAL_WRITER, ROAMING_WRITER] {
            if client != LOYAL_READER || !self.system.has_stale_reads {
                Machine::TEST.spawn("client", move || self.run_client(client));
            }
        }
        self.start_register_clients();
    }

    pub(super) fn execute_on_clients(&'static self, step: &Step) -> Checked<bool> {
        let id = self.latest();
        let is_quiet = self.state().is_quiet;
        match (step.action, self.machine_for(id)) {
            ("commands", Ok(_)) if !is_quiet => {
                record_commands(step, &format!("to node {id}"));
                (0..step.amount).for_each(|_| self.call_once(id, self.new_write()));
            }
            ("steady-commands", ..) if step.amount > 0 => {
                let pace = self.scaled(Duration::from_millis(step.amount));
                self.state().pace = pace;
                record_step(
                    step,
                    &format!("from now on, each client sends a request about every {} ms", pace.as_millis()),
                );
            }
            ("await-leader", ..) => {
                record_step(step, "waiting for the next write");
                let before = self.state().acknowledged;
                for _ in (0..80).take_while(|_| self.state().acknowledged == before) {
                    self.sleep(self.system.timeout / 10)?;
                }
            }
            ("stop-writes", _) if self.system.allows(Fault::QuietEndings) && !is_quiet => {
                record_step(step, "from now on, no client writes");
                let mut state = self.state();
                state.clients_stop = true;
                state.is_quiet = true;
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Where the test's functions run for a node, or why they cannot.
    pub(super) fn machine_for(&self, node: usize) -> Result<Machine, &'static str> {
        let host = self.host(node);
        match host.machine.filter(|machine| machine.is_up()) {
            None => Err("the node is down"),
            Some(_) if !self.system.is_in_process => Ok(Machine::TEST),
            Some(_) if host.handle.is_none() => Err("`in_process` is set, but `start` has not called `set_state`"),
            Some(machine) => Ok(machine),
        }
    }

    /// Writes a value that was never written, to a key for it alone.
    pub(super) fn new_write(&self) -> Operation {
        let value = self.new_value();
        Operation { key: value.replace('v', "k"), value: Some(value) }
    }

    pub(super) fn new_value(&self) -> String {
        let count = &mut self.state().values;
        *count += 1;
        format!("v{count}")
    }

    pub(super) fn new_client(&self) -> u64 {
        let count = &mut self.state().extra_clients;
        *count += 1;
        CHECKING_CLIENT + *count
    }

    pub(super) fn pause_of_client(&self, random: &mut Random) -> Duration {
        let longest = 2 * self.state().pace.as_nanos() as u64;
        Duration::from_nanos(random.below(longest + 1))
    }

    /// Waits for the answer for at most this many timeouts.
    pub(super) fn call(&'static self, client: u64, node: usize, operation: Operation, timeouts: u32) -> Answer {
        let (machine, Operation { key, value }) = (self.machine_for(node)?, operation.clone());
        let (name, is_shared) = (if value.is_some() { "put" } else { "get" }, SHARED_KEYS.contains(&&*key));
        // The final check judges the reads of keys that are written once.
        let is_recorded = value.is_some() || is_shared && !self.system.has_stale_reads;
        if is_recorded {
            let mut fields =
                vec![("client", Number(client)), ("model", Text("kv")), ("op", Text(name)), ("key", Text(&key))];
            fields.extend(value.as_deref().map(|value| ("args", Text(value))));
            Machine::TEST.emit("op.call", &fields);
        }
        let answer =
            answer_within(machine, name, self.system.timeout * timeouts, move || self.perform(node, &operation));
        let node = answer.as_ref().map_or(node, |(server, _)| *server);
        let (outcome, result) = match (&answer, value) {
            (Err(_), None) => ("fail", None),
            (Err(_), Some(_)) => ("unknown", None),
            (Ok((_, result)), None) => ("ok", Some(("result", Text(result)))),
            (Ok(_), Some(value)) => {
                let mut state = self.state();
                (state.latest, state.acknowledged) = (node, state.acknowledged + 1);
                state.written.extend((!is_shared).then_some(Written { node, key, value }));
                ("ok", None)
            }
        };
        if is_recorded {
            let fields = [("client", Number(client)), ("outcome", Text(outcome)), ("server", Number(node as u64))];
            Machine::TEST.emit("op.return", &[&fields, result.as_slice()].concat());
        }
        answer
    }

    /// Starts a client that ends after one request.
    fn call_once(&'static self, node: usize, operation: Operation) {
        let client = self.new_client();
        Machine::TEST.spawn("client", move || _ = self.call(client, node, operation, USUAL_CALL));
    }

    /// Follows an acknowledged write with a read at each node that cannot have heard of it.
    fn probe(&'static self, writer: usize, Operation { key, value }: &Operation) {
        if value.is_some() && SHARED_KEYS.contains(&key.as_str()) {
            let cannot_hear = |node: &usize| self.is_paused(*node) || self.state().cuts.contains(&(writer, *node));
            for node in self.ids().filter(cannot_hear) {
                self.call_once(node, Operation::get(key));
            }
        }
    }

    fn perform(&'static self, id: usize, Operation { key, value }: &Operation) -> Answer {
        self.ask(id, |node| match value {
            Some(value) => (self.system.put)(node, key, value).map(|()| String::new()),
            None => (self.system.get)(node, key).map(Option::unwrap_or_default),
        })
    }

    /// Calls a function of the test for a node, and finds out which node has answered.
    pub(super) fn ask<T>(&'static self, id: usize, call: impl FnOnce(&Node) -> system::Result<T>) -> Answer<T> {
        if self.system.is_in_process {
            request("handle", []);
        }
        let result = call(&Node { world: self, id });
        // A client may have followed a redirection.
        let server = if self.system.is_in_process { id } else { request("server", [id as u64]) as usize };
        result.map(|value| (server, value)).map_err(|error| error.to_string())
    }

    fn run_client(&'static self, client: u64) {
        let mut node = self.latest();
        let mut random = Random::new(client);
        while !self.state().clients_stop {
            for _ in self.ids().filter(|_| client == ROAMING_WRITER) {
                node = if self.is_cut_off(node) { self.next(node) } else { node };
            }
            let operation = match (random.below(5), SHARED_KEYS[random.below(4) as usize / 3]) {
                _ if self.system.has_stale_reads => self.new_write(),
                (kind, key) if kind == 0 || client == LOYAL_READER => Operation::get(key),
                (1, _) => self.new_write(),
                (_, key) => Operation { key: key.into(), ..self.new_write() },
            };
            let mut pause = self.pause_of_client(&mut random);
            if self.call(client, node, operation.clone(), USUAL_CALL).inspect(|_| self.probe(node, &operation)).is_err()
            {
                (node, pause) = (self.next(node), pause / 2);
            } else if random.below(8) == 0 && !self.is_cut_off(node) {
                node = self.next(node);
            }
            thread::sleep(pause);
        }
    }
}

/// Runs `body` on a new thread of `machine`, which continues after the time `limit`.
pub(super) fn answer_within<T: Send + 'static>(
    machine: Machine,
    name: &str,
    limit: Duration,
    body: impl FnOnce() -> Answer<T> + Send + 'static,
) -> Answer<T> {
    let slot = Arc::new((Mutex::new(None), Condvar::new()));
    let shared = Arc::clone(&slot);
    machine.spawn(name, move || {
        let answer = body();
        if machine.is_up() {
            *shared.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(answer);
            shared.1.notify_one();
        }
    });
    let guard = slot.0.lock().unwrap_or_else(PoisonError::into_inner);
    let (mut answer, _) =
        slot.1.wait_timeout_while(guard, limit, |it| it.is_none()).unwrap_or_else(PoisonError::into_inner);
    answer.take().unwrap_or(Err(NO_ANSWER.into()))
}
