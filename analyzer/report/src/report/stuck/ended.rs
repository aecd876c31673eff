//! The processes that had ended at the moment of a `stuck` report. Their tasks no longer wait or hold anything.

use std::io;

use peerscope_detect::facts::{Facts, Outlook, Root, WaitGraph};
use peerscope_trace::model::{Dense, EventId, SourceId};
use peerscope_trace::text::{count, enumerate};
use serde::Serialize;

use super::{MAX_RUNNING, more};
use crate::report::style::{Ink, Pen};

/// A process that had ended.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct Ended {
    #[serde(skip)]
    pub(super) source: SourceId,
    file: String,
    peers: Vec<String>,
    /// When it was last known to be alive.
    ts: u64,
    /// Whether it is known to have ended at that time, and not later.
    exact: bool,
    last_event: u32,
    /// Whether it hung before it ended. A kill must not hide that, so its tasks are still listed.
    hung: bool,
    /// The number of its unfinished tasks that the report leaves out.
    hidden_tasks: usize,
    #[serde(skip)]
    when: String,
}

impl Ended {
    /// The processes that had ended just after `at`, or at the later time `ns`.
    pub(super) fn all(facts: &Facts<'_>, graph: &WaitGraph, at: EventId, ns: Option<u64>) -> Vec<Ended> {
        let trace = facts.trace();
        let ns = ns.unwrap_or_else(|| trace.event(at).ts());
        let mut all = Vec::new();
        for (index, file) in trace.sources().iter().enumerate() {
            let source = SourceId::from_index(index);
            let Some(ending) = trace.endings().of(source).filter(|ending| ending.is_past(at, ns)) else { continue };
            let mut own = graph.stuck().iter().filter(|stuck| trace.tasks().scope(stuck.wait.task) == source);
            let hangs = own.any(|stuck| {
                matches!(stuck.root, Root::Cycle(_)) || facts.outlook(graph, stuck.wait.task) == Outlook::Hung
            });
            let downtimes = trace.endings().downtimes().iter().filter(|down| down.ending == ending);
            all.push(Ended {
                source,
                file: file.name.clone(),
                peers: downtimes.map(|down| trace.peers().id(down.peer).to_string()).collect(),
                ts: ending.ns,
                exact: ending.is_exact,
                last_event: ending.last.0,
                // A supervisor stops a process because it does not finish.
                hung: hangs || file.header.stopped().is_some(),
                hidden_tasks: 0,
                when: ending.in_words(),
            });
        }
        all
    }

    /// Returns whether an unfinished task of this process is left out, and counts it if so.
    pub(super) fn hides_task(&mut self) -> bool {
        self.hidden_tasks += usize::from(!self.hung);
        !self.hung
    }
}

/// Writes a line for each process whose end changes the report.
pub(super) fn write(pen: &mut Pen<'_>, all: &[Ended], width: usize) -> io::Result<()> {
    let all: Vec<_> = all.iter().filter(|process| process.hung || process.hidden_tasks > 0).collect();
    if all.is_empty() {
        return Ok(());
    }
    pen.end()?;
    pen.line(Ink::Strong, "processes that had ended")?;
    for process in all.iter().rev().take(MAX_RUNNING).rev() {
        let peers = match &process.peers[..] {
            [] => String::new(),
            [peer] => format!(" (peer {peer})"),
            peers => format!(" ({})", if peers.len() > 3 { count(peers.len(), "peer") } else { enumerate(peers) }),
        };
        let tasks = match process.hung {
            true => "its tasks are listed above, as they were then".to_owned(),
            false => format!("`--at event:{}` shows its {}", process.last_event, count(process.hidden_tasks, "task")),
        };
        pen.hanging(Ink::Plain, 2, width, &format!("{}{peers} {}; {tasks}", process.file, process.when))?;
    }
    more(pen, all.len(), MAX_RUNNING)
}
