//! A panic hook that records each panic in the trace.
//!
//! The hook runs before unwinding, so the trace shows the locks that the task still holds. It also runs before a
//! program built with `panic = "abort"` is terminated.
//!
//! At that moment it is unknown whether the panic will be caught. It is therefore recorded as a log line (level
//! `error`, topic `panic`), not as the end of a task. If it does end a thread, a task or the process, the later
//! `task.end` or `process.end` event shows that.

use std::panic::PanicHookInfo;

use peerscope_format::filter::PANIC_TOPIC;

use super::recorder;
use crate::recording::context::scope::with_current;
use crate::recording::context::task;
use crate::recording::context::test_scope::LAST_PANIC;
use crate::recording::site::Site;
use crate::recording::urgency::Urgency;

/// Installs a hook that records each panic and then calls the previous hook.
pub(super) fn record_all() {
    crate::recording::globals::wrap_panic_hook(|panic, before| {
        record(panic);
        before(panic);
        // Nothing can catch this panic, and no exit handler will run.
        if cfg!(panic = "abort") {
            super::ending::finish("panic".to_owned());
        }
    });
}

/// Records a panic. It must not panic itself, because that would abort the process.
fn record(panic: &PanicHookInfo<'_>) {
    static PANIC: Site = Site::log("", "error", PANIC_TOPIC, "panicked: {message}", &["message"]);
    let Some(recorder) = recorder() else { return };
    let _urgent = Urgency::Failure.raise();
    let message = panic.payload_as_str().unwrap_or("(no message)");
    // A thread that is being torn down has no test to fail.
    let _ = LAST_PANIC.try_with(|last| last.set(Some(message.to_owned())));
    let line = panic.location().map_or_else(String::new, |place| format!("{}:{}", place.file(), place.line()));
    with_current(|scope| PANIC.record_in(recorder, scope, &(message,), &line));
    // A tracked task records its own outcome, and its executor catches the panic.
    if task::is_thread() {
        super::writer::thread_panics();
    }
}
