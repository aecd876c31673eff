//! Benchmarks the overhead of Peerscope's tracked locks and other primitives, with recording on and off. The baseline
//! is the same operation on the original type, measured in alternating batches in the same process.

use std::hint::black_box;
use std::pin::pin;
use std::sync::PoisonError;
use std::task::{Context, Poll, Waker};

use super::{Contender, Group, Target, floors, ours};

/// Defines the rows of one operation from a single body. `$lib` is either the original library or its tracked version.
macro_rules! operation {
    ($name:literal, $usual:expr, $targets:expr, $original:path, $tracked:path, |$lib:ident| $make:expr) => {{
        fn original() -> impl FnMut(u64) {
            use $original as $lib;
            $make
        }
        fn tracked() -> impl FnMut(u64) {
            use $tracked as $lib;
            $make
        }
        operation!(@rows $name, $usual, $targets, tracked(), original())
    }};
    // An operation without an original is compared with an empty loop.
    ($name:literal, $usual:expr, $make:expr) => {
        operation!(@rows $name, $usual, [&[], &[]], $make, ours::nothing)
    };
    (@rows $name:literal, $usual:expr, $targets:expr, $tracked:expr, $original:expr) => {
        [
            Contender {
                name: concat!($name, ", not recorded"),
                group: Group::Primitive,
                targets: $targets[0],
                writes: false,
                run: |bench| Ok(bench.run_with_base($usual, $tracked, $original)),
            },
            Contender {
                name: concat!($name, ", recorded"),
                group: Group::Primitive,
                targets: $targets[1],
                writes: true,
                run: |bench| {
                    let peer = ours::record(bench)?;
                    let _in = peer.enter();
                    Ok(bench.run_with_base($usual, $tracked, $original))
                },
            },
        ]
    };
}

const NO_TARGETS: [&[Target]; 2] = [&[], &[]];
/// The performance targets for a lock.
const LOCK: [&[Target]; 2] =
    [&[Target::Net(1.0), Target::NoAllocation], &[Target::OfFloor(2.3, floors::RECORD), Target::NoAllocation]];

/// The suffixes of the names of an operation's two rows.
pub(crate) const NOT_RECORDED: &str = ", not recorded";
pub(crate) const RECORDED: &str = ", recorded";

/// Each operation, with recording off and on.
pub(super) const ALL: &[[Contender; 2]] = &[
    operation!("Mutex: lock, unlock", USUAL, LOCK, std::sync, peerscope::sync, |sync| {
        let mutex = sync::Mutex::new(0);
        move |number| *mutex.lock().unwrap_or_else(PoisonError::into_inner) += number
    }),
    operation!("RwLock: read, unlock", USUAL, LOCK, std::sync, peerscope::sync, |sync| {
        let lock = sync::RwLock::new(0);
        move |number| _ = black_box(*lock.read().unwrap_or_else(PoisonError::into_inner) + number)
    }),
    operation!("RwLock: write, unlock", USUAL, LOCK, std::sync, peerscope::sync, |sync| {
        let lock = sync::RwLock::new(0);
        move |number| *lock.write().unwrap_or_else(PoisonError::into_inner) += number
    }),
    operation!("Condvar: notify_one, nobody waits", USUAL, NO_TARGETS, std::sync, peerscope::sync, |sync| {
        let condition = sync::Condvar::new();
        move |_| condition.notify_one()
    }),
    operation!("mpsc::channel: send, receive", USUAL, NO_TARGETS, std::sync, peerscope::sync, |sync| {
        let (sender, receiver) = sync::mpsc::channel();
        move |number| {
            let _ = sender.send(number);
            black_box(receiver.recv().ok());
        }
    }),
    operation!("mpsc::sync_channel: send, receive", USUAL, NO_TARGETS, std::sync, peerscope::sync, |sync| {
        let (sender, receiver) = sync::mpsc::sync_channel(16);
        move |number| {
            let _ = sender.send(number);
            black_box(receiver.recv().ok());
        }
    }),
    operation!("thread: spawn, join", THREADS, NO_TARGETS, std::thread, peerscope::thread, |thread| {
        |number| _ = black_box(thread::spawn(move || number).join().ok())
    }),
    operation!("parking_lot Mutex: lock, unlock", USUAL, LOCK, parking_lot, peerscope::parking_lot, |parking_lot| {
        let mutex = parking_lot::Mutex::new(0);
        move |number| *mutex.lock() += number
    }),
    operation!("parking_lot RwLock: read, unlock", USUAL, LOCK, parking_lot, peerscope::parking_lot, |parking_lot| {
        let lock = parking_lot::RwLock::new(0);
        move |number| _ = black_box(*lock.read() + number)
    }),
    operation!("parking_lot RwLock: write, unlock", USUAL, LOCK, parking_lot, peerscope::parking_lot, |parking_lot| {
        let lock = parking_lot::RwLock::new(0);
        move |number| *lock.write() += number
    }),
    operation!(
        "crossbeam unbounded: send, receive",
        USUAL,
        NO_TARGETS,
        crossbeam_channel,
        peerscope::crossbeam::channel,
        |channel| {
            let (sender, receiver) = channel::unbounded();
            move |number| {
                let _ = sender.send(number);
                black_box(receiver.recv().ok());
            }
        }
    ),
    operation!(
        "crossbeam WaitGroup: one joins, and is waited for",
        USUAL,
        NO_TARGETS,
        crossbeam_utils::sync,
        peerscope::crossbeam::sync,
        |sync| {
            |_| {
                let group = sync::WaitGroup::new();
                drop(group.clone());
                group.wait();
            }
        }
    ),
    operation!("tokio Mutex: lock, unlock", USUAL, NO_TARGETS, tokio::sync, peerscope::tokio::sync, |sync| {
        let mutex = sync::Mutex::new(0);
        move |number| *at_once(mutex.lock()) += number
    }),
    operation!("tokio mpsc: send, receive", USUAL, NO_TARGETS, tokio::sync, peerscope::tokio::sync, |sync| {
        let (sender, mut receiver) = sync::mpsc::channel(16);
        move |number| {
            let _ = at_once(sender.send(number));
            black_box(at_once(receiver.recv()));
        }
    }),
    operation!("tokio task: spawn, join", TASKS, NO_TARGETS, tokio::task, peerscope::tokio::task, |task| {
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime without drivers");
        move |number| _ = black_box(runtime.block_on(async { task::spawn(async move { number }).await.ok() }))
    }),
    operation!("sync::WaitGroup: add, done, wait", USUAL, {
        let group = peerscope::sync::WaitGroup::new();
        move |_| {
            group.add(1);
            group.done();
            group.wait();
        }
    }),
    operation!("sync::Shared: get, set", USUAL, {
        let shared = peerscope::sync::Shared::new(0);
        move |number| shared.set(shared.get() & number)
    }),
];

/// The number of operations per batch.
const USUAL: u64 = 500_000;
const TASKS: u64 = 50_000;
const THREADS: u64 = 3_000;

/// Returns the output of a future that is ready immediately.
fn at_once<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(value) => value,
        Poll::Pending => unreachable!("nobody else is there"),
    }
}
