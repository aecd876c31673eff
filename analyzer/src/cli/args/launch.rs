//! The options that the commands which run a program share: what to instrument, to simulate and to inject.

use std::ffi::OsString;
use std::hash::{BuildHasher, RandomState};
use std::time::UNIX_EPOCH;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use peerscope_explore::network::Fault;
use peerscope_explore::schedule::{Date, Schedule};
use peerscope_run::go::{Instrument, Project};
use peerscope_run::launcher::detailed;
use peerscope_run::simulation;

use crate::cli::{Failure, input};

pub(crate) const DATE_HELP: &str =
    "Start the simulated wall clock on this day in UTC, such as 2026-01-31 [default: tomorrow]";

#[derive(Clone, Copy, Default, clap::ValueEnum)]
pub(crate) enum When {
    #[default]
    Auto,
    Always,
    Never,
}

impl From<When> for detailed::When {
    fn from(when: When) -> detailed::When {
        match when {
            When::Auto => detailed::When::Auto,
            When::Always => detailed::When::Always,
            When::Never => detailed::When::Never,
        }
    }
}

#[derive(Clone, clap::Args)]
#[group(skip)]
pub(crate) struct Go {
    /// Instrument the Go code that CMD builds; `auto` covers `go test`, `go run`, and `make` in a Go project
    #[arg(long, value_name = "WHEN", value_enum, default_value_t)]
    go: When,
}

impl Go {
    pub(crate) fn instrument(&self) -> Instrument {
        match self.go {
            When::Auto => Instrument::Auto,
            When::Always => Instrument::Always,
            When::Never => Instrument::Never,
        }
    }

    /// The Go project that `command` builds, if it is to be instrumented.
    pub(crate) fn project(&self, command: &[OsString]) -> Option<Project> {
        self.instrument().project(command)
    }
}

/// The options of a single run.
#[derive(clap::Args)]
#[group(skip)]
pub(crate) struct Simulation {
    /// Run Go or Rust code in virtual time, with a schedule that depends only on the seed
    #[arg(long)]
    pub(crate) simulate: bool,
    /// Simulate with this seed, to replay a run [default: a new one]
    #[arg(long, value_name = "N", requires = "simulate")]
    pub(crate) seed: Option<u64>,
    #[arg(long, value_name = "DATE", help = DATE_HELP, requires = "simulate")]
    pub(crate) date: Option<Date>,
}

impl Simulation {
    /// Takes the defaults from a schedule.
    pub(crate) fn follow(&mut self, schedule: &Schedule) {
        self.simulate |= schedule.is_simulated;
        self.seed.get_or_insert(schedule.seed);
        self.date = self.date.or(schedule.is_simulated.then_some(schedule.date));
    }

    /// The seed, if the run is simulated.
    pub(crate) fn choose_seed(&self) -> Option<u64> {
        self.simulate.then(|| seed_or_new(self.seed))
    }
}

/// A new seed is printed at once, so that it survives any end of the run.
pub(crate) fn seed_or_new(seed: Option<u64>) -> u64 {
    seed.unwrap_or_else(|| {
        // Short enough to type.
        let seed = RandomState::new().hash_one(()) % 1_000_000_000;
        input::say(&[format!("simulating with --seed {seed}")]);
        seed
    })
}

/// The default is the next day, so that nothing which exists already lies in the future, and a seed gives the same run
/// all day.
pub(crate) fn date_or_next(date: Option<Date>) -> Result<Date, Failure> {
    let seconds = match std::env::var(simulation::DATE) {
        Ok(text) if !text.is_empty() => text.parse().ok(),
        _ => Some(UNIX_EPOCH.elapsed().unwrap_or_default().as_secs() + 1),
    };
    let invalid = || Failure::Input(format!("invalid {}: expected a Unix time before the year 2100", simulation::DATE));
    date.or_else(|| Date::not_before(seconds?)).ok_or_else(invalid)
}

/// The options of a search.
#[derive(Clone, clap::Args)]
#[group(skip)]
pub(crate) struct Faults {
    /// Also try these faults on simulated sockets in a search, which a healthy test may not survive
    #[arg(long, value_name = "KINDS", value_delimiter = ',', requires = "provoke", requires = "simulate")]
    #[arg(value_parser = PossibleValuesParser::new(["reset", "partition", "lose", "repeat", "late"]).try_map(fault))]
    pub(crate) faults: Vec<Fault>,
}

fn fault(name: String) -> Result<Fault, &'static str> {
    Fault::from_name(&name).ok_or("expected reset, partition, lose, repeat or late")
}

/// How slow a machine the tests must survive.
#[derive(clap::Args)]
pub(crate) struct Pause {
    /// Call a test flaky if a pause shorter than this breaks it, as on a busy machine; 0 tries no such pauses
    #[arg(long, value_name = "TIME", default_value = DEFAULT_PAUSE, value_parser = pause)]
    pub(crate) pause: std::time::Duration,
}

/// On a busy machine, tests of public libraries really fail with margins of up to about 20 ms. This leaves some room.
pub(crate) const DEFAULT_PAUSE: &str = "100ms";

pub(crate) fn pause(text: &str) -> Result<std::time::Duration, &'static str> {
    if text == "0" { Ok(std::time::Duration::ZERO) } else { super::duration(text) }
}
