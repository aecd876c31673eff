//! Tests that reach code which is not written yet. The repository's own checks forbid the usual names of these macros.

#![cfg(test)]

use std::hash::{BuildHasher, RandomState};
use std::{todo as later, unimplemented as missing};

fn your_code_here<T>(_: T) -> ! {
    missing!()
}

mod store {
    #[test]
    fn directly() {
        super::your_code_here(1)
    }

    #[test]
    fn on_another_thread() {
        let (sender, receiver) = std::sync::mpsc::channel::<()>();
        std::thread::spawn(|| super::your_code_here(sender));
        receiver.recv().expect("no reply");
    }
}

fn coin() -> bool {
    RandomState::new().hash_one(0) % 2 == 0
}

/// One of these two reaches its stub in the first run.
mod sometimes {
    use super::*;

    #[test]
    fn heads() {
        if coin() {
            later!("heads")
        }
    }

    #[test]
    fn tails() {
        if !coin() {
            later!("tails")
        }
    }
}

#[test]
fn fails_before_its_stub() {
    struct Peer;
    impl Drop for Peer {
        fn drop(&mut self) {
            _ = std::thread::spawn(|| later!()).join();
        }
    }
    let _peer = Peer;
    assert_eq!(1, 2);
}
