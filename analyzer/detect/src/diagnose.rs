//! Root cause analysis: explains a failed test with the findings (possible bugs) that the detectors reported.
//!
//! A real run has several bugs, and most of them do not cause the failure. The analysis therefore starts at each
//! failure and works backwards:
//! - [`crate::course`] classifies the failure by its message.
//! - `stall` and `hang` find what the test was waiting for.
//! - `links` connects findings to each other as cause and effect.
//! - `path` decides which findings concern the log entry, term, task or lock that failed.
//! - `proof` decides whether the failure depends on one of them. Only then is that a cause.
//! - If it has no cause, `request` follows the call that failed, and `steps` lists the events to show.
//!
//! Finally, findings of one detector with the same peers, source lines and causes are merged into one with a count.

mod explain;
mod extent;
mod failure;
mod hang;
mod links;
mod nodes;
mod noise;
mod path;
mod proof;
pub mod request;
mod scenario;
mod stall;
mod steps;

use std::borrow::Cow;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{ClusterId, EventId, PeerId, TestId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use self::extent::Extents;
use crate::facts::Facts;
use crate::finding::{Finding, OVERDUE_WAIT, Object, Severity, TASK_PANICKED, TEST_FAILED};

/// Returns the family of a detector, such as `raft/election`.
type Family = fn(&str) -> &'static str;

/// A finding of a detector, before numbering.
#[derive(Clone, Debug)]
pub struct Raised {
    /// The detector's name.
    pub detector: &'static str,
    /// The finding that the detector reported.
    pub finding: Finding,
}

/// A group of equivalent findings, with links to the groups that caused it.
#[derive(Clone, Debug)]
pub struct Linked {
    /// An id such as `detector/1`: the detector's name and the group's number among that detector's groups.
    pub id: String,
    /// The detector's name.
    pub detector: &'static str,
    /// The finding that represents the group: the first that led to a failed test, or else the first.
    pub finding: Finding,
    /// The number of occurrences in the group.
    pub count: usize,
    /// The indexes of this group's causes in the list of groups. Causes always come earlier in the list.
    pub caused_by: Vec<usize>,
}

/// Links the detectors' findings to their causes, merges equivalent ones and puts the failed tests first.
pub(crate) fn link(facts: &Facts<'_>, mut raised: Vec<Raised>, family: Family) -> Vec<Linked> {
    noise::remove(facts, &mut raised, family);
    nodes::complete(facts, &mut raised);
    hang::blame_workers(facts, &mut raised);
    hang::drop_doubts_about_overdue_waits(&mut raised);
    for Raised { finding, .. } in &mut raised {
        finding.peers.sort();
        finding.peers.dedup();
    }
    // Findings are large: sort by a cached key first, which moves each only once.
    // Overdue waits have no links to other findings, and keep the order in which their detector has ranked them.
    raised.sort_by_cached_key(|raised| (raised.detector != OVERDUE_WAIT).then_some(raised.finding.key_event));
    for tied in raised.chunk_by_mut(|one, other| one.finding.key_event == other.finding.key_event) {
        tied.sort_by(|one, other| key(one).cmp(&key(other)));
    }
    let extents = Extents::new(facts, raised.len());
    let mut causes = links::causes(facts, &extents, &raised);
    let guesses = explain::failed_tests(facts, &extents, &mut raised, &mut causes, family);
    let failed = (0..raised.len()).filter(|place| raised[*place].detector == TEST_FAILED);
    let on_path = links::ancestors(&causes, failed.chain(guesses.iter().map(|(_, guess)| *guess)));
    let order = order(&causes, 0..causes.len());
    let (mut linked, group_of) = group(facts.trace(), raised, &causes, &order, &on_path);
    scenario::unlink_warnings(facts.trace(), &mut linked);
    scenario::advise(&mut linked);
    scenario::name_callers(facts.trace(), &mut linked);
    let guesses = guesses.into_iter().map(|(failure, guess)| (group_of[failure], group_of[guess]));
    failures_first(facts.trace(), linked, guesses)
}

/// Moves each failed or hung test, after its causes, ahead of the other findings.
///
/// The errors that only fit a failure, given as `(failure, error)`, precede it too. The first error of a run identifies
/// its failure in a search, and says more than the tester's message does.
fn failures_first(trace: &Trace, linked: Vec<Linked>, guesses: impl Iterator<Item = (usize, usize)>) -> Vec<Linked> {
    let tests = trace.events_of(&[Kind::TestBegin]).filter_map(|begin| begin.task());
    let tests: FxHashSet<_> = tests.map(Object::Task).collect();
    let is_failure = |Linked { detector, finding, .. }: &Linked| {
        *detector == TEST_FAILED
            || finding.severity() == Severity::Error && finding.affects.iter().any(|it| tests.contains(it))
    };
    let mut failures = scenario::violations(trace, &linked);
    failures.extend((0..linked.len()).filter(|place| is_failure(&linked[*place])));
    if failures.is_empty() {
        return linked;
    }
    let mut causes: Vec<_> = linked.iter().map(|it| it.caused_by.clone()).collect();
    for (failure, guess) in guesses {
        if !links::ancestors(&causes, [guess]).contains(&failure) {
            causes[failure].push(guess);
        }
    }
    let mut new_places = vec![0; linked.len()];
    for (new, old) in order(&causes, failures.into_iter().chain(0..linked.len())).into_iter().enumerate() {
        new_places[old] = new;
    }
    let mut linked: Vec<_> = new_places.iter().copied().zip(linked).collect();
    linked.sort_by_cached_key(|(place, _)| *place);
    linked.iter_mut().flat_map(|(_, it)| &mut it.caused_by).for_each(|cause| *cause = new_places[*cause]);
    linked.into_iter().map(|(_, it)| it).collect()
}

fn key(raised: &Raised) -> (EventId, &'static str, &str) {
    (raised.finding.key_event, raised.detector, &raised.finding.title)
}

/// Sorts the findings topologically, causes first, by a depth-first search from each of `starts` in turn.
fn order(causes: &[Vec<usize>], starts: impl Iterator<Item = usize>) -> Vec<usize> {
    let mut order = Vec::with_capacity(causes.len());
    let mut done = vec![false; causes.len()];
    for start in starts {
        // Each stack entry is the index of a finding and the number of its causes that have been visited.
        let mut open = vec![(start, 0)];
        while let Some((place, looked_at)) = open.last_mut() {
            let place = *place;
            if done[place] {
                open.pop();
                continue;
            }
            match causes[place].get(*looked_at) {
                Some(&cause) => {
                    *looked_at += 1;
                    open.push((cause, 0));
                }
                None => {
                    open.pop();
                    done[place] = true;
                    order.push(place);
                }
            }
        }
    }
    order
}

/// The key by which findings are merged into one group.
#[derive(PartialEq, Eq, Hash)]
struct Group<'t> {
    detector: &'static str,
    test: Option<TestId>,
    cluster: Option<ClusterId>,
    peers: Vec<PeerId>,
    signature: Vec<Cow<'t, str>>,
    caused_by: Vec<usize>,
}

