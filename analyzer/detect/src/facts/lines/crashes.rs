//! Finds the lines with which a runtime, a library or a logger reports that a program or a thread has died.

use std::sync::LazyLock;

use peerscope_import::IS_FATAL;
use peerscope_trace::model::{Event, Trace};
use regex::{Regex, RegexSet};

use super::{lines, number, template, text};

/// The lines of one report, such as a stack trace and a summary, are at most this far apart.
const MAX_REPORT_LINES: u64 = 200;
const MAX_REPORT_NS: u64 = 1_000_000_000;

/// What a line reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    Panic,
    Assertion,
    Sanitizer,
    Exception,
    Abort,
    /// Python prints the same for an exception that the program has caught.
    Traceback,
    FatalLine,
}

const WORDINGS: [(Cause, &str); 6] = [
    (Cause::Panic, r"^thread '.*' (?:\([0-9]+\) )?(?:panicked at|has overflowed its stack)|^(?:panic|fatal error): "),
    (Cause::Assertion, r": Assertion [`'].*' failed|^Assertion failed[:!]|(?:^|\] )Check failed: "),
    (
        Cause::Sanitizer,
        r"^(?:==[0-9]+== ?)?(?:ERROR: |WARNING: )?[A-Z][a-z]+Sanitizer: |^[^ ]+:[0-9]+:[0-9]+: runtime error: ",
    ),
    (Cause::Exception, r#"^Exception in thread "|^Unhandled exception\. |^terminate called "#),
    (
        Cause::Abort,
        concat!(
            r"(?:^|[0-9] +)Segmentation fault|\(core dumped\)|^fatal runtime error: |^double free or corruption",
            r"|^\*\*\* (?:stack smashing|buffer overflow) detected|^\*\*\* SIG[A-Z]+ .*received",
            r"|Main process exited, code=dumped|^# A fatal error has been detected by the Java"
        ),
    ),
    (Cause::Traceback, r"^Traceback \(most recent call last\)"),
];

/// One report.
pub(crate) struct Crash<'t> {
    pub(crate) cause: Cause,
    pub(crate) line: Event<'t>,
    /// A later line that has the message, if the first has none.
    pub(crate) detail: Option<Event<'t>>,
}

impl Crash<'_> {
    /// Its message.
    pub(crate) fn text(&self) -> String {
        match (self.cause, self.detail) {
            (Cause::Traceback, Some(detail)) => text(detail).into(),
            (_, Some(detail)) => format!("{} {}", text(self.line), text(detail)),
            (_, None) => text(self.line).into(),
        }
    }

    /// Whether `later` is near enough to be a part of this report.
    pub(crate) fn may_include(&self, later: Event<'_>) -> bool {
        let is_of_same_writer = later.source() == self.line.source()
            && (later.peer() == self.line.peer() || later.peer().is_none() || self.line.peer().is_none());
        is_of_same_writer
            && number(later).checked_sub(number(self.line)).is_some_and(|lines| lines <= MAX_REPORT_LINES)
            && later.ts().saturating_sub(self.line.ts()) <= MAX_REPORT_NS
    }
}

/// All reports, in the order of the trace.
pub(crate) fn all(trace: &Trace) -> Vec<Crash<'_>> {
    let mut crashes: Vec<Crash<'_>> = Vec::new();
    // By file: the place of its latest report.
    let mut latest: Vec<Option<usize>> = vec![None; trace.sources().len()];
    for line in lines(trace) {
        let latest = &mut latest[line.source().0 as usize];
        let open = latest.map(|place| &mut crashes[place]).filter(|crash| crash.may_include(line));
        match (open, cause_of(line)) {
            (Some(crash), _) if is_detail(crash, line) => crash.detail = Some(line),
            // An exception that may have been caught must not hide a crash.
            (Some(crash), Some(cause)) if crash.cause != Cause::Traceback || cause == Cause::Traceback => {}
            (_, Some(cause)) => {
                *latest = Some(crashes.len());
                crashes.push(Crash { cause, line, detail: None });
            }
            (_, None) => {}
        }
    }
    let is_interruption = |crash: &Crash<'_>| crash.detail.is_some_and(|it| template(it) == "KeyboardInterrupt");
    crashes.retain(|crash| !is_interruption(crash));
    crashes
}

fn cause_of(line: Event<'_>) -> Option<Cause> {
    static PATTERNS: LazyLock<RegexSet> =
        LazyLock::new(|| RegexSet::new(WORDINGS.map(|(_, pattern)| pattern)).expect("the patterns are valid"));
    let text = template(line);
    let worded = PATTERNS.is_match(text).then(|| PATTERNS.matches(text).iter().next()).flatten();
    match worded.map(|place| WORDINGS[place].0) {
        // `logging.exception` has caught it.
        Some(Cause::Traceback) if line.level() == Some("error") => None,
        Some(cause) => Some(cause),
        None => (line.field(IS_FATAL) == Some(true)).then_some(Cause::FatalLine),
    }
}

/// Whether `line` has the message of `crash`. Of a chain of exceptions, Python prints the final one last.
fn is_detail(crash: &Crash<'_>, line: Event<'_>) -> bool {
    static EXCEPTION: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"^[A-Za-z_.]*(?:Error|Exception|Interrupt)(?:: |$)").expect("the pattern is valid")
    });
    match crash.cause {
        Cause::Traceback => EXCEPTION.is_match(template(line)),
        _ => number(line) == number(crash.line) + 1 && template(crash.line).ends_with(':'),
    }
}
