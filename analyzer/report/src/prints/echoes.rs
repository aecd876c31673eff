//! Recognizes the lines of a Go command's output that its trace has too, so that `--log` shows each line once.
//!
//! A recorded line accounts for one line of output, and only if that has the same text. What is not recognized is shown,
//! so a mistake here can repeat a line, but not lose one.

use std::collections::{BTreeSet, VecDeque};
use std::hash::BuildHasher;
use std::sync::LazyLock;

use regex::Regex;
use rustc_hash::{FxBuildHasher, FxHashMap};

/// What packages `log` and `testing` put before a message: a date, a time and a place, each of which may be missing.
static HEADER: LazyLock<Regex> = LazyLock::new(|| {
    let place = r"\S+\.go:\d+: ";
    regex(&format!(r"(\d{{4}}/\d\d/\d\d )?\d\d:\d\d:\d\d(\.\d{{6}})? ({place})?|\d{{4}}/\d\d/\d\d ({place})?|{place}"))
});

/// The message in a line of the `TextHandler` or the `JSONHandler` of `log/slog`.
static STRUCTURED: LazyLock<Regex> =
    LazyLock::new(|| regex(r#"\blevel(?:=|":).*?\bmsg(?:=|":)("(?:[^"\\]|\\.)*"|\S+)"#));

/// The message in a line of its default handler, after the header.
static AFTER_LEVEL: LazyLock<Regex> = LazyLock::new(|| regex(r"^(?:DEBUG|INFO|WARN|ERROR)\S* (.*?)(?: \S+=.*)?$"));

/// As in `withoutTopic` of the Go runtime.
const MOST_WORDS_BEFORE_TOPIC: usize = 2;

fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is valid")
}

/// The recorded lines that the output has not had yet. Some wait forever, because the program does not print them.
#[derive(Debug, Default)]
pub(super) struct Echoes {
    /// The numbers of the events, oldest first, by the hash of their text.
    awaited: FxHashMap<u64, VecDeque<usize>>,
    topics: BTreeSet<String>,
}

impl Echoes {
    /// Notes that the event with this number shows `message`.
    pub(super) fn expect(&mut self, number: usize, topic: Option<&str>, message: &str) {
        // The runtime renames a topic that it uses itself.
        self.topics.extend(topic.map(|topic| topic.trim_start_matches("app.").to_owned()));
        for line in message.lines().filter(|line| !line.trim().is_empty()) {
            self.awaited.entry(hash_of(line)).or_default().push_back(number);
        }
    }

    /// Returns the number of the event that this line of output repeats.
    pub(super) fn take(&mut self, line: &str) -> Option<usize> {
        if let Some(number) = self.take_message(line) {
            return Some(number);
        }
        let bare = without_header(line);
        let messages = [Some(bare.clone()), self.without_topic(&bare), message_of_slog(&bare)];
        messages.iter().flatten().find_map(|message| self.take_message(message))
    }

    fn take_message(&mut self, message: &str) -> Option<usize> {
        let hash = hash_of(message);
        let numbers = self.awaited.get_mut(&hash)?;
        let number = numbers.pop_front();
        if numbers.is_empty() {
            self.awaited.remove(&hash);
        }
        number
    }

    /// Removes what the runtime removes from a line such as `001234 VOTE S1 votes`: the topic, and a time before it.
    fn without_topic(&self, line: &str) -> Option<String> {
        let mut words = Vec::from_iter(line.split(' '));
        let is_topic = |word: &&str| self.topics.contains(word.trim_matches(['[', ']', ':']));
        let place = words.iter().take(MOST_WORDS_BEFORE_TOPIC + 1).position(is_topic)?;
        words.remove(place);
        let starts_with_time = place > 0 && words[0].bytes().all(|byte| byte.is_ascii_digit());
        Some(words[usize::from(starts_with_time)..].join(" "))
    }
}

/// As the runtime does, it keeps a logger's prefix, and a space between that and the message.
fn without_header(line: &str) -> String {
    let Some(header) = HEADER.find(line) else { return line.trim().to_owned() };
    let prefix = &line[..header.start()];
    let message = &line[header.end()..];
    let space = if prefix.ends_with(' ') { "" } else { " " };
    format!("{prefix}{space}{message}").trim().to_owned()
}

fn message_of_slog(line: &str) -> Option<String> {
    if let Some(found) = STRUCTURED.captures(line) {
        let unquoted = serde_json::from_str(&found[1]);
        return Some(unquoted.unwrap_or_else(|_| found[1].to_owned()));
    }
    Some(AFTER_LEVEL.captures(line)?[1].to_owned())
}

/// Package `testing` indents its lines.
fn hash_of(line: &str) -> u64 {
    FxBuildHasher.hash_one(line.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_logger_of_go_is_recognized_once() {
        let printed = [
            ("S1 votes", "S1 votes"),
            ("S1 votes", "2027/01/09 15:04:05 S1 votes"),
            ("S1 votes", "15:04:05.000123 raft.go:12: S1 votes"),
            ("S1 votes", "    raft_test.go:7: S1 votes"),
            ("S1 votes", "2027/01/09 15:04:05 001234 VOTE S1 votes"),
            ("[w3] S1 votes", "[w3] 2027/01/09 15:04:05 S1 votes"),
            ("Raft S1 votes", "Raft15:04:05.000123 raft.go:12: S1 votes"),
            ("at 15:04:05 it votes", "2027/01/09 15:04:05 at 15:04:05 it votes"),
            ("S1 votes", "2027/01/09 15:04:05 INFO S1 votes term=3 for=\"S 2\""),
            ("S1 \"votes\"", r#"time=2027-01-09T15:04:05.000Z level=WARN msg="S1 \"votes\"" term=3"#),
            ("votes", r#"{"time":"2027-01-09T15:04:05Z","level":"INFO","msg":"votes","term":3}"#),
        ];
        for (message, line) in printed {
            let mut echoes = Echoes::default();
            echoes.expect(7, Some("VOTE"), message);
            assert_eq!([echoes.take(line), echoes.take(line)], [Some(7), None], "{line}");
        }
    }

    #[test]
    fn a_line_that_says_more_is_no_echo() {
        let mut echoes = Echoes::default();
        echoes.expect(0, None, "FAIL");
        for line in ["--- wc test: FAIL", "FAIL\tlab\t0.1s", "3 FAIL", ""] {
            assert_eq!(echoes.take(line), None, "{line}");
        }
    }
}
