//! The recorder's main integration tests. Each runs a *scenario*, a small program that uses `peerscope`, in a child
//! process, and then checks the trace file that it wrote.

#![cfg(all(feature = "record", feature = "tracing", unix))]

#[path = "../common/mod.rs"]
mod common;

mod condvar;
mod dprintf;
// Injects faults with seccomp.
#[cfg(target_os = "linux")]
mod faults;
mod files;
mod filters;
mod foreign;
mod fork;
mod groups;
mod identity;
mod kills;
mod mpsc;
mod mutex;
mod networks;
mod observed;
mod once;
mod once_each;
mod own;
mod panics;
mod printing;
mod restoring;
mod ring;
mod rw_lock;
mod shared;
mod signals;
mod simulated;
mod size;
mod slots;
mod survival;
mod switching;
mod threads;
mod vocabulary;
mod waiting;
mod watchdog;
