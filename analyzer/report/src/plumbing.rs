//! Separates what the user's program did from the notes of the simulator and the inner workings of a lab's tester.

use peerscope_detect::course;
use peerscope_format::print::{EXACT_TERM_FIELD, SECTION_FIELD};
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, Trace};

/// The topics of the Go runtime's notes. `userTopic` in its `slog.go` keeps the program from using them.
const GO_NOTES: &[&str] = &[
    "access",
    "arrival",
    "choice",
    "clock",
    "coverage",
    "go-race",
    "goroutine",
    "overtake",
    "panic",
    "rpc",
    "service",
    "size",
    "stack",
    "state",
    "thread",
];

/// Recognizes the events of one trace that are hidden by default.
#[derive(Clone, Copy, Debug)]
pub struct Plumbing {
    is_lab: bool,
    has_simulator: bool,
}

impl Plumbing {
    /// This can take one scan of the trace.
    pub fn of(trace: &Trace) -> Plumbing {
        let has_simulator = trace.sources().iter().any(|source| source.header.meta("simulated").is_some());
        Plumbing { is_lab: course::is_lab(trace), has_simulator }
    }

    /// Whether it may hide any event.
    pub fn may_hide(self) -> bool {
        self.is_lab || self.has_simulator
    }

    /// Whether `event` is a line that the user's program has logged, or an event of the user's own kind.
    pub fn is_own_line(self, event: Event<'_>) -> bool {
        if event.kind() != Some(Kind::Log) {
            return event.kind().is_none();
        }
        let is_of_runtime = event.trace().source(event.source()).is_rewritten()
            && event.topic().is_some_and(|it| GO_NOTES.contains(&it));
        let is_of_tester = self.is_lab && event.src().is_some_and(course::is_tester_file);
        !(is_of_runtime || is_of_tester || self.hides(event))
    }

    /// Whether `event` is hidden.
    pub fn hides(self, event: Event<'_>) -> bool {
        match event.kind() {
            Some(Kind::Log) => {
                let is_simulated = || event.trace().source(event.source()).header.meta("simulated").is_some();
                self.has_simulator && event.is_of_search() && is_simulated()
            }
            // The tester of 2026 controls its peers through one-way messages.
            Some(Kind::MsgSend | Kind::MsgRecv) => self.is_lab,
            _ => self.is_lab && is_synchronization(event) && event.src().is_some_and(course::is_tester_file),
        }
    }
}

/// Whether this field of `event` only identifies an injection to the search.
pub fn is_search_field(event: Event<'_>, name: &str) -> bool {
    matches!(name, "rank" | "salt" | "rule" | "nth" | "own") && (event.is_search_note() || is_injection(event))
}

/// Whether this field of `event` only serves Peerscope, and says nothing about what the task does. Such are the fields
/// for the check of lock orders, and those that tell the term of a line.
pub fn is_recorder_field(event: Event<'_>, name: &str) -> bool {
    match event.kind() {
        Some(Kind::LockNew | Kind::LockAcquire) => matches!(name, "class" | "synced"),
        Some(Kind::TermChange) => name == SECTION_FIELD,
        Some(Kind::Log) => name == EXACT_TERM_FIELD,
        _ => false,
    }
}

/// Whether `event` is a preemption, pause or other fault that a search has injected.
pub(crate) fn is_injection(event: Event<'_>) -> bool {
    event.kind() == Some(Kind::Fault) && event.field::<u64>("rule").is_some()
}

/// Whether `event` concerns the tasks of one process rather than the protocol between peers.
pub fn is_synchronization(event: Event<'_>) -> bool {
    let subject = event.kind().map(Kind::name).and_then(|name| name.split('.').next());
    matches!(subject, Some("task" | "lock" | "sem" | "cond" | "chan" | "group" | "once" | "sleep" | "var"))
}
