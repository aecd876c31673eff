//! The `lock-order-inversion` detector: predicts a deadlock between tasks that acquire the same locks in opposite
//! orders.
//!
//! The recorded run did not deadlock. `Reorder` searches for another interleaving of the same events, in which each
//! task holds its first lock and requests that of the next task. The search assumes that the data guarded by the locks
//! of the cycle does not change what the tasks do. If it must assume the same of other locks, the finding is only a
//! suspicion.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, LockId};
use peerscope_trace::text::enumerate;
use rustc_hash::FxHashSet;

use super::lock_orders::{LockOrders, Pattern};
use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Outlook};
use crate::finding::{Class, Finding, Gap, Nature, Outcome};
use crate::reorder::{Firm, Ignored, Meeting, NEAR, Reorder, windows};

const WORK: Threshold = Threshold {
    name: "lock-order-inversion.work",
    what: "search steps per trace event",
    default: 4,
    reason: "keeps analysis time linear in the size of the trace",
};

const PREDICT_WORK: Threshold = Threshold {
    name: "lock-order-inversion.predict-work",
    what: "search steps per trace event with --predict",
    default: 100,
    reason: "a deeper search; a million events take about a second",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "lock-order-inversion",
    summary: "tasks acquire the same locks in opposite orders and can deadlock",
    explain: Explain {
        what_it_is: "\
One task acquires lock a and then b, and another acquires b and then a (or more tasks form a cycle). This run did not \
deadlock, but another interleaving of the same events does. Inversions ruled out by a common outer lock, a spawn or a \
message are not reported. The analysis assumes that values read under these locks do not determine whether the next \
lock is acquired.",
        why_it_matters: "\
The deadlock needs precise timing, so tests rarely hit it. When it happens, both tasks block forever, as does every \
task that needs either lock.",
        example: "\
Two transfers between the same accounts:
  task 1: let from = a.lock();  let to = b.lock();
  task 2: let from = b.lock();  let to = a.lock();",
        how_to_fix: "\
Acquire locks in a consistent order (by account number or address), or release the first before acquiring the second. \
If no order is possible, use `try_lock` for the second and release the first on failure.",
        trace: include_str!("examples/lock_order_inversion.txt"),
    },
    needs: &[Need::Holds],
    judges_by: &[Kind::LockAcquire, Kind::LockRelease],
    thresholds: &[WORK, PREDICT_WORK],
    idle: |facts| (!gaps::written(facts, &[Kind::LockAcquire])).then_some("no lock is acquired"),
    run,
};

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let orders = LockOrders::new(facts);
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::taskless(facts, &[Kind::LockAcquire]));
    if orders.are_async {
        let why = "async tasks hold several locks at once, and it is unknown which of them can run in parallel";
        gaps.push(Gap::everywhere(why));
    }
    if orders.is_too_deep {
        gaps.push(Gap::everywhere("tasks hold too many locks at once to check all their lock orders"));
    }
    // A minimum budget, so that the search does not give up on a short trace.
    const LEAST: usize = 100_000;
    let most = thresholds.work(&WORK, &PREDICT_WORK);
    let mut work = facts.trace().len().saturating_mul(most).max(LEAST);
    let (mut candidates, mut is_whole) = orders.cycles(work.max(4 * LEAST));
    if candidates.is_empty() && is_whole {
        return Outcome::new(Vec::new(), gaps);
    }
    // A deadlock that happened needs no prediction.
    let graph = facts.wait_graph();
    let waits = graph.cycles().iter().flat_map(|cycle| &cycle.steps).map(|step| step.wait);
    let hung = waits.filter(|wait| facts.outlook(graph, wait.task) == Outlook::Hung);
    let reported: FxHashSet<&str> = hung.filter_map(|wait| facts.trace().event(wait.begin).src()).collect();
    let reported_elsewhere = !reported.is_empty();
    let reorder = Reorder::new(facts);
    let mut search = Search { facts, orders: &orders, firm: reorder.firm(false), reorder, found: Vec::new(), reported };
    // Short cycles first, since their fix often covers the long ones; then those whose requests came closest to meeting.
    candidates.sort_by_cached_key(|cycle| {
        let requests = || cycle.iter().map(|place| orders.patterns[*place].example().0);
        (cycle.len(), requests().max().zip(requests().min()).map(|(last, first)| last - first))
    });
    for look in [Look::Near, Look::Anywhere, Look::Doubtful] {
        if look == Look::Near && facts.trace().len() <= NEAR {
            continue;
        }
        for candidate in &candidates {
            is_whole &= search.evaluate(candidate, look, &mut work);
        }
    }
    if !is_whole && !orders.patterns.iter().all(|pattern| search.is_reported(pattern)) {
        let further = if most > WORK.default as usize { "" } else { "; `--predict` raises the limit" };
        gaps.push(Gap::everywhere(format!(
            "the search limit was reached before all lock orders were checked{further}"
        )));
    }
    Outcome { reported_elsewhere, ..Outcome::new(search.findings(), gaps) }
}

