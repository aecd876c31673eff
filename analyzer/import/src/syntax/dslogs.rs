//! Parses log lines in the "dslogs" convention of MIT's distributed systems labs: `008259 VOTE S1 message`. The columns
//! are the time, a topic and the server.

use crate::level::level;
use crate::record::Record;
use crate::text::{leading, word};
use crate::time::Stamp;

/// The first column counts tenths of a millisecond.
const TICK: u64 = 100_000;

pub(crate) fn parse(line: &str) -> Option<Record<'_>> {
    let digits = leading(line, |byte| byte.is_ascii_digit());
    if !(6..=10).contains(&digits) {
        return None;
    }
    let (ticks, mut message) = word(line);
    let ticks: u64 = ticks.parse().ok()?;
    let (first, after_first) = word(message);
    let (second, after_second) = word(after_first);
    let mut topic = None;
    if is_topic(first) {
        // Some logs name the service before the topic.
        let has_service = is_topic(second) && is_peer(word(after_second).0);
        (topic, message) = if has_service { (Some(second), after_second) } else { (Some(first), after_first) };
    } else if !is_peer(first) {
        return None;
    }
    let level = topic.and_then(level);
    let topic = topic.map(|topic| topic.to_ascii_lowercase().into());
    Some(Record {
        time: Some(Stamp::counted(ticks * TICK)),
        level,
        topic,
        message: message.trim_start().into(),
        ..Record::default()
    })
}

fn is_topic(word: &str) -> bool {
    word.bytes().take_while(u8::is_ascii_uppercase).count() >= 3
        && word.bytes().all(|byte| matches!(byte, b'A'..=b'Z' | b'0'..=b'9' | b'_'))
}

fn is_peer(word: &str) -> bool {
    matches!(word.trim_start_matches('[').as_bytes(), [b'S', b'0'..=b'9', ..])
}
