//! A macro that defines `Iter`, `TryIter` and `IntoIter` for a tracked channel receiver. The wrappers of `std` and
//! `crossbeam` share it, because their iterators are alike.
//!
//! Each receive through an iterator is recorded with the source line that created the iterator.

/// Defines the iterators and `IntoIterator` for the `Receiver` in scope. `$original` is the module of the original
/// types.
macro_rules! iterators {
    ($original:ident) => {
        iterators!(@each $original
            Iter<'a, T> of [&'a Receiver<T>] by recv_as,
            TryIter<'a, T> of [&'a Receiver<T>] by try_recv_as,
            IntoIter<T> of [Receiver<T>] by recv_as
        );

        impl<T> Receiver<T> {
            #[doc = concat!("As [`Receiver::iter`](", stringify!($original), "::Receiver::iter).")]
            /// Its receives carry the line of this call.
            #[track_caller]
            pub fn iter(&self) -> Iter<'_, T> {
                Iter { receiver: self, line: Line::here() }
            }

            #[doc = concat!("As [`Receiver::try_iter`](", stringify!($original), "::Receiver::try_iter).")]
            /// Its receives carry the line of this call.
            #[track_caller]
            pub fn try_iter(&self) -> TryIter<'_, T> {
                TryIter { receiver: self, line: Line::here() }
            }
        }

        impl<'a, T> IntoIterator for &'a Receiver<T> {
            type Item = T;
            type IntoIter = Iter<'a, T>;
            #[track_caller]
            fn into_iter(self) -> Iter<'a, T> {
                self.iter()
            }
        }

        impl<T> IntoIterator for Receiver<T> {
            type Item = T;
            type IntoIter = IntoIter<T>;
            #[track_caller]
            fn into_iter(self) -> IntoIter<T> {
                IntoIter { receiver: self, line: Line::here() }
            }
        }
    };
    (@each $original:ident $($name:ident<$($generic:tt),*> of [$receiver:ty] by $receive:ident),*) => { $(
        #[doc = concat!("As [`", stringify!($name), "`](", stringify!($original), "::", stringify!($name), ").")]
        pub struct $name<$($generic),*> {
            receiver: $receiver,
            line: Line,
        }

        impl<$($generic),*> Iterator for $name<$($generic),*> {
            type Item = T;
            fn next(&mut self) -> Option<T> {
                self.receiver.$receive(self.line.seen()).ok()
            }
        }

        impl<$($generic),*> std::fmt::Debug for $name<$($generic),*> {
            fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                out.pad(concat!(stringify!($name), " { .. }"))
            }
        }
    )* };
}
pub(crate) use iterators;
