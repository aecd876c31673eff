//! Tests how tokio tasks are recorded: their spawn, polls, wakeups, end and join, and the peer that their events are
//! attributed to.

use std::collections::BTreeSet;
use std::future::poll_fn;
use std::task::Poll;

use peerscope::tokio::sync::oneshot;
use peerscope::tokio::task::{self, JoinSet, LocalSet};
use peerscope::tokio::{self, runtime};
use peerscope::{Peer, dprintf, term};
use peerscope_format::vocabulary::Kind;

use super::{events_of, recorded_async, run};
use crate::common::{Event, Stage, Trace, marked, recorded};

/// How the tasks ended, in the order of their ids.
fn ends(trace: &Trace) -> Vec<(u64, String)> {
    let events = trace.events();
    let ends = events.iter().filter(|event| event.kind() == Kind::TaskEnd && !event.is_frame());
    let mut ends: Vec<_> =
        ends.map(|end| (end.task(), end.field::<&str>("how").expect("it says how").into())).collect();
    ends.sort();
    ends
}

/// A ring's size does not depend on how many tasks ever existed.
#[test]
fn finished_tasks_do_not_grow_the_ring() {
    const TASKS: u64 = 50_000;
    const RING: usize = 256 << 10;
    let stage = Stage::new(|| {
        let runtime = runtime::Builder::new_multi_thread().worker_threads(2).build().expect("a runtime");
        let spawn_all = async {
            for number in 0..TASKS {
                let (sender, receiver) = oneshot::channel();
                let task = tokio::spawn(async move { sender.send(number) });
                assert_eq!(receiver.await, Ok(number));
                assert_eq!(task.await.expect("it ends well"), Ok(()));
            }
        };
        runtime.block_on(spawn_all);
    })
    .env("PEERSCOPE_RING", "256KiB");
    let trace = stage.record();
    assert!(trace.bytes.len() <= RING + (256 << 10), "{} bytes", trace.bytes.len());
    let events = trace.events();
    let of_tasks = events.iter().filter(|event| event.kind() != Kind::Lost);
    let tasks: BTreeSet<u64> = of_tasks.filter_map(Event::whose_task).collect();
    assert!(tasks.len() > 500 && tasks.last() > Some(&TASKS), "the latest {} tasks are there", tasks.len());
}

#[test]
fn a_task_is_announced_polled_woken_ended_and_joined() {
    let trace = recorded_async(async {
        dprintf!("main");
        let work = async {
            dprintf!("before");
            task::yield_now().await;
            dprintf!("behind");
            7
        };
        let child = tokio::spawn(work); // line: spawned
        assert_eq!(child.await.expect("it ends well"), 7); // line: joined
    });
    let main = trace.of_topic("task")[0].task();
    assert_eq!(
        events_of(&trace, main)[1..5],
        ["log msg=main", "task.spawn child=2 thread=1", "task.join child=2", "task.joined child=2"]
    );
    let child: Vec<_> =
        trace.events().into_iter().filter(|event| event.task() == 2).map(|event| event.says()).collect();
    assert_eq!(
        child,
        [
            "task.begin",
            "task.poll by=1 seq=1",
            "log msg=before",
            "task.pend",
            // The runtime itself wakes a task that yielded, so the wakeup is attributed to the thread.
            "task.wake by=1",
            "task.poll by=1 seq=2",
            "log msg=behind",
            "task.end how=ok",
        ]
    );
    assert_eq!(trace.the(Kind::TaskSpawn).src(), marked(file!(), "spawned"));
    assert_eq!(trace.the(Kind::TaskJoin).src(), marked(file!(), "joined"));
    assert_eq!(trace.the(Kind::TaskJoined).src(), marked(file!(), "joined"));
}

#[test]
fn a_panic_is_the_end_of_its_task_and_passed_on() {
    let trace = recorded_async(async {
        let child = tokio::spawn(async {
            task::yield_now().await;
            std::panic::panic_any(String::from("number 7"));
        });
        let error = child.await.expect_err("it panicked");
        assert_eq!(error.into_panic().downcast_ref::<String>().map(String::as_str), Some("number 7"));
        let child = task::spawn_blocking(|| panic!("blocked"));
        assert!(child.await.expect_err("it panicked").is_panic());
        dprintf!("whoever joined goes on as itself");
    });
    assert_eq!(ends(&trace), [(2, "panic: number 7".into()), (3, "panic: blocked".into())]);
    let last = trace.of_topic("log").pop().expect("the joining task's line, after the panics");
    assert_eq!((last.task(), last.says()), (1, "log msg=whoever joined goes on as itself".into()));
}

