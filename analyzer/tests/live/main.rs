//! `peerscope` beside programs that run: `run`, and what follows a trace that grows. The programs are parts of this test
//! binary, each played in a process of its own.
#![cfg(unix)]

mod agreement;
mod common;
mod follow;
mod interrupted;
mod parts;
mod programs;
mod provoke;
mod run;
mod scenarios;
mod simulation;
mod soak;
mod terminal;
mod test_command;
