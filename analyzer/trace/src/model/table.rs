//! An interning table for the objects that events refer to, such as locks or tasks.
//!
//! It maps the id that the program recorded, a number or a string, to a dense typed index, and back. A recorded id is
//! unique only within a scope such as one file, so the scope is part of the key.

use std::borrow::Cow;
use std::hash::Hash;
use std::marker::PhantomData;

use peerscope_format::value::Id;
use rustc_hash::{FxHashMap, FxHashSet};

use super::id::Dense;

/// The objects of one type, such as locks. Each is identified by its recorded id and the scope in which that id is unique: a
/// file, or a test and cluster.
#[derive(Clone, Debug)]
pub struct Table<I, S> {
    rows: Vec<Row<S>>,
    /// The ids that do not fit in a row.
    large_ids: Vec<OwnedId>,
    /// For each row up to the last named one, the index of its name in `texts` plus one; 0 means no name.
    names: Vec<u32>,
    /// The index of sequential numeric ids, which most ids are, for the scope of the first row. That is usually the
    /// only scope.
    first_counted: Counted,
    /// The same for the other scopes.
    counted: FxHashMap<S, Counted>,
    /// All other ids.
    by_key: FxHashMap<(S, OwnedId), u32>,
    texts: Texts,
    ids: PhantomData<I>,
}

#[derive(Clone, Copy, Debug)]
struct Row<S> {
    scope: S,
    /// A number below [`LARGE`], or `LARGE` plus an index into `large_ids`.
    id: u32,
}

const LARGE: u32 = 1 << 31;

/// A direct-mapped index for numeric ids that are nearly sequential.
#[derive(Clone, Debug, Default)]
struct Counted {
    /// For each id, its row plus one; 0 means none.
    rows: Vec<u32>,
    things: u64,
}

impl Counted {
    /// Adds `number` with row `place`, and returns `true`. Returns `false` if the index would then be mostly holes, not
    /// counting `slack` entries.
    fn add(&mut self, number: u64, place: u32, slack: u64) -> bool {
        let dense = number <= self.things * 4 + slack;
        if dense {
            let at = number as usize;
            self.rows.resize(self.rows.len().max(at + 1), 0);
            self.rows[at] = place + 1;
            self.things += 1;
        }
        dense
    }
}

/// An [`Id`] whose text is stored in the table's `texts`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum OwnedId {
    Number(u64),
    Negative(i64),
    Text(u32),
}

#[derive(Clone, Debug, Default)]
struct Texts {
    all: Vec<Box<str>>,
    places: FxHashMap<Box<str>, u32>,
}

impl<I, S> Default for Table<I, S> {
    fn default() -> Self {
        Table {
            rows: Vec::new(),
            large_ids: Vec::new(),
            names: Vec::new(),
            first_counted: Counted::default(),
            counted: FxHashMap::default(),
            by_key: FxHashMap::default(),
            texts: Texts::default(),
            ids: PhantomData,
        }
    }
}

impl<I: Dense, S: Copy + Eq + Hash> Table<I, S> {
    /// Returns the number of objects.
    #[inline]
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Returns whether the table is empty.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Returns all ids, in order of first appearance.
    pub fn ids(&self) -> impl ExactSizeIterator<Item = I> + use<I, S> {
        (0..self.rows.len()).map(I::from_index)
    }

    /// Returns the object with the recorded `id` in `scope`, if any event refers to it.
    #[inline]
    pub fn get(&self, scope: S, id: Id<'_>) -> Option<I> {
        let id = match id {
            Id::Number(number) => {
                let counted = if self.rows.first()?.scope == scope {
                    Some(&self.first_counted)
                } else {
                    self.counted.get(&scope)
                };
                if let Some(&after @ 1..) = counted.and_then(|counted| counted.rows.get(usize::try_from(number).ok()?))
                {
                    return Some(I::from_index(after as usize - 1));
                }
                OwnedId::Number(number)
            }
            Id::Negative(number) => OwnedId::Negative(number),
            Id::Text(text) => OwnedId::Text(*self.texts.places.get(text)?),
        };
        self.by_key.get(&(scope, id)).map(|place| I::from_index(*place as usize))
    }

