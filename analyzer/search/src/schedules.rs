//! Schedule files, and the plans that runs execute.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use peerscope_explore::plan::{self, Fired, Injection};
use peerscope_explore::schedule::{DrawnAs, Schedule};
use peerscope_report::project_files;
use peerscope_report::report::Report;
use peerscope_run::os::paths::relative;
use peerscope_run::{Error, private};
use peerscope_trace::model::Trace;
use peerscope_trace::read::{self, pinned};

/// The schedule in the directory of a provoked run that failed.
pub const SCHEDULE: &str = "schedule.toml";
const PLAN: &str = "delays.plan";
const MAX_FILE: u64 = 16 << 20;

fn read_text(path: &Path) -> Result<String, String> {
    let metadata = fs::metadata(path).map_err(|error| error.to_string())?;
    if !metadata.is_file() || metadata.len() > MAX_FILE {
        return Err("expected a regular file of at most 16 MiB".into());
    }
    String::from_utf8(fs::read(path).map_err(|error| error.to_string())?).map_err(|_| "expected UTF-8 text".into())
}

fn write(path: &Path, text: &str) -> Result<(), Error> {
    let file = private::file_options().truncate(true).open(path);
    file.and_then(|mut file| file.write_all(text.as_bytes())).map_err(Error::at(path))
}

/// Returns a function that reads a source file by its path below `root`. It prefers the text that was pinned for the build.
pub fn sources(root: Option<&Path>) -> impl Fn(&str) -> Option<String> + use<> {
    let root = root.map(Path::to_owned).unwrap_or_default();
    move |file| {
        let path = root.join(file);
        match pinned::text(&path) {
            Some(pinned) => pinned.ok(),
            None => read_text(&path).ok(),
        }
    }
}

pub fn load(path: &Path) -> Result<Schedule, Error> {
    let text = read_text(path).map_err(|why| Error::Other(format!("{}: {why}", path.display())))?;
    Schedule::parse(&text).map_err(|it| Error::Other(format!("{}:{}: {}", path.display(), it.line, it.why)))
}

/// A schedule in the current source.
#[derive(Default)]
pub struct Fitted {
    seed: u64,
    pub rules: Vec<Injection>,
    pub drawn_as: DrawnAs,
}

impl Fitted {
    /// Writes its plan to the directory of a run, and returns the environment variable that names it.
    pub fn install(&self, folder: &Path) -> Result<(&'static str, String), Error> {
        install_text(folder, &(plan::encode_all(self.seed, &self.rules) + &self.drawn_as.encode()))
    }
}

/// Finds the lines of the schedule from `path` in the source below `root`.
pub fn fit(path: &Path, schedule: &Schedule, root: Option<&Path>) -> Result<Fitted, Error> {
    let sources = sources(root);
    let mut schedule = schedule.clone();
    if let Some(root) = root {
        schedule.follow_renames(&sources, |gone| files_like(root, gone));
    }
    let rules = schedule.injections(&sources).map_err(|why| Error::Other(format!("{}: {why}", path.display())))?;
    Ok(Fitted { seed: schedule.seed, rules, drawn_as: schedule.drawn_as(&sources) })
}

/// Returns the project's source files in the language of `file`.
pub(crate) fn files_like(root: &Path, file: &str) -> Vec<String> {
    let files = project_files::below(root).into_iter().filter(|path| path.extension() == Path::new(file).extension());
    files.map(|path| relative(root, &path)).collect()
}

pub fn save(folder: &Path, schedule: &Schedule) -> Result<(), Error> {
    write(&folder.join(SCHEDULE), &schedule.to_text())
}

/// Writes the `text` of a plan to the directory of a run, and returns the environment variable that names it.
pub(crate) fn install_text(folder: &Path, text: &str) -> Result<(&'static str, String), Error> {
    let path = std::path::absolute(folder.join(PLAN)).map_err(Error::at(folder))?;
    write(&path, text)?;
    Ok((plan::VARIABLE, path.to_string_lossy().into_owned()))
}

/// Reads the trace that `report` is about.
pub(crate) fn trace_of(report: &Report) -> Option<Trace> {
    let files: Vec<_> = report.traces.iter().map(|trace| PathBuf::from(&trace.path)).collect();
    let (mut trace, _) = read::read(&files).ok()?;
    peerscope_report::labels::attach(&mut trace, Path::new("."));
    Some(trace)
}

/// The delays and preemptions that happened in a run.
pub fn fired(reports: &[Report]) -> Vec<Fired> {
    reports.iter().filter_map(trace_of).flat_map(|trace| plan::fired(&trace)).collect()
}
