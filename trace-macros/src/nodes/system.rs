//! What a test says about its system.

use std::fmt;
use std::panic::Location;
use std::time::Duration;

use super::{Node, Random, driver};

/// The timeout for which the times in a plan are meant.
pub(super) const USUAL_TIMEOUT: Duration = Duration::from_millis(300);
const MAX_NODES: usize = 9;
const MAX_WEIGHT: u32 = 100;

/// The result of a client's call. `?` converts any error to it.
pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

type Action = dyn Fn(&Node) + Send + Sync;
type Put = dyn Fn(&Node, &str, &str) -> Result<()> + Send + Sync;
type Get = dyn Fn(&Node, &str) -> Result<Option<String>> + Send + Sync;
type Delete = dyn Fn(&Node, &str) -> Result<()> + Send + Sync;
type CompareAndSet = dyn Fn(&Node, &str, Option<&str>, &str) -> Result<bool> + Send + Sync;
type Run = dyn Fn(&Node, &mut Random) -> Result<()> + Send + Sync;

pub(super) struct NamedOperation {
    pub(super) name: &'static str,
    pub(super) weight: u64,
    pub(super) run: Box<Run>,
}

/// A kind of fault, for [`System::without`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Fault {
    /// Links between nodes are cut, in one direction or both.
    Partitions,
    /// Links and disks are slow.
    Delays,
    /// Connections between nodes are reset.
    Resets,
    /// Nodes are killed, and restart.
    Crashes,
    /// A crash loses what was not synced.
    PowerLoss,
    /// All threads of a node stop for a while. It needs [`Fault::Delays`].
    Pauses,
    /// A write or a sync fails. It needs [`Fault::Crashes`].
    DiskErrors,
    /// The nodes must catch up after the last fault without a new write.
    QuietEndings,
}

/// Connects a replicated system to scenarios. See the [module](super) for an example.
#[must_use = "call `run`"]
#[non_exhaustive]
pub struct System {
    pub(super) start: Box<Action>,
    pub(super) put: Box<Put>,
    pub(super) get: Box<Get>,
    pub(super) delete: Option<Box<Delete>>,
    pub(super) compare_and_set: Option<Box<CompareAndSet>>,
    pub(super) operations: Vec<NamedOperation>,
    pub(super) admin: Option<Box<Action>>,
    pub(super) lines: Lines,
    pub(super) is_in_process: bool,
    pub(super) has_stale_reads: bool,
    pub(super) survives_empty_disk: bool,
    pub(super) nodes: usize,
    pub(super) timeout: Duration,
    excluded: Vec<Fault>,
}

pub(super) type Line = &'static Location<'static>;

/// Where the test has called these methods. Each check fails at one of them, because a search tells failures apart by line.
#[derive(Clone, Copy)]
pub(super) struct Lines {
    pub(super) start: Line,
    pub(super) put: Line,
    pub(super) get: Line,
    pub(super) run: Line,
}

impl System {
    /// `start` runs in a node, at each start and restart. It may block, or return and leave threads running.
    ///
    /// The system also needs [`System::put`] and [`System::get`]. Each of their calls has its own thread, and needs no
    /// timeout and no retries.
    #[track_caller]
    pub fn start(start: impl Fn(&Node) + Send + Sync + 'static) -> System {
        let line = Location::caller();
        System {
            start: Box::new(start),
            put: Box::new(|_, _, _| Err("the test has not called `System::put`".into())),
            get: Box::new(|_, _| Err("the test has not called `System::get`".into())),
            delete: None,
            compare_and_set: None,
            operations: Vec::new(),
            admin: None,
            lines: Lines { start: line, put: line, get: line, run: line },
            is_in_process: false,
            has_stale_reads: false,
            survives_empty_disk: false,
            nodes: 3,
            timeout: USUAL_TIMEOUT,
            excluded: Vec::new(),
        }
    }

    /// `put` writes a key and a value through a node, and returns `Ok` once that is acknowledged. After an error, the
    /// write may still take effect.
    #[track_caller]
    pub fn put(self, put: impl Fn(&Node, &str, &str) -> Result<()> + Send + Sync + 'static) -> System {
        System { put: Box::new(put), lines: Lines { put: Location::caller(), ..self.lines }, ..self }
    }

