//! Tests the events of the tracked `Barrier` and `WaitGroup`: each arrival, the remaining count, and which threads
//! wait.

use std::sync::Arc;

use peerscope::sync::{Barrier, WaitGroup};
use peerscope::thread;
use peerscope_format::vocabulary::{Body, Kind};

use crate::common::{Event, Stage, marked, recorded, until_recorded};

#[test]
fn all_but_the_last_wait_at_a_barrier() {
    let trace = recorded(|| {
        let barrier = Arc::new(Barrier::named("start", 2)); // line: made
        let first = {
            let barrier = barrier.clone();
            thread::spawn(move || barrier.wait().is_leader()) // line: first
        };
        until_recorded(Kind::GroupWait);
        let leads = barrier.wait().is_leader(); // line: last
        assert_ne!(leads, first.join().expect("it ends well"), "the originals choose one leader");
    });
    let expected = |lines: &[(&str, &str)]| -> Vec<_> {
        lines.iter().map(|(line, mark)| ((*line).to_owned(), marked(file!(), mark))).collect()
    };
    let first = [
        ("group.new group=1 name=start n=2", "made"),
        ("group.done group=1 now=1 seq=1", "first"),
        ("group.wait group=1 now=1", "first"),
        ("group.pass group=1 seq=2", "first"),
    ];
    assert_eq!(trace.story(trace.children()[0], &["group"]), expected(&first));
    let last = [
        ("group.done group=1 now=0 seq=2", "last"),
        ("group.add group=1 n=2 now=2 seq=3", "last"),
        ("group.pass group=1 seq=2", "last"),
    ];
    assert_eq!(trace.story(trace.the(Kind::GroupAdd).task(), &["group"]), expected(&last));
}

#[test]
fn a_barrier_of_zero_or_one_never_blocks() {
    let trace = recorded(|| {
        for n in [0, 1] {
            let barrier = Barrier::new(n);
            assert!(barrier.wait().is_leader());
        }
    });
    let of_one = |id: u32| {
        [
            format!("group.new group={id} name=Barrier n=1"),
            format!("group.done group={id} now=0 seq=1"),
            format!("group.add group={id} n=1 now=1 seq=2"),
            format!("group.pass group={id} seq=1"),
        ]
    };
    assert_eq!(trace.lines(), [of_one(1), of_one(2)].concat());
}

#[test]
fn a_reused_barrier_waits_for_all_threads_in_each_round() {
    const PARTIES: i64 = 3;
    const ROUNDS: usize = 50;
    let trace = recorded(|| {
        let barrier = Arc::new(Barrier::new(PARTIES as usize));
        let party = |barrier: Arc<Barrier>| move || (0..ROUNDS).filter(|_| barrier.wait().is_leader()).count();
        let parties: Vec<_> = (0..PARTIES).map(|_| thread::spawn(party(barrier.clone()))).collect();
        let leaders: usize = parties.into_iter().map(|party| party.join().expect("it ends well")).sum();
        assert_eq!(leaders, ROUNDS);
    });
    let (mut missing, mut adds) = (Vec::new(), 0);
    let mut passed = 0;
    for event in trace.of_topic("group") {
        match event.body() {
            Body::GroupDone(done) => missing.push(done.now.expect("a barrier knows its count")),
            Body::GroupAdd(add) => {
                assert_eq!((add.n, add.now), (Some(PARTIES), Some(PARTIES)));
                adds += 1;
            }
            Body::GroupPass(_) => {
                passed += 1;
                let rounds_begun = (passed - 1) / PARTIES as usize + 1;
                assert!(missing.len() >= rounds_begun * PARTIES as usize, "pass {passed} came too early");
            }
            _ => {}
        }
    }
    // Records may be in another order than their counts, but each count occurs once per round.
    for round in missing.chunks_mut(PARTIES as usize) {
        round.sort_unstable();
        assert_eq!(round, (0..PARTIES).collect::<Vec<_>>());
    }
    assert_eq!((adds, passed, trace.count(Kind::GroupWait)), (ROUNDS, 3 * ROUNDS, 2 * ROUNDS));
}

