//! Shared code for the detectors that check a Raft peer's commit, apply or snapshot index against a bound, such as its
//! previous value. It reports each peer's first violation and counts the rest.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::Kind;

use super::protocol;
use crate::facts::{Advance, Facts, Mark};
use crate::finding::{Finding, Outcome};

/// Whether the service can have received `from` before the entry `to`.
///
/// Two tasks may send on the apply channel with no order between them. A rewritten program records them as they send.
pub(super) fn is_delivered_before(facts: &Facts<'_>, from: Mark, to: Mark) -> bool {
    let trace = facts.trace();
    trace.source(trace.event(to.event).source()).is_rewritten() || facts.precedes(from.event, to.event)
}

/// Reports each peer's first violation, with their count. `violated` returns the bound that an advance violates and
/// whether the two are causally ordered; if they are not, the peer gets a gap instead.
pub(super) fn check(
    facts: &Facts<'_>,
    kinds: &[Kind],
    report: impl Fn(&Facts<'_>, &Advance, Mark) -> Finding,
    violated: impl Fn(&Advance) -> Option<(Mark, bool)>,
) -> Outcome {
    let (mut found, mut unordered) = (BTreeMap::new(), Vec::new());
    for advance in facts.steps().iter() {
        match violated(&advance) {
            Some((bound, true)) => found.entry(advance.peer).or_insert((advance, bound, 0)).2 += 1,
            Some((_, false)) => unordered.push(advance.peer),
            None => {}
        }
    }
    let findings = found.into_iter().map(|(peer, (advance, bound, count))| {
        let term = facts.trace().event(advance.to.event).term();
        Finding { count, term, peers: vec![peer], ..report(facts, &advance, bound) }
    });
    let mut gaps = protocol::gaps(facts, kinds);
    gaps.extend(protocol::unordered(facts, unordered, protocol::INDEXES));
    Outcome::new(findings.collect(), gaps)
}
