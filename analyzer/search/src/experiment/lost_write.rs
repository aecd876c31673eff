//! Finds the write whose loss has caused the failure of a scenario with nodes.
//!
//! A loss of power undoes many changes that a correct system does not need. The experiment therefore repeats the scenario
//! with the changes of one line synced at once.

use std::collections::BTreeSet;

use peerscope_detect::finding::Severity;
use peerscope_detect::nodes;
use peerscope_explore::plan::Injection;
use peerscope_explore::scenario::{LostWrite, keep_writes};
use peerscope_report::report::twin::Unsynced;
use peerscope_run::Error;
use peerscope_trace::model::Event;

use super::attempts::Attempts;
use super::trial::{Trial, fails_alike, reseeded};

/// A single twin can pass by chance, because a node that restarts with other data takes other turns from then on.
const PAIRS: u64 = 4;
/// How many seeds each further pair may take.
const SEEDS_PER_PAIR: u64 = 10;
const MOST_LINES: usize = 8;

/// A line whose unsynced change has caused a failure.
pub(crate) struct Loss {
    /// For the description of the scenario.
    pub write: LostWrite,
    /// For the file beside the traces.
    pub unsynced: Unsynced,
}

/// Returns a line whose unsynced changes have caused the failure of `best`, if there is one. Syncing them must prevent
/// that failure, and turn a failure into a pass under several other seeds. For the `proved` lines, an earlier failure has
/// already shown the latter.
pub(crate) fn find(attempts: &Attempts<'_>, best: &Trial, proved: &[String]) -> Result<Option<Loss>, Error> {
    let mut lines = lost_lines(best);
    // The proved lines come first.
    lines.sort_by_key(|line| !proved.contains(&line.write.src));
    for line in lines {
        // A pair is one seed's run with and without syncing. The seed of `best` was chosen because it fails, so a new
        // line needs further pairs.
        let needed_pairs = if proved.contains(&line.write.src) { 1 } else { 1 + PAIRS };
        if let Some(loss) = try_line(attempts, best, line, needed_pairs)? {
            return Ok(Some(loss));
        }
    }
    Ok(None)
}

/// Runs the scenario of `best` with and without syncing the changes of `line`, until `needed_pairs` seeds show that
/// this prevents its failure.
///
/// Returns `None` if a run contradicts that, or if such seeds are too rare.
fn try_line(attempts: &Attempts<'_>, best: &Trial, line: Line, needed_pairs: u64) -> Result<Option<Loss>, Error> {
    let mut synced_plan = best.plan.clone();
    synced_plan.push(keep_writes(line.origin));

    // The first pair of runs is `best` itself and its twin, the same run with those changes synced.
    let Some(twin) = attempts.observe(&best.setup, &synced_plan)? else { return Ok(None) };
    if fails_alike(&twin, best) {
        return Ok(None);
    }
    let prevents = prevented(best, &twin);
    let own_pair = if twin.has_passed() { Pair::Supports } else { Pair::SaysNothing };
    // Its trace can be large, and many more runs follow.
    drop(twin);

    let pair = |number| if number == 0 { Ok(own_pair) } else { run_pair(attempts, best, &synced_plan, number) };
    let Some(runs) = collect(needed_pairs, pair)? else { return Ok(None) };
    let Line { file, write, .. } = line;
    let unsynced = Unsynced { src: write.src.clone(), file, text: write.text.clone(), prevents };
    Ok(Some(Loss { write: LostWrite { prevented: needed_pairs, runs, ..write }, unsynced }))
}

/// Runs `synced_plan`, and then the plan of `best`, under the other seed with this `number`. Returns whether those two
/// runs support the claim that syncing prevents the failure.
fn run_pair(attempts: &Attempts<'_>, best: &Trial, synced_plan: &[Injection], number: u64) -> Result<Pair, Error> {
    let setup = reseeded(&best.setup, number);
    let Some(synced) = attempts.observe(&setup, synced_plan)? else { return Ok(Pair::Contradicts) };
    if fails_alike(&synced, best) {
        return Ok(Pair::Contradicts);
    }
    let fails_unsynced = attempts.observe(&setup, &best.plan)?.is_some_and(|trial| trial.failure_counts());
    let passes_synced = synced.has_passed();
    if fails_unsynced && passes_synced {
        Ok(Pair::Supports)
    } else if !fails_unsynced && !passes_synced {
        Ok(Pair::Contradicts)
    } else {
        // Both runs have passed, or both have failed.
        Ok(Pair::SaysNothing)
    }
}

/// Returns the detectors that find an error in `best`, but none in its `twin`.
fn prevented(best: &Trial, twin: &Trial) -> Vec<String> {
    let in_failure = detectors_with_errors(best);
    let in_twin = detectors_with_errors(twin);
    in_failure.difference(&in_twin).map(|name| (*name).to_owned()).collect()
}

fn detectors_with_errors(trial: &Trial) -> BTreeSet<&str> {
    let findings = trial.outcome.reports.iter().flat_map(|report| &report.findings);
    findings.filter(|it| it.severity == Severity::Error).map(|it| it.detector).collect()
}

/// What two runs with one seed show about a line.
#[derive(Clone, Copy)]
enum Pair {
    Supports,
    SaysNothing,
    Contradicts,
}

/// Asks for the `pair` of one seed after another. Returns how many seeds it has taken to get the `needed` pairs that
/// support a line, or `None` if one contradicts it or they are too rare.
fn collect(needed: u64, pair: impl Fn(u64) -> Result<Pair, Error>) -> Result<Option<u64>, Error> {
    let mut found = 0;
    let mut seeds = 0;
    // Each pair that is found allows some more seeds, so a line without support is given up early.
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

impl Line {
    /// Reads the event of a change that a loss of power has undone.
    fn of(change: Event<'_>) -> Option<Line> {
        let origin = change.field("origin")?;
        let file: &str = change.field("file")?;
        Some(Line { origin, file: file.into(), write: LostWrite::of(change)? })
    }
}

/// Estimates how many runs [`find`] needs: one for each line, and about three seeds for each pair that proves one.
pub(crate) fn likely_runs(trial: &Trial) -> u32 {
    const RUNS_OF_PROOF: u32 = 2 * 3 * PAIRS as u32;
    match lost_lines(trial).len() as u32 {
        0 => 0,
        lines => lines + RUNS_OF_PROOF,
    }
}

/// Returns the first few lines that have lost a change in `trial`, each of them once.
fn lost_lines(trial: &Trial) -> Vec<Line> {
    let changes = trial.outcome.traces.iter().flat_map(nodes::damaged_changes);
    // A change with the fate `interrupted` is not lost: its node has only crashed just after it.
    let mut lost = Vec::from_iter(changes.filter(|it| it.field("fate") != Some("interrupted")));
    // Writes come first, because syncing one also keeps the name of its file.
    lost.sort_by_key(|it| it.field("change") != Some("write"));
    let mut lines = Vec::<Line>::new();
    for line in lost.into_iter().filter_map(Line::of) {
        let is_new = lines.iter().all(|earlier| earlier.origin != line.origin);
        if is_new && lines.len() < MOST_LINES {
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
