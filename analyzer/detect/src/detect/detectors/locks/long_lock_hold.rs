//! The `long-lock-hold` detector: reports lock contention, where several tasks spend most of their time waiting for a
//! lock under which others work.
//!
//! A trace shows how long a lock is held, but not whether that is too long. The detector therefore compares each task's
//! waiting time with its lifetime. It estimates the waiting time from the median wait, because an occasional pause of
//! the machine lengthens only a few waits. A machine that is always slow lengthens both times alike.
//!
//! Holds during which the holder itself waits are left out. Either the lock is held across a blocking operation, or the
//! tasks take turns on a channel that it guards, and the waiters have nothing else to do.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{LockId, TaskId};
use peerscope_trace::text::duration;
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Hold, Holder, Wait, WaitOn};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

const TASKS: Threshold = Threshold {
    name: "long-lock-hold.tasks",
    what: "minimum number of contending tasks",
    default: 2,
    reason: "one waiter may be an intended handoff; two indicate contention",
};

const WAITS: Threshold = Threshold {
    name: "long-lock-hold.waits",
    what: "minimum number of waits per task",
    default: 5,
    reason: "one or two long waits may be caused by a machine pause",
};

const SHARE: Threshold = Threshold {
    name: "long-lock-hold.share",
    what: "minimum share of each task's time spent waiting, in percent",
    default: 50,
    reason: "a lock is the bottleneck when tasks spend more time waiting than working",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "long-lock-hold",
    summary: "lock contention: several tasks spend most of their time waiting for one lock",
    explain: Explain {
        what_it_is: "\
A task does lengthy work while holding a lock, and other tasks spend more than half of their time waiting for it. This \
is reported as `info` because the work may need the lock. Holding a lock across a sleep or an RPC is covered by other \
detectors.",
        why_it_matters: "\
Contention serializes the tasks, so more threads do not help. Urgent work such as heartbeats and votes is delayed.",
        example: "  loop {
      let mut state = state.lock();
      let snapshot = encode(&state);        // slow; could work on a copy
      disk.write(snapshot);
  }",
        how_to_fix: "\
Shorten the critical section: copy the data, release the lock, then work on the copy. Use a read-write lock for \
read-heavy data, and separate locks for independent data.",
        trace: include_str!("examples/long_lock_hold.txt"),
    },
    needs: &[Need::Holds, Need::Waits],
    judges_by: &[Kind::LockWait, Kind::LockAcquire, Kind::LockRelease],
    thresholds: &[TASKS, WAITS, SHARE],
    idle: |facts| (!gaps::written(facts, &[Kind::LockWait])).then_some("no task waits for a lock"),
    run,
};

/// A task that waits for a lock most of its time.
struct Waiter {
    task: TaskId,
    /// All its waits for the lock that have ended, the shortest first.
    waits: Vec<(u64, Wait)>,
    life_ns: u64,
}

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let least = usize::try_from(thresholds.value(&TASKS)).unwrap_or(usize::MAX);
    let queues = queues(facts, thresholds);
    let findings = queues.into_iter().filter(|(_, waiters)| waiters.len() >= least);
    let findings = findings.filter_map(|(_, waiters)| evaluate(facts, waiters)).collect();
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::taskless(facts, &[Kind::LockAcquire, Kind::LockWait]));
    Outcome::new(findings, gaps)
}

fn ns(facts: &Facts<'_>, wait: &Wait) -> Option<u64> {
    let ts = |event| facts.trace().event(event).ts();
    Some(ts(wait.end?).saturating_sub(ts(wait.begin)))
}

/// For each lock, the tasks that spend most of their time waiting for it.
fn queues(facts: &Facts<'_>, thresholds: &Thresholds) -> BTreeMap<LockId, Vec<Waiter>> {
    let [least, share] = [&WAITS, &SHARE].map(|threshold| thresholds.value(threshold));
    let waits = || {
        facts.waits().on_locks().filter_map(|wait| match wait.on {
            WaitOn::Lock(lock) => Some((lock, wait, ns(facts, &wait)?)),
            _ => None,
        })
    };
    let is_most = |part: u64, life: u64| u128::from(part) * 100 >= u128::from(life) * u128::from(share);
    let life_ns = |task: TaskId| {
        let life = facts.trace().lifetime(task);
        let ts = |event| facts.trace().event(event).ts();
        life.first.zip(life.last).map_or(0, |(first, last)| ts(last).saturating_sub(ts(first)))
    };
    // The total waiting time is cheap to compute, and rules out most tasks.
    let mut sums: FxHashMap<(LockId, TaskId), (u64, u64)> = FxHashMap::default();
    for (lock, wait, ns) in waits() {
        let (count, sum) = sums.entry((lock, wait.task)).or_default();
        (*count, *sum) = (*count + 1, sum.saturating_add(ns));
    }
    sums.retain(|(_, task), (count, sum)| *count >= least && is_most(*sum, life_ns(*task)));
    let mut waiters: BTreeMap<(LockId, TaskId), Vec<(u64, Wait)>> = BTreeMap::new();
    if !sums.is_empty() {
        for (lock, wait, ns) in waits().filter(|(lock, wait, _)| sums.contains_key(&(*lock, wait.task))) {
            waiters.entry((lock, wait.task)).or_default().push((ns, wait));
        }
    }
    let mut queues: BTreeMap<LockId, Vec<Waiter>> = BTreeMap::new();
    for ((lock, task), mut waits) in waiters {
        waits.sort_by_key(|(ns, wait)| (*ns, wait.begin));
        let waiter = Waiter { task, waits, life_ns: life_ns(task) };
        if is_most(waiter.usual().0.saturating_mul(waiter.waits.len() as u64), waiter.life_ns) {
            queues.entry(lock).or_default().push(waiter);
        }
    }
    queues
}

