//! Minimal versions of published bugs that misuse a closed channel, a wait group's counter, or a test that has ended.

use peerscope::crossbeam::channel::named_bounded;
use peerscope::sync::{Mutex, Shared, WaitGroup};

use super::stage::{shared, start};

/// A node creates its channels when its thread starts. The server that stops it may read them before that.
pub(super) fn etcd_3077(mistake: bool) {
    let stopped = shared(Shared::named("stopped", None));
    if !mistake {
        stopped.set(Some("a channel"));
    }
    start("node", move || {
        if mistake {
            stopped.set(Some("a channel")); // the mistake: races with the creator's read
        }
    });
    stopped.get();
}

/// Stopping a source closes its channel and clears the field, which the source still reads.
pub(super) fn istio_8967(mistake: bool) {
    let done = shared(Shared::named("done", Some("a channel")));
    start("source", || {
        done.get();
    });
    if mistake {
        done.set(None); // the mistake: clears the field while the source reads it
    }
}

/// Writing the status closes a stream, but the handler keeps writing. In Go, a send on a closed channel panics. In
/// Rust, it panics if the result is unwrapped.
pub(super) fn grpc_1687(mistake: bool) {
    let (writes, stream) = named_bounded("writes", 1);
    start("handler", move || {
        let _ = writes.send("status");
        drop(stream);
        let late = writes.send("data");
        if mistake {
            late.unwrap(); // the mistake: assumes that the stream is still open
        }
    });
}

/// A worker pool is shut down while another task still submits work to it.
pub(super) fn serving_3068(mistake: bool) {
    let (work, workers) = named_bounded("work", 5);
    let caller = move || {
        for job in 0..5 {
            let given = work.send(job);
            if mistake {
                given.unwrap(); // the mistake: assumes that the pool is still open
            }
        }
    };
    drop(workers);
    start("caller", caller);
}

/// A service's watcher closes its update channel when it ends, which may be at once. Its manager still sends an update.
pub(super) fn serving_5865(mistake: bool) {
    let (news, watched) = named_bounded("destinations", 0);
    start("manager", move || {
        start("watcher", move || drop(watched));
        let told = news.send("an update");
        if mistake {
            told.unwrap(); // the mistake: assumes that the watcher still runs
        }
    });
}

/// A closed connection no longer has a balancer, but a resolver still sends it an update.
pub(super) fn grpc_2371(mistake: bool) {
    let balancer = shared(Mutex::named("connection", Some("balancer")));
    *balancer.lock().unwrap() = None;
    start("resolver", move || {
        let found = *balancer.lock().unwrap();
        if mistake {
            found.unwrap(); // the mistake: assumes that there is a balancer
        }
    });
}

/// A stopping server waits for its workers, but a new worker adds itself to the wait group only once it runs.
pub(super) fn cockroach_4407(mistake: bool) {
    let workers = shared(WaitGroup::named("workers"));
    if !mistake {
        workers.add(1);
    }
    start("gossip", move || {
        if mistake {
            workers.add(1); // the mistake: `wait` may already have returned
        }
        workers.done();
    });
    workers.wait();
}

/// A test waits for three deletions, but four are reported.
pub(super) fn kubernetes_13058(mistake: bool) {
    let deletions = shared(WaitGroup::named("deletions"));
    deletions.add(3);
    start("controller", move || (0..3 + u32::from(mistake)).for_each(|_| deletions.done())); // the mistake: one too many
}

/// A command times out and its output so far is read, while the task that copies the output is still writing.
pub(super) fn moby_18412(mistake: bool) {
    let (output, copied) = (shared(Shared::named("output", "")), shared(WaitGroup::named("output is copied")));
    copied.add(1);
    start("copy", || {
        output.set("a file");
        copied.done();
    });
    if !mistake {
        copied.wait(); // the fix: wait for the copy too, not only for the command
    }
    output.get();
}

/// A thread logs through a test that has already ended.
pub(super) fn serving_4908(mistake: bool) {
    let (is_over, watcher) = (shared(Shared::named("test is over", false)), shared(WaitGroup::named("watcher")));
    watcher.add(1);
    start("watcher", || {
        is_over.get();
        watcher.done();
    });
    if !mistake {
        watcher.wait(); // the fix: wait for the watcher before the test ends
    }
    is_over.set(true);
}

/// The same, but the test guards that flag with a lock and detects the late call.
pub(super) fn serving_6171(mistake: bool) {
    let is_over = shared(Mutex::named("test", false));
    let end = || *is_over.lock().unwrap() = true;
    if mistake {
        end(); // the mistake: does not wait for the watcher
    }
    start("watcher", || {
        let is_over = *is_over.lock().unwrap();
        assert!(!is_over, "a log after the test has completed");
    });
    end();
}
