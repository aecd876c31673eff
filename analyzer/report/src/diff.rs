//! Compares passing runs with failing runs, and ranks what the failing ones do differently.
//!
//! Each run is reduced to counts of *behaviors*: a source line reached, a state transition, an RPC outcome. A behavior
//! contains no time stamp, peer or id, so runs that differ only in timing have much the same ones.

mod behaviors;
mod rank;
mod text;

use std::path::PathBuf;

use peerscope_detect::facts::Facts;
use peerscope_trace::read::{self, ProblemKind};
use serde::Serialize;

use self::behaviors::Corpus;
use crate::report;
use crate::settings::Settings;

/// How to compare.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// Match events by file instead of by line, to compare two versions of the source.
    pub ignore_lines: bool,
    /// The bad runs failed and the good runs passed, even if their traces do not show it.
    pub known_to_fail: bool,
    /// List weak differences even if nothing else distinguishes the runs.
    pub all: bool,
}

/// How the bad runs differ from the good ones.
#[derive(Clone, Debug, Default, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "diff"))]
pub struct Comparison {
    /// Whether the runs differ by more than timing noise.
    pub differ: bool,
    /// The number of good runs.
    pub good_runs: usize,
    /// The number of bad runs.
    pub bad_runs: usize,
    /// Errors, panics and exit statuses that distinguish the sides.
    pub failures: Vec<Difference>,
    /// What the bad runs do more, the most suspicious first; one entry per source line.
    pub extra: Vec<Difference>,
    /// What the bad runs do less.
    pub missing: Vec<Difference>,
    /// The number of weak differences that are not listed.
    pub noise: usize,
    /// Caveats about the comparison.
    pub notes: Vec<String>,
}

/// A behavior that one side shows more than the other.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Difference {
    /// Its description.
    pub what: String,
    /// Its source location.
    pub src: Option<String>,
    /// The test in which it differs.
    pub test: Option<String>,
    /// Its frequency in the good runs.
    pub good: Frequency,
    /// Its frequency in the bad runs.
    pub bad: Frequency,
    /// Whether chance is an unlikely explanation.
    pub significant: bool,
    /// A run that shows it.
    pub path: String,
    /// Its first event in that run.
    pub event: u32,
}

/// How often one side shows a behavior.
#[derive(Clone, Copy, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Frequency {
    /// The runs that show it.
    pub runs: usize,
    /// The runs that were compared.
    pub of: usize,
    /// Its occurrences in all of them.
    pub count: u64,
}

/// Compares two sets of runs, each given as its trace files. Only one trace is in memory at a time.
///
/// # Errors
/// If a run cannot be read.
pub fn compare(
    good: &[Vec<PathBuf>],
    bad: &[Vec<PathBuf>],
    settings: &Settings,
    options: Options,
) -> Result<Comparison, read::Error> {
    let load = |by_test: bool| {
        let mut corpus = Corpus::new(good.len(), by_test, options.ignore_lines);
        for files in good.iter().chain(bad) {
            let read::Reading { trace, problems, notes } = settings.open(files)?;
            corpus.notes.extend(notes.into_iter().filter(|_| !settings.rules().is_empty()));
            let path = files.first().and_then(|file| if files.len() == 1 { Some(&**file) } else { file.parent() });
            let path = path.map(|path| path.display().to_string()).unwrap_or_default();
            if let Some(problem) = problems.iter().find(|problem| problem.kind != ProblemKind::CutOff) {
                corpus.notes.push(format!("{path}: {}: {}", problem.kind.name(), problem.detail));
            } else if trace.is_empty() {
                corpus.notes.push(format!("{path}: the trace has no events"));
            }
            let facts = Facts::new(&trace, &problems);
            corpus.add(path, &facts, &report::check_facts(&facts, &settings.options));
        }
        Ok(corpus)
    };
    let mut corpus = load(true)?;
    if corpus.has_disjoint_tests() {
        corpus = load(false)?;
        corpus.notes.push("the two sides have no test in common, so whole runs were compared".into());
    }
    Ok(rank::compare(&corpus, options))
}
