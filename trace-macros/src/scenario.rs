//! Runs the scenarios of `peerscope search` on a Raft: random commands, partitions, crashes and snapshots.
//!
//! Implement [`Cluster`], and call [`run`] in a test named `peerscope_scenario`. For talent-plan's lab,
//! [`talent_plan_scenarios!`](crate::talent_plan_scenarios) does both. The search generates and shrinks the scenarios.
//! Without it, the test only commits one command.

mod cluster;
mod delays;
mod driver;
mod service;
mod steps;
mod talent_plan;

pub use self::cluster::{Cluster, Fault};
pub use self::delays::Leg;
pub use self::driver::run;
pub use self::service::Service;
