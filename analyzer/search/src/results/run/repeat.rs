//! Repeats a run of a search with its values recorded.

use std::path::{Path, PathBuf};

use peerscope_run::Error;
use peerscope_run::launcher::Launcher;
use peerscope_run::launcher::detailed::{Detailed, When};
use peerscope_run::outcome::Outcome;
use peerscope_run::place::Place;
use peerscope_run::simulation::replay::Replay;
use peerscope_run::target::Run;

use crate::campaign::Done;
use crate::schedules;

/// What it takes to repeat a finished run.
pub struct Repeat {
    folder: PathBuf,
    run: Run<'static>,
    test: Option<String>,
    others: Vec<String>,
}

impl Repeat {
    /// Returns what it takes to repeat `done`, without its output.
    pub fn of(done: &Done) -> Repeat {
        // The time of the search does not limit the replay.
        let run = Run { allowance: None, echo: false, ..done.run };
        Repeat { folder: done.folder.clone(), run, test: done.test.clone(), others: done.others.clone() }
    }

    /// Leaves in the folder of the run what a later question needs to repeat it.
    pub(crate) fn save(&self, outcome: &Outcome, launcher: &Launcher) -> Result<(), Error> {
        let schedule = self.folder.join(schedules::SCHEDULE);
        let options = if schedule.is_file() { vec!["--schedule".into(), schedule.into()] } else { Vec::new() };
        let run = Run { test: self.test.as_deref(), others: &self.others, ..self.run };
        let replay = Replay::new(launcher.target(), &run, outcome, &options);
        replay.save(&self.folder, outcome, launcher.session())
    }

    /// Repeats the run, which had this `outcome`, and returns the provenance of its values.
    ///
    /// Returns `None` if `values` does not ask for that, or if it is not possible.
    pub(crate) fn in_detail(&self, outcome: &Outcome, launcher: &Launcher, values: When) -> Option<Detailed> {
        // A run with injections gets its plan through a variable.
        let mut variable = None;
        let path = self.folder.join(schedules::SCHEDULE);
        if path.is_file() {
            let schedule = schedules::load(&path).ok()?;
            let fitted = schedules::fit(&path, &schedule, launcher.session().source_root()).ok()?;
            variable = Some(fitted.install(&self.folder).ok()?);
        }
        let run = Run { variables: variable.as_slice(), test: self.test.as_deref(), others: &self.others, ..self.run };
        let place = Place::new(Some(&self.folder), Path::new("")).ok()?;
        launcher.replay_in_detail(&place, &run, outcome, values)
    }
}