fn spawn_in<F>(peer: &Peer, future: F) -> task::JoinHandle<F::Output>
where
    F: Future<Output: Send> + Send + 'static,
{
    let _in = peer.enter();
    tokio::spawn(future)
}

/// Logs a line when it is dropped.
struct LastWords(&'static str);

impl Drop for LastWords {
    fn drop(&mut self) {
        dprintf!("last words {text}", text = self.0);
    }
}

#[test]
fn an_aborted_future_is_dropped_inside_its_task() {
    let trace = recorded_async(async {
        let work = async {
            let _words = LastWords("of the child");
            std::future::pending::<()>().await;
        };
        let child = spawn_in(&Peer::new(3), work);
        task::yield_now().await;
        child.abort();
        assert!(child.await.expect_err("it was aborted").is_cancelled());
        // A task that never started still drops its captures.
        let words = LastWords("of one that never began");
        let never = tokio::spawn(async move { drop(words) });
        never.abort();
        assert!(never.await.expect_err("it was aborted").is_cancelled());
    });
    assert_eq!(
        events_of(&trace, 2),
        ["task.begin", "log msg=last words {text} args={text: \"of the child\"}", "task.end how=cancelled"]
    );
    assert_eq!(
        events_of(&trace, 3),
        ["log msg=last words {text} args={text: \"of one that never began\"}", "task.end how=cancelled"]
    );
    let logs: Vec<_> = trace.of_topic("log").iter().map(Event::whose).collect();
    assert_eq!(logs, ["//3.0", "//"]);
}

#[test]
fn a_task_works_for_the_peer_that_spawned_it_and_never_for_another() {
    let trace = recorded_async(async {
        let work = |name: &'static str| async move {
            for _ in 0..2 {
                dprintf!("{name} works");
                task::yield_now().await;
            }
            tokio::spawn(async move { dprintf!("child of {name}") }).await.expect("it ends well");
        };
        let peers = [Peer::new(0), Peer::new(1)];
        term!(&peers[1], 4);
        let mut tasks = JoinSet::new();
        for (peer, name) in peers.iter().zip(["zero", "one"]) {
            tasks.spawn(peer.instrument(work(name)));
        }
        tasks.spawn(work("nobody"));
        tasks.join_all().await;
        dprintf!("main");
    });
    let mut said: Vec<_> =
        trace.of_topic("log").iter().map(|event| (event.whose(), event.term, event.says())).collect();
    said.sort();
    let expected = [
        ("//", None, "log msg=child of {name} args={name: \"nobody\"}"),
        ("//", None, "log msg=main"),
        ("//", None, "log msg={name} works args={name: \"nobody\"}"),
        ("//", None, "log msg={name} works args={name: \"nobody\"}"),
        ("//0.0", None, "log msg=child of {name} args={name: \"zero\"}"),
        ("//0.0", None, "log msg={name} works args={name: \"zero\"}"),
        ("//0.0", None, "log msg={name} works args={name: \"zero\"}"),
        ("//1.0", Some(4), "log msg=child of {name} args={name: \"one\"}"),
        ("//1.0", Some(4), "log msg={name} works args={name: \"one\"}"),
        ("//1.0", Some(4), "log msg={name} works args={name: \"one\"}"),
    ];
    assert_eq!(said, expected.map(|(whose, term, line)| (whose.to_owned(), term, line.to_owned())));
}

#[test]
fn a_scope_entered_by_a_local_task_affects_only_that_task() {
    let trace = recorded(|| {
        let local = LocalSet::new();
        run(local.run_until(async {
            let work = |peer: u64| async move {
                let peer = Peer::new(peer);
                let _in = peer.enter();
                for _ in 0..2 {
                    dprintf!("of {peer}", peer = peer.incarnation());
                    task::yield_now().await;
                }
            };
            let (one, other) = (task::spawn_local(work(5)), task::spawn_local(work(6)));
            one.await.expect("it ends well");
            other.await.expect("it ends well");
            dprintf!("of nobody");
        }));
    });
    let mut logs: Vec<_> = trace.of_topic("log").iter().map(|event| (event.task(), event.whose())).collect();
    // The order in which tokio polls the tasks is unspecified.
    logs.sort();
    let expected = [(1, "//"), (2, "//5.0"), (2, "//5.0"), (3, "//6.0"), (3, "//6.0")];
    assert_eq!(logs, expected.map(|(task, whose)| (task, whose.to_owned())));
}

