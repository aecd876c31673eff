//! Makes the vDSO ask the kernel for the time. The vDSO is code that Linux maps into each process, and that reads the
//! real clock without a system call. Some crates, such as rustix, call it directly.

use core::ffi::CStr;

use crate::arch::{VDSO_CLOCKS, code_of_call};
use crate::kernel::{self, array, input, load};

#[repr(C)]
struct Section {
    name: u32,
    kind: u32,
    flags_and_address: [usize; 2],
    offset: usize,
    size: usize,
    link: u32,
    rest: [u32; 5],
}

#[repr(C)]
struct Symbol {
    name: u32,
    attributes: u32,
    offset: usize,
    size: usize,
}

/// Overwrites the functions that read the clock with system calls, which [`crate::traps`] catches.
///
/// # Safety
/// `start` must be 0 or the address of the vDSO, and the process must have one thread.
pub(crate) unsafe fn redirect(start: usize) {
    const DYNAMIC_SYMBOLS: u32 = 11;
    const READ_WRITE: usize = 2;
    if start == 0 {
        return;
    }
    // SAFETY: the vDSO is a complete ELF file that is linked at address 0. No thread is executing it.
    unsafe {
        let (offset, count) = (load(start + 0x28).unwrap_or(0_usize), load(start + 0x3c).unwrap_or(0_u16));
        let sections: &[Section] = array(start + offset, count.into());
        let Some(table) = sections.iter().find(|section| section.kind == DYNAMIC_SYMBOLS) else { return };
        let names = start + sections[table.link as usize].offset;
        // Writing through this file works even if the mapping is sealed.
        let memory = kernel::call(kernel::OPEN, [input(c"/proc/self/mem"), READ_WRITE]) as usize;
        for symbol in array::<Symbol>(start + table.offset, table.size / size_of::<Symbol>()) {
            let name = CStr::from_ptr((names + symbol.name as usize) as _).to_bytes();
            if let Some((_, number)) = VDSO_CLOCKS.iter().find(|(wanted, _)| wanted.as_bytes() == name) {
                let code = code_of_call(*number);
                kernel::call(kernel::PWRITE, [memory, input(&code), size_of_val(&code), start + symbol.offset]);
            }
        }
        kernel::close(memory as i32);
    }
}
