//! `bcryptprimitives.dll`, which Rust's std needs and Wine 8 lacks.
#![no_std]

unsafe extern "system" {
    #[link_name = "SystemFunction036"]
    fn RtlGenRandom(buffer: *mut u8, len: u32) -> u8;
}

#[unsafe(no_mangle)]
unsafe extern "system" fn ProcessPrng(buffer: *mut u8, len: usize) -> i32 {
    unsafe { RtlGenRandom(buffer, len as u32) as i32 }
}
