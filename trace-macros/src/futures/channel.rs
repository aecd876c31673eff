//! Drop-in replacements for the `mpsc` and `oneshot` channels of [`futures::channel`], which record sends, receives and
//! waits in the trace.

mod message;
pub mod mpsc;
pub mod oneshot;
