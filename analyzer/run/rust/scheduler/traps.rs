//! Catches what bypasses [`crate::exports`]: system calls inside the C library or in inline assembly, and readings of
//! the processor's counter, such as `rdtsc`.
//!
//! A seccomp filter turns those calls into `SIGSYS`, and the processor turns those readings into `SIGSEGV`. The program
//! must never block or replace either signal, so its calls for that are caught as well.

use alloc::vec::Vec;
use core::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use crate::arch::{self, ARGUMENTS, BLOCKED_SIGNALS, NUMBER, RESULT};
use crate::baton::Baton;
use crate::calls::{REFUSED, SIMULATED, dispatch};
use crate::files::CHANGING;
use crate::kernel::{self, Arguments, CLONE, PRCTL, SIGACTION, SIGPROCMASK, input, load, output, store};

const SIGSEGV: usize = 11;
const SIGSYS: usize = 31;
const OURS: usize = 1 << (SIGSEGV - 1) | 1 << (SIGSYS - 1);

/// The kernel's `struct sigaction`: the handler, flags, the function to which it returns, and a mask.
type Action = [usize; 4];

/// What the program believes to be its action for `SIGSEGV`. Rust reports stack overflows with it.
static PROGRAM_ACTION: [AtomicUsize; 4] = [const { AtomicUsize::new(0) }; 4];

/// The start of the kernel's `ucontext_t`.
type Context = [usize; 56];

extern "C" {
    fn __restore_rt();
}

pub(crate) fn install() {
    const WITH_CONTEXT_AND_REENTRANT: usize = 0x4400_0004;
    const ON_SIGNAL_STACK: usize = 0x0800_0000;
    const NO_NEW_PRIVILEGES: usize = 38;
    const CLONE_THREAD: usize = 0x1_0000;
    // SAFETY: the actions have the kernel's layout.
    unsafe {
        for (signal, handler, flags) in [(SIGSYS, on_call as *const (), 0), (SIGSEGV, on_fault as _, ON_SIGNAL_STACK)] {
            let action = [handler as usize, WITH_CONTEXT_AND_REENTRANT | flags, __restore_rt as *const () as usize, 0];
            kernel::call(SIGACTION, [signal, input(&action), 0, 8]);
        }
        kernel::call(SIGPROCMASK, [1, input(&OURS), 0, 8]);
        kernel::call(PRCTL, [NO_NEW_PRIVILEGES, 1]);
    }
    let refused = REFUSED.iter().flat_map(|(_, numbers)| *numbers).filter(|number| **number != CLONE);
    let numbers = SIMULATED.iter().chain(CHANGING).chain(refused).chain(&[SIGACTION, SIGPROCMASK]);
    let new_process = Flagged { number: CLONE, argument: 0, flag: CLONE_THREAD, is_set: false };
    add_filter(&filter(&Vec::from_iter(numbers.copied()), new_process));
    trap_counter(true);
}

/// `_IOC_WRITE`. The requests of `ioctl` that only ask, and those of terminals and sockets, lack it.
pub(crate) const PASSES_DATA: usize = 1 << 30;
/// `PROT_WRITE`.
pub(crate) const WRITABLE: usize = 2;

/// Also traps these calls, shared mappings and requests that may change a file, on all threads.
pub(crate) fn watch_disks(numbers: &[usize]) {
    const SHARED: usize = 1;
    add_filter(&filter(numbers, Flagged { number: kernel::MMAP, argument: 3, flag: SHARED, is_set: true }));
    add_filter(&filter(&[], Flagged { number: kernel::IOCTL, argument: 1, flag: PASSES_DATA, is_set: true }));
}

/// Also traps the calls that make memory writable. `malloc` makes many, so this waits until one could concern a file.
pub(crate) fn watch_protections() {
    add_filter(&filter(&[], Flagged { number: kernel::MPROTECT, argument: 2, flag: WRITABLE, is_set: true }));
}

/// A call that is trapped only with or without a flag.
struct Flagged {
    number: usize,
    argument: usize,
    flag: usize,
    is_set: bool,
}

fn add_filter(filter: &[u64]) {
    const SET_FILTER: usize = 1;
    const ON_ALL_THREADS: usize = 1;
    const WITHOUT_SPECULATION_BARRIER: usize = 4;
    let flags = ON_ALL_THREADS | WITHOUT_SPECULATION_BARRIER;
    let program = [filter.len(), input(filter)];
    // SAFETY: the program has the kernel's layout.
    if unsafe { kernel::call(kernel::SECCOMP, [SET_FILTER, flags, input(&program)]) } != 0 {
        kernel::give_up(crate::protocol::NO_SECCOMP);
    }
}

