//! Rewrites the records of a hang, so that they show the `.await` at which each task of an executor other than tokio
//! is suspended.

use std::collections::BTreeSet;

use super::Log;
use crate::rust::cargo::protocol::{Awaited, Hang, Kind, Record};
use crate::rust::cargo::symbols::Symbols;

/// Moves the wait of each thread in `block_on` to the line at which its future is suspended. If nothing can run, also
/// adds a task for each other such line.
pub(super) fn apply(log: &mut Log, symbols: &Symbols) {
    let Some((hang, _)) = log.hang() else { return };
    let is_in_executor = |record: &Record| symbols.callee(record.origin).is_some_and(|it| it.ends_with("block_on"));
    let mut awaits = Vec::from_iter(log.records.extract_if(.., |record| record.kind == Kind::Await));
    // The scheduler lists them by address.
    awaits.sort_by_key(|task| task.values[0]);
    let mut lines = BTreeSet::new();
    // A thread that never ran has only the record of its creation.
    let mut unused_thread = 1 + log
        .records
        .iter()
        .map(|it| if it.kind == Kind::Spawn { it.values[0] as u32 } else { 0 })
        .max()
        .unwrap_or(0);
    for task in awaits.into_iter().filter(|task| !is_in_executor(task)) {
        let [since, is_first, has_returned] = task.values;
        let latest = log.records.iter_mut().rev().filter(|record| record.thread == task.thread);
        let waits = latest.take_while(|it| matches!(it.kind, Kind::Stop | Kind::Block) && is_in_executor(it));
        let waits = Vec::from_iter(waits);
        if is_first == 1 && !waits.is_empty() {
            waits.into_iter().for_each(|wait| wait.origin = task.origin);
        } else if hang == Hang::Blocked && has_returned == 1 && lines.insert(task.origin.caller) {
            let record = |kind, values| Record { stamp: since, kind, thread: unused_thread, task: 0, values, ..task };
            let name = record(Kind::Name, [u64::from_le_bytes(*b"async\0\0\0"), 0, 0]);
            let (wait, stop) = (record(Kind::Block, [Awaited::Futex as u64, 0, u64::MAX]), log.records.len() - 1);
            log.records.splice(stop..stop, [name, record(Kind::Begin, [0; 3]), wait]);
            unused_thread += 1;
        }
    }
}
