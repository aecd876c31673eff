//! A drop-in replacement for [`tokio_stream`] whose wrappers take the types of [`crate::tokio`].
//!
//! ```
//! use peerscope::{tokio, tokio_stream};
//!
//! let (_sender, receiver) = tokio::sync::mpsc::channel::<u8>(1);
//! let _stream = tokio_stream::wrappers::ReceiverStream::new(receiver);
//! ```
//!
//! Channel streams record the values that they receive. They record no waits, because the caller may stop polling at
//! any time.

pub use ::tokio_stream::*;

pub mod wrappers;
