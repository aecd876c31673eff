//! Tests the scheduler's interpreter of plans, with the common vectors and on what only the scheduler does.

use std::collections::BTreeSet;

use crate::plan::{Effect, Plan, Point};
use crate::protocol::{POINTS, hash};
use crate::vectors::{self, Firing, Interpreter, Keys};

impl Interpreter for Plan {
    const NAME: &str = "scheduler";

    fn load(text: &str) -> Result<Plan, Option<String>> {
        Plan::parse(text, hash("t")).ok_or(None)
    }

    fn visit(&mut self, arrival: &Keys<'_>) -> Option<Firing> {
        assert_eq!(["test", "cluster", "peer", "inc"].map(|key| arrival[key]), ["t", "", "", "0"]);
        let point = POINTS.iter().position(|name| *name == arrival["point"]).expect("a point of the scheduler");
        let point = [Point::Lock, Point::Channel, Point::Sync, Point::Start][point];
        let effect = match arrival["effect"] {
            "" => Effect::Delay,
            "preempt" => Effect::Preempt,
            other => panic!("the scheduler has no effect {other}"),
        };
        self.arrive(0, hash(arrival["at"]), point, effect).map(|it| [it.rule as u64, it.nth, it.amount])
    }
}

#[test]
fn the_vectors_hold() {
    vectors::check::<Plan>();
}

#[test]
fn a_program_that_records_itself_gets_the_rules_of_all_tests() {
    let mut plan = Plan::load("peerscope-plan 1 7\npoint=lock\tfor=5\ttest=u\n").unwrap();
    assert!(plan.arrive(0, 1, Point::Lock, Effect::Delay).is_none());
    plan.ignores_tests = true;
    assert_eq!(plan.arrive(0, 1, Point::Lock, Effect::Delay).map(|it| it.nth), Some(2));
}

#[test]
fn a_thread_keeps_its_rank_in_a_loop_with_half_of_the_seeds() {
    let keeps_rank = |seed: &u64| {
        let mut plan = Plan::load(&format!("peerscope-plan 1 {seed}\npoint=lock\tfor=0\teffect=preempt\n")).unwrap();
        let ranks = (0..200).map(|_| plan.arrive(0, 1, Point::Lock, Effect::Preempt).unwrap().amount);
        let ranks = BTreeSet::from_iter(ranks);
        assert!(ranks.iter().all(|rank| (1..=1_000_000).contains(rank)), "seed {seed}");
        assert!(!(15..195).contains(&ranks.len()), "seed {seed} has {} ranks", ranks.len());
        ranks.len() < 15
    };
    assert!((35..65).contains(&(0..100).filter(keeps_rank).count()));
}
