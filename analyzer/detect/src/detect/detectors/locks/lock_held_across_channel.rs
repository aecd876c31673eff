//! The `lock-held-across-channel` detector: predicts a deadlock when a task blocks on a channel while holding a lock
//! that the task at the other end also acquires.
//!
//! The recorded run did not deadlock, because the other task acquired the lock earlier or later. The detector searches
//! for another interleaving of the same events in which all tasks at the other end request the lock at that moment.
//! They would then wait for the lock while its holder waits for them.
//!
//! If the other end never acquires the lock, some tasks may be delayed but none blocks forever, so nothing is reported.
//! Channels on which the run did hang are left to other detectors.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{ChannelId, Event, EventId, LineId, TaskId, granted};
use peerscope_trace::text::enumerate;
use rustc_hash::{FxHashMap, FxHashSet};

use super::encounters::{Encounter, Encounters};
use crate::describe::Words;
use crate::detect::chains;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Hold, Wait, WaitOn};
use crate::finding::{Class, Finding, Gap, Nature, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "lock-held-across-channel",
    summary: "a task waits on a channel while holding a lock that the other end also needs",
    explain: Explain {
        what_it_is: "\
A task blocks in a send or receive while holding a lock that the task at the other end also acquires. This run did not \
deadlock, but another interleaving of the same events does. The analysis assumes that values read under the lock do \
not determine whether the channel is used.",
        why_it_matters: "\
One task waits for the lock and the other for the channel, forever. Lock-order checkers miss this, and it stays hidden \
while the receiver keeps up or the channel has spare capacity.",
        example: "  task 1: let state = state.lock();  events.send(1);                    // waits for a receiver
  task 2: for event in events { state.lock().apply(event) }             // needs the lock before it receives again",
        how_to_fix: "\
Release the lock before sending or receiving. More channel capacity only makes the deadlock rarer.",
        trace: include_str!("examples/lock_held_across_channel.txt"),
    },
    needs: &[Need::Holds, Need::Waits],
    judges_by: &[
        Kind::ChanSend,
        Kind::ChanSent,
        Kind::ChanRecv,
        Kind::ChanReceived,
        Kind::LockAcquire,
        Kind::LockRelease,
    ],
    thresholds: &[],
    idle: |facts| match gaps::written(facts, &[Kind::ChanSend, Kind::ChanRecv]) {
        false => Some("no task waits on a channel"),
        true => (!gaps::written(facts, &[Kind::LockAcquire])).then_some("no lock is acquired"),
    },
    run,
};

/// A wait on a channel while holding a lock.
#[derive(Clone, Copy)]
struct Case {
    hold: Hold,
    wait: Wait,
    channel: ChannelId,
    sends: bool,
}

/// A case, with an interleaving in which the tasks at the other end request the lock.
struct Met<'c> {
    case: &'c Case,
    encounter: Encounter,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::taskless(facts, &[Kind::LockAcquire]));
    let (places, are_async) = places(facts);
    if are_async {
        let why =
            "async tasks wait on channels while holding locks, and it is unknown which of them can run in parallel";
        gaps.push(Gap::everywhere(why));
    }
    let ends = Ends::new(facts, places.keys().map(|(channel, ..)| *channel).collect());
    let mut encounters = Encounters::new(facts);
    let mut found = Vec::new();
    for (cases, count) in places.values() {
        let meet = |case| ends.meet(&mut encounters, case).map(|encounter| Met { case, encounter });
        found.extend(cases.iter().find_map(meet).map(|met| report(facts, met, *count)));
    }
    gaps.extend(encounters.gap());
    Outcome::new(found, gaps)
}

/// A channel, the source line that waits on it, and whether the wait is for a send.
type Place<'t> = (ChannelId, Option<&'t str>, bool);

/// By place: the first waits on a channel under a lock, and how many there are in all.
type Places<'t> = BTreeMap<Place<'t>, (Vec<Case>, usize)>;

