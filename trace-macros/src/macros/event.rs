//! The macro `event!`, and the expansion that it shares with the typed macros.

/// Records an event of a standard [`Kind`](peerscope_format::vocabulary::Kind), or of your own.
///
/// ```
/// # let (peer, txn) = (peerscope::Peer::new(0), 7);
/// peerscope::event!(peer, Progress, of = 2, next = 7, match = 6);
/// peerscope::event!(peer, "2pc.decide", txn = txn, commit = true);
/// peerscope::event!(peer, MsgSend, msg = 1, method = "Prepare", to = 2; txn = txn);
/// peerscope::commit!(peer, 6; shard = ("users", 2));
/// ```
///
/// Your own kind is a string of the form `topic.name`. Its events have that topic, and the level `debug`.
///
/// On a standard kind, your own fields follow a semicolon, here and in the macros for single events. Numbers, booleans
/// and strings are recorded as typed values; others are formatted with `Debug`. An event has at most 12 fields.
///
/// # Compile errors
///
/// A field before the semicolon must be a standard one:
/// ```compile_fail,E0080
/// # let peer = peerscope::Peer::new(0);
/// peerscope::rpc_send!(peer, 1, "Prepare", 2, msg_trem = 3; txn = 7);
/// ```
///
/// A field after it must not be:
/// ```compile_fail,E0080
/// # let peer = peerscope::Peer::new(0);
/// peerscope::rpc_send!(peer, 1, "Prepare", 2; msgTerm = 3);
/// ```
///
/// `ts`, `sim`, `kind`, `test`, `cluster`, `peer`, `inc`, `term`, `task`, `src`, `level`, `topic` and `restored` are
/// reserved:
/// ```compile_fail,E0080
/// # let peer = peerscope::Peer::new(0);
/// peerscope::event!(peer, "2pc.decide", peer = 2);
/// ```
///
/// A field cannot be repeated:
/// ```compile_fail,E0080
/// # let peer = peerscope::Peer::new(0);
/// peerscope::event!(peer, "2pc.decide", txn = 7, txn = 8);
/// ```
///
/// Your own kind needs a topic:
/// ```compile_fail,E0080
/// # let peer = peerscope::Peer::new(0);
/// peerscope::event!(peer, "decide", txn = 7);
/// ```
///
/// It cannot be a standard kind, or in a standard family such as `rpc.` or `lock.`:
/// ```compile_fail,E0080
/// # let peer = peerscope::Peer::new(0);
/// peerscope::event!(peer, "msg.sent", txn = 7);
/// ```
#[macro_export]
macro_rules! event {
    ($peer:expr, $kind:ident $(, $($name:ident).+ = $value:expr)* $(,)? $(; $($own:tt)*)?) => {
        $crate::__fields!([($peer) $kind "debug" DEBUG] $($($name).+ = $value),* $(; $($own)*)?)
    };
    ($peer:expr, $kind:literal $(, $($own:tt)*)?) => {
        $crate::__fields!([@own (($peer) ($kind) "debug" DEBUG) [] []] $($($own)*)?)
    };
    ($($invalid:tt)*) => { $crate::__usage!("event!(peer, \"topic.name\", name = value, ...)") };
}

