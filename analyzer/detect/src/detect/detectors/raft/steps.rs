//! The `invalid-step` detector and its rules. It checks each step of a Raft peer, such as the handling of one request,
//! against Figures 2 and 13 of the Raft paper.

mod appends;
mod context;
mod crashes;
mod get_state;
pub(crate) mod invalid_step;
mod requests;
mod roles;
mod rules;
mod start;
mod votes;
mod witnesses;
