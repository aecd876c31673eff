//! Finds the write whose loss has caused the failure of a scenario with nodes.
//!
//! A loss of power undoes many changes that a correct system does not need. The experiment therefore repeats the scenario
//! with the changes of one line synced at once.

use std::cell::RefCell;
use std::collections::BTreeSet;

use peerscope_explore::scenario::{LostWrite, keep_writes};
use peerscope_run::Error;

use super::attempts::{Attempts, fails_alike};
use crate::detect::finding::Severity;
use crate::experiment::trial::{Trial, reseeded};
use crate::nodes;
use crate::report::twin::Unsynced;

/// A single twin can pass by chance, because a node that restarts with other data takes other turns from then on.
const PAIRS: u64 = 4;
/// How many seeds each further pair may take.
const SEEDS_PER_PAIR: u64 = 10;
const MOST_LINES: usize = 8;

impl Attempts<'_> {
    /// Returns a line if keeping its changes prevents the failure of `best`, and repeatedly turns a failure of its steps
    /// into a pass. For the `proved` lines, an earlier failure has shown the latter.
    pub(crate) fn find_lost_write(
        &self,
        best: &Trial,
        proved: &[String],
    ) -> Result<Option<(LostWrite, Unsynced)>, Error> {
        let mut lines = lost_lines(best);
        lines.sort_by_key(|line| !proved.contains(&line.write.src));
        for Line { origin, file, write } in lines {
            let prevents = RefCell::default();
            let twin_plan = [&*best.plan, &[keep_writes(origin)]].concat();
            let pair = |number| {
                let setup = if number == 0 { best.setup.clone() } else { reseeded(&best.setup, number) };
                let twin = self.observe(&setup, &twin_plan)?.filter(|twin| !fails_alike(twin, best));
                let Some(twin) = twin else { return Ok(Pair::Contradicts) };
                if number == 0 {
                    prevents.replace(prevented(best, &twin));
                }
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
                let (src, text) = (write.src.clone(), write.text.clone());
                let unsynced = Unsynced { src, file, text, prevents: prevents.take() };
                return Ok(Some((LostWrite { prevented: needed, runs, ..write }, unsynced)));
            }
        }
        Ok(None)
    }
}

/// Returns the detectors that find an error in `best`, but none in its `twin`.
fn prevented(best: &Trial, twin: &Trial) -> Vec<String> {
    let [failing, synced] = [best, twin].map(|trial| {
        let findings = trial.outcome.reports.iter().flat_map(|report| &report.findings);
        BTreeSet::from_iter(findings.filter(|it| it.severity == Severity::Error).map(|it| it.detector))
    });
    failing.difference(&synced).map(|name| (*name).to_owned()).collect()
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

/// A line that has lost a change of one file.
struct Line {
    /// The driver's number for it.
    origin: u64,
    file: String,
    write: LostWrite,
}

/// Returns the lines that have lost a change. Writes come first, because syncing one also keeps the name of its file.
fn lost_lines(trial: &Trial) -> Vec<Line> {
    let changes = trial.outcome.traces.iter().flat_map(nodes::damaged_changes);
    let mut lost = Vec::from_iter(changes.filter(|it| it.field("fate") != Some("interrupted")));
    lost.sort_by_key(|it| it.field("change") != Some("write"));
    let lost = lost.into_iter().filter_map(|it| {
        Some(Line { origin: it.field("origin")?, file: it.field::<&str>("file")?.into(), write: LostWrite::of(it)? })
    });
    let mut lines = Vec::<Line>::new();
    for line in lost {
        if lines.len() < MOST_LINES && lines.iter().all(|other| other.origin != line.origin) {
            lines.push(line);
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
