//! The check that `check`, `test` and `soak` share: the detectors' report, completed with what the Go instrumentation recorded.

use std::collections::BTreeSet;
#[cfg(unix)]
use std::path::{Path, PathBuf};

use peerscope_analyzer::model::{EventId, Trace};
use peerscope_analyzer::read;
use peerscope_analyzer::report::{self, GapNote, Report, template};
use peerscope_analyzer::settings::Settings;
use peerscope_analyzer::vocabulary::{Body, Kind};

/// The topic of accesses that come from a report of Go's race detector.
pub(super) const RACE_TOPIC: &str = "go-race";

/// Stands for the detector in a gap that the program itself recorded.
pub(super) const INSTRUMENTATION: &str = "instrumentation";

/// The start of the gap that invalidates all recorded Raft state, including the events before it.
const WRONG_MAPPING: &str = "the Raft state mapping failed verification";

pub(super) fn check(trace: &mut Trace, problems: &[read::Problem], settings: &Settings) -> Report {
    settings.complete(trace);
    let mut gaps: Vec<_> = recorded_gaps(trace).collect();
    gaps.sort_by_key(|gap| !gap.why.starts_with(WRONG_MAPPING));
    let mut options = settings.options.clone();
    if gaps.iter().any(|gap| gap.why.starts_with(WRONG_MAPPING)) {
        options.skip.push("raft".into());
    }
    let mut report = report::check(trace, problems, &options);
    if trace.sources().iter().any(|source| source.header.meta("language") == Some(&"go".into())) {
        // Advice to add Rust macros does not apply.
        report.gaps.iter_mut().filter(|gap| gap.advice.contains('!')).for_each(|gap| gap.advice = "");
    }
    report.gaps.splice(..0, gaps);
    for finding in report.findings.iter_mut().filter(|finding| finding.detector == "data-race") {
        if finding.witnesses.iter().any(|witness| trace.event(EventId(witness.event)).topic() == Some(RACE_TOPIC)) {
            // A race report does not show which locks were held.
            for text in finding.witnesses.iter_mut().map(|witness| &mut witness.text).chain([&mut finding.title]) {
                *text = text.replace(" without a lock", "");
            }
            finding.fix = "hold the same lock at both lines, or copy the data before sharing it".into();
        }
    }
    report
}

fn recorded_gaps(trace: &Trace) -> impl Iterator<Item = GapNote> {
    let logs = trace.events_of(&[Kind::Log]);
    let gaps = logs.filter(|event| event.topic() == Some("coverage") && event.level() == Some("warn"));
    let texts = gaps.filter_map(|event| match event.body() {
        Body::Log(log) => Some(template::render(log.msg?, log.args)),
        _ => None,
    });
    let note = |why| GapNote { detector: INSTRUMENTATION, why, advice: "", peers: Vec::new(), traces: Vec::new() };
    texts.collect::<BTreeSet<_>>().into_iter().map(note)
}

/// Checks the traces of one command and their race reports, and passes each result to `take`.
///
/// If every process begins its own tests, as in `go test ./...`, each is checked separately, because packages reuse test
/// names. Otherwise the processes are one run.
#[cfg(unix)]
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
#[cfg(unix)]
pub(super) fn process_of(file: &Path) -> Option<u32> {
    Path::new(file.file_stem()?).extension()?.to_str()?.parse().ok()
}
