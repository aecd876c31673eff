//! The schedule file, which stores a seed with the preemptions, delays and network faults that make a run fail.
//!
//! A *saved failure* is a schedule that also says how the run failed. `docs/reference/schedule.md` describes the format.

mod date;
mod parse;
mod renames;
mod saved_run;

use std::ops::RangeInclusive;

use peerscope_report::report::escape::clip;

use super::plan::{Effect, Injection, Rule};
use super::scenario::{Action, Step};
use super::source::split;

pub use self::date::Date;
use self::saved_run::SavedRun;
pub use self::saved_run::{Digest, DrawnAs};
pub use super::source::{Anchor, Sources};

/// Version 2 added preemptions, network faults, and delays of a test's own goroutine. Version 3 added `[failure]`.
/// Version 4 added pauses, choices, the other tests of a failure, and schedules that are only a seed. Version 5
/// added the date, async tasks, and the cause of a failure. Version 6 added the steps of a scenario, version 7
/// more kinds of step, version 8 those of a sharded service, and version 9 those of nodes. Version 10 added the
/// package of a failure, version 11 what a replay needs after an edit, and version 12 the platform. Version 13
/// added more steps of nodes.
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
const SCHEDULE_COMMENT: &str = "A schedule for `peerscope test --schedule`.";
const SAVED_COMMENT: &str = "A failure that `peerscope test --simulate` tries first. Commit this file.";
const RANDOM: &str = "random";
const POSITIVE: RangeInclusive<u64> = 1..=i64::MAX as u64;

/// What tells the tests of one name apart. It survives a new name of the module, and does not depend on the command.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Package {
    /// Of the Go or Cargo package. It is relative to the same directory as the source lines.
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
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The name of the test.
    pub test: Option<String>,
    /// The package of that test, if it is known.
    pub package: Option<Package>,
    /// The detector of the root cause, if there was a finding.
    pub detector: Option<String>,
    /// The "file:line" of the root cause.
    pub at: Option<String>,
    pub(super) anchor: Option<Anchor>,
    /// What happened, in words.
    pub title: String,
    /// The tests that must run in the same process, and the seed that shuffles them.
    pub others: Vec<String>,
    pub shuffle: Option<u64>,
    /// The first line of the search's report, which names the deciding choice.
    pub cause: Option<String>,
    /// Of an accepted failure: the subtests that failed, and a name for its deciding choice that has no line number.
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
                    "expected {occurrences} of the line `{}` in `{}` of {file}, found {}; search again with --provoke",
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

    /// The contents of the file, in the oldest version that can express it.
    pub fn to_text(&self) -> String {
        let Schedule { seed, is_simulated, date, entries, failure, run } = self;
        let (comment, least) = match failure {
            Some(failure) => (SAVED_COMMENT, if failure.others.is_empty() { 3 } else { 4 }),
            None => (SCHEDULE_COMMENT, if entries.is_empty() { 4 } else { 1 }),
        };
        let date = (*date != Date::UNNAMED).then(|| quote(&date.to_string()));
        let least = if date.is_some() || failure.as_ref().is_some_and(|it| it.cause.is_some()) { 5 } else { least };
        let has_scope = failure.as_ref().is_some_and(|it| !it.rows.is_empty() || it.decided_by.is_some());
        let least = if has_scope { 6 } else { least };
        let package = failure.as_ref().and_then(|it| it.package.as_ref());
        let least = if package.is_some() { 10 } else { least };
        let least = if run.is_empty() { least } else { 11 };
        let least = if self.platform().is_some() { 12 } else { least };
        let version = entries.iter().map(|(it, _)| first_version(it.effect)).fold(least, u64::max);
        let mut out = format!("# {comment}\nversion = {version}\nseed = {seed}\nsimulated = {is_simulated}\n");
        write_keys(&mut out, [("date", date)]);
        if let Some(Failure { test, detector, at, anchor, title, others, shuffle, cause, rows, decided_by, .. }) =
            failure
        {
            out += "\n[failure]\n";
            if let Some(Package { directory, target }) = package {
                write_keys(&mut out, [("package", text(Some(directory))), ("target", text(target.as_ref()))]);
            }
            let keys =
                [("test", text(test.as_ref())), ("detector", text(detector.as_ref())), ("at", text(at.as_ref()))];
            let last = [("others", texts(others)), ("shuffle", number(*shuffle)), ("title", text(Some(title)))];
            let last = last.into_iter().chain([
                ("cause", text(cause.as_ref())),
                ("rows", texts(rows)),
                ("decided_by", text(decided_by.as_ref())),
            ]);
            write_keys(&mut out, keys.into_iter().chain(anchor_keys(anchor.as_ref())).chain(last));
        }
        for (injection @ Injection { rule, effect }, anchor) in entries {
            if let Effect::Step(Step { action, who, amount, wait_ms }) = effect {
                let action = action.name();
                out += &format!(
                    "\n[[step]]\nwho = {who}\namount = {amount}\nwait_ms = {wait_ms}\naction = \"{action}\"\n"
                );
                continue;
            }
            let ns = rule.duration_ns;
            let duration = if ns % 1_000_000 == 0 { format!("{}ms", ns / 1_000_000) } else { format!("{ns}ns") };
            let last = match effect {
                Effect::Preempt { rank } | Effect::PreemptTask { rank, .. } => {
                    ("rank", Some(rank.map_or(quote(RANDOM), |rank| rank.to_string())))
                }
                Effect::Network(fault) => ("kind", Some(quote(fault.name()))),
                Effect::Choose { kind, .. } => ("kind", Some(quote(kind.name()))),
                _ => ("duration", Some(quote(&duration))),
            };
            let has_point = matches!(effect, Effect::Delay | Effect::DelayTest | Effect::Preempt { .. });
            let salt = if let Effect::Choose { salt, .. } = effect { Some(*salt) } else { None };
            let is_fault = matches!(effect, Effect::Network(_));
            out += &format!("\n[[{}]]\n", table(injection));
            // The last key is required, so a table that is truncated is invalid.
            write_keys(
                &mut out,
                [("at", text(rule.at.as_ref())), ("point", has_point.then(|| quote(rule.point.name())))],
            );
            write_keys(&mut out, anchor_keys(anchor.as_ref()));
            let conditions = [
                ("test", text(rule.test.as_ref())),
                ("cluster", text(rule.cluster.as_ref())),
                ("peer", text(rule.peer.as_ref())),
                ("incarnation", number(rule.incarnation)),
                ("nth", number(rule.nth)),
                ("per_million", number(rule.per_million)),
                ("limit", number(rule.limit)),
                ("task", task(*effect).map(quote)),
                ("salt", number(salt)),
                ("duration", (is_fault && ns > 0).then(|| quote(&duration))),
                last,
            ];
            write_keys(&mut out, conditions);
        }
        run.write(&mut out);
        out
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

fn first_version(effect: Effect) -> u64 {
    match effect {
        Effect::Choose { kind: super::choices::Choice::Files, .. } => 6,
        Effect::Delay => 1,
        Effect::DelayTest | Effect::Preempt { .. } | Effect::Network(_) => 2,
        Effect::Pause | Effect::Stall | Effect::Choose { .. } => 4,
        Effect::PreemptTask { .. } | Effect::PauseTask => 5,
        Effect::Step(step) if step.action <= Action::SlowService => 6,
        Effect::Step(step) if step.action <= Action::CrashOnWrite => 7,
        Effect::Step(step) if step.action <= Action::SelectGroup => 8,
        Effect::Step(step) if step.action <= Action::PowerLoss => 9,
        Effect::Step(_) => 13,
    }
}

/// The value of the key `task`.
fn task(effect: Effect) -> Option<&'static str> {
    match effect {
        Effect::DelayTest => Some("test"),
        Effect::Stall => Some("all"),
        Effect::PauseTask | Effect::PreemptTask { with_test: false, .. } => Some("spawned"),
        Effect::PreemptTask { with_test: true, .. } => Some("async"),
        _ => None,
    }
}

