//! The named rules for failures that need a delay.

use std::time::Duration;

use peerscope_explore::tuning::experiment::longest_pause_ns;
use peerscope_run::supervisor::ns;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Policy {
    /// A test must survive any pause shorter than this. Each failure is reduced to its deciding choice, to measure that.
    Survive(Duration),
    /// The rule of `--provoke`: a failure does not count if a clock decided it, however short the delay.
    Lenient,
}

impl Policy {
    /// Returns the longest pause that is no excuse for a failure.
    pub(crate) fn pause_ns(self) -> u64 {
        match self {
            Policy::Survive(pause) => longest_pause_ns(ns(pause)),
            Policy::Lenient => 0,
        }
    }

    pub(crate) fn measures_margins(self) -> bool {
        self != Policy::Lenient
    }
}
