//! The `select!` and `select_biased!` macros for tracked crossbeam channels.
//!
//! They accept crossbeam's syntax, and expand to calls on this crate's [`Select`](super::Select), which records the
//! wait.

/// As [`crossbeam_channel::select!`]: waits for several operations and runs the first that is ready.
///
/// A case is `recv(receiver) -> result => body`, `send(sender, value) -> result => body`, `default => body` (nothing is
/// possible now), or `default(timeout) => body` (nothing was possible in time). All its events carry the line of the
/// macro.
#[macro_export]
#[doc(hidden)]
macro_rules! __crossbeam_select {
    ($($cases:tt)*) => { $crate::__crossbeam_cases!(@parse new [] [] $($cases)*) };
}

/// As [`crossbeam_channel::select_biased!`]: as [`select!`](super::select!), but the first case that is possible goes
/// first.
#[macro_export]
#[doc(hidden)]
macro_rules! __crossbeam_select_biased {
    ($($cases:tt)*) => { $crate::__crossbeam_cases!(@parse new_biased [] [] $($cases)*) };
}

/// `@parse` turns each case into `{operation handle index (channel) (value) (pattern) (body)}`, with two fresh
/// identifiers. `@bind` evaluates the channels, `@select` selects an operation, and `@complete` performs it.
#[macro_export]
#[doc(hidden)]
macro_rules! __crossbeam_cases {
    // A body ends with a comma, or is a block, or is the last.
    (@parse $new:ident $cases:tt $default:tt recv($channel:expr $(,)?) -> $result:pat => $body:expr, $($rest:tt)*) => {
        $crate::__crossbeam_cases!(@add $new $cases $default {recv handle index ($channel) () ($result) ($body)} $($rest)*)
    };
    (@parse $new:ident $cases:tt $default:tt recv($channel:expr $(,)?) -> $result:pat => $body:block $($rest:tt)*) => {
        $crate::__crossbeam_cases!(@add $new $cases $default {recv handle index ($channel) () ($result) ($body)} $($rest)*)
    };
    (@parse $new:ident $cases:tt $default:tt recv($channel:expr $(,)?) -> $result:pat => $body:expr) => {
        $crate::__crossbeam_cases!(@add $new $cases $default {recv handle index ($channel) () ($result) ($body)})
    };
    (@parse $new:ident $cases:tt $default:tt
        send($channel:expr, $value:expr $(,)?) -> $result:pat => $body:expr, $($rest:tt)*
    ) => {
        $crate::__crossbeam_cases!(
            @add $new $cases $default {send handle index ($channel) ($value) ($result) ($body)} $($rest)*
        )
    };
    (@parse $new:ident $cases:tt $default:tt
        send($channel:expr, $value:expr $(,)?) -> $result:pat => $body:block $($rest:tt)*
    ) => {
        $crate::__crossbeam_cases!(
            @add $new $cases $default {send handle index ($channel) ($value) ($result) ($body)} $($rest)*
        )
    };
    (@parse $new:ident $cases:tt $default:tt send($channel:expr, $value:expr $(,)?) -> $result:pat => $body:expr) => {
        $crate::__crossbeam_cases!(@add $new $cases $default {send handle index ($channel) ($value) ($result) ($body)})
    };
    (@parse $new:ident $cases:tt [] default $(($($timeout:expr $(,)?)?))? => $body:expr, $($rest:tt)*) => {
        $crate::__crossbeam_cases!(@parse $new $cases [($($($timeout)?)?) ($body)] $($rest)*)
    };
    (@parse $new:ident $cases:tt [] default $(($($timeout:expr $(,)?)?))? => $body:block $($rest:tt)*) => {
        $crate::__crossbeam_cases!(@parse $new $cases [($($($timeout)?)?) ($body)] $($rest)*)
    };
    (@parse $new:ident $cases:tt [] default $(($($timeout:expr $(,)?)?))? => $body:expr) => {
        $crate::__crossbeam_cases!(@parse $new $cases [($($($timeout)?)?) ($body)])
    };
    (@parse $new:ident $cases:tt $default:tt) => {
        $crate::__crossbeam_cases!(@bind $new $cases $default $cases)
    };
    (@parse $new:ident $cases:tt $default:tt $($wrong:tt)+) => {
        compile_error!(concat!(
            "expected `recv(receiver) -> result => body`, `send(sender, value) -> result => body`, or one \
            `default => body` or `default(timeout) => body`, found `", stringify!($($wrong)+), "`"
        ))
    };

    // Macro hygiene gives each added case its own `handle` and `index`.
    (@add $new:ident [$($cases:tt)*] $default:tt $case:tt $($rest:tt)*) => {
        $crate::__crossbeam_cases!(@parse $new [$($cases)* $case] $default $($rest)*)
    };

    // Bind with `match`, so that temporaries live as long as the select.
    (@bind $new:ident $cases:tt $default:tt
        [{$operation:ident $handle:ident $index:ident ($channel:expr) $value:tt $result:tt $body:tt} $($rest:tt)*]
    ) => {
        match &$channel {
            $handle => $crate::__crossbeam_cases!(@bind $new $cases $default [$($rest)*]),
        }
    };
    (@bind $new:ident [$({$operation:ident $handle:ident $index:ident $channel:tt $value:tt $result:tt $body:tt})*]
        $default:tt []
    ) => {{
        let mut select = $crate::crossbeam::channel::Select::$new();
        $( let $index = $crate::crossbeam::channel::Select::$operation(&mut select, $handle); )*
        $crate::__crossbeam_cases!(
            @select select $default [$({$operation $handle $index $value $result $body})*]
        )
    }};

    // Everything that borrows the channels is moved before a body runs, so that the body can borrow their owner
    // mutably.
    (@select $select:ident [] $cases:tt) => {{
        let selected = $crate::crossbeam::channel::Select::select(&mut { $select });
        $crate::__crossbeam_cases!(@complete selected $cases)
    }};
    (@select $select:ident [() ($default:expr)] $cases:tt) => {
        $crate::__crossbeam_cases!(
            @or_default ($crate::crossbeam::channel::Select::try_select(&mut { $select })) ($default) $cases
        )
    };
    (@select $select:ident [($timeout:expr) ($default:expr)] $cases:tt) => {
        $crate::__crossbeam_cases!(
            @or_default ($crate::crossbeam::channel::Select::select_timeout(&mut { $select }, $timeout)) ($default) $cases
        )
    };
    (@or_default ($attempt:expr) ($default:expr) $cases:tt) => {{
        let attempt = $attempt;
        // Avoid `match`, which would move out of only a part of `attempt`.
        if ::core::result::Result::is_ok(&attempt) {
            let selected = ::core::result::Result::unwrap(attempt);
            $crate::__crossbeam_cases!(@complete selected $cases)
        } else {
            ::core::mem::drop(attempt);
            $default
        }
    }};

    (@complete $selected:ident
        [$({$operation:ident $handle:ident $index:ident ($($value:expr)?) ($result:pat) ($body:expr)})*]
    ) => {
        $( if $crate::crossbeam::channel::SelectedOperation::index(&$selected) == $index {
            let $result = $crate::crossbeam::channel::SelectedOperation::$operation($selected, $handle $(, $value)?);
            $body
        } else )* {
            ::core::unreachable!("it is the index of a case")
        }
    };
}
