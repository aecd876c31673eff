//! Helper macros that implement `Debug`, `Default` and `From` for this crate's drop-in replacements of locks, channels
//! and other types, so that a replacement behaves like the type that it wraps.
//!
//! In each macro call, generic parameters come last, after `for`.

/// Implements `Debug` by forwarding to a field, so that a wrapper prints like the original:
/// `debug!(Sender<T> => inner, for T: Debug)`.
macro_rules! debug {
    ($wrapper:ty => $field:tt $(, for $($generics:tt)+)?) => {
        impl$(<$($generics)+>)? std::fmt::Debug for $wrapper {
            fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                std::fmt::Debug::fmt(&self.$field, out)
            }
        }
    };
}

/// Implements `Default` by forwarding to `new`, which records the caller's location.
macro_rules! default {
    ($wrapper:ty $(, for $($generics:tt)+)?) => {
        impl$(<$($generics)+>)? Default for $wrapper {
            #[track_caller]
            fn default() -> Self {
                Self::new()
            }
        }
    };
}

/// Implements `Default`, `From` and `Debug` for a lock that has `new(value)` and keeps the original in a field.
macro_rules! lock_traits {
    ($lock:ident => $field:tt) => {
        impl<T: Default> Default for $lock<T> {
            #[track_caller]
            fn default() -> Self {
                $lock::new(T::default())
            }
        }

        impl<T> From<T> for $lock<T> {
            #[track_caller]
            fn from(value: T) -> Self {
                $lock::new(value)
            }
        }

        crate::forward::debug!($lock<T> => $field, for T: ?Sized + std::fmt::Debug);
    };
}

pub(crate) use {debug, default, lock_traits};
