//! A wait group like Go's `sync.WaitGroup`: a counter on which threads can wait until it reaches zero. Each change and
//! each wait is recorded in the trace.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

use crate::tracking::group::Group;
use crate::tracking::identity::Name;
use crate::tracking::provoke::{self, Point};
use crate::tracking::seen::Seen;

/// Waits for a number of tasks to finish, like Go's `sync.WaitGroup`. [`std::sync`] has no equivalent.
///
/// ```
/// use std::sync::Arc;
/// use peerscope::{sync::WaitGroup, thread};
///
/// let votes = Arc::new(WaitGroup::named("votes"));
/// for _ in 0..3 {
///     votes.add(1);
///     let votes = votes.clone();
///     thread::spawn(move || votes.done());
/// }
/// votes.wait();
/// ```
#[derive(Debug)]
pub struct WaitGroup {
    group: Group,
    count: Mutex<Count>,
    zero: Condvar,
}

#[derive(Debug)]
struct Count {
    now: i64,
    /// The number of times that the count has reached zero. Waiters continue then, even if it has risen again since.
    zeros: u64,
    /// The number of changes to the count.
    changes: u64,
}

crate::forward::default!(WaitGroup);

impl WaitGroup {
    /// Creates a wait group with a count of zero.
    #[track_caller]
    pub const fn new() -> Self {
        WaitGroup::of(Name::Given("WaitGroup"))
    }

    /// Creates a group with a name to show in reports.
    #[track_caller]
    pub const fn named(name: &'static str) -> Self {
        WaitGroup::of(Name::Given(name))
    }

    #[track_caller]
    const fn of(name: Name) -> Self {
        let count = Mutex::new(Count { now: 0, zeros: 0, changes: 0 });
        WaitGroup { group: Group::new(name, 0), count, zero: Condvar::new() }
    }

    /// Adds `n`, which may be negative, to the count.
    ///
    /// # Panics
    /// If the count overflows or becomes negative. A negative count is recorded first.
    #[track_caller]
    pub fn add(&self, n: i64) {
        let seen = Seen::here();
        provoke::delay(seen, Point::Sync);
        self.announce(seen);
        let mut count = self.lock();
        let now = count.now.checked_add(n).expect("WaitGroup counter overflow");
        count.now = now;
        count.changes += 1;
        // Record under the lock, so that the events are in the order of the changes.
        match seen {
            Some(seen) if n < 0 => self.group.done(seen, n.saturating_neg(), now, count.changes),
            Some(seen) => self.group.adds(seen, n, now, count.changes),
            None => {}
        }
        if now == 0 {
            count.zeros += 1;
            self.zero.notify_all();
        }
        drop(count);
        assert!(now >= 0, "negative WaitGroup counter");
    }

    /// Decrements the count.
    ///
    /// # Panics
    /// As [`WaitGroup::add`].
    #[track_caller]
    pub fn done(&self) {
        self.add(-1);
    }

    /// Blocks until the count is zero.
    #[track_caller]
    pub fn wait(&self) {
        let seen = Seen::here();
        self.announce(seen);
        let mut count = self.lock();
        if count.now > 0 {
            if let Some(seen) = seen {
                self.group.waits(seen, count.now);
            }
            let zeros = count.zeros;
            while count.zeros == zeros {
                count = self.zero.wait(count).unwrap_or_else(PoisonError::into_inner);
            }
        }
        let changes = count.changes;
        drop(count);
        if let Some(seen) = seen {
            self.group.passes(seen, changes);
        }
    }

    /// Records the group's declaration before locking. Events under the lock then allocate nothing, and so run no user
    /// code.
    fn announce(&self, seen: Option<Seen>) {
        if let Some(seen) = seen {
            self.group.id(seen);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Count> {
        self.count.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
