//! Decides which locks share a lane. A function that creates a mutex in every call would otherwise get a lane for each.

use std::collections::BTreeMap;

use peerscope_trace::model::{EventId, LockId};

use super::{Material, NEVER, group};
use crate::data::words::names;

/// How many lanes are tried for an instance, the newest ones.
const MAX_TRIED: usize = 4;

/// Returns the group and the locks of each lane. The `used` locks share one if they have the same owner, name and place
/// of creation, and are never held or waited for at the same time. The locks of a deadlock therefore stay apart.
pub(super) fn rows(material: &Material<'_, '_>, used: &[LockId]) -> Vec<(usize, Vec<LockId>)> {
    let trace = material.trace;
    let mut namesakes: BTreeMap<_, Vec<LockId>> = BTreeMap::new();
    for lock in used {
        let made_at = material.made(*lock).and_then(|event| trace.event(event).src());
        let key = (group(material.owners.lock(*lock)), names::object("lock", trace, *lock), made_at);
        namesakes.entry(key).or_default().push(*lock);
    }
    let mut rows = Vec::new();
    for ((group, ..), locks) in namesakes {
        let packed = if locks.len() == 1 { vec![locks] } else { pack(material, &locks) };
        rows.extend(packed.into_iter().map(|row| (group, row)));
    }
    rows.sort_unstable_by_key(|(_, row)| row[0]);
    rows
}

fn pack(material: &Material<'_, '_>, locks: &[LockId]) -> Vec<Vec<LockId>> {
    // Each lane's locks, and the end of each period in which one is in use, by its start.
    let mut rows: Vec<(Vec<LockId>, BTreeMap<EventId, EventId>)> = Vec::new();
    for lock in locks {
        let periods = in_use(material, *lock);
        let is_free = |busy: &BTreeMap<EventId, EventId>| {
            periods.iter().all(|(begin, end)| busy.range(..=*end).next_back().is_none_or(|(_, until)| until < begin))
        };
        let newest = rows.len().saturating_sub(MAX_TRIED);
        match rows[newest..].iter_mut().find(|(_, busy)| is_free(busy)) {
            Some((row, busy)) => {
                row.push(*lock);
                busy.extend(periods);
            }
            None => rows.push((vec![*lock], BTreeMap::from_iter(periods))),
        }
    }
    rows.into_iter().map(|(row, _)| row).collect()
}

/// The periods in which `lock` is held or waited for, in order and without overlap.
fn in_use(material: &Material<'_, '_>, lock: LockId) -> Vec<(EventId, EventId)> {
    let holds = material.holds_of_lock(lock).map(|(hold, _)| (hold.acquire, hold.release));
    let waits = material.waits_for_lock(lock).map(|wait| (wait.begin, wait.end));
    let mut periods = Vec::from_iter(holds.chain(waits).map(|(begin, end)| (begin, end.unwrap_or(NEVER))));
    periods.sort();
    periods.dedup_by(|later, earlier| {
        let overlaps = later.0 <= earlier.1;
        if overlaps {
            earlier.1 = earlier.1.max(later.1);
        }
        overlaps
    });
    periods
}