/// Groups the waits on channels under a lock by place. Also returns whether any of them were in async tasks.
fn places<'t>(facts: &Facts<'t>) -> (Places<'t>, bool) {
    /// Only the first iterations of a loop are examined, since later ones are alike.
    const MOST: usize = 8;
    let mut places = Places::new();
    let (mut hang, mut are_async) = (FxHashSet::default(), false);
    for event in facts.trace().events_of(&[Kind::ChanSend, Kind::ChanRecv]) {
        let Some(wait) = facts.waits().began_at(event.id()) else { continue };
        let WaitOn::Channel { channel, sends } = wait.on else { continue };
        if may_end_otherwise(event) || facts.sockets().of(wait.on).is_some() {
            continue;
        }
        for hold in facts.holds().held_by_task_at(wait.task, wait.begin) {
            if facts.holds().released_by_others(hold.lock) {
                continue;
            }
            if facts.coverage().is_polled(wait.task) {
                are_async = true;
                continue;
            }
            if wait.end.is_none() {
                hang.insert(channel);
            }
            let (cases, count) = places.entry((channel, event.src(), sends)).or_default();
            cases.extend((*count < MOST).then_some(Case { hold, wait, channel, sends }));
            *count += 1;
        }
    }
    places.retain(|(channel, ..), _| !hang.contains(channel));
    (places, are_async)
}

/// Whether the wait has a timeout or is one branch of a `select`.
fn may_end_otherwise(event: Event<'_>) -> bool {
    match event.body() {
        Body::ChanSend(body) => body.limit.is_some() || body.select.is_some(),
        Body::ChanRecv(body) => body.limit.is_some() || body.select.is_some(),
        _ => true,
    }
}

/// The recorded operations on the channels of interest.
struct Ends<'f, 't> {
    facts: &'f Facts<'t>,
    of: FxHashMap<ChannelId, Vec<ChannelOp>>,
    /// The capacities of the bounded channels.
    capacities: FxHashMap<ChannelId, u64>,
}

/// One operation on a channel.
#[derive(Clone, Copy)]
struct ChannelOp {
    event: EventId,
    task: TaskId,
    line: LineId,
    /// Whether it sends or receives; `None` if it closes the channel.
    sends: Option<bool>,
    /// Whether a value was sent or received, and not merely tried.
    is_done: bool,
}

impl<'f, 't> Ends<'f, 't> {
    fn new(facts: &'f Facts<'t>, channels: FxHashSet<ChannelId>) -> Self {
        let mut ends = Ends { facts, of: FxHashMap::default(), capacities: FxHashMap::default() };
        if channels.is_empty() {
            return ends;
        }
        let kinds =
            [Kind::ChanNew, Kind::ChanSend, Kind::ChanSent, Kind::ChanRecv, Kind::ChanReceived, Kind::ChanClose];
        for event in facts.trace().events_of(&kinds) {
            let channel = |id| facts.trace().tables().channels.get(event.source(), id);
            let (id, sends, is_done) = match event.body() {
                Body::ChanNew(body) => {
                    ends.capacities.extend(body.chan.and_then(channel).zip(body.capacity));
                    continue;
                }
                Body::ChanSend(body) => (body.chan, Some(true), false),
                Body::ChanRecv(body) => (body.chan, Some(false), false),
                Body::ChanSent(body) => (body.chan, Some(true), granted(body.outcome)),
                Body::ChanReceived(body) => (body.chan, Some(false), granted(body.outcome)),
                Body::ChanClose(body) => (body.chan, None, true),
                _ => continue,
            };
            if let (Some(channel), Some(task), Some(line)) = (id.and_then(channel), event.task(), event.line())
                && channels.contains(&channel)
            {
                ends.of.entry(channel).or_default().push(ChannelOp { event: event.id(), task, line, sends, is_done });
            }
        }
        ends
    }

    /// Searches for an interleaving in which every task that could end the wait requests the lock.
    fn meet(&self, encounters: &mut Encounters<'_, '_>, case: &Case) -> Option<Encounter> {
        let ops = self.of.get(&case.channel)?;
        let partners = ops.iter().filter(|op| op.task != case.wait.task && op.sends != Some(case.sends));
        let partners: BTreeSet<TaskId> = partners.map(|op| op.task).collect();
        let requests = encounters.requests(&case.hold);
        let requests: Option<Vec<&[EventId]>> =
            partners.iter().map(|task| requests.get(task).map(|requests| &requests[..])).collect();
        let requests = requests.filter(|requests| !requests.is_empty())?;
        let encounter = encounters.meet(&case.hold, case.wait.begin, &requests)?;
        self.must_wait(case, &encounter.last).then_some(encounter)
    }