/// Returns the groups, and the index of each finding's group.
fn group(
    trace: &Trace,
    raised: Vec<Raised>,
    causes: &[Vec<usize>],
    order: &[usize],
    on_path: &FxHashSet<usize>,
) -> (Vec<Linked>, Vec<usize>) {
    let mut raised: Vec<Option<Raised>> = raised.into_iter().map(Some).collect();
    let mut group_of = vec![0; raised.len()];
    let mut groups: FxHashMap<Group<'_>, usize> = FxHashMap::default();
    let mut numbers: FxHashMap<&'static str, usize> = FxHashMap::default();
    let mut linked: Vec<Linked> = Vec::new();
    let mut shown_on_path = FxHashSet::default();
    for &place in order {
        let Some(Raised { detector, finding }) = raised[place].take() else { continue };
        let mut caused_by: Vec<usize> = causes[place].iter().map(|&cause| group_of[cause]).collect();
        // The causes of a failed test are already ranked, best first, so keep their order.
        if detector != TEST_FAILED {
            caused_by.sort();
        }
        let mut seen = FxHashSet::default();
        caused_by.retain(|cause| seen.insert(*cause));
        let key_event = trace.event(finding.key_event);
        let group = Group {
            detector,
            test: key_event.test(),
            cluster: key_event.cluster(),
            peers: finding.peers.clone(),
            signature: signature(trace, &finding),
            caused_by: caused_by.clone(),
        };
        let fresh = linked.len();
        let at = *groups.entry(group).or_insert(fresh);
        group_of[place] = at;
        if at < fresh {
            linked[at].count += finding.count;
            if on_path.contains(&place) && shown_on_path.insert(at) {
                linked[at].finding = finding;
            }
            continue;
        }
        shown_on_path.extend(on_path.contains(&place).then_some(at));
        let number = numbers.entry(detector).and_modify(|number| *number += 1).or_insert(1);
        let (id, count) = (format!("{detector}/{number}"), finding.count);
        linked.push(Linked { id, detector, finding, count, caused_by });
    }
    (linked, group_of)
}

