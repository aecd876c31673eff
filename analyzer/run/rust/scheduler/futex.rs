//! Simulates the `futex` system call. The locks, channels and condition variables of Rust and of the C library all
//! block through it, so they need no simulation of their own.

use alloc::vec::Vec;
use core::sync::atomic::{AtomicU32, Ordering::SeqCst};

use crate::baton::Baton;
use crate::clock::{MONOTONIC, REALTIME};
use crate::kernel::{self, Arguments, EAGAIN, ETIMEDOUT, FUTEX, FUTEX_PRIVATE, FUTEX_WAIT, FUTEX_WAKE, load};
use crate::protocol::{Awaited, Kind, Operation, Refusal};

const COMPARE_AND_REQUEUE: usize = 4;
const WAIT_BITSET: usize = 9;
const WAKE_BITSET: usize = 10;
const ON_WALL_CLOCK: usize = 256;

impl Baton {
    /// # Safety
    /// The arguments must be valid for the call.
    pub(crate) unsafe fn futex(&mut self, [address, operation, value, timeout, _, bits]: Arguments) -> isize {
        let (operation, value) = (operation as u32 as usize, value as u32);
        let command = operation & !(FUTEX_PRIVATE | ON_WALL_CLOCK);
        let site = self.locate(None);
        if site.place.operation == Operation::Wait {
            self.find_released_mutex();
        }
        self.point_at(site);
        match command {
            WAIT_BITSET | WAKE_BITSET if bits as u32 != u32::MAX => self.refuse(Refusal::Call, FUTEX),
            FUTEX_WAIT | WAIT_BITSET => {
                // SAFETY: the caller's promise.
                let (word, timeout) = unsafe { (&*(address as *const AtomicU32), load(timeout)) };
                let clock = if operation & ON_WALL_CLOCK != 0 { REALTIME } else { MONOTONIC };
                let deadline = self.deadline(timeout, (command == WAIT_BITSET).then_some(clock));
                match word.load(SeqCst) == value {
                    true if self.block(Awaited::Futex, address, deadline) => ETIMEDOUT,
                    true => 0,
                    false => EAGAIN,
                }
            }
            FUTEX_WAKE | WAKE_BITSET => {
                let waiting = self.futexes.range((address, 0, 0)..(address + 1, 0, 0));
                let woken = Vec::from_iter(waiting.take(value as usize).map(|(.., thread)| *thread));
                if site.place.operation == Operation::Notify {
                    let (running, values) = (self.running, [address as u64, woken.len() as u64, value.into()]);
                    self.detail(running, site.origin, Kind::Notify, values);
                }
                for thread in &woken {
                    self.note_wake(*thread);
                    self.wake(*thread);
                }
                woken.len() as isize
            }
            _ => self.refuse(Refusal::Call, FUTEX),
        }
    }

    /// The standard library's `Condvar::wait` is precompiled, so we do not see it unlock. Its mutex is the one that is 0.
    fn find_released_mutex(&mut self) {
        // The kernel makes the comparison, because a lock whose guard was leaked may no longer exist.
        // SAFETY: with counts of 0, the call only reads the word, and fails if it cannot.
        let is_zero = |lock| unsafe { kernel::call(FUTEX, [lock, COMPARE_AND_REQUEUE | FUTEX_PRIVATE, 0, 0, lock, 0]) };
        for (lock, hold) in self.holds.all() {
            if hold.thread == self.running && is_zero(lock) == 0 {
                self.release(lock);
            }
        }
    }
}