    /// Whether the operation would block after all events up to `last`: the channel is full for a send, or empty for a
    /// receive.
    fn must_wait(&self, case: &Case, last: &[EventId]) -> bool {
        let trace = self.facts.trace();
        let until: FxHashMap<Option<LineId>, EventId> =
            last.iter().map(|last| (trace.event(*last).line(), *last)).collect();
        let is_kept = |op: &&ChannelOp| until.get(&Some(op.line)).is_some_and(|until| op.event <= *until);
        let (mut sent, mut received) = (0_u64, 0_u64);
        for op in self.of.get(&case.channel).into_iter().flatten().filter(|op| op.is_done).filter(is_kept) {
            match op.sends {
                Some(true) => sent += 1,
                Some(false) => received += 1,
                None => return false,
            }
        }
        let left = sent.saturating_sub(received);
        match self.capacities.get(&case.channel) {
            _ if !case.sends => left == 0,
            Some(capacity) => left >= *capacity,
            None => false,
        }
    }
}

fn report(facts: &Facts<'_>, met: Met<'_>, times: usize) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let Met { case, encounter } = met;
    let lock = words.lock(facts, case.hold.lock, trace.event(case.wait.begin).peer());
    let partners: Vec<String> = encounter.requests.iter().map(|request| words.author(*request)).collect();
    let (waits, partners) = (words.waiting(facts, &case.wait), enumerate(&partners));
    let does = if case.sends { "the receiver" } else { "the sender" };
    let also_acquires = match encounter.requests.len() {
        1 => format!("{partners}, {does}, also acquires"),
        _ => format!("all tasks at the other end ({partners}) also acquire"),
    };
    let title = format!("{waits} while holding {lock}, which {also_acquires}: another interleaving would deadlock");
    let mut finding = Finding::new(Class::Predicted, Nature::Violation, case.wait.begin, title, "");
    finding.witness(case.hold.acquire, words.taking(facts, case.hold.acquire));
    finding.witness(case.wait.begin, waits);
    for request in &encounter.requests {
        finding.witness(*request, format!("{} tries to acquire {lock}", words.author(*request)));
    }
    chains::finish(facts, &mut finding);
    finding.count = times;
    finding.schedule = encounter.last;
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::{END, check_ended};
    use crate::testing::verdict::check;

    /// Task 1 sends two values while holding the lock. Task 2 receives each one, and then runs `then`.
    fn sends_twice(capacity: u32, then: [&str; 2], end: &str, verdict: &str) {
        check(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"chan.new","chan":"events","capacity":{capacity},"src":"main.rs:1"}}
            {{"ts":10,"task":1,"kind":"lock.acquire","lock":"state","seq":1,"src":"main.rs:2"}}
            {{"ts":11,"task":1,"kind":"chan.send","chan":"events","item":1,"src":"main.rs:3"}}
            {{"ts":12,"task":2,"kind":"chan.received","chan":"events","seq":1,"item":1,"src":"main.rs:7"}}
            {{"ts":13,"task":1,"kind":"chan.sent","chan":"events","item":1,"src":"main.rs:3"}}
            {{"ts":14,"task":1,"kind":"lock.release","lock":"state","seq":1}}
            {}
            {{"ts":20,"task":1,"kind":"lock.acquire","lock":"state","seq":3,"src":"main.rs:2"}}
            {{"ts":21,"task":1,"kind":"chan.send","chan":"events","item":2,"src":"main.rs:3"}}
            {{"ts":22,"task":2,"kind":"chan.received","chan":"events","seq":2,"item":2,"src":"main.rs:7"}}
            {{"ts":23,"task":1,"kind":"chan.sent","chan":"events","item":2,"src":"main.rs:3"}}
            {{"ts":24,"task":1,"kind":"lock.release","lock":"state","seq":3}}
            {}
            {end}

            {verdict}
            "#,
            then[0], then[1],
        ));
    }

    const APPLIES: [&str; 2] = [
        r#"{"ts":15,"task":2,"kind":"lock.acquire","lock":"state","seq":2,"src":"main.rs:8"}
           {"ts":16,"task":2,"kind":"lock.release","lock":"state","seq":2}"#,
        r#"{"ts":25,"task":2,"kind":"lock.acquire","lock":"state","seq":4,"src":"main.rs:8"}
           {"ts":26,"task":2,"kind":"lock.release","lock":"state","seq":4}"#,
    ];
    const CLEAN: &str = "clean lock-held-across-channel";

    #[test]
    fn the_receiver_needs_the_lock_between_two_receives() {
        let verdict = "warning lock-held-across-channel x2: task 1 waits to send on channel `events` while holding lock `state`, which task 2, the receiver, also acquires: another interleaving would deadlock
              main.rs:8 task 2 tries to acquire lock `state`
              main.rs:2 task 1 acquires lock `state`
              main.rs:3 task 1 waits to send on channel `events`";
        sends_twice(0, APPLIES, END, verdict);
        let cut = "gap lock-held-across-channel: the trace is truncated; later events are unknown";
        sends_twice(0, APPLIES, "", &format!("{verdict}\n{cut}"));
        sends_twice(0, ["", ""], "", cut);
    }

    #[test]
    fn a_receiver_that_never_needs_the_lock_cannot_deadlock() {
        sends_twice(0, ["", ""], END, CLEAN);
        // A third task takes the lock instead.
        let others = APPLIES.map(|ops| ops.replace("\"task\":2", "\"task\":3"));
        sends_twice(0, [&others[0], &others[1]], END, CLEAN);
        // The receiver only tries to take the lock.
        let tries = APPLIES.map(|ops| ops.replace("\"lock.acquire\"", "\"lock.acquire\",\"for\":0"));
        sends_twice(0, [&tries[0], &tries[1]], END, CLEAN);
    }

    #[test]
    fn a_channel_with_free_capacity_does_not_block() {
        // The channel has capacity for both values, whatever caused the first wait.
        sends_twice(2, APPLIES, END, CLEAN);
    }

    #[test]
    fn a_task_that_replies_before_it_locks_cannot_deadlock() {
        // Task 1 waits for a reply while holding the lock. Task 2 takes the lock only after it has sent all replies.
        check(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"chan.new","chan":"answers","capacity":1}}
            {{"ts":10,"task":1,"kind":"lock.acquire","lock":"state","seq":1}}
            {{"ts":11,"task":1,"kind":"chan.recv","chan":"answers"}}
            {{"ts":12,"task":2,"kind":"chan.sent","chan":"answers","item":1}}
            {{"ts":13,"task":1,"kind":"chan.received","chan":"answers","seq":1,"item":1}}
            {{"ts":14,"task":1,"kind":"lock.release","lock":"state","seq":1}}
            {{"ts":15,"task":2,"kind":"lock.acquire","lock":"state","seq":2}}
            {{"ts":16,"task":2,"kind":"lock.release","lock":"state","seq":2}}
            {END}

            {CLEAN}
            "#
        ));
    }

    #[test]
    fn the_sender_takes_the_lock_before_it_sends() {
        check_ended(
            r#"
            {"ts":1,"task":1,"kind":"chan.new","chan":"answers","capacity":1}
            {"ts":5,"task":2,"kind":"lock.acquire","lock":"state","seq":1,"src":"main.rs:8"}
            {"ts":6,"task":2,"kind":"lock.release","lock":"state","seq":1}
            {"ts":10,"task":1,"kind":"lock.acquire","lock":"state","seq":2,"src":"main.rs:2"}
            {"ts":11,"task":1,"kind":"chan.recv","chan":"answers","src":"main.rs:3"}
            {"ts":12,"task":2,"kind":"chan.sent","chan":"answers","item":1}
            {"ts":13,"task":1,"kind":"chan.received","chan":"answers","seq":1,"item":1}
            {"ts":14,"task":1,"kind":"lock.release","lock":"state","seq":2}

            warning lock-held-across-channel: task 1 waits to receive from channel `answers` while holding lock `state`, which task 2, the sender, also acquires: another interleaving would deadlock
              main.rs:8 task 2 tries to acquire lock `state`
              main.rs:2 task 1 acquires lock `state`
              main.rs:3 task 1 waits to receive from channel `answers`
            "#,
        );
    }
}
