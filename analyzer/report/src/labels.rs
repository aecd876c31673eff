//! Labels the locks, channels and other primitives of a Rust program, which are recorded with only their type.
//!
//! An object has the name that the source binds it to. A lock that has none there has the name by which its
//! acquisitions refer to it, if they agree. Otherwise the label is its type and its place. A wrong name is worse than a
//! place, so any doubt gives the place.

mod acquired;
mod created;
#[cfg(test)]
mod tests;
mod tokens;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use peerscope_format::value::Id;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{
    ChannelId, ConditionId, Dense, GroupId, Labeled, Labeler, Labels, LockId, Primitive, SemaphoreId, Trace,
};
use rustc_hash::FxHashMap;

use self::acquired::Reference;
use self::created::Created;
use self::tokens::Tokens;
use crate::report::excerpt::{Excerpts, file_name, split};

/// The most source that is read for one sort of object. Further objects have their place.
const MAX_SOURCE_BYTES: usize = 8 << 20;
/// Only this many acquisitions and waits are read for names, so that a long run costs no more than a short one.
const MAX_ACQUISITIONS: usize = 20_000;
/// A longer type is shortened in front of its place, so that clipping the label does not remove the place.
const MAX_TYPE: usize = 32;

/// Labels the objects of `trace` from the source files below `root`. Those are read when the first label is shown.
pub fn attach(trace: &mut Trace, root: &Path) {
    trace.set_labeler(Arc::new(FromSource { root: root.to_owned() }));
}

#[derive(Debug)]
struct FromSource {
    root: PathBuf,
}

impl Labeler for FromSource {
    fn labels(&self, trace: &Trace, primitive: Primitive) -> Labels {
        let mut objects = match primitive {
            Primitive::Lock => Objects::declared::<LockId>(trace, Kind::LockNew, "lock"),
            Primitive::Channel => Objects::declared::<ChannelId>(trace, Kind::ChanNew, "chan"),
            Primitive::Condition => Objects::declared::<ConditionId>(trace, Kind::CondNew, "cond"),
            Primitive::Semaphore => Objects::declared::<SemaphoreId>(trace, Kind::SemNew, "sem"),
            Primitive::Group => Objects::declared::<GroupId>(trace, Kind::GroupNew, "group"),
        };
        if objects.origins.is_empty() {
            return Labels::new();
        }
        let mut files = Files::new(&self.root, trace);
        objects.name_by_creation(&mut files);
        if primitive == Primitive::Lock {
            objects.name_by_acquisitions(trace, &mut files);
        }
        objects.labels()
    }
}

/// The source files of a run, without those that may have changed since.
struct Files<'t> {
    excerpts: Excerpts,
    tokens: FxHashMap<&'t str, Option<Tokens>>,
    bytes: usize,
}

impl<'t> Files<'t> {
    fn new(root: &Path, trace: &Trace) -> Files<'t> {
        let first_file = trace.sources().first().map(|source| &*source.name);
        let excerpts = Excerpts::new(Some(root)).unchanged_since(first_file).unchanged_since_build(trace);
        Files { excerpts, tokens: FxHashMap::default(), bytes: 0 }
    }

    /// The file and the line that `src` names.
    fn line(&mut self, src: &'t str) -> Option<(&Tokens, usize)> {
        let (file, line) = split(src)?;
        let tokens = self.tokens.entry(file).or_insert_with(|| {
            if self.bytes >= MAX_SOURCE_BYTES {
                return None;
            }
            let text = self.excerpts.file(file)?;
            self.bytes += text.len();
            Some(Tokens::new(text))
        });
        Some((tokens.as_ref()?, line))
    }
}

