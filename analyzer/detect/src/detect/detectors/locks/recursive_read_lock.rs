//! The `recursive-read-lock` detector: reports a task that acquires a read lock which it already holds, when other
//! tasks also acquire that lock for writing.
//!
//! A writer that arrives between the two acquisitions causes a deadlock, which `self-deadlock` reports. This detector
//! covers runs where that did not happen, but where nested reads and writes alternate, so it eventually will. Writes
//! before the first nested read or after the last do not count, because a program may only write during setup.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::{Kind, LockAcquire};
use peerscope_trace::model::{EventId, LockId, granted};

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Hold, Mode, Policy};
use crate::finding::{Class, Finding, Nature, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "recursive-read-lock",
    summary: "a task acquires a read lock recursively and can deadlock with a writer",
    explain: Explain {
        what_it_is: "\
A task acquires a read lock that it already holds, usually in a callee. Most read-write locks queue new readers after \
a waiting writer. A writer that arrives between the two acquisitions waits for the first, and the second waits for the \
writer. `try_read` and parking_lot's `read_recursive` are safe; the trace does not distinguish them.",
        why_it_matters: "\
The window is short, so the deadlock typically appears only under load. The reader, the writer and all later users of \
the lock then block forever.",
        example: "  fn total(&self) -> u64 {
      let accounts = self.accounts.read().unwrap();
      accounts.keys().map(|name| self.balance(name)).sum()
  }
  fn balance(&self, name: &str) -> u64 {
      self.accounts.read().unwrap()[name]       // a second read of the same lock
  }",
        how_to_fix: "\
Acquire the lock only in the outermost function, and pass the data to its callees: `fn balance(accounts: &Accounts, \
name)`. If the first hold should have ended, look for a path that skips its release.",
        trace: include_str!("examples/recursive_read_lock.txt"),
    },
    needs: &[Need::Holds],
    judges_by: &[Kind::LockAcquire, Kind::LockRelease],
    thresholds: &[],
    idle: |facts| {
        let reads = facts.trace().events_with_field(&[Kind::LockAcquire], "mode").next();
        reads.is_none().then_some("no read lock is acquired")
    },
    run,
};

/// The nested reads of one lock.
struct Nested {
    count: usize,
    /// The first nested read: the enclosing hold, and the inner acquisition.
    first: (Hold, EventId),
    last: EventId,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let mut nested: BTreeMap<LockId, Nested> = BTreeMap::new();
    let kinds: &[Kind] = if facts.holds().shared().is_empty() { &[] } else { &[Kind::LockAcquire] };
    for event in trace.events_with_field(kinds, "mode") {
        let body = event.typed::<LockAcquire<'_>>().filter(|body| body.mode == Some("shared") && granted(body.outcome));
        let lock = body.and_then(|body| trace.lock_of(event, body.lock?));
        let Some((lock, task)) = lock.zip(event.task()) else { continue };
        let mut around = facts.holds().held_by_task_at(task, event.id());
        let Some(around) = around.find(|hold| hold.lock == lock && hold.acquire < event.id()) else { continue };
        let found = Nested { count: 0, first: (around, event.id()), last: event.id() };
        let nested = nested.entry(lock).or_insert(found);
        (nested.count, nested.last) = (nested.count + 1, event.id());
    }
    let findings = nested.iter().filter_map(|(lock, nested)| evaluate(facts, *lock, nested)).collect();
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::taskless(facts, &[Kind::LockAcquire]));
    Outcome::new(findings, gaps)
}

