//! Parses the lines of a Go goroutine profile (pprof with `debug=1`), which lists each distinct stack once, with the
//! number of goroutines that have it.

use super::stack::{self, Frame};
use crate::text::trim;

#[derive(Clone, Copy)]
pub(super) struct Header {
    pub(super) total: u64,
    pub(super) has_only_leaks: bool,
}

/// Parses `goroutine profile: total 43`.
pub(super) fn header(line: &str) -> Option<Header> {
    let (name, total) = trim(line).strip_prefix("goroutine")?.split_once(" profile: total ")?;
    matches!(name, "" | "leak").then_some(Header { total: total.parse().ok()?, has_only_leaks: name == "leak" })
}

/// Returns the number of goroutines in `40 @ 0x43a1b6 0x44b2cf`.
pub(super) fn group(line: &str) -> Option<u64> {
    let mut words = line.split_whitespace();
    let count = words.next()?.parse().ok()?;
    (words.next()? == "@" && words.next().is_none_or(|address| address.starts_with("0x"))).then_some(count)
}

/// Parses `# 0x6a1f09 store.(*Node).Put+0x29 /src/node.go:31`. The columns are aligned with tabs, or with spaces after copying.
pub(super) fn frame(line: &str) -> Option<Frame> {
    let (_, rest) = line.strip_prefix('#')?.trim_start().strip_prefix("0x")?.split_once(char::is_whitespace)?;
    let (function, rest) = rest.trim_start().split_once("+0x")?;
    let src = stack::location(rest.split_once(char::is_whitespace)?.1.trim())?;
    Some(Frame { function: function.into(), first_argument: String::new(), src: src.into() })
}
