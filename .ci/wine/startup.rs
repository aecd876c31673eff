//! Replaces the statically linked part of Microsoft's C runtime, so that MSVC builds can be linked on Linux for Wine.
//! Cargo does not track this file: after changing it, run `.ci/wine/cargo clean`.
#![no_std]

unsafe extern "C" {
    fn main(count: i32, arguments: usize) -> i32;
    fn exit(status: i32) -> !;
    fn _crt_atexit(hook: extern "C" fn()) -> i32;
    fn FlsAlloc(destructor: unsafe extern "C" fn(usize)) -> u32;
    fn FlsSetValue(index: u32, value: usize) -> i32;
    fn RtlDllShutdownInProgress() -> bool;
    static callbacks: [Option<TlsCallback>; 0];
}

type TlsCallback = unsafe extern "C" fn(module: usize, reason: u32, reserved: usize);
const PROCESS_DETACH: u32 = 0;
const PROCESS_ATTACH: u32 = 1;
const THREAD_ATTACH: u32 = 2;

#[unsafe(no_mangle)]
unsafe extern "C" fn mainCRTStartup() -> ! {
    // Rust gets its arguments from the system.
    unsafe { exit(main(0, 0)) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn atexit(hook: extern "C" fn()) -> i32 {
    unsafe { _crt_atexit(hook) }
}

/// Unlike Windows, Wine 8 does not call a program's TLS callbacks at exit. A fiber-local destructor makes up for that.
#[used]
#[unsafe(link_section = ".CRT$XLY")]
static ON_ATTACH: TlsCallback = on_attach;

unsafe extern "C" fn on_attach(_: usize, reason: u32, _: usize) {
    static mut INDEX: u32 = 0;
    unsafe {
        match reason {
            PROCESS_ATTACH => INDEX = FlsAlloc(on_thread_exit),
            THREAD_ATTACH => {}
            _ => return,
        }
        FlsSetValue(INDEX, 1);
    }
}

unsafe extern "C" fn on_thread_exit(_: usize) {
    unsafe {
        if RtlDllShutdownInProgress() {
            for callback in (1..).map_while(|index| callbacks.as_ptr().wrapping_add(index).read_volatile()) {
                callback(0, PROCESS_DETACH, 1);
            }
        }
    }
}

core::arch::global_asm!(
    r#"
// Touches each page of a stack frame of RAX bytes.
.text
.globl __chkstk
__chkstk:
  push rcx
  push rax
  mov rcx, rsp
2:
  sub rcx, 4096
  test [rcx], al
  sub rax, 4096
  ja 2b
  pop rax
  pop rcx
  ret

.data
.globl _tls_index, _fltused, "??_7type_info@@6B@"
_tls_index: .quad 0
_fltused: .quad 0
"??_7type_info@@6B@": .quad 0

// The TLS directory: the bounds of the thread-local data, and the callbacks, which the linker sorts by section name.
.section .tls,"dw"
tls_start: .quad 0
.section .tls$ZZZ,"dw"
tls_end: .quad 0
.section .CRT$XLA,"dr"
.p2align 3
callbacks: .quad 0
.section .CRT$XLZ,"dr"
.p2align 3
.quad 0
.section .rdata,"dr"
.p2align 3
.globl _tls_used, callbacks
_tls_used: .quad tls_start, tls_end, _tls_index, callbacks+8, 0
"#
);
