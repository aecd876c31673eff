//! Answers the question behind an event: why an election failed, what became of a log entry or a call, what a task
//! waits for, and who waited for a lock.
//!
//! Each subject is a typed value, which [`Answer`] puts into words for the viewer and the reports. All strings are
//! escaped. Whatever the trace does not show is called "not recorded".

mod call;
mod delivery;
mod election;
mod entry;
mod gap;
mod hold;
mod network;
mod operation;
mod tester;
#[cfg(test)]
mod tests;
mod wait;

use std::cell::OnceCell;

use peerscope_detect::facts::{Facts, VoteRequest};
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::EventId;

pub use self::delivery::{Delivery, Fate, answered_at, stale_terms};
pub(crate) use self::election::candidacy_term;
pub use self::election::{Election, Outcome, Voter};
use self::network::Network;
pub use self::network::{Cause, Ends};
use super::names;
use crate::messages::Message;
use crate::report::duration;

/// A title, and a line for each peer or task that has a part in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The answer in one sentence. Backticks mark code, here and in the lines.
    pub title: String,
    /// Whether the title reports a failure or a loss.
    pub tone: Tone,
    /// The details.
    pub lines: Vec<Line>,
}

/// One row of an answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// What it is about, such as "peer 2".
    pub subject: String,
    /// What there is to say about that.
    pub parts: Vec<Part>,
}

/// A phrase, and the event that shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Part {
    /// The phrase.
    pub text: String,
    /// Its event.
    pub event: Option<EventId>,
    /// Whether the time of the event belongs after the phrase.
    pub is_timed: bool,
    /// Whether it reports a success or a loss.
    pub tone: Tone,
}

/// What kind of news a phrase is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    /// Neither good nor bad.
    Plain,
    /// A granted vote, or a commit.
    Success,
    /// A loss or a hang.
    Failure,
    /// The trace does not show it, or it hardly matters.
    Faint,
}

/// Answers questions about one run. The first question of a kind may take time linear in the trace.
pub struct Answers<'a, 't> {
    facts: &'a Facts<'t>,
    uses_simulated_time: bool,
    network: OnceCell<Network<'t>>,
    votes: OnceCell<Vec<VoteRequest>>,
    messages: OnceCell<Vec<Message<'t>>>,
}

impl<'a, 't> Answers<'a, 't> {
    /// Computes nothing yet. `uses_simulated_time` selects the clock of durations.
    pub fn new(facts: &'a Facts<'t>, uses_simulated_time: bool) -> Self {
        let (network, votes, messages) = Default::default();
        Answers { facts, uses_simulated_time, network, votes, messages }
    }

    /// Returns the answers about what `event` is part of, the closest first.
    pub fn about(&self, event: EventId) -> Vec<Answer> {
        let mut answers = self.about_protocol(event);
        answers.extend(self.about_test(self.facts.trace().event(event)));
        answers.extend(self.about_operation(self.facts.trace().event(event)));
        answers.extend(self.about_hold(event));
        answers.extend(self.about_wait(event));
        answers
    }

    /// The same, for calls, messages, elections and log entries only.
    pub fn about_protocol(&self, event: EventId) -> Vec<Answer> {
        let event = self.facts.trace().event(event);
        let mut answers = Vec::from_iter(match (names::rpc_of(event), event.kind()) {
            (Some(rpc), _) => Some(self.about_call(rpc)),
            (None, Some(Kind::MsgSend | Kind::MsgRecv | Kind::MsgDrop)) => self.about_message(event.id()),
            _ => None,
        });
        answers.extend(self.election_at(event.id()).map(|election| self.about_election(&election)));
        answers.extend(self.about_entry_of(event));
        answers
    }

    fn time(&self, event: EventId) -> u64 {
        let event = self.facts.trace().event(event);
        match event.sim() {
            Some(sim) if self.uses_simulated_time => sim,
            _ => event.ts(),
        }
    }

    /// Formats the time from one event to another.
    fn elapsed(&self, from: EventId, to: EventId) -> String {
        let from = self.facts.trace().event(from);
        let to = self.facts.trace().event(to);
        duration::format(match (from.sim(), to.sim()) {
            (Some(from), Some(to)) if self.uses_simulated_time => to.saturating_sub(from),
            _ => to.ts().saturating_sub(from.ts()),
        })
    }
}

impl Answer {
    fn new(title: String) -> Answer {
        Answer { title, tone: Tone::Plain, lines: Vec::new() }
    }

    fn add(&mut self, subject: impl Into<String>, parts: impl IntoIterator<Item = Part>) {
        self.lines.push(Line { subject: subject.into(), parts: parts.into_iter().collect() });
    }
}

impl Part {
    fn new(text: impl Into<String>, event: impl Into<Option<EventId>>) -> Part {
        Part { text: text.into(), event: event.into(), is_timed: false, tone: Tone::Plain }
    }

    fn timed(text: impl Into<String>, event: EventId) -> Part {
        Part { is_timed: true, ..Part::new(text, event) }
    }

    fn faint(text: impl Into<String>) -> Part {
        Part::new(text, None).with(Tone::Faint)
    }

    fn with(self, tone: Tone) -> Part {
        Part { tone, ..self }
    }

    /// Returns the phrase, with its time if it has one. `time` formats the time of an event.
    pub fn in_words(&self, time: impl Fn(EventId) -> String) -> String {
        match self.event {
            Some(event) if self.is_timed => format!("{} at {}", self.text, time(event)),
            _ => self.text.clone(),
        }
    }
}
