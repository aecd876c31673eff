//! Imports the output of Go's tools as trace events: goroutine dumps and profiles, race reports and `go test -json`.
//!
//! Dumps and race reports can appear anywhere in a log, so this module also wraps other log parsers to extract them.

pub(crate) mod assertions;
mod dump;
mod profile;
mod race;
mod stack;
mod test_json;
pub mod test_output;
#[cfg(test)]
mod tests;

use self::assertions::Assertions;
pub use self::dump::GOROUTINE_TOPIC;
pub use self::race::{RACE_TOPIC, race_events};
pub(crate) use self::test_json::TEST_JSON;
use crate::format::{Format, Parser};
use crate::output::Output;
use crate::prefix;
use crate::print::PrintLog;

pub(crate) const DUMP: Format = Format {
    name: "go-dump",
    description: "Go goroutine dumps and panics",
    recognizes: |head| head.lines().map(prefix::strip).any(dump::is_header),
    parser: || with_reports(PrintLog::default()),
};

pub(crate) const RACE: Format = Format {
    name: "go-race",
    description: "Go race reports",
    recognizes: |head| head.lines().map(prefix::strip).any(race::is_header),
    ..DUMP
};

/// Finds the reports of Go's runtime in a program's output.
#[derive(Default)]
pub(crate) struct Reports {
    /// The test that the following lines belong to.
    pub(crate) test: Option<String>,
    dumps: dump::Dumps,
    races: race::Races,
}

impl Reports {
    /// Returns whether the line was consumed as part of a report.
    pub(crate) fn line(&mut self, line: &str, out: &mut Output) -> bool {
        // Text copied from a web page has no-break spaces.
        if line.contains('\u{a0}') {
            return self.line(&line.replace('\u{a0}', " "), out);
        }
        let line = prefix::strip(line);
        self.races.line(line, self.test.as_deref(), out) || self.dumps.line(line, self.test.as_deref(), out)
    }

    /// Converts a report that is still open.
    pub(crate) fn finish(&mut self, out: &mut Output) {
        self.races.finish(self.test.as_deref(), out);
        self.dumps.finish(out);
    }
}

/// A parser that converts the reports in a log, and passes all other lines to `log`.
pub(crate) fn with_reports(log: PrintLog) -> Box<dyn Parser> {
    let inner = WithReports { log, test: |log| log.test.clone(), reports: Reports::default() };
    Box::new(WithAssertions { inner, assertions: Assertions::default() })
}

/// Like [`with_reports`], for the log of a server that is written in Go.
pub(crate) fn server_with_reports(log: impl Parser + 'static) -> Box<dyn Parser> {
    Box::new(WithReports { log, test: |_| None, reports: Reports::default() })
}

struct WithReports<P> {
    log: P,
    test: fn(&P) -> Option<String>,
    reports: Reports,
}

impl<P: Parser> Parser for WithReports<P> {
    fn line(&mut self, line: &str, out: &mut Output) {
        self.reports.test = (self.test)(&self.log);
        let is_consumed = self.reports.line(line, out);
        // The package's summary line repeats the failure that a dump has reported.
        let is_repeated = self.reports.dumps.has_failed && prefix::strip(line).starts_with("FAIL\t");
        self.reports.dumps.has_failed &= !is_repeated;
        if !is_consumed && !is_repeated {
            self.log.line(line, out);
        }
    }

    fn finish(&mut self, out: &mut Output) {
        self.reports.finish(out);
        self.log.finish(out);
    }
}

struct WithAssertions {
    inner: WithReports<PrintLog>,
    assertions: Assertions,
}

impl Parser for WithAssertions {
    fn line(&mut self, line: &str, out: &mut Output) {
        self.assertions.line(line, |line| self.inner.line(line, out));
    }

    fn finish(&mut self, out: &mut Output) {
        self.assertions.finish(|line| self.inner.line(line, out));
        self.inner.finish(out);
    }
}
