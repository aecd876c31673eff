//! The JSON report of a search. `docs/reference/json-output.md` describes it.

use std::path::Path;

use peerscope_detect::detect::detectors::joined_orders::Acquisition;
use peerscope_report::report::FindingNote;
use peerscope_report::report::twin::PASSING;
use serde_json::{Value, json};

use crate::bugs;
use crate::judge::test::TestResult;
use crate::results::search::bug::Bug;
use crate::results::search::grouping;
use crate::results::search::headline::headline;
use crate::results::search::inversions::Inversion;
use crate::results::search::{Found, Kept, Standing, Stopped, Summary, Test, account};
use crate::schedules::SCHEDULE;

/// Returns the report, without the keys that all commands share.
pub(super) fn of(summary: &Summary) -> Value {
    let not_skipped = summary.tests.iter().filter(|test| test.result != TestResult::Skipped);
    let listing = grouping::of(summary);
    json!({
        "status": summary.exit().status(),
        "seed": summary.seed,
        "elapsed_ms": summary.elapsed.as_millis() as u64,
        "interrupted": summary.is_interrupted,
        "tests": Vec::from_iter(not_skipped.map(test)),
        "skipped": Vec::from_iter(summary.with(TestResult::Skipped).map(name_of_test)),
        "not_checked": Vec::from_iter(summary.gaps.texts()),
        "gaps": gaps(summary),
        "errors": summary.errors,
        "stopped": Vec::from_iter(summary.stopped.iter().map(stopped)),
        "causes": Vec::from_iter(listing.entries.iter().map(cause)),
        "folded": Vec::from_iter(listing.folded.iter().map(cause)),
        "lock_order_inversions": Vec::from_iter(summary.inversions.iter().map(inversion)),
        "not_recurred": Vec::from_iter(summary.missed.iter().map(missed)),
        "gone": Vec::from_iter(summary.gone.iter().map(|(file, _)| file)),
        "not_searched": summary.unconcerned,
        "source_root": summary.source_root.as_ref().map(|root| root.to_string_lossy()),
    })
}

fn name_of_test(test: &Test) -> Value {
    json!({ "name": test.id.to_string(), "package": test.id.package })
}

/// Returns all that the search has not checked, each with its weight.
fn gaps(summary: &Summary) -> Vec<Value> {
    let account = account::of(summary);
    account.gaps().into_iter().map(|(weight, text)| json!({ "weight": weight.name(), "text": text })).collect()
}

/// Describes the runs of a test that were cut off.
fn stopped(stopped: &Stopped) -> Value {
    json!({
        "name": stopped.id.name,
        "package": stopped.id.package,
        "runs": stopped.runs,
        "longest_ms": stopped.longest.took.as_millis() as u64,
        "folder": stopped.longest.folder.to_string_lossy(),
        "values": stopped.detailed.as_ref().and_then(|detailed| detailed.provenance()),
    })
}

/// Describes an open bug that the search has not seen again.
fn missed(bug: &bugs::Bug) -> Value {
    json!({ "number": bug.number, "cause": bug.cause, "group": bug.group, "runs_since": bug.runs_since })
}

/// Describes a bug that the search has found, by its clearest failure.
fn cause(bug: &Bug<'_>) -> Value {
    let (test, found) = bug.first();
    json!({
        "number": bug.number,
        "group": bug.group(),
        "headline": headline(test, &found.run),
        "folder": found.run.folder.to_string_lossy(),
        "tests": Vec::from_iter(bug.tests().into_iter().map(name_of_test)),
        "included": Vec::from_iter(bug.included.iter().chain(&bug.similar).map(cause)),
    })
}

/// Describes a test, with its runs and its failures.
fn test(test: &Test) -> Value {
    let mut counted = Vec::new();
    let mut not_counted = Vec::from_iter(test.excused.iter().map(failed_run));
    // The failures of an undecided test, which fails only under Peerscope, do not count.
    if test.result.is_failure() {
        counted.extend(test.failures.iter().map(failure));
    } else {
        not_counted.extend(test.failures.iter().map(failure));
    }
    json!({
        "name": test.id.to_string(),
        "package": test.id.package,
        "result": test.result.name(),
        "runs": test.runs,
        "batched": test.batched,
        "lean": test.lean,
        "scenario": test.is_scenario,
        "earlier_runs": test.earlier.runs,
        "failed": test.failed,
        "set_aside": test.set_aside,
        "has_choices": test.has_choices,
        "plain_runs": test.plain_runs.runs,
        "plain_failed": test.plain_runs.failed,
        "real_time": test.real_time,
        "shortfall": test.shortfall,
        "not_implemented": test.stub,
        "without_faults": test.is_lab.then_some(test.sightings.unfaulted),
        "cause": test.failures.iter().find_map(|found| found.run.verdict.deciding.as_ref()),
        "failures": counted,
        "not_counted": not_counted,
        "warnings": Vec::from_iter(test.warnings.iter().map(warning)),
    })
}

fn warning(finding: &FindingNote) -> Value {
    json!({ "detector": finding.detector, "src": finding.src(), "title": finding.title })
}

/// Describes a lock order inversion across tests.
fn inversion(inversion: &Inversion) -> Value {
    let acquisition = |it: &Acquisition| json!({ "lock": it.lock, "src": it.src });
    let orders = inversion.orders.iter().map(|order| {
        json!({
            "name": order.test.to_string(),
            "package": order.test.package,
            "holds": acquisition(&order.held),
            "acquires": acquisition(&order.wanted),
        })
    });
    json!({
        "detector": Inversion::DETECTOR,
        "title": inversion.title(),
        "counts": inversion.counts,
        "orders": Vec::from_iter(orders),
    })
}

/// Describes a failure: its run, how to save it, and whether it is known.
fn failure(found: &Found) -> Value {
    let mut all = failed_run(&found.run);
    all["saved"] = found.saved.to_text().into();
    all["assertions_passed"] = found.results.assertions_passed().into();
    all["values"] = json!(found.results.provenance());
    all["known"] = match found.standing {
        Standing::New => Value::Null,
        Standing::Old(_) => "old".into(),
        Standing::Accepted(_) => "accepted".into(),
    };
    all
}

/// Describes a failed run, whether its failure counts or not.
fn failed_run(Kept { verdict, folder, may_be_misread, .. }: &Kept) -> Value {
    // A failure that our delays may have caused is excused, and has its cause in another field.
    let cause = verdict.root_cause().or(verdict.provocation.excused_cause.as_ref());
    let (detector, src) = cause.map(|cause| cause.finding()).unwrap_or_default();
    json!({
        "may_be_misread": may_be_misread,
        "detector": detector,
        "src": src,
        "title": verdict.message(),
        "delays": verdict.provocation.delays,
        "replay": verdict.replay,
        "folder": folder.to_string_lossy(),
        "schedule": schedule_in(folder),
        "passing_schedule": schedule_in(&folder.join(PASSING)),
        "outline": verdict.provocation.outline,
        "unexamined": verdict.is_unexamined(),
        "cause": verdict.deciding,
        "experiment": verdict.support,
    })
}

/// Returns the path of the schedule of the run in `folder`, if it has one.
fn schedule_in(folder: &Path) -> Option<String> {
    let file = folder.join(SCHEDULE);
    if file.is_file() { Some(file.to_string_lossy().into_owned()) } else { None }
}
