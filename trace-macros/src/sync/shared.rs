//! [`Shared`], a variable that any thread can read or write without a lock, and that records each access in the trace.
//!
//! It lets safe Rust reproduce the data races of languages such as Go, so that the analyzer can detect them.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use peerscope_format::vocabulary::Kind;

use crate::recording::arg::Shown;
use crate::recording::site::Site;
use crate::tracking::identity::{Identity, Name, Sort, short_type_name};
use crate::tracking::provoke::{self, Point};
use crate::tracking::seen::Seen;

/// A plain shared variable, as in Go: any thread can read or write it, with or without a lock. The trace records which
/// write each read observed, so safe Rust can demonstrate a lost update or an unguarded read.
///
/// Each access is atomic, so there is no undefined behavior. That internal synchronization is not recorded, and runs no
/// user code except the allocator. Two accesses that no recorded lock or message orders count as a race.
///
/// ```
/// use peerscope::sync::Shared;
///
/// let votes = Shared::named("votes", 0);
/// votes.set(votes.get() + 1);    // two threads that do this may count one vote
/// votes.update(|votes| votes + 1); // equivalent: a read, then a write
/// assert!(votes.with(|votes| *votes == 2));
/// ```
pub struct Shared<T> {
    identity: Identity,
    state: Mutex<State<T>>,
}

struct State<T> {
    /// The initial value, until the first access.
    initial: Option<T>,
    /// In an `Arc`, so that readers can use it after releasing the mutex.
    value: Option<Arc<T>>,
    /// The number of writes.
    version: u64,
}

impl<T> Shared<T> {
    /// Creates a variable, named in the trace after its type: `Shared<u64>`.
    #[track_caller]
    pub const fn new(value: T) -> Self {
        Shared::of(Name::Type(|| format!("Shared<{}>", short_type_name::<T>())), value)
    }

    /// Creates a variable with a name to show in reports.
    #[track_caller]
    pub const fn named(name: &'static str, value: T) -> Self {
        Shared::of(Name::Given(name), value)
    }

    #[track_caller]
    const fn of(name: Name, value: T) -> Self {
        let state = Mutex::new(State { initial: Some(value), value: None, version: 0 });
        Shared { identity: Identity::new(Sort::Variable, name), state }
    }

    fn state(&self) -> MutexGuard<'_, State<T>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the current value and its version.
    fn now(&self) -> (Arc<T>, u64) {
        let mut state = self.state();
        let value = match state.initial.take() {
            Some(initial) => state.value.insert(Arc::new(initial)),
            None => state.value.as_mut().expect("it has an initial value or another"),
        };
        (value.clone(), state.version)
    }
}

impl<T: fmt::Debug> Shared<T> {
    /// Returns a clone of the value.
    #[track_caller]
    pub fn get(&self) -> T
    where
        T: Clone,
    {
        T::clone(&self.read(Seen::here()))
    }

    /// Reads the value without cloning it. `look` sees the value as of this call, even if another thread writes
    /// concurrently.
    #[track_caller]
    pub fn with<R>(&self, look: impl FnOnce(&T) -> R) -> R {
        look(&self.read(Seen::here()))
    }

    /// Replaces the value.
    #[track_caller]
    pub fn set(&self, value: T) {
        self.write(Seen::here(), value);
    }

    /// Reads the value, then writes the result of `change`. This is not atomic: a write in between is lost.
    #[track_caller]
    pub fn update(&self, change: impl FnOnce(T) -> T)
    where
        T: Clone,
    {
        let seen = Seen::here();
        let value = T::clone(&self.read(seen));
        self.write(seen, change(value));
    }

    fn read(&self, seen: Option<Seen>) -> Arc<T> {
        static READ: Site = Site::primitive(Kind::VarRead, &["var", "value", "version"]);
        static NAMED: Site = Site::primitive(Kind::VarRead, &["var", "name", "value", "version"]);
        provoke::delay(seen, Point::Sync);
        let (value, version) = self.now();
        if let Some(seen) = seen {
            self.record(seen, &READ, &NAMED, &Shown::new(&*value), version);
        }
        value
    }

    fn write(&self, seen: Option<Seen>, value: T) {
        static WRITE: Site = Site::primitive(Kind::VarWrite, &["var", "value", "version"]);
        static NAMED: Site = Site::primitive(Kind::VarWrite, &["var", "name", "value", "version"]);
        provoke::delay(seen, Point::Sync);
        let shown = seen.map(|_| Shown::new(&value));
        let value = Arc::new(value);
        let mut state = self.state();
        state.version += 1;
        let version = state.version;
        let before = (state.initial.take(), state.value.replace(value));
        drop(state);
        if let (Some(seen), Some(shown)) = (seen, shown) {
            self.record(seen, &WRITE, &NAMED, &shown, version);
        }
        // Drop the old value last, because its destructor is user code.
        drop(before);
    }

    /// Records an access.
    fn record(&self, seen: Seen, plain: &'static Site, named: &'static Site, value: &Shown, version: u64) {
        match self.identity.id_and_name(seen) {
            (id, None) => seen.record(plain, &(id, value, version)),
            (id, Some(name)) => seen.record(named, &(id, name, value, version)),
        }
    }
}

impl<T: Default> Default for Shared<T> {
    #[track_caller]
    fn default() -> Self {
        Shared::new(T::default())
    }
}

/// Shows the value; this is not recorded as a read.
impl<T: fmt::Debug> fmt::Debug for Shared<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_tuple("Shared").field(&*self.now().0).finish()
    }
}
