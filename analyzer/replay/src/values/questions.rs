//! Where the search for a story starts: the statements that a [`Question`] is about.
//!
//! A question about a line, a variable or an event has one such statement. A failure has several: the failed assertion
//! or the broken rule, and whatever the test was still waiting for.

use peerscope_detect::course::{self};
use peerscope_detect::detect::registry;
use peerscope_detect::diagnose::request::{FailedRequest, Trouble};
use peerscope_detect::facts::Facts;
use peerscope_detect::facts::trace::failures::is_failed_assertion;
use peerscope_detect::finding::TEST_FAILED;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, Trace};

use super::costs;
use super::log::{Number, Record};
use super::program::Statement;
use super::search::{Ask, Search, Trail};
use super::{Question, Replay, links};
use peerscope_report::report::Report;
use peerscope_report::report::provenance::{breach, is_symptom, is_wait, start_of_failure, subject};

/// How many errors without a known link to the failure are followed.
const MAX_OTHER_ERRORS: usize = 2;
/// How many events of a test can lie between its failed assertion and its end.
const MAX_CLEANUP: usize = 2_000;

/// Asks what `step` read and why it ran. Returns the record after it.
fn start(search: &mut Search<'_>, step: Number) -> Number {
    // What an assertion prints matters less than what it tested.
    let is_message = search.log.statement(step).is_some_and(|it| search.is_tester(step) && !it.guards.is_empty());
    search.lead(step, Ask::Inputs, Trail::default().plus(if is_message { costs::MESSAGE } else { 0 }));
    search.lead(step, Ask::Guards, Trail::default());
    if !search.is_tester(step) {
        search.follow_checks(step, Trail::default().plus(costs::CHECK));
    }
    step + 1
}

/// If the `step` that a failure is reported at calls a helper, returns the assertion in there that failed at `failure`.
fn in_helper(search: &Search<'_>, failure: Event<'_>, step: Number) -> Option<Number> {
    let (log, trace) = (search.log, failure.trace());
    let earlier = std::iter::successors(Some(failure.id()), |id| trace.previous_in_line(*id)).map(|id| trace.event(id));
    let assertion = earlier.take(MAX_CLEANUP).find(|it| is_failed_assertion(*it) && it.src() == failure.src());
    let stack = Vec::from_iter(log.stack(links::step_of(log, assertion.unwrap_or(failure))?));
    let mut inside = stack.into_iter().rev().skip_while(|it| *it != step);
    inside.find(|it| log.statement(*it).is_some_and(|it| it.calls.iter().any(|call| call.name.starts_with("Fatal"))))
}

/// Leads to the errors that have no proven link to the failure.
fn follow_other_errors(search: &mut Search<'_>, (trace, report): (&Trace, &Report), moment: Number) {
    let (log, trail, groups) = (search.log, Trail::default(), report.groups_from_failure());
    let mut roots = groups.iter().filter(|group| group.depth == 0).map(|group| &report.findings[group.shown]);
    let Some(first) = roots.next() else { return };
    let step_of = |event| links::cause_of(log, trace.event(event)).filter(|step| *step < moment);
    for error in roots.filter(|it| is_symptom(first) && !is_symptom(it)).take(MAX_OTHER_ERRORS) {
        if let Some(step) = breach(error).and_then(step_of) {
            search.show(step, Ask::Inputs, trail.plus(costs::OTHER_ERROR), format!("also found here: {}", error.id));
        }
    }
}

