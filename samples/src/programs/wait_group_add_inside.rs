//! Sample: tasks add themselves to a wait group, which is too late (MIT 6.824 lecture 5, 43:01).
//!
//! Each task calls `add` itself. The parent may call `wait` before any task has done so, and then continues without a
//! single reply. The fixed variant calls `add` before it spawns each task.

use std::sync::{Arc, Barrier};

use peerscope::sync::{Mutex, WaitGroup};
use peerscope::thread;

const PEERS: usize = 3;

/// Asks all peers. With `mistake`, each task adds itself to the wait group too late.
pub fn run(mistake: bool) -> Result<(), String> {
    let answers = Arc::new(Mutex::named("answers", 0));
    let group = Arc::new(WaitGroup::named("peers"));
    // Delays the tasks' start until `wait` has returned, as a busy machine might. It is untracked, so it orders nothing
    // in the trace.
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
                    group.add(1); // the mistake: `wait` may already have returned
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
