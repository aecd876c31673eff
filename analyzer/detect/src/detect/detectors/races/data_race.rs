//! The `data-race` detector: reports two accesses to a non-atomic variable, at least one of them a write, that are not
//! ordered by happens-before.
//!
//! It follows FastTrack (Flanagan and Freund 2009). For each variable it keeps only the last write, and each task's
//! last read since then. A write is compared with all of these, and a read only with the write. This finds the first
//! race on each variable, and the cost of an access does not grow with the number of accesses. The trace's
//! happens-before order takes the place of FastTrack's vector clocks.
//!
//! For variables with a race, a second pass finds all racing source lines, so that the result does not depend on which
//! access came last. On request, `predicted_races` also finds races that a lucky lock order hid in this run.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_import::go::RACE_TOPIC;
use peerscope_trace::model::{Event, EventId, LineId, TaskId, VariableId};
use peerscope_trace::text::enumerate;
use rustc_hash::{FxHashMap, FxHashSet};

use super::predicted_races::{self, Place, PredictedRace};
use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::gaps::{self, filtered, missing_parts};
use crate::facts::{Facts, Hold, Mode};
use crate::finding::{Class, Finding, Gap, Nature, Object, Outcome};

const WORK: Threshold = Threshold {
    name: "data-race.work",
    what: "search steps per trace event for predicted races",
    default: 0,
    reason: "this search takes longer than all other detectors combined",
};

const PREDICT_WORK: Threshold = Threshold {
    name: "data-race.predict-work",
    what: "search steps per trace event with --predict",
    default: 200,
    reason: "covers nearly all pairs of nearby accesses; a million events take about a second",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "data-race",
    summary: "two tasks access a variable without synchronization, and at least one writes",
    explain: Explain {
        what_it_is: "\
One task writes a variable and another reads or writes it, with no happens-before relation between them: no common \
lock, message or join. In Rust, `Shared` models such a plain variable. Only tracked synchronization counts. With \
`--predict`, accesses that were ordered in this run but race in another interleaving are also reported.",
        why_it_matters: "\
Reads can return stale or torn values. The compiler may hoist a read out of a loop, so a loop that waits for a flag \
never ends. Failures are intermittent.",
        example: "  task 1: while !done.get() { work(); }
  task 2: done.set(true);                  // no lock in common with task 1",
        how_to_fix: "\
Protect all reads and writes with the same lock. For a single flag or counter, use an atomic with `Release` stores and \
`Acquire` loads. Or copy the data before sharing it, as with a slice that is sent in an RPC.",
        trace: include_str!("examples/data_race.txt"),
    },
    needs: &[Need::Order, Need::Holds],
    judges_by: ORDERING,
    thresholds: &[WORK, PREDICT_WORK],
    idle: |facts| {
        let accesses = gaps::written(facts, &[Kind::VarRead, Kind::VarWrite]);
        (!accesses).then_some("no shared variable is tracked")
    },
    run,
};

