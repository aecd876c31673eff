//! The `writer-starvation` detector: reports a task that waits for a write lock while many later readers overtake it.
//!
//! Locks that the trace declares as fair or writer-preferring are not checked.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, LockId};
use peerscope_trace::text::duration;
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Mode, Policy, Wait, WaitOn, wanted};
use crate::finding::{Class, Finding, Nature, Outcome};

const READERS: Threshold = Threshold {
    name: "writer-starvation.readers",
    what: "minimum number of readers that overtake a waiting writer",
    default: 100,
    reason: "a few readers may already be acquiring the lock; a hundred indicate starvation",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "writer-starvation",
    summary: "a writer starves while later readers keep acquiring the lock",
    explain: Explain {
        what_it_is: "\
A reader-preferring lock admits a writer only when no reader holds it. If reads keep overlapping, the writer waits \
indefinitely. Here many later readers overtook a waiting writer.",
        why_it_matters: "\
Updates such as a new configuration or a shutdown flag are applied late or never. The delay grows with load.",
        example: "\
Eight threads that do nothing but read:
  loop { let table = self.table.read(); look_up(&table); }
  self.table.write()            // waits until no thread is reading",
        how_to_fix: "\
Use a fair or writer-preferring lock, or a mutex if reads are short. Alternatively, have readers clone an `Arc` under \
the lock and read after releasing it.",
        trace: include_str!("examples/writer_starvation.txt"),
    },
    needs: &[Need::Holds, Need::Waits],
    judges_by: &[Kind::LockWait, Kind::LockAcquire],
    thresholds: &[READERS],
    idle: |facts| {
        let reads = facts.trace().events_with_field(&[Kind::LockAcquire], "mode").next();
        reads.is_none().then_some("no read lock is acquired")
    },
    run,
};

/// The read acquisitions of one lock, in trace order.
struct Readers {
    acquires: Vec<EventId>,
    /// The events by which those readers requested the lock, sorted.
    asked: Vec<EventId>,
}

impl Readers {
    fn of(facts: &Facts<'_>, lock: LockId) -> Readers {
        let reads = facts.holds().of_lock(lock).filter(|hold| hold.mode == Mode::Shared);
        let (acquires, mut asked): (Vec<_>, Vec<_>) =
            reads.map(|hold| (hold.acquire, hold.wait.unwrap_or(hold.acquire))).unzip();
        asked.sort();
        Readers { acquires, asked }
    }

    /// The number of later readers that acquired the lock during `wait`, and the last of them.
    fn passed(&self, wait: &Wait) -> (usize, Option<EventId>) {
        let let_in = self.acquires.partition_point(|acquire| wait.end.is_none_or(|end| *acquire < end));
        let came_before = self.asked.partition_point(|asked| *asked <= wait.begin);
        (let_in.saturating_sub(came_before), let_in.checked_sub(1).map(|last| self.acquires[last]))
    }
}

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let least = usize::try_from(thresholds.value(&READERS)).unwrap_or(usize::MAX).max(1);
    let mut readers: FxHashMap<LockId, Readers> = FxHashMap::default();
    let shared = facts.holds().shared();
    let waits = (!shared.is_empty()).then(|| facts.waits().on_locks());
    let waits = waits.into_iter().flatten().filter(|wait| wait.lost.is_none());
    let findings = waits.filter_map(|wait| {
        let WaitOn::Lock(lock) = wait.on else { return None };
        // With these policies, readers pass a writer only while it is descheduled.
        let is_protected = matches!(facts.holds().policy(lock), Some(Policy::WriterFirst | Policy::Fair));
        if is_protected || !shared.contains(&lock) || wanted(facts, &wait) != Some(Mode::Exclusive) {
            return None;
        }
        let readers = readers.entry(lock).or_insert_with(|| Readers::of(facts, lock));
        let (passed, last) = readers.passed(&wait);
        last.filter(|_| passed >= least).map(|last| report(facts, &wait, lock, passed, last))
    });
    let findings = findings.collect();
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::taskless(facts, &[Kind::LockAcquire, Kind::LockWait]));
    Outcome::new(findings, gaps)
}

