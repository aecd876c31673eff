//! The schedule file, which stores a seed with the preemptions, delays and network faults that make a run fail.
//!
//! A *saved failure* is a schedule that also says how the run failed. `docs/reference/schedule.md` describes the format.

mod date;
mod parse;
mod renames;
mod saved_run;
mod write;

use std::ops::RangeInclusive;

use peerscope_report::report::escape::clip;
use serde::Serialize;

use super::plan::{Effect, Injection, Rule};
use super::source::split;

pub use self::date::Date;
use self::saved_run::SavedRun;
pub use self::saved_run::{Digest, DrawnAs};
pub use super::source::{Anchor, Sources};

/// The version that is written. Each version has only added keys and values, so one parser reads them all.
const VERSION: u64 = 13;
/// The title of a failure can quote any amount of a test's output, and a saved failure should stay small.
const MAX_TITLE: usize = 300;
/// An hour. A longer delay is a typing error, since tests time out sooner.
pub(super) const MAX_DELAY_NS: u64 = 3_600_000_000_000;
/// 100 days. A pause is in virtual time, and the text of a longer one would not be parsed exactly.
pub(super) const MAX_PAUSE_NS: u64 = 2400 * MAX_DELAY_NS;
const TABLES: [&str; 6] = ["preemption", "delay", "fault", "pause", "choice", "step"];
/// The recorders draw ranks up to this, which makes ties rare.
const MAX_RANK: u64 = 1_000_000;
const RANDOM: &str = "random";
const POSITIVE: RangeInclusive<u64> = 1..=i64::MAX as u64;

/// What tells the tests of one name apart. It survives a new name of the module, and does not depend on the command.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
pub struct Package {
    /// Of the Go or Cargo package. It is relative to the same directory as the source lines.
    #[serde(rename = "package")]
    pub directory: String,
    /// In Rust: the name of the library, the program or the integration test.
    pub target: Option<String>,
}

impl Package {
    pub fn new(directory: String, target: Option<String>) -> Package {
        let directory = if directory.is_empty() { ".".into() } else { directory };
        Package { directory, target }
    }
}

/// How a run failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Failure {
    /// The package of the test, if it is known.
    #[serde(flatten)]
    pub package: Option<Package>,
    /// The name of the test.
    pub test: Option<String>,
    /// The detector of the root cause, if there was a finding.
    pub detector: Option<String>,
    /// The "file:line" of the root cause.
    pub at: Option<String>,
    #[serde(flatten)]
    pub(super) anchor: Option<Anchor>,
    /// The tests that must run in the same process, and the seed that shuffles them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub others: Vec<String>,
    pub shuffle: Option<u64>,
    /// What happened, in words.
    pub title: String,
    /// The first line of the search's report, which names the deciding choice.
    pub cause: Option<String>,
    /// Of an accepted failure: the subtests that failed, and a name for its deciding choice that has no line number.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rows: Vec<String>,
    pub decided_by: Option<String>,
}

impl Failure {
    /// A failure whose line is anchored in the current source.
    pub fn new(
        test: Option<String>,
        detector: Option<String>,
        at: Option<String>,
        title: String,
        sources: Sources<'_>,
    ) -> Failure {
        let at = at.filter(|at| split(at).is_some());
        let anchor = at.as_deref().and_then(|at| Anchor::of(at, sources));
        let title = clip(&title, MAX_TITLE).into_owned();
        Failure {
            test,
            package: None,
            detector,
            at,
            anchor,
            title,
            others: Vec::new(),
            shuffle: None,
            cause: None,
            rows: Vec::new(),
            decided_by: None,
        }
    }

    /// What stays the same when the failure happens again, even if its line has moved.
    pub fn identity(&self) -> [Option<&str>; 4] {
        let anchor = self.anchor.as_ref();
        [self.test.as_deref(), self.detector.as_deref(), anchor.map(|it| &*it.function), anchor.map(|it| &*it.text)]
    }
}

