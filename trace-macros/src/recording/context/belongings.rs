//! What a thread has that is to be freed when it ends. All of it is one value, since each destructor more costs every thread
//! that starts an allocation and a lock of the C library; and a program may start one for each request.

use std::cell::RefCell;

use super::scope::Stack;
use crate::recording::arg::RpcId;
use crate::recording::recorder;

/// What a thread has.
pub(crate) struct Belongings {
    /// The scopes that it has entered and not left.
    pub(crate) entered: Stack,
    /// Values that are written by the program's code, until their record is.
    pub(crate) prepared: RefCell<Vec<u8>>,
    /// The RPC whose reply it got last.
    pub(crate) last_reply: RefCell<Option<RpcId>>,
}

thread_local! {
    static OWN: Belongings = const {
        Belongings { entered: Stack::new(), prepared: RefCell::new(Vec::new()), last_reply: RefCell::new(None) }
    };
}

/// Runs `run` with what this thread has; `None` once the thread is being torn down.
#[inline]
pub(crate) fn with<R>(run: impl FnOnce(&Belongings) -> R) -> Option<R> {
    OWN.try_with(run).ok()
}

impl Drop for Belongings {
    fn drop(&mut self) {
        // First, so that it ends in its test.
        recorder::thread_ends();
        self.entered.leave_all();
    }
}
