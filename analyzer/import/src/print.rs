//! Imports print logs: text with one message per line, after a prefix that the logging library adds.
//!
//! All such formats share this parser, because one file often mixes them with test output. A line becomes a plain `log`
//! event, unless a user-defined rule or its structured fields give it another kind. A peer or term that is only guessed
//! from the text is put on `log` events alone.

mod authors;
pub(crate) mod continued;
pub(crate) mod doubts;
mod harness;
pub(crate) mod matches;
mod meanings;
pub(crate) mod memory;
pub(crate) mod rust_tests;
#[cfg(test)]
mod tests;
pub(crate) mod unread;
mod usage;

use std::borrow::Cow;
use std::collections::BTreeSet;

use self::authors::{Authors, Basis};
use self::continued::Records;
use self::harness::Harness;
use self::matches::Matches;
use self::meanings::{Named, SCOPE};
use self::memory::Memory;
use self::rust_tests::RustTests;
use self::unread::Unread;
use crate::event::{Event, Guess};
use crate::fields::Fields;
use crate::format::LineParser;
use crate::guess;
use crate::origin::Origin;
use crate::output::Output;
use crate::prefix::{self, Line};
use crate::record::Record;
use crate::rules::Rule;
use crate::syntax::{self, pretty, structured};
use crate::text::{trim, with_plain_spaces};
use crate::value::Value;
use crate::writers::Writers;

/// Whether enough of the lines of a text begin with a peer, a level or a container for it to be a log.
pub(crate) fn is_log(head: &str) -> bool {
    let writers = Writers::new(head);
    let lines = || head.lines().filter(|line| !line.trim().is_empty());
    let is_logged = |line: &&str| {
        let record = syntax::parse(Line::new(line), &writers);
        record.has_header || record.writer.is_some() || guess::subject(line.trim()).is_some()
    };
    let logged = lines().filter(is_logged).count();
    logged >= 2 && 5 * logged >= lines().count()
}

/// Whether a test runner has printed `line`, which has no prefix of a collector.
pub(crate) fn is_marker(line: &str) -> bool {
    harness::is_marker(line) || rust_tests::is_marker(line)
}

