//! Loads a trace on a background thread, so that the UI stays responsive.
//!
//! The thread reads the files, builds the timeline data and runs the detectors. It sends the result of each step as
//! soon as it is ready. Dropping a [`Loading`] cancels the load without blocking: the thread stops as soon as it can,
//! and its results are discarded.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;

use peerscope_report::report::escape::{clip, escape};
use peerscope_report::report::{Options, Report, check_facts_watched, custom};
use peerscope_report::settings::Settings;
use peerscope_trace::read::{self, Outline};

use crate::data::run::Run;
use crate::data::scene::Scene;
use crate::input::memory;
use crate::input::{remedy, replay, twin};
use crate::time::axis::Axis;

#[cfg(test)]
mod tests;

/// The result of one step of a load.
pub enum Step {
    /// The outline of a long run is ready. The number is the full run's event count.
    Outlined(Arc<Run>, Box<Scene>, usize),
    /// The run can be shown. The strings are notes from reading it, escaped for display.
    Opened(Arc<Run>, Box<Scene>, Vec<String>),
    /// The detectors have finished.
    Checked(Box<Report>),
    /// The scene of the open run has been rebuilt for another axis.
    Redrawn(Box<Scene>),
    /// Reading or checking failed. The message is one line, escaped for display.
    Failed(String),
}

/// A handle to a load in progress.
pub struct Loading {
    steps: Receiver<Step>,
    shared: Arc<Shared>,
}

/// The progress that the loading thread shares with the UI.
#[derive(Default)]
struct Shared {
    reading: read::Progress,
    /// The current [`Stage`].
    doing: AtomicU8,
}

/// The stage of a load.
#[derive(Clone, Copy)]
#[repr(u8)]
enum Stage {
    Reading,
    Analyzing,
    LayingOut,
    Checking,
    Done,
}

/// The progress of a load.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Progress {
    /// The name of the current stage, such as "analyzing waits" or "checking".
    pub doing: &'static str,
    /// The completed fraction of that stage, from 0 to 1, if it is known.
    pub share: Option<f32>,
}

impl Loading {
    /// Starts loading `paths` as one run, on `axis` if the run supports it. If `outline` is set, a long run first
    /// yields an outline. Calls `wake` whenever a step is ready.
    pub fn start(paths: Vec<PathBuf>, axis: Axis, outline: bool, wake: impl Fn() + Send + Sync + 'static) -> Loading {
        Loading::with_settings(paths, Vec::new(), None, axis, outline, wake)
    }

    /// The same with the values of `--compare` and `--settings`.
    pub(crate) fn with_settings(
        paths: Vec<PathBuf>,
        passing: Vec<PathBuf>,
        settings: Option<PathBuf>,
        axis: Axis,
        outline: bool,
        wake: impl Fn() + Send + Sync + 'static,
    ) -> Loading {
        Loading::spawn(wake, move |job| job.load(&paths, &passing, settings.as_deref(), axis, outline))
    }

    /// Starts rebuilding the scene of `run` for another axis.
    pub fn redraw(run: Arc<Run>, axis: Axis, wake: impl Fn() + Send + Sync + 'static) -> Loading {
        Loading::spawn(wake, move |job| {
            job.begin(Stage::LayingOut);
            job.send_step(Step::Redrawn(Box::new(run.facts(|facts| Scene::on(axis, facts)))));
            Ok(())
        })
    }

    fn spawn(
        wake: impl Fn() + Send + Sync + 'static,
        work: impl FnOnce(&Job) -> Result<(), String> + Send + 'static,
    ) -> Loading {
        let (send, steps) = channel();
        let shared = Arc::<Shared>::default();
        let job = Job { shared: Arc::clone(&shared), send: send.clone(), wake: Box::new(wake) };
        let spawned = thread::Builder::new().name("load".to_owned()).spawn(move || job.run(work));
        if let Err(error) = spawned {
            // There is no thread to report the failure, so report it here.
            drop(send.send(Step::Failed(one_line(&format!("cannot start the loader thread: {error}")))));
        }
        Loading { steps, shared }
    }

    /// Returns the next finished step, without blocking.
    pub fn poll(&mut self) -> Option<Step> {
        self.steps.try_recv().ok()
    }

    /// Waits for the next step, for tests and screenshots; `None` after the last.
    pub fn wait(&mut self) -> Option<Step> {
        self.steps.recv().ok()
    }

    /// The current progress.
    pub fn progress(&self) -> Progress {
        let doing = self.shared.doing.load(Ordering::Relaxed);
        let reading = &self.shared.reading;
        let (doing, share) = match doing {
            doing if doing == Stage::Reading as u8 => (reading.stage().name(), Some(reading.share())),
            doing if doing == Stage::Analyzing as u8 => ("analyzing waits", None),
            doing if doing == Stage::LayingOut as u8 => ("laying out lanes", None),
            doing if doing == Stage::Checking as u8 => ("checking", None),
            _ => ("done", Some(1.0)),
        };
        Progress { doing, share }
    }
}

impl Drop for Loading {
    fn drop(&mut self) {
        self.shared.reading.stop();
    }
}

/// The thread's side of a load.
struct Job {
    shared: Arc<Shared>,
    send: Sender<Step>,
    wake: Box<dyn Fn() + Send + Sync>,
}

