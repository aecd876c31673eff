//! Tunes when glibc's allocator returns freed memory to the operating system. The viewer keeps memory between frames,
//! for speed, and returns it after loading a trace. With other allocators, these functions do nothing.

/// Makes the allocator reuse the meshes of one frame for the next. By default glibc returns them to the system, and the
/// page faults take a sixth of a dense frame.
pub fn reuse_between_frames() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    for (parameter, bytes) in [(libc::M_MMAP_THRESHOLD, 16 << 20), (libc::M_TRIM_THRESHOLD, 32 << 20)] {
        // SAFETY: `mallopt` takes no pointers and rejects invalid values.
        unsafe { libc::mallopt(parameter, bytes) };
    }
}

/// Returns free memory to the operating system. A load frees many small allocations that glibc would otherwise keep: a
/// fifth of the viewer's memory, for a large trace. Other allocators return them by themselves.
pub fn give_back() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    // SAFETY: `malloc_trim` takes the allocator's own locks, and does not touch memory that is in use.
    unsafe {
        libc::malloc_trim(0);
    }
}