fn report(facts: &Facts<'_>, wait: &Wait, lock: LockId, passed: usize, last: EventId) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let who = words.author(wait.begin);
    let lock = words.lock(facts, lock, trace.event(wait.begin).peer());
    let waited = trace.event(wait.end.unwrap_or(last)).ts().saturating_sub(trace.event(wait.begin).ts());
    let title = match wait.end {
        Some(_) => {
            format!(
                "{who} waits {} to acquire {lock} for writing, while {passed} later readers overtake it",
                duration::format(waited)
            )
        }
        None => {
            format!("{who} is still waiting to acquire {lock} for writing, while {passed} later readers overtake it")
        }
    };
    let fix = format!("make {lock} fair or writer-preferring");
    let mut finding = Finding::new(Class::Happened, Nature::Habit, wait.begin, title, fix);
    finding.witness(wait.begin, format!("{who} tries to acquire {lock} for writing"));
    finding.witness(last, format!("{} is the last of {passed} readers to overtake it", words.author(last)));
    if let Some(end) = wait.end {
        finding.witness(end, format!("{who} stops waiting"));
    }
    finish(facts, &mut finding);
    finding.peers = trace.event(wait.begin).peer().into_iter().collect();
    finding
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    const END: &str = r#"{"ts":99999,"kind":"process.end","how":"exit 0"}"#;

    /// Task 1 waits for the write lock while `count` readers acquire it. The events in `then` follow.
    fn readers(count: u32, then: &str, verdict: &str) {
        let read = |reader: u32| {
            let (ts, seq) = (10 + reader, 2 + reader);
            format!(
                r#"
                {{"ts":{ts},"task":{},"kind":"lock.acquire","lock":"table","mode":"shared","seq":{seq},"src":"a.rs:5"}}
                {{"ts":{ts},"task":{},"kind":"lock.release","lock":"table","mode":"shared","seq":{}}}"#,
                2 + reader % 2,
                3 - reader % 2,
                seq - 1,
            )
        };
        let reads: String = (0..count).map(read).collect();
        check(&format!(
            r#"
            {{"ts":1,"task":3,"kind":"lock.acquire","lock":"table","mode":"shared","seq":1,"src":"a.rs:5"}}
            {{"ts":2,"task":1,"kind":"lock.wait","lock":"table","src":"a.rs:9"}}
            {reads}
            {then}

            {verdict}
            "#
        ));
    }

    #[test]
    fn overlapping_readers_starve_the_writer() {
        let gets_it =
            format!(r#"{{"ts":5002,"task":1,"kind":"lock.acquire","lock":"table","seq":900,"src":"a.rs:9"}}{}"#, "\n");
        readers(
            150,
            &format!("{gets_it}{END}"),
            "warning writer-starvation: task 1 waits 5 µs to acquire lock `table` for writing, while 150 later readers overtake it
               a.rs:9 task 1 tries to acquire lock `table` for writing
               a.rs:5 task 3 is the last of 150 readers to overtake it
               a.rs:9 task 1 stops waiting",
        );
        readers(
            150,
            END,
            "warning writer-starvation: task 1 is still waiting to acquire lock `table` for writing, while 150 later readers overtake it
               a.rs:9 task 1 tries to acquire lock `table` for writing
               a.rs:5 task 3 is the last of 150 readers to overtake it",
        );
    }

    #[test]
    fn a_few_overtaking_readers_are_not_starvation() {
        readers(20, END, "clean writer-starvation");
    }

    #[test]
    fn a_truncated_trace_may_hide_the_readers() {
        readers(20, "", "gap writer-starvation: the trace is truncated; later events are unknown");
    }

    #[test]
    fn queueing_behind_many_readers_is_not_starvation() {
        // All readers requested the lock while task 9 held it, and before task 1 did. The lock is granted in that
        // order.
        let each = |event: &str| -> String {
            (100..250).map(|reader| event.replace("READER", &reader.to_string()) + "\n").collect()
        };
        let asks = each(r#"{"ts":2,"task":READER,"kind":"lock.wait","lock":"table","mode":"shared"}"#);
        let reads = each(r#"{"ts":5,"task":READER,"kind":"lock.acquire","lock":"table","mode":"shared","seq":READER}"#);
        let leaves =
            each(r#"{"ts":6,"task":READER,"kind":"lock.release","lock":"table","mode":"shared","seq":READER}"#);
        check(&format!(
            r#"
            {{"ts":1,"task":9,"kind":"lock.acquire","lock":"table","seq":1}}
            {asks}
            {{"ts":3,"task":1,"kind":"lock.wait","lock":"table"}}
            {{"ts":4,"task":9,"kind":"lock.release","lock":"table","seq":1}}
            {reads}{leaves}
            {{"ts":7,"task":1,"kind":"lock.acquire","lock":"table","seq":900}}
            {END}

            clean writer-starvation
            "#
        ));
    }

    #[test]
    fn a_writer_that_gave_up_is_not_starved() {
        let gives_up = r#"{"ts":3,"task":1,"kind":"log","msg":"without it, then"}"#;
        check(&format!(
            r#"
            {{"ts":1,"task":3,"kind":"lock.acquire","lock":"table","mode":"shared","seq":1}}
            {{"ts":2,"task":1,"kind":"lock.wait","lock":"table"}}
            {gives_up}
            {}
            {END}

            clean writer-starvation
            "#,
            (10..200)
                .map(|seq| format!(
                    r#"{{"ts":{seq},"task":2,"kind":"lock.acquire","lock":"table","mode":"shared","seq":{seq}}}"#
                ) + "\n")
                .collect::<String>()
        ));
    }

    #[test]
    fn a_writer_preferring_lock_does_not_starve_writers() {
        let policy = r#"{"ts":999,"task":9,"kind":"lock.new","lock":"table","rw":true,"policy":"writer-first"}"#;
        readers(150, &format!("{policy}\n{END}"), "clean writer-starvation");
    }
}
