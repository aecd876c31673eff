//! Repeats a simulated Rust test with copies that report their lines.

mod answers;
mod timeline;

use std::fs;
use std::path::{Path, PathBuf};

use super::Probe;
use crate::Error;
use crate::launcher::rust::RustTarget;
use crate::place::Place;
use crate::rust::cargo::executions::Executions;
use crate::rust::cargo::probe::Probed;
use crate::rust::probes::{Expression, Wanted};
use crate::supervisor::End;
use crate::target::{Run, Target};

impl RustTarget {
    /// Repeats `run`, which has written the traces `originals`. Leaves its new trace and the executions that `probe` asks
    /// for in `directory`.
    pub(in crate::launcher) fn probe(
        &self,
        probe: &Probe,
        run: &Run<'_>,
        originals: &[PathBuf],
        directory: &Path,
    ) -> Result<End, Error> {
        let expressions: Result<Vec<_>, _> = probe.expressions.iter().map(|text| Expression::parse(text)).collect();
        let expressions = expressions.map_err(Error::Other)?;
        let group = self.only_group(run, originals)?;
        let wanted = |path: &Path| Wanted {
            counts_entries: probe.files.is_empty(),
            counts_statements: probe.files.iter().any(|file| file == path),
            lines: probe.lines.iter().filter(|(file, _)| file == path).map(|(_, line)| *line).collect(),
            expressions: expressions.clone(),
            ..Wanted::default()
        };
        let build = || Probed::build(&self.suite, self.suite.units[group[0]].binary, &wanted);
        let probed = self.session().options.observer.phase("compiling the edited copy", build)?;
        check_files(probe, &probed)?;
        check_lines(probe, &probed)?;
        let place = Place::new(Some(directory), Path::new("")).map_err(Error::Other)?;
        let mut copies_always = false;
        loop {
            let executions = Executions::create(directory, copies_always).map_err(Error::at(directory))?;
            let suite = probed.suite(&self.suite, executions);
            let end = self.run_in(&suite, &group, &place, run);
            let executions = suite.executions.as_ref().expect("it was given to the suite");
            let entries = executions.entries().map_err(Error::at(&executions.path))?;
            if copies_always || !entries.is_disturbed {
                let end = end?;
                answers::write(&probed, executions, &place)?;
                return Ok(end);
            }
            for trace in place.traces() {
                fs::remove_file(&trace).map_err(Error::at(&trace))?;
            }
            copies_always = true;
        }
    }
}

/// Fails if the user has named a file that cannot be recorded. Its lines would seem to have no statements.
fn check_files(probe: &Probe, probed: &Probed) -> Result<(), Error> {
    match probe.files.iter().find(|file| !probed.files.contains(file)) {
        Some(file) => Err(Error::Other(format!(
            "cannot record {}: the test was not compiled from it, or it is generated or belongs to a dependency",
            file.display()
        ))),
        None => Ok(()),
    }
}

/// Fails if lines were asked for, but nothing is recorded. They would seem never to have run.
fn check_lines(probe: &Probe, probed: &Probed) -> Result<(), Error> {
    match probe.lines.first() {
        Some((file, line)) if probed.sites.is_empty() => {
            let notes = String::from_iter(probed.notes.iter().map(|note| format!("; {note}")));
            Err(Error::Other(format!("no recorded statement begins on line {line} of {}{notes}", file.display())))
        }
        _ => Ok(()),
    }
}
