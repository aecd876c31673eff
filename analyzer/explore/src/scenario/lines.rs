//! Turns the phases of a scenario into the lines of its outline, and joins those that continue each other.

use peerscope_detect::recorded::{COMMANDS_TO, ELECTION};
use peerscope_trace::model::Event;

/// What the last line is about.
#[derive(Default)]
enum Last<'t> {
    /// This many commands, and where they go.
    Commands(u64, &'t str),
    /// An election, and whether the line before it is one too.
    Election { follows_another: bool },
    #[default]
    Other,
}

#[derive(Default)]
pub(super) struct Lines<'t> {
    pub(super) texts: Vec<String>,
    last: Last<'t>,
}

impl<'t> Lines<'t> {
    /// Adds `phase`. One that only repeats the last line is left out, unless it `counts_twice`.
    pub(super) fn add(&mut self, phase: Event<'t>, counts_twice: bool) {
        let text: &str = phase.field("name").unwrap_or_default();
        if let Some(to) = phase.field(COMMANDS_TO) {
            self.add_commands(text, phase.field("amount").unwrap_or(1), to);
        } else if phase.field(ELECTION) == Some(true) {
            self.add_election(text);
        } else if counts_twice || self.texts.last().is_none_or(|last| last != text) {
            self.texts.push(text.into());
            self.last = Last::Other;
        }
    }

    fn add_commands(&mut self, text: &str, mut count: u64, to: &'t str) {
        match self.last {
            // Without a leader, the step only lets time pass.
            _ if to.is_empty() => return,
            Last::Commands(earlier, same) if same == to => {
                count = count.saturating_add(earlier);
                self.replace_last(format!("{count} commands go {to}"));
            }
            _ => self.texts.push(text.into()),
        }
        self.last = Last::Commands(count, to);
    }

    fn add_election(&mut self, text: &str) {
        match self.last {
            Last::Election { follows_another: true } => self.replace_last(format!("after more elections, {text}")),
            _ => self.texts.push(text.into()),
        }
        self.last = Last::Election { follows_another: matches!(self.last, Last::Election { .. }) };
    }

    fn replace_last(&mut self, text: String) {
        self.texts.pop();
        self.texts.push(text);
    }
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use crate::scenario::Outline;

    fn steps(phases: impl IntoIterator<Item = String>) -> Vec<String> {
        let lines = phases.into_iter().map(|fields| format!(r#"{{"ts":1,"kind":"test.phase",{fields}}}"#));
        Outline::of(&trace_from_jsonl(&Vec::from_iter(lines).join("\n")), u64::MAX).steps
    }

    #[test]
    fn many_elections_in_a_row_are_two_steps() {
        let elections = (1..=5).map(|term| format!(r#""name":"peer 0 leads term {term}","election":true"#));
        assert_eq!(steps(elections), ["peer 0 leads term 1", "after more elections, peer 0 leads term 5"]);
    }

    #[test]
    fn commands_in_a_row_are_one_step_whatever_their_words() {
        let phases =
            [("a", 1, "to peer 0"), ("b", 1, ""), ("c", 2, "to peer 0"), ("a command goes to peer 1", 1, "to peer 1")];
        let phase = |(name, amount, to)| {
            format!(r#""name":"{name}","action":"commands","amount":{amount},"commands_to":"{to}""#)
        };
        assert_eq!(steps(phases.map(phase)), ["3 commands go to peer 0", "a command goes to peer 1"]);
    }

    #[test]
    fn a_repeated_restart_is_shown_but_a_repeated_setting_is_not() {
        let phase = |action| format!(r#""name":"{action}","action":"{action}""#);
        assert_eq!(steps(["restart", "restart", "lose", "lose"].map(phase)), ["restart", "restart", "lose"]);
    }
}
