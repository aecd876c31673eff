//! `peerscope soak`: one command many times, since some mistakes show once in a thousand runs; and what made it fail.

mod causes;
mod runs;

use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

use lexopt::Arg;

use self::runs::Plan;
use super::args::{self, Format};
use super::os;
use super::output::Output;
use super::wishes::Wishes;
use super::{Command, Exit, Failure};

pub(super) const COMMAND: Command = Command {
    name: "soak",
    arguments: "[options] -- CMD...",
    usage: "[-n 100] [-j N] [--until-failure] [--stall 10s] [--time-limit 2min] [-o FOLDER] [--keep] [--format text|json] [--only A,B] [--skip A] [--deny warning] [--predict] [--threshold NAME=N] [--settings FILE|none] -- CMD...",
    summary: "runs a program many times, checks each run, and groups those that fail by their causes",
    help: "
  CMD...             the program and its arguments; `{run}` in them becomes the run's number (1, 2, ...), and so
                     does the variable PEERSCOPE_SOAK_RUN: a seed, a port, a folder
  -n N               how many runs (default: 100)
  -j N               how many at once (default: as many as there are processors)
  --until-failure    begin no further run once one has failed
  --stall TIME       end a run once a task has been hung for this long; idle is not hung (default: 10s)
  --time-limit TIME  end a run that takes longer (default: 2min)
  -o FOLDER          keep what is left of failed runs here (default: a new one, NAME.PID.soak)
  --keep             keep the others as well
  --format FORMAT    text (default) or json
  --only, --skip, --deny, --predict, --threshold, --settings
                     what to look for, and what of it counts: as with `check`
A run fails if its exit status is not 0, if it has to be ended, or if its trace has a finding of severity error. Of
each failed run its traces and its output stay, in a folder that is called by its number. Ctrl-C ends all, and tells
what there is so far.
Exit status: 0 no run failed; 1 some did; 2 unusable arguments, or the program cannot be run; 130 interrupted, and
none had failed.",
    fails_with: Exit::Unusable,
    run,
};

fn run(args: &mut lexopt::Parser) -> Result<Exit, Failure> {
    let (plan, format) = parse(args)?;
    let causes = runs::all(&plan)?;
    let mut out = Output::new();
    let written = match format {
        Format::Text => causes.write_text(&mut out),
        Format::Json => causes.write_json(&mut out),
    };
    let exit = match causes.failed() {
        0 if causes.is_interrupted => Exit::Status(128 + os::SIGINT as u8),
        0 => Exit::Clean,
        _ => Exit::Found,
    };
    match written.and_then(|()| out.flush()) {
        // What was found does not depend on how much of it somebody reads.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(exit),
        other => other.map(|()| exit).map_err(Failure::from),
    }
}

fn parse(args: &mut lexopt::Parser) -> Result<(Plan, Format), Failure> {
    let (mut runs, mut at_once, mut format, mut folder) = (100, None, Format::Text, None);
    let (mut until_failure, mut keep) = (false, false);
    let (mut stall, mut time_limit) = (Duration::from_secs(10), Duration::from_secs(120));
    let mut wishes = Wishes::default();
    while let Some(arg) = args.next()? {
        match arg {
            Arg::Short('n') => runs = count(args)?,
            Arg::Short('j') => at_once = Some(count(args)?),
            Arg::Short('o') | Arg::Long("output") => folder = Some(PathBuf::from(args.value()?)),
            Arg::Long("until-failure") => until_failure = true,
            Arg::Long("keep") => keep = true,
            Arg::Long("stall") => stall = args::parsed::<args::Time>(args)?.0,
            Arg::Long("time-limit") => time_limit = args::parsed::<args::Time>(args)?.0,
            Arg::Long("format") => format = args::parsed(args)?,
            Arg::Value(program) => {
                let arguments = args.raw_args()?.collect();
                let folder = folder.unwrap_or_else(|| named_after(Path::new(&program)));
                let at_once =
                    at_once.unwrap_or_else(|| std::thread::available_parallelism().map_or(1, NonZeroUsize::get));
                let settings = wishes.settings()?;
                let plan = Plan {
                    runs,
                    at_once,
                    until_failure,
                    stall,
                    time_limit,
                    folder,
                    keep,
                    settings,
                    program,
                    arguments,
                };
                return Ok((plan, format));
            }
            other => wishes.take(other.into(), args)?,
        }
    }
    Err(Failure::Usage("the program to run is missing".into()))
}

/// The value of the option that was just read: a number, at least 1.
fn count(args: &mut lexopt::Parser) -> Result<usize, Failure> {
    let text = args::text(args)?;
    let number = text.parse::<NonZeroUsize>().map(NonZeroUsize::get);
    number.map_err(|_| Failure::Usage(format!("`{text}` is no number of runs; give 1 or more")))
}

/// A folder that no other soak has.
fn named_after(program: &Path) -> PathBuf {
    let name = program.file_stem().unwrap_or(program.as_os_str()).to_string_lossy();
    PathBuf::from(format!("{name}.{}.soak", std::process::id()))
}
