//! Repeats a run under a watch rule, which records each operation on a shared object, and can hold one of them up.

use peerscope_explore::pair::{Watch, Watched};
use peerscope_explore::plan::Injection;
use peerscope_run::Error;

use super::attempts::Attempts;
use super::probes::Probe;
use super::trial::{Setup, Trial};

/// As [`Watch::until`], lets all operations that can go before the one that is held up.
pub(super) const UNTIL_ALL: u64 = 0;

pub(super) struct WatchedRun {
    pub watched: Watched,
    pub result: Probe,
}

/// Runs `setup` with `plan` under `watch`, a rule that records the operations on shared objects and can hold one up.
/// Compares the result with the failure of `best`.
///
/// Returns `None` unless the run finishes with exactly one trace.
pub(super) fn run(
    attempts: &Attempts<'_>,
    best: &Trial,
    setup: &Setup,
    plan: &[Injection],
    watch: Watch,
) -> Result<Option<WatchedRun>, Error> {
    let setup = Setup { watch: Some(watch), ..setup.clone() };
    let Some(trial) = attempts.observe(&setup, plan)? else { return Ok(None) };
    let [trace] = &trial.outcome.traces[..] else { return Ok(None) };
    let result = if trial.cause() == best.cause() {
        Probe::FailsAlike
    } else if trial.has_passed() {
        Probe::Passes
    } else {
        Probe::Unknown
    };
    Ok(Some(WatchedRun { watched: Watched::read(trace), result }))
}

/// Runs `plan` in the setup of `best` under `watch`. Returns what that has recorded, if the run ends as `expected`.
pub(super) fn expecting(
    attempts: &Attempts<'_>,
    best: &Trial,
    plan: &[Injection],
    watch: Watch,
    expected: Probe,
) -> Result<Option<Watched>, Error> {
    match run(attempts, best, &best.setup, plan, watch)? {
        Some(run) if run.result == expected => Ok(Some(run.watched)),
        _ => Ok(None),
    }
}
