//! The schedule file: a seed, preemptions, delays and network faults, in TOML. `docs/reference/schedule.md` describes it.

use std::ops::RangeInclusive;

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::network::Fault;
use super::plan::{Effect, Injection, Point, Rule};
use crate::report::escape::clip;
use crate::text::duration;

/// Version 2 added preemptions, network faults, and delays of a test's own goroutine.
const VERSION: u64 = 2;
const MAX_DELAY_NS: u64 = 3_600_000_000_000;
const TABLES: [&str; 3] = ["preemption", "delay", "fault"];
const MAX_RANK: u64 = 1_000_000;
const RANDOM: &str = "random";
const POSITIVE: RangeInclusive<u64> = 1..=i64::MAX as u64;

/// Identifies a line in a way that survives edits elsewhere.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Anchor {
    function: String,
    text: String,
    /// It is this one, from 1, of `occurrences` lines with that text in that function.
    occurrence: u64,
    occurrences: u64,
}

/// What repeats a provoked run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Schedule {
    /// The seed of the simulation, and of the rules' probabilities.
    pub seed: u64,
    /// Whether it was found in a simulation.
    pub is_simulated: bool,
    entries: Vec<(Injection, Option<Anchor>)>,
}

/// The text of a source file, by its name in a trace.
pub type Sources<'s> = &'s dyn Fn(&str) -> Option<String>;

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
        let anchor = |rule: &Rule| {
            let (file, line) = split(rule.at.as_deref()?)?;
            let source = sources(file)?;
            let (_, function, text) = lines(&source).nth(line - 1)?;
            let same = matching(&source, &function, text);
            let occurrence = same.iter().position(|other| *other == line)? as u64 + 1;
            Some(Anchor { function, text: text.to_owned(), occurrence, occurrences: same.len() as u64 })
        };
        let mut entries = Vec::from_iter(injections.iter().map(|it| (it.clone(), anchor(&it.rule))));
        entries.sort_by_key(|(it, _)| TABLES.iter().position(|name| *name == table(it)));
        Schedule { seed, is_simulated, entries }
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
            let Some(Anchor { function, text, occurrence, occurrences }) = anchor else {
                let exists = line <= source.lines().count();
                return if exists { Ok(rule.clone()) } else { Err(format!("{file} has no line {line}")) };
            };
            let same = matching(&source, function, text);
            match same.get(*occurrence as usize - 1).filter(|_| same.len() as u64 == *occurrences) {
                Some(line) => Ok(Rule { at: Some(format!("{file}:{line}")), ..rule.clone() }),
                None => Err(format!(
                    "expected {occurrences} of the line `{}` in `{}` of {file}, found {}; search again with --provoke",
                    clip(text, 100),
                    clip(function, 100),
                    same.len()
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
        let Schedule { seed, is_simulated, entries } = self;
        let version = if entries.iter().all(|(it, _)| it.effect == Effect::Delay) { 1 } else { VERSION };
        let mut out = format!(
            "# A schedule for `peerscope test --schedule`.\nversion = {version}\nseed = {seed}\nsimulated = {is_simulated}\n"
        );
        for (injection @ Injection { rule, effect }, anchor) in entries {
            let anchor = anchor.as_ref();
            let repeated = anchor.filter(|anchor| anchor.occurrences > 1);
            let (text, number) =
                (|it: Option<&String>| it.map(|it| quote(it)), |it: Option<u64>| Some(it?.to_string()));
            let ns = rule.duration_ns;
            let duration = if ns % 1_000_000 == 0 { format!("{}ms", ns / 1_000_000) } else { format!("{ns}ns") };
            let last = match effect {
                Effect::Preempt { rank } => ("rank", Some(rank.map_or(quote(RANDOM), |rank| rank.to_string()))),
                Effect::Network(fault) => ("kind", Some(quote(fault.name()))),
                _ => ("duration", Some(quote(&duration))),
            };
            let is_fault = matches!(effect, Effect::Network(_));
            out += &format!("\n[[{}]]\n", table(injection));
            // The last key is required, so a table that is truncated is invalid.
            for (key, value) in [
                ("at", text(rule.at.as_ref())),
                ("point", (!is_fault).then(|| quote(rule.point.name()))),
                ("function", text(anchor.map(|it| &it.function))),
                ("text", text(anchor.map(|it| &it.text))),
                ("occurrence", number(repeated.map(|it| it.occurrence))),
                ("occurrences", number(repeated.map(|it| it.occurrences))),
                ("test", text(rule.test.as_ref())),
                ("cluster", text(rule.cluster.as_ref())),
                ("peer", text(rule.peer.as_ref())),
                ("incarnation", number(rule.incarnation)),
                ("nth", number(rule.nth)),
                ("per_million", number(rule.per_million)),
                ("limit", number(rule.limit)),
                ("task", (*effect == Effect::DelayTest).then(|| quote("test"))),
                ("duration", (is_fault && ns > 0).then(|| quote(&duration))),
                last,
            ] {
                out.extend(value.map(|value| format!("{key} = {value}\n")));
            }
        }
        out
    }

    /// Reads the contents of a file.
    ///
    /// # Errors
    /// If it is damaged, or of a newer version.
    pub fn parse(text: &str) -> Result<Schedule, Invalid> {
        parse(text).map_err(|(offset, why)| Invalid {
            line: 1 + text.bytes().take(offset).filter(|byte| *byte == b'\n').count(),
            why,
        })
    }
}

fn table(injection: &Injection) -> &'static str {
    match injection.effect {
        Effect::Preempt { .. } => TABLES[0],
        Effect::Delay | Effect::DelayTest => TABLES[1],
        Effect::Network(_) => TABLES[2],
    }
}