#[test]
fn a_group_wait_lasts_until_all_are_done() {
    let trace = recorded(|| {
        let group = Arc::new(WaitGroup::named("votes"));
        group.wait(); // line: nobody to wait for
        group.add(2);
        let waiter = {
            let group = group.clone();
            thread::spawn(move || group.wait()) // line: waits
        };
        until_recorded(Kind::GroupWait);
        group.done();
        group.done();
        waiter.join().expect("it ends well");
        group.add(3);
        group.add(-3);
    });
    let main = trace.the(Kind::GroupNew).task();
    let of_main: Vec<_> = trace.story(main, &["group"]).into_iter().map(|(line, _)| line).collect();
    assert_eq!(
        of_main,
        [
            "group.new group=1 name=votes n=0",
            "group.pass group=1 seq=0",
            "group.add group=1 n=2 now=2 seq=1",
            "group.done group=1 now=1 seq=2",
            "group.done group=1 now=0 seq=3",
            "group.add group=1 n=3 now=3 seq=4",
            "group.done group=1 n=3 now=0 seq=5",
        ]
    );
    let waits = marked(file!(), "waits");
    let expected =
        [("group.wait group=1 now=2".to_owned(), waits.clone()), ("group.pass group=1 seq=3".to_owned(), waits)];
    assert_eq!(trace.story(trace.children()[0], &["group"]), expected);
}

#[test]
fn a_count_below_zero_is_recorded_before_it_panics() {
    let trace = recorded(|| {
        let group = Arc::new(WaitGroup::default());
        let broken = group.clone();
        let message = thread::spawn(move || broken.done()).join().expect_err("one too many");
        assert_eq!(message.downcast_ref(), Some(&"negative WaitGroup counter"));
        // As in Go, the group is unusable afterwards, but a wait does not hang.
        group.wait();
    });
    let lines = ["group.new group=1 name=WaitGroup n=0", "group.done group=1 now=-1 seq=1", "group.pass group=1 seq=1"];
    assert_eq!(trace.lines_of("group"), lines);
}

#[test]
fn waiters_continue_even_if_the_count_rises_again() {
    let trace = recorded(|| {
        let group = Arc::new(WaitGroup::new());
        group.add(1);
        let waiter = {
            let group = group.clone();
            thread::spawn(move || group.wait())
        };
        until_recorded(Kind::GroupWait);
        group.done();
        group.add(1);
        waiter.join().expect("the zero was what it waited for");
    });
    assert_eq!(trace.the(Kind::GroupPass).task(), trace.children()[0]);
}

#[test]
fn barrier_arrivals_before_the_recording_are_counted() {
    let stage = Stage::new(|| {
        let barrier = Arc::new(Barrier::new(2));
        let arrived = Arc::new(std::sync::atomic::AtomicBool::new(false));
        let first = {
            let (barrier, arrived) = (barrier.clone(), arrived.clone());
            std::thread::spawn(move || {
                barrier.wait();
                arrived.store(true, std::sync::atomic::Ordering::SeqCst);
                barrier.wait();
            })
        };
        barrier.wait();
        while !arrived.load(std::sync::atomic::Ordering::SeqCst) {
            std::thread::yield_now();
        }
        peerscope::Builder::new("trace.pscope").start().expect("a trace begins");
        barrier.wait();
        first.join().expect("it ends well");
    })
    .untraced();
    let trace = stage.record();
    let dones: Vec<_> =
        trace.events().iter().filter(|event| event.kind() == Kind::GroupDone).map(Event::says).collect();
    assert!(dones.len() <= 2 && dones.iter().all(|line| line.contains("now=0") || line.contains("now=1")), "{dones:?}");
}
