//! Determines which waits have a timeout. Such a wait ends by itself, so it cannot be part of a deadlock.
//!
//! A wait has a timeout if its event records one, or if a wait of the same kind has timed out at the same source line.

use peerscope_format::vocabulary::{Body, Kind};
use rustc_hash::FxHashSet;

use super::Moment;
use crate::facts::{Facts, Wait, WaitOn};

/// The source lines and event kinds of the waits that have timed out. Open waits that match are assumed to time out
/// too, because some emitters reveal a timeout only when it expires.
///
/// The kind matters. After a wait on a condition variable times out, the task waits for its lock at the same line, and
/// that wait has no timeout.
pub(super) fn limited<'t>(facts: &Facts<'t>, waits: &[Wait]) -> FxHashSet<(&'t str, Kind)> {
    if waits.is_empty() {
        return FxHashSet::default();
    }
    let ends = [Kind::LockAcquire, Kind::SemAcquire, Kind::CondWake, Kind::ChanSent, Kind::ChanReceived];
    let timed_out = facts.trace().events_with_field(&ends, "outcome").filter_map(|event| {
        let (outcome, begin) = match event.body() {
            Body::LockAcquire(body) => (body.outcome, Kind::LockWait),
            Body::SemAcquire(body) => (body.outcome, Kind::SemWait),
            Body::CondWake(body) => (body.outcome, Kind::CondWait),
            Body::ChanSent(body) => (body.outcome, Kind::ChanSend),
            Body::ChanReceived(body) => (body.outcome, Kind::ChanRecv),
            _ => return None,
        };
        (outcome == Some("timeout")).then_some((event.src()?, begin))
    });
    timed_out.collect()
}

impl Moment<'_, '_> {
    /// Whether the wait ends by itself.
    pub(super) fn is_limited(&self, wait: &Wait) -> bool {
        let begin = self.facts.trace().event(wait.begin);
        if wait.on == WaitOn::Poll {
            return false;
        }
        wait.is_for_time()
            || self.records_timeout(wait)
            || begin.src().zip(begin.kind()).is_some_and(|place| self.limited.contains(&place))
    }

    /// Whether the wait's own event records a timeout.
    pub(super) fn records_timeout(&self, wait: &Wait) -> bool {
        let begin = self.facts.trace().event(wait.begin);
        let limit = match begin.body() {
            Body::RpcSend(_) => begin.field("limit"),
            Body::LockWait(body) => body.limit,
            Body::CondWait(body) => body.limit,
            Body::ChanSend(body) => body.limit,
            Body::ChanRecv(body) => body.limit,
            Body::SemWait(body) => body.limit,
            _ => None,
        };
        limit.is_some()
    }
}
