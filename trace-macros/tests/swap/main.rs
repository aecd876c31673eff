//! Checks that the tracked types work with the crates that are commonly used with their originals, such as `serde`,
//! `tokio-stream`, `tokio-util` and `tracing`.
#![cfg(all(feature = "record", feature = "tracing", unix))]

#[allow(dead_code, unused_imports, reason = "other test programs use the rest")]
#[path = "../common/mod.rs"]
mod common;
mod layers;
mod streams;

use std::time::Duration;

use peerscope::crossbeam::channel::{Receiver, select, unbounded};
use peerscope::{parking_lot, sync};

#[test]
fn locks_serialize_as_their_values() {
    type Locks =
        (sync::Mutex<u8>, sync::RwLock<u8>, parking_lot::Mutex<u8>, parking_lot::RwLock<u8>, sync::atomic::AtomicU8);
    let locks: Locks = serde_json::from_str("[1,2,3,4,5]").expect("five numbers");
    assert_eq!(serde_json::to_string(&locks).expect("no poison"), "[1,2,3,4,5]");
    assert!(std::panic::catch_unwind(|| locks.0.lock().map(|_guard| panic!("poison")).is_ok()).is_err());
    assert!(serde_json::to_string(&locks).is_err());
}

#[test]
fn a_select_arm_can_mutate_the_owner_of_the_channel() {
    struct Node(Receiver<u8>, Vec<Option<u8>>);
    impl Node {
        fn step(&mut self, message: Option<u8>) {
            self.1.push(message);
        }
    }
    let (sender, receiver) = unbounded();
    let mut node = Node(receiver, Vec::new());
    (1..3).for_each(|message| sender.send(message).expect("it is open"));
    select! { recv(node.0) -> message => node.step(message.ok()) }
    select! { recv(node.0) -> message => node.step(message.ok()), default => node.step(None) }
    select! { recv(node.0) -> message => node.step(message.ok()), default(Duration::ZERO,) => node.step(None) }
    assert_eq!(node.1, [Some(1), Some(2), None]);
}

#[test]
fn a_guard_leads_back_to_its_lock() {
    let lock = parking_lot::RwLock::new(0);
    let found: &parking_lot::RwLock<_> = parking_lot::RwLockReadGuard::rwlock(&lock.read()).into();
    assert!(std::ptr::eq(found, &lock));
}
