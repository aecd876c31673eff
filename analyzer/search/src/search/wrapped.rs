//! Searches each test command that a wrapper such as `make` runs, while the wrapper waits for it.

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

struct Searched {
    call: Call,
    /// [`Call::sources`] when the search ended.
    sources: String,
    reply: Reply,
}

/// Returns `None` if no command has any tests.
pub fn search(whole: &Request<'_>) -> Result<Option<Summary>, Error> {
    let directory = std::path::absolute(&whole.directory).map_err(Error::at(&whole.directory))?;
    let count_file = cache::directory("searches")?.join(cache::key((env::current_dir().ok(), &whole.command)));
    let expected = fs::read_to_string(&count_file).ok().and_then(|text| text.parse::<u8>().ok()).unwrap_or(1);
    let mut wrapper = Wrapper::start(&whole.command, whole.observer)?;
    let mut all = None::<Summary>;
    let mut searched = Vec::<Searched>::new();
    let mut gaps = Vec::new();
    let mut repetitions = Vec::new();
    let is_complete = loop {
        let Some(call) = wrapper.next_call() else { break !wrapper.is_interrupted() };
        if let Some(earlier) = searched.iter().rfind(|it| it.call == call && it.sources == call.sources()) {
            repetitions.push(Instant::now());
            if repetitions.len() > MAX_REPETITIONS && repetitions[0].elapsed() > MAX_REPEATING {
                gaps.push(format!("the rest of `{}`, which keeps repeating its tests", wrapper.line));
                wrapper.stop();
                break false;
            }
            let gap = format!("repeated calls of `{}`, which got the result of the first", shell::line(&call.command));
            if !gaps.contains(&gap) {
                gaps.push(gap);
            }
            call.write_profile();
            wrapper.answer(&earlier.reply);
            continue;
        }
        repetitions.clear();
        let line = shell::line(&call.command);
        let left = whole.time.saturating_sub(all.as_ref().map(|it| it.elapsed).unwrap_or_default());
        let time = match u32::from(expected).saturating_sub(searched.len() as u32) {
            0 => left.max(whole.time / UNEXPECTED),
            remaining => (left / remaining).max(whole.time / u32::from(expected)),
        };
        whole.observer.note(&format!("searching `{line}`"));
        let directory = directory.join(format!("call-{}", wrapper.calls));
        let inside = wrapper.replay_options(&call);
        let part = Request { command: call.command.clone(), inside, time, directory, ..whole.clone() };
        let summary = match call.enter(|| super::search_command(&part, None)).flatten() {
            Ok(summary) => summary,
            // Ctrl-C has ended the compiler too.
            Err(_) if wrapper.is_interrupted() => None,
            Err(failure) => Some(Summary::of_error(&failure)),
        };
        let _ = fs::remove_dir(&part.directory);
        let reply = reply(&part, summary.as_ref().unwrap_or(&Summary::default()));
        all = all.into_iter().chain(summary).reduce(Summary::followed_by);
        if wrapper.is_interrupted() || all.as_ref().is_some_and(|it| it.is_interrupted) {
            wrapper.stop();
            break false;
        }
        let sources = call.sources();
        match reply {
            Reply::Run => wrapper.pass_on(),
            Reply::Exit { .. } => wrapper.answer(&reply),
        }
        searched.push(Searched { call, sources, reply });
        if whole.until_failure && all.as_ref().is_some_and(|it| it.exit() == Exit::Found) {
            break false;
        }
    };
    if is_complete {
        let _ = fs::write(count_file, searched.len().to_string());
        match (wrapper.finish(searched.iter().any(|it| it.reply.is_failure())), &mut all) {
            (Ok(true), _) => {}
            (Ok(false), _) => gaps.push(format!("any tests that `{}` runs only after these have passed", wrapper.line)),
            (Err(error), Some(summary)) => summary.errors.push(error.to_string()),
            (Err(error), None) => return Err(error),
        }
    } else if wrapper.is_interrupted() {
        gaps.push(format!("the rest of `{}`, which was interrupted", wrapper.line));
        all.get_or_insert_with(|| Summary { seed: whole.seed, ..Summary::default() }).is_interrupted = true;
    }
    if let Some(summary) = &mut all {
        summary.gaps.add_lesser(gaps);
    }
    Ok(all)
}

/// Returns what the wrapper gets for a command with these results.
fn reply(part: &Request<'_>, summary: &Summary) -> Reply {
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

fn mark(test: &Test) -> Mark {
    match test.result {
        TestResult::Passed => Mark::Pass,
        TestResult::Skipped => Mark::Skip,
        TestResult::Flaky if test.is_known() => Mark::Pass,
        _ => Mark::Fail,
    }
}
