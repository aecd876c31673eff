//! Minimal versions of published wait group bugs, in which a task waits for a counter that never reaches zero.

use peerscope::crossbeam::channel::select;
use peerscope::sync::WaitGroup;

use super::stage::{channel, shared, start};

/// A loop starts all plugins, and the task then waits for them.
pub(super) fn moby_25384(mistake: bool) {
    let plugins = shared(WaitGroup::named("plugins"));
    plugins.add(2);
    for _plugin in 0..2 {
        start("plugin", || plugins.done());
        if mistake {
            plugins.wait(); // the mistake: also waits for plugins that have not started
        }
    }
    plugins.wait();
}

/// Shutdown waits for the workers' tasks, and then tells the workers to stop. This task ends only after that signal.
pub(super) fn cockroach_1055(mistake: bool) {
    let (stop, tasks, workers) =
        (channel::<()>("stop", 0), shared(WaitGroup::named("tasks")), shared(WaitGroup::named("workers")));
    tasks.add(1);
    workers.add(1);
    start("worker", move || {
        if !mistake {
            tasks.done(); // the fix: finish the task before waiting for `stop`
        }
        stop.receive();
        if mistake {
            tasks.done();
        }
        workers.done();
    });
    tasks.wait();
    stop.close();
    workers.wait();
}

/// All workers are told to stop. One has just checked for that, and sends to another that has already stopped.
pub(super) fn cockroach_1462(mistake: bool) {
    let (events, stop, workers) = (channel("events", 0), channel::<()>("stop", 0), shared(WaitGroup::named("workers")));
    workers.add(2);
    let reader = start("reader", || {
        select! {
            recv(events.receiver) -> _ => {}
            recv(stop.receiver) -> _ => {}
        }
        workers.done();
    });
    start("stopper", || {
        stop.close();
        workers.wait();
    });
    reader.until_asleep();
    if mistake {
        events.send("intercepted"); // the mistake: the send ignores `stop`
    } else {
        select! {
            send(events.sender(), "intercepted") -> _ => {}
            recv(stop.receiver) -> _ => {}
        }
    }
    workers.done();
}