/// What a recorded name says about an object that the program has not named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form<'t> {
    /// A type such as `Mutex<State>`.
    Lock(&'t str),
    /// A bare `Mutex` or `RwLock`. The simulator and parking_lot's raw locks do not see where a lock is created.
    BareLock,
    /// The lock that is held while a value such as a `LazyLock` is initialized.
    Initialization(&'t str),
    Channel,
    /// What waits until a channel has no receivers.
    Receivers,
    /// A type such as `Condvar`.
    Other(&'t str),
}

impl<'t> Form<'t> {
    /// Returns `None` for a name that the program has chosen.
    fn of(recorded: &'t str) -> Option<Form<'t>> {
        let Some((head, _)) = recorded.strip_suffix('>').and_then(|generic| generic.split_once('<')) else {
            return match recorded {
                "Mutex" | "RwLock" => Some(Form::BareLock),
                "Once" => Some(Form::Initialization(recorded)),
                "Condvar" | "Semaphore" | "Notify" | "Barrier" | "WaitGroup" => Some(Form::Other(recorded)),
                _ => None,
            };
        };
        match head {
            "Mutex" | "RwLock" | "FairMutex" | "ReentrantMutex" => Some(Form::Lock(head)),
            "LazyLock" | "OnceLock" | "OnceCell" | "SetOnce" => Some(Form::Initialization(head)),
            "channel" | "sync_channel" | "unbounded_channel" | "bounded" | "unbounded" => Some(Form::Channel),
            "oneshot" | "watch" | "broadcast" => Some(Form::Channel),
            _ => head.starts_with("receivers of ").then_some(Form::Receivers),
        }
    }

    fn created(self) -> Option<Created<'t>> {
        match self {
            Form::Lock(name) | Form::Initialization(name) | Form::Other(name) => Some(Created::Type(name)),
            Form::Channel | Form::Receivers => Some(Created::Channel),
            Form::BareLock => None,
        }
    }
}

/// The objects that have one recorded name, and were declared at one line.
struct Origin<'t> {
    recorded: &'t str,
    form: Form<'t>,
    src: &'t str,
    /// The name that the line gives them.
    name: Option<String>,
}

impl<'t> Origin<'t> {
    /// The line of the program that has created the objects, if it is known.
    fn creation(&self) -> Option<&'t str> {
        // `Arc::default()` and `.map(Mutex::new)` call the constructor from the standard library.
        let is_in_std = self.src.starts_with("/rustc/") || self.src.contains("rustlib");
        (self.form != Form::BareLock && !is_in_std).then_some(self.src)
    }
}

/// What the acquisitions of one lock say about it.
struct Uses<'t> {
    first: &'t str,
    name: Option<String>,
}

/// The objects of one sort that the program has not named.
struct Objects<'t> {
    origins: Vec<Origin<'t>>,
    /// For each object, its index in `origins`.
    origin_of: Vec<Option<usize>>,
    /// By the index of a lock that its origin does not name.
    uses: FxHashMap<usize, Uses<'t>>,
}

