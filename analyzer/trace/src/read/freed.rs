//! Returns memory to the operating system as the chunks of a trace file are decoded and freed.
//!
//! glibc keeps freed blocks of a chunk's size, and maps new memory for the large tables that replace them. Without
//! `malloc_trim`, the whole file would therefore count towards the peak memory use.

/// How many bytes of chunks are freed between two calls to the allocator.
const STEP: usize = 4 << 20;

/// The bytes that were freed since memory was last returned.
#[derive(Default)]
pub(super) struct Freed(usize);

impl Freed {
    pub(super) fn add(&mut self, bytes: usize) {
        self.0 += bytes;
        if self.0 >= STEP {
            self.0 = 0;
            #[cfg(all(target_os = "linux", target_env = "gnu"))]
            malloc_trim(0);
        }
    }
}

// SAFETY: this is glibc's signature, and the function accepts any argument.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
unsafe extern "C" {
    safe fn malloc_trim(pad: usize) -> std::ffi::c_int;
}
