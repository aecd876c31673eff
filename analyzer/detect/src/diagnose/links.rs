//! Links the findings (reported bugs) of a run to each other as cause and effect.
//!
//! Each finding lists the objects that it affects and those that it is affected by, such as a task, a held lock or a
//! Raft log. Finding A causes finding B if A affects an object that B is affected by.
//!
//! For lasting damage, such as a stuck task, the shared object is enough. Otherwise A must also happen before B. A
//! cluster's log and a peer's commit and apply indexes exist for the whole run, so nearly all Raft findings share them.
//! For those objects, A and B must also concern the same log entries or term.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::EventId;
use rustc_hash::{FxHashMap, FxHashSet};

use super::Raised;
use super::extent::Extents;
use crate::facts::Facts;
use crate::finding::{Finding, Object, Severity};

/// How many findings of one detector count as causes through one object.
///
/// Without a limit, a recurring bug would link every pair of occurrences, which takes quadratic time. With a much lower
/// one, the occurrence that concerns the same entries could be missed. The exact value is a judgement.
pub(super) const MAX_CAUSES: usize = 16;

/// Returns the indexes of each finding's causes. The links form no cycle. `raised` must be sorted by key event.
pub(super) fn causes(facts: &Facts<'_>, extents: &Extents<'_, '_>, raised: &[Raised]) -> Vec<Vec<usize>> {
    let mut actors: FxHashMap<Object, Vec<(&str, Vec<usize>)>> = FxHashMap::default();
    for (place, Raised { detector, finding }) in raised.iter().enumerate() {
        for object in &finding.affects {
            let by_detector = actors.entry(*object).or_default();
            match by_detector.iter_mut().find(|(name, _)| name == detector) {
                Some((_, places)) => places.push(place),
                None => by_detector.push((detector, vec![place])),
            }
        }
    }
    let mut causes = vec![Vec::new(); raised.len()];
    let mut backward = Vec::new();
    for (place, effect) in raised.iter().enumerate() {
        let mut elections = Vec::new();
        for &(object, at) in &effect.finding.affected_by {
            let is_broad = matches!(object, Object::History(_) | Object::Progress(_));
            for (_, places) in actors.get(&object).into_iter().flatten() {
                // If a bug recurs, its latest occurrences are the most likely to concern the same entries.
                let end = if is_broad { places.partition_point(|it| raised[*it].finding.key_event <= at) } else { 0 };
                for &actor in places[end.saturating_sub(MAX_CAUSES)..].iter().take(MAX_CAUSES) {
                    let is_cause = actor != place
                        && !is_finished_sleep(facts, object, raised[actor].finding.key_event, &effect.finding)
                        && (!is_broad || share_entries(facts, extents, raised, object, actor, place))
                        && comes_first(facts, object, raised[actor].finding.key_event, at);
                    let is_vote = matches!(object, Object::Election(..) | Object::Term(..) | Object::Ballot(..));
                    if is_cause && (is_vote || is_election(facts, &raised[actor])) {
                        elections.push(actor);
                    }
                    match is_cause {
                        true if actor < place => causes[place].push(actor),
                        true => backward.push((actor, place)),
                        false => {}
                    }
                }
            }
        }
        // If a step wrote the entry wrongly, that is the cause, and flaws in the leader's election are irrelevant.
        let is_write = |cause: &usize| {
            let kind = facts.trace().event(raised[*cause].finding.key_event).kind();
            matches!(kind, Some(Kind::LogAppend | Kind::LogTruncate)) && raised[*cause].finding.affected_by.is_empty()
        };
        if causes[place].iter().any(is_write) {
            causes[place].retain(|cause| !elections.contains(cause));
        }
        causes[place].sort();
        causes[place].dedup();
    }
    // Only an edge from a later event to an earlier one can close a cycle.
    backward.sort();
    backward.dedup();
    for edges in backward.chunk_by(|one, other| one.0 == other.0) {
        let actor = edges[0].0;
        let ancestors = ancestors(&causes, [actor]);
        edges.iter().filter(|(_, place)| !ancestors.contains(place)).for_each(|(_, place)| causes[*place].push(actor));
    }
    causes
}

fn share_entries(
    facts: &Facts<'_>,
    extents: &Extents<'_, '_>,
    raised: &[Raised],
    object: Object,
    actor: usize,
    effect: usize,
) -> bool {
    let (finding, other) = (&raised[actor].finding, &raised[effect].finding);
    let (changed, path) = (extents.of(actor, finding), extents.of(effect, other));
    let event = facts.trace().event(finding.key_event);
    let term = finding.term.or(event.term());
    let shares_term = term.is_none_or(|term| path.terms.is_empty() || path.terms.contains(&term.0));
    match (changed.indexes, path.indexes) {
        (Some((first, last)), Some(_)) if matches!(object, Object::Progress(_)) => {
            // A wrong commit or apply index also affects the adjacent entry, which is then skipped or repeated. A
            // margin of more than one would link unrelated entries.
            path.overlaps((first.saturating_sub(1), last.saturating_add(1)))
        }
        _ if matches!(object, Object::Progress(_)) => {
            event.incarnation() == facts.trace().event(other.key_event).incarnation()
        }
        (Some(indexes), Some(_)) if !is_election(facts, &raised[actor]) => path.overlaps(indexes),
        // A warning may explain a stall of its term, but a wrong entry needs a wrong step.
        _ => {
            shares_term
                && (finding.severity() == Severity::Error
                    || other.affects.is_empty() && is_stall(facts, other.key_event))
        }
    }
}

/// A sleep that has ended may widen the window for a deadlock, but is not what keeps the lock held.
fn is_finished_sleep(facts: &Facts<'_>, object: Object, event: EventId, effect: &Finding) -> bool {
    let Object::Hold(acquire) = object else { return false };
    facts.trace().event(event).kind() == Some(Kind::Sleep)
        && effect.severity() == Severity::Error
        && facts.holds().began_at(acquire).is_some_and(|hold| hold.is_open())
        && facts.waits().began_at(event).is_some_and(|sleep| sleep.end.is_some())
        && facts.trace().event(acquire).task().is_some_and(|task| facts.wait_graph().is_task_in_cycle(task))
}

fn is_election(facts: &Facts<'_>, raised: &Raised) -> bool {
    matches!(facts.trace().event(raised.finding.key_event).kind(), Some(Kind::Vote | Kind::Role))
}

fn is_stall(facts: &Facts<'_>, event: EventId) -> bool {
    facts.trace().event(event).kind() != Some(Kind::Apply)
}

/// Whether a finding at `event` is early enough to have affected the use of `object` at `at`.
fn comes_first(facts: &Facts<'_>, object: Object, event: EventId, at: EventId) -> bool {
    match object {
        _ if object.lasts() => true,
        // A reply may be used in tasks between which the trace shows no order.
        Object::Rpc(_) => !facts.order().before(at, event),
        _ => event == at || facts.precedes(event, at),
    }
}

/// Returns the findings in `of` together with their direct and indirect causes.
pub(super) fn ancestors(causes: &[Vec<usize>], of: impl IntoIterator<Item = usize>) -> FxHashSet<usize> {
    let mut seen = FxHashSet::default();
    let mut open = Vec::from_iter(of);
    while let Some(place) = open.pop() {
        if seen.insert(place) {
            open.extend(&causes[place]);
        }
    }
    seen
}
