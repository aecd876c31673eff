//! Searches each test command that a wrapper such as `make` runs, while the wrapper waits for it.

use std::{env, fs};

use super::part::Part;
use super::summary::Summary;
use crate::cli::{Exit, Failure, progress};
use crate::runner::wrapper::Wrapper;
use crate::runner::{cache, shell};

/// Only its end shows how many commands a wrapper has. One that was not expected gets this fraction of the time on top.
const UNEXPECTED: u32 = 5;
const MAX_REPETITIONS: usize = 3;

/// Returns `None` if no command has any tests.
pub(super) fn search(whole: &Part<'_>) -> Result<Option<Summary>, Failure> {
    let directory = std::path::absolute(&whole.directory).map_err(Failure::at(&whole.directory))?;
    let count_file = cache::directory("searches")?.join(cache::key((env::current_dir().ok(), &whole.command)));
    let expected = fs::read_to_string(&count_file).ok().and_then(|text| text.parse::<u8>().ok()).unwrap_or(1);
    let mut wrapper = Wrapper::start(&whole.command, progress::STDERR)?;
    let mut all = None::<Summary>;
    let mut searched = Vec::new();
    while let Some(call) = wrapper.next_call() {
        // A script may repeat its tests until they fail. It may also change a file between two equal calls.
        if searched.iter().filter(|other| **other == call).count() >= MAX_REPETITIONS {
            let gap = format!("the rest of `{}`, which keeps repeating its tests", wrapper.line);
            all.iter_mut().for_each(|summary| summary.gaps.push(gap.clone()));
            return Ok(all);
        }
        let line = shell::line(&call.command);
        let left = whole.time.saturating_sub(all.as_ref().map(|it| it.elapsed).unwrap_or_default());
        let time = match u32::from(expected).saturating_sub(searched.len() as u32) {
            0 => left.max(whole.time / UNEXPECTED),
            remaining => (left / remaining).max(whole.time / u32::from(expected)),
        };
        progress::STDERR.note(&format!("searching `{line}`"));
        let directory = directory.join(format!("call-{}", wrapper.calls));
        let part =
            Part { command: call.command.clone(), inside: wrapper.replay_options(&call), time, directory, ..*whole };
        let summary = call.enter(|| part.search(None))?.unwrap_or_else(|failure| Some(Summary::of_error(&failure)));
        let _ = fs::remove_dir(&part.directory);
        searched.push(call);
        all = all.into_iter().chain(summary).reduce(Summary::followed_by);
        if all.as_ref().is_some_and(|it| it.is_interrupted || whole.args.until_failure && it.exit() == Exit::Found) {
            return Ok(all);
        }
    }
    let _ = fs::write(count_file, searched.len().to_string());
    match (wrapper.check(), &mut all) {
        (Err(error), Some(summary)) => summary.errors.push(error.to_string()),
        (result, _) => result?,
    }
    Ok(all)
}
