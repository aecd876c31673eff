//! A write cursor without bounds checks, through which the values of an event are encoded into the trace file.
//!
//! The writer reserves space for the maximum size of a record once, so the individual stores need no checks.

use peerscope_format::varint::Sink;

/// A write cursor into memory that is known to be large enough.
pub(crate) struct Reserved {
    next: *mut u8,
}

impl Reserved {
    /// Creates a cursor at `next`. Its user must not write more than the reserved space.
    #[inline(always)]
    pub(super) fn at(next: *mut u8) -> Self {
        Reserved { next }
    }

    /// Where the next byte goes.
    #[inline(always)]
    pub(super) fn next(&self) -> *mut u8 {
        self.next
    }

    /// Runs `put` on a local copy of the cursor, and stores the new position once at the end. Use it for several bytes,
    /// where the compiler could not otherwise keep the position in a register.
    #[cfg(feature = "tracing")]
    #[inline(always)]
    pub(crate) fn put_at_once(&mut self, put: impl FnOnce(&mut Reserved)) {
        let mut here = Reserved { next: self.next };
        put(&mut here);
        self.next = here.next;
    }

    /// Appends what `put` writes, at most `max_len` bytes, to a buffer of the program.
    #[inline]
    pub(crate) fn append_to(buffer: &mut Vec<u8>, max_len: usize, put: impl FnOnce(&mut Reserved)) {
        buffer.reserve(max_len);
        // SAFETY: the buffer has capacity for `max_len` more bytes after its length.
        let start = unsafe { buffer.as_mut_ptr().add(buffer.len()) };
        let mut out = Reserved { next: start };
        put(&mut out);
        let written = out.next as usize - start as usize;
        // SAFETY: `put` has initialized these bytes, and writes at most `max_len`.
        unsafe { buffer.set_len(buffer.len() + written) };
    }
}

impl Sink for Reserved {
    #[inline]
    fn put(&mut self, byte: u8) {
        // SAFETY: `Writer::append` has reserved the `Args::max_len` bytes. A test checks that every implementation of
        // `Arg` stays within its `max_len`.
        unsafe {
            self.next.write(byte);
            self.next = self.next.add(1);
        }
    }

    #[inline]
    fn put_slice(&mut self, bytes: &[u8]) {
        // SAFETY: as above; program memory and the mapping do not overlap.
        unsafe {
            std::ptr::copy_nonoverlapping(bytes.as_ptr(), self.next, bytes.len());
            self.next = self.next.add(bytes.len());
        }
    }
}
