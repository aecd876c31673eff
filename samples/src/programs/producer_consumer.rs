//! Sample: a correct program with several producers and one consumer on a channel (MIT 6.824 lecture 5, 40:16).
//!
//! The channel hands each value to the consumer, so no lock is needed. The lecture's producers run forever, but these
//! send a few values each. When the last producer ends, the channel closes and the consumer ends too.

use peerscope::sync::mpsc;
use peerscope::thread;

const PRODUCERS: u32 = 4;
const VALUES: u32 = 5;

/// Produces and consumes.
pub fn run() -> Result<(), String> {
    let (sender, receiver) = mpsc::named_sync_channel("c", 0);
    let produce = |producer: u32| {
        let sender = sender.clone();
        thread::spawn(move || (0..VALUES).all(|value| sender.send(producer * VALUES + value).is_ok()))
    };
    let producers: Vec<_> = (0..PRODUCERS).map(produce).collect();
    drop(sender);
    let mut values = Vec::new();
    while let Ok(value) = receiver.recv() {
        values.push(value);
    }
    for producer in producers {
        if !producer.join().unwrap() {
            return Err("the consumer went away".into());
        }
    }
    values.sort_unstable();
    let all = values.into_iter().eq(0..PRODUCERS * VALUES);
    if all { Ok(()) } else { Err("a value was lost".into()) }
}
