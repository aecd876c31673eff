//! Correct threaded workloads that run forever. A test kills them at a random moment, and expects no error findings.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};

use peerscope::sync::{Barrier, Condvar, Mutex, RwLock, mpsc};
use peerscope::thread;

use super::{Shape, Workload};

pub(super) const WORKLOADS: &[Workload] = &[
    ("pool", |shape| pool(shape, |submit| repeat(shape, || submit.send(()).unwrap()))),
    ("stdin server", |shape| pool(shape, |submit| std::io::stdin().lines().for_each(|_| submit.send(()).unwrap()))),
    ("untracked producer", |shape| {
        pool(shape, |submit| drop(std::thread::spawn(move || repeat(shape, || submit.send(()).unwrap()))))
    }),
    ("seeded pool", seeded_pool),
    ("loopback server", server),
    ("pipeline", pipeline),
    ("bounded buffer", bounded_buffer),
    ("barrier", barrier),
    ("readers and writer", readers),
    ("bank", bank),
    ("request and reply", request_reply),
    ("fork and join", fork_join),
    ("late shutdown", late_shutdown),
    ("park", park),
];

pub(super) fn repeat(shape: Shape, mut step: impl FnMut()) {
    loop {
        shape.pause();
        step();
    }
}

/// Runs `worker` on each of the shape's threads and `main` on this one, and joins them.
fn with_workers(shape: Shape, worker: impl Fn(usize) + Sync, main: impl FnOnce()) {
    let worker = &worker;
    thread::scope(|scope| {
        for number in 0..shape.workers {
            scope.spawn(move || worker(number));
        }
        main();
    });
}

fn pool(shape: Shape, feed: impl FnOnce(mpsc::Sender<()>)) {
    let (submit, jobs) = mpsc::channel();
    let jobs = Mutex::new(jobs);
    with_workers(shape, |_| while jobs.lock().unwrap().recv().is_ok() {}, || feed(submit));
}

/// The main thread submits the first job, hands the sender to a producer, and joins the workers.
fn seeded_pool(shape: Shape) {
    pool(shape, |submit| {
        submit.send(()).unwrap();
        let produce = move || repeat(shape, || submit.send(()).unwrap());
        if shape.capacity == 0 { drop(std::thread::spawn(produce)) } else { drop(thread::spawn(produce)) }
    });
}

/// A listener on a free loopback port. Most have a client that sends one byte after each pause.
pub(super) fn listener(shape: Shape) -> TcpListener {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    if shape.capacity > 0 {
        std::thread::spawn(move || {
            let mut stream = TcpStream::connect(address).unwrap();
            repeat(shape, || stream.write_all(b"x").unwrap());
        });
    }
    listener
}

fn server(shape: Shape) {
    pool(shape, |submit| {
        for stream in listener(shape).incoming() {
            let (mut stream, submit) = (stream.unwrap(), submit.clone());
            thread::spawn(move || while stream.read_exact(&mut [0]).is_ok() && submit.send(()).is_ok() {});
        }
    });
}

fn pipeline(shape: Shape) {
    let (source, mut input) = mpsc::sync_channel(shape.capacity);
    thread::spawn(move || while source.send(()).is_ok() {});
    for stage in 0..shape.workers {
        let (output, next) = mpsc::sync_channel(shape.capacity);
        thread::spawn(move || {
            for item in input {
                if stage == shape.workers / 2 {
                    shape.pause();
                }
                output.send(item).unwrap();
            }
        });
        input = next;
    }
    while input.recv().is_ok() {}
}

fn bounded_buffer(shape: Shape) {
    let (items, not_empty, not_full) = (Mutex::new(0), Condvar::new(), Condvar::new());
    let consume = || {
        *not_empty.wait_while(items.lock().unwrap(), |items| *items == 0).unwrap() -= 1;
        not_full.notify_one();
    };
    let produce = || loop {
        *not_full.wait_while(items.lock().unwrap(), |items| *items > shape.capacity).unwrap() += 1;
        not_empty.notify_one();
    };
    with_workers(shape, |_| repeat(shape, consume), produce);
}

fn barrier(shape: Shape) {
    let round = Barrier::new(shape.workers + 1);
    let work = |number| loop {
        if number == 0 {
            shape.pause();
        }
        round.wait();
    };
    with_workers(shape, work, || work(1));
}

fn readers(shape: Shape) {
    let table = RwLock::new(0);
    let read = |_| loop {
        let _table = table.read().unwrap();
        shape.pause();
    };
    with_workers(shape, read, || repeat(Shape { pause: shape.pause / 2, ..shape }, || *table.write().unwrap() += 1));
}

fn bank(shape: Shape) {
    let accounts = [0; 4].map(Mutex::new);
    let transfer = |number: usize| {
        for from in (0..3).cycle().skip(number) {
            let _both = (accounts[from].lock().unwrap(), accounts[from + 1].lock().unwrap());
            shape.pause();
        }
    };
    with_workers(shape, transfer, || ());
}

fn request_reply(shape: Shape) {
    let (server, requests) = mpsc::sync_channel::<mpsc::Sender<()>>(shape.capacity);
    thread::spawn(move || repeat(shape, || requests.recv().unwrap().send(()).unwrap()));
    let client = |_| loop {
        let (reply, response) = mpsc::channel();
        server.send(reply).unwrap();
        response.recv().unwrap();
    };
    with_workers(shape, client, || ());
}

fn fork_join(shape: Shape) {
    loop {
        let (result, results) = mpsc::channel();
        for result in vec![result; shape.workers] {
            thread::spawn(move || {
                shape.pause();
                result.send(()).unwrap();
            });
        }
        assert_eq!(results.iter().count(), shape.workers);
    }
}

/// A ticker touches the condition variable for the first time after many ticks.
fn late_shutdown(shape: Shape) {
    loop {
        let (done, changed) = (Mutex::new(0), Condvar::new());
        let tick = |_| {
            (0..100).for_each(|_| shape.pause());
            *done.lock().unwrap() += 1;
            changed.notify_all();
        };
        with_workers(shape, tick, || drop(changed.wait_while(done.lock().unwrap(), |done| *done < shape.workers)));
    }
}

fn park(shape: Shape) {
    let sleeper = thread::spawn(|| {
        loop {
            thread::park();
        }
    });
    repeat(shape, || sleeper.thread().unpark());
}
