//! The overdue waits in the report of `peerscope stuck`: chains that have lasted far too long, without a proof.

use std::io;

use peerscope_detect::detect::overdue;
use peerscope_detect::detect::stacks::called_from;
use peerscope_detect::facts::{Facts, WaitGraph};
use peerscope_detect::finding::{Severity, Witness};
use serde::Serialize;

use super::at_line;
use crate::report::style::{Ink, Pen};

/// How many chains the text shows.
const MAX_CHAINS: usize = 5;

/// One chain of overdue waits.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Overdue"))]
pub(super) struct OverdueNote {
    title: String,
    /// The line at which the chain ends.
    src: Option<String>,
    /// How long its last wait has lasted.
    pub(super) for_ns: u64,
    steps: Vec<StepNote>,
    /// What stays the same while it lasts.
    #[serde(skip)]
    pub(super) cause: String,
}

#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "OverdueStep"))]
struct StepNote {
    event: u32,
    text: String,
    src: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    callers: Vec<String>,
}

impl OverdueNote {
    /// The chains of `graph` that are not proved to hang.
    pub(super) fn all(facts: &Facts<'_>, graph: &WaitGraph) -> Vec<OverdueNote> {
        let src = |event| facts.trace().event(event).src().map(str::to_owned);
        let step = |Witness { event, text }| {
            let callers = facts.stacks().callers(event).iter().map(ToString::to_string).collect();
            StepNote { event: event.0, text, src: src(event), callers }
        };
        let unproved = graph.overdue().iter().filter(|chain| !overdue::is_proved(facts, graph, chain));
        let note = |chain| {
            let finding = overdue::finding(facts, graph, chain);
            let reached = facts.stacks().after(chain.end()).and_then(|stack| stack.lines.first());
            let src = reached.map(ToString::to_string).or_else(|| src(chain.end()));
            OverdueNote {
                title: finding.title,
                cause: format!("overdue {}", facts.trace().event(chain.end()).src().unwrap_or_default()),
                src,
                for_ns: chain.lasted_ns(),
                steps: finding.witnesses.into_iter().map(step).collect(),
            }
        };
        unproved.map(note).collect()
    }
}

pub(super) fn write(pen: &mut Pen<'_>, chains: &[OverdueNote], width: usize) -> io::Result<()> {
    for chain in chains.iter().take(MAX_CHAINS) {
        pen.end()?;
        let title = format!("warning: overdue{}: {}", at_line(&chain.src), chain.title);
        pen.hanging(Ink::Of(Severity::Warning), 0, width, &title)?;
        for step in &chain.steps {
            let line = format!("{}{}{}", step.text, at_line(&step.src), called_from(&step.callers));
            pen.hanging(Ink::Plain, 2, width, &line)?;
        }
    }
    super::more(pen, chains.len(), MAX_CHAINS)
}
