//! Reads the classes of a trace's locks. A class names the locks that one declaration stands for, in any process.

use peerscope_format::value::Id;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Dense, Event, EventId, LockId, Trace};
use rustc_hash::FxHashMap;

use crate::facts::Hold;

/// Separates the name of a lock from the line that has created it.
const CREATED_AT: &str = " created at ";

/// The place of its name in [`Texts`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Class(usize);

impl Class {
    /// That of every lock without one. Its name is empty.
    pub(super) const UNKNOWN: Class = Class(0);

    /// The lock that stands for it in a search for cycles.
    pub(super) fn as_lock(self) -> LockId {
        LockId::from_index(self.0)
    }
}

/// Numbers texts that outlive their traces. The first is the empty one.
pub(super) struct Texts {
    all: Vec<String>,
    places: FxHashMap<String, usize>,
}

impl Default for Texts {
    fn default() -> Texts {
        Texts { all: vec![String::new()], places: FxHashMap::from_iter([(String::new(), 0)]) }
    }
}

impl Texts {
    pub(super) fn place(&mut self, text: &str) -> usize {
        if let Some(place) = self.places.get(text) {
            return *place;
        }
        self.places.insert(text.to_owned(), self.all.len());
        self.all.push(text.to_owned());
        self.all.len() - 1
    }

    pub(super) fn get(&self, place: usize) -> &str {
        &self.all[place]
    }

    pub(super) fn len(&self) -> usize {
        self.all.len()
    }
}

/// By lock: its classes, each with the event from which it applies. Rust's simulator knows a lock only by its address,
/// which a lock of another class can reuse.
pub(super) struct Classes(Vec<Vec<(EventId, Class)>>);

impl Classes {
    pub(super) fn of(trace: &Trace, texts: &mut Texts) -> Classes {
        let mut classes = vec![Vec::new(); trace.locks().len()];
        let declarations = trace.events_of(&[Kind::LockNew]);
        for event in declarations.chain(trace.events_with_field(&[Kind::LockAcquire], "class")) {
            let Some(lock) = event.field::<Id<'_>>("lock").and_then(|id| trace.lock_of(event, id)) else { continue };
            let place = match event.field::<&str>("class") {
                Some(name) => Some(texts.place(name)),
                None => creation(event).map(|name| texts.place(&name)),
            };
            classes[lock.index()].extend(place.map(|place| (event.id(), Class(place))));
        }
        Classes(classes)
    }

    /// The class of the lock of `hold`, if it has one.
    pub(super) fn at(&self, hold: &Hold) -> Option<Class> {
        let changes = &self.0[hold.lock.index()];
        let earlier = changes.partition_point(|(event, _)| *event <= hold.acquire);
        let (_, class) = changes[..earlier].last()?;
        (*class != Class::UNKNOWN).then_some(*class)
    }
}

/// The class of a lock of the `peerscope` crate, whose `lock.new` has the line that has created it.
fn creation(event: Event<'_>) -> Option<String> {
    let name: &str = event.field("name")?;
    let src = event.src()?;
    // Go, Rust's simulator and parking_lot's raw locks record the line of the first use instead.
    let is_first_use = event.trace().source(event.source()).is_go() || matches!(name, "Mutex" | "RwLock");
    // A line of a library, such as that of `Arc::default`, creates the locks of many declarations.
    let is_in_library = src.starts_with('/');
    if is_first_use || is_in_library { None } else { Some(format!("{name}{CREATED_AT}{src}")) }
}

/// The name of `class` without the paths of Go's packages and Rust's modules, and without the line of its creation.
pub(super) fn shown(class: Class, texts: &Texts) -> String {
    let name = texts.get(class.0);
    let name = name.split_once(CREATED_AT).map_or(name, |(name, _)| name);
    let name = name.rsplit_once('/').map_or(name, |(_, name)| name);
    let mut shown = String::new();
    for part in name.replace(", alloc::alloc::Global", "").split("::") {
        // The last word before `::` is a module.
        shown.truncate(shown.trim_end_matches(|it: char| it.is_alphanumeric() || it == '_').len());
        shown.push_str(part);
    }
    shown
}
