//! Macros that generate the code shared by the guards of the tracked tokio `Mutex` and `RwLock`.
//!
//! They implement `Deref`, `DerefMut`, `Debug` and `Display`, and the `map` and `try_map` functions, which narrow a
//! guard to a part of the locked value.

/// Implements the access and formatting traits. Each entry is
/// `[generics] Guard => Content: read closure, write closure`.
macro_rules! guards {
    ($($generics:tt $guard:ty => $content:ty: $read:expr $(, $change:expr)?;)*) => { $(
        guards!(@read $generics $guard => $content: $read);
        $(guards!(@change $generics $guard => $content: $change);)?
    )* };
    (@read [$($generics:tt)*] $guard:ty => $content:ty: $read:expr) => {
        impl<$($generics)*> std::ops::Deref for $guard {
            type Target = $content;
            fn deref(&self) -> &$content {
                let read: fn(&Self) -> &$content = $read;
                read(self)
            }
        }

        impl<$($generics)*> std::fmt::Debug for $guard
        where
            $content: std::fmt::Debug,
        {
            fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                (**self).fmt(out)
            }
        }

        impl<$($generics)*> std::fmt::Display for $guard
        where
            $content: std::fmt::Display,
        {
            fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                (**self).fmt(out)
            }
        }
    };
    (@change [$($generics:tt)*] $guard:ty => $content:ty: $change:expr) => {
        impl<$($generics)*> std::ops::DerefMut for $guard {
            fn deref_mut(&mut self) -> &mut $content {
                let change: fn(&mut Self) -> &mut $content = $change;
                change(self)
            }
        }
    };
}
pub(super) use guards;

/// Defines `map` and `try_map` for borrowing guards. The mapped guard continues the same recorded hold. Each entry is
/// `Guard { other fields } => Mapped(&mut) <generics, in tokio's order>`.
macro_rules! maps {
    ($($guard:ident { $($(#[$on:meta])* $rest:ident)? } => $mapped:ident($($by:tt)+) <$($generic:ident$(: ?$sized:ident)?),*>;)*) => { $(
        impl<'a, T: ?Sized> $guard<'a, T> {
            #[doc = as_original!($guard::map)]
            pub fn map<$($generic$(: ?$sized)?),*>(this: Self, f: F) -> $mapped<'a, U>
            where
                F: FnOnce($($by)+ T) -> $($by)+ U,
            {
                $mapped { held: this.held, inner: original::$guard::map(this.inner, f) }
            }

            #[doc = as_original!($guard::try_map)]
            ///
            /// # Errors
            /// Returns the original guard if `f` returns `None`.
            pub fn try_map<$($generic$(: ?$sized)?),*>(this: Self, f: F) -> Result<$mapped<'a, U>, Self>
            where
                F: FnOnce($($by)+ T) -> Option<$($by)+ U>,
            {
                let $guard { held, inner $(, $(#[$on])* $rest)? } = this;
                match original::$guard::try_map(inner, f) {
                    Ok(inner) => Ok($mapped { held, inner }),
                    Err(inner) => Err($guard { held, inner $(, $(#[$on])* $rest)? }),
                }
            }
        }
    )* };
}
pub(super) use maps;

/// The same for owned guards. Each entry is `Guard[type parameters] of Content, around BorrowingGuard => Mapped(&mut)`.
macro_rules! owned_maps {
    ($($guard:ident[$($type:ident)*] of $content:ident, around $borrowing:ident => $mapped:ident($($by:tt)+) <$($generic:ident$(: ?$sized:ident)?),*>;)*) => { $(
        impl<$($type: ?Sized),*> $guard<$($type),*> {
            #[doc = as_original!($guard::map)]
            pub fn map<$($generic$(: ?$sized)?),*>(this: Self, f: F) -> $mapped<T, V>
            where
                F: FnOnce($($by)+ $content) -> $($by)+ V,
            {
                $mapped(this.0.map(|guard| $borrowing::map(guard, f)))
            }

            #[doc = as_original!($guard::try_map)]
            ///
            /// # Errors
            /// Returns the original guard if `f` returns `None`.
            pub fn try_map<$($generic$(: ?$sized)?),*>(this: Self, f: F) -> Result<$mapped<T, V>, Self>
            where
                F: FnOnce($($by)+ $content) -> Option<$($by)+ V>,
            {
                this.0.try_map(|guard| $borrowing::try_map(guard, f)).map($mapped).map_err($guard)
            }
        }
    )* };
}
pub(super) use owned_maps;