/// What repeats a provoked run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Schedule {
    /// The seed of the simulation, and of the rules' probabilities.
    pub seed: u64,
    /// Whether it was found in a simulation.
    pub is_simulated: bool,
    pub date: Date,
    pub(super) entries: Vec<(Injection, Option<Anchor>)>,
    pub(super) failure: Option<Failure>,
    run: SavedRun,
}

/// Why a file is not a schedule.
#[derive(Debug, PartialEq, Eq)]
pub struct Invalid {
    /// The line, from 1.
    pub line: usize,
    /// What is wrong there.
    pub why: String,
}

impl Schedule {
    /// As [`Schedule::of`], for delays alone.
    pub fn new(seed: u64, is_simulated: bool, rules: &[Rule], sources: Sources<'_>) -> Schedule {
        Schedule::of(seed, is_simulated, &Vec::from_iter(rules.iter().cloned().map(Injection::from)), sources)
    }

    /// A schedule whose injections are anchored in the current source.
    pub fn of(seed: u64, is_simulated: bool, injections: &[Injection], sources: Sources<'_>) -> Schedule {
        let anchor = |rule: &Rule| Anchor::of(rule.at.as_deref()?, sources);
        let mut entries = Vec::from_iter(injections.iter().map(|it| (it.clone(), anchor(&it.rule))));
        entries.sort_by_key(|(it, _)| position(it));
        Schedule { seed, is_simulated, date: Date::UNNAMED, entries, failure: None, run: SavedRun::default() }
    }

    /// Sets the date, unless the run was in real time.
    pub fn on(self, date: Date) -> Schedule {
        if self.is_simulated { Schedule { date, ..self } } else { self }
    }

    /// Adds the current `lines` at which its run has made draws that depend on the line.
    pub fn drawing_at(mut self, lines: &[&str], drawn_as: &DrawnAs, sources: Sources<'_>) -> Schedule {
        self.run.set_lines(lines, drawn_as, sources);
        self
    }

    /// Finds those lines in the current source.
    pub fn drawn_as(&self, sources: Sources<'_>) -> DrawnAs {
        self.run.drawn_as(sources)
    }

    /// Adds the digest of its failing run.
    pub fn with_digest(mut self, digest: Option<Digest>) -> Schedule {
        self.run.digest = digest;
        self
    }

    pub fn digest(&self) -> Option<&Digest> {
        self.run.digest.as_ref()
    }

    /// Where its run has failed, if that is known.
    pub fn platform(&self) -> Option<&str> {
        self.digest()?.platform.as_deref()
    }

    /// Makes this a saved failure.
    pub fn with_failure(self, failure: Failure) -> Schedule {
        Schedule { failure: Some(failure), ..self }
    }

    /// How the run failed, if this is a saved failure.
    pub fn failure(&self) -> Option<&Failure> {
        self.failure.as_ref()
    }

    /// Renames the source files, for a run in another directory.
    pub fn rename_files(&mut self, rename: impl Fn(&str) -> String) {
        let entries = self.entries.iter_mut().filter(|(_, anchor)| anchor.is_some()).map(|(it, _)| &mut it.rule.at);
        let failure = self.failure.iter_mut().filter(|it| it.anchor.is_some()).map(|it| &mut it.at);
        for at in entries.chain(failure) {
            *at = at.as_deref().and_then(split).map(|(file, line)| format!("{}:{line}", rename(file)));
        }
        for line in &mut self.run.lines {
            if let Some((file, number)) = split(&line.at) {
                line.at = format!("{}:{number}", rename(file));
            }
        }
        if let Some(package) = self.failure.as_mut().and_then(|it| it.package.as_mut()) {
            *package = Package::new(rename(&package.directory), package.target.take());
        }
    }

    /// Whether it is that of a scenario.
    pub fn has_steps(&self) -> bool {
        self.entries.iter().any(|(injection, _)| injection.is_step())
    }

