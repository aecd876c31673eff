//! A closure that changes a variable of its surroundings, and a wait group (lecture 02:37).
//!
//! The first program of the lecture, and a correct one: the task writes the variable and says that it is done; whoever
//! waits for that reads what was written. `Shared` stands for the plain variable, which safe Rust would not let two
//! threads have.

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
