//! Writes the entries of a log with vector clocks as events.

use peerscope_format::print::template_of;
use serde_json::Value;

use super::entries::Entry;
use super::graph::Graph;
use crate::output::Output;
use crate::print::matches::Matches;
use crate::print::memory::Memory;
use crate::print::{self, Fields, set_default};

#[derive(Default)]
pub(super) struct Writer {
    pub(super) matches: Matches,
    pub(super) has_guessed_terms: bool,
    memory: Memory,
}

impl Writer {
    /// Writes an entry, after the messages that it receives and before those that it sends.
    pub(super) fn write(&mut self, graph: &Graph, entries: &[Entry], at: usize, out: &mut Output) {
        let entry = &entries[at];
        let received = graph.senders[at].iter().map(|&sender| message("msg.recv", &entries[sender], entry));
        let sent = graph.receivers[at].iter().map(|&receiver| message("msg.send", entry, &entries[receiver]));
        let own = self.events(entry, out);
        out.set_time(graph.times[at]);
        for mut event in received.chain(own).chain(sent) {
            set_default(&mut event, "peer", Some(entry.host.as_str()).filter(|host| !host.is_empty()));
            set_default(&mut event, "line", Some(entry.line));
            set_default(&mut event, "test", (entry.execution > 1).then(|| format!("execution {}", entry.execution)));
            self.memory.carry_term(&mut event);
            out.event(event.into());
        }
    }

    /// The events that rules derive from an entry, or else its `log` event.
    fn events(&mut self, entry: &Entry, out: &Output) -> Vec<Fields> {
        let mut events = self.matches.apply(&[&entry.text], out);
        if events.is_empty() {
            events.push(Fields::from_iter([("kind".to_owned(), "log".into())]));
        }
        for event in &mut events {
            set_default(event, "level", entry.level);
            if event["kind"] != "log" {
                set_default(event, "text", Some(entry.text.as_str()));
                continue;
            }
            let term = print::guessed_term(&entry.text, &entry.fields);
            self.has_guessed_terms |= term.is_some();
            set_default(event, "guessed_term", term);
            set_default(event, "msg", Some(template_of(&entry.text)));
            set_default(event, "args", (!entry.fields.is_empty()).then(|| entry.fields.clone()));
        }
        events
    }
}

fn message(kind: &str, from: &Entry, to: &Entry) -> Fields {
    let run = if from.execution > 1 { format!("#{}", from.execution) } else { String::new() };
    // A host has the same ticks again after a restart.
    let [sender, receiver] =
        [from, to].map(|end| if end.life > 1 { format!("{}/{}", end.host, end.life) } else { end.host.clone() });
    let id = format!("{sender}:{}>{receiver}{run}", from.tick_of(&from.host));
    let fields = [("kind", kind), ("msg", &id), ("from", &from.host), ("to", &to.host)];
    fields.into_iter().map(|(name, value)| (name.to_owned(), Value::from(value))).collect()
}
