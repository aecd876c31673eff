//! What to look for, and what of it counts: the options that `check` and `soak` share, over the project's settings.

use std::path::PathBuf;

use lexopt::{Arg, Parser};
use peerscope_analyzer::detect::registry::{self, DETECTORS};
use peerscope_analyzer::report::{Options, WARNING};
use peerscope_analyzer::settings::Settings;

use super::{Failure, args, input};

/// What the command line asks for.
pub(super) struct Wishes {
    pub(super) options: Options,
    /// Where the settings are that it names.
    file: Option<PathBuf>,
}

impl Default for Wishes {
    fn default() -> Wishes {
        Wishes { options: Options { source_root: Some(PathBuf::from(".")), ..Options::default() }, file: None }
    }
}

/// An option, apart from the parser that read it.
pub(super) enum Name {
    /// One of those that have a long name.
    Long(String),
    /// What no command knows.
    Other(Failure),
}

impl From<Arg<'_>> for Name {
    fn from(arg: Arg<'_>) -> Name {
        match arg {
            Arg::Long(name) if name != "help" => Name::Long(name.to_owned()),
            other => Name::Other(args::other(other)),
        }
    }
}

impl Wishes {
    /// Takes in an option and its value.
    ///
    /// # Errors
    /// If there is no such option, or the value makes no sense.
    pub(super) fn take(&mut self, name: Name, args: &mut Parser) -> Result<(), Failure> {
        let name = match name {
            Name::Long(name) => name,
            Name::Other(failure) => return Err(failure),
        };
        let options = &mut self.options;
        match &name[..] {
            "only" => options.only.extend(detectors(args)?),
            "skip" => options.skip.extend(detectors(args)?),
            "deny" => options.deny.extend(denied(args)?),
            "threshold" => threshold(&args::text(args)?, options)?,
            "predict" => options.predict = true,
            "settings" => self.file = Some(PathBuf::from(args.value()?)),
            _ => return Err(args::other(Arg::Long(&name))),
        }
        Ok(())
    }

    /// The whole, over the project's settings; what of those concerns nobody is told.
    ///
    /// # Errors
    /// If settings cannot be read, or no detector is left to run.
    pub(super) fn settings(self) -> Result<Settings, Failure> {
        let settings = read_settings(self.file)?.under(self.options);
        if !DETECTORS.iter().any(|detector| settings.options.selects(detector)) {
            return Err(Failure::Usage("`--only` and `--skip` leave no detector to run".into()));
        }
        input::say(&settings.notes());
        Ok(settings)
    }
}

/// Those at `path`, or else the project's.
fn read_settings(path: Option<PathBuf>) -> Result<Settings, Failure> {
    let settings = match path {
        Some(path) if path.as_os_str() == "none" => Ok(Settings::default()),
        Some(path) => Settings::read(&path),
        // Whose working directory is gone has no project.
        None => std::env::current_dir().map_or_else(|_| Ok(Settings::default()), |folder| Settings::nearest(&folder)),
    };
    settings.map_err(|error| Failure::Input(error.to_string()))
}

/// The value of the option that was just read: names of detectors.
fn detectors(args: &mut lexopt::Parser) -> Result<Vec<String>, Failure> {
    let names = args::names(args)?;
    match names.iter().find(|name| !registry::is_known(name)) {
        Some(unknown) => Err(Failure::Usage(registry::unknown(unknown))),
        None => Ok(names),
    }
}

fn denied(args: &mut lexopt::Parser) -> Result<Vec<String>, Failure> {
    let known = |name: String| match &name[..] {
        "warnings" => Ok(WARNING.into()),
        WARNING => Ok(name),
        other if registry::is_known(other) => Ok(name),
        other => {
            Err(Failure::Usage(format!("`--deny {other}` is unknown; there is `--deny warning`, or a detector's name")))
        }
    };
    args::names(args)?.into_iter().map(known).collect()
}

/// `NAME=N`.
fn threshold(text: &str, options: &mut Options) -> Result<(), Failure> {
    let (name, number) = text.split_once('=').unwrap_or((text, ""));
    let threshold = registry::threshold(name.trim())
        .ok_or_else(|| Failure::Usage(format!("there is no threshold `{name}`; all: peerscope explain thresholds")))?;
    let number = number.trim().parse().map_err(|_| {
        Failure::Usage(format!(
            "`--threshold {text}` wants a whole number: --threshold {}={}",
            threshold.name, threshold.default
        ))
    })?;
    options.thresholds.set(threshold, number);
    Ok(())
}
