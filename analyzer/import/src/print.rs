//! Imports print logs: text with one message per line, after a prefix that the logging library adds.
//!
//! All such formats share this parser, because one file often mixes them with test output. A line becomes a plain `log`
//! event, unless a user-defined rule or its structured fields give it another kind. A peer or term that is only guessed
//! from the text is put on `log` events alone.

pub(crate) mod authors;
pub(crate) mod console;
pub(crate) mod dslogs;
pub(crate) mod env_logger;
pub(crate) mod fields;
pub(crate) mod go_log;
mod guess;
mod harness;
pub(crate) mod matches;
pub(crate) mod memory;
pub(crate) mod rust_tests;
pub(crate) mod structured;
#[cfg(test)]
mod tests;
mod trailing;
mod usage;

use std::borrow::Cow;
use std::collections::BTreeSet;

use serde_json::{Map, Value};

use self::authors::{Authors, Basis};
use self::harness::Harness;
use self::matches::Matches;
use self::memory::Memory;
use self::rust_tests::RustTests;
use crate::format::{Format, Parser};
use crate::origin::Origin;
use crate::output::Output;
use crate::{prefix, time};

/// Lines without a known prefix.
pub(crate) const FORMAT: Format = Format {
    name: "test-output",
    description: "output of `go test`, `cargo test` and nextest",
    recognizes: |head| {
        head.lines().map(prefix::strip).any(|line| harness::is_marker(line) || rust_tests::is_marker(line))
    },
    parser,
};

/// Threads take the time before they print, so lines can be out of order by up to this many nanoseconds.
const JITTER: u64 = 2_000_000_000;

pub(crate) type Fields = Map<String, Value>;

fn parser() -> Box<dyn Parser> {
    Box::new(PrintLog::default())
}

/// The parts of a log line.
#[derive(Default)]
struct Record<'a> {
    time: Option<u64>,
    level: Option<&'static str>,
    topic: Option<String>,
    src: Option<String>,
    message: Cow<'a, str>,
    fields: Fields,
    /// The fields of the enclosing spans.
    context: Fields,
    /// It is indented by a tab, so a number at its start is that of a list item.
    is_continuation: bool,
}

impl<'a> Record<'a> {
    fn parse(line: &'a str) -> Self {
        let mut record = [structured::parse, env_logger::parse, console::parse, dslogs::parse, go_log::parse]
            .iter()
            .find_map(|parse| parse(line))
            .unwrap_or_else(|| Record { message: line.into(), ..Record::default() });
        if record.topic.is_none() {
            record.topic = record.fields.get("topic").and_then(Value::as_str).map(str::to_owned);
        }
        record
    }

    /// The message without the fields that are printed after it.
    fn prose(&self) -> &str {
        if self.fields.is_empty() {
            return &self.message;
        }
        match self.message.strip_suffix(&fields::after_message("", &self.fields)) {
            Some(prose) => prose.trim_end(),
            // The logger has printed them itself, in its own order.
            None => trailing::split(&self.message).0,
        }
    }

    fn guessed_term(&self) -> Option<u64> {
        fields::term(self).or_else(|| guess::term_of(self))
    }

    /// Adds the fields of a span inside those so far. They replace the outer ones, except for the peer: in
    /// `node{id=1}:rpc{id=2}`, node 1 logs.
    fn enter_span(&mut self, fields: Fields) {
        for (name, value) in fields {
            let has_outer_peer = authors::is_key(&name) && self.context.contains_key(&name);
            if !has_outer_peer {
                self.context.insert(name, value);
            }
        }
    }
}

/// The `msg` of a `log` event that is printed as `text`.
pub(crate) fn template(text: &str) -> String {
    text.replace('{', "{{").replace('}', "}}")
}

/// The term of a line that another format has parsed into its `text` and `fields`. It is only for display.
pub(crate) fn guessed_term(text: &str, fields: &Fields) -> Option<u64> {
    Record { message: text.into(), fields: fields.clone(), ..Record::default() }.guessed_term()
}

pub(crate) fn set_default(event: &mut Fields, name: &str, value: Option<impl Into<Value>>) {
    if let Some(value) = value {
        event.entry(name).or_insert(value.into());
    }
}

