//! Reads the TOML of a schedule file. Every error has the position of the key or table that caused it.

use std::ops::RangeInclusive;

use peerscope_report::report::escape::clip;
use peerscope_trace::text::duration;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::saved_run::{Digest, DrawingLine, SavedRun};
use super::{Date, Failure, MAX_DELAY_NS, MAX_PAUSE_NS, MAX_RANK, POSITIVE, RANDOM, Schedule, TABLES, VERSION};
use crate::choices::Choice;
use crate::network::Fault;
use crate::plan::{Effect, Injection, Point, Rule};
use crate::scenario::{Action, Step};
use crate::source::{Anchor, split};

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

    fn table(&mut self, key: &str) -> Result<Option<Keys<'t>>, Problem> {
        let offset = self.table.get(key).map_or(0, |it| it.span().start);
        self.take(key, &format!("a [{key}] table"), |it| Some(Keys { table: it.as_table()?.clone(), offset }))
    }

    fn tables(&mut self, key: &str) -> Result<Vec<Keys<'t>>, Problem> {
        let tables = self.take(key, &format!("[[{key}]] tables"), |value| {
            let table = |it: &Spanned<_>| {
                Some(Keys { table: DeValue::as_table(it.get_ref())?.clone(), offset: it.span().start })
            };
            value.as_array()?.iter().map(table).collect::<Option<Vec<_>>>().filter(|tables| !tables.is_empty())
        })?;
        Ok(tables.unwrap_or_default())
    }

    fn require<T>(&self, key: &str, value: Option<T>) -> Result<T, Problem> {
        value.ok_or_else(|| (self.offset, format!("missing `{key}`; is this a complete schedule from a search?")))
    }

    fn finish(&self) -> Result<(), Problem> {
        let unknown = self.table.keys().next();
        unknown.map_or(Ok(()), |key| Err((key.span().start, format!("unknown key `{}`", clip(key.get_ref(), 100)))))
    }
}

pub(super) fn parse(text: &str) -> Result<Schedule, Problem> {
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
    let date = keys.take("date", "a date in quotes, such as \"2026-01-31\"", |value| value.as_str()?.parse().ok())?;
    let failure = keys.table("failure")?.map(parse_failure).transpose()?;
    let run = keys.table("run")?.map(parse_run).transpose()?.unwrap_or_default();
    let mut entries = Vec::new();
    for key in TABLES {
        for table in keys.tables(key)? {
            if key != "delay" && is_simulated == Some(false) {
                return Err((table.offset, format!("a {key} needs `simulated = true`")));
            }
            entries.push(if key == "step" { (parse_step(table)?, None) } else { parse_entry(table, key)? });
        }
    }
    keys.finish()?;
    // A saved failure or its passing twin may need nothing but a seed.
    let may_be_empty = failure.is_some() || version >= 4;
    Ok(Schedule {
        seed: keys.require("seed", seed)?,
        is_simulated: keys.require("simulated", is_simulated)?,
        date: date.unwrap_or(Date::UNNAMED),
        entries: keys.require("[[delay]]", Some(entries).filter(|all| !all.is_empty() || may_be_empty))?,
        failure,
        run,
    })
}

fn parse_run(mut keys: Keys<'_>) -> Result<SavedRun, Problem> {
    let mut digest = None;
    if let Some(steps) = keys.number("steps", 0..=*POSITIVE.end())? {
        let expected = "the digits that Peerscope has written for this number of steps";
        let marks = keys.take("digest", expected, |value| Digest::parse_marks(value.as_str()?, steps))?;
        digest = Some(Digest {
            test: keys.text("test")?,
            platform: keys.text("platform")?,
            steps,
            marks: keys.require("digest", marks)?,
        });
    }
    let lines = keys.tables("lines")?.into_iter().map(parse_drawing_line).collect::<Result<_, _>>()?;
    keys.finish()?;
    Ok(SavedRun { digest, lines })
}

fn parse_drawing_line(mut keys: Keys<'_>) -> Result<DrawingLine, Problem> {
    let (at, anchor) = parse_line(&mut keys)?;
    let at = keys.require("at", at)?;
    let drawn_as = keys.text("drawn_as")?.unwrap_or_else(|| at.clone());
    keys.finish()?;
    Ok(DrawingLine { at, anchor: keys.require("text", anchor)?, drawn_as })
}

fn parse_step(mut keys: Keys<'_>) -> Result<Injection, Problem> {
    let actions = Action::ALL.map(|(_, name)| name).join(", ");
    let action = keys.take("action", &format!("one of {actions}"), |value| Action::from_name(value.as_str()?))?;
    let who = keys.number("who", 0..=4)?.unwrap_or(0);
    let amount = keys.number("amount", 0..=1000)?.unwrap_or(0);
    let wait_ms = keys.number("wait_ms", 0..=60_000)?.unwrap_or(0);
    keys.finish()?;
    Ok(Injection::everywhere(Effect::Step(Step { action: keys.require("action", action)?, who, amount, wait_ms })))
}

fn parse_failure(mut keys: Keys<'_>) -> Result<Failure, Problem> {
    let (at, anchor) = parse_line(&mut keys)?;
    let (test, detector, title) = (keys.text("test")?, keys.text("detector")?, keys.text("title")?);
    let (others, rows) = (parse_tests(&mut keys, "others")?, parse_tests(&mut keys, "rows")?);
    let shuffle = keys.number("shuffle", 0..=*POSITIVE.end())?;
    let (cause, decided_by) = (keys.text("cause")?, keys.text("decided_by")?);
    let package = match keys.text("package")? {
        Some(directory) => Some(super::Package::new(directory, keys.text("target")?)),
        None => None,
    };
    keys.finish()?;
    Ok(Failure {
        test,
        package,
        detector,
        at,
        anchor,
        title: keys.require("title", title)?,
        others,
        shuffle,
        cause,
        rows,
        decided_by,
    })
}

