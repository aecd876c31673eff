//! Makes this process a *template*: it stops before `main`, and forks once for each run of its program.
//!
//! Loading a program and preparing the scheduler take longer than most tests. The copies of a template skip that.
//! [`crate::protocol::TEMPLATE_VARIABLE`] describes the requests.

use alloc::vec::Vec;
use core::ffi::c_char;

use crate::kernel::{self, array, input};
use crate::stack::Places;

extern "C" {
    static mut environ: *const *const c_char;
}

const STDIN: i32 = 0;
const STDOUT: usize = 1;

/// Returns only in a copy, with its own environment. The template ends with its standard input.
///
/// # Safety
/// `arguments` must be the `count` arguments of `main`, and the process must have one thread.
pub(crate) unsafe fn serve(count: usize, arguments: usize, places: &mut Places) -> *const *const c_char {
    // SAFETY: no arguments.
    let (mut request, mut reply) = (Vec::new(), unsafe { kernel::call(kernel::GETPID, []) });
    while reply != 0 {
        let mut length = [0; 8];
        // SAFETY: the buffer is valid for its length.
        unsafe { kernel::call(kernel::WRITE, [STDOUT, input(&reply), 8]) };
        if kernel::read_fully(STDIN, &mut length) < length.len() {
            kernel::exit(0);
        }
        request.resize(usize::from_ne_bytes(length), 0);
        kernel::read_fully(STDIN, &mut request);
        places.receive(STDIN);
        // SAFETY: the caller's promise.
        reply = unsafe { fork_sibling() };
    }
    // SAFETY: the caller's promise.
    unsafe { apply(request.leak(), array(arguments, count)) }
}

/// As `fork`, but the copy is a child of the `peerscope` command, which can then wait for it as for any other.
///
/// # Safety
/// The process must have one thread.
unsafe fn fork_sibling() -> isize {
    const SIGCHLD: usize = 17;
    const PARENT: usize = 0x8000;
    const SET_AND_CLEAR_ID: usize = 0x120_0000;
    // The C library keeps the thread's ID there. It is the fourth argument on x86-64, and the fifth on arm64.
    let id = crate::calls::id_address();
    // SAFETY: the caller's promise, and the flags use no other argument.
    unsafe { kernel::call(kernel::CLONE, [PARENT | SET_AND_CLEAR_ID | SIGCHLD, 0, 0, id, id]) }
}

/// Gives this copy the output file, the arguments and the environment of `request`. Returns that environment.
///
/// # Safety
/// The process must have one thread.
unsafe fn apply(request: &'static [u8], arguments: &mut [*const c_char]) -> *const *const c_char {
    let [read, write] = [0, 1];
    let mut strings = request.split_inclusive(|byte| *byte == 0).map(|string| string.as_ptr().cast::<c_char>());
    let output = strings.next().unwrap_or(core::ptr::null());
    arguments.iter_mut().skip(1).zip(&mut strings).for_each(|(argument, string)| *argument = string);
    let environment = Vec::from_iter(strings.chain([core::ptr::null()])).leak().as_ptr();
    // SAFETY: the paths end with a zero, and no other thread reads the environment.
    unsafe {
        kernel::open_as(STDIN, input(c"/dev/null"), read)
            .and_then(|()| kernel::open_as(STDOUT as i32, output as usize, write))
            .unwrap_or_else(|| kernel::give_up("it cannot open its output"));
        kernel::call(kernel::DUP2, [STDOUT, 2]);
        environ = environment;
    }
    environment
}