    /// `get` reads a key through a node. It returns `None` if the key was never written.
    #[track_caller]
    pub fn get(self, get: impl Fn(&Node, &str) -> Result<Option<String>> + Send + Sync + 'static) -> System {
        System { get: Box::new(get), lines: Lines { get: Location::caller(), ..self.lines }, ..self }
    }

    /// `delete` removes a key through a node, and returns `Ok` once that is acknowledged, also if the key was absent.
    pub fn delete(self, delete: impl Fn(&Node, &str) -> Result<()> + Send + Sync + 'static) -> System {
        System { delete: Some(Box::new(delete)), ..self }
    }

    /// `swap` gets a key, the expected value and a new one. It writes only if the key has the expected value, or is absent
    /// and `None` is expected. It returns whether it has written.
    pub fn compare_and_set(
        self,
        swap: impl Fn(&Node, &str, Option<&str>, &str) -> Result<bool> + Send + Sync + 'static,
    ) -> System {
        System { compare_and_set: Some(Box::new(swap)), ..self }
    }

    /// Adds an action that scenarios run at the leader, a follower, or a node that is behind. They choose it in proportion
    /// to its weight.
    ///
    /// `run` may block. An error is only logged, because faults cause errors. Call [`Node::fail`] if a result is wrong.
    ///
    /// # Panics
    /// Unless the weight is from 1 to 100.
    #[track_caller]
    pub fn operation(
        mut self,
        name: &'static str,
        weight: u32,
        run: impl Fn(&Node, &mut Random) -> Result<()> + Send + Sync + 'static,
    ) -> System {
        assert!((1..=MAX_WEIGHT).contains(&weight), "invalid weight `{weight}`: expected 1 to {MAX_WEIGHT}");
        self.operations.push(NamedOperation { name, weight: weight.into(), run: Box::new(run) });
        self
    }

    /// Adds an action without a name. Scenarios run it for the node that has last acknowledged a write.
    pub fn admin(self, action: impl Fn(&Node) + Send + Sync + 'static) -> System {
        System { admin: Some(Box::new(action)), ..self }
    }

    /// Runs all functions in the node, once `start` has called [`Node::set_state`]. By default they run in a client.
    pub fn in_process(self) -> System {
        System { is_in_process: true, ..self }
    }

    /// Allows `get` to return older values, as long as each node catches up in the end.
    pub fn stale_reads(self) -> System {
        System { has_stale_reads: true, ..self }
    }

    /// Lets one node of a scenario restart without its files.
    pub fn survives_empty_disk(self) -> System {
        System { survives_empty_disk: true, ..self }
    }

    /// Leaves out a kind of fault.
    pub fn without(mut self, fault: Fault) -> System {
        self.excluded.push(fault);
        self
    }

    /// Sets the size of the cluster. The default is 3.
    ///
    /// # Panics
    /// Unless it is from 1 to 9.
    #[track_caller]
    pub fn nodes(self, nodes: usize) -> System {
        assert!((1..=MAX_NODES).contains(&nodes), "invalid number of nodes `{nodes}`: expected 1 to {MAX_NODES}");
        System { nodes, ..self }
    }

    /// Scales all waits. It should be about the system's election timeout. The default is 300 ms.
    ///
    /// # Panics
    /// Unless it is from 1 ms to 60 s.
    #[track_caller]
    pub fn timeout(self, timeout: Duration) -> System {
        assert!((1..=60_000).contains(&timeout.as_millis()), "invalid timeout `{timeout:?}`: expected 1ms to 60s");
        System { timeout, ..self }
    }

    /// Executes the scenario that `peerscope search` has chosen. Call it once in a test.
    ///
    /// Outside a simulation, as under plain `cargo test`, it starts no node and prints that the test was skipped.
    ///
    /// # Panics
    /// If a check fails. The `peerscope` command checks linearizability afterwards.
    #[track_caller]
    pub fn run(mut self) {
        self.lines.run = Location::caller();
        if let Err(why) = driver::run(self) {
            panic!("{why}");
        }
    }

    pub(super) fn allows(&self, fault: Fault) -> bool {
        !self.excluded.contains(&fault)
    }
}

impl fmt::Debug for System {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("System")
            .field("nodes", &self.nodes)
            .field("timeout", &self.timeout)
            .finish_non_exhaustive()
    }
}
