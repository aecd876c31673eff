//! Runs the test's own actions on the nodes: `admin` and the named operations.

use std::hash::{DefaultHasher, Hash, Hasher};

use super::Node;
use super::scheduler::Value::Text;
use super::scheduler::{Machine, record_step, request};
use super::system::{NamedOperation, System};
use super::world::World;
use crate::scenario::steps::Step;

/// A step has an amount below this, which selects the operation and seeds its arguments.
const DRAWS: u64 = 1000;

/// The source of an operation's arguments. A replay draws the same ones.
#[derive(Debug)]
#[non_exhaustive]
pub struct Random {
    hasher: DefaultHasher,
    stream: u64,
}

impl Random {
    /// Each use has its own stream, so that removing a step changes little else.
    pub(super) fn new(stream: u64) -> Random {
        let mut hasher = DefaultHasher::new();
        request("seed", []).hash(&mut hasher);
        Random { hasher, stream }
    }

    /// Returns a number from 0 to `limit - 1`.
    ///
    /// # Panics
    /// If `limit` is 0.
    #[track_caller]
    pub fn below(&mut self, limit: u64) -> u64 {
        assert!(limit > 0, "invalid limit `0`: expected at least 1");
        self.stream.hash(&mut self.hasher);
        self.hasher.finish() % limit
    }
}

impl World {
    /// Returns whether the step had an effect.
    pub(super) fn execute_own_action(&'static self, step: &Step, node: usize) -> bool {
        match step.action {
            "admin" => self.start_admin(step, self.latest()),
            "operation" => self.start_operation(step, node),
            "operation-behind" => self.start_operation(step, self.furthest_behind()),
            _ => false,
        }
    }

    fn start_admin(&'static self, step: &Step, id: usize) -> bool {
        let Some(admin) = &self.system.admin else { return false };
        let Ok(machine) = self.machine_for(id) else { return false };
        record_step(step, &format!("Admin runs for node {id}"));
        machine.spawn("admin", move || admin(&Node { world: self, id }));
        true
    }

    fn start_operation(&'static self, step: &Step, id: usize) -> bool {
        let Some(NamedOperation { name, run, .. }) = self.system.operation_for(step.amount) else { return false };
        let Ok(machine) = self.machine_for(id) else { return false };
        record_step(step, &format!("operation `{name}` runs for node {id}"));
        // The lower streams are those of the clients.
        let mut random = Random::new(u64::MAX - step.amount);
        machine.spawn("operation", move || {
            record(name, "trace", "begun", "begins");
            match run(&Node { world: self, id }, &mut random) {
                Ok(()) => record(name, "trace", "ok", "succeeds"),
                Err(error) => record(name, "warn", "error", &format!("returns an error: {:.200}", error.to_string())),
            }
        });
        true
    }

    /// Returns a node that is cut off or paused, or else the follower that has applied the least.
    fn furthest_behind(&self) -> usize {
        let leader = self.latest();
        let running = || self.ids().filter(|node| self.is_up(*node));
        let cut_off = running().find(|node| self.is_cut_off(*node));
        let slowest = running().filter(|node| *node != leader).min_by_key(|node| self.host(*node).applied);
        cut_off.or(slowest).unwrap_or(leader)
    }
}

/// Records a step of the operation with this `name`, so that a search can tell which operations never succeed.
fn record(name: &str, level: &str, outcome: &str, what: &str) {
    let text = format!("operation `{name}` {what}");
    let fields = [("msg", &*text), ("level", level), ("topic", "operation"), ("operation", name), ("outcome", outcome)];
    Machine::own().emit("log", &fields.map(|(key, value)| (key, Text(value))));
}

impl System {
    /// Gives each operation a range of amounts, whose length is in proportion to its weight.
    fn operation_for(&self, amount: u64) -> Option<&NamedOperation> {
        let total: u64 = self.operations.iter().map(|operation| operation.weight).sum();
        let point = amount % DRAWS * total / DRAWS;
        let mut end = 0;
        self.operations.iter().find(|operation| {
            end += operation.weight;
            point < end
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_share_the_amounts_by_weight() {
        let system = System::start(|_| {}).operation("rare", 1, |_, _| Ok(())).operation("common", 3, |_, _| Ok(()));
        let rare = (0..DRAWS).filter(|amount| system.operation_for(*amount).unwrap().name == "rare");
        assert_eq!(rare.count(), 250);
        assert!(System::start(|_| {}).operation_for(7).is_none());
    }
}
