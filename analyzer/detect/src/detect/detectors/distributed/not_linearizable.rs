//! The `not-linearizable` detector: reports a client history whose results no valid order of the operations produces.
//!
//! The history consists of the recorded calls and returns of clients. [`crate::linearizability`] searches for a valid
//! order, and this module turns its verdict into a finding. If the trace may lack an operation, nothing is checked,
//! because a value that a client read could have come from that operation.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::Dense;

use super::operations::search::{SearchResult, StateWords, Violated, evaluate};
use super::operations::{Object, Operations, RealTime, words, wrong_read};
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::gaps::{self, filtered, missing_parts};
use crate::facts::{Facts, PeerCoverage};
use crate::finding::NOT_LINEARIZABLE;
use crate::finding::{self, Class, Finding, Gap, Nature, Outcome};
use crate::linearizability::Budget;

const STEPS: Threshold = Threshold {
    name: "not-linearizable.steps",
    what: "maximum number of search steps, over all objects",
    default: 50_000_000,
    reason: "about one second; typical test histories need a few thousand steps, and a search this long rarely \
        finishes soon",
};

const MEMORY: Threshold = Threshold {
    name: "not-linearizable.memory",
    what: "memory limit of the search for one object, in MiB",
    default: 256,
    reason: "fits on a laptop; the step limit is reached first unless states are large",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: NOT_LINEARIZABLE,
    summary: "the client history is not linearizable: no valid order produces these results",
    explain: Explain {
        what_it_is: "\
A replicated store must behave like a single copy: each operation takes effect atomically between its call and its \
return, and later operations observe it. No such order produces the results in this history.",
        why_it_matters: "\
Clients observe stale reads, a lock with two holders or a request that is executed twice. It is also direct evidence \
that the servers disagree, whatever their logs contain.",
        example: "\
A partitioned leader serves reads from its local state:
  client 1: write 4 ... ok              served by the new leader
  client 2:              read -> 3      served by the old leader, which missed the write",
        how_to_fix: "\
Common causes: a server answers a read from its own state, without a log entry or a majority's confirmation that it \
leads; it acknowledges a write before that is committed, or after another entry has taken its index; a crash loses \
an entry that was not synced; a retried request is applied twice (section 8).",
        trace: include_str!("examples/not_linearizable.txt"),
    },
    needs: &[Need::Order],
    judges_by: &[Kind::OpCall, Kind::OpReturn],
    thresholds: &[STEPS, MEMORY],
    idle: |facts| (!gaps::written(facts, &[Kind::OpCall, Kind::OpReturn])).then_some("no client operation is recorded"),
    run,
};

/// The maximum number of conflicting operations shown. Those that returned last are chosen.
const MAX_SHOWN: usize = 6;
/// How many wrong reads get the history of their value. Each takes a pass over the logs.
const MAX_HISTORIES: usize = 64;

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let mut outcome = Outcome::new(Vec::new(), missing_parts(facts));
    if !gaps::written(facts, &[Kind::OpCall, Kind::OpReturn]) || may_miss_any(facts) {
        return outcome;
    }
    let Operations { mut objects, unreadable } = Operations::new(facts.trace());
    outcome.gaps.extend(unreadable);
    let time = RealTime::new(facts.trace());
    if time.splits_a_machine() {
        let why = "client processes on one machine recorded no common clock, so only messages order their operations";
        outcome.gaps.push(Gap::everywhere(why).advise("on Linux, mount /proc; or run the clients in one process"));
    }
    let mut steps = thresholds.value(&STEPS);
    let bytes = usize::try_from(thresholds.value(&MEMORY)).unwrap_or(usize::MAX).saturating_mul(1 << 20);
    let (mut unknown, mut before, mut held_before) = (Vec::new(), Vec::new(), None);
    // Check short histories first, so that the budget they do not use goes to the longer ones.
    objects.sort_by_key(|object| object.operations.len());
    for (object, left) in objects.iter().zip((1..=objects.len() as u64).rev()) {
        let mut budget = Budget { steps: steps / left, bytes };
        steps -= budget.steps;
        match evaluate(object, &time, &mut budget) {
            SearchResult::Fits => {}
            SearchResult::Violated(_) if *held_before.get_or_insert_with(|| may_hold_more(facts)) => {
                before.push(words::object(object))
            }
            SearchResult::Violated(violated) => {
                let with_history = outcome.findings.len() < MAX_HISTORIES;
                outcome.findings.push(report(facts, object, &violated, with_history));
            }
            SearchResult::Unknown => unknown.push(words::object(object)),
        }
        steps += budget.steps;
    }
    outcome.gaps.extend(given_up(&unknown));
    if let Some(first) = before.first() {
        let why = format!("the history of {first} is not linearizable, unless it had a value before the trace began");
        outcome.gaps.push(Gap::everywhere(why).advise("record the run from the first start of the servers"));
    }
    outcome
}

