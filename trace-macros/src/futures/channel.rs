//! Tracked channels, as in [`futures::channel`].

mod message;
pub mod mpsc;
pub mod oneshot;
