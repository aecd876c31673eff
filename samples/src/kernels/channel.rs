//! Minimal versions of published channel bugs: a send or receive blocks forever, as no task is at the other end.

use peerscope::crossbeam::channel::{select, select_biased};

use super::stage::{channel, start};

/// Raft sends events to the store, which replies to each with a callback. Raft receives those only after its last send.
pub(super) fn cockroach_2448(mistake: bool) {
    let (events, callbacks) = (channel("events", if mistake { 0 } else { 2 }), channel("callbacks", 0)); // the mistake: no queue
    start("store", || (0..2).for_each(|_| callbacks.send(events.receive())));
    (0..2).for_each(|event| events.send(event));
    callbacks.take(2);
}

/// A compactor is woken through a channel of capacity 1, which is already full when the compactor starts.
pub(super) fn cockroach_24808(mistake: bool) {
    let suggestions = channel("suggestions", 1);
    suggestions.send("left from before");
    let start_compactor = || start("compactor", || while suggestions.receive().is_some() {});
    if !mistake {
        start_compactor(); // the fix: start the compactor before the next send
    }
    suggestions.send("at the start");
    if mistake {
        start_compactor();
    }
    suggestions.close();
}

/// A queue processes a replica until the store quiesces, but the store is never told to quiesce.
pub(super) fn cockroach_25456(mistake: bool) {
    let quiesce = channel::<()>("quiesce", 0);
    let stop = || quiesce.close();
    if !mistake {
        stop(); // the fix: stop before waiting, not only at the end of the test
    }
    quiesce.receive();
    stop();
}

/// Rows go out through a buffer. The outbox ends with an error, and leaves the buffer full.
pub(super) fn cockroach_35073(mistake: bool) {
    let rows = channel("rows", 2);
    (0..2).for_each(|row| rows.send(row));
    start("pusher", || rows.send(2));
    start("outbox", move || {
        if !mistake {
            rows.receiver.try_iter().take(2).for_each(drop); // the fix: drain the buffer before ending
        }
    });
    rows.send(3);
}

/// A canceled flow notifies each of its streams, including one whose buffer is full and has no reader.
pub(super) fn cockroach_35931(mistake: bool) {
    let streams = [channel("left", 1), channel("right", 1)];
    streams[0].send("row");
    for stream in streams {
        if mistake {
            stream.send("cancelled"); // the mistake: blocks if the buffer is full and has no reader
        } else {
            let _ = stream.sender().try_send("cancelled");
        }
    }
}

/// A producer sends spans until all are done, but the consumer stops receiving when it is canceled.
pub(super) fn cockroach_18101(mistake: bool) {
    let (ready, cancelled) = (channel("ready for import", 1), channel::<()>("cancelled", 0));
    start("scatter", move || {
        for span in 0..4 {
            if mistake {
                ready.send(span); // the mistake: ignores the cancellation
            } else {
                select! {
                    send(ready.sender(), span) -> _ => {}
                    recv(cancelled.receiver) -> _ => return,
                }
            }
        }
    });
    ready.receive();
    cancelled.close();
}

/// A node is asked for its status after it has stopped.
pub(super) fn etcd_6857(mistake: bool) {
    let (status, stop, done) = (channel("status", 0), channel::<()>("stop", 0), channel::<()>("done", 0));
    start("node", || {
        select! {
            recv(status.receiver) -> _ => {}
            recv(stop.receiver) -> _ => {}
        }
        done.close();
    });
    stop.close();
    done.receive();
    if mistake {
        status.send("how are you?"); // the mistake: does not check whether the node has stopped
    } else {
        select! {
            send(status.sender(), "how are you?") -> _ => {}
            recv(done.receiver) -> _ => {}
        }
    }
}

/// A stream is closed while a task is reading from it.
pub(super) fn grpc_1275(mistake: bool) {
    let received = channel::<u8>("received data", 0);
    start("reader", || received.take(1));
    if !mistake {
        received.close(); // the fix: notify the reader when the stream closes
    }
}

/// A connection waits until the balancer's addresses have been read once. The balancer is closed before it has any.
pub(super) fn grpc_1424(mistake: bool) {
    let (addresses, looked) = (channel::<u32>("addresses", 0), channel::<()>("looked", 0));
    start("dial", move || {
        start("watch balancer", move || {
            while addresses.receive().is_some() {}
            if !mistake {
                looked.close(); // the fix: notify the dialer before ending
            }
        });
        looked.receive();
    });
    addresses.close();
}

