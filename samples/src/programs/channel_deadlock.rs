//! Sample: a thread deadlocks by sending to itself on an unbuffered channel (MIT 6.824 lecture 5, 36:55).
//!
//! The send blocks until some thread receives, but the only receive is the sender's own next line. In the lecture, the
//! Go runtime detects that all goroutines are blocked and ends the program. In the fixed variant, another thread
//! receives.

use peerscope::sync::mpsc;
use peerscope::thread;
use std::time::Duration;

/// How long the main thread waits before it reports a hang. A working run needs less than a hundredth of it.
const PATIENCE: Duration = Duration::from_millis(500);

/// Sends and receives. `alone` enables the bug.
pub fn run(alone: bool) -> Result<(), String> {
    let (ended, end) = std::sync::mpsc::channel();
    let thread = thread::Builder::new().name("sender".into()).spawn(move || {
        let (sender, receiver) = mpsc::named_sync_channel("c", 0);
        let receive = move || receiver.recv();
        // the mistake: no other thread receives while this thread sends.
        if alone {
            let _ = sender.send(true);
            let _ = receive();
        } else {
            let other = thread::spawn(receive);
            let _ = sender.send(true);
            let _ = other.join();
        }
        let _ = ended.send(());
    });
    match end.recv_timeout(PATIENCE) {
        Ok(()) => thread.unwrap().join().map_err(|_| "the sender panicked".into()),
        Err(_) => Err("hung: the sender waits for a receiver".into()),
    }
}
