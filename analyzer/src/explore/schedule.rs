//! The schedule file, which stores a seed with the preemptions, delays and network faults that make a run fail.
//!
//! A *saved failure* is a schedule that also says how the run failed. `docs/reference/schedule.md` describes the format.

mod parse;

use std::ops::RangeInclusive;

use super::plan::{Effect, Injection, Rule};
use super::source::split;
use crate::report::escape::clip;

pub use super::source::{Anchor, Sources};

/// Version 2 added preemptions, network faults, and delays of a test's own goroutine. Version 3 added `[failure]`.
/// Version 4 added pauses, choices, the other tests of a failure, and schedules that are only a seed.
const VERSION: u64 = 4;
/// The title of a failure can quote any amount of a test's output, and a saved failure should stay small.
const MAX_TITLE: usize = 300;
/// An hour. A longer delay is a typing error, since tests time out sooner.
const MAX_DELAY_NS: u64 = 3_600_000_000_000;
const TABLES: [&str; 5] = ["preemption", "delay", "fault", "pause", "choice"];
/// The recorders draw ranks up to this, which makes ties rare.
const MAX_RANK: u64 = 1_000_000;
const SCHEDULE_COMMENT: &str = "A schedule for `peerscope test --schedule`.";
const SAVED_COMMENT: &str = "A failure that `peerscope test --simulate` tries first. Commit this file.";
const RANDOM: &str = "random";
const POSITIVE: RangeInclusive<u64> = 1..=i64::MAX as u64;

/// How a run failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The name of the test.
    pub test: Option<String>,
    /// The detector of the root cause, if there was a finding.
    pub detector: Option<String>,
    /// The "file:line" of the root cause.
    pub at: Option<String>,
    pub(super) anchor: Option<Anchor>,
    /// What happened, in words.
    pub title: String,
    /// The tests that must run in the same process, and the seed that shuffles them.
    pub(crate) others: Vec<String>,
    pub(crate) shuffle: Option<u64>,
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
        Failure { test, detector, at, anchor, title, others: Vec::new(), shuffle: None }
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
    pub(super) entries: Vec<(Injection, Option<Anchor>)>,
    pub(super) failure: Option<Failure>,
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
        Schedule { seed, is_simulated, entries, failure: None }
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

    /// The contents of the file, in the oldest version that can express it.
    pub fn to_text(&self) -> String {
        let Schedule { seed, is_simulated, entries, failure } = self;
        let (comment, least) = match failure {
            Some(failure) => (SAVED_COMMENT, if failure.others.is_empty() { 3 } else { 4 }),
            None => (SCHEDULE_COMMENT, if entries.is_empty() { 4 } else { 1 }),
        };
        let version = entries.iter().map(|(it, _)| first_version(it.effect)).fold(least, u64::max);
        let mut out = format!("# {comment}\nversion = {version}\nseed = {seed}\nsimulated = {is_simulated}\n");
        if let Some(Failure { test, detector, at, anchor, title, others, shuffle }) = failure {
            out += "\n[failure]\n";
            let keys =
                [("test", text(test.as_ref())), ("detector", text(detector.as_ref())), ("at", text(at.as_ref()))];
            let names = Vec::from_iter(others.iter().map(|name| quote(name))).join(", ");
            let others = (!others.is_empty()).then(|| format!("[{names}]"));
            let last = [("others", others), ("shuffle", number(*shuffle)), ("title", text(Some(title)))];
            write_keys(&mut out, keys.into_iter().chain(anchor_keys(anchor.as_ref())).chain(last));
        }
        for (injection @ Injection { rule, effect }, anchor) in entries {
            let ns = rule.duration_ns;
            let duration = if ns % 1_000_000 == 0 { format!("{}ms", ns / 1_000_000) } else { format!("{ns}ns") };
            let last = match effect {
                Effect::Preempt { rank } => ("rank", Some(rank.map_or(quote(RANDOM), |rank| rank.to_string()))),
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
                ("task", (*effect == Effect::DelayTest).then(|| quote("test"))),
                ("task", (*effect == Effect::Stall).then(|| quote("all"))),
                ("salt", number(salt)),
                ("duration", (is_fault && ns > 0).then(|| quote(&duration))),
                last,
            ];
            write_keys(&mut out, conditions);
        }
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
pub(crate) fn position(injection: &Injection) -> usize {
    match injection.effect {
        Effect::Preempt { .. } => 0,
        Effect::Delay | Effect::DelayTest => 1,
        Effect::Network(_) => 2,
        Effect::Pause | Effect::Stall => 3,
        Effect::Choose { .. } => 4,
    }
}

fn table(injection: &Injection) -> &'static str {
    TABLES[position(injection)]
}

