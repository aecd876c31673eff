//! Builds and runs the replay of a Go test that answers a question about its lines.
//!
//! Counts and operands come from the build with values, which is the same for all questions. Expressions need a build
//! of their own, which is the ordinary one with a few more calls.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use peerscope_replay::executions::files::{self, MAX_STEPS, Site, Table};
use peerscope_replay::executions::{Sources, split};
use peerscope_replay::values;
use serde_json::json;

use super::{Probe, keep_trace_of};
use crate::Error;
use crate::captured::Tail;
use crate::go::{Overlay, Project};
use crate::launcher::command::{Build, CommandTarget};
use crate::launcher::kept;
use crate::place::Place;
use crate::processes::process_of;
use crate::simulation::left_out::Selection;
use crate::supervisor::End;
use crate::target::Run;

/// The files that a process writes begin with this, and with its ID.
const PREFIX: &str = "process";
/// How many records of steps the replay for a report may write. Every failure pays for them, with up to 64 MB.
const STEPS_OF_REPORT: u64 = 2 << 20;

type Variables = Vec<(&'static str, String)>;

/// The variable that makes a replay with values count all its statements.
pub(in crate::launcher) fn count_all_steps(prefix: &Path) -> (&'static str, String) {
    count_steps(prefix, STEPS_OF_REPORT)
}

fn count_steps(prefix: &Path, capacity: u64) -> (&'static str, String) {
    ("PEERSCOPE_STEPS", format!("{capacity} {}", prefix.display()))
}

/// Puts the steps that a process has `written` with this prefix into `directory`, with the table of their sites.
pub(in crate::launcher) fn collect_steps(directory: &Path, statements: &Path, written: &Path) -> io::Result<()> {
    files::collect_steps(&written.with_added_extension("steps"), directory)?;
    Table { sites: values::sites(statements)?, ..Table::default() }.save(directory)
}

impl CommandTarget {
    /// Repeats `run` with its recording in `directory`. Without a `probe`, it records all statements and values.
    pub(in crate::launcher) fn probe(
        &self,
        probe: Option<&Probe>,
        run: &Run<'_>,
        test: &str,
        directory: &Path,
    ) -> Result<End, Error> {
        let project = self.project.as_ref().ok_or_else(|| Error::Other("the command builds no Go code".into()))?;
        let unusable = Error::at(directory);
        let prefix = std::path::absolute(directory.join(PREFIX)).map_err(unusable)?;
        let printing = probe.filter(|probe| !probe.expressions.is_empty());
        let overlay = match printing {
            Some(probe) => self.instrument_prints(project, probe, &prefix)?,
            None => self.instrument_values(project)?,
        };
        let own = match probe {
            _ if printing.is_some() => vec![("PEERSCOPE_PRINTED", prefix.display().to_string())],
            Some(probe) => self.select(probe, &overlay, &prefix).map_err(unusable)?,
            None => record_everything(&prefix),
        };

        let build = Build { is_simulated: true, overlay: Some(overlay.clone()), ..Build::default() };
        let place = Place::new(Some(directory), Path::new("")).map_err(Error::Other)?;
        let variables = [run.variables, &own].concat();
        let run = Run { variables: &variables, ..*run };
        let attempt = || self.attempt(&build, &Selection::default(), &place, &run);
        let end = self.session.options.observer.phase("replaying", attempt)?.end;
        if place.files().is_empty() && end != End::Interrupted {
            return Err(Error::Build(Tail::read(directory).0));
        }
        if run.may_hang && end != End::Interrupted {
            // The check cuts the trace back to its first hang, as it did with that of the run.
            self.check(&place, end, &run)?;
        }

        let trace = keep_trace_of(test, &place).map_err(Error::Other)?;
        let written = prefix.with_extension(process_of(&trace).unwrap_or_default().to_string());
        if printing.is_some() {
            let lacks_printed = files::collect_printed(&written.with_added_extension("printed"), directory);
            Table { lacks_printed: lacks_printed.map_err(unusable)?, ..Table::default() }
                .save(directory)
                .map_err(unusable)?;
        } else {
            collect_steps(directory, &overlay.statements(), &written).map_err(unusable)?;
        }
        if written.with_added_extension("records").exists() {
            values::collect(directory, &overlay.statements(), &written).map_err(unusable)?;
        }
        let is_left_over = |file: &PathBuf| file.file_prefix() == Some(PREFIX.as_ref()) && *file != trace;
        for file in place.entries().into_iter().filter(is_left_over) {
            let _ = fs::remove_file(file);
        }
        Ok(end)
    }

    pub(in crate::launcher) fn instrument_values(&self, project: &Project) -> Result<Overlay, Error> {
        let session = &self.session;
        kept::undoing_edits(session, |kept| {
            project.restored(kept).instrument_values(&session.checker.settings, session.options.observer)
        })
    }

    fn instrument_prints(&self, project: &Project, probe: &Probe, prefix: &Path) -> Result<Overlay, Error> {
        let lines = Vec::from_iter(probe.lines.iter().map(|(file, line)| json!({"file": file, "line": line})));
        let path = prefix.with_extension("question");
        let question = json!({"lines": lines, "expressions": probe.expressions});
        fs::write(&path, question.to_string()).map_err(Error::at(&path))?;
        project.instrument_prints(&path, &self.session.checker.settings, self.session.options.observer)
    }

    /// Returns the variables that limit a replay with values to what `probe` asks for.
    fn select(&self, probe: &Probe, overlay: &Overlay, prefix: &Path) -> io::Result<Variables> {
        let sites = values::sites(&overlay.statements())?;
        let sources = Sources::new(self.session.source_root().unwrap_or(Path::new(".")));
        let mut paths = BTreeMap::new();
        let mut counted = vec![0];
        let mut is_asked = Vec::new();
        for site in &sites {
            let (file, line) = split(&site.src).unwrap_or_default();
            let path = paths.entry(file).or_insert_with(|| sources.locate(file).unwrap_or_default());
            let is_counted = if probe.files.is_empty() { site.is_entry } else { probe.files.contains(path) };
            counted.push(u8::from(is_counted));
            is_asked.push(probe.lines.iter().any(|asked| asked.0 == *path && asked.1 == line));
        }
        fs::write(prefix.with_extension("counted"), counted)?;

        let mut variables = vec![count_steps(prefix, MAX_STEPS)];
        if let Some(events) = probe.values_until {
            variables.extend(all_values(prefix, events));
        } else if !probe.lines.is_empty() {
            variables.push(values_variable(prefix, u32::MAX, &other_functions(&sites, &is_asked)));
        }
        Ok(variables)
    }
}

/// The first and last statements of the stretches of functions in which no statement `is_asked`.
fn other_functions(sites: &[Site], is_asked: &[bool]) -> Vec<(u32, u32)> {
    let mut ranges = Vec::<(u32, u32)>::new();
    let mut start = 0;
    for function in sites.chunk_by(|_, next| !next.is_entry) {
        let end = start + function.len();
        if !is_asked[start..end].contains(&true) {
            match ranges.last_mut() {
                Some((_, last)) if *last == start as u32 => *last = end as u32,
                _ => ranges.push((start as u32 + 1, end as u32)),
            }
        }
        start = end;
    }
    ranges
}

fn values_variable(prefix: &Path, events: u32, left_out: &[(u32, u32)]) -> (&'static str, String) {
    let left_out = String::from_iter(left_out.iter().map(|(first, last)| format!(",{first},{last}")));
    ("PEERSCOPE_VALUES", format!("{} {events}{left_out}", prefix.display()))
}

fn record_everything(prefix: &Path) -> Variables {
    [all_values(prefix, u32::MAX), vec![count_all_steps(prefix)]].concat()
}

/// The variables that record all values, until the trace has this many `events`.
fn all_values(prefix: &Path, events: u32) -> Variables {
    // Without garbage collection, no two objects have the same address.
    vec![values_variable(prefix, events, &[]), ("GOGC", "off".into()), ("GOMEMLIMIT", "700MiB".into())]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_functions_with_an_asked_line_keep_their_values() {
        let entries = [true, false, true, true, false, false, true, false];
        let sites = entries.map(|is_entry| Site { is_entry, ..Site::default() });
        let asking = |statement: usize| other_functions(&sites, &Vec::from_iter((1..=8).map(|it| it == statement)));
        assert_eq!(asking(5), [(1, 3), (7, 8)]);
        assert_eq!(asking(1), [(3, 8)]);
        assert_eq!(asking(8), [(1, 6)]);
    }
}
