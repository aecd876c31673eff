//! Describes one failure of a search in a line.

use peerscope_detect::course::{self, Symptom};
use peerscope_detect::finding::TASK_PANICKED;
use peerscope_report::report::escape::{Escaped, clip};

use super::proof::{Proof, is_vague_in_lab};
use super::{Found, Kept, Test};
use crate::judge::test::TestResult;
use crate::results::limits::{MAX_MESSAGE, MAX_NAME};

/// Returns the first line of a failure of `test`: how often it fails, and the best known cause. It is not escaped.
pub(crate) fn headline(test: &Test, run: &Kept) -> String {
    if test.result == TestResult::Undecided {
        return format!("undecided: {}", test.shortfall.as_deref().unwrap_or_default());
    }
    let verdict = &run.verdict;
    let frequency = frequency(test, run);
    let cause = finding(test, run);
    let request = run.request.as_deref().map(|request| clip(request, MAX_MESSAGE));

    // What an experiment or a detector has proved comes first.
    if let Some(write) = verdict.lost_write() {
        return format!("{frequency}: {}", clip(&write.text, MAX_MESSAGE));
    }
    if run.may_be_misread {
        return format!("{frequency}, unless Peerscope has misread the state (see `not checked`): {cause}");
    }
    let is_scenario_of_nodes = test.is_scenario && !test.is_lab;
    if is_scenario_of_nodes && verdict.is_proved() {
        return format!("{frequency}: {cause}: {}", title(run));
    }
    if is_named_by_finding(test, run) {
        return match request {
            Some(request) => format!("{frequency}: {cause}; {request}"),
            None => format!("{frequency}: {cause}"),
        };
    }

    // Then comes the choice that decides the failure, unless the request that failed says more.
    if is_named_by_request(test, run) {
        return format!("{frequency}: {}", request.unwrap_or_default());
    }
    if let Some(deciding) = &verdict.deciding {
        return clip(&deciding.headline(), MAX_MESSAGE).into();
    }

    // Otherwise only the symptom is known.
    match symptom(test, run) {
        Some(symptom) => format!("{frequency}: {symptom}"),
        None if test.result == TestResult::Flaky => format!("{frequency}, cause unknown"),
        None => frequency,
    }
}

/// Names the finding of a failed `run`. The line is left out unless it is proved, because a stall or a failed check shows only
/// where a defect was noticed.
fn finding(test: &Test, run: &Kept) -> String {
    match run.verdict.finding() {
        (Some(detector), _) if !is_proved(test, run) => detector.to_owned(),
        _ => run.verdict.cause(),
    }
}

fn is_proved(test: &Test, run: &Kept) -> bool {
    Proof::of(&run.verdict, test.is_lab) == Proof::Proved
}

/// Says how often `test` fails, and in which kind of run.
fn frequency(test: &Test, run: &Kept) -> String {
    if test.is_scenario {
        return "fails in a scenario".into();
    }
    let in_real_time = if run.is_simulated { "" } else { " in real time" };
    if test.result != TestResult::Fails {
        return format!("flaky{in_real_time}");
    }

    // A failure that is not confirmed, by a detector or in real time, may come from the simulator. The text then says
    // "simulated".
    let simulated = if test.is_confirmed { "" } else { " simulated" };
    if test.runs == 1 {
        format!("failed in its only{simulated} run{in_real_time}")
    } else if test.failures.len() > 1 {
        // The test fails in several ways, so this one bug need not be in every run.
        let simulated = if run.verdict.is_proved() { "" } else { simulated };
        format!("found in a failing{simulated} test")
    } else if test.failed == test.runs {
        // A run that was set aside may have passed.
        let that_finished = if test.set_aside > 0 { " that finished" } else { "" };
        format!("fails in every{simulated} run{in_real_time}{that_finished}")
    } else {
        "has never passed by itself".into()
    }
}

/// Says what went wrong in a failed `run` whose cause is unknown, if that is more than the test's own message.
fn symptom(test: &Test, run: &Kept) -> Option<String> {
    if let Some(wait) = &run.verdict.provocation.endless_wait {
        return Some(format!("the test times out while {}", clip(wait, MAX_MESSAGE)));
    }
    if is_own_check(test, run) {
        return Some(message_of_own_check(test, run));
    }
    let request = run.request.as_ref()?;
    Some(clip(request, MAX_MESSAGE).into())
}

/// Returns the message of one of our own checks that has failed in `run`, with its line if it is a panic.
fn message_of_own_check(test: &Test, run: &Kept) -> String {
    // These messages end with the diagnosis, so they get more room than a title.
    let message = message(run, MAX_MESSAGE);
    match run.verdict.finding() {
        (Some(TASK_PANICKED), Some(line)) if is_proved(test, run) => format!("{message} ({line})"),
        _ => message,
    }
}

