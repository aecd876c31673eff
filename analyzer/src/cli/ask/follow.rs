//! `peerscope follow`: lists where a run stored, copied and lost one value.

use std::path::{Path, PathBuf};

use peerscope_detect::facts::Facts;
use peerscope_replay::executions;
use peerscope_replay::executions::files::Probe;
use peerscope_replay::forwards::output::{Answer, Limit};
use peerscope_replay::forwards::{self, History, Question, Recording, Sought};
use peerscope_replay::values::Replay;
use peerscope_report::report::duration;
use peerscope_run::launcher::detailed;
use peerscope_run::place;
use peerscope_search::results::Exit;
use peerscope_trace::model::{TestId, Trace};
use peerscope_trace::read::Problem;

use super::Common;
use super::lines::find_all_peers;
use super::run::{self, Run};
use crate::cli::args::times::{self, Times};
use crate::cli::args::{self, Format};
use crate::cli::{Failure, input, output, runs};

/// How many events after the asked time a replay still records, so that a statement follows the last event that counts.
const MARGIN: u32 = 100;

const HELP: &str = "\
In a simulated Go test, it follows the value through variables, maps, slices, structs, longer strings, channels, RPCs and \
encoders. In any other run, it follows the value through the events: operations, messages, log entries and crashes. RUN \
can then also be a trace or a log.

The text folds the steps that repeat a line, and leaves out the least important ones if there are many. --first and \
--last list the steps one by one. The copies at the end are those at the end of --time.

Examples:
  peerscope follow 1 v26                     a value in the run of bug 1
  peerscope follow run 'x 3 7 y' --peer 2
  peerscope follow run 4711 --time ..2s      who has that number after 2 s
  peerscope follow run v26 --last 10

Exit status:
  0  the question was answered, even if nothing has the value
  2  invalid arguments, unreadable input, or a failed replay";

/// List where a run stored, copied and lost a value, and who has it at the end
#[derive(clap::Args)]
#[command(after_help = HELP, override_usage = "peerscope follow [OPTIONS] [RUN] <VALUE>")]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    common: Common,
    /// A string, or an integer. Digits in double quotes are only a string
    #[arg(value_name = "VALUE", allow_negative_numbers = true)]
    value: Option<String>,
    /// Show only this peer: an ID or a name, `CLUSTER/PEER`, or `CLUSTER/` for all of its peers
    #[arg(long, value_name = "PEER")]
    peer: Vec<String>,
    /// Show only this range of simulated time, such as `1.5s..2s` or `3s..`
    #[arg(long, value_name = "FROM..TO", value_parser = times::parse)]
    time: Option<Times>,
    /// Show only the first N steps of those
    #[arg(long, value_name = "N", value_parser = args::count, conflicts_with = "last")]
    first: Option<usize>,
    /// Show only the last N steps of those
    #[arg(long, value_name = "N", value_parser = args::count)]
    last: Option<usize>,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    format: Format,
}

/// What is known of the run.
struct Evidence {
    trace: Trace,
    problems: Vec<Problem>,
    recording: Option<Recording>,
    /// If it is empty, the question is about the whole trace.
    tests: Vec<TestId>,
    notes: Vec<String>,
    source_root: PathBuf,
}

impl Evidence {
    fn follow(self, sought: &Sought, until: u64) -> (Evidence, History) {
        let question = Question { sought, until, tests: &self.tests };
        let history = forwards::follow(&Facts::new(&self.trace, &self.problems), self.recording.as_ref(), question);
        (self, history)
    }
}

