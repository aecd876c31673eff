//! The `task-panicked` detector: reports a task that panicked, along with the locks that it poisoned and the requests
//! that it left without a reply.
//!
//! A panic may be intended if another task joined the task and continued, and nothing else was harmed. It is then only
//! `info`. Except in Go, a panic in a peer that had already been killed is not counted as the program's bug. One that the
//! program may have caught or received without a record of that is a warning.

use peerscope_format::vocabulary::{Body, Kind, LockAcquire};
use peerscope_trace::model::{Event, EventId, LockId, TaskId};
use peerscope_trace::text::enumerate;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::trace::panics::{Panic, is_exit, is_poison_error, survivors, unconfirmed};
use crate::facts::{Facts, Hold, Root};
use crate::finding::TASK_PANICKED;
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: TASK_PANICKED,
    summary: "a task panicked",
    explain: Explain {
        what_it_is: "\
A thread or async task panicked, for example on an out-of-bounds index, a failed `unwrap` or an overflow. The rest of \
the program does not notice unless it joins the task and checks the result.",
        why_it_matters: "\
Locks that the task held are poisoned, so other tasks panic in turn with messages that hide the root cause. Requests \
that it was handling get no reply, and its waiters are never notified.",
        example: "  let mut state = self.state.lock().unwrap();
  let entry = &state.log[index];        // panics: index out of bounds
Then, in every other task:
  self.state.lock().unwrap()            // panics: PoisonError",
        how_to_fix: "\
Fix the first panic; the others are its consequences. Check the values used at its line, and where they came from. \
Return an error instead of unwrapping external input. Join tasks and check their results.",
        trace: include_str!("examples/task_panicked.txt"),
    },
    needs: &[Need::Holds, Need::Rpcs, Need::WaitGraph],
    judges_by: &[Kind::TaskEnd],
    thresholds: &[],
    idle: |facts| (!gaps::written(facts, &[Kind::TaskEnd])).then_some("no task ends"),
    run,
};

/// What a panic left behind.
#[derive(Default)]
struct Left {
    /// The holds that left a lock poisoned, each with the later acquisition that found it so.
    poisoned: Vec<(Hold, EventId)>,
    /// The `rpc.recv` of a request that got no reply, and its description.
    unanswered: Option<(EventId, String)>,
    /// Whether another task is blocked forever or panicked because of it.
    harms: bool,
    /// The join by a task that then continued.
    survivor: Option<EventId>,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut panics = [facts.panics(), &unconfirmed(facts)].concat();
    panics.sort_by_key(Panic::key_event);
    let mut findings = if panics.is_empty() { Vec::new() } else { report_all(facts, &panics) };
    // A panic of the test's own task is reported as the test's failure.
    let failed: FxHashSet<EventId> = facts.failures().iter().map(|failure| failure.event).collect();
    let trace = facts.trace();
    let tests: FxHashSet<_> = trace.events_of(&[Kind::TestBegin]).filter_map(Event::task).collect();
    // In Go, the panic of any goroutine fails the test.
    let is_own = |panic: Event<'_>| {
        !trace.source(panic.source()).is_go() || panic.task().is_some_and(|task| tests.contains(&task))
    };
    findings.retain(|finding| !(failed.contains(&finding.key_event) && is_own(trace.event(finding.key_event))));
    Outcome { reported_elsewhere: findings.len() < panics.len(), ..Outcome::new(findings, missing_parts(facts)) }
}

