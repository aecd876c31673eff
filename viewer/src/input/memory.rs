//! When freed memory returns to the system.

/// Makes the allocator reuse the meshes of one frame for the next. By default glibc returns them to the system, and the page
/// faults take a sixth of a dense frame.
pub fn reuse_between_frames() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    for (parameter, bytes) in [(libc::M_MMAP_THRESHOLD, 16 << 20), (libc::M_TRIM_THRESHOLD, 32 << 20)] {
        // SAFETY: `mallopt` takes no pointers and rejects invalid values.
        unsafe { libc::mallopt(parameter, bytes) };
    }
}

/// Gives what is free back to the system. What a load frees lies in many small pieces that glibc keeps for later: of a large
/// trace a fifth of all that the viewer has. Other allocators give it back by themselves.
pub fn give_back() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    // SAFETY: it takes the allocator's own locks, and nothing that is in use is touched.
    unsafe {
        libc::malloc_trim(0);
    }
}
