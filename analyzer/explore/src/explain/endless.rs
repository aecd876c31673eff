//! Finds the wait that nothing can end in a test that has timed out. That needs no experiment.

use peerscope_detect::facts::{Facts, WaitGraph};
use peerscope_detect::finding::TEST_FAILED;
use peerscope_format::vocabulary::Kind;
use peerscope_report::report::Report;
use peerscope_trace::model::{Event, EventId, Trace};

use super::TIMER_SLACK_NS;
use crate::fairness;
use crate::pair::noun;
use crate::source::Sources;
use crate::test_code::is_test_code;

/// Returns "a goroutine waits forever at a.go:7", for the test that has failed at the line `at`.
pub fn endless_wait(trace: &Trace, report: &Report, at: Option<&str>, sources: Sources<'_>) -> Option<String> {
    let finding = report.findings.iter().find(|it| it.detector == TEST_FAILED && it.src() == at)?;
    let witnesses = Vec::from_iter(finding.witnesses.iter().map(|witness| EventId(witness.event)));
    let end = trace.event(*witnesses.iter().max()?);
    let failure = trace.events_of(&[Kind::Log]).find(|it| fairness::is_failure(it) && it.test() == end.test())?;
    // A leaked task need not have anything to do with a wrong result.
    if !follows_timeout(failure) {
        return None;
    }
    let graph = WaitGraph::at(&Facts::new(trace, &[]), end.id());
    let waits = graph.stuck().iter().map(|stuck| stuck.wait);
    let endless = waits.filter(|wait| graph.is_proven(wait.task) && witnesses.contains(&wait.begin));
    let is_in_program = |begin: &Event<'_>| begin.src().is_some_and(|src| !is_test_code(src, sources));
    // The earlier rounds of a loop may have left tasks behind, and have passed anyway.
    let begin = endless.map(|wait| trace.event(wait.begin)).max_by_key(|begin| (is_in_program(begin), begin.id()))?;
    Some(format!("a {} waits forever at {}", noun(begin), begin.src()?))
}

/// Whether the task of `failure` has been blocked until just before it. A simulation then has had to wait for a timer.
fn follows_timeout(failure: Event<'_>) -> bool {
    let trace = failure.trace();
    let earlier = (0..failure.id().0).rev().map(|id| trace.event(EventId(id)));
    let mut own = earlier.filter(|event| event.task() == failure.task() && !event.is_search_note());
    let last = own.find(|event| failure.ts().saturating_sub(event.ts()) > TIMER_SLACK_NS);
    matches!(last.and_then(Event::kind), Some(Kind::TimerSet | Kind::ChanRecv | Kind::ChanSend | Kind::CondWait))
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    #[test]
    fn a_sleep_or_a_recent_wait_is_no_timeout() {
        let is_timeout = |kind: &str, failure_ns: u64| {
            let trace = trace_from_jsonl(&format!(
                r#"{{"ts":0,"task":1,"kind":"{kind}","chan":1}}
                {{"ts":1,"task":2,"kind":"log","msg":"other"}}
                {{"ts":{failure_ns},"task":1,"kind":"log","topic":"test","level":"error","msg":"late"}}"#
            ));
            follows_timeout(trace.event(EventId(2)))
        };
        assert!(is_timeout("chan.recv", 1_000_000_000));
        assert!(!is_timeout("sleep", 1_000_000_000));
        assert!(!is_timeout("chan.recv", 1_000));
    }
}