/// What a message calls one of a schedule's injections, such as "delay 2".
pub fn name(injections: &[Injection], index: usize) -> String {
    let own = table(&injections[index]);
    format!("{own} {}", injections[..=index].iter().filter(|other| table(other) == own).count())
}

/// An offset in the file, and what is wrong there.
type Problem = (usize, String);

/// A table from which keys are taken.
struct Keys<'t> {
    table: DeTable<'t>,
    offset: usize,
}

impl<'t> Keys<'t> {
    fn take<T>(
        &mut self,
        key: &str,
        expected: &str,
        convert: impl FnOnce(&DeValue<'t>) -> Option<T>,
    ) -> Result<Option<T>, Problem> {
        let invalid = |value: &Spanned<_>| (value.span().start, format!("invalid `{key}`: expected {expected}"));
        self.table.remove(key).map(|value| convert(value.get_ref()).ok_or_else(|| invalid(&value))).transpose()
    }

    fn text(&mut self, key: &str) -> Result<Option<String>, Problem> {
        self.take(key, "a string", |value| value.as_str().map(str::to_owned))
    }

    fn number(&mut self, key: &str, range: RangeInclusive<u64>) -> Result<Option<u64>, Problem> {
        let limit = if *range.end() < *POSITIVE.end() { format!(" to {}", range.end()) } else { String::new() };
        self.take(key, &format!("an integer from {}{limit}", range.start()), |value| integer(value, &range))
    }

    fn require<T>(&self, key: &str, value: Option<T>) -> Result<T, Problem> {
        value.ok_or_else(|| (self.offset, format!("missing `{key}`; is this a complete schedule from --provoke?")))
    }

    fn finish(&self) -> Result<(), Problem> {
        let unknown = self.table.keys().next();
        unknown.map_or(Ok(()), |key| Err((key.span().start, format!("unknown key `{}`", clip(key.get_ref(), 100)))))
    }
}

fn parse(text: &str) -> Result<Schedule, Problem> {
    let syntax = |error: toml::de::Error| {
        (error.span().map_or(0, |span| span.start), format!("invalid TOML: {}", error.message()))
    };
    let mut keys = Keys { table: DeTable::parse(text).map_err(syntax)?.into_inner(), offset: 0 };
    let version = keys.number("version", POSITIVE)?;
    let version = keys.require("version", version)?;
    if version > VERSION {
        return Err((0, format!("schedule version {version} is newer than {VERSION}; upgrade Peerscope")));
    }
    let seed = keys.number("seed", 0..=u64::MAX)?;
    let is_simulated = keys.take("simulated", "true or false", DeValue::as_bool)?;
    let mut entries = Vec::new();
    for key in TABLES {
        let tables = keys.take(key, &format!("[[{key}]] tables"), |value| {
            let table = |it: &Spanned<_>| {
                Some(Keys { table: DeValue::as_table(it.get_ref())?.clone(), offset: it.span().start })
            };
            value.as_array()?.iter().map(table).collect::<Option<Vec<_>>>().filter(|tables| !tables.is_empty())
        })?;
        for table in tables.into_iter().flatten() {
            if key != "delay" && is_simulated == Some(false) {
                return Err((table.offset, format!("a {key} needs `simulated = true`")));
            }
            entries.push(parse_entry(table, key)?);
        }
    }
    keys.finish()?;
    Ok(Schedule {
        seed: keys.require("seed", seed)?,
        is_simulated: keys.require("simulated", is_simulated)?,
        entries: keys.require("[[delay]]", Some(entries).filter(|entries| !entries.is_empty()))?,
    })
}

/// The point, the effect and the duration of an entry of this table, or the name of the key that is missing.
fn parse_effect(keys: &mut Keys<'_>, table: &str) -> Result<Result<(Point, Effect, u64), &'static str>, Problem> {
    let duration = |keys: &mut Keys<'_>| {
        let ns = keys.take("duration", "a duration of up to an hour, such as \"700ms\"", |value| {
            duration::parse(value.as_str()?).filter(|ns| (1..=MAX_DELAY_NS).contains(ns))
        });
        ns.map(|ns| ns.ok_or("duration"))
    };
    if table == "fault" {
        let kinds = Fault::ALL.map(|(_, name, _)| name).join(", ");
        let fault = keys.take("kind", &format!("one of {kinds}"), |value| Fault::from_name(value.as_str()?))?;
        let ns = if fault.is_none_or(Fault::has_duration) { duration(keys)? } else { Ok(0) };
        return Ok(fault.ok_or("kind").and_then(|fault| Ok((Point::Request, Effect::Network(fault), ns?))));
    }
    let points = Point::ALL.map(|(_, name, _)| name).join(", ");
    let point = keys.take("point", &format!("one of {points}"), |value| Point::from_name(value.as_str()?))?;
    let rest = if table == "preemption" {
        let rank = keys.take("rank", &format!("an integer from 1 to {MAX_RANK}, or \"{RANDOM}\""), |value| {
            if value.as_str() == Some(RANDOM) { Some(None) } else { integer(value, &(1..=MAX_RANK)).map(Some) }
        })?;
        rank.map(|rank| (Effect::Preempt { rank }, 0)).ok_or("rank")
    } else {
        let effect = keys.take("task", "\"test\"", |value| (value.as_str()? == "test").then_some(Effect::DelayTest))?;
        duration(keys)?.map(|ns| (effect.unwrap_or(Effect::Delay), ns))
    };
    Ok(point.ok_or("point").and_then(|point| rest.map(|(effect, ns)| (point, effect, ns))))
}

fn parse_entry(mut keys: Keys<'_>, table: &str) -> Result<(Injection, Option<Anchor>), Problem> {
    let effect = parse_effect(&mut keys, table)?;
    let at =
        keys.take("at", "\"FILE:LINE\"", |value| value.as_str().filter(|at| split(at).is_some()).map(str::to_owned))?;
    let (function, text) = (keys.text("function")?, keys.text("text")?);
    let occurrences = keys.number("occurrences", 1..=1_000_000)?.unwrap_or(1);
    let occurrence = keys.number("occurrence", 1..=occurrences)?.unwrap_or(1);
    let rule = Rule {
        at,
        test: keys.text("test")?,
        cluster: keys.text("cluster")?,
        peer: keys.text("peer")?,
        incarnation: keys.number("incarnation", 0..=*POSITIVE.end())?,
        nth: keys.number("nth", POSITIVE)?,
        per_million: keys.number("per_million", 1..=1_000_000)?,
        limit: keys.number("limit", POSITIVE)?,
        ..Rule::default()
    };
    keys.finish()?;
    let (point, effect, duration_ns) = effect.or_else(|key| keys.require(key, None))?;
    let rule = Rule { point, duration_ns, ..rule };
    let anchor =
        text.map(|text| Ok(Anchor { function: keys.require("function", function)?, text, occurrence, occurrences }));
    Ok((Injection { rule, effect }, anchor.transpose()?))
}

fn integer(value: &DeValue<'_>, range: &RangeInclusive<u64>) -> Option<u64> {
    let integer = value.as_integer()?;
    u64::from_str_radix(integer.as_str(), integer.radix()).ok().filter(|number| range.contains(number))
}

fn quote(text: &str) -> String {
    // TOML's basic strings are those of JSON, except for this character.
    serde_json::Value::from(text).to_string().replace('\x7f', "\\u007f")
}

fn split(at: &str) -> Option<(&str, usize)> {
    let (file, line) = at.rsplit_once(':')?;
    Some((file, line.parse().ok().filter(|line| *line > 0)?))
}

/// Each line with its number, its function, and its text without indentation and comment.
fn lines(source: &str) -> impl Iterator<Item = (usize, String, &str)> {
    let mut function = String::new();
    source.lines().zip(1..).map(move |(line, number)| {
        let text = line.split_once("//").map_or(line, |(code, _)| code).trim();
        if let Some(name) = declared_function(line) {
            function = name;
        }
        (number, function.clone(), text)
    })
}

fn matching(source: &str, function: &str, text: &str) -> Vec<usize> {
    lines(source).filter(|line| line.1 == function && line.2 == text).map(|line| line.0).collect()
}

/// The function that begins on `line`, as `Name`, or `Type.Name` for a Go method.
fn declared_function(line: &str) -> Option<String> {
    let name = |text: &str| text.trim().split(['(', '[']).next().unwrap_or_default().to_owned();
    let is_qualifier = |word: &str| word.starts_with("pub") || ["async", "const", "unsafe"].contains(&word);
    if let Some((_, rest)) = line.split_once("fn ").filter(|(before, _)| before.split_whitespace().all(is_qualifier)) {
        return rest.split(['(', '<']).next().map(str::to_owned);
    }
    let rest = line.strip_prefix("func ")?;
    Some(match rest.strip_prefix('(').and_then(|rest| rest.split_once(')')) {
        Some((receiver, rest)) => format!("{}.{}", name(name(receiver).rsplit([' ', '*']).next()?), name(rest)),
        None => name(rest),
    })
}

#[cfg(test)]
mod tests {
    use proptest::option::of;
    use proptest::prelude::*;

    use super::*;

    /// Written by the first release with schedules. It must stay readable.
    const VERSION_1: &str = include_str!("schedule-1.toml");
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
            ("version = 1", "version = 3\nnovel = 1", 1, "upgrade Peerscope"),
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
        fn damage_never_panics(at in 0..VERSION_1.len(), removed in 0..30usize, inserted in "(?s).{0,4}|[0-9]{1,25}") {
            let text = [&VERSION_1[..at], &inserted, VERSION_1.get(at + removed..).unwrap_or("")].concat();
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
