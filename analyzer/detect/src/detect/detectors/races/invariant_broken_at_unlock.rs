//! The `invariant-broken-at-unlock` detector: reports a lock that is released while an invariant that it protects is
//! false.
//!
//! The evidence is a failed `invariant!` check in the traced program. The check need not be at the release itself: if
//! the next holder checks before it changes anything, it sees the state that the release left behind.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::EventId;
use rustc_hash::FxHashSet;

use crate::describe::Words;
use crate::detect::chains::{finish, section};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps;
use crate::detect::gaps::missing_parts;
use crate::facts::state::invariants::{Broken, Place};
use crate::facts::{Facts, Hold, Mode};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "invariant-broken-at-unlock",
    summary: "a lock is released while an invariant that it protects does not hold",
    explain: Explain {
        what_it_is: "\
A task releases the lock between the steps of an update, for example after debiting one account and before crediting \
the other. Every access is locked, but other tasks can still see the partial update. The invariant is declared with \
`invariant!`.",
        why_it_matters: "\
The next task to acquire the lock acts on inconsistent state: an audit misses money, or a peer reads a half-written \
log.",
        example: "  task 1: lock; alice -= 1; unlock                                    lock; bob += 1; unlock
  task 2:                            lock; alice + bob == 199; unlock",
        how_to_fix: "\
Make the whole update one critical section, so that the invariant holds whenever the lock is released. If it is one \
already, the update itself is wrong.",
        trace: include_str!("examples/invariant_broken_at_unlock.txt"),
    },
    needs: &[Need::Order, Need::Holds],
    judges_by: &[Kind::Invariant, Kind::LockAcquire, Kind::LockRelease],
    thresholds: &[],
    idle: gaps::no_invariants,
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut outcome = Outcome::new(Vec::new(), missing_parts(facts));
    // Several checks may see the state that one release left. Only the first is reported.
    let mut reported: FxHashSet<(EventId, &str)> = FxHashSet::default();
    for broken in facts.broken_invariants() {
        match broken.place {
            Place::Released { hold, release, write } if reported.insert((release, broken.name)) => {
                outcome.findings.push(report(facts, broken, hold, release, write));
            }
            Place::Released { .. } => {}
            Place::Quiet { .. } | Place::Amid(_) => outcome.reported_elsewhere = true,
        }
    }
    outcome
}

fn report(facts: &Facts<'_>, broken: &Broken<'_>, hold: Hold, release: EventId, write: Option<EventId>) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let (name, sees) = (broken.name, broken.sees());
    let (who, looker) = (words.author(release), words.author(broken.look));
    let lock = words.lock(facts, hold.lock, trace.event(release).peer());
    // If the data is inside the lock, no write is recorded. Either the checking task or the previous holder changed it.
    let before = write.is_none().then(|| last_change(facts, &hold)).flatten();
    let title = match (write, before) {
        (Some(_), _) if hold.covers(broken.look) => {
            format!("{who} releases {lock} while `{name}` does not hold: it {sees}")
        }
        (Some(_), _) => format!("{who} releases {lock} while `{name}` does not hold: {looker} {sees}"),
        (None, Some(before)) => {
            let before = words.author(before);
            format!(
                "{lock} is released while `{name}` does not hold: {looker}, which acquires it after {before}, {sees}"
            )
        }
        (None, None) => format!("{lock} is released while `{name}` does not hold: {looker} {sees}"),
    };
    // Missing events may have restored the invariant, or may include the write that broke it.
    let may_hide = facts.losses().may_hide(trace.event(hold.acquire), release.max(broken.look));
    // A full trace lacks its later events, and it still has this release.
    let is_full = trace.source(trace.event(release).source()).lost_events > 0;
    let is_sure = !may_hide || is_full && !broken.may_be_temporary;
    let class = if is_sure { Class::Happened } else { Class::Suspected };
    let mut finding = Finding::new(class, Nature::Violation, release, title, "");
    if let Some(write) = write {
        finding.witness(write, words.changing(write));
    }
    if let Some(before) = before {
        finding.witness(before, format!("{} releases {lock}", words.author(before)));
    }
    finding.witness(release, format!("{who} releases {lock}"));
    finding.witness(broken.look, format!("{looker} {sees}"));
    finish(facts, &mut finding);
    let change = write.unwrap_or(broken.look);
    let variables = broken.variables.iter().map(|variable| Object::Variable(*variable));
    finding.affected_by = variables.chain(section(facts, change)).map(|object| (object, change)).collect();
    finding
}