/// A benchmark makes calls until it is told to stop, and then does not wait for the last call.
pub(super) fn grpc_660(mistake: bool) {
    let (stop, done) = (channel::<()>("stop", 0), channel("done", if mistake { 0 } else { 1 })); // the mistake: no room
    start("stopper", || stop.close());
    loop {
        start("call", || done.send("ok"));
        select_biased! {
            recv(stop.receiver) -> _ => return,
            recv(done.receiver) -> _ => {}
        }
    }
}

/// A proxy reports its exit to the agent that supervises it, but the agent has already been stopped.
pub(super) fn istio_17860(mistake: bool) {
    let (exits, cancelled) = (channel("exits", 0), channel::<()>("cancelled", 0));
    start("agent", || {
        select! {
            recv(exits.receiver) -> _ => {}
            recv(cancelled.receiver) -> _ => {}
        }
    });
    cancelled.close();
    start("proxy", move || {
        if mistake {
            return exits.send("exit 0"); // the mistake: the agent may be gone
        }
        select! {
            send(exits.sender(), "exit 0") -> _ => {}
            recv(cancelled.receiver) -> _ => {}
        }
    });
}

/// A request has a timeout. After it expires, no task receives the request's result.
pub(super) fn kubernetes_5316(mistake: bool) {
    let room = if mistake { 0 } else { 1 }; // the mistake: the channels are unbuffered
    let (answered, failed, time_is_up) =
        (channel("answered", room), channel("failed", room), channel::<()>("time is up", 0));
    time_is_up.close();
    select! {
        recv(answered.receiver) -> _ => {}
        recv(failed.receiver) -> _ => {}
        recv(time_is_up.receiver) -> _ => {}
    }
    start("request", || if time_is_up.receive().is_none() { failed.send("late") } else { answered.send("in time") });
}

/// A watcher first sends the events from before its start. Its user stops it without receiving them.
pub(super) fn kubernetes_38669(mistake: bool) {
    let (input, results) = (channel::<u32>("input", 0), channel("results", 0));
    start("watcher", move || {
        for event in [1, 2] {
            if mistake {
                results.send(event); // the mistake: ignores the request to stop
            } else {
                select! {
                    send(results.sender(), event) -> _ => {}
                    recv(input.receiver) -> _ => return,
                }
            }
        }
    });
    input.close();
}

/// A function waits for a condition with a poller of its own, which runs until a channel is closed.
pub(super) fn kubernetes_70277(mistake: bool) {
    let done = channel::<()>("done", 0);
    let wait_for = |holds: bool| {
        start("poller", || done.take(1));
        if holds && !mistake {
            done.close(); // the fix: stop the poller before returning
        }
    };
    wait_for(true);
    done.receive();
}

/// A test receives the progress of a transfer, and stops receiving when one of its assertions fails.
pub(super) fn moby_21233(mistake: bool) {
    let (progress, ended) = (channel("progress", 0), channel::<()>("ended", 0));
    start("test's reader", move || {
        let wanted = if mistake { 1 } else { usize::MAX }; // the mistake: stops receiving early
        progress.receiver.iter().take(wanted).for_each(drop);
    });
    start("transfer", || {
        (0..3).for_each(|step| progress.send(step));
        ended.close();
    });
    ended.receive();
    progress.close();
}

/// A function returns a channel for its error, but sends the error before it returns.
pub(super) fn moby_33293(mistake: bool) {
    let wait = || {
        let errors = channel("errors", if mistake { 0 } else { 1 }); // the mistake: unbuffered, with no receiver yet
        errors.send("no such container");
        errors
    };
    wait().receive();
}

/// A function runs work in the background and returns a channel for the result, which some callers never read.
pub(super) fn moby_4395(mistake: bool) {
    let in_background = |work: fn() -> u32| {
        let result = channel("result", if mistake { 0 } else { 1 }); // the mistake: the channel is unbuffered
        start("work", move || result.send(work()));
        result
    };
    in_background(|| 6 * 7);
}

/// A message handler closes the connection, and closing waits until all handlers have returned.
pub(super) fn syncthing_5795(mistake: bool) {
    let (inbox, returned) = (channel("inbox", 0), channel::<()>("returned", 0));
    start("dispatcher", move || {
        let close = || returned.take(1);
        inbox.receive();
        if mistake {
            close(); // the mistake: waits for itself
        } else {
            start("close", close);
        }
        returned.close();
    });
    inbox.send("bad configuration");
    returned.receive();
}
