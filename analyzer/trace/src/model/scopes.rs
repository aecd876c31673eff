//! Compact storage for the scopes of a trace. A scope is the context of an event: its file, test, cluster, peer, task
//! and Raft term.
//!
//! There is at least one scope per task, and a run can have very many tasks. Everything but the task is therefore
//! stored once, as a *base scope* that many scopes share.

use std::sync::OnceLock;

use peerscope_format::value::{Id, Term};
use rustc_hash::FxHashMap;

use super::{Dense, LineId, PeerId, Scope, SourceId, Table, TaskId};

/// All scopes of a trace. An event refers to its scope by row.
#[derive(Debug, Default)]
pub(super) struct Scopes {
    /// The distinct scopes without their task and line. For each, the variant without a term is included too.
    pub(super) bases: Vec<Scope>,
    rows: Vec<Row>,
    /// All rows in full, for [`Event::scope`](super::Event::scope), which returns a reference.
    expanded: OnceLock<Vec<Scope>>,
}

#[derive(Clone, Copy, Debug)]
struct Row {
    base: u32,
    task: u32,
    line: u32,
}

/// No task, line or row.
const NONE: u32 = u32::MAX;

impl Scopes {
    pub(super) fn len(&self) -> usize {
        self.rows.len()
    }

    /// The index of the row's base in `bases`.
    #[inline]
    pub(super) fn base_index(&self, row: u32) -> usize {
        self.rows[row as usize].base as usize
    }

    #[inline]
    pub(super) fn base(&self, row: u32) -> &Scope {
        &self.bases[self.base_index(row)]
    }

    #[inline]
    pub(super) fn task(&self, row: u32) -> Option<TaskId> {
        Some(TaskId(self.rows[row as usize].task)).filter(|task| task.0 != NONE)
    }

    #[inline]
    pub(super) fn line(&self, row: u32) -> Option<LineId> {
        Some(LineId(self.rows[row as usize].line)).filter(|line| line.0 != NONE)
    }

    #[inline]
    pub(super) fn get(&self, row: u32) -> Scope {
        Scope { task: self.task(row), line: self.line(row), ..*self.base(row) }
    }

    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = Scope> {
        (0..self.len() as u32).map(|row| self.get(row))
    }

    pub(super) fn expanded(&self) -> &[Scope] {
        self.expanded.get_or_init(|| self.iter().collect())
    }
}

/// Gives each distinct scope a row, and each task a line.
#[derive(Debug, Default)]
pub(super) struct Interner {
    scopes: Scopes,
    /// The bases without a term.
    roots: FxHashMap<Scope, u32>,
    /// By base: the one without its term.
    root_of: Vec<u32>,
    /// The other bases, by root and term.
    terms: FxHashMap<(u32, Term), u32>,
    /// By line: its first rows. Most tasks have no more, which keeps them out of a large hash table.
    first_rows: Vec<[u32; 3]>,
    /// The other rows, by line and base.
    other_rows: FxHashMap<(u32, u32), u32>,
    task_lines: Vec<u32>,
    /// The lines of events without a task, by file, peer and incarnation.
    peer_lines: FxHashMap<(SourceId, PeerId, u64), u32>,
}

impl Interner {
    /// The index of a scope that has no task, line or term.
    pub(super) fn root(&mut self, root: Scope) -> u32 {
        *self.roots.entry(root).or_insert_with(|| {
            let index = self.root_of.len() as u32;
            self.scopes.bases.push(root);
            self.root_of.push(index);
            index
        })
    }

    /// The index of the base that differs from `base` in its term alone.
    #[inline]
    pub(super) fn with_term(&mut self, base: u32, term: Option<Term>) -> u32 {
        let bases = &mut self.scopes.bases;
        if bases[base as usize].term == term {
            return base;
        }
        let root = self.root_of[base as usize];
        let Some(term) = term else { return root };
        *self.terms.entry((root, term)).or_insert_with(|| {
            bases.push(Scope { term: Some(term), ..bases[root as usize] });
            self.root_of.push(root);
            bases.len() as u32 - 1
        })
    }

    /// The row of the scope with this base and task. A new task is added to `tasks`.
    #[inline]
    pub(super) fn row(&mut self, base: u32, task: Option<Id<'_>>, tasks: &mut Table<TaskId, SourceId>) -> u32 {
        let Scope { source, peer, incarnation, .. } = self.scopes.bases[base as usize];
        let task = task.map(|id| tasks.intern(source, id));
        self.task_lines.resize(tasks.len(), NONE);
        let slot = match task {
            Some(task) => Some(&mut self.task_lines[task.index()]),
            None => peer.map(|peer| self.peer_lines.entry((source, peer, incarnation)).or_insert(NONE)),
        };
        let line = slot.map_or(NONE, |line| {
            if *line == NONE {
                *line = self.first_rows.len() as u32;
                self.first_rows.push([NONE; 3]);
            }
            *line
        });
        let rows = &mut self.scopes.rows;
        let mut first = self.first_rows.get_mut(line as usize).into_iter().flatten();
        let row = first.find(|row| rows.get(**row as usize).is_none_or(|row| row.base == base));
        let row = row.unwrap_or_else(|| self.other_rows.entry((line, base)).or_insert(NONE));
        if *row == NONE {
            *row = rows.len() as u32;
            rows.push(Row { base, task: task.map_or(NONE, |task| task.0), line });
        }
        *row
    }

    /// The scopes, and the number of lines.
    pub(super) fn finish(mut self) -> (Scopes, usize) {
        self.scopes.rows.shrink_to_fit();
        (self.scopes, self.first_rows.len())
    }
}