/// Whether operations may be missing, or what the objects held before the trace began is unknown.
fn may_miss_any(facts: &Facts<'_>) -> bool {
    let coverage = facts.coverage();
    let mut peers = facts.trace().peers().ids().map(|peer| coverage.peer(peer));
    let misses = |peer: &PeerCoverage| peer.attached || peer.lost && peer.writes(Kind::OpCall);
    coverage.damaged
        || coverage.lost_for_all
        || peers.any(misses)
        || !filtered::gaps(facts, &[Kind::OpCall, Kind::OpReturn]).is_empty()
}

/// Whether a server resumes from state that was written before the trace began.
fn may_hold_more(facts: &Facts<'_>) -> bool {
    let trace = facts.trace();
    let mut seen = vec![false; trace.peers().len()];
    let begins = [Kind::PeerStart, Kind::Commit, Kind::Apply, Kind::LogAppend, Kind::Snapshot];
    trace.events_of(&begins).any(|event| {
        if event.peer().is_none_or(|peer| std::mem::replace(&mut seen[peer.index()], true)) {
            return false;
        }
        let first = match event.body() {
            Body::PeerStart(_) => return event.how_started() == Some("restarted"),
            Body::Commit(body) => body.index,
            Body::Apply(body) => body.index,
            Body::LogAppend(body) => body.first,
            _ => None,
        };
        event.restored() || first.is_some_and(|first| first.0 > 1)
    })
}

fn given_up(unknown: &[String]) -> Option<Gap> {
    let first = unknown.first()?;
    let others = match unknown.len() - 1 {
        0 => String::new(),
        others => format!(" and {others} more"),
    };
    let why = format!("linearizability of {first}{others} is unknown: the search limit was reached");
    Some(Gap::everywhere(why).advise("use fewer concurrent clients per key"))
}

fn report(facts: &Facts<'_>, object: &Object<'_>, violated: &Violated, with_history: bool) -> Finding {
    let trace = facts.trace();
    let last = &object.operations[violated.operation];
    let name = words::object(object);
    let why = match &violated.states[..] {
        [] | [_, _, _, _, ..] => ", which no valid order of the operations allows".into(),
        [first, others @ ..] => {
            let first = match first {
                StateWords::Held(values) => format!("held {values}"),
                StateWords::Been(state) => format!("been {state}"),
            };
            let others = others.iter().map(|state| match state {
                StateWords::Held(values) => format!(" or {values}"),
                StateWords::Been(state) => format!(" or been {state}"),
            });
            format!(", which can only have {first}{} by then", others.collect::<String>())
        }
    };
    let title = format!("{} {}{why}", words::client(trace, last), words::action(last, &name));
    let mut finding = Finding::new(Class::Happened, Nature::Violation, last.returned.unwrap_or(last.call), title, "");
    for place in violated.core.iter().rev().take(MAX_SHOWN) {
        let operation = &object.operations[*place];
        let client = words::client(trace, operation);
        finding.witness(operation.call, format!("{client} {} ({name})", words::call(operation)));
        let Some(returned) = operation.returned else { continue };
        let event = trace.event(returned);
        let server = match event.body() {
            Body::OpReturn(body) => body.server,
            _ => None,
        };
        finding.peers.extend(server.and_then(|server| trace.peer_of(event, server)));
        let by = server.map_or_else(String::new, |server| format!(", served by {server}"));
        let fitted = if *place == violated.operation { fitted(violated.fitted) } else { String::new() };
        finding.witness(returned, format!("{client} {}{by}{fitted}", words::answer(operation)));
        finding.affected_by.push((finding::Object::Answer(returned), returned));
    }
    finding.order_witnesses();
    if with_history {
        wrong_read::show_history(facts, object, last, &mut finding);
    }
    finding
}