/// Whether the line of the finding of a failed `run` says more than its deciding choice.
pub(crate) fn is_named_by_finding(test: &Test, run: &Kept) -> bool {
    let deciding = run.verdict.deciding.as_ref();
    let choice_has_remedy = deciding.is_some_and(|choice| !choice.remedy.is_empty());
    if run.verdict.is_proved() && !choice_has_remedy {
        return true;
    }

    // In a lab, a pause anywhere can lead to a panic. The line of the panic then says more than the place of the pause.
    let (detector, line) = run.verdict.finding();
    let is_course_test = test.is_lab && !test.is_scenario;
    let is_panic_in_solution =
        detector == Some(TASK_PANICKED) && line.is_some_and(|line| !course::is_tester_file(line));
    is_course_test && is_panic_in_solution && deciding.is_none_or(is_vague_in_lab)
}

/// Whether the request that has failed in `run` says more than its deciding choice.
///
/// A lab's tester draws its faults at random, and a solution must cope with any order of its tasks.
pub(crate) fn is_named_by_request(test: &Test, run: &Kept) -> bool {
    let is_course_test = test.is_lab && !test.is_scenario;
    let has_both = run.request.is_some() && run.verdict.deciding.is_some();
    // A pause is still shown, because we have injected it.
    let needs_pause = run.verdict.paused_ns > 0;
    is_course_test && has_both && !needs_pause
}

/// Whether the message of a failure is ours, and so states its cause.
fn is_own_check(test: &Test, run: &Kept) -> bool {
    test.is_scenario || course::classify(&title(run)) == Symptom::RemovedGroup
}

/// Says how many of the independent runs of `test` have failed, and how the failure `found` relates to those.
pub(crate) fn counts(test: &Test, found: &Found) -> String {
    let mut text = failed_runs(test, found);

    // If all those runs have failed, the reader needs to know why the test is called flaky.
    if test.result == TestResult::Flaky && test.failed == test.runs {
        let plain = test.plain_runs;
        if plain.failed > 0 && plain.failed < plain.runs {
            text += &format!(", and {} of {} in real time", plain.failed, plain.runs);
        } else {
            text += "; it passed in an experiment";
        }
    }

    if found.results.assertions_passed() {
        text += "; in this run its assertions passed, but a detector found a bug";
    }
    text
}

/// Says in how many runs `test` has had the failure `found`, or else where that has happened.
fn failed_runs(test: &Test, found: &Found) -> String {
    let needs_other_tests = found.saved.failure().is_some_and(|failure| !failure.others.is_empty());
    let plain = test.plain_runs;
    // A plain run is an extra run in real time of a test that is otherwise simulated. Those runs are counted apart.
    let is_of_plain_run = !found.saved.is_simulated && test.real_time.is_none() && plain.failed > 0;
    if is_of_plain_run {
        let plain_runs = plural(plain.runs, "plain run");
        let among = if needs_other_tests { " among other tests" } else { "" };
        return format!("{} of {plain_runs} failed{among}, which has no replay", plain.failed);
    }

    let runs = plural(test.runs, "run");
    let has_other_failures = test.failures.len() > 1 || !found.run.verdict.beside.is_empty();
    let own = test.sightings.of(&found.run.verdict).runs;
    if has_other_failures && own < test.failed {
        let others = test.failed - own;
        return match own {
            0 => format!("failed in this way only in a replay or an experiment; {others} of {runs} failed otherwise"),
            _ => format!("{own} of {runs} failed in this way, and {others} otherwise"),
        };
    }
    match test.failed {
        0 if needs_other_tests => format!("failed among other tests, but not in its own {runs}"),
        0 => format!("failed in a replay or an experiment, but not in its own {runs}"),
        1 if test.runs == 1 => "failed in its only run".into(),
        failed => format!("{failed} of {runs} failed"),
    }
}

/// Returns the first line of the message of a failure, whether that counts or not. It is escaped.
pub(crate) fn title(run: &Kept) -> String {
    first_line(run.verdict.message().unwrap_or_default(), MAX_NAME)
}

/// Returns the message of the test that has failed in `run`, or else the title of its failure.
pub(crate) fn message(run: &Kept, most_characters: usize) -> String {
    let own = run.verdict.test_failure.as_ref().map(|failure| failure.message.as_str()).filter(|it| !it.is_empty());
    first_line(own.or(run.verdict.message()).unwrap_or_default(), most_characters)
}

fn first_line(message: &str, most_characters: usize) -> String {
    let first_line = message.lines().next().unwrap_or_default();
    Escaped(clip(first_line, most_characters)).to_string()
}

/// Returns the [`headline`] of a failure. If that names no cause, its finding follows it.
pub(crate) fn with_cause(test: &Test, run: &Kept) -> String {
    let headline = headline(test, run);
    let names_cause = run.verdict.lost_write().is_some()
        || is_named_by_finding(test, run)
        || run.verdict.deciding.is_some()
        || symptom(test, run).is_some();
    if names_cause { headline } else { format!("{headline}: {}", finding(test, run)) }
}

/// Returns `count` with its `noun`, such as "1 run" or "2 runs".
pub fn plural(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
