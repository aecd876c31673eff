//! `--invariants`: checks each run against SQL and Python invariants, in one process of the Python package.
//!
//! That process first prints the names of the invariants. It then reads requests, and answers each with the contents of
//! a findings file. Each of these is one line of JSON; a string is an error. The process ends when its input does.

use std::io::{self, BufRead, BufReader, Write};
use std::path::{self, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use peerscope_detect::detect::custom::{Custom, Timing};
use peerscope_detect::facts::Facts;
use peerscope_detect::finding::{Gap, Outcome};
use peerscope_report::report::custom::{self, Invariant};
use peerscope_report::settings::Settings;
use peerscope_report::words::story;
use peerscope_trace::model::Trace;
use serde_json::json;

use crate::cli::companion;

const PROGRAM: &str = "peerscope-verify";
const INSTALL: &str = "run `pip install ./analyzer/python` in a clone of this version of Peerscope";

/// Adds the invariants in `files` to the detectors of `settings`.
pub(super) fn add(files: &[PathBuf], settings: &mut Settings) -> Result<(), String> {
    // A search reads its settings again for each call of `go test` or `cargo test`.
    static SERVER: OnceLock<Result<Arc<Server>, String>> = OnceLock::new();
    if files.is_empty() {
        return Ok(());
    }
    let server = SERVER.get_or_init(|| Server::start(files, settings).map(Arc::new)).clone()?;
    for name in &server.names {
        let name = custom::new_name(name, &|name| settings.options.knows(name))
            .map_err(|why| format!("invalid invariant `{name}`: {why}"))?;
        settings.options.thresholds.custom_mut().push(Arc::new(Script { name, server: server.clone() }));
    }
    Ok(())
}

#[derive(Debug)]
struct Server {
    names: Vec<String>,
    process: Mutex<(Child, BufReader<ChildStdout>)>,
    /// The first error. No later run is checked.
    error: OnceLock<String>,
}

impl Server {
    fn start(files: &[PathBuf], settings: &Settings) -> Result<Server, String> {
        let program = companion::find(PROGRAM).ok_or_else(|| {
            format!("--invariants needs the Python package, whose `{PROGRAM}` is not on the PATH; {INSTALL}")
        })?;
        let mut command = Command::new(&program);
        command.arg("--serve").arg(settings.path.as_deref().unwrap_or("none".as_ref())).args(files);
        let started = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut child = started.map_err(|error| format!("cannot start {}: {error}", program.display()))?;
        let mut replies = BufReader::new(child.stdout.take().ok_or("cannot read from the invariants' process")?);
        let names = serde_json::from_str(&read_reply(&mut replies)?);
        let names = names.map_err(|_| format!("{} does not support --invariants; {INSTALL}", program.display()))?;
        Ok(Server { names, process: Mutex::new((child, replies)), error: OnceLock::new() })
    }

    fn evaluate(&self, name: &str, trace: &Trace) -> Result<Vec<Invariant>, String> {
        let files: io::Result<Vec<_>> = trace.sources().iter().map(|source| path::absolute(&source.name)).collect();
        let files = serde_json::to_value(files.map_err(|it| it.to_string())?).map_err(|it| it.to_string())?;
        let (child, replies) = &mut *self.process.lock().unwrap_or_else(PoisonError::into_inner);
        let is_sent = child.stdin.as_mut().is_some_and(|input| writeln!(input, "{}", json!([name, files])).is_ok());
        let reply = read_reply(replies)?;
        if !is_sent || reply.is_empty() {
            return Err(format!("invariant `{name}`: its process has ended without a result; see its output above"));
        }
        custom::parse(reply.as_bytes(), trace)
    }
}

/// Returns an empty line if the process has ended.
fn read_reply(replies: &mut impl BufRead) -> Result<String, String> {
    let mut line = String::new();
    replies.read_line(&mut line).map_err(|error| format!("cannot read from {PROGRAM}: {error}"))?;
    serde_json::from_str::<String>(&line).map_or(Ok(line), Err)
}

/// One invariant.
#[derive(Debug)]
struct Script {
    name: &'static str,
    server: Arc<Server>,
}

impl Custom for Script {
    fn name(&self) -> &'static str {
        self.name
    }

    fn summary(&self) -> String {
        "an invariant in SQL or Python".into()
    }

    fn run(&self, facts: &Facts<'_>) -> Outcome {
        let (trace, name) = (facts.trace(), self.name);
        let invariants = match self.error().map_or_else(|| self.server.evaluate(name, trace), Err) {
            Ok(invariants) => invariants,
            Err(error) => {
                self.server.error.get_or_init(|| error);
                return Outcome::new(
                    Vec::new(),
                    vec![Gap::everywhere(format!("invariant `{name}`, which has crashed"))],
                );
            }
        };
        let mut outcome = Outcome::default();
        for mut invariant in invariants {
            for mut violation in std::mem::take(&mut invariant.violations) {
                for witness in violation.witnesses.iter_mut().filter(|witness| witness.text.is_empty()) {
                    witness.text = story::sentence(facts, trace.event(witness.event));
                }
                outcome.findings.push(custom::finding(trace, &invariant, &violation));
            }
        }
        outcome
    }

    fn timing(&self) -> Timing {
        Timing::Unknown
    }

    fn error(&self) -> Option<String> {
        self.server.error.get().cloned()
    }
}
