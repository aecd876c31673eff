//! The options and seeds of simulated runs. The submodules handle hangs, tests that cannot be simulated, and the
//! comparison of a run with its replay.

pub(super) mod compare;
pub(crate) mod hangs;
pub(crate) mod left_out;
pub(crate) mod refusal;

use std::hash::{BuildHasher, RandomState};

use peerscope_analyzer::explore::schedule::Schedule;

use crate::cli::input;

/// The environment variable from which a simulated process reads its seed.
pub(crate) const SEED: &str = "PEERSCOPE_SEED";

/// The environment variable with a run's number in a soak. A simulated run's number is its seed, also in a replay.
pub(crate) const SOAK_RUN: &str = "PEERSCOPE_SOAK_RUN";

/// The options of a single run.
#[derive(clap::Args)]
#[group(skip)]
pub(crate) struct Args {
    /// Run Go or Rust code in virtual time, with a schedule that depends only on the seed
    #[arg(long)]
    pub(crate) simulate: bool,
    /// Simulate with this seed, to replay a run [default: a new one]
    #[arg(long, value_name = "N", requires = "simulate")]
    pub(crate) seed: Option<u64>,
}

impl Args {
    /// Takes the defaults from a schedule.
    pub(crate) fn follow(&mut self, schedule: &Schedule) {
        self.simulate |= schedule.is_simulated;
        self.seed.get_or_insert(schedule.seed);
    }

    /// The seed, if the run is simulated. A new one is printed at once, so that it survives any end of the run.
    pub(crate) fn choose_seed(&self) -> Option<u64> {
        let new = || {
            // Short enough to type.
            let seed = RandomState::new().hash_one(()) % 1_000_000_000;
            input::say(&[format!("simulating with --seed {seed}")]);
            seed
        };
        self.simulate.then(|| self.seed.unwrap_or_else(new))
    }
}

/// The variables that give a command its seed.
pub(crate) fn variables(seed: Option<u64>) -> impl Iterator<Item = (&'static str, String)> {
    seed.into_iter().flat_map(|seed| [SEED, SOAK_RUN].map(|name| (name, seed.to_string())))
}
