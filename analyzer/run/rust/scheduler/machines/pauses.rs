//! Pauses a machine, as SIGSTOP does. Its sockets still take data, and its clock goes on.
//!
//! A timer ends the pause, and not the test. A paused thread may hold a lock of the whole process that the test needs.

#![forbid(unsafe_code)]

use alloc::format;
use alloc::vec::Vec;

use super::MachineId;
use crate::protocol::Origin;
use crate::queue::{ThreadId, Timer, WAKE_UP};
use crate::simulation::Simulation;

impl Simulation {
    pub(super) fn pause_machine(&mut self, id: MachineId, duration: u64) {
        self.machines.all[id - 1].held = Some(Vec::new());
        self.queue.timers.insert((self.queue.now + duration, Timer::Resume(id)));
    }

    /// Keeps a thread whose turn has come until its machine continues. Returns whether that is paused.
    pub(crate) fn hold_if_paused(&mut self, thread: ThreadId) -> bool {
        let Some(index) = self.machine_of(thread).checked_sub(1) else { return false };
        let Some(held) = &mut self.machines.all[index].held else { return false };
        held.push(thread);
        true
    }

    /// Lets the threads of a paused machine continue, in a random order.
    pub(crate) fn resume_machine(&mut self, id: MachineId) {
        let Some(held) = self.machines.all[id - 1].held.take() else { return };
        if !self.machines.is_killed(id) {
            let text = format!("tnode {} continues", self.machines.all[id - 1].node);
            self.report(Origin::default(), 0, "test.phase", &[["name", &text]]);
        }
        for thread in held {
            let latency = self.thread(thread).random.within(WAKE_UP);
            self.queue.make_ready(thread, latency);
        }
    }
}
