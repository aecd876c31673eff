//! The check that `test` and `soak` share.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use peerscope_analyzer::model::Trace;
use peerscope_analyzer::read;
pub(super) use peerscope_analyzer::report::instrumentation::INSTRUMENTATION;
use peerscope_analyzer::report::{self, Report};
use peerscope_analyzer::settings::Settings;
use peerscope_analyzer::vocabulary::Kind;

pub(super) fn check(trace: &mut Trace, problems: &[read::Problem], settings: &Settings) -> Report {
    settings.complete(trace);
    report::check(trace, problems, &settings.options)
}

/// Checks the traces of one command and their race reports, and passes each result to `take`.
///
/// If every process begins its own tests, as in `go test ./...`, each is checked separately, because packages reuse test
/// names. Otherwise the processes are one run.
pub(super) fn check_tests(
    traces: &[PathBuf],
    races: &[PathBuf],
    settings: &Settings,
    take: &mut dyn FnMut(&Trace, Report),
) -> Result<(), read::Error> {
    let (mut trace, problems) = read::read(&[traces, races].concat())?;
    let testers: BTreeSet<_> = trace.events_of(&[Kind::TestBegin]).map(|event| event.source()).collect();
    let has_trace = |race: &PathBuf| traces.iter().any(|file| process_of(file) == process_of(race));
    if traces.len() < 2 || testers.len() < traces.len() || !races.iter().all(has_trace) {
        let report = check(&mut trace, &problems, settings);
        take(&trace, report);
        return Ok(());
    }
    drop(trace);
    traces.iter().try_for_each(|file| {
        let own: Vec<_> = races.iter().filter(|race| process_of(race) == process_of(file)).cloned().collect();
        check_tests(std::slice::from_ref(file), &own, settings, take)
    })
}

/// The process id in `NAME.PID.EXTENSION`.
pub(super) fn process_of(file: &Path) -> Option<u32> {
    Path::new(file.file_stem()?).extension()?.to_str()?.parse().ok()
}