impl Waiter {
    /// The median wait.
    fn usual(&self) -> (u64, Wait) {
        self.waits[self.waits.len() / 2]
    }

    fn all_ns(&self) -> u64 {
        self.waits.iter().map(|(ns, _)| ns).sum()
    }
}

/// Finds the source line whose holds block the waiters most often, and reports it.
fn evaluate(facts: &Facts<'_>, waiters: Vec<Waiter>) -> Option<Finding> {
    /// How many of each task's longest waits are examined.
    const MOST: usize = 64;
    /// How many waits are examined in all. Each costs as much as the queue is long.
    const BUDGET: usize = 256;
    let each = (BUDGET / waiters.len().max(1)).clamp(1, MOST);
    let trace = facts.trace();
    let mut lines: BTreeMap<Option<&str>, Vec<Hold>> = BTreeMap::new();
    let (mut all, mut at_work) = (0, 0);
    for (_, wait) in waiters.iter().flat_map(|waiter| waiter.waits.iter().rev().take(each)).take(BUDGET) {
        let Some(hold) = facts.holders(wait).longest() else { continue };
        all += 1;
        if !waits_within(facts, &hold) {
            at_work += 1;
            lines.entry(trace.event(hold.acquire).src()).or_default().push(hold);
        }
    }
    let holds = lines.into_values().min_by_key(|holds| std::cmp::Reverse(holds.len()))?;
    (at_work * 2 > all).then(|| report(facts, &waiters, &holds))
}

/// Whether the holder itself waits during the hold.
fn waits_within(facts: &Facts<'_>, hold: &Hold) -> bool {
    /// A holder that records this many events without waiting counts as working.
    const SOON: usize = 64;
    let Some(task) = hold.task else { return false };
    let within = facts.trace().task_events(task).after(hold.acquire);
    let mut within = within.iter().take(SOON).take_while(|event| hold.covers(*event));
    within.any(|event| facts.waits().began_at(event).is_some())
}

fn report(facts: &Facts<'_>, waiters: &[Waiter], holds: &[Hold]) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    // Choose the hold that best shows the cost.
    let length = |hold: &&Hold| {
        let ts = |event| trace.event(event).ts();
        hold.release.map(|release| ts(release).saturating_sub(ts(hold.acquire)))
    };
    let mut by_length: Vec<&Hold> = holds.iter().collect();
    by_length.sort_by_key(|hold| (length(hold), hold.acquire));
    let usual = by_length[by_length.len() / 2];
    let lock = words.lock(facts, usual.lock, trace.event(usual.acquire).peer());
    let tasks: Vec<TaskId> = waiters.iter().map(|waiter| waiter.task).collect();
    let title = format!(
        "{} spend most of their time waiting for {lock}, held by {}",
        words.tasks(&tasks),
        words.author(usual.acquire)
    );
    let mut finding = Finding::new(Class::Suspected, Nature::Habit, usual.acquire, title, "");
    let lasts = length(&usual).map_or_else(String::new, |ns| format!(" for {}", duration::format(ns)));
    finding.witness(usual.acquire, format!("{}{lasts}", words.taking(facts, usual.acquire)));
    /// The maximum number of waiters shown as witnesses. The title names the others.
    const MOST: usize = 4;
    for waiter in waiters.iter().take(MOST) {
        let (ns, wait) = waiter.usual();
        let (times, all, life) =
            (waiter.waits.len(), duration::format(waiter.all_ns()), duration::format(waiter.life_ns));
        let sum = format!("{times} waits, totaling {all} of {life}");
        let mut text = format!("{} ({}; {sum})", words.waiting(facts, &wait), duration::format(ns));
        let holders = facts.holders(&wait);
        // The title already names a sole holder.
        if holders.are_several() {
            let share = |it: &Holder| format!("{} for {}", words.author(it.hold.acquire), duration::format(it.ns));
            text.push_str(&format!(", held by {}", holders.list(MOST, share)));
        }
        finding.witness(wait.begin, text);
    }
    finish(facts, &mut finding);
    finding.affects = holds.iter().map(|hold| Object::Hold(hold.acquire)).collect();
    finding.affects.sort();
    finding.affects.dedup();
    finding
}

