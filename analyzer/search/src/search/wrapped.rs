//! Searches each test command that a wrapper such as `make` runs, while the wrapper waits for it.

use std::ops::ControlFlow;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use std::{env, fs};

use peerscope_run::wrapper::{Call, Mark, Reply, Wrapper};
use peerscope_run::{Error, cache, shell};

use super::{Request, Scenarios};
use crate::judge::test::TestResult;
use crate::results::Exit;
use crate::results::search::{Summary, Test};

/// Only its end shows how many commands a wrapper has. One that was not expected gets this fraction of the time on top.
const UNEXPECTED: u32 = 5;
/// A wrapper is taken to be endless once it has only repeated its calls, both this often and for this long.
const MAX_REPETITIONS: usize = 10;
const MAX_REPEATING: Duration = Duration::from_secs(20);

/// A call whose tests have been searched.
struct Searched {
    call: Call,
    /// [`Call::sources`] when the search ended.
    sources: String,
    reply: Reply,
}

/// The search of all test commands of a wrapper.
struct Search<'r> {
    whole: &'r Request<'r>,
    /// Each call has its own directory in this one.
    directory: PathBuf,
    /// How many test commands the wrapper had in the last complete search.
    expected_calls: u32,
    /// The results so far. It is `None` while no command has had any tests.
    summary: Option<Summary>,
    searched: Vec<Searched>,
    /// When the wrapper has repeated an earlier call, since its last new one.
    repetitions: Vec<Instant>,
    gaps: Vec<String>,
    wrapper: Wrapper,
}

/// Runs the wrapper, and searches each of its test commands. Returns `None` if no command has any tests.
pub(super) fn search(whole: &Request<'_>) -> Result<Option<Summary>, Error> {
    let directory = std::path::absolute(&whole.directory).map_err(Error::at(&whole.directory))?;
    // The time is divided among the commands, but only the wrapper's end shows how many it has. The cache has the count of the
    // last search.
    let count_file = cache::directory("searches")?.join(cache::key((env::current_dir().ok(), &whole.command)));
    let earlier_count = fs::read_to_string(&count_file).ok().and_then(|text| text.parse::<u8>().ok());
    let mut search = Search {
        whole,
        directory,
        expected_calls: earlier_count.unwrap_or(1).into(),
        summary: None,
        searched: Vec::new(),
        repetitions: Vec::new(),
        gaps: Vec::new(),
        wrapper: Wrapper::start(&whole.command, whole.observer)?,
    };

    let has_run_to_end = search.answer_calls();
    if has_run_to_end {
        // The next search divides its time by this number.
        let _ = fs::write(count_file, search.searched.len().to_string());
        search.finish()?;
    } else if search.wrapper.is_interrupted() {
        search.note_interruption();
    }

    if let Some(summary) = &mut search.summary {
        summary.gaps.add_lesser(search.gaps);
    }
    Ok(search.summary)
}

