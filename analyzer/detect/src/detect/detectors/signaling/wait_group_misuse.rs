//! The `wait-group-misuse` detector: reports a wait group whose counter becomes negative, because `done` was called
//! more often than `add`.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::GroupId;

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps;
use crate::detect::gaps::missing_parts;
use crate::facts::Facts;
use crate::facts::sync::groups::{Change, Group};
use crate::finding::{Class, Finding, Gap, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "wait-group-misuse",
    summary: "a wait group's counter becomes negative",
    explain: Explain {
        what_it_is: "\
A task calls `done` when the counter is already zero. Either it calls `done` twice, or the matching `add` is missing.",
        why_it_matters: "\
Go panics (`negative WaitGroup counter`), and so does the tracked `WaitGroup`. In implementations that allow a \
negative counter, the next wait returns too early.",
        example: "  group.add(1);
  spawn: if failed { group.done(); }      // and does not return
         group.done();                    // twice",
        how_to_fix: "\
Call `done` once on every exit path, with `defer group.Done()` in Go or a drop guard in Rust. Call `add` once per \
task, before spawning it.",
        trace: include_str!("examples/wait_group_misuse.txt"),
    },
    needs: &[Need::Order],
    judges_by: &[Kind::GroupAdd, Kind::GroupDone],
    thresholds: &[],
    idle: gaps::no_wait_groups,
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let groups = facts.wait_groups();
    let mut gaps = missing_parts(facts);
    if groups.values().flat_map(|group| &group.changes).any(|change| change.now.is_none()) {
        let why = "`group.*` without `now`: a negative counter cannot be detected";
        gaps.push(Gap::everywhere(why));
    }
    Outcome::new(groups.iter().filter_map(|(id, group)| evaluate(facts, *id, group)).collect(), gaps)
}

fn evaluate(facts: &Facts<'_>, id: GroupId, group: &Group) -> Option<Finding> {
    let is_below = |change: &&Change| change.by < 0 && change.now.is_some_and(|now| now < 0);
    let mut below = group.changes.iter().filter(is_below);
    let first = below.next()?;
    let words = Words(facts.trace());
    let (who, name) = (words.author(first.event), facts.trace().shown_name(id));
    let now = first.now.unwrap_or_default();
    let title = format!("{who} calls `done` too often on group `{name}`, whose counter drops to {now}");
    let mut finding = Finding::new(Class::Happened, Nature::Violation, first.event, title, "");
    let done =
        group.changes.iter().take_while(|change| change.event < first.event).filter(|change| change.by < 0).last();
    if let Some(done) = done {
        finding.witness(done.event, format!("{} calls `done` on group `{name}`", words.author(done.event)));
    }
    finding.witness(first.event, format!("{who} calls `done` on group `{name}`; the counter is now {now}"));
    finish(facts, &mut finding);
    finding.count += below.count();
    // If the negative counter causes a panic, that is the task's next event.
    finding.affects = facts.trace().next_step(first.event).map(Object::Panic).into_iter().collect();
    Some(finding)
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    #[test]
    fn a_resulting_panic_counts_as_one_bug() {
        check(
            r#"
            {"ts":1,"task":1,"kind":"group.add","group":"votes","n":0,"now":0,"seq":1}
            {"ts":2,"task":2,"kind":"group.done","group":"votes","now":-1,"seq":2,"src":"main.rs:5"}
            {"ts":3,"task":2,"kind":"log","topic":"panic","msg":"negative WaitGroup counter","src":"main.rs:5"}
            {"ts":4,"task":2,"kind":"task.end","how":"panic: negative WaitGroup counter"}
            {"ts":99,"task":1,"kind":"process.end","how":"exit 0"}

            error wait-group-misuse: task 2 calls `done` too often on group `votes`, whose counter drops to -1
              main.rs:5 task 2 calls `done` on group `votes`; the counter is now -1
            error task-panicked: task 2 panicked: negative WaitGroup counter
              main.rs:5 task 2 panics: negative WaitGroup counter
              because of wait-group-misuse
            "#,
        );
    }

    #[test]
    fn a_group_may_be_used_again() {
        check(
            r#"
            {"ts":2,"task":1,"kind":"group.add","group":1,"n":2,"now":2,"seq":1}
            {"ts":3,"task":2,"kind":"group.done","group":1,"n":2,"now":0,"seq":2}
            {"ts":4,"task":1,"kind":"group.pass","group":1,"seq":2}
            {"ts":5,"task":1,"kind":"group.add","group":1,"n":1,"now":1,"seq":3}
            {"ts":6,"task":2,"kind":"group.done","group":1,"now":0,"seq":4}
            {"ts":99,"task":1,"kind":"process.end","how":"exit 0"}

            clean wait-group-misuse
            "#,
        );
    }

    #[test]
    fn missing_counts_are_inconclusive() {
        check(
            r#"
            {"ts":3,"task":2,"kind":"group.done","group":1}

            gap wait-group-misuse: the trace is truncated; later events are unknown
            gap wait-group-misuse: `group.*` without `now`: a negative counter cannot be detected
            "#,
        );
    }
}
