//! Connects the recorder to the deterministic scheduler that `peerscope --simulate` links into a test program.
//!
//! The scheduler is found at run time, by symbol name. It gives the recorder its virtual clock and gets a way to read
//! the current task id, so that the events of both can be merged into one trace.

/// Gives the simulator's scheduler a callback that identifies a thread's task, and returns the simulated clock. Returns
/// `None` if the process is not simulated.
#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
pub(super) fn attach() -> Option<extern "C" fn() -> u64> {
    type Attach = extern "C" fn(extern "C" fn() -> u64) -> Option<extern "C" fn() -> u64>;

    /// Runs inside the scheduler, so it must do no more than read thread-local variables.
    extern "C" fn tasks() -> u64 {
        let [thread, current] = crate::recording::context::task::known_ids().map(|id| u32::try_from(id).unwrap_or(0));
        u64::from(thread) << 32 | u64::from(current)
    }

    // SAFETY: the name is a C string, and the scheduler's function of that name has this type. Null becomes `None`.
    let attach: Option<Attach> =
        unsafe { std::mem::transmute(libc::dlsym(libc::RTLD_DEFAULT, c"peerscope_scheduler_attach".as_ptr())) };
    attach?(tasks)
}

#[cfg(not(all(target_os = "linux", target_env = "gnu", not(miri))))]
pub(super) fn attach() -> Option<extern "C" fn() -> u64> {
    None
}

/// Makes the scheduler inject no more delays. Returns false if there is no scheduler.
#[cfg(feature = "scenario")]
pub(crate) fn end_simulated_delays() -> bool {
    #[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
    {
        // SAFETY: as in `attach`.
        let end: Option<extern "C" fn()> =
            unsafe { std::mem::transmute(libc::dlsym(libc::RTLD_DEFAULT, c"peerscope_scheduler_end_delays".as_ptr())) };
        if let Some(end) = end {
            end();
            return true;
        }
    }
    false
}
