//! `peerscope convert`: converts a trace from one file format to another.

mod export;

use std::collections::HashSet;
use std::fs::{self, File, OpenOptions};
use std::io::{self, BufWriter, IsTerminal, Write};
use std::path::{Path, PathBuf};

use peerscope_run::os::{SIGHUP, SIGINT, SIGTERM, Signals};
use peerscope_search::results::Exit;
use peerscope_trace::read;

use self::export::Exporter;
use super::output::{self, backup};
use super::{Failure, runs};

const HELP: &str = "\
Unreadable parts of IN are reported on stderr and recorded in OUT as `lost` events, or in a .pftrace file as coverage gaps.

Examples:
  peerscope convert run.pscope run.jsonl
  peerscope convert run.pscope run.pftrace
  peerscope convert --to jsonl *.pscope converted/";

/// Convert a trace to .pscope, .jsonl or Perfetto's .pftrace
#[derive(clap::Args)]
#[command(after_help = HELP, override_usage = "peerscope convert [OPTIONS] [IN]... <OUT>")]
pub(super) struct Args {
    /// IN is a trace, a log, `-` for stdin, or the number of a bug [default: the latest run]. Several need a directory as OUT, or
    /// are merged into one .pftrace file. OUT is a file, an existing directory, or `-` for stdout. A previous file is kept as
    /// OUT.N.bak
    #[arg(value_name = "IN|OUT", required = true)]
    paths: Vec<PathBuf>,
    /// Select the output format [default: OUT's extension; jsonl for stdout or a directory]
    #[arg(long = "to", value_name = "FORMAT", value_parser = export::names())]
    format: Option<String>,
}

pub(super) fn run(args: Args) -> Result<Exit, Failure> {
    let Args { paths: mut from, format } = args;
    let to = &from.pop().unwrap_or_default();
    // A single trace is more likely an input whose output was forgotten.
    if from.is_empty() && to.is_file() {
        return Err(Failure::Usage(format!("{} exists; name both <IN> and <OUT>", to.display())));
    }
    let mut skipped = Vec::new();
    let from = &peerscope_trace::read::with_logs(&runs::all(&from)?, &[], &mut skipped);
    super::input::say(&skipped);
    let is_stdout = to.as_os_str() == "-";
    let exporter = match format {
        Some(format) => export::by_extension(&Path::new("OUT").with_extension(format)),
        None if is_stdout || to.is_dir() && export::by_extension(to).is_err() => Ok(export::TEXT),
        None => export::by_extension(to),
    };
    let exporter = exporter.map_err(Failure::Usage)?;
    if is_stdout {
        if exporter.extension != export::TEXT.extension && io::stdout().is_terminal() {
            return Err(Failure::Usage("the output is binary; redirect it to a file or a pipe".into()));
        }
        let mut out = output::stdout();
        (exporter.write)(from, &mut out)?;
        out.flush()?;
        return Ok(Exit::Clean);
    }
    let inside =
        |input: &Path| to.join(input.file_stem().unwrap_or("trace".as_ref())).with_added_extension(exporter.extension);
    let jobs: Vec<_> = match to.is_dir() && export::by_extension(to).is_err() {
        true => from.chunks(1).map(|input| (input, inside(&input[0]))).collect(),
        false => vec![(&from[..], to.clone())],
    };
    let mut outputs = HashSet::new();
    for (_, to) in &jobs {
        let name = to.display();
        if to.exists() && from.iter().any(|from| read::is_same_file(from, to)) {
            return Err(Failure::Usage(format!("{name}: input and output are the same file; choose another output")));
        } else if to.exists() && !to.is_file() {
            return Err(Failure::Input(format!("cannot write {name}: not a regular file; use `-` for stdout")));
        } else if !outputs.insert(to) {
            return Err(Failure::Usage(format!("{name}: two inputs have this output; convert them separately")));
        }
    }
    let beside = jobs[0].1.with_file_name(format!(".peerscope.{}.tmp", std::process::id()));
    remove_if_interrupted(Signals::block(&[SIGINT, SIGTERM, SIGHUP]), beside.clone());
    jobs.iter().try_for_each(|(from, to)| replace(from, &beside, to, exporter))?;
    Ok(Exit::Clean)
}

/// Writes to `beside` and renames it, so that `to` is never a partial file.
fn replace(from: &[PathBuf], beside: &Path, to: &Path, exporter: &Exporter) -> Result<(), Failure> {
    let failed = |error: io::Error| Failure::Input(format!("cannot write {}: {error}", to.display()));
    let written = create(beside).map_err(failed).and_then(|file| {
        let mut out = BufWriter::with_capacity(1 << 20, file);
        (exporter.write)(from, &mut out)?;
        out.flush().map_err(failed)?;
        if !backup::have_same_content(beside, to) {
            backup::keep(to)?;
        }
        fs::rename(beside, to).map_err(failed)
    });
    if written.is_err() {
        // The error is ignored because the file may not have been created.
        let _ = fs::remove_file(beside);
    }
    written
}

/// Removes the temporary file at `path` and exits when a signal arrives, so that Ctrl-C leaves no partial file.
fn remove_if_interrupted(signals: Signals, path: PathBuf) {
    // The thread is never joined: the process exits as soon as the file is written.
    std::thread::spawn(move || {
        let caught = loop {
            if let Some(caught) = signals.wait(std::time::Duration::from_secs(60)) {
                break caught;
            }
        };
        // Removal fails harmlessly if the file is already complete and renamed.
        let _ = fs::remove_file(&path);
        std::process::exit(128 + caught.signal);
    });
}

/// A new file that, like every trace, only its owner can read.
fn create(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.open(path)
}