/// Returns what two findings of a detector must share to be merged: their class and the source lines of their
/// witnesses. If a line is unknown, the title is added. It names the objects involved, and so keeps different bugs
/// apart.
fn signature<'t>(trace: &'t Trace, finding: &Finding) -> Vec<Cow<'t, str>> {
    let mut lines = vec![finding.class.name().into()];
    let mut known = true;
    for witness in &finding.witnesses {
        match trace.event(witness.event).src() {
            Some(src) => lines.push(src.into()),
            None => known = false,
        }
    }
    if !known || finding.witnesses.is_empty() {
        lines.push(finding.title.clone().into());
    }
    lines
}

#[cfg(test)]
mod tests {
    use peerscope_trace::model::{RpcId, TaskId};

    use super::*;
    use crate::finding::{Class, Nature};
    use crate::testing::trace_from_jsonl;

    const TRACE: &str = r#"
        {"ts":1,"task":1,"kind":"log","msg":"a","src":"a.rs:1"}
        {"ts":2,"task":1,"kind":"log","msg":"b","src":"a.rs:2"}
        {"ts":3,"task":1,"kind":"log","msg":"c","src":"a.rs:1"}
    "#;

    fn raised(detector: &'static str, key_event: u32, affects: &[u32], affected_by: &[u32]) -> Raised {
        let mut finding = Finding::new(Class::Happened, Nature::Violation, EventId(key_event), detector, "fix");
        finding.witness(EventId(key_event), "seen");
        finding.affects = affects.iter().map(|rpc| Object::Rpc(RpcId(*rpc))).collect();
        finding.affected_by = affected_by.iter().map(|task| (Object::Rpc(RpcId(*task)), EventId(key_event))).collect();
        Raised { detector, finding }
    }

    fn linked(raised: Vec<Raised>) -> Vec<(String, usize, Vec<String>)> {
        let trace = trace_from_jsonl(TRACE);
        let linked = link(&Facts::new(&trace, &[]), raised, |_| "");
        let name = |place: &usize| linked[*place].id.clone();
        linked.iter().map(|one| (one.id.clone(), one.count, one.caused_by.iter().map(name).collect())).collect()
    }

    fn row(id: &str, count: usize, causes: &[&str]) -> (String, usize, Vec<String>) {
        (id.into(), count, causes.iter().map(|&cause| cause.into()).collect())
    }

    #[test]
    fn a_cause_precedes_its_effect() {
        let found =
            linked(vec![raised("late", 1, &[], &[7]), raised("early", 0, &[7], &[]), raised("after", 2, &[7], &[])]);
        assert_eq!(found, [row("early/1", 1, &[]), row("late/1", 1, &["early/1"]), row("after/1", 1, &[])]);
    }

    #[test]
    fn a_stuck_task_also_causes_earlier_findings() {
        let (mut before, mut stuck) = (raised("before", 0, &[], &[]), raised("stuck", 2, &[], &[]));
        before.finding.affected_by = vec![(Object::Task(TaskId(1)), EventId(0))];
        stuck.finding.affects = vec![Object::Task(TaskId(1))];
        assert_eq!(linked(vec![before, stuck]), [row("stuck/1", 1, &[]), row("before/1", 1, &["stuck/1"])]);
    }

    #[test]
    fn a_recurring_bug_has_a_bounded_number_of_causes() {
        let trace = trace_from_jsonl(TRACE);
        let mut all: Vec<_> = (0..100).map(|_| raised("recurs", 0, &[7], &[])).collect();
        all.extend([raised("once", 1, &[7], &[]), raised("effect", 2, &[], &[7])]);
        let expected: Vec<_> = (0..links::MAX_CAUSES).chain([100]).collect();
        let facts = Facts::new(&trace, &[]);
        assert_eq!(links::causes(&facts, &Extents::new(&facts, all.len()), &all)[101], expected);
    }

    #[test]
    fn findings_of_one_event_never_cause_each_other_in_a_cycle() {
        let found = linked(vec![raised("b", 0, &[1], &[2]), raised("a", 0, &[2], &[1])]);
        assert_eq!(found, [row("a/1", 1, &[]), row("b/1", 1, &["a/1"])]);
    }

    #[test]
    fn the_same_report_with_other_causes_is_another_finding() {
        let found = linked(vec![raised("x", 0, &[], &[]), raised("x", 2, &[], &[])]);
        assert_eq!(found, [row("x/1", 2, &[])], "the same line twice");
        let found = linked(vec![raised("x", 0, &[], &[]), raised("y", 1, &[5], &[]), raised("x", 2, &[], &[5])]);
        assert_eq!(found, [row("x/1", 1, &[]), row("y/1", 1, &[]), row("x/2", 1, &["y/1"])]);
    }
}
