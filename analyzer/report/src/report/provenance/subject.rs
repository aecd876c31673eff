//! What the story of a failure is about: its finding, its first event and its request.

use peerscope_detect::course::Symptom;
use peerscope_detect::detect::registry;
use peerscope_detect::diagnose::request::{self, FailedRequest};
use peerscope_detect::facts::Facts;
use peerscope_detect::finding::TASK_PANICKED;
use peerscope_detect::finding::{Class, Severity, TEST_FAILED};
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::EventId;

use crate::report::{FindingNote, Report};

/// The rules that cite the first and the last of many refusals.
const REPEATED_REFUSALS: [&str; 2] = [registry::FOLLOWER_NEVER_CATCHES_UP, registry::VOTE_REFUSED_WITHOUT_CAUSE];

/// Whether `finding` only says that something failed, and no rule proves why.
pub fn is_symptom(finding: &FindingNote) -> bool {
    finding.severity != Severity::Error
        || [TEST_FAILED, TASK_PANICKED].contains(&finding.detector)
        || finding.class != Class::Happened
        || finding.is_cause_unknown()
}

impl FindingNote {
    /// Whether it shows that something went wrong, but not where. A wrong history only has the lines of the clients' calls.
    pub fn blames_no_line(&self) -> bool {
        self.is_cause_unknown()
            || self.detector == TEST_FAILED && self.caused_by.is_empty()
            || self.responsible().is_some_and(|it| it.kind == Kind::OpReturn.name())
    }

    /// Whether it is an error of a service. Such a rule shows which request or entry went wrong, but rarely the branch.
    pub fn is_of_service(&self) -> bool {
        !is_symptom(self) && registry::find(self.detector).is_some_and(|detector| detector.matches("service"))
    }
}

/// The finding that the story of a failure is about. A wrong result is often far from the request that a rule has caught.
pub fn subject<'r>(facts: &Facts<'_>, report: &'r Report) -> Option<&'r FindingNote> {
    let groups = report.groups_from_failure();
    let mut roots = groups.iter().filter(|group| group.depth == 0).map(|group| &report.findings[group.shown]);
    let first = roots.next()?;
    let is_unexplained = first.detector == TEST_FAILED || first.blames_no_line();
    let is_result = is_unexplained && !is_wait(facts) && !exceeds_limit(facts);
    roots.find(|other| is_result && other.is_of_service()).or(Some(first))
}

/// Whether the test failed because the program used too much space or too many RPCs. Its results may all be right.
fn exceeds_limit(facts: &Facts<'_>) -> bool {
    let symptom = facts.failures().first().map(|failure| failure.symptom());
    matches!(symptom, Some(Symptom::Size | Symptom::RpcCount))
}

/// Whether the test failed because something did not happen in time.
pub fn is_wait(facts: &Facts<'_>) -> bool {
    let symptom = facts.failures().first().map(|failure| failure.symptom());
    matches!(symptom, None | Some(Symptom::Hang | Symptom::RemovedGroup | Symptom::NoAgreement | Symptom::NoLeader))
}

/// The last witness on the responsible line. Of two executions that conflict, the second breaks the rule. Of repeated
/// refusals it is the first, because each leads to the next.
pub fn breach(finding: &FindingNote) -> Option<EventId> {
    let responsible = finding.responsible()?;
    let same = finding.witnesses.iter().filter(|it| it.src == responsible.src && it.kind == responsible.kind);
    let events = same.map(|it| EventId(it.event));
    if REPEATED_REFUSALS.contains(&finding.detector) { events.min() } else { events.max() }
}

/// The event from which the story of a failure starts, and whether it is a symptom and not a broken rule.
pub fn start_of_failure(facts: &Facts<'_>, report: &Report) -> Option<(EventId, bool)> {
    let root = subject(facts, report)?;
    let panic = facts.panics().first().map(|it| it.said.unwrap_or(it.end));
    let failure = facts.failures().first().map(|it| it.event).into_iter().chain(panic).min();
    match is_symptom(root) {
        true => Some((failure.unwrap_or(EventId((facts.trace().len() as u32).checked_sub(1)?)), true)),
        false => Some((breach(root)?, false)),
    }
}

/// The request that the failure of `report` is about, unless a rule has blamed a line of the program.
pub fn failed_request(facts: &Facts<'_>, report: &Report) -> Option<FailedRequest> {
    let (event, is_symptom) = start_of_failure(facts, report)?;
    let is_result =
        facts.trace().event(event).kind() == Some(Kind::OpReturn) && !subject(facts, report)?.is_of_service();
    let is_panic = facts.panics().iter().any(|panic| panic.said.unwrap_or(panic.end) == event);
    if is_result || is_symptom && !is_panic { request::at(facts, event) } else { None }
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;
    use crate::report::{self, Options};

    #[test]
    fn an_unlinked_error_of_a_service_stands_for_a_wrong_value_but_not_for_a_size() {
        for (message, expected) in [("Get(k): wrong value", "state-not-restored"), ("snapshot too large", TEST_FAILED)]
        {
            let trace = trace_from_jsonl(&format!(
                r#"
                {{"ts":1,"test":"t","kind":"test.begin","name":"t"}}
                {{"ts":2,"test":"t","kind":"test.end","verdict":"fail","why":"{message}","src":"a_test.go:9"}}
                {{"ts":3,"kind":"process.end","how":"exit 1"}}
                "#
            ));
            let facts = Facts::new(&trace, &[]);
            let mut report = report::check_facts(&facts, &Options::default());
            let failure = report.findings[0].clone();
            let (id, detector) = ("state-not-restored/1".into(), "state-not-restored");
            report.findings.push(FindingNote { id, detector, class: Class::Happened, fix: "".into(), ..failure });
            assert_eq!(subject(&facts, &report).map(|it| it.detector), Some(expected), "{message}");
        }
    }
}
