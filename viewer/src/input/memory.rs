//! Memory that a load needed for a while.

/// Gives what is free back to the system. What a load frees lies in many small pieces that glibc keeps for later: of a large
/// trace a fifth of all that the viewer has. Other allocators give it back by themselves.
pub fn give_back() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    // SAFETY: it takes the allocator's own locks, and nothing that is in use is touched.
    unsafe {
        libc::malloc_trim(0);
    }
}
