//! What only the recorder itself can be asked: whether an event needs its locks.

use std::sync::mpsc;
use std::time::Duration;

use super::{Builder, started};
use crate::sync::Mutex;
use crate::{Peer, dprintf, event, thread};

/// One thread has all locks of the recorder, and another one goes on all the same.
#[test]
fn no_event_waits_for_a_lock() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    Builder::new(folder.path().join("trace.pscope")).start().expect("a trace begins");
    let recorder = started().expect("it has begun");
    let (peer, state) = (Peer::new(1), Mutex::new(0_u64));
    let do_all = move || {
        let mut term = state.lock().expect("nobody panics");
        *term += 1;
        dprintf!(peer, vote, "term {term}, ask {} peers", 3, name = "candidate");
        event!(peer, Progress { "of": 2, "next": *term });
    };
    let (tell, hear) = mpsc::channel();
    let (go_on, wait) = mpsc::channel();
    let talker = thread::spawn(move || {
        // Its places in the program, its peer and itself have spoken before.
        do_all();
        tell.send(()).expect("somebody listens");
        wait.recv().expect("it may go on");
        (0..50).for_each(|_| do_all());
        tell.send(()).expect("somebody listens");
    });
    hear.recv().expect("it has begun");
    let locks = (recorder.definitions.lock(), recorder.pool(), recorder.slots.lock(), recorder.file.lock());
    go_on.send(()).expect("it waits");
    // Only a test that fails ever meets the deadline.
    let has_done_it = hear.recv_timeout(Duration::from_secs(60));
    drop(locks);
    assert_eq!(has_done_it, Ok(()), "an event waits for one of the recorder's locks");
    talker.join().expect("it ends well");
}
