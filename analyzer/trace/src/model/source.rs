//! The files that a trace was read from.

use peerscope_format::header::{DECLARED_STATE, TraceHeader};
use peerscope_format::value::Value;
use peerscope_format::wire::Strings;

use super::Correction;

/// The `meta` key of a text that was read line by line, because it is in no known format.
pub(crate) const UNKNOWN_FORMAT: &str = "unknown_format";

/// A file that contributed events to a trace.
#[derive(Debug)]
pub struct Source {
    /// The path as it was given, which reports show.
    pub name: String,
    /// The file's metadata.
    pub header: TraceHeader,
    /// When recording began, in ns since the start of the earliest file from the same machine, whose clock it shares.
    pub begin_ns: u64,
    /// Converts timestamps from the clock of its machine to the common time of the run.
    pub clock: Correction,
    /// The number of its events in the trace.
    pub events: u32,
    /// The number of events that its recorder dropped.
    pub lost_events: u64,
    pub(crate) strings: Strings,
    /// Whether its process was still recording when the file was read.
    pub(crate) was_running: bool,
    /// These are in the header too, but are needed for each event that is printed.
    pub(crate) is_imported: bool,
    pub(crate) time_of_day: Option<u64>,
}

impl Source {
    /// The texts that the encoded fields of its events refer to.
    pub fn strings(&self) -> &Strings {
        &self.strings
    }

    /// Whether the Go runtime recorded it. All processes of a Go run are instrumented alike.
    pub fn is_go(&self) -> bool {
        matches!(self.header.meta("language"), Some(Value::Text(language)) if language == "go")
    }

    /// Whether it was converted from another format, such as a log.
    #[inline]
    pub fn is_imported(&self) -> bool {
        self.is_imported
    }

    /// Whether it is a text in no known format.
    pub fn has_unknown_format(&self) -> bool {
        self.header.meta(UNKNOWN_FORMAT).is_some()
    }

    /// Whether it is marked as a lab of the course.
    pub fn is_lab(&self) -> bool {
        self.header.meta("lab") == Some(&true.into())
    }

    /// Whether its source was edited for it, as for Go and for Rust labs. Each write to Raft's state is then recorded
    /// before another task can see it.
    pub fn is_rewritten(&self) -> bool {
        self.is_go() || self.is_lab()
    }

    /// Whether the program has declared the state of its Raft, so that the recorder finds each change by itself.
    pub fn has_declared_state(&self) -> bool {
        self.header.meta(DECLARED_STATE) == Some(&true.into())
    }

    /// Whether the process has handed a callback to untracked code, which may run it at any time.
    pub fn expects_callbacks(&self) -> bool {
        self.header.meta("callbacks") == Some(&true.into())
    }

    /// The time of the run, in ns, at which a supervisor ended or last observed its process.
    pub fn stopped_ns(&self) -> Option<u64> {
        Some(self.run_ns(self.header.stopped()?.at_ns))
    }

    /// Converts a time in ns since the start of this file to the time of the run.
    pub fn run_ns(&self, own_ns: u64) -> u64 {
        self.clock.apply(own_ns.saturating_add(self.begin_ns))
    }
}
