//! Decides, for the in-process watchdog, which tasks are hung.
//!
//! It starts with all tasks that have waited too long, and repeatedly removes those whose wait another task can still
//! end. This is a simplified copy of the analyzer's rule, because this crate cannot link the analyzer. A shared table
//! of scenarios in the analyzer's tests keeps the two in agreement.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;

use peerscope_format::shape::Record;
use peerscope_format::value::ValueRef;
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::Image;

use super::picture::{Object, On, Picture, Task, Wait, object, show};

/// Hung tasks, each with the time at which its wait began.
pub(super) type Hung = BTreeSet<(String, u64)>;

/// Facts that only the events show, and the task slots do not.
#[derive(Default)]
pub(super) struct History {
    /// By channel: the tasks that have received from it.
    receivers: BTreeMap<Object, BTreeSet<String>>,
    external: BTreeSet<Object>,
}

impl History {
    /// Reads all events, unless that would take too much of the program's memory.
    pub(super) fn of(trace: &mut File) -> Option<History> {
        const MAX_BYTES: u64 = 64 << 20;
        trace.metadata().ok().filter(|file| file.len() <= MAX_BYTES)?;
        let (image, _) = Image::read(trace).ok()?;
        let mut history = History::default();
        for chunk in &image.chunks {
            for raw in image.records(chunk).map_while(Result::ok) {
                let shape = image.tables.shapes.get(raw.shape.into())?;
                let record = Record::new(shape, &chunk.payload[raw.values], &image.tables.strings);
                if record.kind() == Some(Kind::ChanReceived) {
                    let task = image.tables.whose(raw.context, raw.task).task;
                    history.receivers.entry(object(&record)).or_default().extend(task.as_ref().map(show));
                } else if record.kind().is_some_and(Kind::introduces)
                    && record.fields().any(|field| matches!(field, ("external", _, ValueRef::Bool(true))))
                {
                    history.external.insert(object(&record));
                }
            }
        }
        Some(history)
    }
}

impl Picture {
    /// Returns the tasks that have waited for `after` ns and can never continue. Without a `history`, it returns all
    /// tasks for which that is possible.
    pub(super) fn hung(&self, after: u64, history: Option<&History>) -> Hung {
        let (mut holders, mut handlers) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::new());
        for (id, task) in &self.tasks {
            task.holds.iter().for_each(|(lock, ..)| holders.entry(lock).or_default().push(id));
            handlers.extend(task.handles.as_ref().map(|rpc| (rpc, id)));
        }
        let is_external = |wait: &Wait| matches!((&wait.on, history), (On::Other(_, object), Some(history)) if history.external.contains(object));
        let mut waits = self.tasks.values().flat_map(|task| &task.waits);
        let is_frozen = self.frozen_at.is_some_and(|at| waits.all(|wait| wait.since < at && !is_external(wait)));
        let is_long =
            |wait: &Wait| !wait.is_timed && !is_external(wait) && self.now.saturating_sub(wait.since) >= after;
        let may_hang =
            |task: &Task| !task.has_ended && (is_frozen || !task.waits.is_empty()) && task.waits.iter().all(is_long);
        // Start with all long waits, and remove those that a task outside the set can end.
        let mut hung: BTreeSet<_> = self.tasks.iter().filter(|(_, task)| may_hang(task)).map(|(id, _)| id).collect();
        loop {
            let is_endless = |task: &Task, wait: &Wait| match &wait.on {
                On::Lock(lock) => {
                    holders.get(lock).into_iter().flatten().any(|id| hung.contains(id) || self.tasks[*id].has_ended)
                }
                On::Call { rpc, .. } => handlers.get(rpc).map_or(is_frozen, |id| hung.contains(id)),
                On::Task(child) => hung.contains(child),
                On::Other(..) if is_frozen && !task.is_daemon => true,
                On::Other(Kind::ChanSend, channel) => history.is_none_or(|history| {
                    history.receivers.get(channel).is_some_and(|tasks| tasks.iter().all(|id| hung.contains(id)))
                }),
                On::Other(..) => false,
            };
            let stays = |id: &&String| self.tasks[*id].waits.iter().all(|wait| is_endless(&self.tasks[*id], wait));
            let rest: BTreeSet<_> = hung.iter().copied().filter(stays).collect();
            if rest.len() == hung.len() {
                return rest
                    .into_iter()
                    .filter_map(|id| Some((id.clone(), self.tasks[id].waits.first()?.since)))
                    .collect();
            }
            hung = rest;
        }
    }
}
