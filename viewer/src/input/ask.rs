//! Asks `peerscope lines` how often each line of a file ran, and `peerscope print` for the executions of one line.
//!
//! The viewer reads no recording of lines itself, and builds nothing. It runs the command, and keeps its answers here.

pub(crate) mod counts;
pub(crate) mod executions;
mod job;

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::path::{self, PathBuf};
use std::process::Command;
use std::sync::Arc;

use peerscope_trace::model::{Event, SourceId, TestId, Trace};

use self::counts::Counts;
use self::executions::Executions;
use self::job::{Job, Wake};
use crate::data::run::Run;
use crate::data::words::names;
use crate::input::source::SourceFile;
use crate::time::timescale::Span;

/// A list has at most this many executions. They are the last ones, because a run ends with its failure.
const MAX_EXECUTIONS: usize = 100_000;

/// The `peerscope` command beside the viewer, or else the first on the PATH.
pub(crate) fn find_program() -> Option<PathBuf> {
    let beside = env::current_exe().ok().and_then(|own| which::which(own.with_file_name("peerscope")).ok());
    // A relative entry depends on the working directory, from which users do not expect us to start programs.
    beside.or_else(|| which::which_all_global("peerscope").ok()?.find(|file| file.is_absolute()))
}

/// What the command may do to get an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effort {
    /// Only read what is recorded.
    Read,
    /// Also build the tests and replay the run.
    Replay,
}

/// The test that a question is about. The command answers for one test, and a run can have several.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Scope {
    /// Its file of the trace.
    file: SourceId,
    /// The test, if files can have several.
    test: Option<TestId>,
}

impl Scope {
    pub(crate) fn of(event: Event<'_>) -> Scope {
        let trace = event.trace();
        let shares_files = trace.tests().len() > trace.sources().len();
        Scope { file: event.source(), test: if shares_files { event.test() } else { None } }
    }

    /// The name of the test, unless its file identifies it. Two packages can have tests of the same name.
    fn test_name(self, trace: &Trace) -> Option<String> {
        let without_subtest = |test| trace.tests().name(test).split('/').next().unwrap_or_default().to_owned();
        let name = without_subtest(self.test?);
        let all = BTreeSet::from_iter(trace.tests().ids().map(without_subtest));
        (all.len() > trace.sources().len()).then_some(name)
    }
}

/// What every question needs.
pub(crate) struct Asker {
    /// The `peerscope` command, if it is installed.
    pub(crate) program: Option<PathBuf>,
    pub(crate) run: Arc<Run>,
    pub(crate) wake: Wake,
}

impl Asker {
    /// Starts `peerscope OPTIONS -- RUN OPERANDS`. After `--`, no operand can become an option.
    fn start<T: Send + 'static>(
        &self,
        scope: Scope,
        options: &[String],
        operands: &[&str],
        effort: Effort,
        parse: impl FnOnce(&[u8]) -> Result<T, String> + Send + 'static,
    ) -> Request<T> {
        let Some(program) = &self.program else {
            let why = "the `peerscope` command is not installed; put it next to the viewer or on the PATH";
            return Request { effort, answer: Answer::Failed(why.to_owned()) };
        };
        let mut command = Command::new(program);
        command.args(options).arg("--format=json");
        if effort == Effort::Read {
            command.arg("--recorded");
        }
        let trace = self.run.trace();
        command.args(scope.test_name(trace).map(|name| format!("--test={name}")));
        // The command looks for the run in the folders that the path names.
        let file = &trace.source(scope.file).name;
        command.arg("--").arg(path::absolute(file).unwrap_or_else(|_| file.into())).args(operands);
        let answer = match Job::start(command, parse, Arc::clone(&self.wake)) {
            Ok(job) => Answer::Running(job),
            Err(error) => Answer::Failed(format!("cannot start {}: {error}", program.display())),
        };
        Request { effort, answer }
    }
}

/// How far a question has got.
pub(crate) enum Answer<T> {
    Running(Job<T>),
    Ready(T),
    /// The command's messages, escaped. They can have several lines.
    Failed(String),
    Cancelled,
}

/// An answer whose command may have qualified it.
pub(crate) trait Noted {
    /// What the answer lacks, escaped.
    fn notes(&self) -> &[String];
}

/// One run of the command.
pub(crate) struct Request<T> {
    pub(crate) effort: Effort,
    pub(crate) answer: Answer<T>,
}

impl<T: Noted> Request<T> {
    pub(crate) fn ready(&self) -> Option<&T> {
        match &self.answer {
            Answer::Ready(answer) => Some(answer),
            _ => None,
        }
    }

    /// Whether a replay could give a better answer.
    pub(crate) fn needs_replay(&self) -> bool {
        match &self.answer {
            Answer::Running(_) => false,
            Answer::Ready(answer) => self.effort == Effort::Read && !answer.notes().is_empty(),
            Answer::Failed(_) | Answer::Cancelled => true,
        }
    }

    fn is_running(&self) -> bool {
        matches!(self.answer, Answer::Running(_))
    }

    /// Takes the result if there is one, and returns whether there was.
    fn poll(&mut self, waits: bool) -> bool {
        let Answer::Running(job) = &self.answer else { return false };
        let Some(result) = job.result(waits) else { return false };
        self.answer = result.map_or_else(Answer::Failed, Answer::Ready);
        true
    }

    fn has_replayed(&self) -> bool {
        self.effort == Effort::Replay && self.ready().is_some()
    }

    fn cancel_replay(&mut self) {
        if self.effort == Effort::Replay && self.is_running() {
            self.answer = Answer::Cancelled;
        }
    }
}