fn report_all(facts: &Facts<'_>, panics: &[Panic<'_>]) -> Vec<Finding> {
    let trace = facts.trace();
    let roots = facts.wait_graph().stuck().iter().map(|stuck| stuck.root);
    let bereave: FxHashSet<TaskId> =
        roots.filter_map(|root| if let Root::HolderEnded { task, .. } = root { Some(task) } else { None }).collect();
    let mut left: Vec<Left> = panics.iter().map(|panic| poisoned_locks(facts, panic)).collect();
    panics.iter().zip(&mut left).for_each(|(panic, left)| left.harms |= bereave.contains(&panic.task));
    note_unanswered(facts, panics, &mut left);
    left.iter_mut().zip(survivors(facts, panics)).for_each(|(left, survivor)| left.survivor = survivor);
    let place_of: FxHashMap<TaskId, usize> = panics.iter().enumerate().map(|(at, panic)| (panic.task, at)).collect();
    let poisoners: FxHashMap<LockId, (usize, EventId)> = left
        .iter()
        .enumerate()
        .rev()
        .flat_map(|(at, left)| left.poisoned.iter().map(move |(hold, _)| (hold.lock, (at, hold.acquire))))
        .collect();
    // A panic right after acquiring a poisoned lock, or joining a task that panicked, is a consequence of that panic.
    let causes: Vec<Option<(Object, EventId)>> = panics
        .iter()
        .map(|panic| {
            let before = trace.previous_step(panic.said?)?;
            let event = trace.event(before);
            let (cause, object) = match event.body() {
                Body::LockAcquire(body) if body.outcome == Some("poisoned") => {
                    let (cause, acquire) = *poisoners.get(&trace.lock_of(event, body.lock?)?)?;
                    (cause, Object::Hold(acquire))
                }
                Body::TaskJoined(body) => {
                    let child = trace.task_of(event, body.child?)?;
                    (*place_of.get(&child)?, Object::Task(child))
                }
                _ => return None,
            };
            left[cause].harms = true;
            Some((object, before))
        })
        .collect();
    let all = panics.iter().zip(&left).zip(causes);
    all.map(|((panic, left), cause)| report(facts, panic, left, cause)).collect()
}

/// Finds the locks that the task left poisoned.
fn poisoned_locks(facts: &Facts<'_>, panic: &Panic<'_>) -> Left {
    let (trace, holds) = (facts.trace(), facts.holds());
    // If the moment of the panic is not recorded, examine the task's last few holds.
    const LAST: usize = 8;
    let held: Vec<Hold> = match panic.said {
        Some(said) => holds.held_by_task_at(panic.task, said).collect(),
        None => holds.of_task(panic.task).rev().take(LAST).collect(),
    };
    // The scheduler of a simulation records no outcome.
    let fails_a_test = |event| facts.failures().binary_search_by_key(&event, |failure| failure.event).is_ok();
    let panics_on =
        |acquire| trace.next_step(acquire).is_some_and(|next| fails_a_test(next) && is_poison_error(trace.event(next)));
    let is_poisoned = |acquire| {
        let outcome = trace.event(acquire).typed::<LockAcquire<'_>>().and_then(|body| body.outcome);
        outcome == Some("poisoned") || panics_on(acquire)
    };
    let found = |hold: Hold| {
        let next = holds.next(&hold)?;
        (!is_poisoned(hold.acquire) && is_poisoned(next.acquire)).then_some((hold, next.acquire))
    };
    let poisoned = Vec::from_iter(held.into_iter().filter_map(found));
    Left { harms: poisoned.iter().any(|(_, acquire)| panics_on(*acquire)), poisoned, ..Left::default() }
}

/// Finds the requests that the panicked tasks had begun to handle and that got no reply.
fn note_unanswered(facts: &Facts<'_>, panics: &[Panic<'_>], left: &mut [Left]) {
    let trace = facts.trace();
    if panics.is_empty() || !facts.coverage().writes(Kind::RpcReply) {
        return;
    }
    let place_of: FxHashMap<TaskId, usize> = panics.iter().enumerate().map(|(at, panic)| (panic.task, at)).collect();
    let open = facts.rpcs().all().filter(|rpc| rpc.replies.is_empty() && rpc.outcome != Some("ok") && !rpc.ambiguous);
    for rpc in open {
        for &recv in rpc.recvs {
            let Some(&place) = trace.event(recv).task().and_then(|task| place_of.get(&task)) else { continue };
            let (left, panic_end) = (&mut left[place], panics[place].end);
            // The answer may be among the events that are missing.
            if facts.losses().may_hide_own(trace.event(recv), panic_end) {
                continue;
            }
            // Keep only the latest request. A task that took another request has passed the previous one on.
            if left.unanswered.as_ref().is_none_or(|(other, _)| *other < recv) {
                let caller = rpc.caller.map_or_else(|| "its caller".into(), |caller| Words(trace).peer(caller));
                left.unanswered = Some((recv, format!("the {} from {caller}", rpc.method.unwrap_or("call"))));
                left.harms |= rpc.return_.is_none();
            }
        }
    }
}

