//! The JSON report of a search. `docs/reference/json-output.md` describes it.

use serde_json::{Value, json};

use crate::bugs;
use crate::judge::test::TestResult;
use crate::report::twin::PASSING;
use crate::results::search::grouping::{self, Bug};
use crate::results::search::{Found, Kept, Standing, Stopped, Summary, Test};
use crate::schedules::SCHEDULE;

pub(super) fn of(summary: &Summary) -> Value {
    let tests = summary.tests.iter().filter(|test| test.result != TestResult::Skipped).map(test);
    let skipped =
        summary.with(TestResult::Skipped).map(|it| json!({ "name": it.id.to_string(), "package": it.id.package }));
    json!({
        "status": summary.exit().status(), "seed": summary.seed,
        "elapsed_ms": summary.elapsed.as_millis() as u64, "interrupted": summary.is_interrupted,
        "tests": Vec::from_iter(tests), "skipped": Vec::from_iter(skipped),
        "not_checked": Vec::from_iter(summary.gaps.texts()), "gaps": gaps(summary),
        "errors": summary.errors, "stopped": Vec::from_iter(summary.stopped.iter().map(stopped)),
        "causes": Vec::from_iter(grouping::of(summary).iter().map(cause)),
        "not_recurred": Vec::from_iter(summary.missed.iter().map(missed)),
        "gone": Vec::from_iter(summary.gone.iter().map(|(file, _)| file)), "not_searched": summary.unconcerned,
        "source_root": summary.source_root.as_ref().map(|root| root.to_string_lossy()),
    })
}

fn gaps(summary: &Summary) -> Vec<Value> {
    let account = crate::results::search::account::of(summary);
    account.gaps().into_iter().map(|(weight, text)| json!({ "weight": weight.name(), "text": text })).collect()
}

fn stopped(runs: &Stopped) -> Value {
    json!({
        "name": runs.id.name, "package": runs.id.package, "runs": runs.runs,
        "longest_ms": runs.longest.took.as_millis() as u64, "folder": runs.longest.folder.to_string_lossy(),
        "values": runs.story.as_ref().and_then(|it| it.story()),
    })
}

fn missed(bug: &bugs::Bug) -> Value {
    json!({ "number": bug.number, "cause": bug.cause, "group": bug.group, "runs_since": bug.runs_since })
}

fn cause(bug: &Bug<'_>) -> Value {
    let (test, found) = bug.first();
    json!({
        "number": bug.number, "group": bug.group(),
        "headline": crate::results::search::headline::headline(test, &found.run), "folder": found.run.folder.to_string_lossy(),
        "tests": Vec::from_iter(bug.tests().iter().map(|it| json!({ "name": it.id.to_string(), "package": it.id.package }))),
    })
}

fn test(test: &Test) -> Value {
    let (counting, undecided): (Vec<_>, Vec<_>) = test.failures.iter().partition(|_| test.result.is_failure());
    let warnings =
        test.warnings.iter().map(|it| json!({ "detector": it.detector, "src": it.src(), "title": it.title }));
    json!({
        "name": test.id.to_string(), "package": test.id.package, "result": test.result.name(),
        "runs": test.runs, "batched": test.batched, "scenario": test.is_scenario, "earlier_runs": test.earlier_runs,
        "failed": test.failed, "set_aside": test.set_aside, "has_choices": test.has_choices,
        "plain_runs": test.plain_runs.0, "plain_failed": test.plain_runs.1, "real_time": test.real_time, "shortfall": test.shortfall,
        "not_implemented": test.stub, "without_faults": test.is_lab.then_some(test.sightings.unfaulted),
        "cause": test.failures.iter().find_map(|found| found.run.verdict.deciding.as_ref()),
        "failures": Vec::from_iter(counting.into_iter().map(counted)),
        "not_counted": Vec::from_iter(test.excused.iter().map(failure).chain(undecided.into_iter().map(counted))),
        "warnings": Vec::from_iter(warnings),
    })
}

fn counted(found: &Found) -> Value {
    let mut all = failure(&found.run);
    all["saved"] = found.saved.to_text().into();
    all["assertions_passed"] = found.results.assertions_passed().into();
    all["values"] = json!(found.results.story());
    all["known"] = match found.standing {
        Standing::New => Value::Null,
        Standing::Old(_) => "old".into(),
        Standing::Accepted(_) => "accepted".into(),
    };
    all
}

fn failure(Kept { verdict, folder, may_be_misread, .. }: &Kept) -> Value {
    let (cause, title) = verdict.failure.as_ref().map(|(cause, title)| (cause, title)).unzip();
    let (detector, src) =
        cause.or(verdict.provocation.excused_cause.as_ref()).map(|it| it.finding()).unwrap_or_default();
    let [schedule, twin] = [folder.join(SCHEDULE), folder.join(PASSING).join(SCHEDULE)]
        .map(|file| file.is_file().then(|| file.to_string_lossy().into_owned()));
    json!({
        "may_be_misread": may_be_misread,
        "detector": detector, "src": src, "title": title.or(verdict.provocation.excused.as_ref()),
        "delays": verdict.provocation.delays, "replay": verdict.replay, "folder": folder.to_string_lossy(),
        "schedule": schedule, "passing_schedule": twin, "story": verdict.provocation.story, "cause": verdict.deciding,
        "experiment": verdict.support,
    })
}
