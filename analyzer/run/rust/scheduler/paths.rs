//! Makes each operation on a file a point that takes time, if the plan has a rule for files.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::ffi::CStr;

use crate::baton::Baton;
use crate::files::{FileType, WRITING, absolute, file_type};
use crate::kernel::*;
use crate::protocol::{Choice, access, hash};

const DURATION_NS: u64 = 20_000;

/// Returns whether a call changes its files, and each of those as a directory and the address of a path or 0.
fn operands(number: usize, [a, b, c, d, ..]: Arguments) -> Option<(bool, Vec<(usize, usize)>)> {
    const HERE: usize = WORKING_DIRECTORY;
    Some(match number {
        OPEN => (b & WRITING != 0, vec![(HERE, a)]),
        OPENAT => (c & WRITING != 0, vec![(a, b)]),
        STATX => (false, vec![(a, b)]),
        MKDIR | UNLINK | RMDIR => (true, vec![(HERE, a)]),
        MKDIRAT | UNLINKAT => (true, vec![(a, b)]),
        RENAME => (true, vec![(HERE, a), (HERE, b)]),
        RENAMEAT | RENAMEAT2 => (true, vec![(a, b), (c, d)]),
        WRITE if a as u32 > 2 && matches!(file_type(a), FileType::Regular(_)) => (true, vec![(a, 0)]),
        _ => return None,
    })
}

impl Baton {
    /// Makes a system call through `call`. If it uses a file, other threads can go first.
    ///
    /// # Safety
    /// The arguments must be valid for the call.
    pub(crate) unsafe fn with_paths(
        &mut self,
        number: usize,
        arguments: Arguments,
        call: impl FnOnce(&mut Baton) -> isize,
    ) -> isize {
        let operands = if self.plan.can_choose(Choice::Files) { operands(number, arguments) } else { None };
        let Some(((is_write, paths), site)) = operands.and_then(|it| Some((it, self.site_of_file_call()?))) else {
            return call(self);
        };
        self.locate(None);
        self.me().site = site;
        self.report_files(site.origin);
        self.queue.work(DURATION_NS);
        self.point_at(site);
        let point = self.reach_watched();
        let result = call(self);
        let Some(point) = point else { return result };
        for (directory, path) in paths {
            // SAFETY: the caller's promise.
            let path = if path == 0 { c"" } else { unsafe { CStr::from_ptr(path as _) } };
            let object = hash(&String::from_utf8_lossy(&absolute(directory, path.to_bytes())));
            let flags = if is_write { 0 } else { access::READS } | if result < 0 { access::FAILED } else { 0 };
            self.record_watched(point, object, flags);
        }
        result
    }
}