    /// The rules of those [`Schedule::injections`] that are plain delays.
    ///
    /// # Errors
    /// If a line is gone or ambiguous.
    pub fn rules(&self, sources: Sources<'_>) -> Result<Vec<Rule>, String> {
        Ok(self.injections(sources)?.into_iter().filter(|it| it.effect == Effect::Delay).map(|it| it.rule).collect())
    }

    /// The preemptions, the delays and the network faults, at the lines that they have in the current source.
    ///
    /// # Errors
    /// If a line is gone or ambiguous.
    pub fn injections(&self, sources: Sources<'_>) -> Result<Vec<Injection>, String> {
        let relocate = |rule: &Rule, anchor: &Option<Anchor>| {
            let Some((file, line)) = rule.at.as_deref().and_then(split) else { return Ok(rule.clone()) };
            let source = match sources(file) {
                Some(source) => source,
                // A line of a dependency, which the first run could not read either.
                None if anchor.is_none() => return Ok(rule.clone()),
                None => return Err(format!("cannot read {file}; is this the directory of the first run?")),
            };
            let Some(anchor @ Anchor { function, text, occurrences, .. }) = anchor else {
                let exists = line <= source.lines().count();
                return if exists { Ok(rule.clone()) } else { Err(format!("{file} has no line {line}")) };
            };
            match anchor.exact(&source) {
                Some(line) => Ok(Rule { at: Some(format!("{file}:{line}")), ..rule.clone() }),
                None => Err(format!(
                    "expected {occurrences} of the line `{}` in `{}` of {file}, found {}; run `peerscope search` again",
                    clip(text, 100),
                    clip(function, 100),
                    anchor.matching(&source).len()
                )),
            }
        };
        let injections = Vec::from_iter(self.entries.iter().map(|(injection, _)| injection.clone()));
        let moved = self.entries.iter().enumerate().map(|(index, (injection, anchor))| {
            let misfit = |why| format!("{} does not fit the source: {why}", name(&injections, index));
            Ok(Injection { rule: relocate(&injection.rule, anchor).map_err(misfit)?, effect: injection.effect })
        });
        moved.collect()
    }

    /// Sets the package of its failure.
    pub fn in_package(mut self, package: Option<Package>) -> Schedule {
        if let Some(failure) = &mut self.failure {
            failure.package = package;
        }
        self
    }

    /// Adds to its failure the headline of the deciding choice.
    pub fn with_cause(mut self, headline: Option<String>) -> Schedule {
        if let Some(failure) = &mut self.failure {
            failure.cause = headline.map(|text| clip(&text, 2 * MAX_TITLE).into_owned());
        }
        self
    }

    /// The contents of the file.
    pub fn to_text(&self) -> String {
        write::text(self)
    }

    /// Reads the contents of a file.
    ///
    /// # Errors
    /// If it is damaged, or of a newer version.
    pub fn parse(text: &str) -> Result<Schedule, Invalid> {
        parse::parse(text).map_err(|(offset, why)| Invalid {
            line: 1 + text.bytes().take(offset).filter(|byte| *byte == b'\n').count(),
            why,
        })
    }
}

/// Where the entries with this effect stand in a file, and so in the plan of its replay.
pub fn position(injection: &Injection) -> usize {
    match injection.effect {
        Effect::Preempt { .. } | Effect::PreemptTask { .. } => 0,
        Effect::Delay | Effect::DelayTest => 1,
        Effect::Network(_) => 2,
        Effect::Pause | Effect::Stall | Effect::PauseTask => 3,
        Effect::Choose { .. } => 4,
        Effect::Step(_) => 5,
    }
}

fn table(injection: &Injection) -> &'static str {
    TABLES[position(injection)]
}

/// What a message calls one of a schedule's injections, such as "delay 2".
pub fn name(injections: &[Injection], index: usize) -> String {
    let own = table(&injections[index]);
    format!("{own} {}", injections[..=index].iter().filter(|other| table(other) == own).count())
}

#[cfg(test)]
mod tests;
