//! Describes a call or a one-way message: its arguments, its reply, and why it was lost.

use peerscope_detect::facts::Rpc;
use peerscope_trace::model::{EventId, PeerId, RpcId};

use super::{Answer, Answers, Delivery, Fate, Part, Tone, answered_at, stale_terms};
use crate::words::message::all_fields;
use crate::words::names::{self, MAX_TEXT, safe};

impl Answers<'_, '_> {
    pub(super) fn about_call(&self, id: RpcId) -> Answer {
        let rpc = self.facts.rpcs().get(id);
        let delivery = self.delivery(id);
        let mut outcome = delivery.label().to_owned();
        if let (Fate::Answered, Some(send), Some(end)) = (delivery.fate, rpc.send, rpc.return_) {
            outcome += &format!(" after {}", self.elapsed(send, end));
        }
        let mut answer = self.heading(&names::method(self.facts, id), [rpc.caller, rpc.callee], &outcome, &delivery);
        if rpc.ambiguous {
            answer.add("why", [Part::faint("several calls have this id, so their events cannot be paired")]);
            return answer;
        }
        let arguments = self.content([rpc.send, rpc.recvs.first().copied()]);
        answer.add("arguments", [arguments.unwrap_or_else(|| Part::faint("not recorded"))]);
        let returned = answered_at(&rpc);
        // The replies to a duplicated request may differ, and only the caller knows which one arrived.
        let is_one_of_several = rpc.replies.len() > 1 && returned.is_some();
        let replied = if is_one_of_several { None } else { rpc.replies.first().copied() };
        let missing = if delivery.fate == Fate::RequestLost { "none" } else { "not recorded" };
        answer.add("reply", [self.content([replied, returned]).unwrap_or_else(|| Part::faint(missing))]);
        answer.add("steps", self.steps(&rpc, &delivery));
        if let Some((then, now)) = stale_terms(self.facts.trace(), &rpc) {
            let text = format!("the caller had moved from term {} to {}", then.0, now.0);
            answer.add("late", [Part::new(text, returned)]);
        }
        answer
    }

    pub(super) fn about_message(&self, event: EventId) -> Option<Answer> {
        let message = self.message_at(event)?;
        let delivery = self.delivery_of(message);
        let mut outcome = delivery.label().to_owned();
        outcome
            .extend(message.send.zip(message.recv).map(|(send, recv)| format!(" after {}", self.elapsed(send, recv))));
        let method = message.method.map_or("A message".into(), |method| names::name(&method.to_string()));
        let mut answer = self.heading(&method, self.ends_of(message), &outcome, &delivery);
        answer
            .add("fields", [self.content([message.send, message.recv]).unwrap_or_else(|| Part::faint("not recorded"))]);
        let steps = [("sent", message.send), ("received", message.recv), ("dropped", message.drop)];
        let mut steps = Vec::from_iter(steps.into_iter().filter_map(|(what, at)| Some(Part::timed(what, at?))));
        let is_guess = message.is_guess && message.send.is_some() && message.recv.is_some();
        steps.extend(is_guess.then(|| Part::faint("the two are paired by a guess")));
        answer.add("steps", steps);
        Some(answer)
    }

    /// Returns an answer with the title, and the causes of a loss.
    fn heading(&self, method: &str, [from, to]: [Option<PeerId>; 2], outcome: &str, delivery: &Delivery) -> Answer {
        let trace = self.facts.trace();
        let end = |word: &str, peer: Option<PeerId>| peer.map(|peer| format!(" {word} {}", names::peer(trace, peer)));
        let ends = String::from_iter(end("from", from).into_iter().chain(end("to", to)));
        let mut answer = Answer::new(format!("{method}{ends}: {outcome}"));
        if delivery.tone() == Tone::Failure {
            answer.tone = Tone::Failure;
        }
        let reasons = delivery.reasons(trace);
        if !reasons.is_empty() {
            answer.add("why", reasons);
        }
        answer
    }

    /// Returns the fields of a message, from the first of its two `ends` that records any.
    fn content(&self, ends: [Option<EventId>; 2]) -> Option<Part> {
        ends.into_iter().flatten().find_map(|end| {
            let fields = all_fields(self.facts.trace().event(end), MAX_TEXT);
            (!fields.is_empty()).then(|| Part::new(safe(&fields.join(", "), 4 * MAX_TEXT), end))
        })
    }

    fn steps(&self, rpc: &Rpc<'_>, delivery: &Delivery) -> Vec<Part> {
        let end = if delivery.fate == Fate::Answered { "returned" } else { "given up" };
        let steps = [
            ("sent", rpc.send),
            ("received", rpc.recvs.first().copied()),
            ("received again", rpc.recvs.get(1).copied()),
            ("replied", rpc.replies.first().copied()),
            (end, rpc.return_),
            ("acted on", rpc.used.first().copied()),
        ];
        let mut steps = Vec::from_iter(steps.into_iter().filter_map(|(what, at)| Some(Part::timed(what, at?))));
        steps.sort_by_key(|step| step.event);
        steps
    }
}
