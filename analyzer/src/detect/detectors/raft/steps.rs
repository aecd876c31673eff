//! Single Raft steps, checked against Figures 2 and 13.

mod appends;
mod context;
mod crashes;
mod get_state;
pub(crate) mod invalid_step;
mod requests;
mod roles;
mod rules;
mod votes;
mod witnesses;
