//! Sample: a closure writes a captured variable, synchronized by a wait group (MIT 6.824 lecture 5, 02:37).
//!
//! This is the lecture's first program, and it is correct. A task writes the variable and marks itself as done, and the
//! main thread waits for that before it reads. `Shared` stands in for a plain Go variable, which safe Rust would not
//! let two threads share.

use std::sync::Arc;

use peerscope::sync::{Shared, WaitGroup};
use peerscope::thread;

/// Runs the program.
pub fn run() -> Result<(), String> {
    let greeting = Arc::new(Shared::named("greeting", ""));
    let group = Arc::new(WaitGroup::named("greeted"));
    group.add(1);
    let greets = {
        let (greeting, group) = (greeting.clone(), group.clone());
        thread::spawn(move || {
            greeting.set("hello world");
            group.done();
        })
    };
    group.wait();
    let said = greeting.get();
    greets.join().map_err(|_| "the greeting panicked".to_owned())?;
    if said == "hello world" { Ok(()) } else { Err(format!("unexpected greeting {said:?}")) }
}