/// The standard name of a level. slog writes those in between as `INFO+2`.
fn level(word: &str) -> Option<&'static str> {
    const LEVELS: [(&str, &[&str]); 5] = [
        ("error", &["error", "erro", "err", "fatal", "fata", "ftl", "panic", "pani", "pnc", "dpanic", "critical"]),
        ("warn", &["warn", "warning", "wrn"]),
        ("info", &["info", "inf", "notice"]),
        ("debug", &["debug", "debu", "dbg"]),
        ("trace", &["trace", "trac", "trc"]),
    ];
    let name = match word.split_once(['+', '-']) {
        Some((name, offset)) if offset.parse::<u8>().is_ok() => name,
        _ => word,
    };
    let (level, _) = LEVELS.iter().find(|(_, names)| names.iter().any(|known| known.eq_ignore_ascii_case(name)))?;
    Some(level)
}

/// Replaces the no-break spaces that text copied from a web page has. Those in a quoted value are the program's.
fn with_plain_spaces(line: &str) -> Cow<'_, str> {
    const NO_BREAK: char = '\u{a0}';
    if !line.contains(NO_BREAK) {
        return line.into();
    }
    let mut plain = String::new();
    let mut rest = line;
    while !rest.is_empty() {
        let (piece, after) = structured::token(rest, |c| c == '"').unwrap_or((rest, ""));
        let is_quoted = piece.starts_with('"') && piece.ends_with('"');
        plain += &if is_quoted { piece.to_owned() } else { piece.replace(NO_BREAK, " ") };
        rest = after;
    }
    plain.into()
}

/// Splits off the first word.
fn word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    text.split_once([' ', '\t']).unwrap_or((text, ""))
}

/// Parses `raft.go:12` or `src/raft.rs:12:`.
fn location(word: &str) -> Option<String> {
    let word = word.trim_end_matches(':');
    let (file, line) = word.rsplit_once(':')?;
    ((file.ends_with(".go") || file.ends_with(".rs")) && line.parse::<u32>().is_ok()).then(|| word.to_owned())
}

/// How the run was stopped from outside, if the line says so. A terminal echoes Ctrl-C as `^C`.
fn interruption(line: &str) -> Option<String> {
    let text = line.trim().trim_start_matches("^C");
    let how = match text {
        "signal: interrupt" | "signal: terminated" | "signal: killed" | "signal: hangup" => text,
        _ if line.trim_start().starts_with("^C") || line.trim_end().ends_with("^C") => "Ctrl-C",
        "exit status 0xc000013a" => "Ctrl-C",
        "##[error]The operation was canceled." => "the CI job was canceled",
        _ if text.starts_with("process didn't exit") && text.contains("SIGINT") => "SIGINT",
        _ => {
            let rest = ["Cancelling due to ", "Canceling due to "].iter().find_map(|it| text.strip_prefix(it))?;
            ["interrupt", "signal"].into_iter().find(|cause| rest.starts_with(cause))?
        }
    };
    Some(format!("the run was interrupted ({how})"))
}

/// Converts the lines of a print log.
#[derive(Default)]
pub(crate) struct PrintLog {
    /// The test that the following lines belong to.
    pub(crate) test: Option<String>,
    embedded: bool,
    harness: Harness,
    rust_tests: RustTests,
    has_started: bool,
    matches: Matches,
    /// The latest timestamp, and the offset that compensates for restarts of the clock.
    clock: Option<(u64, u64)>,
    /// The first line whose time is long before that of an earlier line.
    first_step_back: Option<u64>,
    text_lines: u64,
    structured_lines: u64,
    has_events: bool,
    /// `None` before the first line.
    authors: Option<Authors>,
    memory: Memory,
    /// What the peers of lines were guessed from.
    bases: BTreeSet<Basis>,
    has_guessed_terms: bool,
    /// Whether a role or a vote stayed a plain line, because its peer may not be its author.
    has_remote_roles: bool,
}

impl PrintLog {
    /// A parser for program output inside another format, which sets the time and the test itself.
    pub(crate) fn embedded() -> Self {
        Self { embedded: true, ..Self::default() }
    }

