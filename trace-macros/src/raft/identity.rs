//! Reads the peer and the term of a declared state, for a line such as `dprintf!(self, "...")`.
//!
//! It evaluates no other key of the declaration. The line may be in the middle of a change, where those could panic.

use super::view::{State, resolve};
use crate::recording::context::peer::{Peer, PeerId};

/// Whose state a struct is, and in which term.
#[derive(Default)]
pub(crate) struct Identity {
    /// The peer that has created its lock, if this thread holds that.
    pub(crate) owner: Option<Peer>,
    pub(crate) me: Option<PeerId>,
    /// `None` if it cannot be read as a number.
    pub(crate) term: Option<u64>,
}

impl Identity {
    pub(crate) fn of(state: &dyn State) -> Identity {
        let mut identity = Identity { owner: super::mutex::owner_of(state), ..Identity::default() };
        state.__identity(&mut |view| {
            let members = || view.peers.as_ref().map(|peers| peers()).unwrap_or_default();
            identity.me = view.me.as_ref().map(|me| resolve(&members(), me));
            identity.term = Some(view.term);
        });
        identity
    }
}

/// As `__view!`, for the keys `me`, `peers` and `term`. Each key is given twice, to match it and to pass it on.
#[doc(hidden)]
#[macro_export]
macro_rules! __identity {
    (($view:expr)) => { $view };
    (($view:expr) me $($rest:tt)*) => { $crate::__identity!(@read ($view) $($rest)*) };
    (($view:expr) peers $($rest:tt)*) => { $crate::__identity!(@read ($view) $($rest)*) };
    (($view:expr) term $($rest:tt)*) => { $crate::__identity!(@read ($view) $($rest)*) };
    (($view:expr) $other:ident $key:ident $value:tt $($rest:tt)*) => { $crate::__identity!(($view) $($rest)*) };
    (@read ($view:expr) $key:ident $value:tt $($rest:tt)*) => {
        $crate::__identity!(($crate::__view!([term] ($view) $key $value)) $($rest)*)
    };
}
