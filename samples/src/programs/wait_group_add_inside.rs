//! Tasks that add themselves to the wait group (lecture 43:01).
//!
//! `add` stands inside the task. When the one who started them waits, none may have come that far: there is nobody to
//! wait for, and it goes on without a single answer. In the repaired program `add` comes before the task is started.

use std::sync::{Arc, Barrier};

use peerscope::sync::{Mutex, WaitGroup};
use peerscope::thread;

const PEERS: usize = 3;

/// Asks all peers; with the `mistake`, they come too late to be waited for.
pub fn run(mistake: bool) -> Result<(), String> {
    let answers = Arc::new(Mutex::named("answers", 0));
    let group = Arc::new(WaitGroup::named("peers"));
    // Keeps the tasks at their start until nobody waits for them any more, as a busy machine might. It is no part of
    // the program, and orders nothing in the trace.
    let busy = Arc::new(Barrier::new(PEERS + 1));
    let peers: Vec<_> = (0..PEERS)
        .map(|_| {
            if !mistake {
                group.add(1);
            }
            let (answers, group, busy) = (answers.clone(), group.clone(), busy.clone());
            thread::spawn(move || {
                if mistake {
                    busy.wait();
                    group.add(1); // the mistake: it may have been waited for already
                }
                *answers.lock().expect("nobody panics") += 1;
                group.done();
            })
        })
        .collect();
    group.wait();
    let seen = *answers.lock().expect("nobody panics");
    if mistake {
        busy.wait();
    }
    for peer in peers {
        peer.join().map_err(|_| "a peer panicked")?;
    }
    if seen == PEERS { Ok(()) } else { Err(format!("{seen} of {PEERS} replies had arrived after the wait")) }
}
