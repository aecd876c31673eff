//! `peerscope check`: what went wrong in a run.

use std::io::{self, Write};
use std::path::PathBuf;

use lexopt::Arg;
use peerscope_analyzer::read::{self, Reading};
use peerscope_analyzer::report::{self, Detail, FORMATS, Format, Report};
use peerscope_analyzer::settings::Settings;

use super::args;
use super::output::{self, Output};
use super::wishes::Wishes;
use super::{Command, Exit, Failure, input, progress};

pub(super) const COMMAND: Command = Command {
    name: "check",
    arguments: "TRACE... [options]",
    usage: "TRACE... [--each] [--all] [--verbose] [--format text|json] [--only A,B] [--skip A] [--deny warning] [--predict] [--strict] [--sim] [--source-root DIR] [--threshold NAME=N] [--settings FILE|none]",
    summary: "what went wrong in a run, with the events that prove it",
    help: "
  TRACE              a .pscope file, a .jsonl file, or a folder of them; several are one run
  --each             check each file by itself, also each of a folder; one that cannot be read
                     leads to exit status 2, after the report on the others
  --all              list every occurrence of a bug as a finding of its own
  --verbose          show all witnesses and gaps, and list the clean and inapplicable detectors
  --format FORMAT    text (default) or json
  --only A,B         run these detectors only (their names: peerscope explain)
  --skip A,B         leave these detectors out
  --deny warning     warnings lead to exit status 1 as well; so do all findings of detectors named here
  --predict          look further for deadlocks and races that did not happen and could have; takes longer
  --strict           exit status 3 if nothing was found, but not everything could be checked
  --sim              simulated times, of a program that ran under a simulator
  --source-root DIR  quote source lines from below DIR (default: the working directory)
  --threshold N=20   another number for a detector to compare with (all: peerscope explain thresholds)
  --settings FILE    the project's settings; default: the nearest peerscope.toml above the working directory.
                     What is asked for here goes before them; with `none` there are none",
    fails_with: Exit::Unusable,
    run,
};

struct Args {
    traces: Vec<PathBuf>,
    each: bool,
    format: &'static Format,
    detail: Detail,
    strict: bool,
    settings: Settings,
}

fn run(args: &mut lexopt::Parser) -> Result<Exit, Failure> {
    let args = parse(args)?;
    let (report, all_read) = if args.each { judge_each(&args)? } else { (judge(&args.traces, &args)?, true) };
    let exit = if all_read { exit(&report, &args) } else { Exit::Unusable };
    if report.traces.is_empty() {
        return Ok(exit);
    }
    let mut out = Output::new();
    let written = args.format.write_detailed(&report, &mut out, output::style(), args.detail);
    match written.and_then(|()| out.flush()) {
        // What was found does not depend on how much of it somebody reads.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(exit),
        other => other.map(|()| exit).map_err(Failure::from),
    }
}

fn parse(args: &mut lexopt::Parser) -> Result<Args, Failure> {
    let mut traces = Vec::new();
    let (mut each, mut format, mut strict) = (false, &FORMATS[0], false);
    let mut detail = Detail::default();
    let mut wishes = Wishes::default();
    while let Some(arg) = args.next()? {
        match arg {
            Arg::Value(path) => traces.push(path),
            Arg::Long("each") => each = true,
            Arg::Long("all") => detail.all = true,
            Arg::Long("verbose") | Arg::Short('v') => detail.verbose = true,
            Arg::Long("format") => format = by_name(&args::text(args)?)?,
            Arg::Long("strict") => strict = true,
            Arg::Long("sim") => wishes.options.simulated = true,
            Arg::Long("source-root") => wishes.options.source_root = Some(args.value()?.into()),
            other => wishes.take(other.into(), args)?,
        }
    }
    let traces = args::some(traces)?;
    let settings = wishes.settings()?;
    Ok(Args { traces, each, format, detail, strict, settings })
}

fn by_name(name: &str) -> Result<&'static Format, Failure> {
    FORMATS.iter().find(|format| format.name == name).ok_or_else(|| {
        let known: Vec<_> = FORMATS.iter().map(|format| format.name).collect();
        Failure::Usage(format!("there is no format `{name}`; there are: {}", known.join(", ")))
    })
}

/// The verdict on `paths` as one run.
fn judge(paths: &[PathBuf], args: &Args) -> Result<Report, Failure> {
    let Reading { mut trace, problems, .. } = input::open(paths)?;
    args.settings.complete(&mut trace);
    let say = || format!("checks {} events", trace.len());
    Ok(progress::told(say, || report::check(&trace, &problems, &args.settings.options)))
}

/// The verdicts on all files by themselves, and whether all could be read. What could not is told at once.
fn judge_each(args: &Args) -> Result<(Report, bool), Failure> {
    let mut all_read = true;
    let mut told = |failure: &Failure| {
        super::complain(failure);
        all_read = false;
    };
    let unusable = |error: read::Error| Failure::Input(error.to_string());
    let mut listed = Vec::new();
    for path in &args.traces {
        match read::files(std::slice::from_ref(path)) {
            Ok(_) => listed.push(path.clone()),
            Err(error) => told(&unusable(error)),
        }
    }
    let (files, notes) = read::files(&listed).map_err(unusable)?;
    input::say(&notes);
    let mut all = Report { simulated: args.settings.options.simulated, ..Report::default() };
    for file in files {
        match judge(std::slice::from_ref(&file), args) {
            Ok(report) => all.append(report),
            Err(failure) => told(&failure),
        }
    }
    Ok((all, all_read))
}

fn exit(report: &Report, args: &Args) -> Exit {
    if report.fails(&args.settings.options) {
        Exit::Found
    } else if args.strict && !report.is_complete() {
        Exit::Unchecked
    } else {
        Exit::Clean
    }
}