/// Says how many earlier operations are linearizable, as a suffix for a witness.
fn fitted(count: usize) -> String {
    match count {
        0 => String::new(),
        1 => "; the 1 earlier operation is linearizable".into(),
        _ => format!("; the {count} earlier operations are linearizable"),
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    const END: &str = r#"{"ts":999,"kind":"process.end","how":"exit 0"}"#;

    #[test]
    fn a_read_concurrent_with_a_write_may_see_either_value() {
        check(&format!(
            r#"
            {{"ts":10,"kind":"op.call","client":1,"model":"register","op":"write","key":"x","args":3}}
            {{"ts":20,"kind":"op.return","client":1,"outcome":"ok"}}
            {{"ts":30,"kind":"op.call","client":1,"model":"register","op":"write","key":"x","args":4}}
            {{"ts":40,"kind":"op.call","client":2,"model":"register","op":"read","key":"x"}}
            {{"ts":50,"kind":"op.return","client":2,"outcome":"ok","result":3}}
            {{"ts":51,"kind":"op.call","client":3,"model":"register","op":"read","key":"x"}}
            {{"ts":52,"kind":"op.return","client":3,"outcome":"ok","result":"4"}}
            {{"ts":60,"kind":"op.return","client":1,"outcome":"ok"}}
            {{"ts":61,"kind":"op.call","client":1,"model":"register","op":"cas","key":"x","args":[3,5]}}
            {{"ts":62,"kind":"op.return","client":1,"outcome":"ok","result":false}}
            {{"ts":63,"kind":"op.call","client":1,"model":"register","op":"read","key":"y"}}
            {{"ts":64,"kind":"op.return","client":1,"outcome":"ok","result":null}}
            {END}

            clean not-linearizable
            "#
        ));
    }

    #[test]
    fn an_unknown_outcome_may_take_effect_later_but_a_failure_never_does() {
        let history = |outcome: &str, verdict: &str| {
            check(&format!(
                r#"
                {{"ts":10,"kind":"op.call","client":1,"model":"kv","op":"put","key":"x","args":"a"}}
                {{"ts":20,"kind":"op.return","client":1,"outcome":"{outcome}"}}
                {{"ts":30,"kind":"op.call","client":2,"model":"kv","op":"get","key":"x"}}
                {{"ts":40,"kind":"op.return","client":2,"outcome":"ok","result":""}}
                {{"ts":50,"kind":"op.call","client":2,"model":"kv","op":"get","key":"x"}}
                {{"ts":60,"kind":"op.return","client":2,"outcome":"ok","result":"a"}}
                {END}

                {verdict}
                "#
            ));
        };
        history("unknown", "clean not-linearizable");
        history(
            "fail",
            "error not-linearizable: client 2 reads \"a\" from key `x`, which can only have held \"\" by then
             op.call client 2 starts a read (key `x`)
             op.return client 2 reads \"a\"; the 1 earlier operation is linearizable
             no fix",
        );
    }

    #[test]
    fn a_request_applied_twice_is_reported() {
        check(&format!(
            r#"
            {{"ts":10,"kind":"op.call","client":1,"model":"kv","op":"append","key":"x","args":"a"}}
            {{"ts":20,"kind":"op.return","client":1,"outcome":"ok"}}
            {{"ts":30,"kind":"op.call","client":1,"model":"kv","op":"append","key":"x","args":"b"}}
            {{"ts":40,"kind":"op.return","client":1,"outcome":"ok"}}
            {{"ts":50,"kind":"op.call","client":1,"model":"kv","op":"get","key":"x"}}
            {{"ts":60,"kind":"op.return","client":1,"outcome":"ok","result":"abb"}}
            {END}

            error not-linearizable: client 1 reads "abb" from key `x`, which can only have held "ab" by then
              op.call client 1 starts a read (key `x`)
              op.return client 1 reads "abb"; the 2 earlier operations are linearizable
            "#
        ));
    }

    #[test]
    fn a_lock_granted_to_two_clients_is_reported() {
        check(&format!(
            r#"
            {{"ts":10,"kind":"op.call","client":1,"model":"lock","op":"lock","key":"m"}}
            {{"ts":20,"kind":"op.return","client":1,"outcome":"ok"}}
            {{"ts":30,"kind":"op.call","client":2,"model":"lock","op":"lock","key":"m"}}
            {{"ts":40,"kind":"op.return","client":2,"outcome":"ok"}}
            {{"ts":50,"kind":"op.call","client":1,"model":"lock","op":"unlock","key":"m"}}
            {{"ts":60,"kind":"op.return","client":1,"outcome":"ok"}}
            {END}

            error not-linearizable: client 2 acquires lock `m`, which can only have been held by then
              op.call client 1 tries to acquire the lock (lock `m`)
              op.return client 1 acquires the lock
              op.call client 2 tries to acquire the lock (lock `m`)
              op.return client 2 acquires the lock; the 1 earlier operation is linearizable
            "#
        ));
    }

    #[test]
    fn transactions_see_all_keys_at_one_moment() {
        let history = |second: &str, verdict: &str| {
            check(&format!(
                r#"
                {{"ts":10,"kind":"op.call","client":1,"model":"kv","op":"txn","args":[["put","x","1"],["put","y","1"]]}}
                {{"ts":20,"kind":"op.return","client":1,"outcome":"ok","result":[null,null]}}
                {{"ts":30,"kind":"op.call","client":1,"model":"kv","op":"txn","args":[["put","x","2"],["put","y","2"]]}}
                {{"ts":31,"kind":"op.call","client":2,"model":"kv","op":"txn","args":[["get","x"],["get","y"]]}}
                {{"ts":32,"kind":"op.return","client":2,"outcome":"ok","result":["2","{second}"]}}
                {{"ts":40,"kind":"op.return","client":1,"outcome":"ok"}}
                {END}

                {verdict}
                "#
            ));
        };
        history("2", "clean not-linearizable");
        history(
            "1",
            "error not-linearizable: client 2 completes `txn` on keys `x`, `y`, which can only have held 1, 1 or 2, 2 by then
             op.call client 2 calls `txn` (keys `x`, `y`)
             op.return client 2 receives a response; the 1 earlier operation is linearizable",
        );
    }

    #[test]
    fn a_history_that_may_lack_operations_is_not_checked() {
        let read = r#"
            {"ts":30,"kind":"op.call","client":2,"model":"register","op":"read","key":"x"}
            {"ts":40,"kind":"op.return","client":2,"outcome":"ok","result":3}"#;
        check(&format!(
            r#"
            {read}
            {{"ts":50,"kind":"lost","events":2}}
            {END}

            gap not-linearizable: events of unknown peers were lost while recording
            "#
        ));
        check(&format!(
            r#"
            {{"ts":1,"peer":0,"kind":"peer.start","how":"attached"}}
            {read}
            {END}

            gap not-linearizable: recording began after peer 0 started; earlier events are unknown (0)
            "#
        ));
        check(&format!(
            r#"
            {{"ts":20,"kind":"op.return","client":1,"outcome":"ok"}}
            {read}
            {END}

            gap not-linearizable: 1 `op.call` or `op.return` without a client or a matching call: the history is incomplete
            "#
        ));
        check(&format!(
            r#"
            {{"ts":20,"kind":"op.call","client":1,"model":"register","op":"double","key":"x"}}
            {read}
            {{"ts":50,"kind":"op.call","client":1,"model":"counter","op":"add","key":"x"}}
            {END}

            gap not-linearizable: line 5: invalid `model` "counter" in `op.call`; expected one of register, kv, lock, queue
            gap not-linearizable: line 2 and 1 more: invalid `op` "double" in `op.call`; expected one of read, write, cas, get, put, append, txn, lock, unlock, enqueue, dequeue
            "#
        ));
        check(
            r#"
            {"ts":30,"kind":"op.call","client":2,"model":"register","op":"read","key":"x"}

            gap not-linearizable: the trace is truncated; later events are unknown
            "#,
        );
    }
}