pub(in crate::cli) fn run(mut args: Args) -> Result<Exit, Failure> {
    let value = args.value.or_else(|| super::take_question(&mut args.common.run, |_| true));
    let value = value.ok_or_else(|| Failure::Usage("name the <VALUE> to follow".into()))?;
    let sought = Sought::parse(&value).map_err(|why| Failure::Usage(format!("invalid value `{value}`: {why}")))?;
    let path = runs::one(args.common.run.as_deref())?;
    let times = args.time.unwrap_or_default().range;
    let until = *times.end();
    let (evidence, history) = match run::find(&path, &args.common) {
        Ok(run) => follow_in_run(&run, &sought, until)?,
        // A run that cannot be replayed still has its events.
        Err(Failure::Input(_)) if path.exists() => of_files(&path, &args.common)?.follow(&sought, until),
        Err(failure) => return Err(failure),
    };
    let trace = &evidence.trace;
    input::mention(trace, &evidence.problems);
    let peers = find_all_peers(&args.peer, trace)?;
    let answer = Answer {
        trace,
        sought: &sought,
        history: &history,
        peers: &peers,
        from: *times.start(),
        limit: args.first.map(Limit::First).or(args.last.map(Limit::Last)),
        notes: &evidence.notes,
        source_root: Some(&evidence.source_root),
    };
    output::print(Exit::Clean, |out| match args.format {
        Format::Text => answer.write_text(out, output::style()),
        Format::Json => answer.write_json(out),
    })
}

/// The ring keeps only the last statements of a long run. If the value is older, a replay that stops recording at `until`
/// has the earlier ones.
fn follow_in_run(run: &Run, sought: &Sought, until: u64) -> Result<(Evidence, History), Failure> {
    let (mut evidence, history) = of_run(run)?.follow(sought, until);
    let Some(start) = history.unrecorded_start() else { return Ok((evidence, history)) };
    let Some(later) = evidence.trace.events().find(|event| event.ts() > until).map(|event| event.id().0) else {
        if run.recipe.is_own() {
            let time = duration::format(start).replace(' ', "");
            evidence
                .notes
                .push(format!("`--time ..{time}`, or an earlier end, replays the run to record earlier statements"));
        }
        return Ok((evidence, history));
    };
    let probe = Probe { values_until: Some(later.saturating_add(MARGIN)), ..Probe::default() };
    let recording = match run.current_recordings(&[]).into_iter().find(|it| it.extent.probe == probe) {
        Some(recording) => recording,
        None if run.can_replay() => run.record(Some(&probe))?,
        None => return Ok((evidence, history)),
    };
    // A full ring takes over 100 MB.
    drop(evidence);
    Ok(of_recording(run, recording)?.follow(sought, until))
}

fn source_root(run: &Run) -> PathBuf {
    if run.recipe.is_own() { run.recipe.source_root.clone() } else { ".".into() }
}

fn of_recording(run: &Run, recording: executions::Recording) -> Result<Evidence, Failure> {
    let values = Recording::open(&recording.directory).map_err(Failure::Input)?;
    let opened = run.open(recording)?;
    Ok(Evidence {
        trace: opened.trace,
        problems: Vec::new(),
        recording: Some(values),
        tests: opened.tests,
        notes: opened.notes,
        source_root: source_root(run),
    })
}

fn of_run(run: &Run) -> Result<Evidence, Failure> {
    if let Some(recording) = run.with_all_values()? {
        return of_recording(run, recording);
    }
    let reading = input::open(&run.traces())?;
    let all = reading.trace.tests();
    let tests = all.ids().filter(|id| run.is_same_test(&all.id(*id).to_string())).collect();
    let notes = Vec::from_iter(super::note_on_quotes(&run.recipe).into_iter().chain(run.note_on_test()));
    let source_root = source_root(run);
    Ok(Evidence { trace: reading.trace, problems: reading.problems, recording: None, tests, notes, source_root })
}

/// Reads a trace, a log or a folder of them. The folder may have a recording of values.
fn of_files(path: &Path, args: &Common) -> Result<Evidence, Failure> {
    let directories = [path.to_owned(), path.join(detailed::DIRECTORY)];
    let directory = directories.iter().find(|directory| Replay::is_in(directory));
    let recording = directory.map(|it| Recording::open(it)).transpose().map_err(Failure::Input)?;
    let reading = input::open(&directory.map_or_else(|| vec![path.to_owned()], |it| place::traces(it)))?;
    let all = reading.trace.tests();
    let tests = Vec::from_iter(all.ids().filter(|id| args.test.as_deref() == Some(&*all.name(*id))));
    if let (Some(name), []) = (&args.test, &tests[..]) {
        return Err(Failure::Usage(format!("{} has no test `{name}`", path.display())));
    }
    let source_root = ".".into();
    Ok(Evidence { trace: reading.trace, problems: reading.problems, recording, tests, notes: Vec::new(), source_root })
}
