//! The macros that record a call or a message by its content, so that it needs no id.

/// Records a call around the expression that makes it, and evaluates to its result:
/// `call!([peer,] to, &request, expression)`. Record its handler with [`handle!`](crate::handle).
///
/// ```
/// #[derive(Debug)]
/// struct RequestVote { term: u64 }
/// #[derive(Debug)]
/// struct VoteReply { term: u64, granted: bool }
/// async fn ask(to: u64, request: RequestVote) -> std::io::Result<VoteReply> {
///     // ...
/// #   Ok(VoteReply { term: request.term, granted: to == 1 })
/// }
///
/// # async fn example() -> std::io::Result<()> {
/// let request = RequestVote { term: 3 };
/// let reply = peerscope::call!(1, &request, ask(1, request).await)?;
/// # Ok(()) }
/// ```
///
/// The expression may block, or contain `.await`. It may move the request, which is read first. Its value is the reply,
/// in up to three layers of `Result` or `Option`. An `Err` or a `None` is a failed call, and so is leaving the expression
/// early. See [`sent!`](crate::sent) for the types of messages and ids.
#[macro_export]
macro_rules! call {
    ($($arguments:tt)*) => { $crate::__call!(RpcSend Call "call!(to, &request, send(request))"; $($arguments)*) };
}

/// Records a handler around the expression that runs it, and evaluates to its reply:
/// `handle!([peer,] from, &request, expression)`. The arguments are as in [`call!`](crate::call).
///
/// ```
/// # #[derive(Debug)] struct RequestVote { term: u64, candidate: u64 }
/// # #[derive(Debug)] struct VoteReply { term: u64, granted: bool }
/// # fn request_vote(request: RequestVote) -> VoteReply { VoteReply { term: request.term, granted: true } }
/// # let request = RequestVote { term: 3, candidate: 0 };
/// let _peer = peerscope::start!(1);
/// let reply = peerscope::handle!(request.candidate, &request, request_vote(request));
/// ```
///
/// Put it around the call of the handler, so that its lock and its early returns are inside.
#[macro_export]
macro_rules! handle {
    ($($arguments:tt)*) => {
        $crate::__call!(RpcRecv Handling "handle!(from, &request, handler(request))"; $($arguments)*)
    };
}

/// Records a message before it is sent: `sent!([peer,] to, &message)`. Record its arrival with
/// [`received!`](crate::received).
///
/// The event has a digest of the content, by which the analyzer pairs the two ends. It is named after the message's
/// variant or type, and has the fields that are named as in the Raft paper, such as `term` and `vote_granted`.
///
/// ```
/// #[derive(Debug)]
/// enum Message { RequestVote { term: u64 } }
/// let message = Message::RequestVote { term: 3 };
///
/// let _peer = peerscope::start!(0);
/// peerscope::sent!(1, &message);
///
/// let other = peerscope::Peer::new(1);
/// peerscope::received!(other, 0, &message);
/// ```
///
/// The message is read as bytes if it has `AsRef<[u8]>`, else through `Serialize` with the feature `serde`, else through
/// `Debug`. Both ends must read it in the same way. References, `Box`, `Rc`, `Arc` and `Cow` make no difference, nor does
/// the order of a `HashMap` or `HashSet`.
///
/// `to` is an id, which may be a [newtype](crate::peer_id), or an `Option` of one. The arguments are evaluated only if
/// the event is recorded.
///
/// ```compile_fail,E0277
/// struct Opaque;
/// peerscope::sent!(1, &Opaque);
/// ```
#[macro_export]
macro_rules! sent {
    ($($arguments:tt)*) => { $crate::__message!(MsgSend sent "sent!(to, &message)"; $($arguments)*) };
}

/// Records a message that has arrived: `received!([peer,] from, &message)`. Call it before you act on the message, and
/// see [`sent!`](crate::sent) for the arguments.
///
/// If the receiver does not know the sender, write `None`:
///
/// ```
/// let _peer = peerscope::start!(1);
/// peerscope::received!(None, b"ping");
/// ```
#[macro_export]
macro_rules! received {
    ($($arguments:tt)*) => { $crate::__message!(MsgRecv received "received!(from, &message)"; $($arguments)*) };
}

