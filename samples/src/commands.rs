//! The subcommands of `peerscope-samples`, one per file. Each returns its error as a message for the user.

pub(crate) mod demo;
#[cfg_attr(not(feature = "kernels"), path = "commands/kernel_off.rs")]
pub(crate) mod kernel;
pub(crate) mod list;
pub(crate) mod run;
