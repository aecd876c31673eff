//! Supports simulators that run several peers (the nodes of a distributed program) in turn on one thread.
//!
//! Each peer is recorded as a separate task, as if it had its own machine. Otherwise, the shared thread would order the
//! events of different peers, which only messages should do.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::panic::Location;
use std::sync::Arc;

use peerscope_format::vocabulary::Kind;

use super::peer::{Peer, PeerId};
use super::scope::{self, Entered, Scope};
use super::task::{self, Task};
use crate::recording::recorder::recorder;
use crate::recording::site::Site;

thread_local! {
    /// The tasks of the peers that this thread runs, by scope number. Each incarnation of a peer has one. They are
    /// leaked, so that no code has to prove that the thread has stopped using one.
    static TASKS: RefCell<BTreeMap<u64, &'static Task>> = const { RefCell::new(BTreeMap::new()) };
}

/// A guard that attributes the thread's events to a peer and that peer's task; see [`Peer::enter_as_host`].
#[derive(Debug)]
#[must_use = "dropping this guard exits the peer's scope"]
pub struct Hosted {
    turn: Option<task::Turn>,
    // Declared last, so that the scope is left after `turn` has restored the previous task.
    _in: Entered,
}

impl Peer {
    /// As [`Peer::enter`], for a simulator that runs several peers on one thread. Each peer is recorded as a separate
    /// task, as if it had its own machine, so only messages order the events of different peers.
    ///
    /// ```
    /// let peers = [peerscope::Peer::new(0), peerscope::Peer::new(1)];
    /// for peer in &peers {
    ///     let _in = peer.enter_as_host();
    ///     peerscope::dprintf!("one step");
    /// }
    /// ```
    #[track_caller]
    pub fn enter_as_host(&self) -> Hosted {
        enter(self.scope(), Some(Location::caller()))
    }
}

pub(crate) fn enter(scope: Arc<Scope>, caller: Option<&'static Location<'static>>) -> Hosted {
    let known = TASKS.with_borrow(|tasks| tasks.get(&scope.number()).copied());
    let task = known.or_else(|| announce(&scope, caller));
    let entered = scope::enter(scope);
    let turn = task.and_then(task::Turn::of);
    if let (None, Some(_), Some(recorder)) = (known, &turn, recorder()) {
        // It is a daemon, because no task waits for it to end.
        static BEGIN: Site = Site::primitive(Kind::TaskBegin, &["daemon"]);
        scope::with_current(|scope| BEGIN.record(recorder, scope, &(true,)));
    }
    Hosted { turn, _in: entered }
}

/// Records that the current task spawns the peer's task. Returns `None` if recording is off.
fn announce(scope: &Scope, caller: Option<&'static Location<'static>>) -> Option<&'static Task> {
    static SPAWN: Site = Site::primitive(Kind::TaskSpawn, &["child", "name"]);
    let recorder = recorder()?;
    task::introduce();
    let id = task::allocate();
    scope::with_current(|current| match caller {
        Some(caller) => SPAWN.record_at(recorder, current, &(id, None::<String>), caller),
        // There is no source line to identify the task, so it is named after its peer.
        None => SPAWN.record(recorder, current, &(id, PeerId::of(scope).map(|peer| peer.to_string()))),
    });
    let task: &'static Task = Box::leak(Box::new(Task::new(id)));
    TASKS.with_borrow_mut(|tasks| tasks.insert(scope.number(), task));
    Some(task)
}

impl Drop for Hosted {
    fn drop(&mut self) {
        drop(self.turn.take());
    }
}
