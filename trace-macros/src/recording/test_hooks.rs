//! Hidden entry points for the guard in `peerscope_analyzer::testing`, which checks a test's trace from inside the
//! test's own process. They expose recorder state that no other user needs, such as the current time and task id.

use std::sync::OnceLock;

use crate::recording::context::task;
use crate::recording::recorder::started;

/// Returns the current time, in the ticks of this process's trace. Events with a later timestamp happened later.
pub fn now() -> Option<u64> {
    started().map(|recorder| recorder.now())
}

/// Returns the trace id of the task that this thread is running.
pub fn current_task() -> u64 {
    task::current_id()
}

/// Marks this thread as a helper, which is not counted when deciding whether a waiting thread is the program's only
/// one.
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

/// Registers `hook` to be called after the process has recorded its final event, with the exit status if it is known.
///
/// Only the first hook is kept. A process that is killed or aborts does not call it. A forked child calls it too, if
/// the child has recorded something.
pub fn at_end(hook: fn(Option<i32>)) {
    // Later callers pass the same hook.
    let _ = AT_END.set(hook);
}

pub(crate) fn has_ended(status: Option<i32>) {
    if let Some(hook) = AT_END.get() {
        hook(status);
    }
}