#[test]
fn a_task_is_the_same_on_every_thread() {
    const TASKS: u64 = 16;
    const ROUNDS: u64 = 50;
    let trace = recorded(|| {
        let runtime = runtime::Builder::new_multi_thread().worker_threads(3).build().expect("a runtime");
        runtime.block_on(async {
            let work = |peer: u64| async move {
                for round in 0..ROUNDS {
                    dprintf!("{round}");
                    task::yield_now().await;
                    // Through another thread and back.
                    task::spawn_blocking(|| dprintf!("blocking")).await.expect("it ends well");
                }
                peer
            };
            let mut tasks = JoinSet::new();
            for peer in 0..TASKS {
                let task = spawn_in(&Peer::new(peer), work(peer));
                tasks.spawn(async { task.await.expect("it ends well") });
            }
            let mut joined = tasks.join_all().await;
            joined.sort_unstable();
            assert_eq!(joined, (0..TASKS).collect::<Vec<_>>());
        });
    });
    assert_eq!(trace.image.lost_events, 0);
    let events = trace.events();
    let mut threads = std::collections::BTreeSet::new();
    for peer in 0..TASKS {
        let whose = format!("//{peer}.0");
        let rounds: Vec<_> = events
            .iter()
            .filter(|event| event.kind() == Kind::Log && event.whose() == whose && event.arg("round").is_some())
            .collect();
        let task = rounds[0].task();
        assert!(rounds.iter().all(|event| event.task() == task), "one task logs all rounds of peer {peer}");
        let numbers: Vec<_> = rounds.iter().map(|event| event.arg("round").expect("a round")).collect();
        assert_eq!(numbers, (0..ROUNDS).map(peerscope_format::value::Value::U64).collect::<Vec<_>>());
        // Its polls are numbered without gaps on any thread, and each but the last returns `Pending`.
        let mine: Vec<_> = events.iter().filter(|event| event.task() == task).collect();
        let polls: Vec<u64> = mine.iter().filter_map(|event| event.field("seq")).collect();
        assert_eq!(polls, (1..=polls.len() as u64).collect::<Vec<_>>());
        let pends = mine.iter().filter(|event| event.kind() == Kind::TaskPend).count();
        assert_eq!(pends + 1, polls.len());
        threads
            .extend(mine.iter().filter(|event| event.kind() == Kind::TaskPoll).map(|event| event.field::<u64>("by")));
        let blocking =
            events.iter().filter(|event| event.says() == "log msg=blocking" && event.whose() == whose).count();
        assert_eq!(blocking as u64, ROUNDS);
    }
    assert!(threads.len() > 1, "the tasks have moved between threads: {threads:?}");
}

#[test]
fn only_the_first_wake_between_two_polls_is_recorded() {
    let trace = recorded_async(async {
        let (waker, mut wakers) = tokio::sync::mpsc::unbounded_channel();
        let mut polls = 0;
        let child = tokio::spawn(poll_fn(move |context| {
            polls += 1;
            waker.send(context.waker().clone()).expect("it is received");
            if polls == 3 { Poll::Ready(()) } else { Poll::Pending }
        }));
        for _ in 0..2 {
            let waker: std::task::Waker = wakers.recv().await.expect("it is sent");
            (0..3).for_each(|_| waker.wake_by_ref());
        }
        let last = wakers.recv().await.expect("it is sent");
        child.await.expect("it ends well");
        last.wake();
    });
    let mine = trace.events().into_iter().filter(|event| event.task() == 2);
    let mine: Vec<_> = mine.map(|event| event.says()).filter(|line| line.starts_with("task.")).collect();
    assert_eq!(
        mine,
        [
            "task.begin",
            "task.poll by=1 seq=1",
            "task.pend",
            "task.wake by=1",
            "task.poll by=1 seq=2",
            "task.pend",
            "task.wake by=1",
            "task.poll by=1 seq=3",
            "task.end how=ok",
        ]
    );
}

