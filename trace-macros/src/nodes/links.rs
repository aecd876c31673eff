//! Executes the steps that cut, slow down and reset the links between nodes, or pause a node.
//! Clients always reach every node.

use std::collections::BTreeSet;
use std::time::Duration;

use super::scheduler::Value::{Nodes, Text};
use super::scheduler::{Machine, record_fault, record_step, request};
use super::world::World;
use crate::scenario::steps::Step;

/// The longest time that a message or a sync takes without a fault.
const USUAL_LATENCY: Duration = Duration::from_millis(1);

impl World {
    /// A partition replaces any earlier one.
    pub(super) fn partition(&self, step: &Step, node: usize) -> bool {
        let (next, is_cut) = (self.next(node), !self.state().cuts.is_empty());
        let (side, text) = match step.action {
            "heal" if is_cut => {
                record_step(step, "the partition heals");
                self.heal();
                return true;
            }
            "isolate" => (vec![node], format!("node {node} is cut off")),
            "one-way" if step.amount == 0 => (vec![node], format!("node {node} can receive but not send")),
            "one-way" => (vec![node], format!("node {node} can send but not receive")),
            "split" if self.system.nodes > 3 => {
                (vec![node, next], format!("nodes {node} and {next} are cut off together"))
            }
            "split" => (vec![node, next], format!("the link between nodes {node} and {next} is cut")),
            _ => return false,
        };
        record_step(step, &(text + if is_cut { " instead" } else { "" }));
        let is_one_link = step.action == "split" && self.system.nodes <= 3;
        let cuts = |(from, to): &(usize, usize)| match (side.contains(from), side.contains(to)) {
            (sender, receiver) if is_one_link => sender && receiver && from != to,
            (sender, receiver) => sender != receiver && (step.action != "one-way" || sender == (step.amount == 0)),
        };
        self.set_cuts(self.ids().flat_map(|from| self.ids().map(move |to| (from, to))).filter(cuts).collect());
        record_fault(if is_one_link { "drop" } else { "partition" }, &side);
        true
    }

    pub(super) fn heal(&self) {
        self.set_cuts(BTreeSet::new());
    }

    /// Whether a node can exchange messages with fewer than a majority, itself included.
    pub(super) fn is_cut_off(&self, node: usize) -> bool {
        if self.is_paused(node) {
            return true;
        }
        let cuts = &self.state().cuts;
        let reached = self.ids().filter(|other| !cuts.contains(&(node, *other)) && !cuts.contains(&(*other, node)));
        2 * reached.count() <= self.system.nodes
    }

    pub(super) fn slow_down(&self, step: &Step, node: usize) -> bool {
        let longest = self.scaled(Duration::from_millis(step.amount));
        let ms = longest.as_millis();
        let text = match step.action {
            "slow-network" => {
                self.ids().for_each(|node| self.set_latency(node, longest.max(self.host(node).latency)));
                format!("messages take up to {ms} ms")
            }
            "slow-link" => {
                self.set_latency(node, longest);
                format!("the messages of node {node} take up to {ms} ms")
            }
            "late-requests" => {
                request("late", [step.amount]);
                format!("{}% of the messages are up to {} ms late", step.amount, 3 * self.system.timeout.as_millis())
            }
            "slow-disk" => {
                self.set_time("sync-time", node, longest);
                format!("a sync of node {node} takes up to {ms} ms")
            }
            _ => return false,
        };
        record_step(step, &format!("from now on, {text}"));
        true
    }

    /// Lasts for as many timeouts as the step's amount says.
    pub(super) fn pause(&self, step: &Step, node: usize) -> bool {
        let running = self.host(node).machine.filter(|machine| machine.is_up() && !machine.is_paused());
        let Some(machine) = running else { return false };
        let duration = self.system.timeout * step.amount as u32;
        let detail = format!("for {} ms", duration.as_millis());
        record_step(step, &format!("node {node} is paused {detail}"));
        Machine::TEST.emit("fault", &[("what", Text("pause")), ("peers", Nodes(&[node])), ("detail", Text(&detail))]);
        self.state().hosts[node].may_be_paused = true;
        request("pause", [machine.0, duration.as_nanos() as u64]);
        true
    }

    pub(super) fn end_pauses(&self) {
        for machine in self.ids().filter(|node| self.is_paused(*node)).filter_map(|node| self.host(node).machine) {
            request("resume", [machine.0]);
        }
    }

    pub(super) fn end_slowness(&self) {
        request("late", [0]);
        for node in self.ids() {
            self.set_latency(node, Duration::ZERO);
            self.set_time("sync-time", node, Duration::ZERO);
        }
    }

    pub(super) fn reset(&self, step: &Step, node: usize) -> bool {
        let has_effect = step.action == "reset" && request("reset", [node as u64]) == 1;
        if has_effect {
            record_step(step, &format!("the connections of node {node} are reset"));
        }
        has_effect
    }

    fn set_cuts(&self, new: BTreeSet<(usize, usize)>) {
        let old = std::mem::replace(&mut self.state().cuts, new.clone());
        if !old.is_empty() {
            record_fault("heal", &Vec::from_iter(self.ids()));
        }
        for link in new.iter().chain(old.difference(&new)) {
            request("cut", [link.0 as u64, link.1 as u64, new.contains(link).into()]);
        }
    }

    fn set_latency(&self, node: usize, longest: Duration) {
        self.state().hosts[node].latency = longest;
        self.set_time("latency", node, longest);
    }

    fn set_time(&self, name: &str, node: usize, longest: Duration) {
        request(name, [node as u64, longest.max(self.scaled(USUAL_LATENCY)).as_nanos() as u64]);
    }
}
