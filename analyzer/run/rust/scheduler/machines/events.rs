//! Records crashes and lost changes, in the words that Go's nodes use.

#![forbid(unsafe_code)]

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::MachineId;
use super::disk::Gap;
use super::undo::{Operation, Verb};
use crate::protocol::{AT_LINE, Kind, Origin, SEPARATOR};
use crate::queue::ThreadId;
use crate::simulation::Simulation;

impl Simulation {
    /// `text` is as in [`Kind::Event`].
    pub(super) fn record_event(&mut self, thread: ThreadId, origin: Origin, machine: MachineId, text: &[u8]) {
        self.record_text(thread, text);
        self.record_for(thread, origin, Kind::Event, [text.len() as u64, machine as u64, 0]);
    }

    /// Records an event of the test's own thread.
    pub(crate) fn report(&mut self, origin: Origin, machine: MachineId, kind: &str, fields: &[[&str; 2]]) {
        self.record_event(self.owners.first_leader(), origin, machine, &encode(kind, fields));
    }

    /// Says where a node crashes: before `next`, and perhaps in the middle of a change that began with `previous`.
    pub(super) fn report_interruption(&mut self, machine: MachineId, previous: Option<&Operation>, next: &Operation) {
        previous.into_iter().for_each(|it| self.report_change(machine, it, "interrupted"));
        let after = previous.map(|it| format!("after the {}, and ", describe(it))).unwrap_or_default();
        let verb = if self.machines.loss.is_some() { "loses power" } else { "is killed" };
        let text = format!("tnode {} {verb} {after}before the {}", self.machines.all[machine - 1].node, describe(next));
        self.report(Origin::default(), 0, "test.phase", &[["name", &text]]);
    }

    /// Records the first lost change of each line. Each comes with whether it is torn.
    pub(super) fn report_losses(&mut self, machine: MachineId, lost: &[(Operation, bool)]) {
        let mut seen = BTreeSet::new();
        for (operation, is_torn) in lost.iter().filter(|(operation, _)| seen.insert(operation.line)) {
            self.report_change(machine, operation, if *is_torn { "torn" } else { "lost" });
        }
    }

    /// Records each gap once.
    pub(super) fn report_disk_gap(&mut self, origin: Origin, gap: Gap) {
        if self.machines.disk_gaps.insert(gap) {
            let text = format!("t{}", gap.text());
            self.report(origin, 0, "log", &[["msg", &text], ["level", "twarn"], ["topic", "tcoverage"]]);
        }
    }

    fn report_change(&mut self, machine: MachineId, operation: &Operation, fate: &str) {
        let fields: &[[&str; 2]] = &[
            ["what", "tdisk"],
            ["detail", &format!("tthe {} is {fate}", describe(operation))],
            ["change", &format!("t{}", words(operation.verb).0)],
            ["file", &format!("t{}", short_name(&operation.path))],
            ["fate", &format!("t{fate}")],
            ["origin", &format!("n{}", operation.line)],
        ];
        self.report(operation.origin, machine, "fault", fields);
    }
}

/// Each value begins with its type.
pub(super) fn encode(kind: &str, fields: &[[&str; 2]]) -> Vec<u8> {
    Vec::from_iter([&kind].into_iter().chain(fields.iter().flatten()).map(|part| part.as_bytes())).join(&SEPARATOR)
}

fn words(verb: Verb) -> (&'static str, &'static str) {
    match verb {
        Verb::Write => ("write", "write to"),
        Verb::Truncate => ("truncate", "truncation of"),
        Verb::Sync => ("sync", "sync of"),
        Verb::Create => ("create", "creation of"),
        Verb::Rename => ("rename", "rename of"),
        Verb::Remove => ("remove", "removal of"),
    }
}

pub(super) fn describe(Operation { verb, path, origin, .. }: &Operation) -> String {
    format!("{} {}{AT_LINE}{}{AT_LINE}", words(*verb).1, short_name(path), origin.caller)
}

/// Omits long numbers, which are random in the names of temporary files.
fn short_name(path: &[u8]) -> String {
    const LONGEST_NUMBER: usize = 5;
    if path == b"." {
        return "its directory".into();
    }
    let name = path.rsplit(|byte| *byte == b'/').next().unwrap_or(path);
    let parts = name.chunk_by(|one, next| one.is_ascii_digit() && next.is_ascii_digit());
    let short = Vec::from_iter(parts.map(|part| if part.len() > LONGEST_NUMBER { b"*" } else { part })).concat();
    format!("`{}`", String::from_utf8_lossy(&short))
}