#[test]
fn a_waker_that_was_kept_wakes_as_the_original_would() {
    let trace = recorded_async(async {
        let child = tokio::spawn(async {
            let first = poll_fn(|context| Poll::Ready(context.waker().clone())).await;
            task::yield_now().await;
            poll_fn(move |context| Poll::Ready(context.waker().will_wake(&first))).await
        });
        assert!(child.await.expect("it ends well"), "the waker of the second poll is the one of the first");
    });
    let polls = trace.events().iter().filter(|event| event.task() == 2 && event.kind() == Kind::TaskPoll).count();
    assert_eq!(polls, 2);
}

#[test]
fn all_tasks_of_a_set_that_is_shut_down_have_ended_before_it_has() {
    let trace = recorded_async(async {
        let mut set = JoinSet::new();
        set.spawn(std::future::ready(()));
        for _ in 0..2 {
            set.spawn(std::future::pending());
        }
        set.join_next().await.expect("there is one").expect("it ends well"); // line: next
        set.abort_all();
        while set.join_next().await.is_some() {}
    });
    assert_eq!(ends(&trace), [(2, "ok".into()), (3, "cancelled".into()), (4, "cancelled".into())]);
    let joins: Vec<_> = trace.events().iter().filter(|event| event.task() == 1).map(Event::says).collect();
    assert_eq!(
        joins.iter().filter(|line| line.starts_with("task.join")).collect::<Vec<_>>(),
        [
            // It waits for whichever ends first.
            "task.join child=2",
            "task.join child=3",
            "task.join child=4",
            "task.joined child=2",
            "task.join child=3",
            "task.join child=4",
            "task.joined child=3",
            "task.joined child=4",
        ]
    );
}

#[test]
fn a_future_that_another_spawns_is_tracked_if_asked() {
    let trace = recorded(|| {
        let runtime = runtime::Builder::new_current_thread().build().expect("a runtime");
        // Spawn through tokio's own runtime type, as a library that does not use Peerscope would.
        let original: &::tokio::runtime::Runtime = &runtime;
        let child = original.spawn(task::tracked("ticker", async { dprintf!("tick") })); // line: tracked
        runtime.block_on(child).expect("it ends well");
    });
    assert_eq!(events_of(&trace, 2), ["task.begin name=ticker", "log msg=tick", "task.end how=ok"]);
    assert_eq!(trace.the(Kind::TaskSpawn).says(), "task.spawn child=2 name=ticker");
    assert_eq!(trace.the(Kind::TaskSpawn).src(), marked(file!(), "tracked"));
}

#[test]
fn futures_are_as_portable_as_the_originals() {
    fn is_send<T: Send>(_: &T) {}
    fn is_static<T: Send + Sync + 'static>(_: &T) {}
    let lock = std::sync::Arc::new(tokio::sync::Mutex::new(0));
    is_send(&lock.lock());
    let owned = lock.clone().lock_owned();
    is_send(&owned);
    let guard = run(owned);
    is_static(&guard);
    is_send(&task::tracked("ready", std::future::ready(1)));
    drop(guard);
    is_static(&lock.try_lock_owned().expect("it is free"));
}

#[test]
fn what_a_runtime_and_its_handle_start_are_tasks() {
    let trace = recorded(|| {
        let runtime = runtime::Builder::new_current_thread().build().expect("a runtime");
        let handle = runtime.handle().clone();
        let first = runtime.spawn(async { dprintf!("of the runtime") }); // line: runtime
        runtime.block_on(async {
            first.await.expect("it ends well");
            handle.spawn(async { dprintf!("of its handle") }).await.expect("it ends well");
            handle.spawn_blocking(|| dprintf!("blocking")).await.expect("it ends well");
        });
    });
    assert_eq!(ends(&trace), [(2, "ok".into()), (3, "ok".into()), (4, "ok".into())]);
    let spawned = trace.events().into_iter().find(|event| event.kind() == Kind::TaskSpawn).expect("the first");
    assert_eq!(spawned.src(), marked(file!(), "runtime"));
}

