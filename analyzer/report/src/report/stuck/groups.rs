//! Lists the tasks of a report as plain data, for a display other than its text.

use peerscope_detect::facts::Outlook;
use peerscope_trace::model::{EventId, TaskId};

use super::blocks::fold;
use super::{StuckReport, TaskNote};

/// Tasks under one heading. No text is escaped.
pub(crate) struct Group<'r> {
    pub(crate) title: String,
    pub(crate) is_hung: bool,
    /// Whether its tasks wait for each other.
    pub(crate) is_cycle: bool,
    pub(crate) tasks: Vec<Listed<'r>>,
}

/// One task.
pub(crate) struct Listed<'r> {
    pub(crate) task: Option<TaskId>,
    /// The event that began its wait, else its last one.
    pub(crate) event: EventId,
    /// The line at which it waits, if that is known.
    pub(crate) src: Option<&'r str>,
    /// What it waits for, as in "for lock `a`, held by task 2", if it is in a recorded wait.
    pub(crate) hop: Option<&'r str>,
    /// How many more tasks of its peer wait at the same line, and are not listed.
    pub(crate) others: usize,
    /// What its chain does not show.
    pub(crate) remark: Option<&'r str>,
}

impl StuckReport {
    /// The groups of waiting tasks in the order of the text, then the goroutines of dumps and the other holders of locks.
    pub(crate) fn groups(&self) -> Vec<Group<'_>> {
        let mut groups = Vec::new();
        for block in &self.blocks {
            let notes = |places: &[usize]| Vec::from_iter(places.iter().map(|place| &self.waiting[*place]));
            let others = if block.cycle_tasks.is_empty() { &block.title } else { "blocked by the cycle" };
            let mut cycle = group(&block.title, &notes(&block.cycle_tasks));
            // A cycle that may still end has the same title otherwise.
            if let Some(cycle) = cycle.as_mut().filter(|cycle| cycle.is_hung) {
                cycle.title.insert_str(0, "deadlock ");
            }
            groups.extend(cycle.map(|cycle| Group { is_cycle: true, ..cycle }));
            groups.extend(group(others, &notes(&block.blocked)));
        }
        let dumped = Vec::from_iter(self.goroutines(true).filter(|note| !note.daemon));
        groups.extend(group("blocked in a goroutine dump", &dumped));
        let holders = Vec::from_iter(self.running.iter().filter(|note| !note.holds.is_empty()));
        groups.extend(group("running, or blocked in untracked code", &holders));
        groups
    }
}

fn group<'r>(title: &str, notes: &[&'r TaskNote]) -> Option<Group<'r>> {
    let listed = |(note, others): (&&'r TaskNote, usize)| Listed {
        others,
        task: note.id,
        event: EventId(note.event),
        src: note.src.as_deref(),
        // Only a goroutine of a dump has no title. Its state says more than the object that it waits for.
        hop: note
            .waits
            .as_ref()
            .map(|chain| if note.title.is_empty() { chain.trim_start_matches("waits ") } else { &note.hop }),
        remark: note.reason.as_deref().or(note.last_operation.as_deref()),
    };
    // A holder is needed to follow the chains, so it is never folded.
    let folded = fold(notes, |note| {
        (note.peer.clone(), note.place().to_owned(), (!note.holds.is_empty()).then_some(note.event))
    });
    let is_hung = notes.iter().any(|note| note.outlook == Outlook::Hung);
    (!notes.is_empty()).then(|| Group {
        title: title.into(),
        is_hung,
        is_cycle: false,
        tasks: folded.into_iter().map(listed).collect(),
    })
}
