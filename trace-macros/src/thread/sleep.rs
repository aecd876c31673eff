//! A drop-in replacement for `std::thread::sleep` that records the start, the requested duration and the end of each
//! sleep in the trace.

use std::time::Duration;

use peerscope_format::vocabulary::Kind;

use crate::recording::context::task;
use crate::recording::site::Site;
use crate::tracking::seen::Seen;

/// As [`std::thread::sleep`].
#[track_caller]
pub fn sleep(duration: Duration) {
    static SLEEP: Site = Site::primitive(Kind::Sleep, &["for", "thread"]);
    static END: Site = Site::primitive(Kind::SleepEnd, &[]);
    let seen = Seen::here();
    if let Some(seen) = seen {
        seen.record(&SLEEP, &(u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX), task::blocks()));
    }
    std::thread::sleep(duration);
    if let Some(seen) = seen {
        seen.record(&END, &());
    }
}

/// As [`std::thread::sleep_ms`].
#[deprecated(note = "replaced by `sleep`")]
#[track_caller]
pub fn sleep_ms(ms: u32) {
    sleep(Duration::from_millis(u64::from(ms)));
}
