//! The `task-outlives-kill` detector: reports a task that keeps looping after the peer (the node) that it belongs to
//! was killed.
//!
//! A task need not notice the kill at once: it may be asleep, and then run one more iteration. It is reported only if
//! it sleeps several more times at the same source line, which shows that its loop does not check for shutdown.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, TaskId, Trace};
use peerscope_trace::text::duration;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::Facts;
use crate::facts::trace::stops::Stop;
use crate::finding::{Class, Finding, Nature, Object, Outcome};

const SLEEPS: Threshold = Threshold {
    name: "task-outlives-kill.sleeps",
    what: "minimum number of sleeps at one source line after the kill",
    default: 3,
    reason: "one iteration may sleep twice; a third sleep shows that the loop continued",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "task-outlives-kill",
    summary: "a task keeps running after its peer was killed",
    explain: Explain {
        what_it_is: "\
A peer was killed or crashed (`peer.stop` or a `fault`), but one of its tasks keeps looping. Threads cannot be stopped \
from outside, so each must check for shutdown. Tasks of a peer that returned normally are not reported.",
        why_it_matters: "\
The old incarnation keeps sending heartbeats or starting elections alongside the new one. Unrelated tests fail, and \
every restart leaks another running task.",
        example: "  fn tick(&self) {
      loop {
          self.send_heartbeats();
          thread::sleep(HEARTBEAT);
      }                         // never checks whether the peer was killed
  }",
        how_to_fix: "\
Set a flag in `kill()`, and check it in every loop iteration and after every wait: `while !self.killed() { ... }`. Or \
have tasks wait on a channel that `kill()` closes.",
        trace: include_str!("examples/task_outlives_kill.txt"),
    },
    needs: &[Need::Holds],
    judges_by: &[Kind::PeerStop, Kind::Sleep, Kind::TimerFire, Kind::CondWake, Kind::ChanReceived],
    thresholds: &[SLEEPS],
    idle: |facts| (!gaps::written(facts, &[Kind::PeerStop, Kind::Fault])).then_some("no peer is stopped"),
    run,
};

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let least = usize::try_from(thresholds.value(&SLEEPS)).unwrap_or(usize::MAX).max(1);
    let stops = facts.stops();
    let mut sleeps: FxHashMap<TaskId, (Stop, Vec<EventId>)> = FxHashMap::default();
    // A task that sleeps at a new source line has noticed the kill, and is shutting down.
    let mut places: FxHashMap<TaskId, FxHashSet<Option<&str>>> = FxHashMap::default();
    // The driver of a scenario can crash a peer long before it calls `Kill`.
    let is_scenario = trace.tests().ids().any(|test| trace.tests().name(test) == crate::course::SCENARIO_TEST);
    let events = if stops.is_empty() || is_scenario { None } else { Some(trace.events_of(&KINDS)) };
    for event in events.into_iter().flatten().filter(|event| is_by_time(*event)) {
        let Some(task) = event.task() else { continue };
        let Some(stop) = stops.before(event).filter(|stop| stop.by_force) else {
            places.entry(task).or_default().insert(event.src());
            continue;
        };
        // A tester's task can record events for a peer for a while without belonging to it.
        let life = trace.lifetime(task);
        let is_own = life.peer == event.peer()
            && trace.event(stop.event).task() != Some(task)
            && life.first.is_some_and(|first| first < stop.event)
            && places.get(&task).is_none_or(|places| places.contains(&event.src()));
        // A kill that another process records is a signal, which the task cannot check for.
        if is_own && trace.event(stop.event).source() == event.source() {
            sleeps.entry(task).or_insert((stop, Vec::new())).1.push(event.id());
        }
    }
    let mut outliving: Vec<_> =
        sleeps.into_iter().filter(|(_, (_, sleeps))| repeats_a_sleep(trace, sleeps, least)).collect();
    outliving.sort_by_key(|(task, _)| *task);
    let findings = outliving.iter().map(|(task, (stop, sleeps))| report(facts, *task, *stop, sleeps)).collect();
    Outcome::new(findings, missing_parts(facts))
}

