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

use std::ffi::{CStr, OsStr, c_char};
use std::os::unix::ffi::OsStrExt;

pub use self::cluster::{Cluster, Fault};
pub use self::delays::Leg;
pub use self::service::Service;
pub use self::store::{Clerk, Store};

/// Executes the scenario on a Raft, and panics if a check fails. `create` gets the number of peers, and starts none.
#[track_caller]
pub fn run<C: Cluster>(create: impl FnOnce(usize) -> C) {
    let plan = load_plan();
    driver::run(&mut create(plan.size()), &plan);
}

/// As [`run`], for a key/value service. `create` also learns whether the servers must take snapshots.
#[track_caller]
pub fn run_store<C: Store>(create: impl FnOnce(usize, bool) -> C) {
    let plan = load_plan();
    store::run(&mut create(plan.size(), store::snapshots(&plan).is_some()), &plan);
}

/// `std::env` would copy the path, whose length would then move the program's memory.
fn load_plan() -> steps::Plan {
    unsafe extern "C" {
        fn getenv(name: *const c_char) -> *const c_char;
    }
    // SAFETY: the test has started no thread that could change the environment, and a value is a C string.
    let path = unsafe { getenv(c"PEERSCOPE_PLAN".as_ptr()).as_ref().map_or(c"", |path| CStr::from_ptr(path)) };
    steps::load(OsStr::from_bytes(path.to_bytes()))
}