/// The accesses and all events that can order them. If any of these is filtered out, ordered accesses look like races.
const ORDERING: &[Kind] = &[
    Kind::VarRead,
    Kind::VarWrite,
    Kind::LockAcquire,
    Kind::LockRelease,
    Kind::ChanSend,
    Kind::ChanSent,
    Kind::ChanReceived,
    Kind::ChanClose,
    Kind::CondNotify,
    Kind::CondWake,
    Kind::GroupDone,
    Kind::GroupPass,
    Kind::OnceEnd,
    Kind::OncePass,
    Kind::TaskSpawn,
    Kind::TaskBegin,
    Kind::TaskEnd,
    Kind::TaskJoined,
    Kind::TaskWake,
    Kind::TaskPoll,
    Kind::RpcSend,
    Kind::RpcRecv,
    Kind::RpcReply,
    Kind::RpcReturn,
    Kind::MsgSend,
    Kind::MsgRecv,
];

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let mut gaps = missing_parts(facts);
    let coverage = facts.coverage();
    // The synchronization that orders two accesses may be among the missing events.
    let has_holes = coverage.lost || coverage.damaged || !filtered::gaps(facts, ORDERING).is_empty();
    if !gaps::written(facts, &[Kind::VarWrite]) {
        return Outcome::new(Vec::new(), gaps);
    }
    let threads = Threads::of(facts);
    let mut races = Races::default();
    let mut variables: FxHashMap<VariableId, Accesses> = FxHashMap::default();
    // Go's race detector saw all synchronization, so its reports hold whatever the trace lacks.
    for access in accesses(facts).filter(|access| !has_holes || access.event.topic() == Some(RACE_TOPIC)) {
        variables.entry(access.variable).or_default().take_in(facts, &access, |other| {
            if !threads.are_one(facts, other, access.event.id()) {
                races.add(facts, &access, other);
            }
        });
    }
    if !races.0.is_empty() {
        let racing = races.0.keys().map(|(variable, ..)| *variable).collect();
        races = all_places(facts, &threads, &racing).unwrap_or(races);
    }
    let work = facts.trace().len().saturating_mul(thresholds.work(&WORK, &PREDICT_WORK));
    let mut predicted = Vec::new();
    if work > 0 && !has_holes {
        // A minimum budget, so that the search does not give up on a short trace.
        const LEAST: usize = 1_000_000;
        let are_one = |one, other| threads.are_one(facts, one, other);
        let (races, is_whole) = predicted_races::predict(facts, races.0.keys().copied(), are_one, work.max(LEAST));
        predicted = races.iter().map(|race| report_predicted(facts, race)).collect();
        if !is_whole {
            gaps.push(Gap::everywhere("the search limit was reached before all possible races were checked"));
        }
    }
    Outcome::new(races.one_for_each_place().map(|race| race.report(facts)).chain(predicted).collect(), gaps)
}

/// An access to a non-atomic variable. Accesses that name no task cannot be ordered, and are left out.
struct Access<'t> {
    variable: VariableId,
    line: LineId,
    event: Event<'t>,
    writes: bool,
}

fn accesses<'t>(facts: &Facts<'t>) -> impl Iterator<Item = Access<'t>> {
    let trace = facts.trace();
    trace.events_of(&[Kind::VarRead, Kind::VarWrite]).filter_map(|event| {
        let (id, atomic, writes) = match event.body() {
            Body::VarRead(body) => (body.var, body.atomic, false),
            Body::VarWrite(body) => (body.var, body.atomic, true),
            _ => return None,
        };
        let variable = trace.tables().variables.get(event.source(), id?)?;
        atomic.is_none().then_some(Access { variable, line: event.line()?, event, writes })
    })
}

/// The second pass, which finds all racing source lines of the variables in `racing`. The first pass compares only the
/// latest accesses, so its lines depend on the schedule. Returns `None` if this would take too long.
fn all_places<'t>(facts: &Facts<'t>, threads: &Threads, racing: &FxHashSet<VariableId>) -> Option<Races<'t>> {
    /// The budget of comparisons per event. The total is at least a million.
    const STEPS: usize = 16;
    let mut steps = facts.trace().len().saturating_mul(STEPS).max(1_000_000);
    let mut races = Races::default();
    // For each variable: the last access of each task at each source line. That is enough, because if any earlier
    // access from there races with a new one, the last one does too.
    let mut last: FxHashMap<VariableId, Vec<Access<'t>>> = FxHashMap::default();
    for access in accesses(facts).filter(|access| racing.contains(&access.variable)) {
        let known = last.entry(access.variable).or_default();
        steps = steps.checked_sub(known.len())?;
        let mut same = None;
        for (place, other) in known.iter().enumerate() {
            if other.line == access.line {
                let is_same = (other.writes, other.event.src()) == (access.writes, access.event.src());
                same = same.or(is_same.then_some(place));
            } else if (other.writes || access.writes)
                && !facts.order().before(other.event.id(), access.event.id())
                && !threads.are_one(facts, other.event.id(), access.event.id())
            {
                races.add(facts, &access, other.event.id());
            }
        }
        match same {
            Some(place) => known[place] = access,
            None => known.push(access),
        }
    }
    Some(races)
}