/// Which interleavings are searched for a deadlock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Look {
    /// Those whose requests are close together in the trace. This is fast and finds most deadlocks.
    Near,
    /// All feasible interleavings.
    Anywhere,
    /// Also those in which a task would read different values under other locks.
    Doubtful,
}

struct Search<'f, 't> {
    facts: &'f Facts<'t>,
    orders: &'f LockOrders<'t>,
    firm: Firm<'t>,
    reorder: Reorder<'f, 't>,
    /// The findings so far, each with the locks of its cycle.
    found: Vec<(Vec<LockId>, Finding)>,
    /// The source lines of the requests in those findings.
    reported: FxHashSet<&'t str>,
}

impl<'t> Search<'_, 't> {
    fn src(&self, pattern: &Pattern) -> Option<&'t str> {
        self.facts.trace().event(pattern.example()).src()
    }

    fn is_reported(&self, pattern: &Pattern) -> bool {
        self.src(pattern).is_some_and(|src| self.reported.contains(src))
    }

    /// Searches for an interleaving in which the cycle deadlocks. Returns `false` if the budget ran out.
    fn evaluate(&mut self, candidate: &[usize], look: Look, work: &mut usize) -> bool {
        let patterns: Vec<&Pattern> = candidate.iter().map(|place| &self.orders.patterns[*place]).collect();
        // The same lines with other locks are the same bug.
        if patterns.iter().all(|pattern| self.is_reported(pattern)) {
            return true;
        }
        let mut locks: Vec<LockId> = patterns.iter().map(|pattern| pattern.wants.0).collect();
        locks.sort();
        *work = work.saturating_sub(1 + self.found.len());
        if *work == 0 {
            return false;
        }
        if self.found.iter().any(|(reported, _)| is_part(reported, &locks)) {
            return true;
        }
        // If one line takes locks in both orders, its locks are all of one kind, like the accounts of a bank. The
        // search then ignores their data, as it does for the locks of the cycle.
        let lines: Vec<Option<&str>> = patterns.iter().map(|pattern| self.src(pattern)).collect();
        let only_line = lines[0].filter(|_| lines.iter().all(|line| *line == lines[0]));
        let alike = only_line.and_then(|line| self.orders.locks_at.get(line)).unwrap_or(&locks);
        let (ignored, class) = match look {
            Look::Near | Look::Anywhere => (Ignored::In(alike), Class::Predicted),
            Look::Doubtful => (Ignored::All, Class::Suspected),
        };
        match self.meet(&patterns, &mut Vec::new(), (look, ignored), work) {
            Meeting::Possible { next, last } => {
                let finding = self.report(&patterns, &next, last, class);
                self.found.push((locks, finding));
                self.reported.extend(lines.into_iter().flatten());
                true
            }
            Meeting::Impossible => true,
            Meeting::Unknown => false,
        }
    }

    /// Tries every way to assign the patterns to distinct tasks.
    fn meet<'p>(
        &self,
        patterns: &[&'p Pattern],
        chosen: &mut Vec<&'p [EventId]>,
        how: (Look, Ignored<'_>),
        work: &mut usize,
    ) -> Meeting {
        let Some(pattern) = patterns.get(chosen.len()) else { return self.meet_at(chosen, how, work) };
        for requests in pattern.requests.values() {
            let trace = self.facts.trace();
            let line = |requests: &[EventId]| requests.first().and_then(|first| trace.event(*first).line());
            *work = work.saturating_sub(1 + chosen.iter().map(|other| other.len() + requests.len()).sum::<usize>());
            if *work == 0 {
                return Meeting::Unknown;
            }
            let may_meet = |other: &&[EventId]| line(other) != line(requests) && self.firm.may_meet(other, requests);
            if !chosen.iter().all(may_meet) {
                continue;
            }
            chosen.push(requests);
            let met = self.meet(patterns, chosen, how, work);
            chosen.pop();
            if met != Meeting::Impossible {
                return met;
            }
        }
        Meeting::Impossible
    }

    /// Whether one request from each row can be pending at the same time.
    fn meet_at(&self, rows: &[&[EventId]], (look, ignored): (Look, Ignored<'_>), work: &mut usize) -> Meeting {
        if look != Look::Near {
            return self.reorder.meet(rows, ignored, work);
        }
        let mut met = windows(rows).map(|(begin, rows)| self.reorder.meet_since(begin, &rows, ignored, work));
        met.find(|met| *met != Meeting::Impossible).unwrap_or(Meeting::Impossible)
    }

    /// The findings, without the long cycles that contain all locks of a shorter one.
    fn findings(self) -> Vec<Finding> {
        let all: Vec<Vec<LockId>> = self.found.iter().map(|(locks, _)| locks.clone()).collect();
        let is_least = |locks: &[LockId]| !all.iter().any(|other| other.len() < locks.len() && is_part(other, locks));
        self.found.into_iter().filter(|(locks, _)| is_least(locks)).map(|(_, finding)| finding).collect()
    }

    fn report(&self, patterns: &[&Pattern], next: &[EventId], last: Vec<EventId>, class: Class) -> Finding {
        let (facts, words) = (self.facts, Words(self.facts.trace()));
        let tasks: Vec<String> = next.iter().map(|event| words.author(*event)).collect();
        let lock = |(pattern, event): (&&Pattern, &EventId)| {
            words.lock(facts, pattern.wants.0, facts.trace().event(*event).peer())
        };
        let locks: Vec<String> = patterns.iter().zip(next).map(lock).collect();
        let orders = if next.len() == 2 { "in opposite orders" } else { "in a cyclic order" };
        let doubt = match class {
            Class::Suspected => ", unless values read under other locks rule it out",
            _ => "",
        };
        let title = format!(
            "{} acquire {} {orders}: another interleaving would deadlock{doubt}",
            enumerate(&tasks),
            enumerate(&locks)
        );
        let key_event = next.iter().copied().max().unwrap_or(EventId(0));
        let mut finding = Finding::new(class, Nature::Violation, key_event, title, "");
        for (place, request) in next.iter().enumerate() {
            // The lock that the previous task in the cycle requests.
            let wanted = patterns[(place + patterns.len() - 1) % patterns.len()].wants.0;
            let line = facts.trace().event(*request).line();
            let mut held = line.into_iter().flat_map(|line| facts.holds().held_by_line_at(line, *request));
            if let Some(hold) = held.find(|hold| hold.lock == wanted && hold.acquire < *request) {
                finding.witness(hold.acquire, words.taking(facts, hold.acquire));
            }
            finding.witness(*request, format!("{} then tries to acquire {}", tasks[place], locks[place]));
        }
        finish(facts, &mut finding);
        finding.schedule = last;
        finding
    }
}

/// Whether all `locks` are in `others`, which must be sorted.
fn is_part(locks: &[LockId], others: &[LockId]) -> bool {
    locks.iter().all(|lock| others.binary_search(lock).is_ok())
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::{END_IN_TASK, check_ended_in_task};
    use crate::testing::verdict::check;

    /// The task acquires `locks` in order, each nested in the previous one.
    fn takes(task: u32, begin: usize, locks: &[&str]) -> String {
        let event = |ts: usize, kind: &str, place: usize| {
            let rest = format!(r#""lock":"{}","seq":{},"src":"{task}.rs:{place}""#, locks[place], begin + place);
            format!(r#"{{"ts":{ts},"task":{task},"kind":"lock.{kind}",{rest}}}"#) + "\n"
        };
        let (all, end) = (locks.len(), begin + 2 * locks.len() - 1);
        let begins = (0..all).map(|place| event(begin + place, "acquire", place));
        begins.chain((0..all).rev().map(|place| event(end - place, "release", place))).collect()
    }

    const CLEAN: &str = "clean lock-order-inversion";

    #[test]
    fn thousands_of_nested_locks_leave_a_gap_only_if_their_order_varies() {
        let names: Vec<String> = (0..1_600).map(|lock| format!("l{lock}")).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let orders = |second: &[&str]| {
            let trace = crate::testing::trace_from_jsonl(&(takes(1, 0, &names) + &takes(2, 10_000, second)));
            let orders = super::LockOrders::new(&super::Facts::new(&trace, &[]));
            (orders.patterns.len(), orders.is_too_deep)
        };
        assert_eq!(orders(&names), (0, false));
        assert_eq!(orders(&["l1599", "l1598"]), (2, false));
        assert!(orders(&["l1599", "l0"]).1);
    }

    #[test]
    fn opposite_orders_are_reported_without_a_deadlock() {
        let (one, other) = (takes(1, 10, &["a", "b"]), takes(2, 20, &["b", "a"]));
        check(&format!(
            r#"
            {one}{other}{END_IN_TASK}

            warning lock-order-inversion: task 1 and task 2 acquire lock `b` and lock `a` in opposite orders: another interleaving would deadlock
              1.rs:0 task 1 acquires lock `a`
              1.rs:1 task 1 then tries to acquire lock `b`
              2.rs:0 task 2 acquires lock `b`
              2.rs:1 task 2 then tries to acquire lock `a`
            "#
        ));
        check(&format!(
            "{one}{other}\n\nwarning lock-order-inversion: task 1 and task 2 acquire lock `b` and lock `a` in opposite orders: another interleaving would deadlock\n  1.rs:0 task 1 acquires lock `a`\n  1.rs:1 task 1 then tries to acquire lock `b`\n  2.rs:0 task 2 acquires lock `b`\n  2.rs:1 task 2 then tries to acquire lock `a`\ngap lock-order-inversion: the trace is truncated; later events are unknown"
        ));
    }

    #[test]
    fn a_cycle_of_three() {
        let jsonl = [takes(1, 10, &["a", "b"]), takes(2, 20, &["b", "c"]), takes(3, 30, &["c", "a"])].concat();
        check(&format!(
            r#"
            {jsonl}{END_IN_TASK}

            warning lock-order-inversion: task 1, task 2 and task 3 acquire lock `b`, lock `c` and lock `a` in a cyclic order: another interleaving would deadlock
              1.rs:0 task 1 acquires lock `a`
              1.rs:1 task 1 then tries to acquire lock `b`
              2.rs:0 task 2 acquires lock `b`
              2.rs:1 task 2 then tries to acquire lock `c`
              3.rs:0 task 3 acquires lock `c`
              3.rs:1 task 3 then tries to acquire lock `a`
            "#
        ));
    }

    #[test]
    fn tasks_that_cannot_overlap_are_not_reported() {
        let (one, other) = (takes(1, 10, &["a", "b"]), takes(2, 20, &["b", "a"]));
        // A gate lock encloses both.
        let gate = [takes(1, 10, &["gate", "a", "b"]), takes(2, 20, &["gate", "b", "a"])].concat();
        // One task uses both orders.
        let alone = [takes(1, 10, &["a", "b"]), takes(1, 20, &["b", "a"])].concat();
        // The first task spawns the second afterwards, or the second joins the first, or the first notifies the second.
        let starts = r#"{"ts":15,"task":1,"kind":"task.spawn","child":2}
            {"ts":16,"task":2,"kind":"task.begin"}
            "#;
        let joins = r#"{"ts":15,"task":1,"kind":"task.end"}
            {"ts":16,"task":2,"kind":"task.joined","child":1}
            "#;
        let sends = r#"{"ts":15,"task":1,"kind":"msg.send","msg":1,"to":2}
            {"ts":16,"task":2,"kind":"msg.recv","msg":1,"from":1}
            "#;
        for jsonl in [
            gate,
            alone,
            [&one, starts, &other].concat(),
            [&one, joins, &other].concat(),
            [&one, sends, &other].concat(),
        ] {
            check(&format!("{jsonl}{END_IN_TASK}\n\n{CLEAN}"));
        }
        // An attempt with a timeout cannot wait forever.
        let tries = other.replacen(r#""lock.acquire","lock":"a""#, r#""lock.acquire","for":0,"lock":"a""#, 1);
        check(&format!("{one}{tries}{END_IN_TASK}\n\n{CLEAN}"));
    }

    #[test]
    fn other_synchronization_also_prevents_a_report() {
        let (one, other) = (takes(1, 10, &["a", "b"]), takes(2, 20, &["b", "a"]));
        // Each case lists the events before and after the first task's locks, and before the second task's.
        let apart = [
            // A channel with a capacity of one token, used as a lock.
            [
                r#"{"ts":1,"task":1,"kind":"chan.new","chan":"token","capacity":1}
                {"ts":2,"task":1,"kind":"chan.sent","chan":"token","seq":1}"#,
                r#"{"ts":15,"task":1,"kind":"chan.received","chan":"token","seq":1}"#,
                r#"{"ts":16,"task":2,"kind":"chan.sent","chan":"token","seq":2}"#,
            ],
            // A semaphore, as a lock.
            [
                r#"{"ts":1,"task":1,"kind":"sem.new","sem":"one","permits":1}
                {"ts":2,"task":1,"kind":"sem.acquire","sem":"one","n":1}"#,
                r#"{"ts":15,"task":1,"kind":"sem.release","sem":"one","n":1}"#,
                r#"{"ts":16,"task":2,"kind":"sem.acquire","sem":"one","n":1}"#,
            ],
            // The second task sees that the first is done: through an atomic flag, a plain flag, or a wait group that
            // reaches zero.
            [
                "",
                r#"{"ts":15,"task":1,"kind":"var.write","var":"done","value":true,"atomic":"release"}"#,
                r#"{"ts":16,"task":2,"kind":"var.read","var":"done","value":true,"atomic":"acquire"}"#,
            ],
            [
                "",
                r#"{"ts":15,"task":1,"kind":"var.write","var":"done","version":1}"#,
                r#"{"ts":16,"task":2,"kind":"var.read","var":"done","version":1}"#,
            ],
            [
                r#"{"ts":1,"task":1,"kind":"group.add","group":"started","n":1,"now":1}"#,
                r#"{"ts":15,"task":1,"kind":"group.done","group":"started","n":1,"now":0}"#,
                r#"{"ts":16,"task":2,"kind":"group.pass","group":"started","now":0}"#,
            ],
        ];
        for [before, after, then] in apart {
            check(&format!("{before}\n{one}{after}\n{then}\n{other}{END_IN_TASK}\n\n{CLEAN}"));
        }
    }

    #[test]
    fn hand_over_hand_is_one_order() {
        let event = |ts: u32, task: u32, kind: &str, lock: u32| {
            format!(r#"{{"ts":{ts},"task":{task},"kind":"lock.{kind}","lock":"node {lock}","seq":{task}}}"#) + "\n"
        };
        let walk = |task: u32| {
            let ts = task * 20;
            let steps =
                [("acquire", 1), ("acquire", 2), ("release", 1), ("acquire", 3), ("release", 2), ("release", 3)];
            (ts..).zip(steps).map(|(ts, (kind, lock))| event(ts, task, kind, lock)).collect::<String>()
        };
        check(&format!("{}{}{END_IN_TASK}\n\n{CLEAN}", walk(1), walk(2)));
    }

    #[test]
    fn data_read_under_a_third_lock_may_order_the_tasks() {
        let jsonl =
            [takes(1, 10, &["a", "b"]), takes(1, 14, &["done"]), takes(2, 16, &["done"]), takes(2, 20, &["b", "a"])];
        check(&format!(
            r#"
            {}{END_IN_TASK}

            info lock-order-inversion: task 1 and task 2 acquire lock `b` and lock `a` in opposite orders: another interleaving would deadlock, unless values read under other locks rule it out
              1.rs:0 task 1 acquires lock `a`
              1.rs:1 task 1 then tries to acquire lock `b`
              2.rs:0 task 2 acquires lock `b`
              2.rs:1 task 2 then tries to acquire lock `a`
            "#,
            jsonl.concat()
        ));
    }

    #[test]
    fn too_many_lock_orders_are_reported() {
        // Each task takes two of many locks in some order, which gives more cycles than the search can examine.
        let lock = |number: usize| format!("lock {}", number % 40);
        let pair = |task: usize| takes(task as u32, task * 4, &[&lock(task), &lock(task + 1 + task / 40)]);
        let jsonl: String = (1..1500).map(pair).collect();
        let trace = crate::testing::trace_from_jsonl(&jsonl);
        let facts = crate::facts::Facts::new(&trace, &[]);
        let outcome = super::run(&facts, &super::Thresholds::default());
        assert!(!outcome.findings.is_empty());
        let whys: Vec<_> = outcome.gaps.iter().map(|gap| &*gap.why).collect();
        assert_eq!(
            whys,
            ["the search limit was reached before all lock orders were checked; `--predict` raises the limit"]
        );
    }

    #[test]
    fn transfers_between_many_accounts_are_one_warning() {
        for (accounts, transfers) in [(10, 200), (1_000, 5_000)] {
            let mut state = 1_u64;
            let mut below = |limit: u64| {
                state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                (state >> 33) % limit
            };
            let transfer = |number: usize| {
                let (task, from) = (number as u32 % 4, below(accounts));
                let to = (from + 1 + below(accounts - 1)) % accounts;
                takes(task, number * 4, &[&from.to_string(), &to.to_string()]).replace(&format!("{task}.rs"), "bank.rs")
            };
            let trace = crate::testing::trace_from_jsonl(&(0..transfers).map(transfer).collect::<String>());
            let outcome = super::run(&crate::facts::Facts::new(&trace, &[]), &super::Thresholds::default());
            let classes: Vec<_> = outcome.findings.iter().map(|finding| finding.class).collect();
            assert_eq!((classes, outcome.gaps), (vec![super::Class::Predicted], vec![]), "{accounts} accounts");
        }
    }

    #[test]
    fn a_deadlock_that_happened_is_not_predicted_as_well() {
        let (one, other) = (takes(1, 10, &["a", "b"]), takes(2, 20, &["b", "a"]));
        check_ended_in_task(&format!(
            r#"{one}{other}
            {{"ts":30,"task":1,"kind":"lock.acquire","lock":"a","seq":30,"src":"1.rs:0"}}
            {{"ts":31,"task":2,"kind":"lock.acquire","lock":"b","seq":31,"src":"2.rs:0"}}
            {{"ts":32,"task":1,"kind":"lock.wait","lock":"b","src":"1.rs:1"}}
            {{"ts":33,"task":2,"kind":"lock.wait","lock":"a","src":"2.rs:1"}}
            told elsewhere lock-order-inversion"#
        ));
    }

    #[test]
    fn readers_exclude_only_writers() {
        let reads = |jsonl: String| jsonl.replace(r#""seq""#, r#""mode":"shared","seq""#);
        let (one, other) = (reads(takes(1, 10, &["a", "b"])), reads(takes(2, 20, &["b", "a"])));
        check(&format!("{one}{other}{END_IN_TASK}\n\n{CLEAN}"));
    }
}