    /// Updates the current test, and returns the part of the line that the program printed.
    fn printed<'a>(&mut self, raw: &'a str, out: &mut Output) -> &'a str {
        if !std::mem::replace(&mut self.has_started, true) {
            out.hold();
        }
        let line = prefix::strip(raw).trim_start_matches("^C");
        match self.rust_tests.line(line, &mut self.test, out) {
            Some(rest) => rest,
            None if self.harness.line(line, &mut self.test, out) => "",
            None => raw,
        }
    }

    fn advance(&mut self, time: u64, out: &mut Output) {
        let (latest, offset) = self.clock.get_or_insert((time, 0));
        if time::is_date(time) != time::is_date(*latest) {
            return;
        }
        if latest.saturating_sub(time) > JITTER {
            let past_midnight = *latest < time::DAY && *latest - time > time::DAY / 2;
            // Each test may start its own clock.
            let is_expected = past_midnight || !time::is_date(time) && self.test.is_some();
            if !is_expected {
                self.first_step_back.get_or_insert(out.line());
            }
            if !time::is_date(time) {
                *offset = offset.saturating_add(if past_midnight { time::DAY } else { *latest });
            }
            *latest = time;
        }
        *latest = time.max(*latest);
        out.set_time(latest.saturating_add(*offset));
    }

    /// The events that rules or structured fields derive from a line.
    fn events(&mut self, line: &str, record: &Record<'_>, out: &mut Output) -> Vec<Fields> {
        let mut events = self.matches.apply(&[&record.message, line], out);
        let peer = self.authors.as_ref().and_then(|authors| authors.named(record));
        let is_structured = events.is_empty();
        if is_structured {
            let is_raft = self.structured_lines > 0 || self.authors.as_ref().is_some_and(|it| it.usage.has_raft_roles);
            events = fields::events(record, peer.is_some(), is_raft, out);
            self.has_remote_roles |= peer.is_none() && fields::has_role_or_vote(record) && authors::has_key(record);
        }
        for event in events.iter_mut().filter(|event| event["kind"] != "log") {
            for (name, value) in fields::scope(record) {
                event.entry(name).or_insert(value);
            }
            set_default(event, "peer", peer.cloned());
        }
        if is_structured {
            if !record.fields.contains_key("kind") {
                events.retain(|event| self.memory.is_change(event));
            }
            self.structured_lines += u64::from(!events.is_empty());
        }
        for (index, event) in events.iter_mut().enumerate() {
            if event["kind"] == "log" {
                *event = self.log_event(line, record, std::mem::take(event));
                continue;
            }
            (self.has_events, out.exit) = (true, None);
            // A line with a role and a vote is shown, and counted by rules, only once.
            let is_shown = is_structured && index > 0;
            if !is_shown {
                fields::attach_line(record, event);
            }
        }
        events
    }

    /// Completes a `log` event. What a rule has put into `event` is not guessed.
    fn log_event(&mut self, line: &str, record: &Record<'_>, mut event: Fields) -> Fields {
        for (name, value) in self.authors.iter().flat_map(|authors| authors.usage.scope(record)) {
            event.entry(name).or_insert(value);
        }
        event.insert("kind".into(), "log".into());
        // A tab only sets off columns, and would be shown as `\t`.
        set_default(&mut event, "msg", Some(template(&record.message).replace('\t', " ")));
        set_default(&mut event, "args", (!record.fields.is_empty()).then(|| record.fields.clone()));
        if !event.contains_key("peer")
            && let Some(author) = self.authors.as_ref().and_then(|authors| authors.of(line, record))
        {
            event.insert("peer".into(), author.peer);
            set_default(&mut event, "cluster", author.group);
            self.bases.insert(author.basis);
        }
        // Detectors trust `term` on any event, and a printed term may be that of a message or an entry.
        let term = record.guessed_term();
        self.has_guessed_terms |= term.is_some() && !event.contains_key("term");
        set_default(&mut event, "guessed_term", term);
        event
    }

    /// Surveys the start of the file.
    fn survey(&self, out: &Output) -> Authors {
        if !self.embedded {
            return Authors::new(&out.preview, &out.origin);
        }
        let records = out.preview.lines().filter_map(|line| structured::object(prefix::strip(line)));
        let printed: String = records.filter_map(|record| record.get("Output").map(fields::text)).collect();
        Authors::new(&printed, &Origin::default())
    }

    /// One line on what was guessed and what was not checked, with the remedy for both.
    fn guesses(&self) -> Option<String> {
        let bases = self.bases.iter().map(|basis| match basis {
            Basis::File => "file names",
            Basis::Prefix => "container names",
            Basis::Field => "fields",
            Basis::Text => "the start of each line",
        });
        let mut guessed = Vec::new();
        if !self.bases.is_empty() {
            guessed.push(format!("peers from {}", Vec::from_iter(bases).join(" and ")));
        }
        if self.has_guessed_terms {
            guessed.push("terms from the text".to_owned());
        }
        let guessed = guessed.join(", and ");
        let is_unchecked = self.text_lines > 0 && !self.has_events;
        let (what, purpose) = match (guessed.is_empty(), is_unchecked) {
            (true, false) => return None,
            (true, true) => ("no detector checks plain log lines".to_owned(), "check them"),
            (false, false) => (format!("guessed {guessed}"), "correct that"),
            (false, true) => {
                (format!("guessed {guessed}; no detector checks plain log lines"), "correct or check them")
            }
        };
        Some(format!("{what}; to {purpose}, add a [[rule]] with a `pattern` to peerscope.toml"))
    }
}

