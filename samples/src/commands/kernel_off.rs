//! A stub of the `kernel` subcommand for builds without the `kernels` feature, which would need crossbeam's channels.

use super::run::Options;

const MISSING: &str =
    "built without the `kernels` feature; use `cargo run -p peerscope-samples --features kernels -- kernel`";

pub(crate) fn kernel(_: Option<&str>, _: &Options) -> Result<(), String> {
    Err(MISSING.to_owned())
}

pub(crate) fn play(_: &str, _: &Options) -> Result<(), String> {
    Err(MISSING.to_owned())
}
