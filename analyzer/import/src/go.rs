//! Imports the output of Go's tools as trace events: goroutine dumps and profiles, and race reports.
//!
//! Dumps and race reports can appear anywhere in a log, so this module also wraps other log parsers to extract them.

pub(crate) mod assertions;
pub(crate) mod dump;
mod profile;
pub(crate) mod race;
mod stack;
pub mod test_output;
#[cfg(test)]
mod tests;

pub use self::dump::GOROUTINE_TOPIC;
pub use self::race::{RACE_TOPIC, race_events};
use crate::format::{LineParser, Parser};
use crate::output::Output;
use crate::prefix::Line;
use crate::text::has_no_break_space;

/// Finds the reports of Go's runtime in a program's output.
#[derive(Default)]
pub(crate) struct Reports {
    /// The test that the following lines belong to.
    pub(crate) test: Option<String>,
    pub(crate) dumps: dump::Dumps,
    races: race::Races,
}

impl Reports {
    /// Returns whether the line was consumed as part of a report.
    pub(crate) fn line(&mut self, line: Line<'_>, out: &mut Output) -> bool {
        // Text copied from a web page has no-break spaces.
        if !line.is_plain && has_no_break_space(line.bare) {
            return self.line(Line::new(&line.bare.replace('\u{a0}', " ")), out);
        }
        let is_in_report = self.races.is_open() || self.dumps.is_open();
        let is_record = matches!(line.bare.as_bytes(), [b'0'..=b'9' | b'{' | b'[', ..]);
        if !is_in_report && is_record && !line.bare.trim_ascii_end().ends_with(dump::QUIT) {
            return false;
        }
        self.races.line(line.bare, self.test.as_deref(), out) || self.dumps.line(line.bare, self.test.as_deref(), out)
    }

    /// Converts a report that is still open.
    pub(crate) fn finish(&mut self, out: &mut Output) {
        self.races.finish(self.test.as_deref(), out);
        self.dumps.finish(out);
    }
}

/// A parser that converts the reports in a log, and passes all other lines to `log`.
pub(crate) struct WithReports<P> {
    log: P,
    reports: Reports,
}

impl<P: LineParser> WithReports<P> {
    pub(crate) fn new(log: P) -> Self {
        WithReports { log, reports: Reports::default() }
    }

    pub(crate) fn convert(&mut self, line: Line<'_>, out: &mut Output) {
        if self.reports.test.as_deref() != self.log.test() {
            self.reports.test = self.log.test().map(str::to_owned);
        }
        let is_consumed = self.reports.line(line, out);
        // The package's summary line repeats the failure that a dump has reported.
        let is_repeated = self.reports.dumps.has_failed && line.bare.starts_with("FAIL\t");
        self.reports.dumps.has_failed &= !is_repeated;
        if !is_consumed && !is_repeated {
            self.log.line(line, out);
        }
    }
}

impl<P: LineParser> Parser for WithReports<P> {
    fn line(&mut self, line: &str, out: &mut Output) {
        self.convert(Line::new(line), out);
    }

    fn finish(&mut self, out: &mut Output) {
        self.reports.finish(out);
        self.log.finish(out);
    }
}