impl Replay {
    /// Adds the first leads, and returns the record that the question is about.
    pub(super) fn ask(
        &self,
        search: &mut Search<'_>,
        (facts, report): (&Facts<'_>, &Report),
        question: &Question,
        request: Option<&FailedRequest>,
    ) -> Result<Number, String> {
        let (log, trace, trail) = (search.log, facts.trace(), Trail::default());
        let named = |step, name: &str| {
            let is_named = |id| log.program.operand(id).is_some_and(|it| it.text == name);
            log.values(step).filter(|(_, record)| is_named(record.id())).last()
        };
        let (step, name) = match question {
            Question::Failure => return self.ask_failure(search, facts, report, request),
            Question::Event(id) => {
                let event = Some(*id).filter(|id| (id.0 as usize) < trace.len()).map(|id| trace.event(id));
                let step = event.and_then(|event| links::cause_of(log, event));
                return step
                    .map(|step| start(search, step))
                    .ok_or(format!("no recorded statement belongs to event {}", id.0));
            }
            Question::Line(src, name) => match (self.last_step_at(src, log.end()), name) {
                (Some(step), None) => return Ok(start(search, step)),
                (Some(step), Some(name)) => {
                    let mut line = log
                        .back_in_call(step)
                        .take_while(|it| log.statement(*it).is_some_and(|it| is_at(&it.src, src)));
                    (line.find(|step| named(*step, name).is_some()), name)
                }
                (None, _) => {
                    let mut statements = log.program.statements();
                    let (id, _) = statements
                        .find(|(_, it)| is_at(&it.src, src))
                        .ok_or(format!("no statement begins at {src}"))?;
                    search.follow_absent(id, 0..log.end(), None, trail, 0);
                    return Ok(log.end());
                }
            },
            Question::Variable(name) => {
                let is_use = |step: &Number| log.statement(*step).is_some() && named(*step, name).is_some();
                ((log.first()..log.end()).rev().find(is_use), name)
            }
        };
        let value = step.and_then(|step| named(step, name));
        let (number, record) =
            value.ok_or(format!("no value of `{name}` was recorded there; spell it as the source does"))?;
        search.show(record.step(), Ask::Nothing, trail, format!("`{name}` is used here"));
        match record.is_write() {
            true => search.lead(record.step(), Ask::Write(number, Vec::new()), trail),
            false => _ = search.follow_record(number, record, &[], trail.plus(costs::PASSED)),
        }
        Ok(number)
    }

    fn ask_failure(
        &self,
        search: &mut Search<'_>,
        facts: &Facts<'_>,
        report: &Report,
        request: Option<&FailedRequest>,
    ) -> Result<Number, String> {
        let (log, trail) = (search.log, Trail::default());
        let ((event, is_symptom), subject) = start_of_failure(facts, report)
            .zip(subject(facts, report))
            .ok_or("the run has no failure; ask about a line")?;
        let (event, moment) = (facts.trace().event(event), log.after_events(event.0 + 1));
        let ends_subtest = facts.failures().iter().any(|it| it.event == event.id() && it.subtest.is_some());
        let is_verdict = ends_subtest || event.kind() == Some(Kind::TestEnd);
        let asserted = if is_verdict { event.src() } else { None };
        // A run that was stopped ends at an event like any other.
        let is_telling = !is_symptom || !facts.panics().is_empty() || is_verdict;
        let step = asserted.and_then(|src| self.last_step_at(src, moment));
        // A failure without a message is reported at the test's first line. The test's last statement is what failed.
        let step = step.map(|step| log.last_step(step).unwrap_or(step));
        let step = step.or_else(|| links::cause_of(log, event).filter(|_| is_telling));
        // A test that was stopped has no last statement.
        let step = step.filter(|step| asserted.is_none() || !log.is_open_call(*step));
        let step = step.map(|step| in_helper(search, event, step).unwrap_or(step));
        if let Some(request) = request {
            search.follow_request(facts, request, moment);
            if let Some(assertion) = step.filter(|step| request.trouble == Trouble::Result && search.is_tester(*step)) {
                start(search, assertion);
            }
            search.follow_swapped_fields(moment, trail.plus(costs::SWAPPED_FIELDS));
            follow_other_errors(search, (facts.trace(), report), moment);
            search.follow_unfinished(moment, trail.plus(costs::UNRELATED_WAIT));
            return Ok(moment);
        }
        let is_lab_result = course::is_lab(facts.trace()) && subject.detector == TEST_FAILED && !is_wait(facts);
        if subject.is_of_service() || is_lab_result {
            search.trouble = Some(Trouble::Result);
            let cited = subject.witnesses.iter().filter(|_| !is_lab_result);
            let steps = cited.filter_map(|it| links::cause_of(log, facts.trace().event(EventId(it.event))));
            search.packages.extend(steps.filter_map(|step| log.statement(step)).map(Statement::package));
        }
        let has_guard = search.follow_absence(facts, subject);
        // The call of a clerk is recorded at its first line, but the question is why it returned.
        let step = match event.kind() {
            Some(Kind::OpCall | Kind::OpReturn) if subject.is_of_service() => search.last_return(event).or(step),
            _ => step,
        };
        // A reply is recorded at its handler's first line, but the question is what the handler put in it.
        let calls = step.into_iter().flat_map(|step| log.stack(step)).filter_map(|step| log.get(step));
        let is_handler = |call: &Number| log.statement(*call).map(|it| &*it.src) == event.src();
        let handler = calls.map(Record::frame).find(is_handler).filter(|_| event.kind() == Some(Kind::RpcReply));
        let moment = match (step, handler) {
            (_, Some(handler)) => {
                search.follow_reply(handler, log.leave(handler).unwrap_or(moment), &[], trail);
                moment
            }
            // The event of such a rule is only where the service takes a message.
            (Some(_), _) if subject.is_of_service() && has_guard => moment,
            (Some(step), _) if subject.is_of_service() => {
                search.follow_breach(step, subject.detector == registry::REQUEST_EXECUTED_TWICE);
                moment
            }
            (Some(step), _) => start(search, step).max(if asserted.is_some() { 0 } else { moment }),
            (None, _) => moment,
        };
        // What else was going on has little bearing on a wrong value, and none on a panic.
        if step.is_none_or(|step| search.is_tester(step)) {
            search.follow_unfinished(moment, trail.plus(if is_lab_result { costs::UNRELATED_WAIT } else { 0 }));
        }
        search.follow_swapped_fields(moment, trail.plus(costs::SWAPPED_FIELDS));
        if !subject.is_of_service() {
            follow_other_errors(search, (facts.trace(), report), moment);
        }
        Ok(moment)
    }

    fn last_step_at(&self, src: &str, moment: Number) -> Option<Number> {
        let statements = self.log.program.statements().filter(|(_, statement)| is_at(&statement.src, src));
        statements.filter_map(|(id, _)| self.log.steps_of_statement(id, 0..moment).last().copied()).max()
    }
}

/// Whether `src` is `asked`, which may leave out folders.
fn is_at(src: &str, asked: &str) -> bool {
    src.strip_suffix(asked).is_some_and(|folders| folders.is_empty() || folders.ends_with('/'))
}
