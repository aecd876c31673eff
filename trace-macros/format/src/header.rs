//! Metadata about a recorded run: host, process, start time and free-form values such as the seed.

use crate::value::Value;

/// The header of a trace. Every field is optional.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TraceHeader {
    /// When the trace began, RFC 3339 in UTC.
    pub start: Option<String>,
    /// The machine's name.
    pub host: Option<String>,
    /// The machine's boot id: two traces of one boot share a clock.
    pub boot: Option<String>,
    /// The process id.
    pub pid: Option<u64>,
    /// The clock of `ts`, `monotonic` or a simulator's.
    pub clock: Option<String>,
    /// Whether a single writer wrote all events, so that file order is the order in which it observed them. Otherwise,
    /// only causal edges and times order the events of different threads.
    pub one_writer: bool,
    /// Free-form metadata, such as `program`, `args`, `seed` and `test`.
    pub meta: Vec<(String, Value)>,
}

/// The `meta` key that an emitter sets to `all` if the trace shows every task of the process. Only then do blocked
/// tasks prove that no other task can wake them.
pub const TASKS_KEY: &str = "tasks";

/// The `meta` key for the start of the trace on the machine's monotonic clock, in ns. It gives the age of a running
/// process.
pub const MONOTONIC_START: &str = "monotonic_start";

/// The `meta` key for the time at which the program was built, in ms since 1970. A source file that is newer may no
/// longer have the lines that the trace names.
pub const BUILT_MS: &str = "built_ms";

/// The `meta` key for an id that all traces of one run share.
pub const RUN: &str = "run";

/// The `meta` key that is `true` if the recorder finds the changes of a Raft's state by itself, and so leaves none out.
pub const DECLARED_STATE: &str = "declared_state";

/// The `meta` key under which the JSON reader lists ambiguous input, as a map from `KIND FIELD` to messages. It is
/// derived from the events, so JSON output omits it.
pub const AMBIGUOUS: &str = "peerscope.ambiguous";

/// The `meta` key of a JSON Lines trace for the number of events that its recorder dropped at unknown places.
pub const LOST_EVENTS: &str = "lost_events";

/// A field that could not be understood in some events of one kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ambiguity<'h> {
    /// The name of the kind. If `field` is `kind`, it is the one that was probably meant.
    pub kind: &'h str,
    /// The name of the field. Older files do not have it.
    pub field: Option<&'h str>,
    /// A message for the user.
    pub why: &'h str,
}

/// The `meta` key that a test program sets if peers started outside any test's scope. Unless its last value is
/// [`UNSCOPED_ONE_TEST`], they may belong to different tests.
pub const UNSCOPED_PEERS: &str = "unscoped_peers";
/// The value of [`UNSCOPED_PEERS`] if all such peers belong to the same test.
pub const UNSCOPED_ONE_TEST: &str = "one-test";

const STOPPED_AT: &str = "stopped_at";
const STOPPED_WHY: &str = "stopped_why";

/// When and why a supervisor ended a process: the `meta` keys `stopped_at` and `stopped_why`. The process was alive at
/// that time, so a wait that is open at the end of its trace lasted at least until then.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Stopped {
    /// In ns since the start of the trace file.
    pub at_ns: u64,
    /// The reason.
    pub why: StopReason,
}

/// Why a supervisor ended a process. The numbers are part of the native format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StopReason {
    /// A task could never continue.
    Hang = 1,
    /// No task made progress for the allowed time.
    Stall = 2,
    /// The run exceeded its time limit.
    TimeLimit = 3,
    /// A signal, such as Ctrl-C, ended it.
    Signal = 4,
    /// It was not ended: the trace is a snapshot of a running process.
    Observed = 5,
}

impl StopReason {
    pub(crate) const ALL: [StopReason; 5] = [Self::Hang, Self::Stall, Self::TimeLimit, Self::Signal, Self::Observed];

    /// The value of `stopped_why`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Hang => "hang",
            Self::Stall => "stall",
            Self::TimeLimit => "time-limit",
            Self::Signal => "signal",
            Self::Observed => "observed",
        }
    }
}

impl Stopped {
    /// A stop `at_ns` after the start of the trace file.
    pub fn new(at_ns: u64, why: StopReason) -> Stopped {
        Stopped { at_ns, why }
    }

    /// The entries of [`TraceHeader::meta`] that record it.
    pub fn meta(self) -> [(String, Value); 2] {
        [(STOPPED_AT.into(), Value::U64(self.at_ns)), (STOPPED_WHY.into(), Value::from(self.why.name()))]
    }
}

impl TraceHeader {
    /// The fields that could not be understood.
    pub fn ambiguities(&self) -> impl Iterator<Item = Ambiguity<'_>> {
        let entries = if let Some(Value::Map(entries)) = self.meta(AMBIGUOUS) { &entries[..] } else { &[] };
        entries.iter().filter_map(|(key, why)| {
            let Value::Text(why) = why else { return None };
            let mut words = key.split(' ');
            Some(Ambiguity { kind: words.next()?, field: words.next(), why })
        })
    }

    /// When and why a supervisor ended the process. A missing or unknown reason reads as [`StopReason::Observed`].
    pub fn stopped(&self) -> Option<Stopped> {
        let Value::U64(at_ns) = self.meta(STOPPED_AT)? else { return None };
        let is_named =
            |why: &StopReason| matches!(self.meta(STOPPED_WHY), Some(Value::Text(name)) if name == why.name());
        Some(Stopped::new(*at_ns, StopReason::ALL.into_iter().find(is_named).unwrap_or(StopReason::Observed)))
    }

    /// When the trace began, in ns by the monotonic clock of this boot of its machine, if that is known.
    pub fn monotonic_start(&self) -> Option<u64> {
        match self.meta(MONOTONIC_START) {
            Some(Value::U64(start)) => Some(*start),
            _ => None,
        }
    }

    /// Returns the age of the trace in ns, given the current time `now` of the monotonic clock.
    pub fn elapsed_ns(&self, now: u64) -> Option<u64> {
        now.checked_sub(self.monotonic_start()?)
    }

    /// Whether the emitter promises that the trace shows all tasks of its process ([`TASKS_KEY`]).
    pub fn shows_all_tasks(&self) -> bool {
        self.meta(TASKS_KEY).is_some_and(|tasks| *tasks == Value::from("all"))
    }

    /// Returns the last value of the metadata `key`.
    pub fn meta(&self, key: &str) -> Option<&Value> {
        self.meta.iter().rev().find(|(other, _)| other == key).map(|(_, value)| value)
    }
}