fn parse_tests(keys: &mut Keys<'_>, key: &'static str) -> Result<Vec<String>, Problem> {
    let names = keys.take(key, "an array of test names", |value| {
        value.as_array()?.iter().map(|name| name.get_ref().as_str().map(str::to_owned)).collect()
    })?;
    Ok(names.unwrap_or_default())
}

/// The keys that name a source line.
fn parse_line(keys: &mut Keys<'_>) -> Result<(Option<String>, Option<Anchor>), Problem> {
    let at =
        keys.take("at", "\"FILE:LINE\"", |value| value.as_str().filter(|at| split(at).is_some()).map(str::to_owned))?;
    let (function, text) = (keys.text("function")?, keys.text("text")?);
    let occurrences = keys.number("occurrences", 1..=1_000_000)?.unwrap_or(1);
    let occurrence = keys.number("occurrence", 1..=occurrences)?.unwrap_or(1);
    let anchor =
        text.map(|text| Ok(Anchor { function: keys.require("function", function)?, text, occurrence, occurrences }));
    Ok((at, anchor.transpose()?))
}

/// The point, the effect and the duration of an entry of this table, or the name of the key that is missing.
fn parse_effect(keys: &mut Keys<'_>, table: &str) -> Result<Result<(Point, Effect, u64), &'static str>, Problem> {
    let (most, words) = if table == "pause" { (MAX_PAUSE_NS, "2400h") } else { (MAX_DELAY_NS, "an hour") };
    let duration = |keys: &mut Keys<'_>| {
        let ns = keys.take("duration", &format!("a duration of up to {words}, such as \"700ms\""), |value| {
            duration::parse(value.as_str()?).filter(|ns| (1..=most).contains(ns))
        });
        ns.map(|ns| ns.ok_or("duration"))
    };
    if table == "fault" {
        let kinds = Fault::ALL.map(|(_, name, _)| name).join(", ");
        let fault = keys.take("kind", &format!("one of {kinds}"), |value| Fault::from_name(value.as_str()?))?;
        let ns = if fault.is_none_or(Fault::has_duration) { duration(keys)? } else { Ok(0) };
        return Ok(fault.ok_or("kind").and_then(|fault| Ok((Point::Request, Effect::Network(fault), ns?))));
    }
    if table == "pause" {
        let effect = keys.take("task", "\"all\" or \"spawned\"", |value| match value.as_str()? {
            "all" => Some(Effect::Stall),
            name => (name == "spawned").then_some(Effect::PauseTask),
        })?;
        return Ok(duration(keys)?.map(|ns| (Point::Sync, effect.unwrap_or(Effect::Pause), ns)));
    }
    if table == "choice" {
        let kinds = Choice::ALL.map(|(_, name, _)| name).join(", ");
        let kind = keys.take("kind", &format!("one of {kinds}"), |value| Choice::from_name(value.as_str()?))?;
        let salt = keys.number("salt", 0..=*POSITIVE.end())?.ok_or("salt");
        return Ok(kind.ok_or("kind").and_then(|kind| Ok((Point::Sync, Effect::Choose { kind, salt: salt? }, 0))));
    }
    let points = Point::ALL.map(|(_, name, _)| name).join(", ");
    let point = keys.take("point", &format!("one of {points}"), |value| Point::from_name(value.as_str()?))?;
    let rest = if table == "preemption" {
        let rank = keys.take("rank", &format!("an integer from 1 to {MAX_RANK}, or \"{RANDOM}\""), |value| {
            if value.as_str() == Some(RANDOM) { Some(None) } else { integer(value, &(1..=MAX_RANK)).map(Some) }
        })?;
        let tasks = |value: &DeValue<'_>| ["spawned", "async"].iter().position(|name| value.as_str() == Some(name));
        if let Some(with_test) = keys.take("task", "\"spawned\" or \"async\"", tasks)?.map(|position| position == 1) {
            return Ok(rank.map(|rank| (Point::Sync, Effect::PreemptTask { rank, with_test }, 0)).ok_or("rank"));
        }
        rank.map(|rank| (Effect::Preempt { rank }, 0)).ok_or("rank")
    } else {
        let effect = keys.take("task", "\"test\"", |value| (value.as_str()? == "test").then_some(Effect::DelayTest))?;
        duration(keys)?.map(|ns| (effect.unwrap_or(Effect::Delay), ns))
    };
    Ok(point.ok_or("point").and_then(|point| rest.map(|(effect, ns)| (point, effect, ns))))
}

fn parse_entry(mut keys: Keys<'_>, table: &str) -> Result<(Injection, Option<Anchor>), Problem> {
    let effect = parse_effect(&mut keys, table)?;
    let (at, anchor) = parse_line(&mut keys)?;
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
    Ok((Injection { rule, effect }, anchor))
}

fn integer(value: &DeValue<'_>, range: &RangeInclusive<u64>) -> Option<u64> {
    let integer = value.as_integer()?;
    u64::from_str_radix(integer.as_str(), integer.radix()).ok().filter(|number| range.contains(number))
}