/// Calls `__event!` with `head` and the user's fields, which are standard ones up to the semicolon.
#[doc(hidden)]
#[macro_export]
macro_rules! __fields {
    ([$($head:tt)*]) => { $crate::__event!($($head)*) };
    (
        [$($head:tt)*] $($($name:ident).+ = $value:expr),* $(,)?
        $(; $($($own:ident).+ = $own_value:expr),* $(,)?)?
    ) => {
        $crate::__private::quote_names!($crate::__event!(
            $($head)* $(#[$($name).+] ($value))* $(; $(#[$($own).+] ($own_value))*)?
        ))
    };
    ($($invalid:tt)*) => { compile_error!("expected fields of the form `name = value`, separated by commas") };
}

/// The error for arguments that fit no form of a macro.
#[doc(hidden)]
#[macro_export]
macro_rules! __usage {
    ($usage:literal) => {
        compile_error!(concat!("expected `", $usage, "`"))
    };
}

/// The common expansion of all typed event macros. It first binds each value to a variable, so that it is evaluated
/// once. Macro hygiene gives each step of the recursion a distinct `value` variable.
#[doc(hidden)]
#[macro_export]
macro_rules! __event {
    (@bind $head:tt [$($bound:tt)*] $name:literal ($value:expr) $($rest:tt)*) => {
        $crate::__event!(@bind $head [$($bound)* ($name value ($crate::__field!($head $name $value)))] $($rest)*)
    };
    (@bind $head:tt $standard:tt $(; $($own:tt)*)?) => {
        $crate::__event!(@own $head $standard [] $($($own)*)?)
    };
    (@own $head:tt $standard:tt [$($bound:tt)*] $name:literal ($value:expr) $($rest:tt)*) => {
        $crate::__event!(@own $head $standard [$($bound)* ($name value ($value))] $($rest)*)
    };
    (
        @own (($($peer:expr)?) $kind:tt $level:literal $LEVEL:ident)
        [$(($name:literal $value:ident ($expr:expr)))*]
        [$(($own_name:literal $own:ident ($own_expr:expr)))*]
    ) => {{
        static PEERSCOPE_SITE: $crate::__private::Site = {
            $(assert!(
                !$crate::__private::is_reserved($own_name),
                concat!("the field name `", $own_name, "` is reserved for all events; choose another name"),
            );)*
            $crate::__kind!(site $kind $level [$($name)*] [$($own_name)*]).with_own(&[$($name,)* $($own_name,)*])
        };
        let recording = PEERSCOPE_SITE.is_recorded();
        if recording || PEERSCOPE_SITE.is_printed() || $crate::__mirrors!($crate::__kind!(target $kind), $LEVEL) {
            #[allow(unused_imports)]
            use $crate::__private::{FormattedArg as _, TypedArg as _};
            match ($crate::__peer!($($peer)?), $(&$expr,)* $(&$own_expr,)*) {
                (peer, $($value,)* $($own,)*) => match ($($crate::__once!($own "{:?}"),)*) {
                    ($($own,)*) => {
                        if recording {
                            $crate::__private::emit(&PEERSCOPE_SITE, peer, (
                                $($value,)* $($crate::__private::ToArg::to_arg($own),)*
                            ));
                        }
                        if PEERSCOPE_SITE.is_printed() {
                            $crate::__private::print_event(&PEERSCOPE_SITE, peer, (
                                $($value,)* $($crate::__private::ToArg::to_arg($own),)*
                            ));
                        }
                        $crate::__mirror!(
                            (peer) $crate::__kind!(target $kind), $LEVEL, ("{}", $crate::__kind!(name $kind))
                            $(($value $name "{:?}"))* $(($own $own_name "{:?}"))*
                        );
                    }
                },
            }
        }
    }};
    (@own $($invalid:tt)*) => {
        compile_error!("a kind of your own has no standard fields; write a comma in place of the semicolon")
    };
    ($peer:tt $kind:ident $(.$restored:ident)? $level:literal $LEVEL:ident $($fields:tt)*) => {
        $crate::__event!(@bind ($peer ($kind $($restored)?) $level $LEVEL) [] $($fields)*)
    };
}

/// The parts of an event's expansion that differ between a standard kind and one of the user's own.
#[doc(hidden)]
#[macro_export]
macro_rules! __kind {
    (name ($kind:ident $($restored:ident)?)) => { $crate::__private::Kind::$kind.name() };
    (name ($kind:literal)) => { $kind };
    (target ($kind:ident $($restored:ident)?)) => { $crate::__private::Kind::$kind.target() };
    (target ($kind:literal)) => { $crate::__private::topic_of(concat!("peerscope::", $kind)) };
    (site ($kind:ident $($restored:ident)?) $level:literal [$($name:literal)*] [$($own:literal)*]) => {{
        $(assert!(
            !matches!($name.as_bytes(), b"term"),
            "`term` is the peer's own term, which every event has; write `msg_term` for the term in a message",
        );)*
        $(assert!(
            $crate::__private::Kind::$kind.has_field($name) || matches!($name.as_bytes(), b"inferred"),
            concat!(
                "unknown field `", $name, "` for event kind ", stringify!($kind),
                "; your own fields follow a semicolon",
            ),
        );)*
        $(assert!(
            !$crate::__private::is_standard($crate::__private::Kind::$kind, $own),
            concat!(
                "`", $own, "` names a standard field of event kind ", stringify!($kind),
                "; move it before the semicolon, or choose another name",
            ),
        );)*
        $crate::__private::Site::event(
            $crate::__private::Kind::$kind, concat!(file!(), ":", line!()), $level, &[$($name),*],
        )$(.$restored())?
    }};
    (site ($kind:literal) $level:literal [] [$($own:literal)*]) => {{
        assert!(
            !$crate::__private::resembles_standard($kind, &[$($own),*]),
            concat!(
                "`", $kind, "` is or resembles a standard event kind; name a standard kind without quotes, such as ",
                "`RpcSend`, or give yours another topic, such as \"app.", $kind, "\"",
            ),
        );
        assert!(
            $crate::__private::is_kind_name($kind),
            concat!("invalid event kind `", $kind, "`: expected `topic.name`, such as \"2pc.decide\""),
        );
        $crate::__private::Site::own($kind, concat!(file!(), ":", line!()), $level)
    }};
}
