//! What all tracked locks have in common, whoever made the original: who they are, how often they were taken, and their
//! events. The modules of tracked locks wrap the originals around it.
//!
//! The order of events is the vocabulary's: a wait ([`Lock::waits`]) before the task blocks and only if it must, an acquire while
//! it holds the lock, the release before the lock is free.
//!
//! A hold is remembered until it ends, so that its release can say which it was. A guard that may go to another task carries it
//! along ([`held`]). For all others it lies in the lock, or in the thread where several share the lock ([`kept`]): so their
//! guards stay small, and a program that is not recorded pays a load and a branch for the lock, and as much for the release.

mod held;
mod kept;
mod shared_holds;

use std::sync::atomic::{AtomicU64, Ordering};

use peerscope_format::vocabulary::Kind;

use crate::recording::context::{scope, task};
use crate::recording::recorder::{Hold, HoldCell, Pin, try_acquire, try_release};
use crate::recording::site::Site;
use crate::tracking::identity::{Identity, Name, Sort};
pub(crate) use crate::tracking::lock::held::Held;
pub(crate) use crate::tracking::lock::kept::{Alone, Together};
use crate::tracking::seen::Seen;

/// How a lock is held.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// By one task alone; the only mode of a mutex.
    Exclusive,
    /// Together with others that share it.
    Shared,
    /// Together with others that share it, alone in being allowed to make it exclusive.
    #[cfg(feature = "parking_lot")]
    Upgradable,
}

/// The call sites of the events of one mode.
struct Sites {
    wait: Site,
    acquire: Site,
    /// By somebody who would not have waited for ever.
    acquire_limited: Site,
    acquire_outcome: Site,
    /// A hold of another mode goes on in this one.
    change: Site,
    release: Site,
}

impl Sites {
    /// `mode` says the mode, which need not be said of the events of a mutex.
    const fn of(change: Kind, mode: &'static [(&'static str, &'static str)], is_said: bool) -> Self {
        let change = Site::primitive(change, &["lock", "seq"]).with(mode);
        let mode = if is_said { mode } else { &[] };
        Sites {
            wait: Site::primitive(Kind::LockWait, &["lock", "thread", "alone", "for"]).with(mode),
            acquire: Site::primitive(Kind::LockAcquire, &["lock", "seq"]).with(mode),
            acquire_limited: Site::primitive(Kind::LockAcquire, &["lock", "seq", "for"]).with(mode),
            acquire_outcome: Site::primitive(Kind::LockAcquire, &["lock", "seq", "outcome"]).with(mode),
            change,
            release: Site::primitive(Kind::LockRelease, &["lock", "seq"]).with(mode),
        }
    }

    /// Records an acquire that [`try_acquire`] cannot.
    #[cold]
    #[inline(never)]
    fn record_acquire(
        &'static self,
        seen: Seen,
        (id, seq): (u64, u64),
        outcome: Option<&str>,
        limit: Option<u64>,
    ) -> Option<Pin> {
        match (outcome, limit) {
            (None, None) => seen.hold(&self.acquire, &(id, seq)),
            (None, Some(limit)) => seen.hold(&self.acquire_limited, &(id, seq, limit)),
            (Some(outcome), _) => seen.hold(&self.acquire_outcome, &(id, seq, outcome)),
        }
    }

    /// Records a release that [`try_release`] cannot.
    #[cold]
    #[inline(never)]
    fn record_release(&'static self, seen: Seen, id_and_seq: (u64, u64)) {
        seen.record_end(&self.release, &id_and_seq);
    }
}

static EXCLUSIVE: Sites = Sites::of(Kind::LockUpgrade, &[("mode", "exclusive")], false);
static SHARED: Sites = Sites::of(Kind::LockDowngrade, &[("mode", "shared")], true);
#[cfg(feature = "parking_lot")]
static UPGRADABLE: Sites = Sites::of(Kind::LockDowngrade, &[("mode", "upgradable")], true);

impl Mode {
    #[inline]
    fn sites(self) -> &'static Sites {
        match self {
            Mode::Exclusive => &EXCLUSIVE,
            Mode::Shared => &SHARED,
            #[cfg(feature = "parking_lot")]
            Mode::Upgradable => &UPGRADABLE,
        }
    }
}

/// A lock in the trace.
// In this order, so that what every release looks at lies beside the original, which stands behind this.
#[derive(Debug)]
#[repr(C)]
pub(crate) struct Lock {
    /// Whom a read-write lock lets in first; `None` for a mutex.
    policy: Option<&'static str>,
    /// Whether async tasks that wait for it give their thread back. `None` = they block it.
    awaited: Option<bool>,
    /// Whether it protects a value whose reads and writes no event tells. `None` = no.
    data: Option<bool>,
    identity: Identity,
    /// Acquisitions so far that were recorded: what counts is their order.
    seq: AtomicU64,
    /// The hold of the task that has the lock exclusively or upgradably, unless its guard carries it.
    kept: HoldCell,
}

