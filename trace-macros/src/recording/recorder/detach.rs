//! Completes the trace on Windows after `std::process::exit`, which skips the C runtime's exit hooks.
//!
//! The loader still runs TLS callbacks, but only after it has killed all other threads. A lock that one of them held is
//! never released, so in that case the trace is left as after a crash.

use std::cell::Cell;
use std::ffi::c_void;
use std::sync::Mutex;
use std::sync::atomic::Ordering;

use windows_sys::Win32::System::Console::SetConsoleCtrlHandler;

use super::ending::at_exit;
use super::{OFF, STATE, started};

/// Sections are sorted by name: this runs before `.CRT$XLB`, from which std runs thread-local destructors.
#[used]
#[unsafe(link_section = ".CRT$XLAB")]
static CALLBACK: extern "system" fn(*mut c_void, u32, *mut c_void) = on_loader_event;

thread_local! {
    /// Ctrl-C ends a process by the same call as `exit`, on the thread that ran the console's handlers. It must not
    /// look like a normal exit, which would hide a hang.
    static IS_INTERRUPT: Cell<bool> = const { Cell::new(false) };
}

pub(super) fn watch() {
    #[link(name = "kernel32")]
    unsafe extern "system" {
        fn GetModuleHandleExW(flags: u32, address: *const c_void, module: *mut *mut c_void) -> i32;
    }
    const PIN: u32 = 1;
    const FROM_ADDRESS: u32 = 4;
    // Using the address of the callback also keeps the linker from discarding it.
    // SAFETY: the first call keeps this module loaded even if it is a plugin, so the handler stays valid.
    unsafe {
        GetModuleHandleExW(PIN | FROM_ADDRESS, (&raw const CALLBACK).cast(), &mut std::ptr::null_mut());
        SetConsoleCtrlHandler(Some(on_console_event), 1);
    }
}

/// Passes the event on to the next handler.
extern "system" fn on_console_event(_event: u32) -> i32 {
    IS_INTERRUPT.set(true);
    0
}

extern "system" fn on_loader_event(_module: *mut c_void, reason: u32, _reserved: *mut c_void) {
    const DLL_PROCESS_DETACH: u32 = 0;
    let Some(recorder) = started().filter(|_| reason == DLL_PROCESS_DETACH) else { return };
    let can_complete = is_free(&recorder.definitions.tables)
        && is_free(&recorder.pool)
        && is_free(&recorder.slots.0.0)
        && recorder.objects.as_ref().is_none_or(|objects| is_free(&objects.pinned))
        && recorder.file.growing.try_lock().is_ok_and(|growing| !growing.closed);
    if can_complete && !IS_INTERRUPT.get() {
        at_exit(None);
    }
    // Destructors must not wait for those locks either.
    STATE.now.store(OFF, Ordering::Relaxed);
}

fn is_free<T>(mutex: &Mutex<T>) -> bool {
    mutex.try_lock().is_ok()
}
