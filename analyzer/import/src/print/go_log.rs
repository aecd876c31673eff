//! Parses the log lines of Go's standard `log` package: `[prefix][date ]time [file:line: ]message`.

use super::{Record, location, parser, word};
use crate::format::Format;
use crate::time;

pub(crate) const FORMAT: Format = Format {
    name: "go-log",
    description: "DPrintf and Go's log",
    recognizes: |head| head.lines().any(|line| parse(line.trim()).is_some()),
    parser,
};

/// A timestamp further into the line is part of the message.
const MAX_PREFIX: usize = 32;

pub(super) fn parse(line: &str) -> Option<Record<'_>> {
    let (prefix, time, rest) =
        line.char_indices().take(MAX_PREFIX).take_while(|&(_, c)| c != '"').find_map(|(at, _)| {
            let (time, rest) = time::parse(&line[at..])?;
            Some((&line[..at], time, rest))
        })?;
    let (prefix, rest) = prefix.strip_suffix('[').zip(rest.strip_prefix(']')).unwrap_or((prefix, rest));
    let rest = Some(rest.trim_start_matches(':')).filter(|rest| rest.starts_with([' ', '\t', '[']))?;
    let (first, after) = word(rest);
    let src = location(first);
    let message = if src.is_some() { after } else { rest }.trim_start();
    // The prefix often names the peer.
    let message = if prefix.is_empty() { message.into() } else { format!("{} {message}", prefix.trim_end()).into() };
    Some(Record { time: Some(time), src, message, ..Record::default() })
}