/// How the run was stopped from outside, if the line says so. A terminal echoes Ctrl-C as `^C`.
fn interruption(line: &str) -> Option<String> {
    let line = trim(line);
    let text = without_ctrl_c(line);
    let how = match text {
        "signal: interrupt" | "signal: terminated" | "signal: killed" | "signal: hangup" => text,
        _ if line.starts_with("^C") || line.ends_with("^C") => "Ctrl-C",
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

fn without_ctrl_c(mut line: &str) -> &str {
    while let Some(rest) = line.strip_prefix("^C") {
        line = rest;
    }
    line
}

/// Converts the lines of a print log.
#[derive(Default)]
pub(crate) struct PrintLog {
    /// The test that the following lines belong to.
    pub(crate) test: Option<String>,
    /// Whether the format around this one knows that several tests are running.
    pub(crate) has_parallel_tests: bool,
    embedded: bool,
    harness: Harness,
    rust_tests: RustTests,
    matches: Matches,
    writers: Writers,
    has_tests: bool,
    /// Whether the start of the file has lines that may be in the `pretty` format.
    may_be_pretty: bool,
    /// The lines of a record in the `pretty` format so far, with their numbers.
    pretty: Vec<(u64, String)>,
    records: Records,
    unread: Unread,
    structured_lines: u64,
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
    fn printed<'a>(&mut self, line: Line<'a>, out: &mut Output) -> Line<'a> {
        let bare = without_ctrl_c(line.bare);
        match self.rust_tests.line(bare, &mut self.test, out) {
            Some(rest) => Line::new(rest),
            None if self.harness.line(bare, &mut self.test, out) => Line::new(""),
            None => line,
        }
    }

    /// The events that rules or structured fields derive from a line.
    fn events<'r>(
        &mut self,
        line: &'r str,
        record: &'r Record<'_>,
        rules: &'r [Rule],
        out: &mut Output,
    ) -> Vec<Event<'r>> {
        let mut events = match &record.with_level {
            Some(with_level) => self.matches.apply(&[with_level, &record.message, line], rules),
            None => self.matches.apply(&[&record.message, line], rules),
        };
        let is_structured = events.is_empty();
        if is_structured && !meanings::may_be_event(record) {
            return events;
        }
        let peer = self.authors.as_ref().and_then(|authors| authors.named(record));
        let of_file = self.authors.as_ref().and_then(Authors::of_file);
        if is_structured {
            let is_raft = self.structured_lines > 0 || self.authors.as_ref().is_some_and(|it| it.usage.has_raft_roles);
            let named = match peer {
                Some(_) => Named::Peer,
                None if authors::has_invalid_key(record) => Named::Invalid,
                None => Named::Nobody,
            };
            events = meanings::events(record, named, is_raft, out);
            self.has_remote_roles |= peer.is_none() && meanings::has_role_or_vote(record) && authors::has_key(record);
        }
        for event in events.iter_mut().filter(|event| !event.is("log")) {
            for (name, meaning) in SCOPE {
                event.set_default(name, meanings::in_scope(record, meaning).map(Value::lent));
            }
            event.set_default("peer", peer.map(Value::lent));
            if !is_structured {
                event.set_default("peer", of_file.cloned());
            }
        }
        if is_structured {
            if !record.fields.contains("kind") {
                events.retain(|event| self.memory.is_change(event));
            }
            if !events.is_empty() && meanings::kind(record).is_none() && !doubts::has_own_term(record) {
                events.iter_mut().for_each(|event| Guess::Term.mark(event));
            }
            self.structured_lines += u64::from(!events.is_empty());
        }
        for (index, event) in events.iter_mut().enumerate() {
            if event.is("log") {
                self.complete_log(record, event);
                continue;
            }
            out.exit = None;
            let names_its_scope = event.has("test") || event.has("cluster");
            let is_among_tests = self.has_parallel_tests || self.harness.parallel.overlap();
            if is_among_tests && !names_its_scope && !doubts::is_from_test_log(record) {
                Guess::Test.mark(event);
            }
            // A line with a role and a vote is shown, and counted by rules, only once.
            let is_shown = is_structured && index > 0;
            if !is_shown {
                meanings::attach_line(record, event);
            }
        }
        events
    }

    /// Completes a `log` event. What a rule has put into `event` is not guessed.
    fn complete_log<'r>(&mut self, record: &'r Record<'_>, event: &mut Event<'r>) {
        record.add_text(event);
        let Some(authors) = &self.authors else { return };
        authors.usage.add_scope(record, event);
        let author = if event.has("peer") { None } else { authors.of(record) };
        // Some labs indent each peer's lines to a column of its own.
        let names_own_peer = author.as_ref().is_some_and(|author| author.basis == Basis::Text);
        let first = if names_own_peer { None } else { self.records.continued_by(record) };
        if let Some(first) = first {
            first.pass_on(event);
        }
        if let Some(author) = author
            && !event.has("peer")
        {
            event.set("peer", author.peer);
            event.set_default("cluster", author.group);
            // The prefix is not part of the message, so it would be lost.
            let is_writer_hidden = matches!(author.basis, Basis::File | Basis::Text) && self.writers.are_several();
            if is_writer_hidden && record.topic.is_none() {
                event.set_default("topic", record.writer.as_deref());
            }
            self.bases.insert(author.basis);
        }
        // Detectors trust `term` on any event, and a printed term may be that of a message or an entry.
        let term = if first.is_some() { None } else { record.guessed_term(authors.usage.has_short_terms) };
        self.has_guessed_terms |= term.is_some() && !event.has("term");
        event.set_default("guessed_term", term);
    }

    /// Surveys the start of the file.
    fn survey(&mut self, out: &mut Output) {
        let head = if self.embedded {
            let records = out.preview.lines().filter_map(|line| Fields::of_json(prefix::strip(line)));
            records.filter_map(|record| Some(record.get("Output")?.text().into_owned())).collect()
        } else {
            out.preview.clone()
        };
        self.writers = Writers::new(&head);
        let (markers, lines): (Vec<&str>, Vec<&str>) =
            head.lines().partition(|line| is_marker(prefix::strip(line.trim())));
        self.has_tests = !markers.is_empty();
        self.may_be_pretty = !self.embedded && lines.iter().any(|line| pretty::is_detail(line));
        let mut records = Vec::new();
        let mut firsts = Records::default();
        for (at, line) in lines.iter().enumerate() {
            let mut record = syntax::parse(Line::new(line), &self.writers);
            if self.may_be_pretty && pretty::is_first(line) {
                let following = &lines[at + 1..];
                let count = following.iter().take_while(|line| pretty::is_detail(line)).count();
                pretty::complete(&mut record, following[..count].iter().copied());
            }
            // A long stack trace says nothing about how the records name their peers.
            let is_continued = firsts.continued_by(&record).is_some() && guess::subject(&record.message).is_none();
            if !record.is_blank() && !is_continued {
                firsts.begin(&record, &Event::default());
                records.push(record);
            }
        }
        let origin = if self.embedded { &Origin::default() } else { &out.origin };
        self.authors = Some(Authors::new(&records, &self.writers, self.has_tests, origin));
        if !self.embedded {
            out.survey_times(&records, self.has_tests);
        }
        // A test may print before its name appears.
        if !self.embedded && self.has_tests {
            out.hold();
        }
    }

    /// One line on what was guessed, with the remedy.
    fn guesses(&self) -> Option<String> {
        let bases = self.bases.iter().map(|basis| match basis {
            Basis::File => "file names",
            Basis::Prefix => "container or unit names",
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
        (!guessed.is_empty()).then(|| format!("guessed {guessed}; to correct that, add a [[rule]] to peerscope.toml"))
    }

    /// Converts the lines of a record in the `pretty` format.
    fn finish_pretty(&mut self, out: &mut Output) {
        let lines = std::mem::take(&mut self.pretty);
        for (at, (number, line)) in lines.iter().enumerate() {
            out.earlier_line = Some(*number);
            self.convert(Line::new(line), if at == 0 { &lines[1..] } else { &[] }, out);
        }
        out.earlier_line = None;
    }

    /// Converts a line. In the `pretty` format, its `details` follow it.
    fn convert(&mut self, line: Line<'_>, details: &[(u64, String)], out: &mut Output) {
        let plain = if line.is_plain { line.raw.into() } else { with_plain_spaces(line.raw) };
        let line = if let Cow::Owned(plain) = &plain { Line::new(plain) } else { line };
        if out.interruption.is_none()
            && let Some(how) = interruption(if self.embedded { line.raw } else { line.bare })
        {
            out.gap(format!("line {}: {how}; later events are unknown", out.line()));
            out.interruption = Some(how);
        }
        let printed = if self.embedded { line } else { self.printed(line, out) };
        let mut record = syntax::parse(printed, &self.writers);
        pretty::complete(&mut record, details.iter().map(|(_, line)| line.as_str()));
        if record.is_blank() {
            let is_of_test_runner = printed.raw.len() < line.raw.len();
            if is_of_test_runner {
                self.records.end();
            }
            return;
        }
        if !self.embedded {
            out.begin_line(record.writer.as_deref().unwrap_or_default(), record.time, self.test.is_some());
        }
        let printed = printed.trim();
        if record.level.is_none() && structured::is_damaged(printed.bare) {
            out.lose("invalid JSON log record; kept as text");
        }
        // Between two tests, the peers of both print under the same ids.
        let is_between_tests = self.harness.is_between_tests() && !self.rust_tests.is_in_test();
        self.memory.enter(self.test.as_deref(), is_between_tests);
        let may_have_events = !is_between_tests && (!out.rules.is_empty() || meanings::may_be_event(&record));
        let rules = may_have_events.then(|| out.rules.clone());
        let mut events = rules.as_ref().map_or(Vec::new(), |rules| self.events(printed.raw, &record, rules, out));
        if self.rust_tests.is_ambiguous() {
            let count = events.len();
            events.retain(|event| event.is("log") || event.has("test") || event.has("cluster"));
            if events.len() < count {
                out.skip("output of parallel tests is not checked; run them with `--test-threads=1`");
            }
        }
        if events.is_empty() {
            let mut event = Event::new("log");
            self.complete_log(&record, &mut event);
            self.write(&record, event.has("peer"), [event], out);
        } else {
            self.write(&record, events.iter().any(|event| event.has("peer")), events, out);
        }
    }

    /// Writes the events of a line.
    fn write<'r>(
        &mut self,
        record: &'r Record<'_>,
        has_peer: bool,
        events: impl IntoIterator<Item = Event<'r>>,
        out: &mut Output,
    ) {
        let first = self.records.continued_by(record);
        let is_continued = first.is_some();
        let has_time = self.embedded || record.time.is_some() || first.is_some_and(|first| first.has_time);
        self.unread.count(record, has_peer, has_time, out);
        for event in events {
            // From here on, it also borrows the name of the test.
            let mut event: Event<'_> = event;
            self.memory.carry_term(&mut event);
            event.set_default("test", self.test.as_deref());
            record.add_header(&mut event);
            if !has_time && event.is("log") {
                out.mark_untimed(&mut event);
            }
            if !is_continued {
                self.records.begin(record, &event);
            }
            out.event(event);
        }
    }
}

