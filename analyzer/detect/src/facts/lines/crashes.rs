//! Finds the lines with which a runtime, a library or a logger reports that a program or a thread has died.

use std::sync::LazyLock;

use peerscope_import::IS_FATAL;
use peerscope_trace::model::{Event, Trace};
use regex::{Regex, RegexSet};

use super::{lines, number, template, text};

/// The lines of one report, such as a stack trace and a summary, are at most this far apart.
const MAX_REPORT_LINES: u64 = 200;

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

/// The texts of each cause.
const WORDINGS: &[(Cause, &str)] = &[
    (Cause::Panic, r"^thread '.*' (?:\([0-9]+\) )?panicked at|^(?:panic|fatal error): "),
    (Cause::Assertion, r": Assertion [`'].*' failed|^Assertion failed[:!]|(?:^|\] )Check failed: "),
    (Cause::Sanitizer, r"^(?:==[0-9]+== ?)?(?:ERROR: |WARNING: )?[A-Z][a-z]+Sanitizer: "),
    (Cause::Sanitizer, r"^[^ ]+:[0-9]+:[0-9]+: runtime error: "),
    // Java, .NET, C++ and Node.js.
    (Cause::Exception, r#"^Exception in thread "|^Unhandled exception\. |^terminate called |^Node\.js v[0-9.]+$"#),
    // Shells.
    (Cause::Abort, r"(?:^|[0-9] +)(?:Segmentation fault|Floating point exception|Bus error|Illegal instruction)"),
    (Cause::Abort, r"^Aborted$|: +[0-9]+ Aborted |\(core dumped\)"),
    // The C library, and glog's handler of signals.
    (Cause::Abort, r"^double free or corruption|^(?:free|malloc|realloc|munmap_chunk)\(\): "),
    (Cause::Abort, r"^\*\*\* (?:(?:stack smashing|buffer overflow) detected|SIG[A-Z]+ .*received)"),
    // Other runtimes.
    (
        Cause::Abort,
        r"^fatal runtime error: |^thread '.*has overflowed its stack|^memory allocation of [0-9]+ bytes failed",
    ),
    (Cause::Abort, r"^Fatal Python error: |^# A fatal error has been detected by the Java"),
    // systemd and Linux.
    (Cause::Abort, r"Main process exited, code=(?:dumped|killed, status=[0-9]+/(?:SEGV|ABRT|BUS|FPE|ILL))"),
    (Cause::Abort, r"Out of memory: Killed process |\[[0-9]+\]: segfault at "),
    (Cause::Traceback, r"^(?:\+ Exception Group )?Traceback \(most recent call last\)"),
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
        is_of_same_writer && number(later).checked_sub(number(self.line)).is_some_and(|lines| lines <= MAX_REPORT_LINES)
    }

    /// Whether a later line with this `cause` only goes on with this report, as a shell's `Aborted` does.
    fn is_continued_by(&self, cause: Cause) -> bool {
        match (self.cause, cause) {
            (Cause::Sanitizer, Cause::Sanitizer) | (Cause::Traceback, Cause::Traceback) => true,
            // An exception that may have been caught must not hide a crash.
            (Cause::Traceback, _) => false,
            (Cause::FatalLine, Cause::Panic) | (_, Cause::Abort) => true,
            _ => false,
        }
    }
}

/// All reports, in the order of the trace.
pub(crate) fn all(trace: &Trace) -> Vec<Crash<'_>> {
    let mut crashes: Vec<Crash<'_>> = Vec::new();
    // By file: the place of its latest report.
    let mut latest: Vec<Option<usize>> = vec![None; trace.sources().len()];
    let mut last_lines = vec![None; trace.sources().len()];
    for line in lines(trace) {
        last_lines[line.source().0 as usize] = Some(line.id());
        let latest = &mut latest[line.source().0 as usize];
        let open = latest.map(|place| &mut crashes[place]).filter(|crash| crash.may_include(line));
        match (open, cause_of(line)) {
            (Some(crash), _) if is_detail(crash, line) => crash.detail = Some(line),
            (Some(crash), Some(cause)) if crash.is_continued_by(cause) => {}
            (_, Some(cause)) => {
                *latest = Some(crashes.len());
                crashes.push(Crash { cause, line, detail: None });
            }
            (_, None) => {}
        }
    }
    let is_interruption = |crash: &Crash<'_>| crash.detail.is_some_and(|it| template(it) == "KeyboardInterrupt");
    // `logging.exception` prints a traceback after a line of level `error`, and the program goes on.
    let is_logged = |crash: &Crash<'_>| {
        let ends_log = crash.detail.map(Event::id) == last_lines[crash.line.source().0 as usize];
        crash.cause == Cause::Traceback && crash.line.level() == Some("error") && !ends_log
    };
    crashes.retain(|crash| !is_interruption(crash) && !is_logged(crash));
    crashes
}

fn cause_of(line: Event<'_>) -> Option<Cause> {
    static PATTERNS: LazyLock<RegexSet> =
        LazyLock::new(|| RegexSet::new(WORDINGS.iter().map(|(_, pattern)| pattern)).expect("the patterns are valid"));
    let text = template(line);
    let worded = PATTERNS.is_match(text).then(|| PATTERNS.matches(text).iter().next()).flatten();
    let Some(cause) = worded.map(|place| WORDINGS[place].0) else {
        return (line.field(IS_FATAL) == Some(true)).then_some(Cause::FatalLine);
    };
    // A logger with a lower level only talks about it. A traceback has the level of the record before it.
    let is_report = match line.level() {
        None | Some("error") => true,
        Some("warn") => matches!(cause, Cause::Sanitizer | Cause::Traceback),
        Some(_) => cause == Cause::Traceback,
    };
    is_report.then_some(cause)
}

/// Whether `line` has the message of `crash`. Of a chain of exceptions, Python prints the final one last.
fn is_detail(crash: &Crash<'_>, line: Event<'_>) -> bool {
    static EXCEPTION: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"^(?:[A-Za-z0-9_.]*(?:Error|Exception|Interrupt)|[a-z0-9_.]+\.[A-Z][A-Za-z0-9]*)(?:: |$)")
            .expect("the pattern is valid")
    });
    match crash.cause {
        Cause::Traceback => EXCEPTION.is_match(template(line)),
        Cause::Panic => number(line) == number(crash.line) + 1 && template(crash.line).ends_with(':'),
        _ => false,
    }
}
