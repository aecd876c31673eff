//! Formats the stack of a task as English phrases.

use peerscope_trace::text::enumerate;

use crate::facts::trace::stacks::{Activity, Stack};

/// How many callers are named. The outer ones mostly start the task.
const MAX_CALLERS: usize = 3;

/// `, called from a.go:9 and b.go:4`, or nothing.
pub fn called_from(callers: &[impl ToString]) -> String {
    let callers = Vec::from_iter(callers.iter().take(MAX_CALLERS).map(ToString::to_string));
    if callers.is_empty() { String::new() } else { format!(", called from {}", enumerate(&callers)) }
}

impl Stack<'_> {
    /// ``is blocked in `queue.Do` ``.
    pub fn state(&self) -> String {
        match self.activity {
            Activity::Waiting { .. } => "waits".into(),
            Activity::BlockedIn(function) => format!("is blocked in `{function}`"),
            Activity::Running => "is running".into(),
        }
    }

    /// ``is blocked in `queue.Do` at a.go:2``.
    pub fn state_at_line(&self) -> String {
        match self.lines.first() {
            Some(line) => format!("{} at {line}", self.state()),
            None => self.state(),
        }
    }

    /// Names the callers of its innermost line, as [`called_from`] does.
    pub fn called_from(&self) -> String {
        called_from(self.lines.get(1..).unwrap_or_default())
    }
}
