//! The state of a running scenario, which its driver, its clients and its nodes share.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::scheduler::{Machine, Value};
use super::system::{Line, System, USUAL_TIMEOUT};

/// The error comes from [`World::fail`].
pub(super) type Checked<T = ()> = Result<T, String>;

pub(super) struct World {
    pub(super) system: System,
    pub(super) directories: Vec<PathBuf>,
    state: Mutex<State>,
}

#[derive(Default)]
pub(super) struct State {
    pub(super) hosts: Vec<Host>,
    /// The sender and the receiver of each link that is cut.
    pub(super) cuts: BTreeSet<(usize, usize)>,
    pub(super) loses_power: bool,
    /// The node that has last acknowledged a write. Steps count nodes from it.
    pub(super) latest: usize,
    /// The average pause of a client.
    pub(super) pace: Duration,
    pub(super) clients_stop: bool,
    /// Nothing writes any more, not even the last checks.
    pub(super) is_quiet: bool,
    pub(super) has_emptied_disk: bool,
    /// The latest value of the register that a node has acknowledged.
    pub(super) register: Option<String>,
    pub(super) values: u64,
    pub(super) extra_clients: u64,
    pub(super) acknowledged: u64,
    /// The acknowledged writes to keys that are written only once.
    pub(super) written: Vec<Written>,
    /// By index, the command and the node that has first applied it.
    pub(super) commands: BTreeMap<u64, (String, usize)>,
    verdict: Option<Checked>,
}

/// A node across its restarts.
#[derive(Clone, Copy, Default)]
pub(super) struct Host {
    pub(super) machine: Option<Machine>,
    pub(super) starts: u64,
    pub(super) handle: Option<&'static (dyn Any + Send + Sync)>,
    pub(super) applied: u64,
    /// What an earlier process has applied.
    pub(super) applied_before: u64,
    pub(super) is_removed: bool,
    pub(super) latency: Duration,
    /// A step has asked for these. An older `peerscope` command has neither such steps nor their requests.
    pub(super) may_be_paused: bool,
    pub(super) may_have_disk_error: bool,
}

#[derive(Clone)]
pub(super) struct Written {
    pub(super) node: usize,
    pub(super) key: String,
    pub(super) value: String,
}

impl World {
    pub(super) fn new(system: System, directories: Vec<PathBuf>) -> World {
        let state = State { hosts: vec![Host::default(); system.nodes], pace: system.timeout, ..State::default() };
        World { system, directories, state: Mutex::new(state) }
    }

    /// A node's thread must not block or call the test with this lock, because it could be killed there.
    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn ids(&self) -> Range<usize> {
        0..self.system.nodes
    }

    pub(super) fn next(&self, node: usize) -> usize {
        (node + 1) % self.system.nodes
    }

    pub(super) fn host(&self, node: usize) -> Host {
        self.state().hosts[node]
    }

    pub(super) fn latest(&self) -> usize {
        self.state().latest
    }

    /// The node of the calling thread.
    pub(super) fn own_node(&self) -> Option<usize> {
        let own = Some(Machine::own());
        self.state().hosts.iter().position(|host| host.machine == own)
    }

    pub(super) fn is_up(&self, node: usize) -> bool {
        self.host(node).machine.is_some_and(Machine::is_up)
    }

    pub(super) fn is_paused(&self, node: usize) -> bool {
        let host = self.host(node);
        host.may_be_paused && host.machine.is_some_and(Machine::is_paused)
    }

    /// Whether the node runs, and one of its calls on its disk has been failed or shortened.
    pub(super) fn has_disk_error(&self, node: usize) -> bool {
        let host = self.host(node);
        host.may_have_disk_error && host.machine.is_some_and(|machine| machine.is_up() && machine.has_disk_error())
    }

    /// Converts a time of the plan to the system's pace.
    pub(super) fn scaled(&self, usual: Duration) -> Duration {
        usual.mul_f64(self.system.timeout.div_duration_f64(USUAL_TIMEOUT))
    }

    /// Returns an error if the scenario has failed meanwhile.
    pub(super) fn sleep(&self, duration: Duration) -> Checked {
        std::thread::sleep(duration);
        self.state().verdict.clone().unwrap_or(Ok(()))
    }

    pub(super) fn has_ended(&self) -> bool {
        self.state().verdict.is_some()
    }

    /// Ends the trace, so that a report shows the state of this moment. Returns the first failure.
    ///
    /// Without a `line`, the failure is at the user's line that the calling thread is at.
    pub(super) fn fail(&self, line: Option<Line>, why: String) -> String {
        self.fail_as(&[], line, why)
    }

    /// The same for one of our checks. The analyzer decides by the field `cause` among its `facts`, in `detect/src/recorded.rs`.
    pub(super) fn fail_as(&self, facts: &[(&str, &str)], line: Option<Line>, why: String) -> String {
        let src = line.map(|line| format!("{}:{}", line.file(), line.line()));
        let mut fields = Vec::from_iter(facts.iter().map(|(name, text)| (*name, Value::Text(text))));
        fields.push(("why", Value::Text(&why)));
        fields.extend(src.as_deref().map(|src| ("src", Value::Text(src))));
        self.end(Err(why.clone()), &fields).err().unwrap_or(why)
    }

    /// Ends the trace, unless the scenario has failed.
    pub(super) fn pass(&self) -> Checked {
        self.end(Ok(()), &[])
    }

    fn end(&self, verdict: Checked, fields: &[(&str, Value<'_>)]) -> Checked {
        let mut state = self.state();
        if state.verdict.is_none() && Machine::own().is_up() {
            Machine::TEST.emit_here("test.end", fields);
            (state.verdict, state.clients_stop) = (Some(verdict), true);
        }
        state.verdict.clone().unwrap_or(Ok(()))
    }
}