/// Maps an async task to the thread that polls it, if there is only one. Tasks on one thread never run in parallel, so
/// they cannot race.
struct Threads(FxHashMap<TaskId, TaskId>);

impl Threads {
    fn of(facts: &Facts<'_>) -> Threads {
        let spawns = facts.trace().events_with_field(&[Kind::TaskSpawn], "thread");
        let thread = |spawn: Event<'_>| match spawn.body() {
            Body::TaskSpawn(body) => {
                let of = |id| spawn.trace().task_of(spawn, id);
                Some((body.child.and_then(of)?, body.thread.and_then(of)?))
            }
            _ => None,
        };
        Threads(spawns.filter_map(thread).collect())
    }

    fn are_one(&self, facts: &Facts<'_>, one: EventId, other: EventId) -> bool {
        let [one, other] = [one, other].map(|event| {
            let task = facts.trace().event(event).task()?;
            Some(self.0.get(&task).copied().unwrap_or(task))
        });
        one.is_some() && one == other
    }
}

/// The latest accesses to one variable. Every other access precedes one of these.
#[derive(Default)]
struct Accesses {
    write: Option<(LineId, EventId)>,
    /// Each task's last read since that write.
    reads: FxHashMap<LineId, EventId>,
}

impl Accesses {
    /// Records an access, and calls `races` with each stored access that it races with.
    fn take_in(&mut self, facts: &Facts<'_>, access: &Access<'_>, mut races: impl FnMut(EventId)) {
        let (line, event) = (access.line, access.event.id());
        let races_with = |other: &EventId| !facts.order().before(*other, event);
        // A task that made the last write, or has read the variable since, need not be compared with that write again.
        let is_new = |(writer, _): &(LineId, EventId)| *writer != line && !self.reads.contains_key(&line);
        let write = self.write.filter(is_new).map(|(_, write)| write);
        write.filter(races_with).into_iter().for_each(&mut races);
        if access.writes {
            let others = self.reads.drain().filter(|(reader, _)| *reader != line);
            let mut reads: Vec<EventId> = others.map(|(_, read)| read).filter(races_with).collect();
            reads.sort();
            reads.into_iter().for_each(races);
            self.write = Some((line, event));
        } else {
            self.reads.insert(line, event);
        }
    }
}

/// Races, by the variable and the lines of the source that race.
#[derive(Default)]
struct Races<'t>(BTreeMap<Place<'t>, Race>);

/// Two racing accesses. `times` counts the accesses from their source lines that raced with an earlier one, and
/// `latest` is the last of those.
struct Race {
    variable: VariableId,
    first: EventId,
    second: EventId,
    times: usize,
    latest: EventId,
}

impl<'t> Races<'t> {
    /// `access` races with `first`, which came earlier.
    fn add(&mut self, facts: &Facts<'t>, access: &Access<'t>, first: EventId) {
        let (variable, second) = (access.variable, access.event.id());
        let lines = [facts.trace().event(first).src(), access.event.src()];
        // Sort the two lines, so that the key does not depend on which access came first.
        let (one, other) = (lines[0].min(lines[1]), lines[0].max(lines[1]));
        let new = Race { variable, first, second, times: 1, latest: second };
        let race = self.0.entry((variable, one, other)).or_insert(new);
        race.times += usize::from(std::mem::replace(&mut race.latest, second) != second);
    }

