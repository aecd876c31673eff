//! Describes an operation of a client: its result, its length and its server.

use peerscope_format::value::ValueRef;
use peerscope_format::vocabulary::{Kind, OpCall, OpReturn};
use peerscope_trace::model::Event;

use super::{Answer, Answers, Part, Tone};
use crate::words::names;
use crate::words::operations::{asked, client, other_end, result_text};

impl Answers<'_, '_> {
    /// Returns the answer about the operation that `event` begins or ends.
    pub(super) fn about_operation(&self, event: Event<'_>) -> Option<Answer> {
        names::client_of(event)?;
        let trace = event.trace();
        let other = other_end(event, trace.len()).map(|other| trace.event(other));
        let (call, end) = if event.kind() == Some(Kind::OpCall) { (event, other) } else { (other?, Some(event)) };
        let subject = format!("`{}` of {}", asked(&call.typed::<OpCall<'_>>()?), client(call));
        let invoked = Part::timed(format!("invoked{}", self.place(call.id())), call.id());
        let Some(end) = end else {
            let mut answer = Answer::new(format!("{subject} has no recorded response"));
            answer.add("steps", [invoked]);
            return Some(answer);
        };

        let response = end.typed::<OpReturn<'_>>()?;
        let (outcome, tone) = match (response.outcome, response.result) {
            (None | Some("ok"), None | Some(ValueRef::Null)) => ("succeeded".into(), Tone::Plain),
            (None | Some("ok"), Some(result)) => (format!("returned `{}`", result_text(result)), Tone::Plain),
            (Some("unknown"), _) => ("was given up without a response".into(), Tone::Failure),
            (Some(other), _) => (format!("ended with the outcome `{}`", names::name(other)), Tone::Failure),
        };
        let length = self.elapsed(call.id(), end.id());
        let mut answer = Answer { tone, ..Answer::new(format!("{subject} {outcome} after {length}")) };
        answer.add("steps", [invoked, Part::timed("ended", end.id())]);
        if response.server.is_some() {
            answer.add("server", [Part::new(names::named_peer(end, response.server), end.id())]);
        }
        Some(answer)
    }
}
