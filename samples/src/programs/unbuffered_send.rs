//! Sample: a correct program in which a send on an unbuffered channel blocks (MIT 6.824 lecture 5, 35:06).
//!
//! The main thread sends, and the other thread sleeps before it receives. The channel is a rendezvous, not a queue, so
//! the sender blocks until then. In the viewer, its wait is as long as the receiver's sleep.

use peerscope::sync::mpsc;
use peerscope::thread;
use std::time::Duration;

/// How long the receiver is busy before it receives. (1 s in the lecture.)
const ELSEWHERE: Duration = Duration::from_millis(100);

/// Hands a value over.
pub fn run() -> Result<(), String> {
    let (sender, receiver) = mpsc::named_sync_channel("c", 0);
    let other = thread::spawn(move || {
        thread::sleep(ELSEWHERE);
        receiver.recv()
    });
    sender.send(true).map_err(|error| error.to_string())?;
    match other.join() {
        Ok(Ok(true)) => Ok(()),
        other => Err(format!("received {other:?}")),
    }
}
