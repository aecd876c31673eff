//! A drop-in replacement for `crossbeam::sync::WaitGroup` that records each clone, drop and wait in the trace.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::tracking::group::Group;
use crate::tracking::identity::Name;
use crate::tracking::seen::{Line, Seen};

/// As [`crossbeam_utils::sync::WaitGroup`]. Each clone, including the original, counts until it is dropped or calls
/// `wait`.
pub struct WaitGroup {
    // Declared first, so that its drop is recorded before waiters can continue.
    share: Share,
    inner: crossbeam_utils::sync::WaitGroup,
}

/// The number of live clones in the low 32 bits, and the number of changes to it in the high 32 bits.
#[derive(Debug)]
struct Count(AtomicU64);

impl Count {
    /// The amount to add to count one change.
    const CHANGE: u64 = 1 << 32;

    /// Adds to both halves at once, and returns their new values.
    fn change(&self, by: u64) -> (i64, u64) {
        let changed = self.0.fetch_add(by, Ordering::Relaxed).wrapping_add(by);
        ((changed % Count::CHANGE) as i64, changed / Count::CHANGE)
    }

    fn changes(&self) -> u64 {
        self.0.load(Ordering::Relaxed) / Count::CHANGE
    }
}

/// The recording part of one clone.
struct Share {
    shared: Arc<(Group, Count)>,
    /// The line that created it. A destructor cannot know its caller's line.
    line: Line,
    /// Whether it has already been subtracted from the count.
    has_ended: bool,
}

impl Share {
    #[track_caller]
    fn of(shared: Arc<(Group, Count)>) -> Self {
        Share { shared, line: Line::here(), has_ended: false }
    }

    /// Subtracts this clone from the count, records that, and returns the new count.
    fn end(&mut self, seen: Option<Seen>) -> i64 {
        self.has_ended = true;
        let (group, count) = &*self.shared;
        let (now, changes) = count.change(Count::CHANGE - 1);
        if let Some(seen) = seen {
            group.done(seen, 1, now, changes);
        }
        now
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        if !self.has_ended {
            self.end(self.line.seen());
        }
    }
}

crate::forward::default!(WaitGroup);

impl WaitGroup {
    /// As [`crossbeam_utils::sync::WaitGroup::new`].
    #[track_caller]
    pub fn new() -> Self {
        let shared = Arc::new((Group::new(Name::Given("WaitGroup"), 1), Count(AtomicU64::new(1))));
        WaitGroup { share: Share::of(shared), inner: crossbeam_utils::sync::WaitGroup::new() }
    }

    /// As [`crossbeam_utils::sync::WaitGroup::wait`].
    #[track_caller]
    pub fn wait(self) {
        let seen = Seen::here();
        let WaitGroup { mut share, inner } = self;
        let now = share.end(seen);
        if let Some(seen) = seen.filter(|_| now > 0) {
            share.shared.0.waits(seen, now);
        }
        inner.wait();
        if let Some(seen) = seen {
            // No clone is left that could change the count.
            share.shared.0.passes(seen, share.shared.1.changes());
        }
    }
}

impl Clone for WaitGroup {
    #[track_caller]
    fn clone(&self) -> Self {
        let share = Share::of(self.share.shared.clone());
        let (group, count) = &*share.shared;
        let (now, changes) = count.change(Count::CHANGE + 1);
        if let Some(seen) = share.line.seen() {
            group.adds(seen, 1, now, changes);
        }
        WaitGroup { share, inner: self.inner.clone() }
    }
}

crate::forward::debug!(WaitGroup => inner);
