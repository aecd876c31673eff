//! How the search of a 6.824 / 6.5840 lab differs from that of any other program.
//!
//! A lab's tests take minutes in real time, and its peers draw random timeouts. Any hold therefore changes the rest of a
//! run, so experiments show little there. The detectors know Raft, and name the cause instead.

use peerscope_run::outcome::Outcome;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Profile {
    /// Whether its tests are short enough for runs in real time, and for the time limit of such a run.
    pub(crate) has_short_tests: bool,
    /// Whether a test may need those that run before it.
    pub(crate) may_share_state: bool,
    /// Whether its assertions allow for a slow machine.
    pub(crate) tolerates_slowdown: bool,
    /// Whether a detector's finding is explanation enough. A failure then gets only one short examination.
    pub(crate) relies_on_detectors: bool,
    /// Whether experiments may try a hold alone, or at another line. In a lab, that would be a different fault.
    pub(crate) moves_holds: bool,
    /// Whether further runs can check a pair of operations or a timer. Otherwise a cause needs an exact pair.
    pub(crate) cross_checks: bool,
    /// Whether its test starts nodes, and executes the steps of a scenario on them.
    pub(crate) has_nodes: bool,
}

impl Profile {
    pub(crate) const PROGRAM: Profile = Profile {
        has_short_tests: true,
        may_share_state: true,
        tolerates_slowdown: false,
        relies_on_detectors: false,
        moves_holds: true,
        cross_checks: true,
        has_nodes: false,
    };

    pub(crate) const LAB: Profile = Profile {
        has_short_tests: false,
        may_share_state: false,
        tolerates_slowdown: true,
        relies_on_detectors: true,
        moves_holds: false,
        cross_checks: false,
        has_nodes: false,
    };

    /// Nodes draw random timeouts too.
    pub(crate) const NODES: Profile = Profile { has_nodes: true, ..Profile::LAB };

    pub(crate) fn of(outcome: &Outcome) -> Profile {
        if outcome.has_nodes {
            Profile::NODES
        } else if outcome.is_lab {
            Profile::LAB
        } else {
            Profile::PROGRAM
        }
    }
}

impl Default for Profile {
    fn default() -> Profile {
        Profile::PROGRAM
    }
}
