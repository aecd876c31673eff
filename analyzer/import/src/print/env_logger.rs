//! Parses the log lines of Rust's `env_logger` crate: `[time LEVEL module file:line target] message key=value`. Of the
//! parts in brackets, only the level is required.

use super::{Record, level, location, parser, trailing, word};
use crate::format::Format;
use crate::prefix;
use crate::time::Stamp;

pub(crate) const FORMAT: Format = Format {
    name: "env-logger",
    description: "env_logger",
    recognizes: |head| head.lines().any(|line| parse(line.trim()).is_some()),
    parser,
};

pub(super) fn parse(line: &str) -> Option<Record<'_>> {
    let (header, message) = prefix::strip(line).strip_prefix('[')?.split_once(']')?;
    let (time, header) = Stamp::parse(header).map_or((None, header), |(time, rest)| (Some(time), rest));
    let (first, names) = word(header);
    // A bare `[INFO]` is more often the prefix of a Go logger.
    let level = level(first).filter(|_| time.is_some() || !names.is_empty())?;
    Some(Record {
        time,
        level: Some(level),
        topic: names.split_whitespace().rfind(|name| location(name).is_none()).map(str::to_owned),
        src: names.split_whitespace().find_map(location),
        message: message.trim_start().into(),
        fields: trailing::fields(message),
        ..Record::default()
    })
}
