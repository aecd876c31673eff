//! Gives each tracked object, such as a lock or a channel, its identity in the trace: an id, a name, and the source
//! line that created it.
//!
//! Constructors such as `Mutex::new` are `const fn` and cannot record an event. So an object gets its id, and its
//! declaration is recorded, when it is first used while recording is on.

use std::borrow::Cow;
use std::panic::Location;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};

use peerscope_format::vocabulary::Kind;

use crate::recording::arg::TextId;
use crate::recording::recorder;
use crate::tracking::seen::Seen;

/// The sorts of tracked objects. Each sort has its own sequence of ids.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Sort {
    /// Mutexes and read-write locks.
    Lock,
    /// Semaphores, and anything else that stores a notification.
    #[cfg(feature = "tokio")]
    Semaphore,
    /// Condition variables.
    Condition,
    /// Channels of all flavors.
    Channel,
    /// Wait groups, barriers and latches.
    Group,
    /// Instrumented shared variables.
    Variable,
}

/// The number of ids assigned so far, by [`Sort`].
static GIVEN: [AtomicU64; Sort::Variable as usize + 1] = [const { AtomicU64::new(0) }; Sort::Variable as usize + 1];

impl Sort {
    /// The kind of event that declares an object of this sort. Variables have none, because their accesses carry the
    /// name.
    fn introduced_by(self) -> Option<Kind> {
        match self {
            Sort::Lock => Some(Kind::LockNew),
            #[cfg(feature = "tokio")]
            Sort::Semaphore => Some(Kind::SemNew),
            Sort::Condition => Some(Kind::CondNew),
            Sort::Channel => Some(Kind::ChanNew),
            Sort::Group => Some(Kind::GroupNew),
            Sort::Variable => None,
        }
    }

    /// The next id of this sort.
    pub(crate) fn next_id(self) -> u64 {
        GIVEN[self as usize].fetch_add(1, Ordering::Relaxed) + 1
    }
}

/// The name of an object in reports.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Name {
    /// A name that the program gave it.
    Given(&'static str),
    /// The name of its type, such as `Mutex<State>`, which this function returns.
    Type(fn() -> String),
    /// `receivers of NAME`, for a channel with a given name.
    #[cfg(feature = "tokio")]
    ReceiversOf(&'static str),
    /// `receivers of TYPE`, for a channel that is named after its type.
    #[cfg(feature = "tokio")]
    ReceiversOfType(fn() -> String),
}

impl Name {
    /// Returns the name for the receivers of the channel with this name.
    #[cfg(feature = "tokio")]
    pub(crate) fn of_receivers(self) -> Name {
        match self {
            Name::Given(name) => Name::ReceiversOf(name),
            Name::Type(name) => Name::ReceiversOfType(name),
            others => others,
        }
    }

    fn text(self) -> Cow<'static, str> {
        match self {
            Name::Given(name) => name.into(),
            Name::Type(name) => name().into(),
            #[cfg(feature = "tokio")]
            Name::ReceiversOf(name) => format!("receivers of {name}").into(),
            #[cfg(feature = "tokio")]
            Name::ReceiversOfType(name) => format!("receivers of {}", name()).into(),
        }
    }
}

/// A tracked object's identity.
#[derive(Debug)]
pub(crate) struct Identity {
    /// 0 until the object is announced.
    id: AtomicU64,
    /// The index of its name in the trace's string table, plus 1. It is 0 until the object is announced.
    text: AtomicU32,
    sort: Sort,
    name: Name,
    made_at: &'static Location<'static>,
}

impl Identity {
    /// Creates an identity, with the caller's line as the object's origin.
    #[track_caller]
    pub(crate) const fn new(sort: Sort, name: Name) -> Self {
        Identity::made_at_line(sort, name, Location::caller())
    }

    /// Creates an identity, with `made_at` as the object's origin.
    pub(crate) const fn made_at_line(sort: Sort, name: Name, made_at: &'static Location<'static>) -> Self {
        Identity { id: AtomicU64::new(0), text: AtomicU32::new(0), sort, name, made_at }
    }

    /// Returns the object's name.
    #[cfg(feature = "tokio")]
    pub(crate) fn name(&self) -> Name {
        self.name
    }

    /// Returns the source line that created the object.
    pub(crate) fn made_at(&self) -> &'static Location<'static> {
        self.made_at
    }

    /// Returns the id, or 0 if the object has not been announced yet.
    #[inline]
    pub(crate) fn known(&self) -> u64 {
        self.id.load(Ordering::Relaxed)
    }

    /// Returns the id. On first use, calls `announce` to record the declaration, with the line that created the object,
    /// the id and the name.
    #[inline]
    pub(crate) fn id(&self, seen: Seen, announce: impl FnOnce(Seen, u64, TextId)) -> u64 {
        match self.known() {
            0 => self.first_use(seen, announce),
            id => id,
        }
    }

    /// Returns the id of an object that has no declaration event, and its name if this event must carry it. The first
    /// event must. In a ring all of them must, because the first is eventually overwritten.
    pub(crate) fn id_and_name(&self, seen: Seen) -> (u64, Option<TextId>) {
        let mut first = None;
        let id = self.id(seen, |_, _, name| first = Some(name));
        let again = || self.text.load(Ordering::Relaxed).checked_sub(1).filter(|_| seen.recorder.is_ring());
        (id, first.or_else(|| again().map(TextId)))
    }

    #[cold]
    #[inline(never)]
    fn forget(&self) {
        if let (Some(recorder), Some(kind)) = (recorder::started(), self.sort.introduced_by()) {
            recorder.forget(kind, self.known());
        }
    }

    /// Assigns the id. If two threads race, the first one's id wins.
    #[cold]
    #[inline(never)]
    fn first_use(&self, seen: Seen, announce: impl FnOnce(Seen, u64, TextId)) -> u64 {
        let id = self.sort.next_id();
        if let Err(other) = self.id.compare_exchange(0, id, Ordering::Relaxed, Ordering::Relaxed) {
            return other;
        }
        match seen.recorder.text(&self.name.text()) {
            Some(text) => {
                self.text.store(text.0 + 1, Ordering::Relaxed);
                announce(Seen { caller: self.made_at, ..seen }, id, text);
            }
            None => seen.recorder.lose(),
        }
        id
    }
}

/// Lets a ring-buffer trace discard the name once no remaining event mentions the object.
impl Drop for Identity {
    #[inline]
    fn drop(&mut self) {
        if *self.id.get_mut() != 0 {
            self.forget();
        }
    }
}

/// Returns the name of a type without module paths, as a user would write it.
pub(crate) fn short_type_name<T: ?Sized>() -> String {
    let mut short = String::new();
    let mut word = 0;
    for character in std::any::type_name::<T>().chars() {
        short.push(character);
        if short.ends_with("::") {
            short.truncate(word);
        } else if !(character.is_alphanumeric() || character == '_' || character == ':') {
            word = short.len();
        }
    }
    short
}

#[cfg(test)]
mod tests {
    #[test]
    fn type_names_lose_their_paths() {
        assert_eq!(super::short_type_name::<u64>(), "u64");
        assert_eq!(super::short_type_name::<Option<std::sync::Arc<String>>>(), "Option<Arc<String>>");
        assert_eq!(super::short_type_name::<(Vec<u8>, [&str; 2])>(), "(Vec<u8>, [&str; 2])");
    }
}