    /// Selects enough races to mention each source line. If many lines race, listing all pairs would flood the report.
    fn one_for_each_place(self) -> impl Iterator<Item = Race> {
        let mut reported = FxHashSet::default();
        self.0.into_iter().filter_map(move |((variable, one, other), race)| {
            let news = [one, other].map(|place| reported.insert((variable, place)));
            news.contains(&true).then_some(race)
        })
    }
}

impl Race {
    fn report(&self, facts: &Facts<'_>) -> Finding {
        let name = facts.trace().tables().variables.name(self.variable);
        let [first, second] = [self.first, self.second].map(|event| does(facts, event));
        let locks = [self.first, self.second].map(|event| under(facts, event));
        let title =
            format!("{first} `{name}`{}, and {second} it{}: the accesses are not synchronized", locks[0], locks[1]);
        let fix = advice(facts, [self.first, self.second]);
        let mut finding = Finding::new(Class::Happened, Nature::Violation, self.second, title, fix);
        finding.witness(self.first, format!("{first} {}{}", Words(facts.trace()).accessed(self.first), locks[0]));
        finding.witness(self.second, format!("{second} {}{}", Words(facts.trace()).accessed(self.second), locks[1]));
        finish(facts, &mut finding);
        finding.affects = vec![Object::Variable(self.variable)];
        finding.count = self.times;
        finding
    }
}

fn report_predicted(facts: &Facts<'_>, race: &PredictedRace) -> Finding {
    let words = Words(facts.trace());
    let name = facts.trace().tables().variables.name(race.variable);
    let [first, second] = race.accesses.map(|event| does(facts, event));
    let locks = race.accesses.map(|event| under(facts, event));
    let turns = race.turns(facts);
    let luck = match turns {
        Some([before, _]) => format!("the acquisition order of {}", words.lock(facts, before.lock, None)),
        None => "the lock acquisition order".into(),
    };
    let title =
        format!("{first} `{name}`{}, and {second} it{}: only {luck} prevented a race in this run", locks[0], locks[1]);
    let fix = advice(facts, race.accesses);
    let mut finding = Finding::new(Class::Predicted, Nature::Violation, race.accesses[1], title, fix);
    finding
        .witness(race.accesses[0], format!("{first} {}{}", Words(facts.trace()).accessed(race.accesses[0]), locks[0]));
    if let Some([before, after]) = turns {
        finding.witness(before.acquire, words.taking(facts, before.acquire));
        finding.witness(after.acquire, words.taking(facts, after.acquire));
    }
    finding
        .witness(race.accesses[1], format!("{second} {}{}", Words(facts.trace()).accessed(race.accesses[1]), locks[1]));
    finish(facts, &mut finding);
    finding.schedule.clone_from(&race.last);
    finding
}

/// Describes an access, as in `task 1 writes`.
fn does(facts: &Facts<'_>, event: EventId) -> String {
    let does = if facts.trace().event(event).kind() == Some(Kind::VarWrite) { "writes" } else { "reads" };
    format!("{} {does}", Words(facts.trace()).author(event))
}

/// The holds of the task at an access.
fn holds_at(facts: &Facts<'_>, access: EventId) -> Vec<Hold> {
    let line = facts.trace().event(access).line();
    line.into_iter().flat_map(|line| facts.holds().held_by_line_at(line, access)).collect()
}

/// Whether the access comes from a report of Go's race detector, which does not show the locks that were held.
fn is_imported(facts: &Facts<'_>, access: EventId) -> bool {
    facts.trace().event(access).topic() == Some(RACE_TOPIC)
}

/// Describes the locks held at an access, as a suffix such as `` under lock `mu` ``.
fn under(facts: &Facts<'_>, event: EventId) -> String {
    let peer = facts.trace().event(event).peer();
    let name = |hold: &Hold| Words(facts.trace()).lock(facts, hold.lock, peer);
    let locks: Vec<String> = holds_at(facts, event).iter().rev().map(name).collect();
    match locks.is_empty() {
        true if is_imported(facts, event) => String::new(),
        true => " without a lock".into(),
        false => format!(" under {}", enumerate(&locks)),
    }
}

