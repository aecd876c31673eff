//! Closes the trace when the process ends.

use super::{busy, started};

pub(super) fn at_exit(status: Option<i32>) {
    if finish(status.map_or("exit".to_owned(), |status| format!("exit {status}"))) {
        crate::recording::test_hooks::has_ended(status);
    }
}

/// Records `process.end` and closes the trace, if this process has one.
pub(super) fn finish(how: String) -> bool {
    // A forked child that has said nothing has no last word either.
    let Some(recorder) = started() else { return false };
    busy(|| recorder.file.make_room_for_last_words());
    // This thread has nothing more to wait for; what it holds, it holds until the end.
    crate::recording::context::task::retire();
    crate::recording::lifecycle::process_end(how);
    recorder.slots.take_back();
    busy(|| {
        recorder.definitions.clock_pair(&recorder.target());
        // What no thread writes any more gets its sum now: a short run fills no chunk, and would have none at all.
        recorder.definitions.seal();
        let slots = recorder.pool().seal();
        recorder.slots.lock().free.extend(slots);
        recorder.slots.seal();
        recorder.file.close();
    });
    true
}
