//! The parser of a print log. It folds testify's messages, and takes out the reports of Go's runtime.

use crate::format::Parser;
use crate::go::WithReports;
use crate::go::assertions::Assertions;
use crate::output::Output;
use crate::prefix::Line;
use crate::print::PrintLog;

pub(super) fn print_log() -> Box<dyn Parser> {
    Box::new(WithAssertions { inner: WithReports::new(PrintLog::default()), assertions: Assertions::default() })
}

struct WithAssertions {
    inner: WithReports<PrintLog>,
    assertions: Assertions,
}

impl Parser for WithAssertions {
    fn line(&mut self, line: &str, out: &mut Output) {
        self.assertions.line(Line::new(line), |line| self.inner.convert(line, out));
    }

    fn finish(&mut self, out: &mut Output) {
        self.assertions.finish(|line| self.inner.convert(line, out));
        self.inner.finish(out);
    }
}