impl<'t> Objects<'t> {
    /// Reads the events of this `kind`, whose `field` has the id of the object that they declare.
    fn declared<I: Labeled>(trace: &'t Trace, kind: Kind, field: &str) -> Objects<'t> {
        let mut objects = Objects { origins: Vec::new(), origin_of: Vec::new(), uses: FxHashMap::default() };
        if trace.sources().iter().all(|source| source.is_go()) {
            return objects;
        }
        let table = I::table(trace);
        objects.origin_of.resize(table.len(), None);
        let mut known: FxHashMap<(&str, &str), Option<usize>> = FxHashMap::default();
        for event in trace.events_of(&[kind]) {
            let Some(object) = event.field(field).and_then(|id| table.get(event.source(), id)) else { continue };
            let (Id::Text(recorded), Some(src)) = (table.label(object), event.src()) else { continue };
            let origin = known.entry((recorded, src)).or_insert_with(|| {
                let form = Form::of(recorded)?;
                if !split(src)?.0.ends_with(".rs") {
                    return None;
                }
                objects.origins.push(Origin { recorded, form, src, name: None });
                Some(objects.origins.len() - 1)
            });
            objects.origin_of[object.index()] = *origin;
        }
        objects
    }

    fn name_by_creation(&mut self, files: &mut Files<'t>) {
        let mut by_call: BTreeMap<(&str, Created<'_>), Vec<usize>> = BTreeMap::new();
        for (index, origin) in self.origins.iter().enumerate() {
            if let (Some(src), Some(created)) = (origin.creation(), origin.form.created()) {
                by_call.entry((src, created)).or_default().push(index);
            }
        }
        for ((src, created), origins) in by_call {
            // A call that creates several types is in a generic wrapper, whose name for them tells none apart.
            let [index] = origins[..] else { continue };
            let Some(name) = files.line(src).and_then(|(tokens, line)| created::name(tokens, line, created)) else {
                continue;
            };
            let origin = &mut self.origins[index];
            origin.name = Some(match origin.form {
                Form::Initialization(_) => format!("initialization of {name}"),
                Form::Receivers => format!("receivers of {name}"),
                _ => name,
            });
        }
    }

    fn name_by_acquisitions(&mut self, trace: &'t Trace, files: &mut Files<'t>) {
        let is_unnamed =
            |origin: &Origin<'_>| origin.name.is_none() && matches!(origin.form, Form::Lock(_) | Form::BareLock);
        if !self.origins.iter().any(is_unnamed) {
            return;
        }

        // 1. Collect the locks that each line acquires.
        let mut locks_at: BTreeMap<&str, BTreeSet<LockId>> = BTreeMap::new();
        for event in trace.events_of(&[Kind::LockWait, Kind::LockAcquire]).take(MAX_ACQUISITIONS) {
            let lock = event.field("lock").and_then(|id| trace.lock_of(event, id));
            let (Some(lock), Some(src)) = (lock, event.src()) else { continue };
            locks_at.entry(src).or_default().insert(lock);
            if self.origin(lock).is_some_and(is_unnamed) {
                self.uses.entry(lock.index()).or_insert(Uses { first: src, name: None });
            }
        }

        // 2. Collect what those lines call each lock. `None` is a reference that is not the name of that lock.
        let mut names_of: BTreeMap<LockId, BTreeSet<Option<String>>> = BTreeMap::new();
        // A line that may hide an acquisition can contradict a name, but not prove it.
        let mut proven: BTreeSet<LockId> = BTreeSet::new();
        for (src, locks) in locks_at {
            if !locks.iter().any(|lock| self.uses.contains_key(&lock.index())) {
                continue;
            }
            let Some((tokens, line)) = files.line(src) else { continue };
            let Some(reference) = acquired::reference(tokens, line) else { continue };
            if !acquired::may_hide_acquisition(tokens, line) {
                proven.extend(&locks);
            }
            let kinds = BTreeSet::from_iter(
                locks.iter().map(|lock| (trace.locks().label(*lock), self.origin(*lock).and_then(Origin::creation))),
            );
            let name = match reference {
                // One field can belong to many instances, but not to locks of several types or origins.
                Reference::Item(name) if kinds.len() == 1 => Some(name),
                Reference::Variable(name) if locks.len() == 1 => Some(name),
                _ => None,
            };
            for lock in locks {
                names_of.entry(lock).or_default().insert(name.clone());
            }
        }

        // 3. Keep the names on which all lines agree.
        for (lock, mut names) in names_of {
            let is_certain = names.len() == 1 && proven.contains(&lock);
            if is_certain && let Some(uses) = self.uses.get_mut(&lock.index()) {
                uses.name = names.pop_first().flatten();
            }
        }
    }

    fn origin(&self, lock: LockId) -> Option<&Origin<'t>> {
        Some(&self.origins[self.origin_of[lock.index()]?])
    }

    fn labels(&self) -> Labels {
        let by_origin = self.origins.iter().filter_map(|origin| Some((origin.name.as_deref()?, origin.creation()?)));
        let by_uses = self
            .uses
            .iter()
            .filter_map(|(lock, uses)| Some((uses.name.as_deref()?, self.origins[self.origin_of[*lock]?].creation()?)));
        let shared_names = with_several(by_origin.chain(by_uses));
        let places = self.origins.iter().map(|origin| origin.src).chain(self.uses.values().map(|uses| uses.first));
        let shared_places = with_several(places.map(|src| (file_name(src), src)));
        let place = |src: &'t str| if shared_places.contains(file_name(src)) { src } else { file_name(src) };

        let label = |origin: &Origin<'t>, uses: Option<&Uses<'t>>| {
            let name = origin.name.as_deref().or(uses.and_then(|uses| uses.name.as_deref()));
            let kind = short_type(origin.recorded);
            Some(Arc::from(match (name, origin.creation()) {
                (Some(name), Some(src)) if shared_names.contains(name) => format!("{name} at {}", place(src)),
                (Some(name), _) => name.to_owned(),
                // The simulator declares a condition variable at its first use, so its line may not be its creation.
                (None, _) if matches!(origin.form, Form::Other(_)) => return None,
                (None, Some(src)) => format!("{kind} at {}", place(src)),
                (None, None) => format!("{kind} first used at {}", place(uses?.first)),
            }))
        };
        let of_origin: Labels = self.origins.iter().map(|origin| label(origin, None)).collect();
        let of_object = |(object, origin): (usize, &Option<usize>)| match self.uses.get(&object) {
            Some(uses) => label(&self.origins[(*origin)?], Some(uses)),
            None => of_origin[(*origin)?].clone(),
        };
        self.origin_of.iter().enumerate().map(of_object).collect()
    }
}

/// The keys that occur with more than one value.
fn with_several<'a>(pairs: impl Iterator<Item = (&'a str, &'a str)>) -> BTreeSet<&'a str> {
    let mut first: FxHashMap<&str, &str> = FxHashMap::default();
    pairs.filter(|(key, value)| first.entry(key).or_insert(value) != value).map(|(key, _)| key).collect()
}

fn short_type(recorded: &str) -> String {
    match recorded.split_once('<') {
        Some((head, _)) if recorded.len() > MAX_TYPE => format!("{head}<...>"),
        _ => recorded.to_owned(),
    }
}
