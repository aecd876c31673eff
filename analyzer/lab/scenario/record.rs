//! Records the phases of a scenario. Other modules of this crate record its peers, faults and operations.

pub(super) use crate::notes::phase;
