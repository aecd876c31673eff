//! Completes the witnesses of a finding with the stacks of their tasks.

use peerscope_detect::describe::Words;
use peerscope_detect::detect::stacks::called_from;
use peerscope_detect::facts::trace::stacks::Stacks;
use peerscope_detect::finding::OVERDUE_WAIT;
use peerscope_detect::kinds::Symptom;
use peerscope_trace::model::{EventId, Trace};

use crate::report::excerpt::Excerpts;
use crate::report::{FindingNote, WitnessNote};

/// Names the callers of each long wait. In a hang, a task's last event is also followed by the line that it has reached.
pub(super) fn add(trace: &Trace, stacks: &Stacks<'_>, excerpts: &mut Excerpts, note: &mut FindingNote) {
    let has_hung = note.failure.as_ref().is_some_and(|failure| failure.symptom == Symptom::Hang);
    let is_hang = has_hung || note.detector == OVERDUE_WAIT;
    for mut witness in std::mem::take(&mut note.witnesses) {
        let event = EventId(witness.event);
        witness.text += &called_from(stacks.callers(event));
        let stack = if is_hang { stacks.after(event) } else { None };
        let reached = stack.and_then(|stack| Some((stack, *stack.lines.first()?))).map(|(stack, line)| WitnessNote {
            text: format!("{} {}{}", Words(trace).author(event), stack.state(), stack.called_from()),
            kind: "stack".into(),
            src: Some(line.to_owned()),
            excerpt: excerpts.line(line),
            via: Vec::new(),
            ..witness.clone()
        });
        witness.is_responsible &= reached.is_none();
        note.witnesses.push(witness);
        note.witnesses.extend(reached);
    }
}
