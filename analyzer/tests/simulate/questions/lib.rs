//! The program that `questions.rs` asks. A comment with a number has the count of its line, and one with a word names it.

#![forbid(unsafe_code)]
#![deny(warnings)]

pub mod constant;

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, mpsc};
use std::thread;

#[derive(Debug)]
pub struct Entry {
    pub key: String,
    pub value: u32,
}

pub struct Opaque;

/// Its `Debug` waits for the lock.
pub struct Careless(Mutex<u32>);

impl std::fmt::Debug for Careless {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Careless({})", self.0.lock().unwrap())
    }
}

#[derive(Default)]
pub struct Store {
    data: HashMap<String, u32>,
    log: Vec<Entry>,
}

pub const fn limit() -> u32 {
    2 // none
}

impl Store {
    pub fn apply(&mut self, entry: Entry, opaque: &Opaque) -> u32 { // 3
        let _ = opaque; // 3
        if entry.value > limit() { // 3 condition
            return 0; // 1
        } else if let Some(old) = self.data.get_mut(&entry.key) { // 2 second
            *old += entry.value; // 1
        } else { // none
            self.data.insert(entry.key.clone(), entry.value); // 1
        }
        #[cfg(windows)]
        self.log.clear(); // 0
        self.log.push(entry); // 2 push
        match self.log.len() { // 2
            0 => unreachable!(), // 0
            1 => 10, // 1
            length if length > 7 => 0, // 0 guard
            length => { // 1 arm
                length as u32 // 1
            }
        }
    }
}

/// The guard of a condition must be dropped before its body, and that of a `while let` after it.
pub fn drain(queue: &RefCell<Vec<u32>>) {
    while queue.borrow().len() > 2 { // 3 loop
        queue.borrow_mut().pop(); // 2
    }
    'all: while let Some(last) = queue.borrow_mut().pop() { // 2
        assert!(queue.try_borrow().is_err()); // 2
        for round in 0..3 { // 2 rounds
            let Some(_) = last.checked_sub(round + 2) else { // 2 otherwise
                if last == 1 { // 2
                    break 'all; // 1
                }
                break; // 1
            };
        }
    }
}

macro_rules! select {
    ($name:ident => $body:ident) => {
        $body
    };
}

/// This `select!` takes no block, so the function does not compile with edits.
pub fn unusual(value: u32) -> u32 {
    select! {
        only => value // none
    }
}

pub fn inferred() -> usize {
    let mut late = Vec::new();
    late.push(Opaque); // late
    late.len()
}

pub enum Role {
    Follower,
    Leader { next: Vec<Opaque> },
}

pub struct Pair<'a, T: Copy = u8>(pub &'a T, pub Opaque)
where
    T: Eq;

/// Its `Debug` is where Peerscope does not look for one.
pub struct Shy;

macro_rules! show {
    ($name:ty) => {
        impl std::fmt::Debug for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("shy")
            }
        }
    };
}

show!(Shy);

pub struct Node {
    pub roles: [Role; 2],
    pub shy: Shy,
    pub callback: Box<dyn Fn()>,
}

#[allow(redundant_semicolons)]
pub fn shapes() {
    let roles = [Role::Follower, Role::Leader { next: vec![Opaque] }];; // 1
    let node = Mutex::new(Node { roles, shy: Shy, callback: Box::new(|| ()) });
    std::hint::black_box(&node); // 1 shapes
    let long = "é".repeat(150);
    drop(long); // 1 long
}

pub fn work() -> String {
    let store = Arc::new(Mutex::new(Store::default()));
    let (send, receive) = mpsc::channel();
    let worker = thread::Builder::new().name("worker".into()).spawn({
        let store = store.clone();
        move || {
            for entry in receive {
                let mut guard = store.lock().unwrap();
                guard.apply(entry, &Opaque); // 3 locked
            }
        }
    });
    for value in [1, 2, 3] {
        send.send(Entry { key: "k".into(), value }).unwrap();
        thread::sleep(std::time::Duration::from_millis(10));
    }
    drop(send);
    worker.unwrap().join().unwrap();
    drain(&RefCell::new(vec![1, 0, 5, 6]));
    let careless = Careless(Mutex::new(unusual(7) + inferred() as u32));
    for is_held in [false, true] {
        let _guard = is_held.then(|| careless.0.lock());
        std::hint::black_box(&careless); // careless
    }
    shapes();
    // Its order shows whether anything has drawn hash keys.
    format!("{:?}", (0..20).map(|key| (key, ())).collect::<HashMap<_, _>>().keys())
}
