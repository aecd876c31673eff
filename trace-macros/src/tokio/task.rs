//! A drop-in replacement for [`tokio::task`]. The tasks that it spawns record their spawn, polls and end in the trace,
//! and its handles record joins.
//!
//! Other items are re-exported unchanged.

mod child;
mod join_handle;
mod lent_waker;
mod local;
mod set;

use std::future::Future;
use std::panic::Location;
use std::pin::Pin;

pub use ::tokio::task::*;

pub use crate::task::{Tracked, tracked};
pub use join_handle::JoinHandle;
pub use local::{LocalSet, spawn_local};
pub use set::JoinSet;

use self::child::Child;
use super::run::{self, Blocking, Home};

/// As [`tokio::spawn`]. The new task inherits the current peer and test.
#[track_caller]
pub fn spawn<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    let (future, child) = announced(Box::pin(future), &Home::Here);
    JoinHandle::new(::tokio::spawn(future), child)
}

/// As [`tokio::task::spawn_blocking`]. The closure is recorded as its own task, whichever thread runs it.
#[track_caller]
pub fn spawn_blocking<F, R>(run: F) -> JoinHandle<R>
where
    F: FnOnce() -> R + Send + 'static,
    R: Send + 'static,
{
    let (run, child) = announced_blocking(run, None);
    JoinHandle::new(::tokio::task::spawn_blocking(|| run.run()), child)
}

/// Records the spawn of a task at `home`. Returns the future to spawn, and the recording part of its join handle.
#[track_caller]
pub(super) fn announced<F: Future>(future: Pin<Box<F>>, home: &Home<'_>) -> (Tracked<F>, Child) {
    let life = run::announce(home, Location::caller());
    let child = Child::new(life.id());
    (Tracked::new(future, life), child)
}

#[track_caller]
pub(super) fn announced_blocking<F>(run: F, runtime: Option<&::tokio::runtime::Handle>) -> (Blocking<F>, Child) {
    let life = run::announce_job(runtime, Location::caller());
    let child = Child::new(life.id());
    (Blocking::new(run, life), child)
}
