//! Follows the requests of clients: where a node handles one, and which node answers it.

#![forbid(unsafe_code)]

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;

use super::events::encode;
use crate::protocol::{Operation, Origin};
use crate::queue::ThreadId;
use crate::simulation::Simulation;
use crate::stack::Site;

const MOST_CALLS: usize = 3;

#[derive(Default)]
pub(super) struct Handlers {
    /// The threads and tasks that have got a request, and have used no lock or channel since.
    requested: BTreeSet<u32>,
    /// The node from which each thread of a client has last read, and the same for any of them.
    servers: BTreeMap<ThreadId, usize>,
    latest_server: Option<usize>,
}

impl Simulation {
    pub(crate) fn note_request(&mut self) {
        self.machines.handlers.requested.insert(self.actor());
    }

    pub(crate) fn note_answer(&mut self, node: usize) {
        self.machines.handlers.servers.insert(self.running, node);
        self.machines.handlers.latest_server = Some(node);
    }

    /// The node that has answered the running client, which may have followed a redirection.
    pub(super) fn take_server(&mut self) -> Option<usize> {
        self.machines.handlers.servers.remove(&self.running).or(self.machines.handlers.latest_server)
    }

    /// Records the innermost calls of the system's own code, if a request first synchronizes at `site`.
    pub(crate) fn record_handler(&mut self, site: &Site) {
        let synchronizes = !matches!(site.place.operation, Operation::Plain | Operation::Library);
        if self.machines.handlers.requested.is_empty() || !synchronizes || site.place.line == 0 || site.place.is_in_test
        {
            return;
        }
        if self.machines.handlers.requested.remove(&self.actor()) && self.can_record_injections() {
            let callers = self.places.callers_outside_tests(&self.threads[&self.running].stack, MOST_CALLS);
            for (depth, caller) in callers.into_iter().enumerate() {
                let depth = format!("n{depth}");
                let fields =
                    [["msg", "thandles a request"], ["level", "ttrace"], ["topic", "tnode-handler"], ["depth", &depth]];
                let origin = Origin { caller, ..Origin::default() };
                self.record_event(self.running, origin, self.machine_of(self.running), &encode("log", &fields));
            }
        }
    }

    fn actor(&self) -> u32 {
        Some(self.recorded_task(self.running)).filter(|task| *task != 0).unwrap_or(self.running)
    }
}
