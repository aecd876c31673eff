//! Panics are recorded when they happen: before anything is unwound, so that whatever the task held it still holds, and before
//! a program that aborts by panics is gone.
//!
//! What becomes of a panic nobody knows at that moment, so it is a line of the log (level `error`, topic `panic`) and no end of
//! anything. If a tracked thread or task ends by it, its `task.end` says so later.

use std::panic::{self, PanicHookInfo};

use peerscope_format::filter::PANIC_TOPIC;

use super::recorder;
use crate::recording::context::scope::with_current;
use crate::recording::context::test_scope::LAST_PANIC;
use crate::recording::site::Site;

/// Has every panic recorded from now on, by a hook that hands on to the one before it.
pub(super) fn record_all() {
    // Hooks cannot be changed by who panics: a recorder that begins amid a panic has none.
    if std::thread::panicking() {
        return;
    }
    let before = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        record(panic);
        before(panic);
        // Nothing can catch this panic, and no exit handler will run.
        if cfg!(panic = "abort") {
            super::ending::finish("panic".to_owned());
        }
    }));
}

/// Must not panic: that would end the process.
fn record(panic: &PanicHookInfo<'_>) {
    static PANIC: Site = Site::log("", "error", PANIC_TOPIC, "panicked: {message}", &["message"]);
    let Some(recorder) = recorder() else { return };
    let message = panic.payload_as_str().unwrap_or("(no message)");
    // A thread that is being torn down has no test to fail.
    let _ = LAST_PANIC.try_with(|last| last.set(panic.payload_as_str().map(str::to_owned)));
    let line = panic.location().map_or_else(String::new, |place| format!("{}:{}", place.file(), place.line()));
    with_current(|scope| PANIC.record_in(recorder, scope, &(message,), &line));
}
