//! The seeds and dates of simulated runs. The submodules handle hangs, tests that cannot be simulated, and the
//! comparison of a run with its replay.

pub mod compare;
pub mod digest;
pub mod earlier;
pub mod hangs;
pub mod left_out;
pub mod recipe;
pub mod refusal;
pub mod replay;

use peerscope_explore::schedule::Date;

/// The environment variable from which a simulated process reads its seed.
pub(crate) const SEED: &str = "PEERSCOPE_SEED";

/// The environment variable with the Unix time before which a simulated wall clock does not start.
pub const DATE: &str = "PEERSCOPE_DATE";

/// The environment variable with a run's number in a soak. A simulated run's number is its seed, also in a replay.
const SOAK_RUN: &str = "PEERSCOPE_SOAK_RUN";

/// The variables that give a command its seed and date, and its number in a soak.
pub fn variables(seed: Option<u64>, date: Date, number: Option<usize>) -> impl Iterator<Item = (&'static str, String)> {
    let values = [(SEED, seed), (DATE, seed.map(|_| date.seconds())), (SOAK_RUN, number.map(|it| it as u64).or(seed))];
    values.into_iter().filter_map(|(name, value)| Some((name, value?.to_string())))
}