fn report(facts: &Facts<'_>, panic: &Panic<'_>, left: &Left, cause: Option<(Object, EventId)>) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let (key_event, who) = (panic.key_event(), words.author(panic.key_event()));
    let message = brief(panic.message);
    let mut parts: Vec<String> = Vec::new();
    let (panicked, panics) = if is_exit(trace.event(key_event)) { ("exited", "exits") } else { ("panicked", "panics") };
    let is_go = trace.source(trace.event(key_event).source()).is_go();
    for (hold, _) in &left.poisoned {
        parts.push(format!("leaves {} poisoned", words.lock(facts, hold.lock, trace.event(key_event).peer())));
    }
    parts.extend(left.unanswered.iter().filter(|_| !is_go).map(|(_, request)| format!("never replies to {request}")));
    let survivor = left.survivor.filter(|_| !left.harms);
    let class = if survivor.is_some() { Class::Suspected } else { Class::Happened };
    let it = if parts.is_empty() { String::new() } else { format!("; it {}", enumerate(&parts)) };
    let seen =
        survivor.map_or_else(String::new, |joined| format!("; {} joined it and continued", words.author(joined)));
    let is_in_doubt = !panic.is_confirmed && survivor.is_none();
    let doubt = if is_in_doubt { "; no catch or join is recorded" } else { "" };
    let title = format!("{who} {panicked}{message}{it}{seen}{doubt}");
    let nature = if panic.is_confirmed { Nature::Violation } else { Nature::Habit };
    let mut finding = Finding::new(class, nature, key_event, title, "");
    for (hold, found) in &left.poisoned {
        finding.witness(hold.acquire, words.taking(facts, hold.acquire));
        let lock = words.lock(facts, hold.lock, trace.event(*found).peer());
        finding.witness(*found, format!("{} finds {lock} poisoned", words.author(*found)));
    }
    if let Some((recv, request)) = &left.unanswered {
        finding.witness(*recv, format!("{} starts handling {request}", words.author(*recv)));
    }
    if let Some((_, before)) = cause {
        finding.witness(
            before,
            match trace.event(before).kind() {
                Some(Kind::TaskJoined) => format!("{} joins a task that panicked", words.author(before)),
                _ => format!("{} acquires a poisoned lock", words.author(before)),
            },
        );
    }
    finding.witness(key_event, format!("{who} {panics}{message}"));
    if let Some(joined) = survivor {
        finding.witness(joined, format!("{} joins it and continues", words.author(joined)));
    }
    finish(facts, &mut finding);
    finding.affects = vec![Object::Task(panic.task)];
    finding.affects.extend(left.poisoned.iter().map(|(hold, _)| Object::Hold(hold.acquire)));
    finding.affected_by.extend(cause);
    finding.affected_by.push((Object::Panic(key_event), key_event));
    finding
}

