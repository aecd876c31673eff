//! Replays a Rust test that has stalled, in order to compare the lines that its peers run before and during the stall.
//!
//! A Go test needs no replay of its own for this, because the one with values counts all lines.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use peerscope_detect::facts::Facts;
use peerscope_replay::executions::{Recording, Sources, split};
use peerscope_replay::values::obvious::Tester;
use peerscope_replay::values::obvious::stall::{self, Input};
use peerscope_report::report::provenance::Provenance;
use peerscope_report::report::provenance::{Period, Stall};
use peerscope_trace::model::Trace;
use peerscope_trace::read;

use super::Launcher;
use super::detailed::{DIRECTORY, Detailed};
use super::probe::{Original, Probe};
use crate::outcome::Outcome;
use crate::place::{self, Place};
use crate::target::Run;

impl Launcher {
    /// Returns `None` unless the first failed test of `run`, which was recorded in `place`, has stalled.
    pub(super) fn stall(&self, place: &Place, run: &Run<'_>, outcome: &Outcome) -> Option<Detailed> {
        // Any other test has no peers to compare, or is better explained by its loops.
        if !outcome.is_lab && !outcome.has_nodes {
            return None;
        }
        let session = self.session();
        let root = session.source_root()?;
        let test = outcome.failed_tests(session.checks()).next()?;
        let traces = Vec::from_iter(outcome.reports[test.findings.0].traces.iter().map(|it| PathBuf::from(&it.path)));
        let (trace, problems) = read::read(&traces).ok()?;
        let report = outcome.report_of(test);
        let period = Period::of_failure(&Facts::new(&trace, &problems), &report)?;
        let files = files_of_peers(&trace, root);
        if files.is_empty() {
            return None;
        }
        let directory = place.path().join(DIRECTORY);
        let probe = Probe { files: files.values().cloned().collect(), ..Probe::default() };
        let replay = || {
            let alone = Run { test: run.test.or(Some(&test.name)), ..*run };
            self.record_lines(&probe, &alone, &Original { test: &test.id, traces: &traces, edited: &[] }, &directory)
        };
        let stall = match session.options.observer.phase("replaying with line counts", replay) {
            Ok(trace) => {
                let input = Input { trace: &trace, values: None, packages: &[], root: Some(root) };
                let mut stall = stall::of_recording(&directory, period, &input);
                stall.limit_to(&Vec::from_iter(files.into_keys()));
                stall
            }
            Err(why) => {
                let _ = fs::remove_dir_all(&directory);
                Stall::not_compared(period, &why)
            }
        };
        (!session.is_interrupted())
            .then(|| Detailed::new(test, &report, Some(directory), Ok(Provenance::of_stall(stall))))
    }

    /// Leaves a recording in `directory`, and returns its trace.
    fn record_lines(
        &self,
        probe: &Probe,
        run: &Run<'_>,
        original: &Original<'_>,
        directory: &Path,
    ) -> Result<Trace, String> {
        let _ = fs::remove_dir_all(directory);
        Place::new(Some(directory), Path::new(""))?;
        self.probe(Some(probe), run, original, directory).map_err(|error| error.to_string())?;
        if let Some(difference) = Recording::open(directory)?.extent.difference {
            return Err(format!("the replay differed: {difference}"));
        }
        let (trace, _) = read::read(&place::traces(directory)).map_err(|error| error.to_string())?;
        Ok(trace)
    }
}

/// The files of the program in which peers have recorded events, by their names in `trace`.
fn files_of_peers<'t>(trace: &'t Trace, root: &Path) -> BTreeMap<&'t str, PathBuf> {
    let tester = Tester::of(trace);
    let sources = Sources::new(root);
    let lines =
        BTreeSet::from_iter(trace.events().filter(|event| event.peer().is_some()).filter_map(|event| event.src()));
    let names =
        BTreeSet::from_iter(lines.into_iter().filter(|src| !tester.has(src)).filter_map(|src| Some(split(src)?.0)));
    names.into_iter().filter_map(|name| Some((name, sources.locate(name)?))).collect()
}
