//! Formats an event as plain text for the clipboard.

use peerscope_detect::facts::Facts;
use peerscope_trace::model::EventId;

use super::names::{author, name};
use super::{event_fields, event_text, event_time};
use crate::time::clock::Clock;

/// Formats an event's id, kind and time, its author and description, and one line for each field.
pub fn event_as_text(facts: &Facts<'_>, clock: Clock, event: EventId) -> String {
    let written = facts.trace().event(event);
    let kind = name(written.kind_name());
    let mut text = format!("#{} {kind} at {}\n", event.0, event_time(clock, written));
    text.push_str(&format!("{}: {}\n", author(facts.trace(), event), event_text(facts, event)));
    for (field, value) in event_fields(facts, event) {
        text.push_str(&format!("  {field}: {value}\n"));
    }
    text
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    #[test]
    fn copied_event_includes_all_fields() {
        let line = r#"{"ts":2000,"peer":1,"task":2,"term":3,"kind":"vote","for":0,"src":"src/raft.rs:7"}"#;
        let trace = trace_from_jsonl(line);
        let text = event_as_text(&Facts::new(&trace, &[]), Clock::Real, EventId(0));
        let expected = "\
#0 vote at 0.002 ms
task 2 of peer 1: votes for peer 0 in term 3
  peer: 1
  task: task 2
  term: 3
  for: 0
  src: src/raft.rs:7
";
        assert_eq!(text, expected);
    }
}
