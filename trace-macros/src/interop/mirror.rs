//! *Mirrors* each Peerscope event as an ordinary `tracing` event, so that subscribers such as a `fmt` layer see it too.
//!
//! The event is written to the trace first, so no `tracing` filter can remove it from there.

/// Whether a subscriber may want events of this level. It costs one load, and is false if no subscriber is set.
#[cfg(feature = "tracing")]
#[doc(hidden)]
#[macro_export]
macro_rules! __mirrors {
    ($target:expr, $level:ident) => {
        $crate::__private::tracing::level_enabled!($crate::__private::tracing::Level::$level)
    };
}

/// Without the `tracing` feature, there are no subscribers.
#[cfg(not(feature = "tracing"))]
#[doc(hidden)]
#[macro_export]
macro_rules! __mirrors {
    ($target:expr, $level:ident) => {
        false
    };
}

/// Emits an event to `tracing`. Numbers, booleans and strings keep their types, and other values are formatted.
#[cfg(feature = "tracing")]
#[doc(hidden)]
#[macro_export]
macro_rules! __mirror {
    (($($peer:expr)?) $target:expr, $level:ident, ($($message:tt)+) $(($value:ident $name:literal $format:literal))*) => {{
        #[allow(unused_imports)]
        use $crate::__private::{FormattedArg as _, TypedArg as _};
        let peer = $crate::__peer!($($peer)?);
        $crate::__private::tracing::event!(
            target: $target,
            $crate::__private::tracing::Level::$level,
            {
                "peerscope.peer" = $crate::__private::tracing::field::display($crate::__private::Label(peer)),
                term = $crate::__private::term_of(peer),
                $($name = (&$crate::__private::Named($value)).peerscope_mirror(format_args!($format, $value)),)*
            },
            $($message)+
        )
    }};
}

/// Emits a line of `dprintf!` to `tracing`. As with `tracing`'s own macros, its target is the module of the call.
#[cfg(feature = "tracing")]
#[doc(hidden)]
#[macro_export]
macro_rules! __mirror_line {
    (
        $peer:ident $topic:literal $level:ident ($($message:tt)+) [$($term:ident)?] ($stated_term:expr)
        $(($value:ident $name:literal))*
    ) => {
        if $crate::__mirrors!(module_path!(), $level) {
            let _mirroring = $crate::__private::Mirroring::begin();
            $crate::__private::tracing::event!(
                $crate::__private::tracing::Level::$level,
                {
                    "peerscope.peer" = $crate::__private::tracing::field::display($crate::__private::Label($peer)),
                    topic = $crate::__private::named_topic($topic),
                    $($term = $stated_term.or_else(|| $crate::__private::term_of($peer)),)?
                    $($name = (&$crate::__private::Named($value)).peerscope_mirror(format_args!("{}", $value)),)*
                },
                $($message)+
            );
        }
    };
}

/// Without the `tracing` feature, there are no subscribers.
#[cfg(not(feature = "tracing"))]
#[doc(hidden)]
#[macro_export]
macro_rules! __mirror_line {
    ($($line:tt)*) => {};
}

/// Without the feature `tracing` the compiler still checks the template.
#[cfg(not(feature = "tracing"))]
#[doc(hidden)]
#[macro_export]
macro_rules! __mirror {
    (($($peer:expr)?) $target:expr, $level:ident, ($($message:tt)+) $(($value:ident $name:literal $format:literal))*) => {
        if false {
            let _ = (format_args!($($message)+), $($value,)*);
        }
    };
}

use std::fmt;

use crate::recording::context::peer::InScope;

/// Shows the peer of an event.
#[derive(Debug)]
pub struct Label<'a, P>(pub &'a P);

impl<P: InScope> fmt::Display for Label<'_, P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        use peerscope_format::value::Value;
        // Clone the id first: `out` is the subscriber's code, which might leave the scope.
        match self.0.with_scope(|scope| scope.scope().peer.clone()) {
            Some(Value::U64(number)) => write!(out, "{number}"),
            Some(Value::I64(number)) => write!(out, "{number}"),
            Some(Value::Text(text)) => out.write_str(&text),
            _ => out.write_str("-"),
        }
    }
}

/// The field that every mirrored event has.
#[cfg(feature = "tracing")]
pub(crate) const PEER_FIELD: &str = "peerscope.peer";

/// Returns the current term of a peer, if it is known.
#[cfg(feature = "tracing")]
pub fn term_of(peer: &impl InScope) -> Option<u64> {
    peer.with_scope(|scope| scope.scope().encoded_term().checked_sub(1))
}

/// Returns the topic of a line, unless it was given none.
#[cfg(feature = "tracing")]
pub fn named_topic(topic: &str) -> Option<&str> {
    (topic != peerscope_format::print::DEFAULT_TOPIC).then_some(topic)
}

#[cfg(all(feature = "tracing", feature = "log"))]
thread_local! {
    static IS_MIRRORING: std::cell::Cell<bool> = const { std::cell::Cell::new(false) };
}

/// Marks the time in which this thread passes a line to `tracing`. That may pass it on to `log`, where nothing else
/// tells it from the program's other lines, and the bridge would record it a second time.
#[cfg(feature = "tracing")]
#[derive(Debug)]
pub struct Mirroring {
    /// A `Display` may log while its line is mirrored.
    #[cfg(feature = "log")]
    was_mirroring: bool,
}

#[cfg(feature = "tracing")]
impl Mirroring {
    /// Lasts until the result is dropped.
    #[inline(always)]
    pub fn begin() -> Self {
        Mirroring {
            #[cfg(feature = "log")]
            was_mirroring: IS_MIRRORING.replace(true),
        }
    }
}

#[cfg(all(feature = "tracing", feature = "log"))]
impl Drop for Mirroring {
    #[inline]
    fn drop(&mut self) {
        IS_MIRRORING.set(self.was_mirroring);
    }
}

/// Whether this thread is passing a line to `tracing`.
#[cfg(all(feature = "tracing", feature = "log"))]
pub(crate) fn is_mirroring() -> bool {
    IS_MIRRORING.get()
}

#[cfg(all(not(feature = "tracing"), feature = "log"))]
pub(crate) fn is_mirroring() -> bool {
    false
}