fn first_version(effect: Effect) -> u64 {
    match effect {
        Effect::Delay => 1,
        Effect::DelayTest | Effect::Preempt { .. } | Effect::Network(_) => 2,
        Effect::Pause | Effect::Stall | Effect::Choose { .. } => 4,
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

fn number(value: Option<u64>) -> Option<String> {
    value.map(|value| value.to_string())
}

fn quote(text: &str) -> String {
    // TOML's basic strings are those of JSON, except for this character.
    serde_json::Value::from(text).to_string().replace('\x7f', "\\u007f")
}

#[cfg(test)]
mod tests {
    use proptest::option::of;
    use proptest::prelude::*;

    use super::*;
    use crate::explore::network::Fault;
    use crate::explore::plan::Point;

    /// Written by the first release with schedules. It must stay readable.
    const VERSION_1: &str = include_str!("schedule-1.toml");
    const VERSION_3: &str = include_str!("schedule-3.toml");
    const SOURCE: &str =
        "func other() {\n\trf.mu.Lock()\n}\nfunc (rf *Raft) vote() {\n\trf.mu.Lock()\n\trf.mu.Lock()\n}\n";

    fn lines_in(source: &str) -> Result<Vec<String>, String> {
        let rules = Schedule::parse(VERSION_1).unwrap().rules(&|_| Some(source.into()))?;
        Ok(rules.into_iter().filter_map(|rule| rule.at).collect())
    }

    #[test]
    fn version_1_opens_whole() {
        let rules = [
            Rule {
                at: Some("raft.go:6".into()),
                test: Some("TestVote".into()),
                cluster: Some("100".into()),
                peer: Some("2".into()),
                incarnation: Some(1),
                nth: Some(3),
                duration_ns: 700_000_000,
                ..Rule::default()
            },
            Rule {
                point: Point::Request,
                per_million: Some(5000),
                limit: Some(4),
                duration_ns: 1500,
                ..Rule::default()
            },
        ];
        assert_eq!(Schedule::parse(VERSION_1), Ok(Schedule::new(7, true, &rules, &|_| Some(SOURCE.into()))));
        assert_eq!(
            crate::explore::plan::encode(7, &rules),
            "peerscope-plan 1 7\npoint=lock\tfor=700000000\tat=raft.go:6\ttest=TestVote\tcluster=100\tpeer=2\tinc=1\tnth=3\n\
             point=request\tfor=1500\tppm=5000\tlimit=4\n"
        );
    }

    #[test]
    fn a_delay_follows_its_line() {
        let printing = SOURCE.replace("\trf.mu.Lock()", "\tDPrintf(\"x\")\n\trf.mu.Lock() // why");
        assert_eq!(lines_in(&printing).unwrap(), ["raft.go:9"]);
        for changed in [SOURCE.replace("vote", "elect"), SOURCE.replace("vote() {", "vote() {\nrf.mu.Lock()")] {
            assert!(lines_in(&changed).unwrap_err().starts_with("delay 1 does not fit the source"));
        }
    }

    #[test]
    fn a_delay_follows_its_rust_function_and_needs_no_source_of_a_dependency() {
        let source = "impl A {\n    pub(crate) async fn get<T>(&self) {\n        self.0.lock();\n";
        let rules = ["a.rs:3", "dep-1.0.0/src/lib.rs:9"].map(|at| Rule { at: Some(at.into()), ..Rule::default() });
        let schedule = Schedule::new(1, false, &rules, &|file| (file == "a.rs").then(|| source.into()));
        let edited = format!("fn put() {{\n    self.0.lock();\n}}\n{source}");
        let moved = schedule.rules(&|file| (file == "a.rs").then(|| edited.clone())).unwrap();
        assert_eq!(Vec::from_iter(moved.into_iter().filter_map(|rule| rule.at)), ["a.rs:6", "dep-1.0.0/src/lib.rs:9"]);
    }

    #[test]
    fn errors_name_the_line_and_the_cause() {
        for (from, to, line, why) in [
            ("version = 1", "version = 5\nnovel = 1", 1, "upgrade Peerscope"),
            ("nth = 3", "nth = 0", 17, "invalid `nth`"),
            ("nth = 3", "ntth = 3", 17, "unknown key `ntth`"),
            ("\"700ms\"", "\"700", 18, "invalid TOML"),
            ("duration = \"700ms\"", "", 6, "missing `duration`"),
        ] {
            let error = Schedule::parse(&VERSION_1.replace(from, to)).unwrap_err();
            assert!(error.line == line && error.why.contains(why), "{error:?}");
        }
        let head = "version = 2\nseed = 1\nsimulated = false\n";
        for (rest, why) in [
            ("delay = []", "expected [[delay]] tables"),
            ("", "missing `[[delay]]`"),
            ("[[preemption]]\npoint = 'lock'\nrank = 1", "needs `simulated = true`"),
        ] {
            let error = Schedule::parse(&format!("{head}{rest}")).unwrap_err();
            assert!(error.why.contains(why), "{error:?}");
        }
    }

    #[test]
    fn version_2_opens_whole() {
        let schedule = Schedule::parse(include_str!("schedule-2.toml")).unwrap();
        assert_eq!(
            crate::explore::plan::encode_all(7, &schedule.injections(&|_| Some(SOURCE.into())).unwrap()),
            "peerscope-plan 1 7\npoint=lock\tfor=0\teffect=preempt\trank=2\tat=raft.go:2\tnth=1\n\
             point=channel\tfor=0\teffect=preempt\trank=0\n\
             point=lock\tfor=1000000\teffect=delay-test\n\
             point=request\tfor=20000000\teffect=late\tnth=3\n\
             point=request\tfor=0\teffect=split\n"
        );
    }

    #[test]
    fn version_3_opens_whole() {
        let mut saved = Schedule::parse(VERSION_3).unwrap();
        let sources = |_: &str| Some(SOURCE.to_owned());
        let [test, detector, at] = ["TestVote", "double-vote", "raft.go:6"].map(|text| Some(text.to_owned()));
        assert_eq!(saved.failure(), Some(&Failure::new(test, detector, at, "peer 2 votes twice".into(), &sources)));
        assert_eq!(saved.to_text(), VERSION_3);
        saved.rename_files(|file| format!("../raft/{file}"));
        assert_eq!(saved.injections(&sources).unwrap()[0].rule.at.as_deref(), Some("../raft/raft.go:2"));
        let only_seed = Schedule::parse(VERSION_3.split("[[").next().unwrap()).unwrap();
        assert_eq!((only_seed.seed, only_seed.entries.len()), (7, 0));
    }

    prop_compose! {
        fn rule()(
            at in of(("\\PC*", 1..8usize)), point in 0..7usize, test in of(any::<String>()), peer in of("(?s).*"),
            nth in of(POSITIVE), per_million in of(1..=1_000_000u64), duration_ns in 1..=MAX_DELAY_NS,
        ) -> Rule {
            let at = at.map(|(file, line)| format!("{file}:{line}"));
            Rule { at, point: Point::ALL[point].0, test, peer, nth, per_million, duration_ns, ..Rule::default() }
        }
    }

    proptest! {
        #![proptest_config(crate::test_support::seeded())]

        #[test]
        fn what_is_written_is_read(seed: u64, is_simulated: bool, rules in prop::collection::vec(rule(), 1..4)) {
            let sources = |_: &str| Some(SOURCE.to_owned());
            let schedule = Schedule::new(seed, is_simulated, &rules, &sources);
            prop_assert_eq!(schedule.rules(&sources), Ok(rules));
            prop_assert_eq!(Schedule::parse(&schedule.to_text()), Ok(schedule));
        }

        #[test]
        fn every_effect_is_read_back(rule in rule(), rank in of(1..=MAX_RANK), fault in 0..Fault::ALL.len()) {
            let fault = Fault::ALL[fault].0;
            let duration_ns = rule.duration_ns * u64::from(fault.has_duration());
            let write = Rule { point: Point::Request, duration_ns, ..rule.clone() };
            let fault = Injection { rule: write, effect: Effect::Network(fault) };
            let preemption = Injection { rule: Rule { duration_ns: 0, ..rule.clone() }, effect: Effect::Preempt { rank } };
            let schedule = Schedule::of(1, true, &[fault, Injection { rule, effect: Effect::DelayTest }, preemption], &|_| None);
            prop_assert_eq!(Schedule::parse(&schedule.to_text()), Ok(schedule));
        }

        #[test]
        fn a_saved_failure_is_read_back(test in of(any::<String>()), at in of("\\PC*:[0-9]"), title in "(?s).*") {
            let failure = Failure::new(test.clone(), test, at, title, &|_| Some(SOURCE.to_owned()));
            let saved = Schedule::of(1, true, &[], &|_| None).with_failure(failure);
            prop_assert_eq!(Schedule::parse(&saved.to_text()), Ok(saved));
        }

        #[test]
        fn damage_never_panics(is_saved: bool, at: prop::sample::Index, removed in 0..30usize, inserted in "(?s).{0,4}|[0-9]{1,25}") {
            let whole = if is_saved { VERSION_3 } else { VERSION_1 };
            let at = at.index(whole.len());
            let text = [&whole[..at], &inserted, whole.get(at + removed..).unwrap_or("")].concat();
            match Schedule::parse(&text) {
                Ok(schedule) => _ = schedule.rules(&|_| Some(SOURCE.into())),
                Err(error) => prop_assert!(error.line <= text.lines().count() + 1),
            }
        }

        #[test]
        fn truncation_never_changes_a_delay(length in 0..VERSION_1.len()) {
            if let Ok(part) = Schedule::parse(&VERSION_1[..length]) {
                prop_assert!(Schedule::parse(VERSION_1).unwrap().entries.starts_with(&part.entries));
            }
        }
    }
}
