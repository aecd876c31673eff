//! Runs an unmodified Rust program in virtual time, with a schedule that depends only on a seed.
//!
//! The `peerscope` command embeds this source, compiles it with the user's `rustc`, and links it into each program that
//! it simulates. It replaces the atomic operations ([`atomics`]) and the system calls ([`exports`], [`traps`]) with which
//! threads affect each other. `analyzer/run/design/rust-simulator.md` explains the design.
//!
//! # Invariants
//!
//! All unsafe code of the simulator is in this crate, and relies on these:
//!
//! 1. One thread runs at a time. Only that thread can get a [`baton::Baton`], which is the only way to the simulation's
//!    state. No reference to the state lives across a switch of threads.
//! 2. Code that holds the baton never calls the program or the C library. It makes system calls through [`kernel`], and
//!    allocates from [`memory`]. That is why the crate has no `std` and no dependencies.
//! 3. Without the baton, every replacement does what the original does. That covers a program that is not simulated.
//!    The exception is the evaluation of a value for `peerscope print` or `--log` ([`probe::values`]).
//! 4. The pointers in a system call are as valid as the kernel requires. An invalid one may crash instead of `EFAULT`.
//! 5. No decision depends on real time, on a process or thread ID, or on whether something is recorded.
//!
//! # Tests
//!
//! The unit tests are an ordinary program with `std`. Whatever would
//! take that over, such as the allocator or a symbol of the C library, has its attribute only under `not(test)`.

// Elsewhere the crate is empty, so that the workspace still builds.
#![cfg(all(target_os = "linux", target_env = "gnu", any(target_arch = "x86_64", target_arch = "aarch64")))]
#![cfg_attr(not(test), no_std)]
#![cfg_attr(test, allow(dead_code, reason = "the C library's functions are not exported"))]
#![deny(unsafe_op_in_unsafe_fn, clippy::undocumented_unsafe_blocks)]

extern crate alloc;

#[cfg_attr(target_arch = "x86_64", path = "arch/x86_64.rs")]
#[cfg_attr(target_arch = "aarch64", path = "arch/aarch64.rs")]
mod arch;
mod atomics;
mod baton;
mod calls;
mod choices;
mod clock;
mod descriptors;
mod environment;
mod exports;
mod files;
mod futex;
mod injections;
mod kernel;
mod locks;
mod log;
mod machines;
mod memory;
mod notes;
mod owners;
mod paths;
mod plan;
mod probe;
mod protocol;
mod queue;
mod simulation;
mod sockets;
mod spinning;
mod stack;
mod start;
mod tasks;
mod template;
#[cfg(test)]
mod tests;
mod threads;
mod traps;
mod vdso;
mod wakers;
mod watch;

#[cfg_attr(not(test), panic_handler)]
fn panic(info: &core::panic::PanicInfo<'_>) -> ! {
    let message = alloc::format!("peerscope: internal error in the scheduler: {info}\n");
    // SAFETY: the buffer is valid for its length.
    unsafe { kernel::call(kernel::WRITE, [2, message.as_ptr() as usize, message.len()]) };
    kernel::exit(protocol::BROKEN)
}
