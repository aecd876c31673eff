//! Tells which lines of the log are alike, so that the user can hide all of them with one click.

use peerscope_trace::model::Event;
use peerscope_trace::vocabulary::Body;

/// How many words of a message are compared. Later ones are often values.
const WORDS: usize = 3;

/// What such lines have in common. It stays valid when the run is reloaded.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Likeness {
    /// Events that are no log lines, by the name of their kind.
    Kind(String),
    /// The words matter too: an imported log may name no source lines, and a helper's line may print many messages.
    Statement { src: Option<String>, words: Vec<String> },
}

impl Likeness {
    pub(crate) fn of(event: Event<'_>) -> Likeness {
        let Body::Log(line) = event.body() else { return Likeness::Kind(event.kind_name().to_owned()) };
        let words = line.msg.unwrap_or_default().split(|character: char| !character.is_alphanumeric());
        // A word with a digit is a value, such as `S2`.
        let words = words.filter(|word| !word.is_empty() && word.chars().all(char::is_alphabetic));
        let words = words.take(WORDS).map(str::to_owned).collect();
        Likeness::Statement { src: event.src().map(str::to_owned), words }
    }
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    fn are_alike(one: &str, other: &str) -> bool {
        let trace = trace_from_jsonl(&format!("{{\"ts\":1,{one}}}\n{{\"ts\":2,{other}}}"));
        let all = Vec::from_iter(trace.events().map(Likeness::of));
        all[0] == all[1]
    }

    #[test]
    fn lines_are_alike_if_only_their_values_differ() {
        let line = |msg: &str, src: &str| format!(r#""kind":"log","msg":"{msg}","src":"{src}""#);
        let beat = line("S1 -> S2 sends a heartbeat: true", "raft.go:7");
        assert!(are_alike(&beat, &line("S0 -> S14 sends a heartbeat: false", "raft.go:7")));
        assert!(!are_alike(&beat, &line("S1 -> S2 sends a heartbeat: true", "raft.go:8")));
        assert!(!are_alike(&beat, &line("S1 -> S2 asks for a vote", "raft.go:7")));
    }

    #[test]
    fn other_events_are_alike_by_their_kind() {
        assert!(are_alike(r#""kind":"commit","index":1"#, r#""kind":"commit","index":2"#));
        assert!(!are_alike(r#""kind":"commit","index":1"#, r#""kind":"apply","index":1"#));
    }
}
