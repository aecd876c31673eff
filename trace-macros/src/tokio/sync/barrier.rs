//! A drop-in replacement for `tokio::sync::Barrier` that records each task's arrival and wait in the trace.

use std::future::Future;

use ::tokio::sync::BarrierWaitResult;

use super::super::wait::{Wait, watch};
use crate::recording::context::task;
use crate::tracking::group::{Parties, Round};
use crate::tracking::identity::Name;
use crate::tracking::seen::Seen;

/// As [`tokio::sync::Barrier`](::tokio::sync::Barrier), recorded like [`sync::Barrier`](crate::sync::Barrier).
pub struct Barrier {
    parties: Parties,
    inner: ::tokio::sync::Barrier,
}

impl Barrier {
    /// As [`Barrier::new`](::tokio::sync::Barrier::new).
    #[track_caller]
    pub fn new(n: usize) -> Self {
        Self::named("Barrier", n)
    }

    /// Creates a barrier with a name to show in reports.
    #[track_caller]
    pub fn named(name: &'static str, n: usize) -> Self {
        Barrier { parties: Parties::new(Name::Given(name), n), inner: ::tokio::sync::Barrier::new(n) }
    }

    /// As [`Barrier::wait`](::tokio::sync::Barrier::wait).
    #[track_caller]
    pub fn wait(&self) -> impl Future<Output = BarrierWaitResult> {
        let seen = Seen::here();
        async move {
            // As in tokio, the task arrives at the first poll.
            let round = task::awaits(|| self.parties.arrives(seen));
            watch(seen, self.inner.wait(), Arrived(&self.parties, round), |arrived, seen, result| {
                arrived.0.passes(seen, arrived.1);
                result
            })
            .await
        }
    }
}

/// A task that has arrived and waits for the others.
struct Arrived<'a>(&'a Parties, Round);

impl Wait for Arrived<'_> {
    // The wait was already recorded on arrival, so that it precedes the last task's arrival.
    fn begins(&mut self, _: Seen) {}

    fn is_cancelled(&self, seen: Seen) {
        self.0.gives_up(seen);
    }
}

crate::forward::debug!(Barrier => inner);
