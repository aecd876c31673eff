//! Folds each multi-line failure message of Go's testify library into one line, located at the user's source line.
//!
//! The details would otherwise be imported as log lines, and the stack of a recovered panic as a goroutine dump.

use super::stack::{self, Code, Frame};
use crate::prefix::Line;
use crate::text::trim;

const PANIC: &str = "test panicked:";
const TRACE: &str = "Error Trace:";
const ERROR: &str = "Error:";
/// How the messages of testify's mocks begin.
const MOCKS: [&str; 2] = ["mock: ", "assert: mock: "];
const MAX_MESSAGE: usize = 1000;

/// Splits an indented `FILE:LINE: MESSAGE`, as package testing prints it.
pub(crate) fn message(line: &str) -> Option<(&str, &str)> {
    let line = trim(line.strip_prefix([' ', '\t'])?);
    let ends_source = |at: &usize| matches!(line.as_bytes()[at + 1..], [] | [b' ', ..]);
    let end = memchr::memchr_iter(b':', line.as_bytes()).find(ends_source)?;
    Some((stack::location(&line[..end])?, line.get(end + ": ".len()..).unwrap_or_default()))
}

/// Whether a message reports a failure, and so outranks what the test logs afterwards. The output of `t.Error` looks like
/// that of `t.Log`, so only Go's convention of `got X, want Y` tells them apart.
pub(crate) fn reads_as_failure(message: &str) -> bool {
    let has = |known: &[&str]| {
        message.split(|c: char| !c.is_alphabetic()).any(|word| known.iter().any(|it| it.eq_ignore_ascii_case(word)))
    };
    is_failure(message) || has(&["got"]) && has(&["want", "wanted", "expected"])
}

/// Whether a message is a failure that testify reports.
fn is_failure(message: &str) -> bool {
    [PANIC, "assertion failed: "].iter().chain(&MOCKS).any(|start| message.starts_with(start))
}

#[derive(Default)]
pub(crate) struct Assertions(Option<Report>);

struct Report {
    /// The first line, while it may still turn out to begin another kind of message.
    undecided: Option<String>,
    indent: usize,
    src: String,
    text: String,
    part: Part,
}

enum Part {
    Text,
    /// The sections that only repeat the location and the test's name.
    Skipped,
    Stack {
        call: String,
        is_below_panic: bool,
    },
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

impl Assertions {
    /// Passes on the lines that are complete after `whole`.
    pub(crate) fn line(&mut self, whole: Line<'_>, mut pass: impl FnMut(Line<'_>)) {
        let line = whole.bare;
        if let Some(report) = &mut self.0 {
            if line.trim().is_empty() || indent(line) > report.indent && report.add(line.trim()) {
                return;
            }
            self.finish(&mut pass);
        }
        match message(line).filter(|(_, text)| text.is_empty() || text.starts_with(PANIC)) {
            Some((src, text)) => {
                let undecided = text.is_empty().then(|| whole.raw.to_owned());
                let (indent, part) = (indent(line), Part::Text);
                self.0 = Some(Report { undecided, indent, src: src.into(), text: text.into(), part });
            }
            None => pass(whole),
        }
    }

    /// Passes on the message that is still open.
    pub(crate) fn finish(&mut self, mut pass: impl FnMut(Line<'_>)) {
        match self.0.take() {
            Some(Report { undecided: Some(line), .. }) => pass(Line::new(&line)),
            Some(Report { src, text, .. }) => pass(Line::new(&format!("    {src}: {}", text.trim_start()))),
            None => {}
        }
    }
}

impl Report {
    /// Returns whether the trimmed `line` belongs to the report.
    fn add(&mut self, line: &str) -> bool {
        if self.undecided.is_some() && !line.starts_with(TRACE) && !is_failure(line) {
            return false;
        }
        self.undecided = None;
        match &mut self.part {
            Part::Stack { call, is_below_panic } => match stack::location(line) {
                // A panic that is raised again is listed first, so the last one is the origin.
                Some(_) if call.starts_with("panic(") => *is_below_panic = true,
                Some(src) if *is_below_panic && Frame::new(call, src).code() == Code::User => {
                    (self.src, *is_below_panic) = (src.into(), false);
                }
                Some(_) => {}
                None => line.clone_into(call),
            },
            _ if super::dump::is_header(line) => self.part = Part::Stack { call: String::new(), is_below_panic: false },
            _ if line.starts_with(TRACE) || line.starts_with("Test: ") => self.part = Part::Skipped,
            Part::Skipped if line.starts_with(ERROR) => {
                self.part = Part::Text;
                self.push(&line.replacen(ERROR, "assertion failed:", 1));
            }
            Part::Skipped if !line.starts_with("Messages: ") => {}
            _ => {
                self.part = Part::Text;
                self.push(line);
            }
        }
        true
    }

    fn push(&mut self, line: &str) {
        // Headings are underlined.
        for word in line.split_whitespace().filter(|word| !word.starts_with("-----")) {
            if self.text.len() < MAX_MESSAGE {
                self.text.push(' ');
                self.text.extend(word.chars().take(MAX_MESSAGE));
            }
        }
    }
}