/// The event kinds that begin a sleep, or that can end a wait by a timeout.
const KINDS: [Kind; 4] = [Kind::Sleep, Kind::TimerFire, Kind::CondWake, Kind::ChanReceived];

/// Whether the event is a sleep, or the end of a wait by a timer or timeout.
fn is_by_time(event: Event<'_>) -> bool {
    !matches!(event.kind(), Some(Kind::CondWake | Kind::ChanReceived)) || event.field("outcome") == Some("timeout")
}

/// Whether the task slept at least `least` times at one source line.
fn repeats_a_sleep(trace: &Trace, sleeps: &[EventId], least: usize) -> bool {
    let mut places: FxHashMap<Option<&str>, usize> = FxHashMap::default();
    sleeps.iter().for_each(|sleep| *places.entry(trace.event(*sleep).src()).or_default() += 1);
    places.values().any(|times| *times >= least)
}

fn report(facts: &Facts<'_>, task: TaskId, stop: Stop, sleeps: &[EventId]) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let life = trace.lifetime(task);
    let (first, last) = (sleeps[0], life.last.unwrap_or(sleeps[sleeps.len() - 1]));
    let who = words.author(first);
    let lived_on = duration::format(trace.event(last).ts().saturating_sub(trace.event(stop.event).ts()));
    let until = if life.end.is_some() { "" } else { "; it is still running when the trace ends" };
    let sleeps_or_waits = if trace.event(first).kind() == Some(Kind::Sleep) { "sleeps" } else { "times out" };
    let title = format!(
        "{who} runs for {lived_on} after its peer was killed and {sleeps_or_waits} {} more times{until}",
        sleeps.len()
    );
    // A tester disconnects the peers that it kills, so there the task only wastes time.
    let has_tester = gaps::written(facts, &[Kind::Role]) || trace.source(trace.event(first).source()).is_go();
    let is_tested = trace.event(first).test().is_some() && has_tester;
    let nature = if is_tested { Nature::Habit } else { Nature::Violation };
    let mut finding = Finding::new(Class::Happened, nature, first, title, "");
    let killed = trace.event(first).peer().map_or_else(|| "its peer".into(), |peer| words.peer(peer));
    finding.witness(stop.event, format!("{killed} is killed"));
    finding.witness(first, format!("{who} {sleeps_or_waits} after the kill"));
    if let Some(second) = sleeps.get(1) {
        finding.witness(*second, format!("{who} continues and {sleeps_or_waits} again"));
    }
    if life.end.is_some() {
        finding.witness(last, format!("{who} ends {lived_on} after the kill"));
    }
    finish(facts, &mut finding);
    finding.affects = vec![Object::Task(task)];
    finding
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    const END: &str = r#"{"ts":90000000,"kind":"process.end","how":"exit 0"}"#;

    /// The ticker of peer 1 sleeps, and the peer is stopped as `how` says. The ticker then sleeps `sleeps` more times.
    fn stopped(how: &str, sleeps: u32, end: &str, verdict: &str) {
        let more: String = (0..sleeps)
            .map(|turn| {
                let ts = 2_000_000 + turn * 1_000_000;
                format!(r#"{{"ts":{ts},"peer":1,"task":2,"kind":"sleep","for":900000,"src":"raft.rs:30"}}"#) + "\n"
            })
            .collect();
        check(&format!(
            r#"
            {{"ts":1,"peer":1,"kind":"peer.start","how":"fresh"}}
            {{"ts":2,"peer":1,"task":2,"kind":"sleep","for":900000,"src":"raft.rs:30"}}
            {{"ts":1000000,"peer":1,"task":1,"kind":"peer.stop","how":"{how}","src":"test.rs:5"}}
            {more}
            {end}

            {verdict}
            "#
        ));
    }

    #[test]
    fn a_ticker_never_checks_for_shutdown() {
        stopped(
            "killed",
            3,
            END,
            "error task-outlives-kill: task 2 of peer 1 runs for 3 ms after its peer was killed and sleeps 3 more times; it is still running when the trace ends
               test.rs:5 peer 1 is killed
               raft.rs:30 task 2 of peer 1 sleeps after the kill
               raft.rs:30 task 2 of peer 1 continues and sleeps again",
        );
    }

    #[test]
    fn one_turn_more_is_allowed() {
        let ends = r#"{"ts":3000000,"peer":1,"task":2,"kind":"task.end","how":"ok"}"#;
        stopped("killed", 1, &format!("{ends}\n{END}"), "clean task-outlives-kill");
    }

    #[test]
    fn one_turn_may_sleep_at_several_places() {
        let sleep = |ts: u32, line: u32| {
            format!(r#"{{"ts":{ts},"peer":1,"task":2,"kind":"sleep","for":9,"src":"raft.rs:{line}"}}"#) + "\n"
        };
        let turn: String = (31..36).map(|line| sleep(3_000_000 + line, line)).collect();
        stopped("killed", 1, &format!("{turn}{END}"), "clean task-outlives-kill");
    }

    #[test]
    fn a_peer_that_returned_may_leave_tasks() {
        stopped("returned", 5, END, "clean task-outlives-kill");
    }

    #[test]
    fn the_next_incarnation_may_sleep() {
        let next = |ts: u32| format!(r#"{{"ts":{ts},"peer":1,"inc":1,"task":3,"kind":"sleep","for":900000}}"#) + "\n";
        let next: String = (3..9).map(|turn| next(turn * 1_000_000)).collect();
        stopped("crashed", 0, &format!("{next}{END}"), "clean task-outlives-kill");
    }

    #[test]
    fn a_truncated_trace_is_a_gap() {
        stopped("killed", 1, "", "gap task-outlives-kill: the trace is truncated; later events are unknown");
    }

    /// The ticker of peer 1 runs `before`, and the peer is killed. The ticker then runs `after` four times.
    fn ticks(before: &str, after: &str, verdict: &str) {
        let ticker = |event: &str, ts: u32| format!("{{\"ts\":{ts},\"peer\":1,\"task\":2,{event}}}\n");
        let more: String = (0..4).map(|turn| ticker(after, 2_000_000 + turn * 1_000_000)).collect();
        check(&format!(
            r#"
            {{"ts":1,"peer":1,"kind":"peer.start","how":"fresh"}}
            {}
            {{"ts":1000000,"peer":1,"task":1,"kind":"peer.stop","how":"killed","src":"test.rs:5"}}
            {more}
            {END}

            {verdict}
            "#,
            ticker(before, 2)
        ));
    }

    #[test]
    fn a_wait_that_times_out_counts_as_a_sleep() {
        let ticks_by =
            |kind: &str| format!(r#""kind":"{kind}","cond":1,"chan":1,"outcome":"timeout","src":"raft.rs:30""#);
        for kind in ["cond.wake", "chan.received"] {
            ticks(
                &ticks_by(kind),
                &ticks_by(kind),
                "error task-outlives-kill: task 2 of peer 1 runs for 4 ms after its peer was killed and times out 4 more times; it is still running when the trace ends
                   test.rs:5 peer 1 is killed
                   raft.rs:30 task 2 of peer 1 times out after the kill
                   raft.rs:30 task 2 of peer 1 continues and times out again",
            );
        }
        // It receives a value each time.
        let received = r#""kind":"chan.received","chan":1,"src":"raft.rs:30""#;
        ticks(received, received, "clean task-outlives-kill");
    }

    #[test]
    fn sleeping_at_a_new_line_shows_that_the_kill_was_noticed() {
        let sleeps = |line: u32| format!(r#""kind":"sleep","for":900000,"src":"raft.rs:{line}""#);
        ticks(&sleeps(30), &sleeps(70), "clean task-outlives-kill");
    }

    #[test]
    fn a_task_killed_before_its_first_sleep_never_checks_either() {
        ticks(
            r#""kind":"log","msg":"begins""#,
            r#""kind":"sleep","for":900000,"src":"raft.rs:30""#,
            "error task-outlives-kill: task 2 of peer 1 runs for 4 ms after its peer was killed and sleeps 4 more times; it is still running when the trace ends
               test.rs:5 peer 1 is killed
               raft.rs:30 task 2 of peer 1 sleeps after the kill
               raft.rs:30 task 2 of peer 1 continues and sleeps again",
        );
    }
}
