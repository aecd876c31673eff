//! Finds the named operations of a test with nodes that never succeed. The scenarios have not checked what those should do.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::Kind;
use peerscope_run::target::TestId;
use peerscope_trace::model::Trace;
use peerscope_trace::text::count;

use crate::judge::account::{Account, Weight};

/// The calls of each operation in all runs of one test, by its name.
#[derive(Default)]
pub(crate) struct Operations(BTreeMap<String, Calls>);

#[derive(Default)]
struct Calls {
    begun: usize,
    has_succeeded: bool,
    first_error: Option<String>,
}

impl Operations {
    pub(super) fn add(&mut self, trace: &Trace) {
        let events = trace.events_with_field(&[Kind::Log], "operation");
        for event in events.filter(|event| event.topic() == Some("operation")) {
            let Some(name) = event.field::<&str>("operation") else { continue };
            let calls = self.0.entry(name.to_owned()).or_default();
            match event.field("outcome") {
                Some("begun") => calls.begun += 1,
                Some("ok") => calls.has_succeeded = true,
                _ if calls.first_error.is_none() => calls.first_error = event.field::<&str>("msg").map(str::to_owned),
                _ => {}
            }
        }
    }

    /// Enters a gap for each operation of `test` that was called, and has never succeeded.
    pub(in crate::suite) fn enter_gaps(&self, test: &TestId, account: &mut Account) {
        for (name, calls) in self.0.iter().filter(|(_, calls)| calls.begun > 0 && !calls.has_succeeded) {
            let count = count(calls.begun, "call");
            let how = calls.first_error.as_deref().unwrap_or("no call has returned");
            account.add(Weight::Lesser, format!("`{name}` in {test}, which has not succeeded in {count}; {how}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_operation_is_a_gap_until_it_succeeds_in_some_run() {
        let test = TestId { binary: None, package: "a".into(), name: Some("TestA".into()) };
        let mut operations = Operations::default();
        let mut gaps_after = |outcomes: &[&str]| {
            let line = |outcome| {
                format!(
                    r#"{{"ts":1,"kind":"log","topic":"operation","operation":"join","outcome":"{outcome}","msg":"no"}}"#
                )
            };
            let lines = Vec::from_iter(outcomes.iter().map(line));
            operations.add(&peerscope_trace::testing::trace_from_jsonl(&lines.join("\n")));
            let mut account = Account::default();
            operations.enter_gaps(&test, &mut account);
            Vec::from_iter(account.texts().map(str::to_owned))
        };
        assert_eq!(
            gaps_after(&["begun"]),
            ["`join` in TestA, which has not succeeded in 1 call; no call has returned"]
        );
        assert_eq!(gaps_after(&["begun", "error"]), ["`join` in TestA, which has not succeeded in 2 calls; no"]);
        assert!(gaps_after(&["begun", "ok"]).is_empty());
    }
}
