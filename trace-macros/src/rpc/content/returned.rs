//! Finds the reply in what a call or a handler evaluates to, such as `Result<Result<Reply, Status>, Elapsed>`.
//!
//! An inherent `peerscope_open` takes off one `Result` or `Option`. Method resolution falls back to [`Opened`] for any other type.

use std::any::type_name;

/// The reply, or the outcome that stands for none.
#[derive(Debug)]
pub struct Returned<'a, T>(pub Result<&'a T, &'static str>);

impl<'a, T, E> Returned<'a, Result<T, E>> {
    /// Takes off the `Result`.
    pub fn peerscope_open(self) -> Returned<'a, T> {
        // tokio, tower and others all give their error of a time limit this name.
        let outcome = if type_name::<E>().ends_with("::Elapsed") { "timeout" } else { "error" };
        Returned(self.0.and_then(|result| result.as_ref().map_err(|_| outcome)))
    }
}

impl<'a, T> Returned<'a, Option<T>> {
    /// Takes off the `Option`.
    pub fn peerscope_open(self) -> Returned<'a, T> {
        Returned(self.0.and_then(|reply| reply.as_ref().ok_or("error")))
    }
}

/// The fallback for a value that is the reply.
pub trait Opened: Sized {
    /// Returns it.
    fn peerscope_open(self) -> Self {
        self
    }
}

impl<T> Opened for Returned<'_, T> {}
