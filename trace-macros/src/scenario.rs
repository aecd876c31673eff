//! Runs the scenarios of `peerscope search` on a Raft: random commands, partitions, crashes and snapshots.
//!
//! Implement [`Cluster`], and call [`run`] in a test named `peerscope_scenario`. For talent-plan's lab,
//! [`talent_plan_scenarios!`](crate::talent_plan_scenarios) does both. The search generates and shrinks the scenarios.
//! Without it, the test only commits one command.

// `analyzer/run/rust/lab/runtime` also compiles `cluster`, `delays`, `driver`, `service`, `steps` and `watchdog`, with its own `record`.
// They may use only std and each other.
mod cluster;
mod delays;
mod driver;
mod lanes;
pub(crate) mod record;
mod service;
pub(crate) mod steps;
mod talent_plan;
mod watchdog;

pub use self::cluster::{Cluster, Fault};
pub use self::delays::Leg;
pub use self::service::Service;

/// Executes the scenario that `peerscope search` has chosen. `create` gets the number of peers, and starts none of them.
///
/// In a search, the process exits with a failure if a call of the cluster does not return within 30 s.
///
/// # Panics
/// If the peers apply wrong entries, or do not agree again after the last fault.
#[track_caller]
pub fn run<C: Cluster>(create: impl FnOnce(usize) -> C) {
    let plan = steps::load(&std::env::var_os("PEERSCOPE_PLAN").unwrap_or_default());
    let mut cluster = create(plan.size());
    driver::run(&mut lanes::Lanes::new(&mut cluster, plan.size()), &plan);
}