impl Parser for PrintLog {
    fn line(&mut self, line: &str, out: &mut Output) {
        let plain = with_plain_spaces(line);
        if out.interruption.is_none()
            && let Some(how) = interruption(if self.embedded { &plain } else { prefix::strip(&plain) })
        {
            out.gap(format!("line {}: {how}; later events are unknown", out.line()));
            out.interruption = Some(how);
        }
        let printed = if self.embedded { &plain } else { self.printed(&plain, out) };
        let line = printed.trim();
        if line.is_empty() {
            return;
        }
        let indent = &printed[..printed.len() - printed.trim_start().len()];
        let record = Record { is_continuation: indent.contains('\t'), ..Record::parse(line) };
        if let Some(time) = record.time.filter(|_| !self.embedded) {
            self.advance(time, out);
        }
        if record.level.is_none() && structured::is_damaged(line) {
            out.lose("invalid JSON log record; kept as text");
        }
        if self.authors.is_none() {
            self.authors = Some(self.survey(out));
        }
        // Between two tests, the peers of both print under the same ids.
        let is_between_tests = self.harness.is_between_tests() && !self.rust_tests.is_in_test();
        self.memory.enter(self.test.as_deref(), is_between_tests);
        let mut events = if is_between_tests { Vec::new() } else { self.events(line, &record, out) };
        if self.rust_tests.is_ambiguous() {
            let count = events.len();
            events
                .retain(|event| event["kind"] == "log" || event.contains_key("test") || event.contains_key("cluster"));
            if events.len() < count {
                out.skip("output of parallel tests is not checked; run them with `--test-threads=1`");
            }
        }
        if events.is_empty() {
            self.text_lines += 1;
            events.push(self.log_event(line, &record, Fields::new()));
        }
        for mut event in events {
            self.memory.carry_term(&mut event);
            set_default(&mut event, "test", self.test.as_deref());
            set_default(&mut event, "level", record.level);
            // The analyzer reports the topic `panic` as a panic.
            set_default(&mut event, "topic", record.topic.as_deref().filter(|&topic| topic != "panic"));
            set_default(&mut event, "src", record.src.as_deref());
            out.event(event.into());
        }
    }

    fn finish(&mut self, out: &mut Output) {
        self.harness.finish(out);
        self.rust_tests.finish(out);
        self.matches.report(out);
        if self.structured_lines > 0 {
            out.note(format!("structured fields describe events in {} of {} lines", self.structured_lines, out.line()));
        }
        if let Some(line) = self.first_step_back {
            out.note(format!(
                "line {line}: the time goes backwards, so later times may be shown wrong; if this log joins several \
                 files, pass them separately"
            ));
        }
        if self.has_remote_roles {
            out.note(
                "some roles or votes are not checked, because their peer may be the other end; log the author as `me`",
            );
        }
        if let Some(guesses) = self.guesses() {
            out.note(guesses);
        }
    }
}
