//! The JSON report of one run of a test command.

use std::path::Path;

use serde_json::{Value, json};

use crate::report::Report;
use crate::results::run::{RunResults, Tested};

pub(super) fn of_tested(tested: &Tested) -> Value {
    let mut all = of(&tested.run, tested.kept.as_deref());
    // A schedule that has not fired changes the status.
    all["status"] = tested.exit.status().into();
    all
}

pub(super) fn of(results: &RunResults, kept: Option<&Path>) -> Value {
    let report = |report: &Report| {
        let mut text = Vec::new();
        report.write_json(&mut text).ok().and_then(|()| serde_json::from_slice::<Value>(&text).ok())
    };
    let tests = results.lines.iter().map(|it| json!({ "name": it.name, "result": it.words().1, "notes": it.notes }));
    let path = |path: &Path| path.to_string_lossy().into_owned();
    json!({
        "status": results.exit().status(), "summary": results.summary(), "tests": Vec::from_iter(tests),
        "reports": Vec::from_iter(results.outcome.reports.iter().filter(|it| !it.findings.is_empty()).map(report)),
        "story": results.detailed.as_ref().and_then(|detailed| detailed.story()), "replays": results.replays,
        "folder": kept.map(path), "source_root": results.source_root.as_deref().map(path),
    })
}
