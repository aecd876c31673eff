//! Finds the peer that a `dprintf!` names: by its handle, by its declared state, or by its id.
//!
//! Macros cannot see types, so `__author!` calls the method on `&&&&&&&&Author`. Method resolution takes the
//! implementation with the most references whose bounds hold.

use std::ops::Deref;
use std::sync::Arc;

use crate::raft::identity::Identity;
use crate::raft::{State, owner_of_held};
use crate::recording::arg::Owned;
use crate::recording::context::named;
use crate::recording::context::peer::{Current, InScope, Peer, PeerId, ScopeRef};
use crate::recording::context::scope::{self, Scope};

/// The peer of a line, as the user has given it.
#[derive(Debug)]
pub struct Author<'a, T: ?Sized>(pub &'a T);

/// One way to name a peer.
pub trait NamesPeer {
    /// The type of the id, if that is how the peer is named.
    type Id: ?Sized;
    /// What the macro dereferences and passes on.
    type Peer;
    /// Finds the peer. Only the macro knows how to `read` a newtype.
    fn peerscope_peer(self, read: impl FnOnce(&Self::Id) -> PeerId) -> Self::Peer;
}

/// The peer of a line that names none. A library such as tonic runs handlers in tasks that have entered no peer. There it is
/// the one whose declared state the task has locked.
#[derive(Debug)]
pub struct Unnamed;

impl InScope for Unnamed {
    #[inline]
    fn with_scope<R>(&self, run: impl FnOnce(ScopeRef<'_>) -> R) -> R {
        Current.with_scope(|current| {
            let owner = if current.scope().peer.is_none() { owner_of_held() } else { None };
            let scope = owner.as_ref().map(Peer::scope);
            run(scope.as_deref().map_or(current, ScopeRef::of))
        })
    }
}

/// A peer that was named by its state or its id.
#[derive(Debug)]
pub struct Found {
    /// `None` stands for the thread's current one.
    scope: Option<Arc<Scope>>,
    term: Option<u64>,
}

impl InScope for Found {
    fn with_scope<R>(&self, run: impl FnOnce(ScopeRef<'_>) -> R) -> R {
        match &self.scope {
            Some(scope) => run(ScopeRef::of(scope)),
            None => Current.with_scope(run),
        }
    }

    fn exact_term(&self) -> Option<u64> {
        self.term
    }
}

impl Found {
    fn by_id(id: PeerId) -> Owned<Found> {
        let is_current = current_id().as_ref() == Some(&id);
        Owned(Found { scope: (!is_current).then(|| named::scope_of(id)), term: None })
    }

    fn by_state(state: &dyn State) -> Owned<Found> {
        let Identity { owner, me, term } = Identity::of(state);
        let scope = match (owner, me, current_id()) {
            (Some(owner), _, _) => Some(owner.scope()),
            (None, Some(me), None) => Some(named::scope_of(me)),
            // Either one peer calls another directly, or the peer was started under another name than its `me`.
            (None, Some(me), Some(current)) if me != current => Peer::running(me).map(|peer| peer.scope()),
            _ => None,
        };
        Owned(Found { scope, term })
    }
}

fn current_id() -> Option<PeerId> {
    scope::with_current(PeerId::of)
}

// A handle comes first, so that a value whose type is not inferred yet is one.
impl<'a, T: InScope> NamesPeer for &&&&&&&&Author<'a, T> {
    type Id = u64;
    type Peer = &'a T;
    #[inline(always)]
    fn peerscope_peer(self, _: impl FnOnce(&u64) -> PeerId) -> &'a T {
        self.0
    }
}

/// For a pointer such as `Arc<Peer>`.
impl<'a, T: Deref<Target = P>, P: InScope + 'a> NamesPeer for &&&&&&&Author<'a, T> {
    type Id = u64;
    type Peer = &'a P;
    #[inline(always)]
    fn peerscope_peer(self, _: impl FnOnce(&u64) -> PeerId) -> &'a P {
        self.0
    }
}

/// For a reference to such a pointer.
impl<'a, T: Deref<Target = Q>, Q: Deref<Target = P> + 'a, P: InScope + 'a> NamesPeer for &&&&&&Author<'a, T> {
    type Id = u64;
    type Peer = &'a P;
    #[inline(always)]
    fn peerscope_peer(self, _: impl FnOnce(&u64) -> PeerId) -> &'a P {
        self.0
    }
}

impl<T: State> NamesPeer for &&&&&Author<'_, T> {
    type Id = u64;
    type Peer = Owned<Found>;
    fn peerscope_peer(self, _: impl FnOnce(&u64) -> PeerId) -> Owned<Found> {
        Found::by_state(self.0)
    }
}

/// For the guard of a lock.
impl<T: Deref<Target: State + Sized>> NamesPeer for &&&&Author<'_, T> {
    type Id = u64;
    type Peer = Owned<Found>;
    fn peerscope_peer(self, _: impl FnOnce(&u64) -> PeerId) -> Owned<Found> {
        Found::by_state(&**self.0)
    }
}

/// For a reference to such a guard.
impl<T: Deref<Target: Deref<Target: State + Sized>>> NamesPeer for &&&Author<'_, T> {
    type Id = u64;
    type Peer = Owned<Found>;
    fn peerscope_peer(self, _: impl FnOnce(&u64) -> PeerId) -> Owned<Found> {
        Found::by_state(&***self.0)
    }
}

/// For an id. Without the bound, the `Debug` text of a whole struct that nobody has declared would pass for one.
impl<T: PartialEq + ?Sized> NamesPeer for &&Author<'_, T> {
    type Id = T;
    type Peer = Owned<Found>;
    fn peerscope_peer(self, read: impl FnOnce(&T) -> PeerId) -> Owned<Found> {
        Found::by_id(read(self.0))
    }
}

/// No type implements this. It words the compiler's error.
#[diagnostic::on_unimplemented(
    message = "`{Self}` does not name a peer",
    label = "declare it with `raft_state!`, or pass a `Peer`, or an id that has `PartialEq`, such as `self.me`"
)]
pub trait IsPeer {}

impl<T: ?Sized> Author<'_, T> {
    /// The last choice, which does not compile.
    pub fn peerscope_peer(&self, _: impl FnOnce(&u64) -> PeerId) -> &'static Current
    where
        T: IsPeer,
    {
        &Current
    }
}