impl Lock {
    /// A mutex that the caller makes.
    #[track_caller]
    pub(crate) const fn mutex(name: Name) -> Self {
        Self::of(name, None)
    }

    /// A read-write lock that the caller makes; `policy` = `writer-first reader-first fair unknown`.
    #[track_caller]
    pub(crate) const fn read_write(name: Name, policy: &'static str) -> Self {
        Self::of(name, Some(policy))
    }

    #[track_caller]
    const fn of(name: Name, policy: Option<&'static str>) -> Self {
        let identity = Identity::new(Sort::Lock, name);
        Lock { policy, awaited: None, data: None, identity, seq: AtomicU64::new(0), kept: HoldCell::new() }
    }

    /// The same lock as one that is awaited.
    #[cfg(feature = "tokio")]
    pub(crate) const fn awaited(mut self) -> Self {
        self.awaited = Some(true);
        self
    }

    /// The same lock with a `T` inside.
    pub(crate) const fn protecting<T>(self) -> Self {
        if size_of::<T>() > 0 { self.with_data() } else { self }
    }

    /// The same lock with a value inside.
    pub(crate) const fn with_data(mut self) -> Self {
        self.data = Some(true);
        self
    }

    /// The task is about to block.
    #[cold]
    pub(crate) fn waits(&self, seen: Seen, mode: Mode) {
        let id = self.id(seen);
        seen.record(&mode.sites().wait, &(id, task::blocks(), task::is_alone(), task::limit()));
    }

    /// The attempt ended without the lock: `busy timeout cancelled`.
    #[cold]
    pub(crate) fn refused(&self, seen: Seen, mode: Mode, outcome: &str) {
        let id = self.id(seen);
        seen.record(&mode.sites().acquire_outcome, &(id, None::<u64>, outcome));
    }

    /// The lock's id in the trace.
    #[inline]
    pub(crate) fn id(&self, seen: Seen) -> u64 {
        self.identity.id(seen, |made, id, name| {
            static MUTEX: Site = Site::primitive(Kind::LockNew, &["lock", "name", "awaited", "data"]);
            static READ_WRITE: Site =
                Site::primitive(Kind::LockNew, &["lock", "name", "rw", "policy", "awaited", "data"]);
            match self.policy {
                None => made.record(&MUTEX, &(id, name, self.awaited, self.data)),
                Some(policy) => made.record(&READ_WRITE, &(id, name, true, policy, self.awaited, self.data)),
            }
        })
    }

    /// A hold begins; `outcome` as in the vocabulary, `None` = ok; `limit` = how long the task would have waited, in ns. What a filter
    /// leaves out has no end, either: then there is none.
    #[inline(always)]
    fn begin(&self, seen: Seen, mode: Mode, outcome: Option<&str>, limit: Option<u64>) -> Option<Hold> {
        let (id, seq, sites) = (self.id(seen), self.count(mode), mode.sites());
        if let (None, None, Some(shape)) = (outcome, limit, sites.acquire.unfiltered_shape::<(u64, u64), true>())
            && let Some((pin, packed)) = try_acquire(seen.recorder, &scope::here(), shape, seen.caller, (id, seq))
        {
            return Some(Hold { caller: seen.caller, seq, pin, packed: Some(packed) });
        }
        let pin = sites.record_acquire(seen, (id, seq), outcome, limit)?;
        Some(Hold { caller: seen.caller, seq, pin, packed: None })
    }

    /// The hold goes on in another mode, and by another number: to be said while the task has the lock in the stronger of both.
    fn change(&self, old: Hold, seen: Seen, (from, to): (Mode, Mode)) -> Hold {
        // While nobody shares the lock, none can be counted beside it.
        let is_alone = from == Mode::Exclusive || to == Mode::Exclusive;
        let seq = self.count(if is_alone { Mode::Exclusive } else { from });
        let pin = seen.hold_on(&to.sites().change, &(self.id(seen), seq));
        old.pin.take_away();
        Hold { caller: seen.caller, seq, pin, packed: None }
    }

    /// A hold ends.
    #[inline(always)]
    fn end(&self, hold: Hold, mode: Mode) {
        if let Some(seen) = Seen::at(hold.caller) {
            match (mode.sites().release.unfiltered_shape::<(u64, u64), true>(), hold.packed) {
                (Some(shape), Some(packed)) if try_release(seen.recorder, &scope::here(), shape, packed) => {}
                _ => mode.sites().record_release(seen, (self.identity.known(), hold.seq)),
            }
            hold.pin.take_away();
        }
    }

    /// The number of the acquisition that has just been made.
    #[inline]
    fn count(&self, mode: Mode) -> u64 {
        match mode {
            // The holder is alone, and the lock itself orders it after the one before.
            Mode::Exclusive => {
                let seq = self.seq.load(Ordering::Relaxed) + 1;
                self.seq.store(seq, Ordering::Relaxed);
                seq
            }
            _ => self.seq.fetch_add(1, Ordering::Relaxed) + 1,
        }
    }
}
