//! [`Tracker`], which records the changes to a Raft peer's state each time that it is called.
//!
//! A Raft that runs in an event loop calls it after each step. The locks in `raft` call it at each unlock.

use std::panic::Location;
#[cfg(feature = "record")]
use std::sync::{Mutex, MutexGuard, PoisonError};

#[cfg(feature = "record")]
use super::shadow::Shadow;
use super::view::State;
#[cfg(feature = "record")]
use crate::recording::context::peer::Peer;

/// Records the changes to one incarnation's [`State`], for a Raft that runs in an event loop. It can be a field of
/// that state.
#[derive(Debug)]
pub struct Tracker {
    #[cfg(feature = "record")]
    shadow: Mutex<Option<Shadow>>,
    #[cfg(feature = "record")]
    pub(super) peer: Option<Peer>,
    _private: (),
}

crate::forward::default!(Tracker);

impl Tracker {
    /// Creates a tracker for the entered peer. After a restart, the state that the peer has when it begins to run
    /// counts as restored from disk.
    pub fn new() -> Self {
        Tracker {
            #[cfg(feature = "record")]
            shadow: Mutex::new(None),
            #[cfg(feature = "record")]
            peer: is_watched().then(Peer::entered).flatten(),
            _private: (),
        }
    }

    /// Records what changed since the previous call. Call it before the loop and after each step.
    #[track_caller]
    pub fn observe(&self, state: &impl State) {
        self.record(state, Location::caller(), false);
    }

    /// Like [`Tracker::observe`], and records that term, vote and log are now on disk.
    #[track_caller]
    pub fn persisted(&self, state: &impl State) {
        self.record(state, Location::caller(), true);
    }

    #[cfg(feature = "record")]
    pub(super) fn shadow(&self) -> MutexGuard<'_, Option<Shadow>> {
        self.shadow.lock().unwrap_or_else(PoisonError::into_inner)
    }

    #[cfg(feature = "record")]
    pub(super) fn begin_change(&self, state: &impl State, caller: &'static Location<'static>) {
        // Writes outside the lock were to other structs with the same field names.
        super::writes::take();
        let begin = || {
            self.shadow().as_ref().map(|shadow| {
                shadow.activity.begin_change();
                shadow.sections.begin_next();
            })
        };
        // A program may create its state before it starts its peer. What it has then is not part of this change.
        if begin().is_none() && is_watched() {
            self.record(state, caller, false);
            begin();
        }
    }

    #[inline]
    #[cfg_attr(not(feature = "record"), expect(unused_variables))]
    pub(super) fn record(&self, state: &impl State, caller: &'static Location<'static>, persisted: bool) {
        #[cfg(feature = "record")]
        if is_watched() {
            state.view(&mut |view| {
                let mut shadow = self.shadow();
                if shadow.is_none() {
                    *shadow = Shadow::start(self.peer.clone().or_else(Peer::entered), view, caller);
                }
                let is_running = persisted || !view.is_passive();
                match &mut *shadow {
                    Some(shadow) => shadow.update(view, caller, persisted),
                    None if is_running => warn_of_missing_peer(caller),
                    None => {}
                }
            });
        }
    }
}

#[cfg(feature = "record")]
#[cold]
fn warn_of_missing_peer(caller: &Location<'_>) {
    use std::io::Write as _;

    static ONCE: std::sync::Once = std::sync::Once::new();
    const REMEDY: &str = "call `start!` or `start_async!` first, or give `raft_state!` the key `me`";
    // A closed stderr must not fail the program.
    ONCE.call_once(|| _ = writeln!(std::io::stderr(), "peerscope: {caller}: this Raft state has no peer; {REMEDY}"));
}

/// Whether the changes are recorded or printed.
#[cfg(feature = "record")]
#[inline]
fn is_watched() -> bool {
    crate::recording::recorder::is_recording() || crate::recording::printer::printer().is_some()
}