impl Job {
    /// Runs `work`. An error or a panic is sent as the last step.
    fn run(self, work: impl FnOnce(&Job) -> Result<(), String>) {
        // Unwind safety holds because nothing that `work` was building is used after a panic.
        let failed = match catch_unwind(AssertUnwindSafe(|| work(&self))) {
            Ok(Ok(())) => None,
            Ok(Err(why)) => Some(why),
            Err(panic) => Some(internal_error(&*panic)),
        };
        memory::give_back();
        self.begin(Stage::Done);
        if let Some(why) = failed {
            self.send_step(Step::Failed(one_line(&why)));
        }
    }

    fn load(
        &self,
        paths: &[PathBuf],
        passing: &[PathBuf],
        file: Option<&Path>,
        axis: Axis,
        outline: bool,
    ) -> Result<(), String> {
        self.begin(Stage::Reading);
        let (findings, paths): (Vec<_>, Vec<_>) =
            paths.iter().cloned().partition(|path| custom::is_findings_file(path));
        if paths.is_empty() && !findings.is_empty() {
            return Err("a findings file contains no events; open it together with its trace".to_owned());
        }
        // Like `peerscope check`, take the settings and the quoted source lines from the working directory.
        let folder = std::env::current_dir().ok();
        let settings = match file {
            Some(file) if file.as_os_str() == "none" => Ok(Settings::default()),
            Some(file) => Ok(Settings::read(file).map_err(|error| error.to_string())?),
            None => folder.as_deref().map_or_else(|| Ok(Settings::default()), Settings::nearest),
        };
        let (settings, mut notes) = match settings {
            Ok(settings) => (settings, Vec::new()),
            Err(error) => (Settings::default(), vec![format!("ignored: {error}")]),
        };
        notes.extend(settings.notes());
        let progress = &self.shared.reading;
        let reading = match outline {
            true => read::open_meant(&paths, settings.rules(), progress, Some(&mut |outline| self.outline(outline))),
            false => read::open_meant(&paths, settings.rules(), progress, None),
        };
        let read::Meant { reading, .. } = reading.map_err(|error| {
            let mut unreadable = paths.iter().filter_map(|path| remedy::check_readable(path).err());
            unreadable.next().unwrap_or_else(|| error.to_string())
        })?;
        // Dropping the `Loading` stops the read, but the read may already have finished by then.
        let stopped = || self.shared.reading.is_stopped();
        if stopped() {
            return Ok(());
        }
        let mut trace = reading.trace;
        settings.complete(&mut trace);
        let mut run = Run::new(trace, reading.problems);
        run.explained = twin::cause(&paths, &mut notes);
        run.compared = match passing {
            [] => twin::of_flaky(&run, &mut notes),
            _ => Some(twin::requested(passing, &run, &settings, progress)?),
        };
        let notes = reading.notes.iter().chain(&notes).map(|note| one_line(note)).collect();
        run.options = Options { source_root: folder, ..settings.options };
        let run = Arc::new(run);
        self.begin(Stage::Analyzing);
        run.facts(|facts| facts.compute_for_view());
        if stopped() {
            return Ok(());
        }
        self.begin(Stage::LayingOut);
        let scene = run.facts(|facts| Scene::on(axis, facts));
        if !self.send_step(Step::Opened(Arc::clone(&run), Box::new(scene), notes)) {
            return Ok(());
        }
        self.begin(Stage::Checking);
        // Compute this now, in the background, so that switching the axis later does not block the UI.
        run.is_idle();
        // The same for the choice of the first view.
        run.has_own_lines();
        if let Some(details) = replay::find(run.trace()) {
            run.set_details(details);
        }
        let options = &run.options;
        let report = run.facts(|facts| check_facts_watched(facts, options, &self.shared.reading));
        // A canceled check yields no report.
        if let Some(mut report) = report {
            report.add_findings_files(run.trace(), &findings, options).map_err(|error| error.to_string())?;
            if findings.is_empty() {
                custom::kept::add(&paths, run.trace(), &mut report, options).map_err(|error| error.to_string())?;
            }
            run.explained.iter().for_each(|flaky| flaky.explain(&mut report));
            self.send_step(Step::Checked(Box::new(report)));
        }
        Ok(())
    }

    fn outline(&self, outline: Outline) {
        let Outline { reading, events, density } = outline;
        let run = Arc::new(Run::new(reading.trace, reading.problems));
        let scene = run.facts(|facts| Scene::outline(facts, &density));
        self.send_step(Step::Outlined(run, Box::new(scene), events));
    }

    fn begin(&self, doing: Stage) {
        self.shared.doing.store(doing as u8, Ordering::Relaxed);
    }

    /// Sends a step to the UI. Returns whether the receiver still exists.
    fn send_step(&self, step: Step) -> bool {
        let wanted = self.send.send(step).is_ok();
        if wanted {
            (self.wake)();
        }
        wanted
    }
}

/// The error message for a panic.
fn internal_error(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    let text = text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no panic message");
    format!("internal error in the viewer while loading this file: {text}")
}

/// Escapes `text` and clips it to one line of at most 400 characters.
fn one_line(text: &str) -> String {
    clip(&escape(&clip(text, 400)), 400).into_owned()
}