fn trap_counter(is_on: bool) {
    const SET_TSC: usize = 26;
    // SAFETY: no pointers.
    unsafe { kernel::call(PRCTL, [SET_TSC, 1 + usize::from(is_on)]) };
}

/// A BPF program that traps these calls, unless we make them.
fn filter(numbers: &[usize], Flagged { number, argument, flag, is_set }: Flagged) -> Vec<u64> {
    let instruction = |code: u64, yes: usize, no: usize, k: usize| {
        code | (yes as u64) << 16 | (no as u64) << 24 | u64::from(k as u32) << 32
    };
    let load = |offset| instruction(0x20, 0, 0, offset);
    let skip_if_equal = |value, yes, no| instruction(0x15, yes, no, value);
    let (allow, trap) = (instruction(6, 0, 0, 0x7fff_0000), instruction(6, 0, 0, 0x3_0000));
    let listed = numbers.iter().enumerate().map(|(index, number)| skip_if_equal(*number, numbers.len() - index + 3, 0));
    let test = instruction(0x45, is_set.into(), (!is_set).into(), flag);
    let flagged = [skip_if_equal(number, 0, 2), load(16 + 8 * argument), test, allow];
    let own = kernel::return_address();
    let caller = [load(8), skip_if_equal(own, 0, 3), load(12), skip_if_equal(own >> 32, 0, 1), allow, trap];
    [load(0)].into_iter().chain(listed).chain(flagged).chain(caller).collect()
}

extern "C" fn on_call(_: i32, _: usize, context: &mut Context) {
    let (number, arguments) = (context[NUMBER], ARGUMENTS.map(|index| context[index]));
    // SAFETY: the program has made this call with these arguments.
    context[RESULT] = unsafe {
        match number {
            SIGPROCMASK => set_mask(arguments, &mut context[BLOCKED_SIGNALS]),
            SIGACTION => set_action(arguments),
            _ => dispatch(number, arguments),
        }
    } as usize;
}

/// Changes the mask that the kernel restores when our handler returns.
///
/// # Safety
/// The arguments must be valid for `rt_sigprocmask`.
unsafe fn set_mask([how, new, old, ..]: Arguments, mask: &mut usize) -> isize {
    // SAFETY: the caller's promise.
    let (new, ()) = unsafe { (load::<usize>(new), store(old, *mask)) };
    *mask = !OURS
        & match (new, how as u32) {
            (None, _) => *mask,
            (Some(blocked), 0) => *mask | blocked,
            (Some(unblocked), 1) => *mask & !unblocked,
            (Some(all), 2) => all,
            _ => return kernel::EINVAL,
        };
    0
}

/// # Safety
/// The arguments must be valid for `rt_sigaction`.
unsafe fn set_action([signal, new, old, size, ..]: Arguments) -> isize {
    // SAFETY: the caller's promise.
    unsafe {
        let new = load::<Action>(new).map(|[handler, flags, restorer, mask]| [handler, flags, restorer, mask & !OURS]);
        match signal as u32 as usize {
            SIGSEGV => {
                store(old, program_action());
                PROGRAM_ACTION
                    .iter()
                    .zip(new.into_iter().flatten())
                    .for_each(|(word, value)| word.store(value, Relaxed));
                0
            }
            SIGSYS => kernel::EINVAL,
            _ => kernel::call(SIGACTION, [signal, new.as_ref().map_or(0, input), old, size]),
        }
    }
}

fn program_action() -> Action {
    PROGRAM_ACTION.each_ref().map(|word| word.load(Relaxed))
}

extern "C" fn on_fault(_: i32, information: &[i32; 3], context: &mut Context) {
    const PRIVILEGED: i32 = 0x80;
    // SAFETY: after this kind of fault, the address is that of an instruction.
    if information[2] != PRIVILEGED || !unsafe { arch::emulate_counter(context, read_counter) } {
        // The instruction faults again, with the program's action.
        // SAFETY: the program has provided the action.
        unsafe { kernel::call(SIGACTION, [SIGSEGV, output(&mut program_action()), 0, 8]) };
    }
}

fn read_counter() -> u64 {
    let Some(mut baton) = Baton::take() else {
        trap_counter(false);
        let ticks = arch::read_counter();
        trap_counter(true);
        return ticks;
    };
    arch::ticks(baton.time_of_counter())
}
