//! The macros that start a peer and enter it in one call.
//!
//! They call functions by their paths. A method call would find a trait that the user has imported for all types first,
//! such as `tracing::Instrument`.

/// Starts a peer, and attributes this thread's events to it until the guard is dropped: `start!(id, members)`.
///
/// `members` is optional. It yields the ids of the group, with or without this peer. Ids may be
/// [newtypes](crate::peer_id). Other macros refer to the peer as [`Current`](crate::Current), and
/// [`Peer::running`](crate::Peer::running) returns its handle.
///
/// ```
/// let _peer = peerscope::start!(0, [1, 2]); // `let _ =` would leave immediately
/// peerscope::role!(peerscope::Current, "follower", 0);
/// ```
#[macro_export]
macro_rules! start {
    ($id:expr $(, $members:expr)? $(,)?) => {
        $crate::Peer::enter(&$crate::__start!($id $(, $members)?))
    };
}

/// Starts a peer, and attributes the events of a future to it: `start_async!(id, members, future)`.
///
/// This is the form of [`start!`](crate::start) for async code, which must not hold a guard across an `.await`.
/// `members` is optional.
///
/// ```
/// # async fn serve() {}
/// # async fn example() {
/// peerscope::start_async!(0, [1, 2], serve()).await;
/// # }
/// ```
#[macro_export]
macro_rules! start_async {
    ($id:expr, $future:expr $(,)?) => {
        $crate::Peer::instrument(&$crate::__start!($id), $future)
    };
    ($id:expr, $members:expr, $future:expr $(,)?) => {
        $crate::Peer::instrument(&$crate::__start!($id, $members), $future)
    };
}

/// Starts a peer, and returns its handle.
#[doc(hidden)]
#[macro_export]
macro_rules! __start {
    ($id:expr) => {{
        let id = $crate::peer_id!($id);
        $crate::Peer::new(id)
    }};
    // The statements end the borrows of the arguments, which a future may then move.
    ($id:expr, $members:expr) => {{
        let id = $crate::peer_id!($id);
        let mut members = ::std::vec::Vec::new();
        for member in $members {
            ::std::vec::Vec::push(&mut members, $crate::peer_id!(member));
        }
        $crate::__private::start_member(id, members)
    }};
}
