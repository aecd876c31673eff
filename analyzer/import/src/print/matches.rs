//! Applies the user's rules to the lines of a log, and reports how many lines each one matched.

use crate::event::Event;
use crate::output::Output;
use crate::rules::Rule;

/// How many lines each rule matched.
#[derive(Default)]
pub(crate) struct Matches(Vec<u64>);

impl Matches {
    /// The events that the rules derive from a line. Each rule uses the first of its `texts` that matches.
    pub(crate) fn apply<'a>(&mut self, texts: &[&'a str], rules: &'a [Rule]) -> Vec<Event<'a>> {
        let mut events = Vec::new();
        self.0.resize(rules.len(), 0);
        for (rule, count) in rules.iter().zip(&mut self.0) {
            if let Some(event) = texts.iter().find_map(|text| rule.apply(text)) {
                *count += 1;
                events.push(event);
            }
        }
        events
    }

    pub(crate) fn report(&self, out: &mut Output) {
        for (index, count) in self.0.iter().enumerate() {
            let rule = format!("rule {} ({})", index + 1, out.rules[index]);
            match count {
                0 => out.gap(format!("{rule} matched 0 lines; check its pattern")),
                1 => out.note(format!("{rule} matched 1 line")),
                _ => out.note(format!("{rule} matched {count} lines")),
            }
        }
    }
}
