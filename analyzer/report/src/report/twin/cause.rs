//! Reads and writes `cause.json`, which names the choice that decides a flaky failure.

use std::fmt;
use std::fs;
use std::io;
use std::path::Path;

use peerscope_trace::read::Error;
use serde::{Deserialize, Serialize};

use super::files;

pub(super) const FILE: &str = "cause.json";

/// The kind of choice that decides a flaky failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum CauseKind {
    /// The order in which tasks run.
    Order,
    /// A pause of one task or of the whole process.
    Pause,
    /// The iteration order of a map or set.
    MapOrder,
    /// The case that a `select` takes when several are ready.
    Select,
    /// A random draw.
    Random,
    /// The phase of the wall clock.
    Clock,
    /// A delay or fault in the network.
    Network,
    /// Another test in the same process.
    OtherTest,
}

impl CauseKind {
    /// The name in text, such as `map order`. JSON has a hyphen in place of the space.
    pub fn label(self) -> &'static str {
        match self {
            CauseKind::Order => "order",
            CauseKind::Pause => "pause",
            CauseKind::MapOrder => "map order",
            CauseKind::Select => "select",
            CauseKind::Random => "random",
            CauseKind::Clock => "clock",
            CauseKind::Network => "network",
            CauseKind::OtherTest => "other test",
        }
    }
}

/// The choice that decides a flaky failure. Its strings are untrusted: escape them for output.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(expecting = "an object with `kind` and `text`")]
pub struct Cause {
    /// The kind of choice.
    pub kind: CauseKind,
    /// Where the choice is made, as `file:line`.
    pub src: Option<String>,
    /// The shortest pause that makes the test fail, in ms.
    pub margin_ms: Option<f64>,
    /// A description, such as "the goroutine at mail.go:13 is 3 ms late".
    pub text: String,
    /// Advice whose premise the runs have shown; often empty.
    #[serde(default)]
    pub remedy: String,
    /// Whether two operations of the program race, so that no change to the test can be a fix.
    #[serde(skip)]
    pub is_race_in_program: bool,
    /// How closely `text` describes the failure.
    #[serde(skip)]
    pub precision: Precision,
    /// The line of the sleep or timeout that the pause outlasts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<String>,
    /// The line of the timer that `text` names.
    #[serde(skip)]
    pub timer: Option<String>,
    /// The two operations whose order decides, if that is the cause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order: Option<Order>,
}

/// How closely a cause describes its failure, from the best.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Precision {
    /// It names all that the failure needs.
    #[default]
    Exact,
    /// It leaves out other choices or operations that the failure needs.
    Partial,
    /// It names only a line at which a task is held up, which may merely shift other tasks.
    Vague,
}

/// Two operations on one object, in the order of the failing run. In the passing run, `second` comes first.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Order {
    /// The earlier operation.
    pub first: Operation,
    /// The later operation.
    pub second: Operation,
}

/// One of the two operations whose order decides.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Operation {
    /// The ID of its task in the failing run.
    pub task: u64,
    /// The task's name.
    pub who: String,
    /// What it calls.
    pub call: String,
    /// The line of that call.
    pub src: String,
    /// A line further up its stack, if that helps to recognize it.
    pub caller: Option<String>,
    /// If `src` is in a callback of the test: the line of the program that has called it.
    #[serde(skip)]
    pub called_by: Option<String>,
    /// The number of the next event in the failing run. It is `None` if that run never gets there.
    pub before_event: Option<u32>,
    /// Whether the passing run has this operation too.
    pub is_in_passing_run: bool,
}

impl Operation {
    /// The `who` of a test that runs alone.
    pub const THE_TEST: &str = "the test";
    /// The `call` for the end of a goroutine. Its `src` is the line that started it.
    pub const END: &str = "return";
    /// The call of a timer's callback.
    pub const FIRE: &str = "fire";
}

/// "the test runs `Load` at door.go:21 (from door_test.go:10)"
impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.call == Operation::END {
            return write!(f, "{} ends", self.who);
        } else if self.call == Operation::FIRE {
            return write!(f, "the timer at {} fires", self.src);
        }
        write!(f, "{} runs `{}` at {}", self.who, self.call, self.src)?;
        let mut callers = Vec::from_iter(self.called_by.iter().chain(&self.caller).map(String::as_str));
        callers.dedup();
        if callers.is_empty() { Ok(()) } else { write!(f, " (from {})", callers.join(", ")) }
    }
}

impl Order {
    /// Whether its two sides can be told apart by their lines.
    pub fn has_two_lines(&self) -> bool {
        self.first.src != self.second.src || self.first.caller != self.second.caller
    }
}

impl fmt::Display for Order {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Order { first, second } = self;
        if let Some(line) = first.called_by.as_ref().filter(|_| first.called_by == second.called_by) {
            let [first, second] = [first, second].map(|it| Operation { called_by: None, ..it.clone() });
            return write!(f, "{line} calls back into the test, where {}", Order { first, second });
        }
        if (&first.call, &first.src, &first.caller) == (&second.call, &second.src, &second.caller) {
            return write!(f, "{first} ahead of {}, which gets there first in the passing run", second.who);
        }
        write!(f, "{first} before {second}")
    }
}

impl Cause {
    /// Creates a cause.
    pub fn new(
        kind: CauseKind,
        src: Option<String>,
        margin_ms: Option<f64>,
        text: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Cause {
        Cause {
            kind,
            src,
            margin_ms,
            text: text.into(),
            remedy: remedy.into(),
            is_race_in_program: false,
            precision: Precision::Exact,
            limit: None,
            timer: None,
            order: None,
        }
    }

    /// The first line of a report: `flaky, map order: TEXT`. It is not escaped.
    pub fn headline(&self) -> String {
        format!("{}: {}", self.frequency(), self.text)
    }

    /// Its first part, which says when the test fails: `flaky, map order`.
    pub fn frequency(&self) -> String {
        format!("flaky, {}", self.kind.label())
    }

    /// Writes `cause.json` in `dir`, which must exist.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write(&self, dir: &Path) -> io::Result<()> {
        fs::write(dir.join(FILE), files::to_json(self)?)
    }

    /// Reads `cause.json` in `dir`. Returns `None` if there is no such file.
    ///
    /// # Errors
    /// If the file is unreadable or invalid.
    pub fn read(dir: &Path) -> Result<Option<Cause>, Error> {
        files::read(&dir.join(FILE))
    }
}
