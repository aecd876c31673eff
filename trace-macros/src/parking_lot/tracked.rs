//! The recording logic that the tracked `parking_lot` raw mutex and raw read-write lock share.
//!
//! A raw lock has no guard, so [`crate::tracking::lock`] stores the data about each acquisition in the lock or the
//! thread. This module adds upgradable holds, which only these locks have. It also recovers the user's source line,
//! which `lock_api` does not always pass on.

mod lines;

use std::panic::Location;

use peerscope_format::vocabulary::Kind;

pub(super) use self::lines::CallerLine;
use crate::recording::site::Site;
use crate::tracking::condition::Condition;
use crate::tracking::identity::Name;
use crate::tracking::lock::{Lock, Mode};
use crate::tracking::seen::Seen;

/// The recording state that a tracked raw lock keeps next to the original.
#[derive(Debug)]
pub(super) struct Tracked {
    lock: Lock,
}

impl Tracked {
    /// Creates the state of a mutex. A raw lock does not know what it protects, so it is assumed to protect data.
    #[track_caller]
    pub(super) const fn mutex(name: Name) -> Self {
        Tracked { lock: Lock::mutex(name).with_data() }
    }

    /// Creates the state of a read-write lock.
    #[track_caller]
    pub(super) const fn read_write(name: Name, policy: &'static str) -> Self {
        Tracked { lock: Lock::read_write(name, policy).with_data() }
    }

    /// Acquires the lock by the non-blocking `attempt`, or else by `wait`, which may time out. Both return whether the
    /// task now holds the lock in this mode.
    #[inline(always)]
    #[track_caller]
    pub(super) fn take(&self, mode: Mode, attempt: impl FnOnce() -> bool, wait: impl FnOnce() -> bool) -> bool {
        let caller = Location::caller();
        let line = || lines::of_the_program(caller, &self.lock);
        self.lock.take(mode, line, || attempt().then_some(()), || wait().then_some(()).ok_or(()), || false).is_ok()
    }

    /// Tries to acquire the lock without blocking, by calling `attempt`.
    #[inline]
    #[track_caller]
    pub(super) fn try_take(&self, mode: Mode, attempt: impl FnOnce() -> bool) -> bool {
        self.lock.try_take(self.seen(), mode, || attempt().then_some(()), || false).is_some()
    }

    /// Records the release. Call it before unlocking.
    #[inline(always)]
    pub(super) fn let_go(&self, mode: Mode) {
        if let Some(line) = self.lock.let_go(mode) {
            lines::remember(&self.lock, line);
        }
    }

    /// Makes the upgradable hold exclusive, by `attempt` or by `wait`, as [`Tracked::take`] does.
    #[track_caller]
    pub(super) fn upgrade(&self, attempt: impl FnOnce() -> bool, wait: impl FnOnce() -> bool) -> bool {
        let Some(seen) = self.seen_upgrade() else { return wait() };
        let upgraded = attempt() || {
            self.lock.waits(seen, Mode::Exclusive);
            wait()
        };
        self.upgraded(seen, upgraded, "timeout")
    }

    /// Tries to upgrade to an exclusive hold without blocking, by calling `attempt`.
    #[track_caller]
    pub(super) fn try_upgrade(&self, attempt: impl FnOnce() -> bool) -> bool {
        let Some(seen) = self.seen_upgrade() else { return attempt() };
        self.upgraded(seen, attempt(), "busy")
    }

    /// Starts an upgrade at the caller's line. Returns `None` if the hold was not recorded, so that the upgrade is not
    /// either.
    #[track_caller]
    fn seen_upgrade(&self) -> Option<Seen> {
        self.seen().filter(|_| self.lock.is_kept(Mode::Upgradable))
    }

    fn upgraded(&self, seen: Seen, upgraded: bool, otherwise: &str) -> bool {
        static REFUSED: Site = Site::primitive(Kind::LockUpgrade, &["lock", "outcome"]);
        if upgraded {
            self.lock.change_mode(Some(seen), (Mode::Upgradable, Mode::Exclusive));
        } else {
            seen.record(&REFUSED, &(self.lock.id(seen), otherwise));
        }
        upgraded
    }

    /// Records a downgrade. Call it while the lock is still held in the mode `from`.
    #[track_caller]
    pub(super) fn downgrade(&self, from: Mode, to: Mode) {
        self.lock.change_mode(self.seen(), (from, to));
    }

    /// Records a wait on `condition`. `wait` releases the lock, acquires it again, and returns whether it timed out.
    #[track_caller]
    pub(super) fn wait(&self, condition: &Condition, wait: impl FnOnce() -> bool) {
        condition.wait(self.seen(), &self.lock, wait, |timed_out| (*timed_out, false));
    }

    /// Starts an operation at the caller's line. Returns `None` if it is not recorded.
    #[inline]
    #[track_caller]
    fn seen(&self) -> Option<Seen> {
        let caller = Location::caller();
        Seen::here().and_then(|_| Seen::at(lines::of_the_program(caller, &self.lock)))
    }
}
