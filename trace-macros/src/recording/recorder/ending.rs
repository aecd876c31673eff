//! Finishes the trace when the process exits, or aborts on a panic.
//!
//! It records the final `process.end` event, writes the checksums of the chunks that are no longer in use, and closes
//! the file.

use super::{busy, started};

pub(super) fn at_exit(status: Option<i32>) {
    if finish(status.map_or("exit".to_owned(), |status| format!("exit {status}"))) {
        crate::recording::test_hooks::has_ended(status);
    }
}

/// Records `process.end` and closes the trace, if this process has one.
pub(super) fn finish(how: String) -> bool {
    // A forked child that has recorded nothing has no trace to finish.
    let Some(recorder) = started() else { return false };
    busy(|| recorder.file.reserve_exit_chunks());
    // This thread waits for nothing more. The locks that it holds stay held until the end.
    crate::recording::context::task::retire();
    crate::recording::lifecycle::process_end(how);
    recorder.slots.take_back();
    busy(|| {
        recorder.definitions.clock_pair(&recorder.target());
        // Checksum the chunks that no thread is writing. A short run fills no chunk, so it would otherwise have no
        // checksums.
        recorder.definitions.seal();
        let slots = recorder.pool().seal();
        recorder.slots.lock().free.extend(slots);
        recorder.slots.seal();
        recorder.file.close();
    });
    true
}
