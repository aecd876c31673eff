//! Describes one failure of a search in a line.

use std::fmt;

use peerscope_detect::course::{self, Symptom};
use peerscope_detect::finding::{OVERDUE_WAIT, TASK_PANICKED, TEST_FAILED};
use peerscope_report::report::UNLINKED;
use peerscope_report::report::escape::{Escaped, clip};

use super::proof::{Proof, is_vague_in_lab};
use super::{Found, Kept, Test};
use crate::causes;
use crate::judge::test::TestResult;
use crate::results::limits::{MAX_MESSAGE, MAX_NAME};

/// The first line of a failure. It is not escaped.
pub(crate) struct Headline {
    /// How often the test fails.
    frequency: String,
    /// The best known cause.
    pub(crate) cause: Option<String>,
}

impl Headline {
    fn new(frequency: String, cause: String) -> Headline {
        Headline { frequency, cause: Some(cause) }
    }
}

impl fmt::Display for Headline {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.cause {
            Some(cause) => write!(out, "{}: {cause}", self.frequency),
            None => out.write_str(&self.frequency),
        }
    }
}

/// Returns the first line of a failure of `test`. It is not escaped.
pub(crate) fn headline(test: &Test, run: &Kept) -> String {
    parts(test, run).to_string()
}

fn parts(test: &Test, run: &Kept) -> Headline {
    if test.result == TestResult::Undecided {
        return Headline::new("undecided".into(), test.shortfall.as_deref().unwrap_or_default().into());
    }
    let verdict = &run.verdict;
    let frequency = frequency(test, run);
    let cause = finding(test, run);
    let request = run.request.as_deref().map(|request| clip(request, MAX_MESSAGE));

    // What an experiment or a detector has proved comes first.
    if let Some(write) = verdict.lost_write() {
        return Headline::new(frequency, clip(&write.text, MAX_MESSAGE).into());
    }
    if run.may_be_misread {
        let frequency = format!("{frequency}, unless Peerscope has misread the state (see `not checked`)");
        return Headline::new(frequency, cause);
    }
    let is_scenario_of_nodes = test.is_scenario && !test.is_lab;
    if is_scenario_of_nodes && verdict.is_proved() {
        return Headline::new(frequency, format!("{cause}: {}", title(run)));
    }
    if is_named_by_finding(test, run) {
        return match request {
            Some(request) => Headline::new(frequency, format!("{cause}; {request}")),
            None => Headline::new(frequency, cause),
        };
    }

    // Then comes the choice that decides the failure, unless the request that failed says more.
    if is_named_by_request(test, run) {
        return Headline::new(frequency, request.unwrap_or_default().into());
    }
    if let Some(deciding) = &verdict.deciding {
        let frequency = deciding.frequency();
        let room = MAX_MESSAGE - frequency.len() - ": ".len();
        return Headline::new(frequency, clip(&deciding.text, room).into());
    }

    // Otherwise only the symptom is known.
    match symptom(test, run) {
        Some(symptom) => Headline::new(frequency, symptom),
        None if test.result == TestResult::Flaky => {
            Headline { frequency: format!("{frequency}, cause unknown"), cause: None }
        }
        None => Headline { frequency, cause: None },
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
    test.is_scenario || run.verdict.test_failure.as_ref().is_some_and(|it| it.symptom == Symptom::RemovedGroup)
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

/// Returns the message of the test that has failed in the run of `found`, even if a finding is the root cause of that run.
pub(crate) fn message_of_test(found: &Found) -> String {
    let failure = found.finding().and_then(|(report, own)| {
        let mut findings = std::iter::once(&report.findings[own]).chain(&report.findings);
        findings.find(|finding| finding.detector == TEST_FAILED)
    });
    failure.map_or_else(|| message(&found.run, MAX_NAME), |failure| first_line(failure.message(), MAX_NAME))
}

fn first_line(message: &str, most_characters: usize) -> String {
    let first_line = message.lines().next().unwrap_or_default();
    Escaped(clip(first_line, most_characters)).to_string()
}

/// Returns the first line of the entry of a failure. If nothing explains why its test has failed, the line names a finding of
/// the same run, and then the failure.
pub(crate) fn of_entry(test: &Test, found: &Found) -> Headline {
    let mut headline = with_cause(test, &found.run);
    let verdict = &found.run.verdict;
    // The steps of a scenario explain its failure, and other bugs of the run have entries of their own.
    if test.is_scenario || !verdict.beside.is_empty() {
        return headline;
    }
    let Some((report, index)) = found.finding() else { return headline };
    let own = &report.findings[index];
    let overdue = causes::direct_causes(own, report).find(|cause| cause.detector == OVERDUE_WAIT);
    if let Some(overdue) = overdue.filter(|_| verdict.deciding.is_none() && causes::is_assertion(own.detector)) {
        let (wait, _) = causes::named(overdue);
        return Headline::new(frequency(test, &found.run), format!("{wait}; it may have led to {}", own.detector));
    }
    let Some(leading) = report.finding_before_failure() else { return headline };

    if own.detector == TEST_FAILED && verdict.deciding.is_none() {
        let failure = headline.cause.as_deref().unwrap_or(TEST_FAILED);
        headline = Headline::new(frequency(test, &found.run), format!("{}; {UNLINKED}: {failure}", leading.detector));
    } else if own.id == leading.id && is_named_by_finding(test, &found.run) {
        // The story of the failed request is left out, because it may describe this very finding.
        headline.cause = Some(format!("{}; {UNLINKED}: {TEST_FAILED}", finding(test, &found.run)));
    }
    headline
}

/// Returns the [`headline`] of a failure. If that names no cause, its finding follows it.
fn with_cause(test: &Test, run: &Kept) -> Headline {
    let mut headline = parts(test, run);
    let names_cause = run.verdict.lost_write().is_some()
        || is_named_by_finding(test, run)
        || run.verdict.deciding.is_some()
        || symptom(test, run).is_some();
    if !names_cause {
        let finding = finding(test, run);
        headline.cause = Some(match headline.cause {
            Some(cause) => format!("{cause}: {finding}"),
            None => finding,
        });
    }
    headline
}

/// Returns `count` with its `noun`, such as "1 run" or "2 runs".
pub fn plural(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
