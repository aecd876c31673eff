//! Finds the write whose loss has caused the failure of a scenario with nodes.
//!
//! A loss of power undoes many changes that a correct system does not need. The experiment therefore repeats the scenario
//! with the changes of one line synced at once.

use super::attempts::{Attempts, fails_alike};
use crate::engine::trial::{Trial, reseeded};
use crate::explore::scenario::{LostWrite, keep_writes};
use crate::nodes;
use crate::runner::Error;

/// A single twin can pass by chance, because a node that restarts with other data takes other turns from then on.
const PAIRS: u64 = 4;
const MOST_SEEDS: u64 = 24;
const MOST_LINES: usize = 4;

impl Attempts<'_> {
    /// Returns a line if the failure of `best` recurs with other seeds, but never while that line's changes are kept.
    pub(in crate::engine) fn find_lost_write(&self, best: &Trial) -> Result<Option<LostWrite>, Error> {
        let mut lines = lost_lines(best);
        let mut failures = 0;
        for number in 0..MOST_SEEDS {
            let setup = if number == 0 { best.setup.clone() } else { reseeded(&best.setup, number) };
            for (origin, line) in std::mem::take(&mut lines) {
                let twin = self.observe(&setup, &[&*best.plan, &[keep_writes(origin)]].concat())?;
                lines.extend(twin.filter(|twin| !fails_alike(twin, best)).map(|_| (origin, line)));
            }
            if lines.is_empty() {
                break;
            }
            let fails = number == 0 || self.observe(&setup, &best.plan)?.is_some_and(|it| fails_alike(&it, best));
            failures += u64::from(fails);
            // The failure that was selected is no evidence.
            if failures > PAIRS {
                return Ok(Some(LostWrite { failed: failures, runs: number + 1, ..lines.swap_remove(0).1 }));
            }
        }
        Ok(None)
    }
}

/// Returns the lines that have lost a change, each with the driver's number for it. Writes come first, because syncing
/// one also keeps the name of its file.
fn lost_lines(trial: &Trial) -> Vec<(u64, LostWrite)> {
    let changes = trial.outcome.traces.iter().flat_map(nodes::damaged_changes);
    let mut lost = Vec::from_iter(changes.filter(|it| it.field("fate") != Some("interrupted")));
    lost.sort_by_key(|it| it.field("change") != Some("write"));
    let mut lines = Vec::<(u64, LostWrite)>::new();
    for (origin, write) in lost.into_iter().filter_map(|it| Some((it.field("origin")?, LostWrite::of(it)?))) {
        if lines.len() < MOST_LINES && lines.iter().all(|(other, _)| *other != origin) {
            lines.push((origin, write));
        }
    }
    lines
}
