//! Checks the nodes before the first fault and after the last one.

use std::time::{Duration, Instant};

use super::clients::{Answer, CHECKING_CLIENT, NO_ANSWER, Operation, SHARED_KEYS};
use super::scheduler::request;
use super::world::{Checked, World, Written};

/// How many timeouts a check waits for one answer.
const PATIENT_CALL: u32 = 10;
const UNWRITTEN_KEY: &str = "k0";
const RECOVERY_TIME: Duration = Duration::from_secs(30);

/// Paces the attempts of a check.
struct Deadline {
    world: &'static World,
    at: Instant,
    pause: Duration,
}

impl Deadline {
    /// Waits for the next attempt, and returns whether there is one.
    fn retry(&mut self) -> Checked<bool> {
        self.world.sleep(self.pause)?;
        self.pause = (self.pause * 5 / 4).min(4 * self.world.system.timeout);
        Ok(Instant::now() < self.at)
    }

    /// Repeats [`World::call_any`] until a node answers.
    fn await_call(&mut self, first: usize, key: Option<&str>) -> Checked<Answer> {
        loop {
            let reply = self.world.call_any(first, key);
            if reply.is_ok() || !self.retry()? {
                return Ok(reply);
            }
        }
    }

    /// Repeats that until the key has this value, and calls `between` before each further attempt.
    fn await_value(&mut self, first: usize, [key, value]: [&str; 2], between: impl Fn()) -> Checked<Answer> {
        loop {
            match self.await_call(first, Some(key))? {
                Ok((_, got)) if got != value && self.retry()? => between(),
                reply => return Ok(reply),
            }
        }
    }
}

impl World {
    /// How long a healthy cluster may take for one step of a check.
    pub(super) fn patience(&self) -> Duration {
        RECOVERY_TIME.max(30 * self.system.timeout)
    }

    pub(super) fn check_applied(&self, node: usize, index: u64, command: &str) {
        self.state().hosts[node].applied = index;
        if command.is_empty() {
            return;
        }
        let (first, by) = self.state().commands.entry(index).or_insert_with(|| (command.into(), node)).clone();
        if first != command {
            let (command, first) = (quoted(command), quoted(&first));
            let why = format!(
                "the nodes disagree: node {node} applies {command} at index {index}, where node {by} has applied {first}"
            );
            self.fail_as(&[("cause", "nodes-disagree")], None, why);
        }
    }

    /// Checks that the test's functions work, and then starts the clients.
    pub(super) fn warm_up(&'static self) -> Checked {
        let fail = |why| {
            let why = format!("the system does not work even without faults: {why}");
            self.fail_as(&[("cause", "fails-without-faults")], Some(self.system.lines.start), why)
        };
        let (limit, mut deadline) = (self.patience(), self.deadline(self.patience()));
        deadline.await_call(0, None)?.map_err(|errors| fail(format!("no Put succeeds within {limit:?} ({errors})")))?;
        let first = self.state().written[0].clone();
        for [key, value] in [[&*first.key, &first.value], [UNWRITTEN_KEY, ""]] {
            let instead = match deadline.await_value(self.latest(), [key, value], || {})? {
                Ok((_, got)) if got == value => continue,
                Ok((node, got)) => format!("node {node} returns {}", quoted(&got)),
                Err(errors) => format!("fails ({errors})"),
            };
            return Err(fail(format!("Get({key:?}) should return {}, but {instead}", quoted(value))));
        }
        for call in self.optional_calls() {
            while let Err(error) = self.call_register_anywhere(&call) {
                if !deadline.retry()? {
                    return Err(fail(format!("no `{}` succeeds (node {}: {error:.100})", call.name(), self.latest())));
                }
            }
        }
        request("delays", [1]);
        self.start_clients();
        self.sleep(2 * self.system.timeout)
    }

    pub(super) fn check_recovery(&'static self, limit: Duration) -> Checked {
        self.sleep(2 * self.system.timeout)?;
        self.state().clients_stop = true;
        let key = self.key_for_progress();
        let call = if key.is_some() { "Get" } else { "Put" };
        self.deadline(limit)
            .await_call(self.latest(), key)?
            .map_err(|errors| self.no_progress(call, limit, &errors))?;
        let goal = self.goal();
        self.ids().try_for_each(|node| self.check_node(node, goal, limit))?;
        for key in SHARED_KEYS.into_iter().filter(|_| !self.system.has_stale_reads) {
            // The analyzer checks the result.
            let _ = self.call_any(self.latest(), Some(key));
        }
        self.read_register();
        let written = self.state().written.clone();
        written.iter().try_for_each(|write| self.check_write(write, limit))
    }

