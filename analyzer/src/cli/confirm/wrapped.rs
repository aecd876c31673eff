//! Runs `confirm` for the test commands that a wrapper such as `make` starts.

use peerscope_run::shell;
use peerscope_run::wrapper::Wrapper;
use peerscope_search::compare::Comparison;
use peerscope_search::saved::Saved;

use super::answer::Answer;
use super::build::Setup;
use super::compare;
use crate::cli::args::launch;
use crate::cli::versions::Versions;
use crate::cli::{Failure, progress};

/// Compares under each test command of a wrapper such as `make`, until the old version fails under one.
pub(super) fn compare(
    setup: &Setup,
    comparison: &Comparison,
    mut versions: Versions,
    given: Option<Saved>,
) -> Result<Answer, Failure> {
    let mut wrapper = Wrapper::start(&setup.command, progress::STDERR)?;
    let mut answer = Answer::default();
    while let Some(call) = wrapper.next_call() {
        let line = shell::line(&call.command);
        let repeated = [setup.repeated.clone(), wrapper.replay_options(&call)].concat();
        let setup = Setup { command: launch::without_reports(&call.command), repeated, ..setup.clone() };
        // All commands share one limit of time.
        let comparison = Comparison { used: answer.took, ..comparison.within(&format!("call-{}", wrapper.calls)) };
        answer = call.enter(|| {
            versions.follow_working_directory()?;
            compare::compare(&setup, &comparison, &versions, given.clone())
        })??;
        if wrapper.calls > 1 {
            answer.evidence.notes.push(format!("the new version has run only `{line}`"));
        }
        if answer.is_interrupted || answer.evidence.are_versions_equal {
            return Ok(answer);
        }
        if !answer.evidence.known.is_empty() || !answer.failures.is_empty() {
            answer.evidence.notes.push(format!("not checked: any test command after `{line}`"));
            return Ok(answer);
        }
        wrapper.pass_on();
    }
    answer.is_interrupted = wrapper.is_interrupted();
    if !answer.is_interrupted && !wrapper.finish(wrapper.calls > 0)? {
        answer.evidence.notes.push(format!("not checked: the rest of `{}`, which has failed", wrapper.line));
    }
    Ok(answer)
}
