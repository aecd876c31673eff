//! Tests how the scheduler infers calls that acquire a lock, and the lock's holders.

use crate::locks::{Call, Hold, Holds, may_synchronize};
use crate::protocol::{Operation, Place};
use crate::queue::ThreadId;
use crate::stack::Site;

const LOCK: usize = 64;

fn site(operation: Operation) -> Site {
    Site { place: Place { line: 1, operation, ..Place::default() }, ..Site::default() }
}

fn acquire(holds: &mut Holds, thread: ThreadId, is_shared: bool) -> Vec<ThreadId> {
    Vec::from_iter(holds.acquire(LOCK, Hold { thread, is_shared, site: Site::default() }).iter().map(|it| it.thread))
}

#[test]
fn a_call_begins_only_at_an_untracked_lock_in_the_users_code() {
    let lock = site(Operation::Lock);
    assert_eq!(Call::begin(lock, Some(LOCK)).unwrap().awaited(), Some(LOCK));
    assert!(Call::begin(lock, None).is_none());
    let others = [Place { line: 0, ..lock.place }, Place { is_tracked: true, ..lock.place }];
    for place in others.into_iter().chain([Operation::Library, Operation::Channel].map(|it| site(it).place)) {
        assert!(Call::begin(Site { place, ..lock }, Some(LOCK)).is_none(), "{place:?}");
    }
}

#[test]
fn a_wait_on_a_condition_variable_is_not_a_wait_for_its_lock() {
    let mut call = Call::begin(site(Operation::Wait), Some(8)).unwrap();
    assert_eq!(call.lock, None);
    call.lock = Some(LOCK);
    assert_eq!(call.awaited(), None);
}

#[test]
fn a_call_ends_at_another_place_or_at_its_first_step() {
    let first = site(Operation::Lock);
    let (call, later) = (Call::begin(first, Some(LOCK)).unwrap(), Site { path: 1, ..first });
    assert!(call.includes(&later) && !call.includes(&first));
    for place in [Place { line: 2, ..first.place }, Place { column: 2, ..first.place }, site(Operation::Plain).place] {
        assert!(!call.includes(&Site { place, ..later }), "{place:?}");
    }
}

#[test]
fn only_an_attempt_can_fail() {
    for (operation, is_shared, may_fail) in [
        (Operation::Lock, false, false),
        (Operation::Read, true, false),
        (Operation::TryLock, false, true),
        (Operation::TryRead, true, true),
    ] {
        let mut call = Call::begin(site(operation), Some(LOCK)).unwrap();
        assert_eq!((call.is_shared(), call.has_failed()), (is_shared, may_fail), "{operation:?}");
        call.has_written = true;
        assert!(!call.has_failed(), "{operation:?}");
        call.has_timed_out = true;
        assert_eq!(call.has_failed(), may_fail, "{operation:?}");
    }
}

#[test]
fn a_hold_replaces_those_that_it_contradicts() {
    let mut holds = Holds::default();
    assert_eq!(acquire(&mut holds, 1, true), []);
    assert_eq!(acquire(&mut holds, 2, true), []);
    assert_eq!(acquire(&mut holds, 3, false), [1, 2]);
    assert_eq!(acquire(&mut holds, 4, false), [3]);
    assert_eq!(acquire(&mut holds, 5, true), [4]);
    assert_eq!(Vec::from_iter(holds.all().iter().map(|(lock, hold)| (*lock, hold.thread))), [(LOCK, 5)]);
}

#[test]
fn a_release_ends_the_threads_own_hold_or_else_the_oldest() {
    let mut holds = Holds::default();
    for thread in 1..=3 {
        acquire(&mut holds, thread, true);
    }
    assert_eq!(holds.release(LOCK + 8, 1), None);
    assert_eq!([2, 9, 3, 3].map(|thread| holds.release(LOCK, thread)), [Some(2), Some(1), Some(3), None]);
    assert!(holds.of(LOCK).is_empty() && holds.all().is_empty());
}

#[test]
fn any_step_may_synchronize_but_those_of_locks_drops_and_the_start_of_a_thread() {
    let plain = site(Operation::Plain);
    assert!([Operation::Plain, Operation::Channel, Operation::Library].iter().all(|it| may_synchronize(&site(*it))));
    assert!(!may_synchronize(&site(Operation::Lock)));
    for place in [Place { line: 0, ..plain.place }, Place { is_drop: true, ..plain.place }] {
        assert!(!may_synchronize(&Site { place, ..plain }), "{place:?}");
    }
}
