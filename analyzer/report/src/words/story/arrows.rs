//! Connects the steps of a story with arrows.

use peerscope_detect::facts::Facts;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::Edge;

use super::lanes::{Lanes, Owner};
use super::{Arrow, ArrowKind, Step, StepKind, links, text};
use crate::words::names;

/// Returns the arrows. A message that arrives at once needs only one row, so the step of its arrival is removed.
pub(super) fn connect(facts: &Facts<'_>, lanes: &Lanes, steps: &mut Vec<Step>) -> Vec<Arrow> {
    let mut arrows = Vec::new();
    for mut step in std::mem::take(steps) {
        let row = steps.len();
        let mut incoming = incoming(facts, steps, &step);
        // The text report has no arrows, and a value in a channel has no other sign of its arrival.
        let is_from_channel = facts.transfers().received_at(step.event).is_some();
        // For the same reason, a guess is also marked in words.
        if incoming.iter().any(|arrow| arrow.kind == ArrowKind::Guess) {
            step.text.push_str("; its send is a guess");
        }
        let is_immediate = step.kind == StepKind::Context && step.gap.is_none() && !is_from_channel;
        let is_certain_message = |arrow: &Arrow| !matches!(arrow.kind, ArrowKind::Before | ArrowKind::Guess);
        match &mut incoming[..] {
            [only] if is_immediate && only.from.0 + 1 == row && is_certain_message(only) => only.to.0 -= 1,
            _ => {
                arrows.extend(blocked(facts, lanes, &step, row));
                steps.push(step);
            }
        }
        arrows.extend(incoming);
    }
    arrows
}

/// Returns the arrows from the `earlier` steps to the one that follows them.
fn incoming(facts: &Facts<'_>, earlier: &[Step], step: &Step) -> Vec<Arrow> {
    let mut sources = links::sources(facts, facts.trace().event(step.event));
    // An edge through a channel starts just before the send, which is the step that the reader knows.
    for source in &mut sources {
        let send = Edge { taker: step.event, giver: *source }.channel_send(facts.trace());
        *source = send.filter(|send| earlier.iter().any(|it| it.event == *send)).unwrap_or(*source);
    }
    let pair = facts.trace().pairs().received_at(step.event);
    sources.extend(pair.map(|pair| pair.send));
    let guess = pair.filter(|pair| !pair.is_exact).map(|pair| pair.send);
    let arrow = |(row, from): (usize, &Step)| {
        let send = facts.trace().event(from.event);
        let (kind, label) = match (from.actor, step.actor) {
            (Some(_), Some(_)) if from.kind == step.kind && from.kind != StepKind::Statement => {
                (ArrowKind::Before, "before".into())
            }
            (None, None) if guess == Some(from.event) => {
                (ArrowKind::Guess, format!("{} (guess)", text::label(facts, send)))
            }
            (None, None) if sources.contains(&from.event) => match send.kind() {
                Some(Kind::RpcSend | Kind::MsgSend) => (ArrowKind::Message, text::label(facts, send)),
                Some(Kind::ChanSent) if let Some(transfer) = facts.transfers().received_at(step.event) => {
                    (ArrowKind::Message, names::transfer(facts.trace(), transfer))
                }
                Some(Kind::RpcReply) => (ArrowKind::Reply, text::label(facts, send)),
                _ => (ArrowKind::Before, String::new()),
            },
            _ => return None,
        };
        Some(Arrow { from: (row, from.lane), to: (earlier.len(), step.lane), kind, label })
    };
    earlier.iter().enumerate().filter(|(_, from)| from.lane != step.lane).filter_map(arrow).collect()
}

/// Returns an arrow to each task that `step` waits for.
fn blocked(facts: &Facts<'_>, lanes: &Lanes, step: &Step, row: usize) -> Vec<Arrow> {
    if step.actor.is_some() {
        return Vec::new();
    }
    let tasks = links::blockers(facts, facts.trace().event(step.event));
    let others = tasks.into_iter().filter_map(|task| lanes.position(Owner::Task(task))).filter(|it| *it != step.lane);
    let from = (row, step.lane);
    others.map(|lane| Arrow { from, to: (row, lane), kind: ArrowKind::Blocked, label: "blocked by".into() }).collect()
}
