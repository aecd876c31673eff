//! Decides which bugs of a search get an entry in its report. One defect of a cluster fails many tests in many ways.
//!
//! A bug without an entry keeps its own number and its place in the project's list, because it may be another defect.

use peerscope_detect::detect::registry;
use peerscope_detect::finding::Severity;

use super::bug::Bug;
use super::proof::{Proof, is_vague_in_lab};
use super::{Found, Test};

pub(crate) struct Listing<'s> {
    /// The worst comes first.
    pub(crate) entries: Vec<Bug<'s>>,
    /// The stalls and the unexplained failures of a lab or of nodes. The report has only a line for each of their tests.
    pub(crate) folded: Vec<Bug<'s>>,
}

impl<'s> Listing<'s> {
    /// Arranges the `bugs`, which begin with the worst.
    pub(super) fn of(bugs: Vec<Bug<'s>>) -> Listing<'s> {
        // Of the bugs of a cluster, the first one about which the most is known has an entry in any case.
        let in_cluster = bugs.iter().enumerate().filter(|(_, bug)| is_in_cluster(bug));
        let best = in_cluster.min_by_key(|(_, bug)| proof(bug)).map(|(position, _)| position);

        let mut candidates = Vec::new();
        let mut unproved = Vec::new();
        for (position, bug) in bugs.into_iter().enumerate() {
            let deserves_entry = proof(&bug) == Proof::Proved || !is_in_cluster(&bug) || best == Some(position);
            if deserves_entry { candidates.push(bug) } else { unproved.push(bug) }
        }

        let mut entries = Vec::new();
        for bug in candidates {
            let left_over = join_entry(&mut entries, bug);
            entries.extend(left_over);
        }
        let folded = unproved.into_iter().filter_map(|bug| join_entry(&mut entries, bug)).collect();
        Listing { entries, folded }
    }

    /// Returns the entries, and then the bugs without one.
    pub(crate) fn all(&self) -> Vec<&Bug<'s>> {
        let included = self.entries.iter().flat_map(|entry| &entry.included);
        let distinct = self.entries.iter().chain(included).chain(&self.folded);
        let similar = distinct.clone().flat_map(|bug| &bug.similar);
        distinct.chain(similar).collect()
    }

    /// Numbers the bugs as in the project's list, or else by their position in [`Listing::all`].
    pub(super) fn number(&mut self) {
        let mut position = 0;
        let mut number = |bug: &mut Bug<'_>| {
            position += 1;
            let (_, found) = bug.first();
            bug.number = found.number.unwrap_or(position);
        };
        self.for_each_distinct(&mut number);
        self.for_each_distinct(&mut |bug| bug.similar.iter_mut().for_each(&mut number));
    }

    /// Visits the bugs in the order of [`Listing::all`], without the similar ones.
    fn for_each_distinct(&mut self, visit: &mut impl FnMut(&mut Bug<'s>)) {
        self.entries.iter_mut().for_each(&mut *visit);
        self.entries.iter_mut().flat_map(|entry| &mut entry.included).for_each(&mut *visit);
        self.folded.iter_mut().for_each(visit);
    }
}

/// Returns the most that is known about any failure of `bug`.
fn proof(bug: &Bug<'_>) -> Proof {
    let proofs = bug.failures.iter().map(|(test, found)| Proof::of(&found.run.verdict, test.is_lab));
    proofs.min().unwrap_or(Proof::Unexplained)
}

/// Whether only the tests of a lab or the scenarios of nodes have shown `bug`. Other tests are independent of each other.
fn is_in_cluster(bug: &Bug<'_>) -> bool {
    bug.failures.iter().all(|(test, _)| test.is_lab || test.is_scenario)
}

/// Adds `bug` to the first of the `entries` that includes it. Returns it if there is none.
fn join_entry<'s>(entries: &mut [Bug<'s>], bug: Bug<'s>) -> Option<Bug<'s>> {
    let Some(entry) = entries.iter_mut().find(|entry| includes(entry, &bug)) else { return Some(bug) };
    entry.included.push(bug);
    None
}

/// Whether each run of `bug` has the finding or the cause of `entry` too.
fn includes(entry: &Bug<'_>, bug: &Bug<'_>) -> bool {
    let has_finding_of_entry = |(test, found): &(&Test, &Found)| {
        entry.failures.iter().any(|(_, earlier)| {
            has_finding_of(test, found, earlier) || test.is_lab && is_late_at_same_line(found, earlier)
        })
    };
    bug.failures.iter().all(has_finding_of_entry)
}

/// Whether the run of the failure `found` of `test` has the error that a detector has proved in an `earlier` one.
fn has_finding_of(test: &Test, found: &Found, earlier: &Found) -> bool {
    let earlier = &earlier.run.verdict;
    let (detector, line) = earlier.finding();
    // A lost write is a cause of its own, whichever rule it breaks.
    let has_lost_write = found.run.verdict.lost_write().is_some() || earlier.lost_write().is_some();
    // Without a line, two findings of a detector need not be one bug, unless all tests run the same solution.
    let is_comparable = line.is_some() || test.is_lab;
    let is_independent = is_bug_of_its_own(detector) || is_bug_of_its_own(found.run.verdict.finding().0);
    if !earlier.is_proved() || has_lost_write || !is_comparable || is_independent {
        return false;
    }
    let mut findings = found.results.outcome.reports.iter().flat_map(|report| &report.findings);
    findings.any(|it| it.severity == Severity::Error && Some(it.detector) == detector && it.src() == line)
}

/// Whether experiments have shown for both failures that a task is late at one line. All tests of a lab run that line.
fn is_late_at_same_line(one: &Found, other: &Found) -> bool {
    let [one, other] = [one, other].map(|found| found.run.verdict.deciding.as_ref().filter(|it| !is_vague_in_lab(it)));
    one.zip(other).is_some_and(|(one, other)| one.src.is_some() && one.src == other.src)
}

/// Whether this `detector` reports data races or one of the project's own rules. Those do not follow from other findings.
fn is_bug_of_its_own(detector: Option<&str>) -> bool {
    detector.is_some_and(|name| name == registry::DATA_RACE || registry::find(name).is_none())
}
