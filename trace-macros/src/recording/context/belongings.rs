//! The thread-local state of the recorder that must be dropped when a thread exits.
//!
//! All of it is kept in one value. Each additional thread-local destructor costs every new thread an allocation and a
//! lock in the C library, and a program may start a thread for each request.

use std::cell::RefCell;

use super::scope::Stack;
use crate::recording::arg::RpcId;
use crate::recording::recorder;

/// The thread-local state that has a destructor.
pub(crate) struct Belongings {
    /// The scopes that the thread has entered and not left.
    pub(crate) entered: Stack,
    /// The buffer for arguments that user code has encoded. They stay here until their record is written.
    pub(crate) prepared: RefCell<Vec<u8>>,
    /// The RPC that returned last on this thread.
    pub(crate) last_reply: RefCell<Option<RpcId>>,
}

thread_local! {
    static OWN: Belongings = const {
        Belongings { entered: Stack::new(), prepared: RefCell::new(Vec::new()), last_reply: RefCell::new(None) }
    };
}

/// Runs `run` with this thread's state. Returns `None` once the thread is being torn down.
#[inline]
pub(crate) fn with<R>(run: impl FnOnce(&Belongings) -> R) -> Option<R> {
    OWN.try_with(run).ok()
}

impl Drop for Belongings {
    fn drop(&mut self) {
        // Record the thread's end before leaving its scopes, so that the event belongs to the thread's test.
        recorder::thread_ends();
        self.entered.leave_all();
    }
}