impl Search<'_> {
    /// Answers the calls of the wrapper, one after the other. Returns whether the wrapper has come to its end by itself.
    fn answer_calls(&mut self) -> bool {
        while let Some(call) = self.wrapper.next_call() {
            let same_call =
                self.searched.iter().rposition(|earlier| earlier.call == call && earlier.sources == call.sources());
            let next = match same_call {
                Some(index) => self.answer_repeated(&call, index),
                None => self.answer_new(call),
            };
            if next.is_break() {
                return false;
            }
        }
        !self.wrapper.is_interrupted()
    }

    /// Gives `call` the reply of the searched call with this `index`, which had the same command and sources.
    ///
    /// It stops a wrapper that seems to repeat its calls forever.
    fn answer_repeated(&mut self, call: &Call, index: usize) -> ControlFlow<()> {
        self.repetitions.push(Instant::now());
        let is_endless = self.repetitions.len() > MAX_REPETITIONS && self.repetitions[0].elapsed() > MAX_REPEATING;
        if is_endless {
            self.gaps.push(format!("the rest of `{}`, which keeps repeating its tests", self.wrapper.line));
            self.wrapper.stop();
            return ControlFlow::Break(());
        }

        let gap = format!("repeated calls of `{}`, which got the result of the first", shell::shareable(&call.command));
        if !self.gaps.contains(&gap) {
            self.gaps.push(gap);
        }
        call.write_profile();
        self.wrapper.answer(&self.searched[index].reply);
        ControlFlow::Continue(())
    }

    /// Searches the tests of a new `call`, and gives the wrapper the result. It breaks after an interruption, and after the
    /// first failure with `--until-failure`.
    fn answer_new(&mut self, call: Call) -> ControlFlow<()> {
        self.repetitions.clear();
        let reply = self.search_call(&call);
        let is_interrupted = self.summary.as_ref().is_some_and(|summary| summary.is_interrupted);
        if self.wrapper.is_interrupted() || is_interrupted {
            self.wrapper.stop();
            return ControlFlow::Break(());
        }

        // The wrapper may change the sources as soon as it has its reply.
        let sources = call.sources();
        match reply {
            Reply::Run => self.wrapper.pass_on(),
            Reply::Exit { .. } => self.wrapper.answer(&reply),
        }
        self.searched.push(Searched { call, sources, reply });

        let has_found_enough =
            self.whole.until_failure && self.summary.as_ref().is_some_and(|summary| summary.exit() == Exit::Found);
        if has_found_enough { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    /// Searches the tests of `call`, and adds the results to those so far. Returns the reply for the wrapper.
    fn search_call(&mut self, call: &Call) -> Reply {
        self.whole.observer.note(&format!("searching `{}`", shell::shareable(&call.command)));
        let part = Request {
            command: call.command.clone(),
            inside: self.wrapper.replay_options(call),
            time: self.time_for_next_call(),
            directory: self.directory.join(format!("call-{}", self.wrapper.calls)),
            ..self.whole.clone()
        };
        let summary = match call.enter(|| super::search_command(&part, None)).flatten() {
            Ok(summary) => summary,
            // Ctrl-C has ended the compiler too.
            Err(_) if self.wrapper.is_interrupted() => None,
            Err(error) => Some(Summary::of_error(&error)),
        };
        // This removes the directory only if no run was kept in it.
        let _ = fs::remove_dir(&part.directory);

        let Some(summary) = summary else { return reply(&part, &Summary::default()) };
        let reply = reply(&part, &summary);
        self.summary = match self.summary.take() {
            Some(earlier) => Some(earlier.followed_by(summary)),
            None => Some(summary),
        };
        reply
    }

    /// Returns the next call's share of the time that is left. It gets a minimum even if the earlier ones have used that up.
    fn time_for_next_call(&self) -> Duration {
        let whole_time = self.whole.time;
        let spent = self.summary.as_ref().map(|summary| summary.elapsed).unwrap_or_default();
        let left = whole_time.saturating_sub(spent);
        let remaining_calls = self.expected_calls.saturating_sub(self.searched.len() as u32);
        // This call was not expected, so no time has been reserved for it.
        if remaining_calls == 0 {
            return left.max(whole_time / UNEXPECTED);
        }
        let equal_share = whole_time / self.expected_calls;
        (left / remaining_calls).max(equal_share)
    }

    /// Ends a wrapper that has made its last call, and notes what follows from its exit status.
    fn finish(&mut self) -> Result<(), Error> {
        // If we have told the wrapper of a failed test, it is expected to fail too.
        let may_fail = self.searched.iter().any(|searched| searched.reply.is_failure());
        match self.wrapper.finish(may_fail) {
            Ok(has_succeeded) => {
                if !has_succeeded {
                    self.gaps.push(format!("any tests that `{}` runs only after these have passed", self.wrapper.line));
                }
            }
            // The results of the earlier commands are still reported.
            Err(error) => match &mut self.summary {
                Some(summary) => summary.errors.push(error.to_string()),
                None => return Err(error),
            },
        }
        Ok(())
    }

    /// Marks the results as interrupted, even if no command has been searched yet.
    fn note_interruption(&mut self) {
        self.gaps.push(format!("the rest of `{}`, which was interrupted", self.wrapper.line));
        let summary = self.summary.get_or_insert_with(|| Summary { seed: self.whole.seed, ..Summary::default() });
        summary.is_interrupted = true;
    }
}

/// Returns what the wrapper gets for a command with these results.
///
/// `part` is the request for that one command. [`Reply::Run`] lets the real command run, in place of a result from us.
fn reply(part: &Request<'_>, summary: &Summary) -> Reply {
    // Only our scenarios have run, and none of the tests that the wrapper has asked for.
    if part.scenarios == Scenarios::Only {
        return Reply::not_run(&part.command);
    }
    let marks = Vec::from_iter(summary.tests.iter().map(|test| (&test.id, mark(test))));
    let reply = Reply::of_tests(&part.command, &marks, &summary.errors);
    let is_unchanged = part.changed_since.is_some() && summary.tests.is_empty();
    let is_partial = is_unchanged || summary.unconcerned > 0 || part.shard.is_some();
    // Success would vouch for tests that have not run, and failure would hide the wrapper's later commands from us.
    if is_partial && !reply.is_failure() { Reply::Run } else { reply }
}

/// Returns the result of `test` as the wrapper sees it. A flaky test passes if its failures are all old or accepted.
fn mark(test: &Test) -> Mark {
    match test.result {
        TestResult::Passed => Mark::Pass,
        TestResult::Skipped => Mark::Skip,
        TestResult::Flaky if test.is_known() => Mark::Pass,
        _ => Mark::Fail,
    }
}
