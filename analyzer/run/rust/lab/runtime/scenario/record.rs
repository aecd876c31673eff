//! Records the phases of a scenario, and ends its injected delays. Other modules record its peers, faults and operations.

pub(super) use crate::notes::{cause, commands, election, phase, recovery};

unsafe extern "C" {
    #[link_name = "peerscope_scheduler_end_delays"]
    pub(super) safe fn end_delays();
}
