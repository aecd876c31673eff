//! A test that fails for some keys of its hasher.

#![cfg(test)]

use std::hash::{BuildHasher, RandomState};

fn timeout() -> u64 {
    150 + RandomState::new().hash_one(0) % 12
}

fn is_tie() -> bool {
    timeout() == timeout()
}

#[test]
fn no_tie() {
    assert!(!is_tie(), "both peers time out at once");
}
