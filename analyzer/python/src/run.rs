//! One recorded run, as the Python package sees it: the paths of its trace files, and the decoded trace while it is
//! loaded.

use std::env;
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use peerscope_detect::facts::Facts;
use peerscope_report::report::escape::Escaped;
use peerscope_report::settings::Settings;
use peerscope_trace::model::EventId;
use peerscope_trace::read::{self, Problem, ProblemKind, Reading};
use pyo3::prelude::*;

use crate::error;

self_cell::self_cell!(
    /// A trace with the facts that have been computed from it.
    pub(crate) struct Loaded {
        owner: Reading,
        #[not_covariant]
        dependent: Facts,
    }
);

impl Loaded {
    pub(crate) fn event(&self, number: i128) -> Result<EventId, String> {
        let count = self.borrow_owner().trace.len();
        let valid = u32::try_from(number).ok().filter(|number| (*number as usize) < count);
        valid.map(EventId).ok_or_else(|| format!("invalid event {number}: the run has {count} events, numbered from 0"))
    }

    /// Reasons why rows may be missing or wrong. A process that was killed is not one: its trace is intact.
    fn damage(&self) -> Vec<String> {
        let Reading { trace, problems, .. } = self.borrow_owner();
        let describe = |problem: &Problem| {
            let file = problem.source.map_or_else(String::new, |source| format!("{}: ", trace.source(source).name));
            Escaped(format!("{file}{}: {}", problem.kind.name(), problem.detail)).to_string()
        };
        problems.iter().filter(|problem| problem.kind != ProblemKind::CutOff).map(describe).collect()
    }
}

#[pyclass(frozen, from_py_object, module = "peerscope._native")]
#[derive(Clone)]
pub(crate) struct Run {
    #[pyo3(get)]
    pub(crate) name: String,
    #[pyo3(get)]
    files: Vec<PathBuf>,
    pub(crate) settings: Arc<Settings>,
    loaded: Option<Arc<Loaded>>,
    warned: Arc<AtomicBool>,
}

impl Run {
    /// The trace in memory, or else a fresh read that this run does not keep.
    pub(crate) fn read(&self) -> Result<Arc<Loaded>, read::Error> {
        if let Some(loaded) = &self.loaded {
            return Ok(loaded.clone());
        }
        let reading = self.settings.open(&self.files)?;
        // These include how many lines each rule matched.
        for note in reading.notes.iter().filter(|_| !self.settings.rules().is_empty()) {
            let _ = writeln!(io::stderr(), "peerscope: {}", peerscope_report::report::escape::Escaped(note));
        }
        Ok(Arc::new(Loaded::new(reading, |reading| Facts::new(&reading.trace, &reading.problems))))
    }

    /// Reports damage on stderr, once. A scan cannot raise a Python warning: its consumer may be holding the GIL.
    pub(crate) fn warn(&self, loaded: &Loaded) {
        if self.loaded.is_none() && !self.warned.swap(true, Ordering::Relaxed) {
            for damage in loaded.damage() {
                let _ = writeln!(io::stderr(), "peerscope: {damage}");
            }
        }
    }
}

#[pymethods]
impl Run {
    /// A copy that keeps its trace in memory.
    fn load(&self, py: Python<'_>) -> PyResult<Run> {
        Ok(Run { loaded: Some(py.detach(|| self.read()).map_err(error)?), ..self.clone() })
    }

    fn damage(&self) -> PyResult<Vec<String>> {
        Ok(self.read().map_err(error)?.damage())
    }

    fn happens_before(&self, py: Python<'_>, a: i128, b: i128) -> PyResult<bool> {
        py.detach(|| {
            let loaded = self.read().map_err(error)?;
            let (a, b) = (loaded.event(a).map_err(error)?, loaded.event(b).map_err(error)?);
            Ok(loaded.with_dependent(|_, facts| facts.order().before(a, b)))
        })
    }
}

/// The runs in one path, or the single run that several paths form.
#[pyfunction]
pub(crate) fn find_runs(py: Python<'_>, paths: Vec<PathBuf>, settings: Option<PathBuf>) -> PyResult<Vec<Run>> {
    let settings = match settings {
        Some(path) if path.as_os_str() == "none" => Ok(Settings::default()),
        Some(path) => Settings::read(&path),
        None => Settings::nearest(&env::current_dir()?),
    };
    let settings = Arc::new(settings.map_err(error)?);
    let run = |name, files| Run { name, files, settings: settings.clone(), loaded: None, warned: Arc::default() };
    py.detach(|| match &paths[..] {
        [] => Err(error("expected at least one path")),
        [path] => Ok(read::list_runs(path).map_err(error)?.into_iter().map(|it| run(it.name, it.files)).collect()),
        [first, ..] => {
            let name = first.file_stem().unwrap_or_default().to_string_lossy().into_owned();
            let paths = read::with_logs(&paths, settings.rules(), &mut Vec::new());
            Ok(vec![run(name, read::files(&paths).map_err(error)?.0)])
        }
    })
}
