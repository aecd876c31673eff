//! A drop-in replacement for madsim's task spawning. Each task is recorded in the trace, and belongs to the peer of the
//! simulated node that spawns it.

pub use sim::task::Task;

use crate::world;

/// As [`sim::task::spawn`].
#[track_caller]
pub fn spawn<F: Future<Output: Send> + Send + 'static>(future: F) -> Task<F::Output> {
    spawn_local(future)
}

/// As [`sim::task::spawn_local`].
#[track_caller]
pub fn spawn_local<F: Future + 'static>(future: F) -> Task<F::Output> {
    sim::task::spawn_local(world::timed(peerscope::task::unnamed(future)))
}
