//! Makes the uses of environment variables and of the working directory points, because tests in one process share those.
//!
//! They take no step, so only a plan lets another thread go first. Reading a variable is a point only once the program
//! has changed it.

use alloc::collections::BTreeSet;
use core::ffi::CStr;
use core::sync::atomic::{AtomicU32, Ordering::SeqCst};

use crate::baton::Baton;
use crate::plan::Point;
use crate::protocol::{Header, access, hash};

/// The states of a lock of `std` that has one reader, and a writer.
const READ_LOCKED: u32 = 1;
const WRITE_LOCKED: u32 = (1 << 30) - 1;

/// The hashes of the names of the variables that the program has changed.
pub(crate) type Changed = BTreeSet<u64>;

impl Baton {
    /// Precedes a use of the variable with this name.
    pub(crate) fn use_variable(&mut self, name: &CStr, is_write: bool) {
        let variable = hash(&name.to_string_lossy());
        if is_write {
            self.changed_variables.insert(variable);
        }
        let (site, is_point) = (self.look(), self.changed_variables.contains(&variable));
        if !site.place.is_in_std_env || site.place.is_quiet || self.arrival_at(&site).is_none() {
            return;
        }
        // `std` already holds its lock of the environment, which would keep other threads from going first.
        let held = if is_write { WRITE_LOCKED } else { READ_LOCKED };
        let Some(lock) = self.environment_lock().filter(|it| it.compare_exchange(held, 0, SeqCst, SeqCst).is_ok())
        else {
            return;
        };
        self.locate(None);
        if is_point {
            self.inject(&site, Point::Sync);
        }
        let watched = self.reach_watched();
        // Another holder can be at a point in the program's allocator.
        while lock.compare_exchange(0, held, SeqCst, SeqCst).is_err() {
            self.yield_now();
        }
        if let Some(point) = watched {
            self.record_watched(point, variable, if is_write { 0 } else { access::READS });
        }
    }

    /// Precedes a call that reads or changes the working directory.
    pub(crate) fn use_working_directory(&mut self, is_write: bool) {
        let site = self.look();
        if !site.place.is_in_std_env || site.place.is_quiet || self.arrival_at(&site).is_none() {
            return;
        }
        self.locate(None);
        self.inject(&site, Point::Sync);
        if let Some(point) = self.reach_watched() {
            // No variable has this name.
            self.record_watched(point, hash("="), if is_write { 0 } else { access::READS });
        }
    }

    fn environment_lock(&self) -> Option<&'static AtomicU32> {
        let offset = Some(self.log.get(Header::EnvironmentLock) as usize).filter(|offset| *offset != 0)?;
        // SAFETY: it is the address of a static of `std`, which begins with an atomic word.
        Some(unsafe { AtomicU32::from_ptr(self.places.address(offset) as *mut u32) })
    }
}
