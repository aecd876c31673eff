//! End-to-end tests of `peerscope` with running programs: `run`, and the commands that follow a growing trace.
//!
//! The programs are part of this test binary, which starts itself again in a new process for each.
#![cfg(unix)]

mod agreement;
mod children;
mod cluster;
mod common;
mod dprintf;
mod failures;
mod follow;
mod interrupted;
mod parts;
mod prints;
mod programs;
mod provoke;
mod run;
mod scenarios;
mod simulation;
mod soak;
mod terminal;
mod test_command;