/// Which executions to list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Listed {
    pub(crate) scope: Scope,
    /// The `file:line`, not escaped.
    pub(crate) src: String,
    /// What to evaluate there, in the program's language.
    pub(crate) expression: Option<String>,
    /// A range of the trace's clock, in ns.
    pub(crate) time: Option<Span>,
}

/// The open list of executions.
pub(crate) struct List {
    pub(crate) listed: Listed,
    pub(crate) request: Request<Executions>,
    /// Differs from that of each earlier list of the run.
    pub(crate) number: u64,
}

/// The answers about one run. Dropping one ends its command.
#[derive(Default)]
pub(crate) struct Answers {
    /// By the source file's name in the trace.
    counts: BTreeMap<(Scope, String), Request<Counts>>,
    list: Option<List>,
    lists_opened: u64,
    has_had_counts: bool,
}

impl Answers {
    pub(crate) fn counts(&self, scope: Scope, name: &str) -> Option<&Request<Counts>> {
        self.counts.get(&(scope, name.to_owned()))
    }

    pub(crate) fn list(&self) -> Option<&List> {
        self.list.as_ref()
    }

    /// The executions of the open list, once they are known.
    pub(crate) fn executions(&self) -> Option<&Executions> {
        self.list.as_ref()?.request.ready()
    }

    /// Whether any file has had counts. It never becomes false again, so a layout can depend on it.
    pub(crate) fn has_had_counts(&self) -> bool {
        self.has_had_counts
    }

    pub(crate) fn is_busy(&self) -> bool {
        self.counts.values().any(Request::is_running) || self.list.as_ref().is_some_and(|it| it.request.is_running())
    }

    /// Whether to read the counts of this file now. Files take turns, so that holding a key starts few processes.
    pub(crate) fn wants_counts(&self, scope: Scope, name: &str) -> bool {
        let is_reading = |request: &Request<Counts>| request.effort == Effort::Read && request.is_running();
        self.counts(scope, name).is_none() && !self.counts.values().any(is_reading)
    }

    /// Asks for the counts of `file`, which the trace calls `name`.
    pub(crate) fn count(&mut self, asker: &Asker, scope: Scope, name: &str, file: Arc<SourceFile>, effort: Effort) {
        self.make_way_for(effort);
        let request =
            asker.start(scope, &["lines".to_owned()], &[name], effort, move |json| Counts::parse(json, &file));
        self.counts.insert((scope, name.to_owned()), request);
    }

    /// Opens a list in place of the current one.
    pub(crate) fn open_list(&mut self, asker: &Asker, listed: Listed, effort: Effort) {
        self.make_way_for(effort);
        let mut options = vec!["print".to_owned(), format!("--last={MAX_EXECUTIONS}")];
        if let Some(time) = listed.time {
            // The replay's clock starts with the test's own file.
            let start = asker.run.trace().source(listed.scope.file).begin_ns;
            let own = |at: i64| u64::try_from(at).unwrap_or(0).saturating_sub(start);
            options.push(format!("--time={}ns..{}ns", own(time.begin), own(time.end)));
        }
        let mut operands = vec![listed.src.as_str()];
        operands.extend(listed.expression.as_deref());
        let run = Arc::clone(&asker.run);
        let scope = listed.scope;
        let parse = move |json: &[u8]| Executions::parse(json, run.trace(), scope.file);
        let request = asker.start(scope, &options, &operands, effort, parse);
        self.lists_opened += 1;
        self.list = Some(List { listed, request, number: self.lists_opened });
    }

    pub(crate) fn close_list(&mut self) {
        self.list = None;
    }

    pub(crate) fn cancel_replay(&mut self) {
        self.counts.values_mut().for_each(Request::cancel_replay);
        if let Some(list) = &mut self.list {
            list.request.cancel_replay();
        }
    }

    /// Replays write to the run's folder, so only one runs at a time.
    fn make_way_for(&mut self, effort: Effort) {
        if effort == Effort::Replay {
            self.cancel_replay();
        }
    }

    /// Takes the results that have arrived, or `waits` for all. Returns whether there were any.
    pub(crate) fn poll(&mut self, asker: &Asker, waits: bool) -> bool {
        let mut has_news = false;
        let mut has_replayed = false;
        for request in self.counts.values_mut() {
            if request.poll(waits) {
                has_news = true;
                has_replayed |= request.has_replayed();
                self.has_had_counts |= request.ready().is_some();
            }
        }
        if let Some(list) = &mut self.list
            && list.request.poll(waits)
        {
            has_news = true;
            has_replayed |= list.request.has_replayed();
        }
        if has_replayed {
            self.read_again(asker);
        }
        has_news
    }

    /// Repeats the questions that the old recording could not answer, because a replay has left a new one.
    fn read_again(&mut self, asker: &Asker) {
        self.counts.retain(|_, request| request.effort == Effort::Replay || !request.needs_replay());
        if let Some(List { listed, request, .. }) = &self.list
            && request.effort == Effort::Read
            && request.needs_replay()
        {
            self.open_list(asker, listed.clone(), Effort::Read);
        }
    }
}

fn escaped(notes: &[String]) -> Vec<String> {
    notes.iter().map(|note| names::safe(note, names::MAX_TEXT)).collect()
}

fn unreadable(subcommand: &str, error: &serde_json::Error) -> String {
    let error = names::safe(&error.to_string(), names::MAX_TEXT);
    format!("cannot read the answer of `peerscope {subcommand}`: {error}; use the same version as the viewer's")
}
