//! Turns the lines that a logger of the `log` or `tracing` crate prints into events.

use peerscope_import::strip_escapes;

use super::{Translator, some};
use crate::simulation::compare::PRINTED_TOPIC;

impl Translator<'_> {
    pub(super) fn print(&mut self, length: usize, continues: bool) {
        self.line.extend(self.text.drain(..).take(length));
        if continues {
            return;
        }
        let bytes = std::mem::take(&mut self.line);
        let text = String::from_utf8_lossy(&bytes);
        let text = strip_escapes(&text);
        let (level, text) = split_level(text.trim());
        if !text.is_empty() {
            let message = text.replace('{', "{{").replace('}', "}}");
            self.emit("log", [("msg", some(message)), ("level", some(level)), ("topic", some(PRINTED_TOPIC))]);
        }
    }
}

/// The level in a line's prefix, and what follows it. The event has its own time.
fn split_level(line: &str) -> (String, &str) {
    const MAX_PREFIX: usize = 48;
    let capitals = || line.bytes().take(MAX_PREFIX).enumerate().filter(|(_, byte)| byte.is_ascii_uppercase());
    let find =
        |level: &'static str| capitals().find(|(at, _)| line[*at..].starts_with(level)).map(|(at, _)| (at, level));
    match ["ERROR", "WARN", "INFO", "DEBUG", "TRACE"].into_iter().filter_map(find).min() {
        Some((at, level)) if line[at + level.len()..].starts_with(' ') => {
            // The brackets of env_logger's prefix also enclose the module.
            let rest = &line[at + level.len()..];
            let message = rest.split_once("] ").filter(|_| line.starts_with('[')).map(|(_, message)| message);
            (level.to_lowercase(), message.unwrap_or(rest).trim_start())
        }
        found => (found.map_or("info".into(), |(_, level)| level.to_lowercase()), line),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_level_is_taken_from_the_prefix() {
        let line = strip_escapes("\x1b[2m2026-01-01T00:00:00Z\x1b[0m \x1b[33m WARN\x1b[0m pool: no ERROR yet");
        assert_eq!(split_level(&line), ("warn".into(), "pool: no ERROR yet"));
        assert_eq!(split_level(r#"{"level":"DEBUG"}"#), ("debug".into(), r#"{"level":"DEBUG"}"#));
        assert_eq!(split_level("[ERROR pool] full [3] "), ("error".into(), "full [3] "));
        assert_eq!(split_level("é"), ("info".into(), "é"));
    }
}
