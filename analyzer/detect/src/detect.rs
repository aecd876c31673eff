//! Runs the detectors on a trace and collects their results. Each detector checks for one kind of concurrency bug.
//!
//! A detector is a pure function of its thresholds and of the facts derived from the trace, such as the wait-for graph.
//! It returns findings and coverage gaps, which say what it could not check. It is *clean* if it returns neither. Root
//! cause analysis then determines which findings cause which.

pub mod chains;
pub mod custom;
pub mod detector;
pub mod detectors;
pub mod gaps;
mod go_wording;
pub mod linker;
mod lock_helpers;
pub mod overdue;
pub mod registry;
mod shared_advice;
pub mod stacks;
pub mod suppress;
#[cfg(test)]
mod tests;

use peerscope_trace::parallel;

use self::detector::{Detector, Need, Thresholds};
use self::gaps::{ambiguous, damaged, filtered, guessed, inferred, unpaired, unscoped};
use self::linker::{Linked, Raised};
use self::registry::DETECTORS;
use self::suppress::Allowed;
use crate::facts::Facts;
use crate::finding::Gap;

/// The combined result of all detectors on one trace.
#[derive(Clone, Debug, Default)]
pub struct Verdict {
    /// The findings. A cause comes before its consequences.
    pub findings: Vec<Linked>,
    /// The coverage gaps, each with the name of the detector that lacked the data.
    pub gaps: Vec<(&'static str, Gap)>,
    /// The detectors with no finding and no coverage gap.
    pub clean: Vec<&'static str>,
    /// The detectors that are not applicable to this trace, each with what the trace lacks. They count neither as clean
    /// nor as having a gap.
    pub idle: Vec<(&'static str, &'static str)>,
    /// The detectors that saw a problem which another detector reports. They do not count as clean.
    pub reported_elsewhere: Vec<&'static str>,
    /// The number of findings that the traced program suppressed.
    pub suppressed: usize,
}

/// Runs the detectors that `selected` accepts, and links their findings by cause. The facts that they need are computed
/// first.
pub fn run(facts: &Facts<'_>, thresholds: &Thresholds, selected: impl Fn(&Detector) -> bool) -> Verdict {
    // The run is never stopped, so the result is always `Some`.
    run_unless(facts, thresholds, selected, &|| false).unwrap_or_default()
}

/// Like [`run`], but returns `None` if `is_stopped` becomes true first. It is polled before each fact and each
/// detector.
pub fn run_unless(
    facts: &Facts<'_>,
    thresholds: &Thresholds,
    selected: impl Fn(&Detector) -> bool,
    is_stopped: &(dyn Fn() -> bool + Sync),
) -> Option<Verdict> {
    let detectors: Vec<_> = DETECTORS.iter().filter(|detector| selected(detector)).collect();
    prepare(facts, &detectors, is_stopped)?;
    let outcomes = side_by_side(&detectors, is_stopped, |detector| (detector.run)(facts, thresholds))?;
    let custom = side_by_side(thresholds.custom(), is_stopped, |detector| (detector.name(), detector.run(facts)))?;
    let built_in = detectors.into_iter().zip(outcomes).map(|(detector, mut outcome)| {
        outcome.gaps.extend(filtered::gaps(facts, detector.judges_by));
        ambiguous::apply(facts, detector, &mut outcome);
        damaged::apply(facts, detector, &mut outcome);
        unpaired::apply(facts, detector, &mut outcome);
        unscoped::apply(facts, detector, &mut outcome);
        inferred::apply(facts.trace(), detector.name, &mut outcome);
        go_wording::apply(facts.trace(), &mut outcome);
        lock_helpers::apply(facts, &mut outcome);
        (detector.name, outcome)
    });
    let mut verdict = Verdict::default();
    let mut raised = Vec::new();
    let allowed = Allowed::of(facts.trace());
    for (name, mut outcome) in custom.into_iter().chain(built_in) {
        guessed::apply(facts, name, &mut outcome);
        if outcome.findings.is_empty() && outcome.gaps.is_empty() {
            match registry::find(name).and_then(|detector| (detector.idle)(facts)) {
                _ if outcome.reported_elsewhere => verdict.reported_elsewhere.push(name),
                Some(missing) => verdict.idle.push((name, missing)),
                None => verdict.clean.push(name),
            }
        }
        let found = outcome.findings.len();
        outcome.findings.retain(|finding| !allowed.silences(facts.trace(), name, finding));
        verdict.suppressed += found - outcome.findings.len();
        raised.extend(outcome.findings.into_iter().map(|finding| Raised { detector: name, finding }));
        verdict.gaps.extend(outcome.gaps.into_iter().map(|gap| (name, gap)));
    }
    verdict.findings = linker::link(facts, raised);
    Some(verdict)
}

/// Computes the facts that the detectors need, in parallel. A fact that depends on another blocks until that is ready.
/// Returns `None` if it was stopped.
fn prepare(facts: &Facts<'_>, detectors: &[&Detector], is_stopped: &(dyn Fn() -> bool + Sync)) -> Option<()> {
    let mut needs: Vec<Need> = detectors.iter().flat_map(|detector| detector.needs).copied().collect();
    needs.sort();
    needs.dedup();
    let compute = |need: Need| match need {
        Need::Order => drop(facts.order()),
        Need::Logs => drop(facts.logs()),
        Need::Advances => drop(facts.steps()),
        Need::Ballots => drop(facts.ballots()),
        Need::Configs => drop(facts.configs()),
        Need::Holds => drop(facts.holds()),
        Need::Waits => drop(facts.waits()),
        Need::WaitGraph => drop(facts.wait_graph()),
        Need::Roles => drop(facts.roles()),
        Need::Rpcs => drop(facts.rpcs()),
    };
    // `None` is the service, for which the public `Need` has no variant. It is slow, and needs only the RPCs.
    let mut jobs: Vec<_> = needs.iter().copied().map(Some).collect();
    if detectors.iter().any(|detector| detector.matches("service")) {
        jobs.insert(needs.partition_point(|need| *need <= Need::Rpcs), None);
    }
    side_by_side(&jobs, is_stopped, |job| job.map_or_else(|| _ = facts.service(), compute)).map(drop)
}

/// Applies `work` to all `items` with one thread per core, and returns the results in the order of the items. Once
/// `is_stopped` is true, no further item is started, and the result is `None` if any was skipped.
fn side_by_side<T: Sync, R: Send>(
    items: &[T],
    is_stopped: &(dyn Fn() -> bool + Sync),
    work: impl Fn(&T) -> R + Sync,
) -> Option<Vec<R>> {
    let parts = parallel::drain(items, |queue| {
        queue.take_while(|_| !is_stopped()).map(|(place, item)| (place, work(item))).collect::<Vec<_>>()
    });
    let mut done: Vec<_> = parts.into_iter().flatten().collect();
    done.sort_by_key(|(place, _)| *place);
    (done.len() == items.len()).then(|| done.into_iter().map(|(_, result)| result).collect())
}