fn evaluate(facts: &Facts<'_>, lock: LockId, nested: &Nested) -> Option<Finding> {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let (around, again) = &nested.first;
    let class = match facts.holds().policy(lock) {
        Some(Policy::ReaderFirst) => return None,
        Some(Policy::WriterFirst | Policy::Fair) => Class::Happened,
        None => Class::Suspected,
    };
    let writes = |hold: &Hold| hold.mode == Mode::Exclusive && hold.task != around.task;
    let mut between = facts.holds().of_lock(lock).skip_while(|hold| hold.acquire < *again);
    let writer = between.by_ref().take_while(|hold| hold.acquire < nested.last).find(writes)?;
    let who = words.author(*again);
    let name = words.lock(facts, lock, trace.event(*again).peer());
    let title = format!(
        "{who} acquires {name} for reading recursively: a write by {} in between would deadlock",
        words.author(writer.acquire)
    );
    let mut finding = Finding::new(class, Nature::Habit, *again, title, "");
    finding.witness(around.acquire, format!("{who} acquires {name} for reading"));
    finding.witness(*again, format!("{who} acquires {name} for reading again"));
    finding.witness(writer.acquire, format!("{} acquires {name} for writing", words.author(writer.acquire)));
    finish(facts, &mut finding);
    finding.count = nested.count;
    Some(finding)
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::{END, check_ended};
    use crate::testing::verdict::check;

    /// Task 1 acquires the read lock while it already holds it.
    fn nested(ts: u32) -> String {
        let event = |ts: u32, kind: &str, seq: u32, src: &str| {
            let rest = format!(r#""lock":"accounts","mode":"shared","seq":{seq},"src":"{src}""#);
            format!(r#"{{"ts":{ts},"task":1,"kind":"lock.{kind}",{rest}}}"#) + "\n"
        };
        [
            event(ts, "acquire", ts, "bank.rs:2"),
            event(ts + 1, "acquire", ts + 1, "bank.rs:6"),
            event(ts + 2, "release", ts + 1, "bank.rs:7"),
            event(ts + 3, "release", ts, "bank.rs:4"),
        ]
        .concat()
    }

    const NEW: &str = r#"{"ts":1,"task":1,"kind":"lock.new","lock":"accounts","rw":true,"policy":"writer-first"}"#;

    fn writes(ts: u32) -> String {
        format!(
            r#"
            {{"ts":{ts},"task":2,"kind":"lock.acquire","lock":"accounts","seq":{ts},"src":"bank.rs:20"}}
            {{"ts":{ts},"task":2,"kind":"lock.release","lock":"accounts","seq":{ts}}}
            "#
        )
    }

    #[test]
    fn a_writer_may_come_in_between() {
        let (first, write, second) = (nested(10), writes(20), nested(30));
        check_ended(&format!(
            r#"
            {NEW}
            {first}{write}{second}

            warning recursive-read-lock x2: task 1 acquires lock `accounts` for reading recursively: a write by task 2 in between would deadlock
              bank.rs:2 task 1 acquires lock `accounts` for reading
              bank.rs:6 task 1 acquires lock `accounts` for reading again
              bank.rs:20 task 2 acquires lock `accounts` for writing
            "#
        ));
        let unknown = NEW.replace("writer-first", "unknown");
        check_ended(&format!(
            r#"
            {unknown}
            {first}{write}{second}

            info recursive-read-lock x2: task 1 acquires lock `accounts` for reading recursively: a write by task 2 in between would deadlock
              bank.rs:2 task 1 acquires lock `accounts` for reading
              bank.rs:6 task 1 acquires lock `accounts` for reading again
              bank.rs:20 task 2 acquires lock `accounts` for writing
            "#
        ));
        let readers_pass = NEW.replace("writer-first", "reader-first");
        check(&format!("{readers_pass}\n{first}{write}{second}{END}\n\nclean recursive-read-lock"));
    }

    #[test]
    fn a_value_written_once_and_then_read_is_harmless() {
        let (write, first, second) = (writes(5), nested(10), nested(30));
        check(&format!("{NEW}\n{write}{first}{second}{END}\n\nclean recursive-read-lock"));
    }

    #[test]
    fn one_read_after_the_other_is_not_nested() {
        let read = |ts: u32| {
            format!(
                r#"
                {{"ts":{ts},"task":1,"kind":"lock.acquire","lock":"accounts","mode":"shared","seq":{ts}}}
                {{"ts":{ts},"task":1,"kind":"lock.release","lock":"accounts","mode":"shared","seq":{ts}}}
                "#
            )
        };
        let (first, second, write, third) = (read(10), read(11), writes(12), read(13));
        check(&format!("{NEW}\n{first}{second}{write}{third}{END}\n\nclean recursive-read-lock"));
    }

    #[test]
    fn a_truncated_trace_may_hide_the_writer() {
        let first = nested(10);
        check(&format!("{NEW}\n{first}\n\ngap recursive-read-lock: the trace is truncated; later events are unknown"));
    }
}
