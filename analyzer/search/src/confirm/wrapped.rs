//! Runs `confirm` for the test commands that a wrapper such as `make` starts.

use peerscope_run::wrapper::Wrapper;
use peerscope_run::{Error, go, shell};

use super::build::Setup;
use crate::compare::Comparison;
use crate::results::fix::Answer;
use crate::saved::Saved;
use crate::versions::Versions;

/// Compares the versions under each test command of a wrapper such as `make`, until either version fails under one.
///
/// It returns the answer for the last command. It also stops if it is interrupted, or if the versions are equal.
pub(crate) fn compare(
    setup: &Setup,
    comparison: &Comparison,
    mut versions: Versions,
    given: Option<Saved>,
) -> Result<Answer, Error> {
    let mut wrapper = Wrapper::start(&setup.command, setup.observer)?;
    let mut answer = Answer::default();
    while let Some(call) = wrapper.next_call() {
        // Compare the versions under this command, in its directory and its environment.
        let line = shell::shareable(&call.command);
        let repeated = [setup.repeated.clone(), wrapper.replay_options(&call)].concat();
        let setup = Setup { command: go::without_reports(&call.command, setup.observer), repeated, ..setup.clone() };
        // All commands share one limit of time.
        let comparison = Comparison { used: answer.took, ..comparison.within(&format!("call-{}", wrapper.calls)) };
        answer = call.enter(|| {
            versions.follow_working_directory()?;
            super::compare(&setup, &comparison, &versions, given.clone())
        })??;

        // Stop if that has given an answer.
        if wrapper.calls > 1 {
            answer.evidence.notes.push(format!("the new version has run only `{line}`"));
        }
        if answer.is_interrupted || answer.evidence.are_versions_equal {
            return Ok(answer);
        }
        let has_any_failure = !answer.evidence.known.is_empty() || !answer.failures.is_empty();
        if has_any_failure {
            answer.evidence.notes.push(format!("not checked: any test command after `{line}`"));
            return Ok(answer);
        }
        // Neither version has failed, so let the wrapper run the real command and go on to its next one.
        wrapper.pass_on();
    }

    answer.is_interrupted = wrapper.is_interrupted();
    if answer.is_interrupted {
        return Ok(answer);
    }
    let may_fail = wrapper.calls > 0;
    let has_wrapper_passed = wrapper.finish(may_fail)?;
    if !has_wrapper_passed {
        answer.evidence.notes.push(format!("not checked: the rest of `{}`, which has failed", wrapper.line));
    }
    Ok(answer)
}
