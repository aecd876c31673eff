//! Sample: a correct use of a channel with capacity 1 (MIT 6.824 lecture 5, 38:53).
//!
//! The first send does not block, so one thread can send a value and then receive it. A second send would block.

use peerscope::sync::mpsc;

/// Sends and receives in one thread.
pub fn run() -> Result<(), String> {
    let (sender, receiver) = mpsc::named_sync_channel("c", 1);
    sender.send(true).map_err(|error| error.to_string())?;
    receiver.recv().map(drop).map_err(|error| error.to_string())
}
