//! Records the state changes of a Raft implementation (term, role, vote, log and so on) without a macro call at each
//! change. You declare once where your struct keeps that state, and the recorder finds the changes by comparison.
//!
//! Declare the fields with [`raft_state!`](crate::raft_state). Then keep the struct in this module's [`Mutex`] or
//! [`RwLock`], which record changes at each unlock, or call [`Tracker::observe`] in an event loop.

mod activity;
mod expansion;
mod fields;
pub(crate) mod identity;
#[doc(hidden)]
pub mod indexes;
#[doc(hidden)]
pub mod messages;
#[cfg_attr(not(feature = "record"), path = "raft/mutex_off.rs")]
mod mutex;
#[cfg(feature = "record")]
mod restoring;
mod scalars;
#[cfg(feature = "record")]
mod shadow;
mod tracker;
pub mod transport;
#[cfg(feature = "record")]
mod uses;
pub(crate) mod view;
#[cfg(feature = "record")]
mod writes;

pub(crate) use self::mutex::owner_of_held;
pub use self::mutex::{Mutex, MutexGuard, RwLock, RwLockWriteGuard, persisted, persisted_values};
pub use self::tracker::Tracker;
pub use self::view::State;
#[doc(hidden)]
pub use self::view::{View, Vote, entry};

/// Notes that the caller's line has written these `keys` of [`raft_state!`](crate::raft_state), which are separated by
/// spaces. The `peerscope` command inserts the calls into its copy of a crate.
#[doc(hidden)]
#[track_caller]
#[cfg_attr(not(feature = "record"), expect(unused_variables))]
pub fn wrote<T>(keys: &'static str, value: T) -> T {
    #[cfg(feature = "record")]
    writes::note(keys, std::panic::Location::caller());
    value
}

/// Declares where a struct keeps its Raft state. Every key except `term` is optional.
///
/// | Key | Value |
/// |---|---|
/// | `me` | The peer's id or position in `peers`; used if no [`Peer`](crate::Peer) is entered |
/// | `peers` | The ids of all members: a range, or a collection of numbers, strings or socket addresses |
/// | `term`, `commit`, `applied` | Integers |
/// | `role` | A `Debug` enum with variants such as `Leader`, a [`role_of!`](crate::role_of), a string, or an `is_leader` flag |
/// | `vote` | An optional id or position in `peers`, or a signed integer that is negative for none |
/// | `log` | A `Vec`, `VecDeque` or slice, then an entry's term and its command, which has `Hash`, `Serialize` or `Debug` |
/// | `snapshot`, `snapshot_term` | The index and term of the last entry in the snapshot |
/// | `first_index` | The index of `log[0]`; defaults to `snapshot + 1` |
/// | `next`, `matched` | `nextIndex` and `matchIndex`: a map by id, or a sequence in the order of `peers`; either may be in an `Option` |
///
/// Ids, terms and indexes may be [newtypes](crate::peer_id). For a generic struct, write
/// `raft_state!(impl<T> Raft<T> as r { ... } where T: Transport)`.
///
/// ```
/// struct Raft { term: u64, is_leader: bool, log: Vec<(u64, Vec<u8>)> }
/// peerscope::raft_state!(Raft as r { me: 0, term: r.term, role: r.is_leader, log: r.log => |e| (e.0, e.1) });
///
/// let raft = peerscope::raft::Mutex::new(Raft { term: 0, is_leader: false, log: Vec::new() });
/// raft.lock().unwrap().term += 1;
/// ```
#[macro_export]
macro_rules! raft_state {
    (impl<$($parameter:ident),+> $type:ty as $state:ident $keys:tt $(where $($bounds:tt)*)?) => {
        $crate::__raft_state!([$($parameter)+] $type, $state $keys $($($bounds)*)?);
    };
    ($type:ty as $state:ident $keys:tt) => {
        $crate::__raft_state!([] $type, $state $keys);
    };
    ($type:ty { $($keys:tt)* }) => {
        $crate::__raft_state!(@error [] $type, "name a variable for the state: `raft_state!(Raft as r { term: r.term })`");
    };
}