/// The expansion of [`call!`] and [`handle!`].
#[doc(hidden)]
#[macro_export]
macro_rules! __call {
    // A plain `None` has no type.
    ($kind:ident $end:ident $usage:literal; None, $request:expr, $run:expr $(,)?) => {
        $crate::__call!($kind $end $usage; $crate::Current, None, $request, $run)
    };
    ($kind:ident $end:ident $usage:literal; $peer:expr, None, $request:expr, $run:expr $(,)?) => {
        $crate::__call!($kind $end $usage; $peer, None::<u64>, $request, $run)
    };
    ($kind:ident $end:ident $usage:literal; $other:expr, $request:expr, $run:expr $(,)?) => {
        $crate::__call!($kind $end $usage; $crate::Current, $other, $request, $run)
    };
    ($kind:ident $end:ident $usage:literal; $peer:expr, $other:expr, $request:expr, $run:expr $(,)?) => {{
        let end = if $crate::__records!($kind) {
            ::core::option::Option::Some($crate::raft::messages::$end::begin(
                $crate::__peer!($peer),
                $crate::__read!($crate::__private::newtype::AsOptionalId, $other),
                &$crate::__content!($request),
            ))
        } else {
            ::core::option::Option::None
        };
        let result = $run;
        if let ::core::option::Option::Some(end) = end {
            #[allow(unused_imports)]
            use $crate::__private::content::Opened as _;
            let returned = $crate::__private::content::Returned(::core::result::Result::Ok(&result));
            let reply = returned.peerscope_open().peerscope_open().peerscope_open().0;
            let answer = ::core::result::Result::map(reply, |reply| $crate::__content!(reply));
            $crate::raft::messages::$end::end(end, answer);
        }
        result
    }};
    ($kind:ident $end:ident $usage:literal; $($invalid:tt)*) => {
        $crate::__usage!($usage)
    };
}

/// The expansion of [`sent!`] and [`received!`].
#[doc(hidden)]
#[macro_export]
macro_rules! __message {
    // A plain `None` has no type.
    ($kind:ident $record:ident $usage:literal; None, $message:expr $(,)?) => {
        $crate::__message!($kind $record $usage; $crate::Current, None, $message)
    };
    ($kind:ident $record:ident $usage:literal; $peer:expr, None, $message:expr $(,)?) => {
        $crate::__message!($kind $record $usage; $peer, None::<u64>, $message)
    };
    ($kind:ident $record:ident $usage:literal; $other:expr, $message:expr $(,)?) => {
        $crate::__message!($kind $record $usage; $crate::Current, $other, $message)
    };
    ($kind:ident $record:ident $usage:literal; $peer:expr, $other:expr, $message:expr $(,)?) => {
        if $crate::__records!($kind) {
            $crate::raft::messages::$record(
                $crate::__peer!($peer),
                $crate::__read!($crate::__private::newtype::AsOptionalId, $other),
                &$crate::__content!($message),
            );
        }
    };
    ($kind:ident $record:ident $usage:literal; $($invalid:tt)*) => {
        $crate::__usage!($usage)
    };
}

/// Whether an event of this kind is recorded, printed or mirrored.
#[doc(hidden)]
#[macro_export]
macro_rules! __records {
    ($kind:ident) => {
        $crate::__private::records($crate::__private::Kind::$kind)
            || $crate::__mirrors!($crate::__private::Kind::$kind.target(), DEBUG)
    };
}

/// Reads a message. `content` explains the calls on it.
#[doc(hidden)]
#[macro_export]
macro_rules! __content {
    ($message:expr) => {
        // The value stays outside the block, whose end would drop its temporaries.
        match $crate::__private::content::Message(&$message) {
            message => {
                #[allow(unused_imports)]
                use $crate::__private::content::{Describe as _, NoPointer as _};
                let message = message.peerscope_follow().peerscope_follow().peerscope_follow().peerscope_follow();
                (&&&&message).peerscope_describe()
            }
        }
    };
}
