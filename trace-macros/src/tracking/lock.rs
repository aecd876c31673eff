//! Records waits, acquisitions and releases for all tracked locks, whichever library implements them. Each wrapper
//! keeps a [`Lock`] next to the original lock.
//!
//! The trace format requires this order of events. A wait ([`Lock::waits`]) is recorded before the task blocks, and
//! only if it has to block. The acquisition and the release are both recorded while the task holds the lock.
//!
//! Each acquisition (a *hold*) is remembered until it ends, so that the release can refer to it. A guard that can move
//! to another task carries the hold itself ([`held`]). Otherwise the hold is stored in the lock or, for a shared hold,
//! in the thread ([`kept`]). Those guards stay small, and with recording off an acquisition or a release costs only one
//! load and one branch.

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
    /// Held by a single task. This is the only mode of a mutex.
    Exclusive,
    /// Held by any number of readers.
    Shared,
    /// Shared with readers, by the only task that may upgrade it to exclusive.
    #[cfg(feature = "parking_lot")]
    Upgradable,
}

/// The call sites of the events of one mode.
struct Sites {
    wait: Site,
    acquire: Site,
    /// An acquisition with a timeout, or by `try_lock`.
    acquire_limited: Site,
    acquire_outcome: Site,
    /// An upgrade or downgrade to this mode.
    change: Site,
    release: Site,
}

impl Sites {
    /// `mode` is the constant `mode` field. Unless the flag is set, only mode changes carry it, since exclusive is the
    /// default.
    const fn of(change: Kind, mode: &'static [(&'static str, &'static str)], is_explicit: bool) -> Self {
        let change = Site::primitive(change, &["lock", "seq"]).with(mode);
        let mode = if is_explicit { mode } else { &[] };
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

/// The recording state of a lock.
// The fields are ordered so that `kept`, which every release reads, is next to the original lock, which follows this
// struct in the wrapper.
#[derive(Debug)]
#[repr(C)]
pub(crate) struct Lock {
    /// Whether a read-write lock prefers readers or writers. It is `None` for a mutex.
    policy: Option<&'static str>,
    /// `Some(true)` for an async lock, whose waiters yield their thread. `None` if they block it.
    awaited: Option<bool>,
    /// `Some(true)` if it protects a value, whose reads and writes are not recorded. Otherwise `None`.
    data: Option<bool>,
    identity: Identity,
    /// The number of recorded acquisitions, which gives them their order.
    seq: AtomicU64,
    /// The hold of the task that has the lock exclusively or upgradably, unless its guard carries it.
    kept: HoldCell,
}

impl Lock {
    /// Creates the state of a mutex, with the caller's line as its origin.
    #[track_caller]
    pub(crate) const fn mutex(name: Name) -> Self {
        Self::of(name, None)
    }

    /// Creates the state of a read-write lock. `policy` is `writer-first`, `reader-first`, `fair` or `unknown`.
    #[track_caller]
    pub(crate) const fn read_write(name: Name, policy: &'static str) -> Self {
        Self::of(name, Some(policy))
    }

    #[track_caller]
    const fn of(name: Name, policy: Option<&'static str>) -> Self {
        let identity = Identity::new(Sort::Lock, name);
        Lock { policy, awaited: None, data: None, identity, seq: AtomicU64::new(0), kept: HoldCell::new() }
    }

    /// Marks the lock as an async lock.
    #[cfg(feature = "tokio")]
    pub(crate) const fn awaited(mut self) -> Self {
        self.awaited = Some(true);
        self
    }

    /// Marks the lock as protecting data, unless `T` is zero-sized.
    pub(crate) const fn protecting<T>(self) -> Self {
        if size_of::<T>() > 0 { self.with_data() } else { self }
    }

    /// Marks the lock as protecting data.
    pub(crate) const fn with_data(mut self) -> Self {
        self.data = Some(true);
        self
    }

    /// Records that the task is about to block.
    #[cold]
    pub(crate) fn waits(&self, seen: Seen, mode: Mode) {
        let id = self.id(seen);
        seen.record(&mode.sites().wait, &(id, task::blocks(), task::is_alone(), task::limit()));
    }

    /// Records a failed attempt to acquire the lock. `outcome` is `busy`, `timeout` or `cancelled`.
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

    /// Records an acquisition. An `outcome` of `None` means success, and `limit` is the timeout in ns. Returns `None`
    /// if the filter excludes the event, so that the release is not recorded either.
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

    /// Records an upgrade or downgrade, with a new sequence number. Call it while the lock is held in the stronger
    /// mode.
    fn change(&self, old: Hold, seen: Seen, (from, to): (Mode, Mode)) -> Hold {
        // While the lock is held exclusively, no other task can count an acquisition concurrently.
        let is_alone = from == Mode::Exclusive || to == Mode::Exclusive;
        let seq = self.count(if is_alone { Mode::Exclusive } else { from });
        let pin = seen.hold_on(&to.sites().change, &(self.id(seen), seq));
        old.pin.remove();
        Hold { caller: seen.caller, seq, pin, packed: None }
    }

    /// Records a release.
    #[inline(always)]
    fn end(&self, hold: Hold, mode: Mode) {
        if let Some(seen) = Seen::at(hold.caller) {
            match (mode.sites().release.unfiltered_shape::<(u64, u64), true>(), hold.packed) {
                (Some(shape), Some(packed)) if try_release(seen.recorder, &scope::here(), shape, packed) => {}
                _ => mode.sites().record_release(seen, (self.identity.known(), hold.seq)),
            }
            hold.pin.remove();
        }
    }

    /// Returns the sequence number for the acquisition that has just been made.
    #[inline]
    fn count(&self, mode: Mode) -> u64 {
        match mode {
            // The lock itself orders exclusive holders, so no atomic increment is needed.
            Mode::Exclusive => {
                let seq = self.seq.load(Ordering::Relaxed) + 1;
                self.seq.store(seq, Ordering::Relaxed);
                seq
            }
            _ => self.seq.fetch_add(1, Ordering::Relaxed) + 1,
        }
    }
}
