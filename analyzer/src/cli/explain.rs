//! `peerscope explain`: what the detectors look for.

use std::io::Write;

use lexopt::Arg;
use peerscope_analyzer::detect::registry;
use peerscope_analyzer::report::explain;

use super::output::{self, Output};
use super::{Command, Exit, Failure, args};

pub(super) const COMMAND: Command = Command {
    name: "explain",
    arguments: "[DETECTOR]",
    usage: "[DETECTOR [--example] | thresholds]",
    summary: "what the detectors look for: all, one a line, or one in full",
    help: "
  DETECTOR    a detector's name, or a finding's id (`two-leaders-in-term/1`)
  --example   a small trace in which it finds something, in JSON Lines: to check, to view, to change
  thresholds  all numbers that detectors compare with, and why they are what they are;
              `check --threshold NAME=N` or your project's peerscope.toml changes them",
    fails_with: Exit::Unusable,
    run,
};

fn run(args: &mut lexopt::Parser) -> Result<Exit, Failure> {
    let (mut name, mut wants_example) = (None, false);
    while let Some(arg) = args.next()? {
        match arg {
            Arg::Value(value) if name.is_none() => name = Some(value.to_string_lossy().into_owned()),
            Arg::Long("example") => wants_example = true,
            unknown => return Err(args::other(unknown)),
        }
    }
    let mut out = Output::new();
    match name {
        None if wants_example => return Err(Failure::Usage("--example wants the name of a detector".into())),
        None => explain::list(&mut out, output::style())?,
        Some(name) if name == "thresholds" => explain::thresholds(&mut out, output::style())?,
        Some(name) if !wants_example && registry::is_known(&name) && registry::find(&name).is_none() => {
            explain::family(&mut out, output::style(), &name)?
        }
        Some(name) => {
            let detector = name.split('/').next().and_then(registry::find);
            let detector = detector.ok_or_else(|| Failure::Usage(registry::unknown(&name)))?;
            match wants_example {
                true => out.write_all(explain::example(detector).as_bytes())?,
                false => explain::one(&mut out, output::style(), detector)?,
            }
        }
    }
    out.flush()?;
    Ok(Exit::Clean)
}