#[test]
fn the_future_of_a_block_on_is_polled_as_its_thread() {
    let trace = recorded_async(async {
        let (sender, receiver) = tokio::sync::oneshot::channel();
        tokio::spawn(async move { sender.send(1) });
        assert_eq!(receiver.await, Ok(1));
    });
    let main = trace.events().into_iter().filter(|event| event.task() == 1 && !event.is_frame());
    let scheduling: Vec<_> = main.map(|event| event.says()).filter(|line| line.starts_with("task.")).collect();
    assert_eq!(
        scheduling,
        ["task.poll by=1 seq=1", "task.spawn child=2 thread=1", "task.pend", "task.wake by=2", "task.poll by=1 seq=2"]
    );
}

#[test]
fn an_instrumented_task_belongs_to_its_peer_from_first_event_to_last() {
    let trace = recorded_async(async {
        let peer = Peer::new(7);
        tokio::spawn(peer.instrument(async { task::yield_now().await })).await.expect("it ends well");
        let never = tokio::spawn(peer.instrument(std::future::pending::<()>()));
        never.abort();
        assert!(never.await.expect_err("it was aborted").is_cancelled());
    });
    for task in [2, 3] {
        let events = trace.events().into_iter().filter(|event| event.task() == task);
        let whose: Vec<_> = events.map(|event| (event.kind(), event.whose())).collect();
        assert!(whose.iter().all(|(_, whose)| whose == "//7.0"), "{whose:?}");
        assert_eq!(whose.last().map(|(kind, _)| *kind), Some(Kind::TaskEnd));
    }
}

#[test]
fn blocking_inside_a_poll_records_the_thread() {
    use peerscope::sync::mpsc;
    use peerscope::thread;
    use std::sync::Arc;
    use std::time::Duration;

    let trace = recorded(|| {
        run(async {
            thread::sleep(Duration::ZERO);
            tokio::time::sleep(Duration::from_millis(1)).await;
            let (sender, receiver) = mpsc::channel();
            let other = thread::spawn(move || {
                crate::common::until_recorded(Kind::ChanRecv);
                sender.send(())
            });
            receiver.recv().expect("it is sent");
            other.join().expect("it ends well").expect("it is received");
            // A closure on the blocking pool has its own thread, so it blocks no other task.
            task::spawn_blocking(|| thread::sleep(Duration::ZERO)).await.expect("it ends well");
            let lock = Arc::new(tokio::sync::Mutex::new(()));
            let held = lock.clone().lock_owned().await;
            let waits = tokio::spawn(async move { drop(lock.lock().await) });
            task::yield_now().await;
            drop(held);
            waits.await.expect("it ends well");
        });
        thread::sleep(Duration::ZERO);
    });
    let says = |kind: Kind| -> Vec<String> {
        trace.events().iter().filter(|event| event.kind() == kind).map(Event::says).collect()
    };
    assert_eq!(
        says(Kind::Sleep),
        ["sleep for=0 thread=1", "sleep for=1000000", "sleep for=0", "sleep for=0"],
        "in a poll, awaited, on a thread of its own, after the last poll"
    );
    assert_eq!(says(Kind::ChanRecv), ["chan.recv chan=1 thread=1"]);
    assert_eq!(says(Kind::LockWait), ["lock.wait lock=1"], "it is awaited");
}

#[test]
fn a_task_without_wakers_is_recorded_as_such() {
    let trace = recorded_async(async {
        let forgets = tokio::spawn(std::future::pending::<()>());
        let woken_at_once = tokio::spawn(async {
            let mut polls = 0;
            poll_fn(move |context| {
                polls += 1;
                context.waker().wake_by_ref();
                if polls == 2 { Poll::Ready(()) } else { Poll::Pending }
            })
            .await;
        });
        woken_at_once.await.expect("it ends well");
        forgets.abort();
        assert!(forgets.await.expect_err("it was aborted").is_cancelled());
    });
    let pends = trace.events().into_iter().filter(|event| event.kind() == Kind::TaskPend);
    let pends: Vec<_> = pends.map(|event| (event.task(), event.says())).collect();
    let forsaken: Vec<_> = pends.iter().filter(|(_, says)| says != "task.pend").collect();
    assert_eq!(forsaken, [&(2, "task.pend wakers=0".to_owned())], "{pends:?}");
}
