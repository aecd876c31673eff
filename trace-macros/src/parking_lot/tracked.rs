//! A raw lock's record: who takes it, who waits, who lets it go, and in which mode.
//!
//! A raw lock knows no guards, so its holds are kept as [`crate::tracking::lock`] keeps them. What is added here is the line of the
//! program, which `lock_api` does not always hand on, and the modes that only these locks have.

mod lines;

use std::panic::Location;

use peerscope_format::vocabulary::Kind;

pub(super) use self::lines::Said;
use crate::recording::site::Site;
use crate::tracking::condition::Condition;
use crate::tracking::identity::Name;
use crate::tracking::lock::{Lock, Mode};
use crate::tracking::seen::Seen;

/// What a tracked raw lock has beside the original.
#[derive(Debug)]
pub(super) struct Tracked {
    lock: Lock,
}

impl Tracked {
    /// The record of a mutex that the caller makes. What it protects, a raw lock does not know; it is taken to be something.
    #[track_caller]
    pub(super) const fn mutex(name: Name) -> Self {
        Tracked { lock: Lock::mutex(name).with_data() }
    }

    /// The record of a read-write lock that the caller makes.
    #[track_caller]
    pub(super) const fn read_write(name: Name, policy: &'static str) -> Self {
        Tracked { lock: Lock::read_write(name, policy).with_data() }
    }

    /// Takes the lock: by `attempt`, which does not block, or else by `wait`, which may give it up after a time. Both say
    /// whether the task now has the lock in this mode.
    #[inline(always)]
    #[track_caller]
    pub(super) fn take(&self, mode: Mode, attempt: impl FnOnce() -> bool, wait: impl FnOnce() -> bool) -> bool {
        let caller = Location::caller();
        let line = || lines::of_the_program(caller, &self.lock);
        self.lock.take(mode, line, || attempt().then_some(()), || wait().then_some(()).ok_or(()), || false).is_ok()
    }

    /// Takes the lock by `attempt` or not at all.
    #[inline]
    #[track_caller]
    pub(super) fn try_take(&self, mode: Mode, attempt: impl FnOnce() -> bool) -> bool {
        self.lock.try_take(self.seen(), mode, || attempt().then_some(()), || false).is_some()
    }

    /// The task lets the lock go: to be said before it is free.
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

    /// Makes the upgradable hold exclusive by `attempt` or not at all.
    #[track_caller]
    pub(super) fn try_upgrade(&self, attempt: impl FnOnce() -> bool) -> bool {
        let Some(seen) = self.seen_upgrade() else { return attempt() };
        self.upgraded(seen, attempt(), "busy")
    }

    /// The upgrade that the caller has begun; `None` if the hold was not recorded, which then does not exist for the reader.
    #[track_caller]
    fn seen_upgrade(&self) -> Option<Seen> {
        self.seen().filter(|_| self.lock.is_kept(Mode::Upgradable))
    }

    fn upgraded(&self, seen: Seen, upgraded: bool, otherwise: &str) -> bool {
        static REFUSED: Site = Site::primitive(Kind::LockUpgrade, &["lock", "outcome"]);
        if upgraded {
            self.lock.goes_on(Some(seen), (Mode::Upgradable, Mode::Exclusive));
        } else {
            seen.record(&REFUSED, &(self.lock.id(seen), otherwise));
        }
        upgraded
    }

    /// The hold becomes one of a weaker mode: to be said while the task has the lock in the mode `from`.
    #[track_caller]
    pub(super) fn downgrade(&self, from: Mode, to: Mode) {
        self.lock.goes_on(self.seen(), (from, to));
    }

    /// Waits on a condition by `wait`, which gives up the lock, takes it again, and says whether it timed out.
    #[track_caller]
    pub(super) fn wait(&self, condition: &Condition, wait: impl FnOnce() -> bool) {
        condition.wait(self.seen(), &self.lock, wait, |timed_out| (*timed_out, false));
    }

    /// The operation that the caller has begun; `None` if it is not recorded.
    #[inline]
    #[track_caller]
    fn seen(&self) -> Option<Seen> {
        let caller = Location::caller();
        Seen::here().and_then(|_| Seen::at(lines::of_the_program(caller, &self.lock)))
    }
}
