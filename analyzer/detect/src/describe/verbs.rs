//! The verb for each change of a Raft peer's state, so that no report says more than the event does.

use std::fmt::Display;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::Event;

/// The verb of `event`, such as "appends". It is "records" for a kind that is no change of Raft's state.
pub fn verb(event: Event<'_>) -> &'static str {
    // The verb for the change itself, for state that a restart reads back, and for state that a ring has kept.
    let (changed, restored, kept) = match event.kind() {
        Some(Kind::Role) => ("becomes", "is", "is"),
        Some(Kind::TermChange) => ("moves to", "restores", "is in"),
        Some(Kind::Vote) => ("votes", "restores its vote", "has voted"),
        Some(Kind::LogAppend) if is_rest_of_log(event) => ("keeps", "restores", "has"),
        Some(Kind::LogAppend) => ("appends", "restores", "has"),
        Some(Kind::Commit) => ("commits", "has committed", "has committed"),
        Some(Kind::Apply) => ("applies", "has reached", "has reached"),
        Some(Kind::Snapshot) => match event.field("how") {
            Some("taken") => ("takes", "restores", "has"),
            Some("installed") => ("installs", "restores", "has"),
            _ => ("has", "restores", "has"),
        },
        _ => return "records",
    };
    if !event.restored() {
        changed
    } else if event.field::<&str>("kept_by").is_some() {
        kept
    } else {
        restored
    }
}

/// What a `snapshot` event does, such as "installs a snapshot up to entry 8". `last` is its index.
pub fn snapshot_action(event: Event<'_>, last: impl Display) -> String {
    let verb = verb(event);
    // Restored state has only the index. The peer may have lost the snapshot itself, or may never read it.
    if event.restored() {
        format!("{verb} snapshot index {last}")
    } else {
        format!("{verb} a snapshot up to entry {last}")
    }
}

/// Whether the statement of `append` has just recorded a snapshot. It then lists the entries that remain after that.
fn is_rest_of_log(append: Event<'_>) -> bool {
    let trace = append.trace();
    let Some(before) = trace.previous_in_line(append.id()).map(|id| trace.event(id)) else { return false };
    before.kind() == Some(Kind::Snapshot) && append.src().is_some() && before.src() == append.src()
}

#[cfg(test)]
mod tests {
    use super::verb;
    use crate::describe::Words;
    use crate::describe::raft::progress_text;
    use crate::testing::trace_from_jsonl;

    #[test]
    fn kept_restored_installed_and_appended_differ() {
        for (fields, expected) in [
            (r#""kind":"log.append","first":1,"entries":[{}]"#, "appends"),
            (r#""kind":"log.append","first":1,"entries":[{}],"restored":true"#, "restores"),
            (r#""kind":"log.append","first":1,"entries":[{}],"restored":true,"kept_by":"ring""#, "has"),
            (r#""kind":"snapshot","last_index":3,"how":"taken""#, "takes"),
            (r#""kind":"snapshot","last_index":3,"how":"installed""#, "installs"),
            (r#""kind":"snapshot","last_index":3,"how":"installed","restored":true"#, "restores"),
            (r#""kind":"snapshot","last_index":3"#, "has"),
        ] {
            let trace = trace_from_jsonl(&format!(r#"{{"ts":1,"peer":0,{fields}}}"#));
            assert_eq!(verb(trace.events().next().unwrap()), expected, "{fields}");
        }
    }

    #[test]
    fn the_entries_that_a_snapshot_leaves_are_kept() {
        for (line, expected) in [(7, "keeps"), (9, "appends")] {
            let trace = trace_from_jsonl(&format!(
                r#"{{"ts":1,"peer":0,"task":1,"kind":"snapshot","last_index":3,"how":"installed","src":"a.go:7"}}
                {{"ts":2,"peer":0,"task":1,"kind":"log.append","first":4,"entries":[{{}}],"src":"a.go:{line}"}}"#
            ));
            assert_eq!(verb(trace.events().next_back().unwrap()), expected);
        }
    }

    #[test]
    fn an_event_with_both_indexes_does_not_say_which_its_line_sets() {
        for (fields, expected) in [
            (r#""next":5"#, "peer 0 sets nextIndex of peer 1 to 5"),
            (r#""next":5,"match":4"#, "peer 0 updates its indexes for peer 1 to matchIndex=4 and nextIndex=5"),
        ] {
            let trace = trace_from_jsonl(&format!(r#"{{"ts":1,"peer":0,"kind":"progress","of":1,{fields}}}"#));
            assert_eq!(progress_text(Words(&trace), trace.events().next().unwrap().id()), expected);
        }
    }
}
