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
        $crate::__private::tracing::event!(
            target: $target,
            $crate::__private::tracing::Level::$level,
            {
                "peerscope.peer" = $crate::__private::tracing::field::display(
                    $crate::__private::Label($crate::__peer!($($peer)?))
                ),
                $($name = (&$crate::__private::Named($value)).peerscope_mirror(format_args!($format, $value)),)*
            },
            $($message)+
        )
    }};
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
