//! Starts and crashes the nodes.

use std::fs;
use std::io::ErrorKind;
use std::time::Duration;

use super::scheduler::{Machine, Value, record_fault, record_phase, record_step, request};
use super::world::{Checked, Host, World};
use super::{Fault, Node};
use crate::scenario::steps::Step;

const STARTUP_TIME: Duration = Duration::from_millis(5);

impl World {
    /// Executes a step that concerns all writes, from the first start on.
    pub(super) fn prepare_disks(&self, step: &Step) {
        match step.action {
            _ if !self.system.allows(Fault::Crashes) || !self.system.allows(Fault::PowerLoss) => {}
            "power-loss" if !std::mem::replace(&mut self.state().loses_power, true) => {
                record_step(step, "each crash is a loss of power");
                request("power-loss", [1, (step.amount > 0).into()]);
            }
            "keep-writes" => {
                record_step(step, "the changes of one line are synced at once");
                request("keep-writes", [step.amount]);
            }
            _ => {}
        }
    }

    pub(super) fn execute_crash(&'static self, step: &Step, node: usize) -> Checked<bool> {
        let verb = self.crash_verb();
        match step.action {
            "restart" => match [node].into_iter().chain(self.ids()).find(|node| !self.is_up(*node)) {
                Some(node) => {
                    record_step(step, &format!("node {node} restarts"));
                    self.start(node)?;
                }
                None => {
                    record_step(step, &format!("node {node} {verb} and restarts"));
                    self.stop(node, "crash");
                    self.start(node)?;
                }
            },
            "restart-all" => {
                record_step(step, &format!("every node {verb} and restarts"));
                self.ids().for_each(|node| self.stop(node, "crash"));
                self.start_all()?;
            }
            "crash" if self.is_up(node) => {
                record_step(step, &format!("node {node} {verb}"));
                self.stop(node, "crash");
            }
            "crash-on-write" | "crash-on-new-file" => {
                record_step(step, &format!("node {node} will crash while it uses its disk"));
                request("fuse", [node as u64, step.amount, (step.action == "crash-on-new-file").into()]);
            }
            // The errors of a start are often those of the test's own set-up.
            "disk-error" if self.system.allows(Fault::DiskErrors) && self.machine_for(node).is_ok() => {
                record_step(step, &format!("a call on the disk of node {node} will fail"));
                self.state().hosts[node].may_have_disk_error = true;
                request("disk-error", [node as u64, 1, step.amount]);
            }
            // A second such loss could take the last copy of a write.
            "empty-disk" if self.system.survives_empty_disk && !self.state().has_emptied_disk => {
                self.state().has_emptied_disk = true;
                record_step(step, &format!("node {node} restarts with an empty disk"));
                self.restart_empty(node)?;
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    fn crash_verb(&self) -> &'static str {
        if self.state().loses_power { "loses power" } else { "is killed" }
    }

    fn restart_empty(&'static self, node: usize) -> Checked {
        self.stop(node, "crash");
        self.await_stop(node);
        match fs::remove_dir_all(&self.directories[node]) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                Err(format!("cannot remove the files of node {node}: {error}"))
            }
            _ => self.start_as(node, "fresh"),
        }
    }

    /// Ends a node that has panicked, which is a right answer to an error of its disk.
    pub(super) fn stop_after_disk_error(&self, node: usize) {
        record_phase(&format!("node {node} stops after that error, and {}", self.crash_verb()));
        self.stop(node, "crash");
    }

    /// Precedes the recovery. A node may have stopped serving without a panic.
    pub(super) fn end_disk_errors(&self) {
        for node in self.ids().filter(|node| self.host(*node).may_have_disk_error) {
            request("disk-error", [node as u64]);
            if self.has_disk_error(node) {
                let verb = self.crash_verb();
                record_phase(&format!("node {node} has had an error of its disk, so it {verb} and restarts"));
                self.stop(node, "crash");
            }
        }
    }

    pub(super) fn start_all(&'static self) -> Checked {
        self.ids().filter(|node| !self.is_up(*node)).try_for_each(|node| self.start(node))
    }

    /// Ends a scenario, which is no fault.
    pub(super) fn stop_all(&self) {
        request("power-loss", [0]);
        self.ids().for_each(|node| self.stop(node, "kill"));
        self.ids().for_each(|node| self.await_stop(node));
    }

    fn start(&'static self, id: usize) -> Checked {
        let is_first = self.host(id).starts == 0;
        self.start_as(id, if is_first { "fresh" } else { "restarted" })
    }

    fn start_as(&'static self, id: usize, how: &str) -> Checked {
        self.await_stop(id);
        let starts = self.host(id).starts;
        if starts > 0 {
            record_fault("restart", &[id]);
        }
        let machine = Machine(request("boot", [id as u64, starts]));
        {
            let host = &mut self.state().hosts[id];
            host.applied_before = if how == "fresh" { 0 } else { host.applied_before.max(host.applied) };
            *host = Host { machine: Some(machine), starts: starts + 1, handle: None, applied: 0, ..*host };
        }
        let members = Vec::from_iter(self.ids());
        machine.emit("peer.start", &[("how", Value::Text(how)), ("members", Value::Nodes(&members))]);
        machine.spawn("start", move || (self.system.start)(&Node { world: self, id }));
        self.sleep(STARTUP_TIME)
    }

    fn stop(&self, node: usize, how: &str) {
        if let Some(machine) = self.host(node).machine {
            request(how, [machine.0]);
        }
    }

    fn await_stop(&self, node: usize) {
        while self.host(node).machine.is_some_and(Machine::is_stopping) {
            std::thread::sleep(Duration::from_millis(1));
        }
    }
}