/// A colon and the first line of the message, shortened to fit in a title.
fn brief(message: &str) -> String {
    const LONGEST: usize = 100;
    let line = message.lines().next().unwrap_or_default().trim();
    match line.char_indices().nth(LONGEST) {
        _ if line.is_empty() => String::new(),
        Some((end, _)) => format!(": {}...", &line[..end]),
        None => format!(": {line}"),
    }
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// The event that the recorder writes for a panic, before unwinding starts.
    fn panics(ts: u32, task: u32, message: &str, src: &str) -> String {
        format!(
            r#"{{"ts":{ts},"task":{task},"kind":"log","topic":"panic","msg":"panicked: {{message}}","args":{{"message":"{message}"}},"src":"{src}"}}"#
        )
    }

    #[test]
    fn a_task_does_not_inherit_the_panic_of_an_earlier_task_with_its_id() {
        let first = panics(11, 1, "no entry 7", "raft.rs:44");
        let trace = crate::testing::trace_from_jsonl(&format!(
            r#"
            {first}
            {{"ts":12,"task":1,"kind":"task.end","how":"panic: no entry 7"}}
            {{"ts":20,"task":1,"kind":"task.end","how":"panic: no entry 8"}}
            "#
        ));
        let facts = crate::facts::Facts::new(&trace, &[]);
        let logged: Vec<_> = facts.panics().iter().map(|panic| (panic.message, panic.said.is_some())).collect();
        assert_eq!(logged, [("no entry 7", true), ("no entry 8", false)]);
    }

    #[test]
    fn a_panic_on_a_poisoned_lock_is_a_consequence() {
        let (first, second) = (panics(11, 1, "no entry 7", "raft.rs:44"), panics(21, 2, "PoisonError", "raft.rs:91"));
        check_ended(&format!(
            r#"
            {{"ts":10,"task":1,"kind":"lock.acquire","lock":"state","seq":1,"src":"raft.rs:40"}}
            {first}
            {{"ts":12,"task":1,"kind":"lock.release","lock":"state","seq":1}}
            {{"ts":13,"task":1,"kind":"task.end","how":"panic: no entry 7"}}
            {{"ts":20,"task":2,"kind":"lock.acquire","lock":"state","seq":2,"outcome":"poisoned","src":"raft.rs:90"}}
            {second}
            {{"ts":22,"task":2,"kind":"lock.release","lock":"state","seq":2}}
            {{"ts":23,"task":2,"kind":"task.end","how":"panic: PoisonError"}}

            error task-panicked: task 1 panicked: no entry 7; it leaves lock `state` poisoned
              raft.rs:40 task 1 acquires lock `state`
              raft.rs:44 task 1 panics: no entry 7
              raft.rs:90 task 2 finds lock `state` poisoned
            error task-panicked: task 2 panicked: PoisonError
              raft.rs:90 task 2 acquires a poisoned lock
              raft.rs:91 task 2 panics: PoisonError
              because of task-panicked
            "#
        ));
    }

    #[test]
    fn a_request_that_it_was_handling_gets_no_reply() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"RequestVote","to":1}
            {"ts":2,"peer":1,"task":2,"kind":"rpc.recv","rpc":1,"src":"raft.rs:80"}
            {"ts":3,"peer":1,"task":2,"kind":"rpc.reply","rpc":1}
            {"ts":4,"peer":0,"task":1,"kind":"rpc.return","rpc":1}
            {"ts":5,"peer":0,"task":1,"kind":"rpc.send","rpc":2,"method":"RequestVote","to":1}
            {"ts":6,"peer":1,"task":3,"kind":"rpc.recv","rpc":2,"src":"raft.rs:80"}
            {"ts":7,"peer":1,"task":3,"kind":"task.end","how":"panic: attempt to subtract with overflow"}

            error task-panicked: task 3 of peer 1 panicked: attempt to subtract with overflow; it never replies to the RequestVote from peer 0
              raft.rs:80 task 3 of peer 1 starts handling the RequestVote from peer 0
              task.end task 3 of peer 1 panics: attempt to subtract with overflow
            "#,
        );
    }

    #[test]
    fn a_panic_that_the_joiner_survives_may_be_intended() {
        let joined = |then: &str, verdict: &str| {
            check_ended(&format!(
                r#"
                {{"ts":1,"task":2,"kind":"task.end","how":"panic: boom","src":"main.rs:5"}}
                {{"ts":2,"task":1,"kind":"task.joined","child":2,"src":"main.rs:9"}}
                {then}

                {verdict}
                "#
            ));
        };
        joined(
            r#"{"ts":3,"task":1,"kind":"log","msg":"starts another"}"#,
            "info task-panicked: task 2 panicked: boom; task 1 joined it and continued
               main.rs:5 task 2 panics: boom
               main.rs:9 task 1 joins it and continues",
        );
        joined(
            r#"{"ts":3,"task":1,"kind":"process.end","how":"exit 101"}"#,
            "error task-panicked: task 2 panicked: boom
               main.rs:5 task 2 panics: boom",
        );
        let unwraps = panics(3, 1, "called unwrap on Any", "main.rs:9");
        joined(
            &format!("{unwraps}\n{{\"ts\":4,\"task\":1,\"kind\":\"task.end\",\"how\":\"ok\"}}"),
            "info task-panicked: task 2 panicked: boom; task 1 joined it and continued
               main.rs:5 task 2 panics: boom
               main.rs:9 task 1 joins it and continues",
        );
        // The end of the program may be recorded with or without a task. The notes of a search change nothing.
        let note = r#"{"ts":2,"task":1,"kind":"log","topic":"arrival","nth":1}"#;
        for (whose, note) in [(r#""task":1,"#, ""), ("", ""), ("", note)] {
            joined(
                &format!("{note}\n{unwraps}\n{{\"ts\":4,{whose}\"kind\":\"process.end\",\"how\":\"exit 101\"}}"),
                "error task-panicked: task 2 panicked: boom
                   main.rs:5 task 2 panics: boom
                 error task-panicked: task 1 panicked: called unwrap on Any
                   main.rs:9 task 1 joins a task that panicked
                   main.rs:9 task 1 panics: called unwrap on Any
                   because of task-panicked",
            );
        }
    }

    #[test]
    fn a_killed_peer_may_panic() {
        for killed in [r#""peer":1,"kind":"peer.stop","how":"killed""#, r#""kind":"fault","what":"crash","peers":[1]"#]
        {
            check_ended(&format!(
                r#"
                {{"ts":1,"peer":1,"kind":"peer.start","how":"fresh"}}
                {{"ts":2,{killed}}}
                {{"ts":3,"peer":1,"task":2,"kind":"task.end","how":"panic: the channel is closed"}}

                clean task-panicked
                "#
            ));
        }
    }

    #[test]
    fn in_go_the_panic_of_a_killed_peer_ends_the_process_and_counts() {
        check_ended(
            r#"
            {"peerscope":1,"unit":"ns","meta":{"language":"go"}}
            {"ts":1,"peer":1,"kind":"peer.start","how":"fresh"}
            {"ts":2,"peer":1,"kind":"peer.stop","how":"killed"}
            {"ts":3,"peer":1,"task":2,"kind":"task.end","how":"panic: send on closed channel","src":"raft.go:9"}

            error task-panicked: task 2 of peer 1 panicked: send on closed channel
              raft.go:9 task 2 of peer 1 panics: send on closed channel
            "#,
        );
    }

    #[test]
    fn a_panic_that_was_caught_ends_no_task() {
        let caught = panics(1, 1, "caught", "main.rs:5");
        check_ended(&format!(
            r#"
            {caught}
            {{"ts":2,"task":1,"kind":"log","msg":"goes on"}}
            {{"ts":3,"task":1,"kind":"task.end","how":"ok"}}
            {{"ts":4,"task":2,"kind":"task.end","how":"cancelled"}}

            clean task-panicked
            "#
        ));
    }

    /// The events of `task`, from the time 10 on.
    fn steps(task: u32, kinds: &[&str]) -> String {
        let step = |(ts, kind)| format!("{{\"ts\":{ts},\"task\":{task},\"kind\":{kind}}}\n");
        (10..).zip(kinds).map(step).collect()
    }

    const LOG: &str = r#""log","msg":"a line""#;
    const TRUNCATED: &str = "gap task-panicked: the trace is truncated; later events are unknown";
    const BOOM: &str = "error task-panicked: task 1 panicked: boom\nmain.rs:5 task 1 panics: boom";
    const MAYBE: &str = "warning task-panicked: task 1 panicked: boom; no catch or join is recorded
        main.rs:5 task 1 panics: boom";
    /// The start of a thread that is not the main one.
    const THREAD: &str = r#"{"ts":1,"task":1,"kind":"task.begin"}"#;

    fn exits(fields: &str) -> String {
        format!(r#"{{"ts":99,"kind":"process.end",{fields}}}"#)
    }

    #[test]
    fn a_panic_that_ends_the_process_is_an_error() {
        let (boom, cleans_up) = (panics(2, 1, "boom", "main.rs:5"), steps(1, &[LOG]));
        check(&format!("{boom}\n{cleans_up}{}\n{BOOM}", exits(r#""how":"exit 101""#)));
        for end in [r#""how":"panic""#, r#""how":"exit 1","panicked":true"#] {
            check(&format!("{THREAD}\n{boom}\n{cleans_up}{}\n{BOOM}", exits(end)));
        }
        let abort = panics(3, 1, "panic in a function that cannot unwind", "panicking.rs:1");
        check(&format!("{THREAD}\n{boom}\n{abort}\n{BOOM}\n{TRUNCATED}"));
    }

    #[test]
    fn a_panic_that_ends_an_untracked_thread_is_a_warning() {
        let boom = panics(2, 1, "boom", "main.rs:5");
        let release = r#""lock.release","lock":"state""#;
        // A trace without the field `panicked` shows the same by what is between the panic and the end.
        for then in [&[LOG, r#""task.end","panicked":true"#][..], &[release, r#""task.end""#], &[]] {
            let then = steps(1, then);
            check(&format!("{THREAD}\n{boom}\n{then}{}\n{MAYBE}", exits(r#""how":"exit 0""#)));
            check(&format!("{THREAD}\n{boom}\n{then}\n{MAYBE}\n{TRUNCATED}"));
        }
    }

    #[test]
    fn a_panic_that_is_caught_is_no_finding_however_the_process_ends() {
        let other = r#"{"ts":3,"task":2,"kind":"task.end","how":"ok"}"#;
        let boom = format!("{}\n{other}", panics(2, 1, "boom", "main.rs:5"));
        for then in [&[LOG][..], &[LOG, r#""task.end""#], &[r#""task.end","how":"ok""#]] {
            let then = steps(1, then);
            check(&format!("{THREAD}\n{boom}\n{then}\n{TRUNCATED}"));
            for end in [r#""how":"exit 1""#, r#""how":"exit 101""#] {
                check(&format!("{THREAD}\n{boom}\n{then}{}\nclean task-panicked", exits(end)));
            }
        }
        check(&format!("{boom}\n{}\nclean task-panicked", exits(r#""how":"exit 0""#)));
    }

    #[test]
    fn a_thread_of_tokio_outlives_the_task_that_panicked() {
        check(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"task.begin","name":"tokio-runtime-worker"}}
            {}
            {}
            warning task-panicked: task `tokio-runtime-worker` (1) panicked: boom; no catch or join is recorded
              main.rs:5 task `tokio-runtime-worker` (1) panics: boom
            {TRUNCATED}
            "#,
            panics(2, 1, "boom", "main.rs:5"),
            steps(1, &[LOG; 30]),
        ));
    }

    #[test]
    fn a_join_receives_the_panic_even_if_the_process_is_then_killed() {
        check(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"task.end","how":"panic: boom","src":"main.rs:5"}}
            {}
            info task-panicked: task 1 panicked: boom; task 2 joined it and continued
              main.rs:5 task 1 panics: boom
              main.rs:9 task 2 joins it and continues
            {TRUNCATED}
            "#,
            steps(2, &[r#""task.joined","child":1,"src":"main.rs:9""#]),
        ));
    }

    #[test]
    fn the_harness_receives_the_panic_of_a_test() {
        let own = panics(2, 1, "expected", "lib.rs:5");
        let end = steps(1, &[r#""task.end","panicked":true"#]);
        let named = r#"{"ts":1,"task":1,"test":"t","kind":"task.begin","name":"t"}"#;
        let unnamed = r#"{"ts":1,"task":1,"test":"t","kind":"log","msg":"after a ring has lost its beginning"}"#;
        for begin in [named, unnamed] {
            // The process is killed during a later test.
            check(&format!("{begin}\n{own}\n{end}\n{TRUNCATED}"));
        }
    }
}