/// The release by the previous holder that could have changed the data, skipping readers.
fn last_change(facts: &Facts<'_>, hold: &Hold) -> Option<EventId> {
    /// The maximum number of earlier holds examined.
    const FARTHEST: usize = 1024;
    let mut before = facts.holds().of_lock_until(hold.lock, hold.acquire).skip(1).take(FARTHEST);
    before.find(|before| before.mode != Mode::Shared)?.release
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::{END_IN_TASK, check_ended_in_task};
    use crate::testing::verdict::check;

    /// Task 1 takes a coin from alice, runs `between`, and gives the coin to bob. Task 2 then checks the invariant.
    fn transfer(between: &str, verdict: &str) {
        check_ended_in_task(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"lock.acquire","lock":"bank","seq":1,"src":"bank.rs:1"}}
            {{"ts":2,"task":1,"kind":"var.write","var":"alice","value":99,"version":1,"src":"bank.rs:2"}}
            {between}
            {{"ts":20,"task":1,"kind":"var.write","var":"bob","value":101,"version":1,"src":"bank.rs:20"}}
            {{"ts":21,"task":1,"kind":"lock.release","lock":"bank","src":"bank.rs:21"}}

            {verdict}
            "#
        ));
    }

    const SPLIT: &str = r#"
        {"ts":3,"task":1,"kind":"lock.release","lock":"bank","seq":1,"src":"bank.rs:3"}
        {"ts":4,"task":2,"kind":"lock.acquire","lock":"bank","seq":2,"src":"audit.rs:4"}
        {"ts":5,"task":2,"kind":"var.read","var":"alice","value":99,"version":1}
        {"ts":6,"task":2,"kind":"var.read","var":"bob","value":100,"version":0}
        {"ts":7,"task":2,"kind":"invariant","name":"total","holds":false,"values":{"alice":99,"bob":100},"src":"audit.rs:7"}
        {"ts":8,"task":2,"kind":"lock.release","lock":"bank","seq":2}
        {"ts":9,"task":1,"kind":"lock.acquire","lock":"bank","seq":3}"#;

    #[test]
    fn an_audit_between_the_halves_of_a_transfer() {
        let verdict = "error invariant-broken-at-unlock: task 1 releases lock `bank` while `total` does not hold: task 2 observes alice = 99, bob = 100
              bank.rs:2 task 1 writes `alice` = 99
              bank.rs:3 task 1 releases lock `bank`
              audit.rs:7 task 2 observes alice = 99, bob = 100
            told elsewhere invariant-violated";
        transfer(SPLIT, verdict);
        // One release is one finding, however many checks see it.
        let again = r#"{"ts":8,"task":2,"kind":"invariant","name":"total","holds":false,"src":"audit.rs:9"}"#;
        let twice = SPLIT.replace(r#"{"ts":8,"#, &format!("{again}\n{{\"ts\":8,"));
        transfer(&twice, verdict);
    }

    #[test]
    fn the_holder_may_break_the_invariant_temporarily() {
        let own = |holds: bool, ts: u32| {
            format!(r#"{{"ts":{ts},"task":1,"kind":"invariant","name":"total","holds":{holds},"src":"bank.rs:{ts}"}}"#)
        };
        transfer(&own(false, 3), "clean invariant-broken-at-unlock\nclean invariant-violated");
        // It is reported if the holder changes nothing more before the release.
        let ends = r#"
            {"ts":4,"task":1,"kind":"lock.release","lock":"bank","seq":1,"src":"bank.rs:4"}
            {"ts":9,"task":1,"kind":"lock.acquire","lock":"bank","seq":2}"#;
        transfer(
            &(own(false, 3) + ends),
            "error invariant-broken-at-unlock: task 1 releases lock `bank` while `total` does not hold: it observes the violation
              bank.rs:2 task 1 writes `alice` = 99
              bank.rs:3 task 1 observes the violation
              bank.rs:4 task 1 releases lock `bank`",
        );
    }

    /// The data is inside the lock, so no variable is tracked.
    fn within_lock(later: &str, verdict: &str) {
        check_ended_in_task(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"lock.acquire","lock":"bank","seq":1}}
            {{"ts":2,"task":1,"kind":"lock.release","lock":"bank","seq":1,"src":"bank.rs:2"}}
            {{"ts":3,"task":2,"kind":"lock.acquire","lock":"bank","seq":2}}
            {{"ts":4,"task":2,"kind":"invariant","name":"total","holds":false,"values":{{"sum":199}},"src":"audit.rs:4"}}
            {later}
            {{"ts":6,"task":2,"kind":"lock.release","lock":"bank","seq":2,"src":"audit.rs:6"}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn the_previous_holder_is_named_if_the_data_is_inside_the_lock() {
        within_lock(
            "",
            "error invariant-broken-at-unlock: lock `bank` is released while `total` does not hold: task 2, which acquires it after task 1, observes sum = 199
              bank.rs:2 task 1 releases lock `bank`
              audit.rs:4 task 2 observes sum = 199
              audit.rs:6 task 2 releases lock `bank`",
        );
        let restores = r#"{"ts":5,"task":2,"kind":"invariant","name":"total","holds":true}"#;
        within_lock(restores, "clean invariant-broken-at-unlock\nclean invariant-violated");
    }

    #[test]
    fn missing_events_are_a_gap() {
        check(
            r#"
            {"ts":1,"task":1,"kind":"invariant","name":"total","holds":true}

            gap invariant-broken-at-unlock: the trace is truncated; later events are unknown
            "#,
        );
        within_lock(
            r#"{"ts":5,"task":2,"kind":"lost","events":2}"#,
            "info invariant-broken-at-unlock: lock `bank` is released while `total` does not hold: task 2, which acquires it after task 1, observes sum = 199
              bank.rs:2 task 1 releases lock `bank`
              audit.rs:4 task 2 observes sum = 199
              audit.rs:6 task 2 releases lock `bank`
            gap invariant-broken-at-unlock: events of unknown peers were lost while recording",
        );
        check(&format!("{END_IN_TASK}\nidle invariant-broken-at-unlock: no `invariant!` is evaluated"));
    }
}