    /// Progress takes a new write or, in a quiet ending, a read of this key.
    fn key_for_progress(&self) -> Option<&'static str> {
        self.state().is_quiet.then_some(UNWRITTEN_KEY)
    }

    /// The index that each member must apply.
    fn goal(&self) -> u64 {
        if !self.state().is_quiet {
            return self.progress(self.latest());
        }
        // The node that has acknowledged the last write may be behind by now.
        let members = self.ids().filter(|node| !self.host(*node).is_removed);
        let highest = members.map(|node| self.progress(node)).max();
        // A snapshot can end at an entry without a command, which the other nodes never report.
        let last_command = self.state().commands.keys().next_back().copied();
        highest.min(last_command).unwrap_or(0)
    }

    /// How far a node has applied the log.
    fn progress(&self, node: usize) -> u64 {
        let host = self.host(node);
        // A state machine on the disk applies nothing after a restart, until there is a new write.
        if self.state().is_quiet && host.applied == 0 { host.applied_before } else { host.applied }
    }

    /// Checks that a node runs, and applies all entries up to `goal`.
    fn check_node(&'static self, node: usize, goal: u64, limit: Duration) -> Checked {
        let mut deadline = self.deadline(limit);
        loop {
            let (cause, line, problem) = match self.host(node) {
                host if host.is_removed => return Ok(()),
                _ if self.machine_for(node).is_err() => (
                    "no-restart",
                    self.system.lines.start,
                    format!("a node does not restart: Start of node {node} has not set its State"),
                ),
                _ if self.progress(node) < goal => (
                    "node-behind",
                    self.system.lines.run,
                    format!("a node stays behind: node {node} has applied index {} of {goal},", self.progress(node)),
                ),
                _ => return Ok(()),
            };
            if !deadline.retry()? {
                let why = format!("{problem} {limit:?} after the last fault");
                return Err(self.fail_as(&[("cause", cause)], Some(line), why));
            }
            self.call_again();
        }
    }

    /// Reads an acknowledged write back. If reads may be stale, each node that answers must come to have it.
    fn check_write(&'static self, Written { node: writer, key, value }: &Written, limit: Duration) -> Checked {
        let (first, count) = if self.system.has_stale_reads { (0, self.system.nodes) } else { (self.latest(), 1) };
        let members = (first..self.system.nodes).chain(0..first).filter(|node| !self.host(*node).is_removed);
        for reader in members.take(count) {
            let reply = self.deadline(limit).await_value(reader, [key, value], || self.call_again())?;
            let (node, got) = reply.map_err(|errors| self.no_progress("Get", limit, &errors))?;
            if got != *value && !self.host(node).is_removed {
                let problem = match self.other_holder(node, [key, value]) {
                    Some(other) => format!("a node lacks a write that node {other} has"),
                    None => "an acknowledged write is lost".into(),
                };
                let why = format!(
                    "{problem}: node {writer} has acknowledged {key} = {value}, but node {node} returns {} {limit:?} \
                     after the last fault",
                    quoted(&got)
                );
                let facts = [("cause", "unread-write"), ("unread", value), ("reader", &node.to_string())];
                return Err(self.fail_as(&facts, Some(self.system.lines.get), why));
            }
        }
        Ok(())
    }

    /// If reads may be stale, returns a node besides `reader` at which the key has this value.
    fn other_holder(&'static self, reader: usize, [key, value]: [&str; 2]) -> Option<usize> {
        let is_asked = |node: &usize| self.system.has_stale_reads && *node != reader && !self.host(*node).is_removed;
        let read = |node| self.call(CHECKING_CLIENT, node, Operation::get(key), PATIENT_CALL);
        self.ids().filter(is_asked).find(|node| read(*node).is_ok_and(|(_, got)| got == value))
    }

    /// A node may only learn of the last entry from a later one.
    fn call_again(&'static self) {
        let _ = self.call_any(self.latest(), self.key_for_progress());
    }

    fn deadline(&'static self, limit: Duration) -> Deadline {
        Deadline { world: self, at: Instant::now() + limit, pause: self.system.timeout / 4 }
    }

    /// Tries each node in turn. Reads `key`, or without one makes a new write.
    fn call_any(&'static self, first: usize, key: Option<&str>) -> Answer {
        let mut errors = Vec::new();
        for node in (first..self.system.nodes).chain(0..first).take_while(|_| !self.has_ended()) {
            match self.call(CHECKING_CLIENT, node, key.map_or_else(|| self.new_write(), Operation::get), PATIENT_CALL) {
                Ok(answer) => return Ok(answer),
                Err(error) => errors.push(format!("node {node}: {error:.100}")),
            }
        }
        Err(errors.join("; "))
    }

    fn no_progress(&self, call: &str, limit: Duration, errors: &str) -> String {
        let why = format!("no progress: no {call} succeeds within {limit:?} after the last fault ({errors})");
        // A write that hangs has the same causes as a node that stays behind. One that is refused has others.
        let hangs = call == "Put" && errors.contains(NO_ANSWER);
        self.fail_as(
            &[("cause", "no-progress")],
            Some(if hangs { self.system.lines.run } else { self.system.lines.put }),
            why,
        )
    }
}

fn quoted(text: &str) -> String {
    format!("{:?}", &text[..text.floor_char_boundary(60)])
}