/// The advice if one access is under a single exclusive lock, and the other under none.
fn advice(facts: &Facts<'_>, [first, second]: [EventId; 2]) -> String {
    let (hold, unlocked) = match (&holds_at(facts, first)[..], &holds_at(facts, second)[..]) {
        ([hold], []) => (*hold, second),
        ([], [hold]) => (*hold, first),
        _ => return String::new(),
    };
    let access = facts.trace().event(unlocked);
    let is_known = hold.mode == Mode::Exclusive && !is_imported(facts, unlocked);
    let Some(src) = access.src().filter(|_| is_known) else { return String::new() };
    format!("hold {} at {src} too", Words(facts.trace()).lock(facts, hold.lock, access.peer()))
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::{END_IN_TASK, check_ended_in_task};
    use crate::testing::verdict::check;

    /// Task 1 writes a flag, the events in `between` follow, and task 2 reads the flag.
    fn flag(header: &str, between: &str, verdict: &str) {
        check_ended_in_task(&format!(
            r#"
            {{"peerscope":1,"unit":"ns"{header}}}
            {{"ts":1,"task":1,"kind":"lock.acquire","lock":"mu","seq":1}}
            {{"ts":2,"task":1,"kind":"var.write","var":"done","value":true,"version":1,"src":"main.rs:3"}}
            {{"ts":3,"task":1,"kind":"lock.release","lock":"mu","seq":1}}
            {between}
            {{"ts":20,"task":2,"kind":"var.read","var":"done","value":true,"version":1,"src":"main.rs:7"}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn a_flag_that_is_read_without_the_lock() {
        flag(
            "",
            "",
            "error data-race: task 1 writes `done` under lock `mu`, and task 2 reads it without a lock: the accesses are not synchronized
              main.rs:3 task 1 writes `done` = true under lock `mu`
              main.rs:7 task 2 reads `done` = true without a lock",
        );
        // Holding a different lock does not prevent the race.
        flag(
            "",
            r#"{"ts":10,"task":2,"kind":"lock.acquire","lock":"other","seq":1}"#,
            "error data-race: task 1 writes `done` under lock `mu`, and task 2 reads it under lock `other`: the accesses are not synchronized
              main.rs:3 task 1 writes `done` = true under lock `mu`
              main.rs:7 task 2 reads `done` = true under lock `other`",
        );
    }

    #[test]
    fn any_happens_before_edge_prevents_the_race() {
        for between in [
            r#"{"ts":10,"task":2,"kind":"lock.acquire","lock":"mu","seq":2}"#,
            r#"{"ts":10,"task":1,"kind":"task.spawn","child":2}
               {"ts":11,"task":2,"kind":"task.begin"}"#,
            r#"{"ts":10,"task":1,"kind":"chan.sent","chan":"c","seq":1}
               {"ts":11,"task":2,"kind":"chan.received","chan":"c","seq":1}"#,
            r#"{"ts":10,"task":1,"kind":"var.write","var":"ready","value":true,"atomic":"release"}
               {"ts":11,"task":2,"kind":"var.read","var":"ready","value":true,"atomic":"acquire"}"#,
            // The accesses are ordered through a third task.
            r#"{"ts":10,"task":1,"kind":"task.end","how":"ok"}
               {"ts":11,"task":3,"kind":"task.joined","child":1}
               {"ts":12,"task":3,"kind":"task.spawn","child":2}
               {"ts":13,"task":2,"kind":"task.begin"}"#,
        ] {
            flag("", between, "clean data-race");
        }
    }

    #[test]
    fn readers_do_not_race_and_a_writer_races_with_each_of_them() {
        let reads = r#"
            {"ts":1,"task":1,"kind":"var.read","var":"x","src":"main.rs:1"}
            {"ts":2,"task":2,"kind":"var.read","var":"x","src":"main.rs:2"}"#;
        let written = |task: u32, verdict: &str| {
            check_ended_in_task(&format!(
                r#"{reads}
                {{"ts":3,"task":{task},"kind":"var.write","var":"x","src":"main.rs:3"}}

                {verdict}"#
            ));
        };
        written(
            3,
            "error data-race: task 1 reads `x` without a lock, and task 3 writes it without a lock: the accesses are not synchronized
              main.rs:1 task 1 reads `x` without a lock
              main.rs:3 task 3 writes `x` without a lock
             error data-race: task 2 reads `x` without a lock, and task 3 writes it without a lock: the accesses are not synchronized
              main.rs:2 task 2 reads `x` without a lock
              main.rs:3 task 3 writes `x` without a lock",
        );
        written(
            2,
            "error data-race: task 1 reads `x` without a lock, and task 2 writes it without a lock: the accesses are not synchronized
              main.rs:1 task 1 reads `x` without a lock
              main.rs:3 task 2 writes `x` without a lock",
        );
        check(&format!(
            "{reads}\n{{\"ts\":3,\"task\":3,\"kind\":\"var.write\",\"var\":\"y\"}}\n{END_IN_TASK}\n\nclean data-race"
        ));
    }

    #[test]
    fn tasks_of_one_thread_take_turns() {
        let tasks = |thread: &str, verdict: &str| {
            check_ended_in_task(&format!(
                r#"
                {{"ts":1,"task":9,"kind":"task.spawn","child":1{thread}}}
                {{"ts":2,"task":9,"kind":"task.spawn","child":2{thread}}}
                {{"ts":3,"task":1,"kind":"var.write","var":"x","src":"main.rs:1"}}
                {{"ts":4,"task":2,"kind":"var.write","var":"x","src":"main.rs:2"}}
                {{"ts":5,"task":9,"kind":"var.write","var":"x","src":"main.rs:3"}}

                {verdict}
                "#
            ));
        };
        tasks(r#","thread":9"#, "clean data-race");
        tasks(
            "",
            "error data-race: task 1 writes `x` without a lock, and task 2 writes it without a lock: the accesses are not synchronized
              main.rs:1 task 1 writes `x` without a lock
              main.rs:2 task 2 writes `x` without a lock
             error data-race: task 1 writes `x` without a lock, and task 9 writes it without a lock: the accesses are not synchronized
              main.rs:1 task 1 writes `x` without a lock
              main.rs:3 task 9 writes `x` without a lock",
        );
    }

    #[test]
    fn lines_that_race_again_and_again_are_one_finding() {
        let rounds: String = (0..3).map(|round| {
            let write = |task: u32| {
                let (ts, line) = (10 * round + task, task);
                format!("{{\"ts\":{ts},\"task\":{task},\"kind\":\"var.write\",\"var\":\"x\",\"src\":\"main.rs:{line}\"}}\n")
            };
            write(1) + &write(2)
        }).collect();
        check(&format!(
            "{rounds}{END_IN_TASK}

            error data-race x5: task 1 writes `x` without a lock, and task 2 writes it without a lock: the accesses are not synchronized
              main.rs:1 task 1 writes `x` without a lock
              main.rs:2 task 2 writes `x` without a lock"
        ));
    }

    #[test]
    fn missing_events_may_have_ordered_the_accesses() {
        flag(r#","meta":{"filter":"lock=off"}"#, "", "gap data-race: lock events were disabled by PEERSCOPE=lock=off");
        flag(
            "",
            r#"{"ts":5,"kind":"lost","events":3}"#,
            "gap data-race: events of unknown peers were lost while recording",
        );
        check(
            r#"
            {"ts":1,"task":1,"kind":"var.write","var":"x"}

            gap data-race: the trace is truncated; later events are unknown
            "#,
        );
        check(&format!("{END_IN_TASK}\nidle data-race: no shared variable is tracked"));
    }
}
