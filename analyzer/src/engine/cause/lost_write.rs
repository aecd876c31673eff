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
/// How many seeds each further pair may take.
const SEEDS_PER_PAIR: u64 = 10;
const MOST_LINES: usize = 8;

impl Attempts<'_> {
    /// Returns a line if keeping its changes prevents the failure of `best`, and repeatedly turns a failure of its steps
    /// into a pass. For the `proved` lines, an earlier failure has shown the latter.
    pub(in crate::engine) fn find_lost_write(
        &self,
        best: &Trial,
        proved: &[String],
    ) -> Result<Option<LostWrite>, Error> {
        let mut lines = lost_lines(best);
        lines.sort_by_key(|(_, write)| !proved.contains(&write.src));
        for (origin, write) in lines {
            let twin_plan = [&*best.plan, &[keep_writes(origin)]].concat();
            let pair = |number| {
                let setup = if number == 0 { best.setup.clone() } else { reseeded(&best.setup, number) };
                let twin = self.observe(&setup, &twin_plan)?.filter(|twin| !fails_alike(twin, best));
                let Some(twin) = twin else { return Ok(Pair::Contradicts) };
                let fails = number == 0 || self.observe(&setup, &best.plan)?.is_some_and(|it| it.counts());
                Ok(match (fails, twin.has_passed()) {
                    (true, true) => Pair::Supports,
                    (false, false) => Pair::Contradicts,
                    _ => Pair::SaysNothing,
                })
            };
            // The pair of `best` was selected, so it is no evidence by itself.
            let needed = if proved.contains(&write.src) { 1 } else { 1 + PAIRS };
            if let Some(runs) = collect(needed, pair)? {
                return Ok(Some(LostWrite { prevented: needed, runs, ..write }));
            }
        }
        Ok(None)
    }
}

/// What two runs with one seed show about a line.
#[derive(Clone, Copy)]
enum Pair {
    Supports,
    SaysNothing,
    Contradicts,
}

/// Returns how many seeds it has taken to get the `needed` pairs that support a line.
fn collect(needed: u64, pair: impl Fn(u64) -> Result<Pair, Error>) -> Result<Option<u64>, Error> {
    let (mut found, mut seeds) = (0, 0);
    while found < needed && seeds <= SEEDS_PER_PAIR * found.max(1) {
        match pair(seeds)? {
            Pair::Supports => found += 1,
            Pair::SaysNothing => {}
            Pair::Contradicts => return Ok(None),
        }
        seeds += 1;
    }
    Ok((found == needed).then_some(seeds))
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

#[cfg(test)]
mod tests {
    use super::Pair::*;
    use super::*;

    #[test]
    fn a_line_needs_enough_pairs_and_no_contradiction() {
        let seeds = |pairs: &[Pair]| collect(3, |seed| Ok(*pairs.get(seed as usize).unwrap_or(&SaysNothing))).unwrap();
        assert_eq!(seeds(&[Supports, SaysNothing, Supports, Supports]), Some(4));
        assert_eq!(seeds(&[Supports, Supports, Contradicts, Supports]), None);
        assert_eq!(seeds(&[Supports, Supports]), None);
    }
}
