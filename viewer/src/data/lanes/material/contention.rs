//! Determines which lock holds were contended, meaning that a task waited for the lock while it was held. The timeline
//! draws those holds differently.

use peerscope_detect::facts::{Hold, Wait};
use peerscope_trace::model::{EventId, Grouped, Trace};

use super::{Known, NEVER};

/// Returns, for each hold, whether a task waited for the lock during the part of the hold that is `known`. Holds and
/// waits are passed with their indexes grouped by lock.
pub(super) fn contended(
    trace: &Trace,
    known: &Known,
    (holds, by_lock): (&[Hold], &Grouped<u32>),
    (waits, waits_by_lock): (&[Wait], &Grouped<u32>),
) -> Vec<bool> {
    let mut contended = vec![false; holds.len()];
    let (mut begins, mut ends) = (Vec::new(), Vec::new());
    for lock in 0..waits_by_lock.len() {
        let places = waits_by_lock.of(lock);
        if places.is_empty() {
            continue;
        }
        begins.clear();
        ends.clear();
        for place in places {
            let wait = known.wait(trace, waits[*place as usize]);
            begins.push(wait.begin);
            ends.push(wait.lost.or(wait.end).unwrap_or(NEVER));
        }
        begins.sort_unstable();
        ends.sort_unstable();
        for place in by_lock.of(lock) {
            let hold = known.hold(trace, holds[*place as usize]);
            contended[*place as usize] = is_contended(&hold, &begins, &ends);
        }
    }
    contended
}

/// Whether a wait is active right after the acquire, or begins before the hold ends. The holder's own wait ends at the
/// acquire, so it does not count.
fn is_contended(hold: &Hold, begins: &[EventId], ends: &[EventId]) -> bool {
    let end = hold.lost.or(hold.release).unwrap_or(NEVER);
    let begun = begins.partition_point(|begin| *begin <= hold.acquire);
    let ended = ends.partition_point(|end| *end <= hold.acquire);
    begun > ended || begins.get(begun).is_some_and(|begin| *begin < end)
}
