//! Minimal versions of published cancellation bugs: a task is never told to stop, or stops and leaves another waiting.

use std::mem;

use peerscope::crossbeam::channel::{select, select_biased};

use super::stage::{Channel, channel, start};

/// Commands are awaited one by one. After cancellation, another task drains their replies, but the sender has also seen
/// the cancellation and sends none.
pub(super) fn cockroach_10790(mistake: bool) {
    let (answers, cancelled) =
        ([channel("first answer", 0), channel("second answer", 0)], channel::<()>("cancelled", 0));
    cancelled.close();
    start("drain", move || answers.iter().for_each(|answer| answer.take(1)));
    for answer in answers {
        if mistake {
            select_biased! {
                recv(cancelled.receiver) -> _ => return, // the mistake: skips a reply that is awaited
                send(answer.sender(), "ok") -> _ => {}
            }
        } else {
            answer.send("ok");
        }
    }
}

/// Each transaction has a task that waits for its end. This one neither commits nor rolls back.
pub(super) fn cockroach_13197(mistake: bool) {
    let over = channel::<()>("transaction is over", 0);
    let begin = || start("await end", || over.take(1));
    let roll_back = || over.close();
    begin();
    if !mistake {
        roll_back(); // the fix: end the transaction
    }
}

/// The rows of a query have a task that waits until they are closed.
pub(super) fn cockroach_13755(mistake: bool) {
    struct Rows(&'static Channel<()>);
    impl Drop for Rows {
        fn drop(&mut self) {
            self.0.close();
        }
    }
    let rows = Rows(channel("rows are closed", 0));
    let closed = rows.0;
    start("await close", || closed.take(1));
    if mistake {
        mem::forget(rows); // the mistake: the rows are never closed
    }
}

/// The dialer gives up, but the half-open connection keeps retrying.
pub(super) fn grpc_862(mistake: bool) {
    let (closed, retry) = (channel::<()>("closed", 0), channel::<()>("retry", 0));
    start("connect", || {
        select! {
            recv(closed.receiver) -> _ => {}
            recv(retry.receiver) -> _ => {}
        }
    });
    if !mistake {
        closed.close(); // the fix: close the connection before returning the error
    }
}

/// A loop resets a timer. It must drain the channel of a timer that has fired, but only if that was not done already.
pub(super) fn istio_18454(mistake: bool) {
    let (reset, fired) = (channel("reset", 1), channel::<()>("fired", 1));
    start("timer's loop", move || {
        while reset.receive().is_some() {
            if mistake {
                fired.receive(); // the mistake: blocks on a channel that is already drained
            } else {
                let _ = fired.receiver.try_recv();
            }
        }
    });
    (0..3).for_each(|change| reset.send(change));
    reset.close();
}

/// A failed watch sends its error as a result. The task that stops the watch causes that error, and receives no result.
pub(super) fn kubernetes_25331(mistake: bool) {
    let (errors, results, cancelled) = (channel("errors", 0), channel("results", 0), channel::<()>("cancelled", 0));
    start("watch", move || {
        let error = errors.receive();
        cancelled.close();
        if mistake {
            return results.send(error); // the mistake: sends even after the cancellation
        }
        select_biased! {
            recv(cancelled.receiver) -> _ => {}
            send(results.sender(), error) -> _ => {}
        }
    });
    errors.send("stop");
}

/// A health check is stopped while its probe runs.
pub(super) fn moby_33781(mistake: bool) {
    let (stop, results) = (channel::<()>("stop", 0), channel("results", 0));
    start("probe", || results.send("healthy"));
    stop.close();
    select_biased! {
        recv(stop.receiver) -> _ => if !mistake {
            results.receive(); // the fix: receive the result, so that the probe can end
        },
        recv(results.receiver) -> _ => {}
    }
}
