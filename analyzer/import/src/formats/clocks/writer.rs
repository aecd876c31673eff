//! Writes the entries of a log with vector clocks as events.

use peerscope_format::print::template_of;

use crate::event::Event;
use crate::output::Output;
use crate::print::matches::Matches;
use crate::print::memory::Memory;
use crate::record::Record;
use crate::rules::Rule;
use crate::vector_clocks::entries::Entry;
use crate::vector_clocks::graph::Graph;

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
        let rules = out.rules.clone();
        let own = self.events(entry, &rules);
        out.set_time(graph.times[at]);
        for mut event in received.chain(own).chain(sent) {
            event.set_default("peer", Some(entry.host.as_str()).filter(|host| !host.is_empty()));
            event.set_default("line", Some(entry.line as u64));
            event.set_default("test", (entry.execution > 1).then(|| format!("execution {}", entry.execution)));
            self.memory.carry_term(&mut event);
            out.event(event);
        }
    }

    /// The events that rules derive from an entry, or else its `log` event.
    fn events<'e>(&mut self, entry: &'e Entry, rules: &'e [Rule]) -> Vec<Event<'e>> {
        let mut events = self.matches.apply(&[&entry.text], rules);
        if events.is_empty() {
            events.push(Event::new("log"));
        }
        for event in &mut events {
            event.set_default_level(entry.level);
            if !event.is("log") {
                event.set_default("text", Some(entry.text.as_str()));
                continue;
            }
            let term = Record { fields: entry.fields.clone(), ..Record::of_message(&*entry.text) }.guessed_term(true);
            self.has_guessed_terms |= term.is_some();
            event.set_default("guessed_term", term);
            event.set_default("msg", Some(template_of(&entry.text)));
            event.set_default_args(&entry.fields);
        }
        events
    }
}

fn message<'e>(kind: &'static str, from: &'e Entry, to: &'e Entry) -> Event<'e> {
    let run = if from.execution > 1 { format!("#{}", from.execution) } else { String::new() };
    // A host has the same ticks again after a restart.
    let [sender, receiver] =
        [from, to].map(|end| if end.life > 1 { format!("{}/{}", end.host, end.life) } else { end.host.clone() });
    let id = format!("{sender}:{}>{receiver}{run}", from.tick_of(&from.host));
    Event::new(kind).with("from", &*from.host).with("msg", id).with("to", &*to.host)
}
