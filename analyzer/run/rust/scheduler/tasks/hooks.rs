//! The functions that the edited tokio calls. `tools/tokio/hooks.rs` declares them. Outside a simulation they do nothing.

use super::{Flavor, spawned};
use crate::arch::frame_pointer;
use crate::baton::Baton;
use crate::kernel::load;
use crate::protocol::Polled;

fn with<T: Default>(action: impl FnOnce(&mut Baton) -> T) -> T {
    Baton::take()
        .filter(|baton| !baton.tasks.is_off && !baton.is_killed(baton.running))
        .map(|mut baton| action(&mut baton))
        .unwrap_or_default()
}

#[inline(always)]
fn frame_of_caller() -> usize {
    // SAFETY: a frame begins with the address of the one around it.
    unsafe { load(frame_pointer()) }.unwrap_or(0)
}

#[no_mangle]
extern "C" fn peerscope_task_spawn(id: u64, flavor: Flavor) {
    with(|baton| baton.spawn_task(spawned(id), flavor));
}

/// Returns whether the task is held back. Otherwise the caller polls it, and then calls [`peerscope_task_leave`].
#[no_mangle]
extern "C" fn peerscope_task_enter(id: u64, flavor: Flavor, first: usize, second: usize) -> bool {
    let boundary = frame_of_caller();
    with(|baton| {
        let id = baton.task_id(id);
        !baton.begin_poll(id, flavor, [first, second], boundary)
    })
}

/// The caller drops the future, and then calls [`peerscope_task_leave`].
#[no_mangle]
extern "C" fn peerscope_task_cancel(id: u64) {
    let boundary = frame_of_caller();
    with(|baton| baton.enter_task(spawned(id), boundary));
}

#[no_mangle]
extern "C" fn peerscope_task_leave(outcome: u8) {
    with(|baton| baton.end_poll(Polled::from_number(outcome.into())?));
}

/// Whether the caller must pass the task's waker to [`peerscope_task_park`].
#[no_mangle]
extern "C" fn peerscope_task_needs_waker(id: u64) -> bool {
    with(|baton| {
        let id = baton.task_id(id);
        baton.me().polls.is_parking = baton.needs_waker(id);
        baton.me().polls.is_parking
    })
}

/// Returns whether the caller must start a thread that calls [`peerscope_task_next_waker`].
#[no_mangle]
extern "C" fn peerscope_task_park(id: u64, waker: usize) -> bool {
    with(|baton| {
        let id = baton.task_id(id);
        baton.me().polls.is_parking = false;
        baton.park_task(id, waker)
    })
}

#[no_mangle]
extern "C" fn peerscope_task_next_waker() -> usize {
    with(Baton::next_waker)
}

#[no_mangle]
extern "C" fn peerscope_task_yields(first: usize, second: usize) -> bool {
    with(|baton| baton.holds_at_operation([first, second]))
}

#[no_mangle]
extern "C" fn peerscope_task_wake(data: usize) {
    with(|baton| baton.wake_task(data));
}

#[no_mangle]
extern "C" fn peerscope_task_defer(first: usize, second: usize) {
    with(|baton| baton.defer_task([first, second]));
}

#[no_mangle]
extern "C" fn peerscope_task_join(id: u64) {
    with(|baton| baton.join_task(spawned(id)));
}

#[no_mangle]
extern "C" fn peerscope_task_fires_timers(is_firing: bool) {
    with(|baton| baton.me().polls.fires_timers = is_firing);
}

#[no_mangle]
extern "C" fn peerscope_task_pause_clock() {
    with(|baton| baton.note_paused_clock());
}

#[no_mangle]
extern "C" fn peerscope_task_acquire(semaphore: usize, is_acquired: bool) {
    with(|baton| baton.acquire_async(semaphore, is_acquired));
}

#[no_mangle]
extern "C" fn peerscope_task_release(semaphore: usize) {
    with(|baton| baton.release_async(semaphore));
}

#[no_mangle]
extern "C" fn peerscope_task_spawn_job(id: u64) {
    with(|baton| baton.spawn_job(id));
}

#[no_mangle]
extern "C" fn peerscope_task_begin_job(id: u64) {
    with(|baton| baton.begin_job(id));
}

#[no_mangle]
extern "C" fn peerscope_task_start_timer(length: u64) -> u64 {
    with(|baton| baton.record_timer(length))
}
