//! Runs the scenarios of `peerscope search` on a Raft or a key/value service.
//!
//! All modules except `record` and `store` are links to those of the `peerscope` crate. The generic functions do little,
//! because they are compiled with the user's code, without optimization.

mod cluster;
mod delays;
mod driver;
mod record;
mod service;
mod steps;
mod store;
mod watchdog;

pub use self::cluster::{Cluster, Fault};
pub use self::delays::Leg;
pub use self::service::Service;
pub use self::store::{Clerk, Store};

/// Executes the scenario on a Raft, and panics if a check fails. `create` gets the number of peers, and starts none.
#[track_caller]
pub fn run<C: Cluster>(create: impl FnOnce(usize) -> C) {
    let plan = steps::load();
    driver::run(&mut create(plan.size()), &plan);
}

/// As [`run`], for a key/value service. `create` also learns whether the servers must take snapshots.
#[track_caller]
pub fn run_store<C: Store>(create: impl FnOnce(usize, bool) -> C) {
    let plan = steps::load();
    store::run(&mut create(plan.size(), store::snapshots(&plan).is_some()), &plan);
}
