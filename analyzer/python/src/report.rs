//! Builds the report that Python's `Trace.check` returns. For each run, it combines the findings of the built-in
//! detectors with the violations of the user's own invariants.

use std::path::PathBuf;

use peerscope_detect::detect::registry;
use peerscope_report::report::{self, FORMATS, Invocation, Options, Report, Style, WARNING, custom};
use pyo3::prelude::*;

use crate::error;
use crate::run::Run;

/// A message, and the numbers and labels of its witnesses.
type Violation = (String, Vec<(i128, String)>);

/// The violations of one invariant in one run.
#[pyclass(frozen, from_py_object, module = "peerscope._native")]
#[derive(Clone)]
pub(crate) struct Invariant(custom::Invariant);

#[pymethods]
impl Invariant {
    #[new]
    fn new(run: &Run, name: &str, fix: String, violations: Vec<Violation>) -> PyResult<Self> {
        let loaded = run.read().map_err(error)?;
        let mut invariant = custom::Invariant::new(name);
        invariant.fix = fix;
        for (message, witnesses) in violations {
            let mut violation = custom::Violation::new(message);
            for (number, label) in witnesses {
                let event = loaded.event(number).map_err(|cause| error(format!("invariant `{name}`: {cause}")))?;
                violation = violation.witness(event, label);
            }
            invariant.violations.push(violation);
        }
        Ok(Invariant(invariant))
    }

    /// Writes a findings file for the viewer.
    #[staticmethod]
    fn save(path: PathBuf, run: &Run, invariants: Vec<Invariant>) -> PyResult<()> {
        custom::save(&path, &run.read().map_err(error)?.borrow_owner().trace, &unwrapped(invariants)).map_err(error)
    }
}

fn unwrapped(invariants: Vec<Invariant>) -> Vec<custom::Invariant> {
    invariants.into_iter().map(|invariant| invariant.0).collect()
}

#[pyclass(module = "peerscope._native")]
pub(crate) struct Checker {
    options: Options,
    report: Report,
    has_several_runs: bool,
}

#[pymethods]
impl Checker {
    /// The arguments override the settings of `runs`.
    #[new]
    fn new(runs: Vec<Run>, only: Vec<String>, skip: Vec<String>, deny: Vec<String>, predict: bool) -> PyResult<Self> {
        let run = runs.first().ok_or_else(|| error("expected at least one run"))?;
        let mut names = only.iter().chain(&skip).chain(deny.iter().filter(|name| *name != WARNING));
        if let Some(name) = names.find(|name| !run.settings.options.knows(name)) {
            return Err(error(registry::unknown(name)));
        }
        let options = Options { only, skip, deny, predict, source_root: Some(".".into()), ..Options::default() };
        let options = (*run.settings).clone().under(options).options;
        if !options.selects_any() {
            return Err(error("`only` and `skip` leave no detector to run"));
        }
        Ok(Checker { options, report: Report::default(), has_several_runs: runs.len() > 1 })
    }

    /// Checks `run`, and returns the number of files that it adds to the report.
    fn add(&mut self, py: Python<'_>, run: &Run, detectors: bool, invariants: Vec<Invariant>) -> PyResult<usize> {
        py.detach(|| {
            run.read().map_err(error)?.with_dependent(|reading, facts| {
                let mut report = if detectors {
                    report::check_facts(facts, &self.options)
                } else {
                    Report::of_trace(&reading.trace, &reading.problems)
                };
                report.add_invariants(&reading.trace, &unwrapped(invariants), &self.options).map_err(error)?;
                let files = report.traces.len();
                if self.has_several_runs {
                    self.report.append(report)
                } else {
                    self.report = report
                }
                Ok(files)
            })
        })
    }

    fn fails(&self) -> bool {
        self.report.fails(&self.options)
    }

    fn is_complete(&self) -> bool {
        self.report.is_complete()
    }

    fn render(&self, name: &str, all: bool, verbose: bool, strict: bool) -> PyResult<String> {
        let format = FORMATS
            .iter()
            .find(|format| format.name == name)
            .ok_or_else(|| error(format!("invalid format `{name}`: expected one of {}", Self::formats().join(", "))))?;
        let mut invocation = Invocation::new(self.options.clone());
        (invocation.detail.all, invocation.detail.verbose, invocation.strict) = (all, verbose, strict);
        let mut out = Vec::new();
        format.write_for(&self.report, &mut out, Style::Plain, &invocation)?;
        String::from_utf8(out).map_err(error)
    }

    #[staticmethod]
    fn formats() -> Vec<&'static str> {
        FORMATS.iter().map(|format| format.name).collect()
    }
}