impl LineParser for PrintLog {
    fn line(&mut self, line: Line<'_>, out: &mut Output) {
        if self.authors.is_none() {
            self.survey(out);
        }
        let is_open = (1..=pretty::MAX_DETAILS).contains(&self.pretty.len());
        let is_detail = is_open && pretty::is_detail(line.raw);
        if !is_detail && !self.pretty.is_empty() {
            self.finish_pretty(out);
        }
        if is_detail || self.may_be_pretty && pretty::is_first(line.raw) {
            self.pretty.push((out.line(), line.raw.to_owned()));
        } else {
            self.convert(line, &[], out);
        }
    }

    fn test(&self) -> Option<&str> {
        self.test.as_deref()
    }

    fn finish(&mut self, out: &mut Output) {
        self.finish_pretty(out);
        self.harness.finish(out);
        self.rust_tests.finish(out);
        self.matches.report(out);
        if self.structured_lines > 0 {
            out.note(format!("structured fields describe events in {} of {} lines", self.structured_lines, out.line()));
        }
        if self.has_remote_roles {
            out.note(
                "some roles or votes are not checked, because their peer may be the other end; log the author as `me`",
            );
        }
        if let Some(guesses) = self.guesses() {
            out.note(guesses);
        }
        self.unread.report(self.has_tests || self.embedded, out);
    }
}
