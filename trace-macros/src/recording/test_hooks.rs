//! What the guard of tests in `peerscope_analyzer::testing` asks of the recorder of its own process. Nobody else needs it.

use std::sync::OnceLock;

use crate::recording::context::task;
use crate::recording::recorder::started;

/// This moment, in ticks of the trace that this process writes: what bears a later time came later.
pub fn now() -> Option<u64> {
    started().map(|recorder| recorder.now())
}

/// The id in the trace of what this thread runs now.
pub fn current_task() -> u64 {
    task::current_id()
}

/// This thread merely looks on: whoever waits as the only thread of the program is alone in spite of it.
pub fn look_on() {
    task::look_on();
}

/// The message of the panic that is unwinding this thread.
pub fn panic_message() -> String {
    crate::recording::context::test_scope::panic_message()
}

/// Ends `test` at the source line where it began, because the caller's line is not in the user's code.
pub fn end_test(mut test: crate::Test, verdict: Result<(), &str>) {
    test.finish(verdict, test.begun_at);
}

static AT_END: OnceLock<fn(Option<i32>)> = OnceLock::new();

/// Has `hook` called when the process has written its last word, with its exit status where that is known. The first hook stays.
/// A process that is killed or aborts calls none; a forked child that has recorded something calls it as well.
pub fn at_end(hook: fn(Option<i32>)) {
    // Whoever asks again asks for the same.
    let _ = AT_END.set(hook);
}

pub(crate) fn has_ended(status: Option<i32>) {
    if let Some(hook) = AT_END.get() {
        hook(status);
    }
}
