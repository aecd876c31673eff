//! Compares each form of rule with its definition, on random runs of three peers.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::{check, trace};

/// An event `my.a` or `my.b`, after which its peer may send a message that arrives at once.
#[derive(Clone, Copy, Debug)]
struct Step {
    is_a: bool,
    peer: usize,
    txn: u8,
    value: i8,
    to: usize,
}

fn step() -> impl Strategy<Value = Step> {
    (any::<bool>(), 0..3_usize, 0..2_u8, -1..2_i8, 0..3_usize).prop_map(|(is_a, peer, txn, value, to)| Step {
        is_a,
        peer,
        txn,
        value,
        to,
    })
}

/// Returns the steps that happened before each.
fn pasts(steps: &[Step]) -> Vec<BTreeSet<usize>> {
    let mut known = vec![BTreeSet::new(); 3];
    let past = |(number, step): (usize, &Step)| {
        let past = known[step.peer].clone();
        known[step.peer].insert(number);
        known[step.to].extend(past.iter().copied().chain([number]));
        past
    };
    steps.iter().enumerate().map(past).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: peerscope_test_support::campaign_size(1500), ..peerscope_test_support::seeded() })]

    #[test]
    fn each_form_reports_the_first_violation_of_each_group(steps in prop::collection::vec(step(), 1..16), n in 1..4_usize) {
        let events = steps.iter().enumerate().map(|(number, Step { is_a, peer, txn, value, to })| {
            let kind = if *is_a { "a" } else { "b" };
            let message = format!("msg.send peer={peer} msg={number}; msg.recv peer={to} msg={number}");
            format!("my.{kind} peer={peer} txn={txn} v={value} src=a.rs:{number}; {message}")
        });
        let (trace, pasts, steps) = (trace(&Vec::from_iter(events).join(";")), pasts(&steps), &steps);
        let of = |is_a, at: usize| (0..steps.len()).filter(move |it| (steps[*it].is_a, steps[*it].txn) == (is_a, steps[at].txn));
        let before = |is_a, at: usize| Vec::from_iter(of(is_a, at).filter(|it| pasts[at].contains(it)).map(|it| steps[it]));
        let forms: [(String, &dyn Fn(usize) -> bool); 7] = [
            ("same = 'v'".into(), &|at| of(true, at).any(|it| it < at && steps[it].value != steps[at].value)),
            ("never_decreases = 'v'".into(), &|at| before(true, at).iter().any(|it| it.value > steps[at].value)),
            (format!("at_most = {n}"), &|at| of(true, at).filter(|it| *it <= at).count() > n),
            ("followed_by = 'kind:my.b'".into(), &|at| of(false, at).all(|it| it < at)),
            // A step takes 3 ms.
            (format!("followed_by = 'kind:my.b'; within = '{}ms'", 3 * n), &|at| {
                at + n < steps.len() && of(false, at).all(|it| it < at || it > at + n)
            }),
            ("preceded_by = 'kind:my.b'".into(), &|at| before(false, at).is_empty()),
            (format!("preceded_by = 'kind:my.b'; peers = {n}"), &|at| {
                BTreeSet::from_iter(before(false, at).iter().map(|it| it.peer)).len() < n
            }),
        ];
        for (form, violates) in forms {
            let first = |txn| (0..steps.len()).find(|at| steps[*at].is_a && steps[*at].txn == txn && violates(*at));
            let expected = BTreeSet::from_iter((0..2).filter_map(first).map(|at| format!("error a.rs:{at}")));
            let report = check(&format!("each = 'kind:my.a'; per = 'txn'; {form}"), &trace, &[]);
            let actual = report.findings.iter().map(|it| format!("{} {}", it.severity.name(), it.src().unwrap()));
            prop_assert_eq!(BTreeSet::from_iter(actual), expected, "{}", form);
        }
    }
}
