//! An index of task lifetimes: each task's parent, its peer, and the events at which it was spawned, began and ended.
//!
//! The Go tests of a Raft lab start a task every 13 to 22 events, so the rows are kept compact.

use std::sync::OnceLock;

use peerscope_format::vocabulary::{Kind, TaskBegin, TaskSpawn};

use super::{Dense, EventId, LineId, OrNone, PeerId, Task, TaskId, Trace};

/// The lifetimes of all tasks.
#[derive(Debug)]
pub(super) struct Tasks {
    rows: Vec<Row>,
    /// Bit n of word w is set if task 64 w + n is a daemon.
    daemons: Vec<u64>,
    /// All rows in full, for [`Trace::task`], which returns a reference.
    expanded: OnceLock<Vec<Task>>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Row {
    line: OrNone<LineId>,
    first: OrNone<EventId>,
    last: OrNone<EventId>,
    peer: OrNone<PeerId>,
    parent: OrNone<TaskId>,
    spawn: OrNone<EventId>,
    begin: OrNone<EventId>,
    end: OrNone<EventId>,
}

impl Tasks {
    pub(super) fn new(trace: &Trace) -> Tasks {
        let count = trace.tables.tasks.len();
        let (mut rows, mut daemons) = (vec![Row::default(); count], vec![0; count.div_ceil(64)]);
        let mut mark_daemon = |task: TaskId| daemons[task.index() / 64] |= 1 << (task.index() % 64);
        for event in trace.events() {
            if let Some(task) = event.task() {
                let row = &mut rows[task.index()];
                if row.first.get().is_none() {
                    (row.first, row.line) = (Some(event.id()).into(), event.line().into());
                }
                row.last = Some(event.id()).into();
                row.peer.fill(event.peer());
                match event.kind() {
                    Some(Kind::TaskBegin) => row.begin.fill(Some(event.id())),
                    Some(Kind::TaskEnd) => row.end = Some(event.id()).into(),
                    _ => {}
                }
            }
            if event.kind() == Some(Kind::TaskSpawn)
                && let Some(TaskSpawn { child: Some(child), daemon, .. }) = event.typed()
                && let Some(child) = trace.task_of(event, child)
            {
                let row = &mut rows[child.index()];
                if row.spawn.get().is_none() {
                    (row.spawn, row.parent) = (Some(event.id()).into(), event.task().into());
                }
                if daemon == Some(true) {
                    mark_daemon(child);
                }
            }
        }
        for event in trace.events_with_field(&[Kind::TaskBegin], "daemon") {
            if let (Some(task), Some(TaskBegin { daemon: Some(true), .. })) = (event.task(), event.typed()) {
                mark_daemon(task);
            }
        }
        Tasks { rows, daemons, expanded: OnceLock::new() }
    }

    #[inline]
    pub(super) fn get(&self, task: TaskId) -> Task {
        let row = &self.rows[task.index()];
        Task {
            line: row.line.get(),
            first: row.first.get(),
            last: row.last.get(),
            peer: row.peer.get(),
            parent: row.parent.get(),
            spawn: row.spawn.get(),
            begin: row.begin.get(),
            end: row.end.get(),
            daemon: self.daemons[task.index() / 64] >> (task.index() % 64) & 1 == 1,
        }
    }

    pub(super) fn expanded(&self) -> &[Task] {
        self.expanded.get_or_init(|| (0..self.rows.len()).map(|task| self.get(TaskId::from_index(task))).collect())
    }
}