#[cfg(test)]
mod tests {
    use std::fmt::Write;

    use crate::testing::verdict::check;

    const END: &str = r#"{"ts":9999999,"task":9,"kind":"process.end","how":"exit 0"}"#;
    const CLEAN: &str = "clean long-lock-hold";

    /// In each turn, task 1 holds the lock for the given time in ns, and runs `within`. Tasks 2 and 3 wait for the lock
    /// meanwhile, and do other work for 100 ns.
    fn queue(turns: &[u64], within: &str, end: &str, verdict: &str) {
        let (mut jsonl, mut now, mut seq) = (String::new(), 0, 0);
        let mut emit = |ts: u64, task: u32, kind: &str, seq: u64| {
            let line = if task == 1 { 5 } else { 9 };
            let _ = writeln!(
                jsonl,
                r#"{{"ts":{ts},"task":{task},"kind":"lock.{kind}","lock":"state","seq":{seq},"src":"main.rs:{line}"}}"#
            );
        };
        for ns in turns {
            emit(now, 1, "acquire", seq + 1);
            emit(now + 1, 2, "wait", 0);
            emit(now + 2, 3, "wait", 0);
            if !within.is_empty() {
                emit(now + 3, 1, within, 0);
            }
            now += ns;
            for task in 1..=3 {
                seq += 1;
                if task > 1 {
                    emit(now, task, "acquire", seq);
                }
                emit(now, task, "release", seq);
            }
            now += 100;
        }
        let jsonl = jsonl.replace(r#""lock.recv","lock":"state""#, r#""chan.recv","chan":"jobs""#);
        check(&format!("{}\n{end}\n\n{verdict}", jsonl.replace(r#""seq":0,"#, "")));
    }

    const EXPECTED: &str =
        "info long-lock-hold: tasks 2 and 3 spend most of their time waiting for lock `state`, held by task 1
          main.rs:5 task 1 acquires lock `state` for 1 µs
          main.rs:9 task 2 waits for lock `state` (999 ns; 6 waits, totaling 5.994 µs of 6.499 µs)
          main.rs:9 task 3 waits for lock `state` (998 ns; 6 waits, totaling 5.988 µs of 6.498 µs)";

    #[test]
    fn two_tasks_repeatedly_queue_for_the_lock() {
        queue(&[1000; 6], "", END, EXPECTED);
        let cut = "gap long-lock-hold: the trace is truncated; later events are unknown";
        queue(&[1000; 6], "", "", &format!("{EXPECTED}\n{cut}"));
        queue(&[10; 6], "", "", cut);
    }

    #[test]
    fn the_longest_holder_is_blamed_and_not_the_one_at_the_start_of_the_wait() {
        let turn = [(0, 4, "acquire"), (1, 2, "wait"), (1, 3, "wait"), (7, 4, "release"), (7, 1, "acquire")];
        let rest = [(1, "release"), (2, "acquire"), (2, "release"), (3, "acquire"), (3, "release")];
        let mut jsonl = String::new();
        for start in (0..6).map(|turn| turn * 1000) {
            for (ns, task, kind) in turn.into_iter().chain(rest.map(|(task, kind)| (901, task, kind))) {
                let ts = start + ns;
                let _ = writeln!(
                    jsonl,
                    r#"{{"ts":{ts},"task":{task},"kind":"lock.{kind}","lock":"state","src":"main.rs:{task}"}}"#
                );
            }
        }
        let waits = "waits for lock `state` (900 ns; 6 waits, totaling 5.4 µs of 5.9 µs), \
                     held by task 1 for 894 ns and task 4 for 6 ns";
        check(&format!(
            "{jsonl}\n{END}\n
            info long-lock-hold: tasks 2 and 3 spend most of their time waiting for lock `state`, held by task 1
              main.rs:2 task 2 {waits}
              main.rs:3 task 3 {waits}
              main.rs:1 task 1 acquires lock `state` for 894 ns"
        ));
    }

    #[test]
    fn a_pause_of_the_machine_is_not_contention() {
        queue(&[10, 10, 900_000, 10, 10, 700_000, 10], "", END, CLEAN);
        // There are too few waits for a meaningful median.
        queue(&[1000; 4], "", END, CLEAN);
    }

    #[test]
    fn taking_turns_on_a_channel_is_not_contention() {
        queue(&[1000; 6], "recv", END, CLEAN);
    }

    #[test]
    fn without_waits_it_is_not_applicable() {
        check(&format!("{END}\n\nidle long-lock-hold: no task waits for a lock"));
    }
}