/// What a message calls one of a schedule's injections, such as "delay 2".
pub fn name(injections: &[Injection], index: usize) -> String {
    let own = table(&injections[index]);
    format!("{own} {}", injections[..=index].iter().filter(|other| table(other) == own).count())
}

/// A key with its value in TOML. A key without a value is not written.
type Key = (&'static str, Option<String>);

fn write_keys(out: &mut String, keys: impl IntoIterator<Item = Key>) {
    out.extend(keys.into_iter().filter_map(|(key, value)| Some(format!("{key} = {}\n", value?))));
}

fn anchor_keys(anchor: Option<&Anchor>) -> [Key; 4] {
    let repeated = anchor.filter(|anchor| anchor.occurrences > 1);
    [
        ("function", text(anchor.map(|it| &it.function))),
        ("text", text(anchor.map(|it| &it.text))),
        ("occurrence", number(repeated.map(|it| it.occurrence))),
        ("occurrences", number(repeated.map(|it| it.occurrences))),
    ]
}

fn text(value: Option<&String>) -> Option<String> {
    value.map(|value| quote(value))
}

fn texts(values: &[String]) -> Option<String> {
    (!values.is_empty()).then(|| format!("[{}]", Vec::from_iter(values.iter().map(|it| quote(it))).join(", ")))
}

fn number(value: Option<u64>) -> Option<String> {
    value.map(|value| value.to_string())
}

fn quote(text: &str) -> String {
    // TOML's basic strings are those of JSON, except for this character.
    serde_json::Value::from(text).to_string().replace('\x7f', "\\u007f")
}

#[cfg(test)]
mod tests;
