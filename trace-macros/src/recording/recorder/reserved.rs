//! Where the values of a record go.

use peerscope_format::varint::Sink;

/// Mapped memory that is known to be large enough.
pub(crate) struct Reserved {
    next: *mut u8,
}

impl Reserved {
    /// What begins at `next`; whoever has it writes no more than there is room for.
    #[inline(always)]
    pub(super) fn at(next: *mut u8) -> Self {
        Reserved { next }
    }

    /// Where the next byte goes.
    #[inline(always)]
    pub(super) fn next(&self) -> *mut u8 {
        self.next
    }

    /// Writes what `put` does, and only then notes where the next byte goes: for several bytes, where the compiler cannot keep
    /// that in a register.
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
        // SAFETY: there is room for `max_len` more bytes behind the buffer's length.
        let start = unsafe { buffer.as_mut_ptr().add(buffer.len()) };
        let mut out = Reserved { next: start };
        put(&mut out);
        let written = out.next as usize - start as usize;
        // SAFETY: `put` has initialised these bytes, and keeps to what it announced.
        unsafe { buffer.set_len(buffer.len() + written) };
    }
}

impl Sink for Reserved {
    #[inline]
    fn put(&mut self, byte: u8) {
        // SAFETY: `Writer::append` made sure of room for all that `Args::max_len` announced; a test holds every
        // implementation of `Arg` to its announcement.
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
