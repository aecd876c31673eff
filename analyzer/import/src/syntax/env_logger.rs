//! Parses the log lines of Rust's `env_logger` crate: `[time LEVEL module file:line target] message key=value`. Of the
//! parts in brackets, only the level is required.

use super::trailing;
use crate::level::level;
use crate::record::Record;
use crate::text::{location, word};
use crate::time::Stamp;

/// Parses a line without the prefix of a collector.
pub(crate) fn parse(line: &str) -> Option<Record<'_>> {
    let (header, message) = line.strip_prefix('[')?.split_once(']')?;
    let (time, header) = Stamp::parse(header).map_or((None, header), |(time, rest)| (Some(time), rest));
    let (first, names) = word(header);
    // A bare `[INFO]` is more often the prefix of a Go logger.
    let level = level(first).filter(|_| time.is_some() || !names.is_empty())?;
    let mut record = Record {
        time,
        level: Some(level),
        topic: names.split_whitespace().rfind(|name| location(name).is_none()).map(Into::into),
        src: names.split_whitespace().find_map(location).map(Into::into),
        ..Record::default()
    };
    trailing::read(message.trim_start().into(), &mut record);
    Some(record)
}