    /// Returns the scope in which the object's id is unique.
    #[inline]
    pub fn scope(&self, thing: I) -> S {
        self.rows[thing.index()].scope
    }

    /// Returns the object's recorded id.
    pub fn id(&self, thing: I) -> Id<'_> {
        let id = self.rows[thing.index()].id;
        match id.checked_sub(LARGE).map_or(OwnedId::Number(id.into()), |large| self.large_ids[large as usize]) {
            OwnedId::Number(number) => Id::Number(number),
            OwnedId::Negative(number) => Id::Negative(number),
            OwnedId::Text(place) => Id::Text(&self.texts.all[place as usize]),
        }
    }

    /// Returns the object's recorded name, or else its id.
    pub fn name(&self, thing: I) -> Cow<'_, str> {
        match self.label(thing) {
            Id::Text(text) => Cow::Borrowed(text),
            other => Cow::Owned(other.to_string()),
        }
    }

    /// As [`Table::name`], without formatting a numeric id.
    pub fn label(&self, thing: I) -> Id<'_> {
        let name = self.names.get(thing.index()).and_then(|name| name.checked_sub(1));
        name.map_or_else(|| self.id(thing), |name| Id::Text(&self.texts.all[name as usize]))
    }

    /// Returns the object with the recorded `id` in `scope`, adding it if it is new.
    #[inline]
    pub(crate) fn intern(&mut self, scope: S, id: Id<'_>) -> I {
        match self.get(scope, id) {
            Some(thing) => thing,
            None => self.add(scope, id),
        }
    }

    fn add(&mut self, scope: S, id: Id<'_>) -> I {
        let place = self.rows.len() as u32;
        let id = self.texts.own(id);
        let short = match id {
            OwnedId::Number(number) if number < LARGE.into() => number as u32,
            _ => {
                self.large_ids.push(id);
                LARGE + (self.large_ids.len() - 1) as u32
            }
        };
        self.rows.push(Row { scope, id: short });
        let counted = match id {
            // Go's runtime numbers all types of objects with one counter, which leaves holes in each table.
            OwnedId::Number(number) if self.rows[0].scope == scope => self.first_counted.add(number, place, 1 << 18),
            OwnedId::Number(number) => self.counted.entry(scope).or_default().add(number, place, 64),
            _ => false,
        };
        if !counted {
            self.by_key.insert((scope, id), place);
        }
        I::from_index(place as usize)
    }

    /// Sets the object's name.
    pub(crate) fn set_name(&mut self, thing: I, name: &str) {
        self.names.resize(self.names.len().max(thing.index() + 1), 0);
        self.names[thing.index()] = self.texts.intern(name) + 1;
    }
}

impl<I: Dense> Table<I, ()> {
    /// A copy in which the first id of each twin has no row of its own, but names the row of the second.
    pub(crate) fn joined(&self, twins: Vec<(Id<'_>, Id<'_>)>) -> Self {
        let aliases: FxHashSet<_> = twins.iter().map(|(alias, _)| *alias).collect();
        let mut table = Self::default();
        for id in self.ids().map(|thing| self.id(thing)).filter(|id| !aliases.contains(id)) {
            table.add((), id);
        }
        for (alias, id) in twins {
            let row = table.intern((), id);
            table.by_key.insert(((), table.texts.own(alias)), row.index() as u32);
        }
        table
    }
}

impl Texts {
    fn own(&mut self, id: Id<'_>) -> OwnedId {
        match id {
            Id::Number(number) => OwnedId::Number(number),
            Id::Negative(number) => OwnedId::Negative(number),
            Id::Text(text) => OwnedId::Text(self.intern(text)),
        }
    }

    fn intern(&mut self, text: &str) -> u32 {
        if let Some(&place) = self.places.get(text) {
            return place;
        }
        let place = self.all.len() as u32;
        self.all.push(text.into());
        self.places.insert(text.into(), place);
        place
    }
}
