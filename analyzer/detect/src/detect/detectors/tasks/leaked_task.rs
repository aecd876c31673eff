//! The `leaked-task` detector: reports a task that is left blocked forever after a test passed or the program ended
//! normally.
//!
//! Many tasks rightly still wait when a program ends, such as idle workers and tickers. There, a task is reported only
//! if all other users of the object that it waits for have ended. Leaks of a passed test matter more, because the
//! process continues and they accumulate. There, a blocked send is reported, as is any wait that the Go runtime has
//! proved to be endless.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId, TaskId, TestId, Trace};
use peerscope_trace::text::enumerate;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe::Words;
use crate::detect::chains::{add_wait_witnesses, but, class, finish, is_idle};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::detect::shared_advice;
use crate::facts::sync::wait_graph::{flag, objects};
use crate::facts::trace::stops::test_ends;
use crate::facts::{Doubt, Facts, Root, Stuck, WaitOn};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "leaked-task",
    summary: "a task is left blocked forever after its work is abandoned",
    explain: Explain {
        what_it_is: "\
A test has passed, and a task that it started is still blocked in a send that no task will receive. Idle workers and \
the tasks of peers are not reported. From Go 1.26 on, any wait counts that the collector shows to be endless; with an \
older Go, a send is only `info` if another goroutine or a callback of the test can still run. After a normal program exit, a blocked task is reported as `info` if all other \
users of the object it waits for have ended. Daemon tasks are exempt.",
        why_it_matters: "\
The task holds its memory, locks and connections until the process exits, so leaks accumulate in a server. The usual \
cause is missing cleanup after a timeout, an error or an early return.",
        example: "  let (sender, receiver) = sync_channel(0);
  thread::spawn(move || sender.send(slow_request()));
  match timeout(receiver) {
      None => return keep(receiver),    // never received: the sender blocks forever
      ...",
        how_to_fix: "\
End the wait on every exit path: close or drop the other end of the channel, cancel the context, notify, or join the \
task. Give a buffer to a result that may never be received. Check a condition before each wait, because an earlier \
notification is lost. If the task should run until the process exits, mark it as a daemon; in Go, list its function \
under `intentional_waits` in the [go] table of peerscope.toml.",
        trace: include_str!("examples/leaked_task.txt"),
    },
    needs: &[Need::WaitGraph],
    judges_by: &[Kind::TaskEnd, Kind::ChanSend, Kind::ChanRecv, Kind::CondWait, Kind::GroupWait, Kind::SemWait],
    thresholds: &[],
    idle: |facts| {
        (!gaps::written(facts, &[Kind::TestEnd, Kind::ProcessEnd]))
            .then_some("no test or process is known to have ended")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let stops = facts.stops();
    let waits = facts.wait_graph().stuck().iter().filter(|stuck| {
        let (task, begin) = (trace.lifetime(stuck.wait.task), trace.event(stuck.wait.begin));
        // Other detectors report waits with a known root cause. A blocked task of a stopped peer is not a leak.
        stuck.root == Root::Unknown && !task.daemon && object_of(stuck.wait.on).is_some() && stops.of(begin).is_none()
    });
    // The other end of a socket may be read or closed by code that is not recorded.
    let waits = waits.filter(|stuck| facts.sockets().of(stuck.wait.on).is_none());
    let waits: Vec<&Stuck> = waits.collect();
    if waits.is_empty() {
        return Outcome::new(proven(facts), missing_parts(facts));
    }
    let (ends, used) = (test_ends(trace), Used::of(trace, &waits));
    let busy = busy_tests(facts, &used);
    let findings = waits.iter().filter(|stuck| !used.is_served(stuck)).filter_map(|stuck| {
        match trace.event(stuck.wait.begin).test().and_then(|test| ends.get(&test)).filter(|(_, passed)| *passed) {
            // An object that several tests share, such as a worker pool, is meant to outlive them.
            Some(_) if used.of_wait(stuck).is_some_and(|of| of.is_shared) => None,
            Some((end, _)) => has_undelivered_value(facts, stuck).then(|| {
                let begin = trace.event(stuck.wait.begin);
                let may_be_received = begin.test().is_some_and(|test| busy.contains(&test))
                    || trace.source(begin.source()).expects_callbacks();
                left_by_test(facts, stuck, *end, may_be_received)
            }),
            None if facts.coverage().cut_off => None,
            None => blocked_at_exit(facts, stuck, &used),
        }
    });
    Outcome::new(findings.chain(proven(facts)).collect(), missing_parts(facts))
}

/// The goroutines that their runtime has shown to be blocked forever, each with those that wait for its locks.
fn proven(facts: &Facts<'_>) -> Vec<Finding> {
    let (trace, graph, words) = (facts.trace(), facts.wait_graph(), Words(facts.trace()));
    let is_leak = |stuck: &&Stuck| {
        let (task, begin) = (stuck.wait.task, trace.event(stuck.wait.begin));
        graph.is_proven(task) && is_idle(facts, task) && !trace.lifetime(task).daemon && !facts.is_of_node(begin)
    };
    let leaks = Vec::from_iter(graph.stuck().iter().filter(is_leak));
    let mut waiters: FxHashMap<TaskId, &Stuck> = FxHashMap::default();
    for stuck in graph.stuck().iter().filter(|stuck| !leaks.is_empty() && matches!(stuck.wait.on, WaitOn::Lock(_))) {
        waiters.extend(stuck.via.and_then(|blocker| blocker.task()).map(|holder| (holder, stuck)));
    }
    let ends = if leaks.is_empty() { FxHashMap::default() } else { test_ends(trace) };
    let report = |stuck: &Stuck| {
        let test = trace.event(stuck.wait.begin).test();
        // A test that fails skips its clean-up.
        if test.is_some_and(|test| ends.get(&test).is_none_or(|(_, passed)| !passed)) {
            return None;
        }
        let test = test.map_or_else(String::new, |test| format!(" by test `{}`", trace.tests().name(test)));
        let title = format!(
            "{}, and is left blocked forever{test}: no task can end the wait",
            words.waiting(facts, &stuck.wait)
        );
        let fix = shared_advice::for_nil_channel(facts, &stuck.wait);
        let mut finding = Finding::new(Class::Happened, Nature::Habit, stuck.wait.begin, title, fix);
        finding.witness(stuck.wait.begin, words.waiting(facts, &stuck.wait));
        if let Some(spawn) = trace.lifetime(stuck.wait.task).spawn {
            finding.witness(spawn, format!("{} starts it", words.author(spawn)));
        }
        waiters.get(&stuck.wait.task).inspect(|other| add_wait_witnesses(facts, &other.wait, other.via, &mut finding));
        finish(facts, &mut finding);
        Some(finding)
    };
    leaks.into_iter().filter_map(report).collect()
}

/// The Go tests that have left a goroutine that can continue, or a pending callback. Either may yet receive from any
/// channel.
fn busy_tests(facts: &Facts<'_>, used: &Used) -> FxHashSet<TestId> {
    let trace = facts.trace();
    if !trace.sources().iter().any(|source| source.is_go()) {
        return FxHashSet::default();
    }
    let can_continue = |task: &TaskId| {
        trace.lifetime(*task).end.is_none()
            && facts.wait_graph().of(*task).is_none_or(|stuck| {
                matches!(stuck.root, Root::Running(_) | Root::Sleeping(_))
                    || used.is_served(stuck)
                    || used.of_wait(stuck).is_some_and(|of| of.is_external)
            })
    };
    let lives = trace.tasks().ids().filter(can_continue).map(|task| trace.lifetime(task));
    let mut busy: FxHashSet<_> = lives.filter_map(|life| trace.event(life.last.or(life.spawn)?).test()).collect();
    let mut callbacks = FxHashMap::default();
    for event in trace.events_of(&[Kind::TimerSet, Kind::TimerStop]) {
        match event.body() {
            Body::TimerSet(set) if flag(event, "callback") => {
                let due = event.ts().saturating_add(set.after.unwrap_or(0));
                callbacks.insert((event.source(), set.timer), (event.test(), due));
            }
            Body::TimerStop(stop) => _ = callbacks.remove(&(event.source(), stop.timer)),
            _ => {}
        }
    }
    let exits: FxHashMap<_, _> = trace.events_of(&[Kind::ProcessEnd]).map(|end| (end.source(), end.ts())).collect();
    let pending =
        callbacks.into_iter().filter(|((source, _), (_, due))| exits.get(source).is_none_or(|exit| due > exit));
    busy.extend(pending.filter_map(|(_, (test, _))| test));
    busy
}

/// Whether the task is blocked in a send. Idle workers and the tasks of peers are ordinary leftovers of a test.
fn has_undelivered_value(facts: &Facts<'_>, stuck: &Stuck) -> bool {
    matches!(stuck.wait.on, WaitOn::Channel { sends: true, .. })
        && !facts.is_of_node(facts.trace().event(stuck.wait.begin))
}

/// The object of a wait, with both ends of a channel treated alike. Returns `None` for waits on a known task, such as a
/// lock's holder.
fn object_of(on: WaitOn) -> Option<WaitOn> {
    match on {
        WaitOn::Channel { channel, .. } => Some(WaitOn::Channel { channel, sends: false }),
        WaitOn::Condition(_) | WaitOn::Group(_) | WaitOn::Semaphore(_) => Some(on),
        _ => None,
    }
}

/// How tasks used the objects on which others are blocked.
struct Used {
    by: FxHashMap<WaitOn, Use>,
}

/// How tasks used one object.
#[derive(Default)]
struct Use {
    users: FxHashSet<TaskId>,
    /// The last events that may have unblocked a waiter: one for blocked senders, and one for all other waiters.
    served: [Option<EventId>; 2],
    /// The first test that used the object, and whether another test used it too.
    test: Option<TestId>,
    is_shared: bool,
    /// Untracked code uses it too.
    is_external: bool,
}

const KINDS: [Kind; 16] = [
    Kind::ChanNew,
    Kind::ChanSend,
    Kind::ChanSent,
    Kind::ChanRecv,
    Kind::ChanReceived,
    Kind::ChanClose,
    Kind::CondWait,
    Kind::CondNotify,
    Kind::GroupAdd,
    Kind::GroupDone,
    Kind::GroupWait,
    Kind::GroupPass,
    Kind::SemWait,
    Kind::SemAcquire,
    Kind::SemRelease,
    Kind::CondWake,
];

impl Used {
    fn of(trace: &Trace, waits: &[&Stuck]) -> Used {
        let wanted = waits.iter().filter_map(|stuck| Some((object_of(stuck.wait.on)?, Use::default())));
        let mut used = Used { by: wanted.collect() };
        for event in trace.events_of(&KINDS) {
            let Some(of) = objects::object_of(event).and_then(|object| used.by.get_mut(&object)) else { continue };
            if event.kind() == Some(Kind::ChanNew) {
                of.is_external |= flag(event, "external");
                continue;
            }
            of.users.extend(event.task());
            of.is_shared |= event.test().is_some_and(|test| *of.test.get_or_insert(test) != test);
            for (served, helps) in of.served.iter_mut().zip(serves(event)) {
                *served = if helps { Some(event.id()) } else { *served };
            }
        }
        used
    }

    fn of_wait(&self, stuck: &Stuck) -> Option<&Use> {
        self.by.get(&object_of(stuck.wait.on)?)
    }

    /// Whether a later event may have ended the wait. If so, the task may just not have had time to record that.
    fn is_served(&self, stuck: &Stuck) -> bool {
        let other = usize::from(!matches!(stuck.wait.on, WaitOn::Channel { sends: true, .. }));
        self.of_wait(stuck).and_then(|of| of.served[other]).is_some_and(|served| served > stuck.wait.begin)
    }

    /// The others that used it, if all of them have ended.
    fn gone(&self, trace: &Trace, stuck: &Stuck) -> Option<Vec<TaskId>> {
        let others =
            || self.of_wait(stuck).into_iter().flat_map(|of| &of.users).filter(|user| **user != stuck.wait.task);
        // `all` stops at the first other waiter, which has not ended, so many waiters do not make this quadratic.
        let mut gone: Vec<TaskId> =
            others().all(|other| trace.lifetime(*other).end.is_some()).then(|| others().copied().collect())?;
        gone.sort();
        Some(gone)
    }
}

/// Whether the event can unblock a sender on a channel, and whether it can unblock any other waiter.
fn serves(event: Event<'_>) -> [bool; 2] {
    let is_done = |outcome: Option<&str>| outcome.is_none_or(|outcome| outcome == "ok");
    match event.body() {
        Body::ChanSent(body) => [false, is_done(body.outcome)],
        Body::ChanReceived(body) => [is_done(body.outcome), false],
        Body::ChanClose(_) => [true; 2],
        Body::SemRelease(body) => [false, body.n != Some(0)],
        // A notification that found no waiter preceded the wait, whatever its position in the file.
        Body::CondNotify(body) => [false, body.waiters != Some(0)],
        Body::GroupDone(_) => [false, true],
        _ => [false; 2],
    }
}

/// Reports a task that a passed test left blocked.
fn left_by_test(facts: &Facts<'_>, stuck: &Stuck, end: EventId, may_be_received: bool) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let test = trace.event(end).test().map_or_else(String::new, |test| format!(" `{}`", trace.tests().name(test)));
    let doubt = may_be_received.then_some(Doubt::MayBeReceived);
    let waiting = words.waiting(facts, &stuck.wait);
    let title = format!("{waiting} and is still blocked after test{test} passed{}", but(doubt));
    report(facts, stuck, (end, format!("test{test} passes")), title, class(doubt))
}

/// Reports a task that was blocked at exit, after all recorded tasks that could have unblocked it had ended.
fn blocked_at_exit(facts: &Facts<'_>, stuck: &Stuck, used: &Used) -> Option<Finding> {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let others = used.gone(trace, stuck)?;
    let last = others.iter().filter_map(|other| trace.lifetime(*other).end).max()?;
    let who = match &others[..] {
        [one] => format!("its only other user, {}, has", words.task(*one)),
        several => {
            let some: Vec<_> = several.iter().take(4).map(|task| trace.tasks().id(*task).to_string()).collect();
            format!(
                "all its other users (tasks {}{}) have",
                enumerate(&some),
                if several.len() > 4 { ", ..." } else { "" }
            )
        }
    };
    let title = format!("{} until the program exits, although {who} ended", words.waiting(facts, &stuck.wait));
    Some(report(facts, stuck, (last, format!("{} ends", words.author(last))), title, Class::Suspected))
}

fn report(facts: &Facts<'_>, stuck: &Stuck, end: (EventId, String), title: String, class: Class) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let mut finding = Finding::new(class, Nature::Habit, stuck.wait.begin, title, "");
    if let Some(spawn) = trace.lifetime(stuck.wait.task).spawn {
        finding.witness(spawn, format!("{} spawns {}", words.author(spawn), words.task(stuck.wait.task)));
    }
    finding.witness(stuck.wait.begin, words.waiting(facts, &stuck.wait));
    finding.witness(end.0, end.1);
    finish(facts, &mut finding);
    finding.affects = vec![Object::Task(stuck.wait.task)];
    // A finding that explains why the task was never woken becomes the cause of this one.
    finding.affected_by = vec![(Object::Task(stuck.wait.task), stuck.wait.begin)];
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended_in_task;
    use crate::testing::verdict::check;

    /// A test sends a request to another task, and returns before the reply arrives. The events in `then` follow.
    fn gives_up(verdict_of_test: &str, then: &str, verdict: &str) {
        check_ended_in_task(&format!(
            r#"
            {{"ts":1,"test":"asks","task":1,"kind":"test.begin","name":"asks"}}
            {{"ts":2,"test":"asks","task":1,"kind":"chan.new","chan":"answers","capacity":0,"src":"t.rs:1"}}
            {{"ts":3,"test":"asks","task":1,"kind":"task.spawn","child":2,"src":"t.rs:2"}}
            {{"ts":4,"test":"asks","task":1,"kind":"chan.recv","chan":"answers","src":"t.rs:3"}}
            {{"ts":5,"test":"asks","task":1,"kind":"chan.received","chan":"answers","outcome":"timeout","src":"t.rs:3"}}
            {{"ts":6,"test":"asks","task":2,"kind":"chan.send","chan":"answers","src":"t.rs:9"}}
            {then}
            {{"ts":8,"test":"asks","task":1,"kind":"test.end","verdict":"{verdict_of_test}"}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn a_test_that_passes_leaves_a_task_behind() {
        gives_up(
            "pass",
            "",
            "warning leaked-task: task 2 waits to send on channel `answers` and is still blocked after test `asks` passed
               t.rs:2 task 1 spawns task 2
               t.rs:9 task 2 waits to send on channel `answers`
               test.end test `asks` passes
             clean stuck-task",
        );
    }

    #[test]
    fn a_notified_task_only_had_no_time_to_record_it() {
        let closes = r#"{"ts":7,"test":"asks","task":1,"kind":"chan.close","chan":"answers"}"#;
        gives_up("pass", closes, "clean leaked-task");
        gives_up("fail", "", "clean leaked-task");
    }

    /// Task 2 waits for a value. Task 3 also uses the channel, and its last events are `ends`.
    fn program(daemon: bool, ends: &str, verdict: &str) {
        check_ended_in_task(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"task.spawn","child":2,"daemon":{daemon},"src":"main.rs:2"}}
            {{"ts":2,"task":3,"kind":"chan.sent","chan":"jobs","seq":1}}
            {{"ts":3,"task":2,"kind":"chan.received","chan":"jobs","seq":1}}
            {{"ts":4,"task":2,"kind":"chan.recv","chan":"jobs","src":"main.rs:5"}}
            {ends}

            {verdict}
            "#
        ));
    }

    #[test]
    fn all_other_users_of_the_channel_have_ended() {
        let ends = r#"{"ts":5,"task":3,"kind":"task.end","how":"ok"}"#;
        program(
            false,
            ends,
            "info leaked-task: task 2 waits to receive from channel `jobs` until the program exits, although its only other user, task 3, has ended
               main.rs:2 task 1 spawns task 2
               main.rs:5 task 2 waits to receive from channel `jobs`
               task.end task 3 ends",
        );
        program(true, ends, "clean leaked-task");
        program(false, "", "clean leaked-task");
    }

    #[test]
    fn a_truncated_trace_is_a_gap() {
        check(
            r#"
            {"ts":1,"task":1,"kind":"chan.recv","chan":"jobs"}
            {"ts":2,"task":3,"kind":"log","msg":"lives"}

            gap leaked-task: the trace is truncated; later events are unknown
            "#,
        );
    }

    #[test]
    fn a_goroutine_that_can_still_run_may_receive() {
        let severities = |other: &str| {
            let trace = crate::testing::trace_from_jsonl(&format!(
                r#"
                {{"peerscope":1,"unit":"ns","meta":{{"language":"go"}}}}
                {{"ts":1,"test":"T","task":1,"kind":"test.begin","name":"T"}}
                {{"ts":2,"test":"T","task":2,"kind":"chan.send","chan":"values"}}
                {{"ts":3,"test":"T","task":3,{other}}}
                {{"ts":4,"test":"T","task":1,"kind":"test.end","verdict":"pass"}}
                {{"ts":5,"test":"T","task":1,"kind":"task.end","how":"ok"}}
                {{"ts":6,"task":4,"kind":"process.end","how":"exit 0"}}
                "#
            ));
            let findings = super::run(&super::Facts::new(&trace, &[]), &Default::default()).findings;
            findings.iter().map(|finding| finding.class).collect::<Vec<_>>()
        };
        assert_eq!(severities(r#""kind":"sleep","for":99"#), [super::Class::Suspected]);
        assert_eq!(severities(r#""kind":"chan.recv","chan":"other""#), [super::Class::Happened]);
    }

    #[test]
    fn an_idle_pool_is_no_leak() {
        let uses = |verdict: &str, other: &str| {
            check_ended_in_task(&format!(
                r#"
                {{"ts":1,"test":"a","task":1,"kind":"test.begin","name":"a"}}
                {{"ts":2,"test":"a","task":1,"kind":"task.spawn","child":8,"src":"pool.rs:1"}}
                {{"ts":3,"test":"{other}","task":2,"kind":"chan.sent","chan":"jobs","item":1}}
                {{"ts":4,"test":"a","task":8,"kind":"chan.received","chan":"jobs","item":1}}
                {{"ts":5,"test":"a","task":8,"kind":"chan.recv","chan":"jobs","src":"pool.rs:2"}}
                {{"ts":6,"test":"a","task":1,"kind":"test.end","verdict":"pass"}}

                {verdict}
                "#
            ));
        };
        uses("clean leaked-task", "b");
        uses("clean leaked-task", "a");
    }
}
