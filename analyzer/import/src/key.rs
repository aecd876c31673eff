//! The names of fields that have a meaning, and the spellings that logs have for them.

use std::cell::RefCell;

use rustc_hash::{FxBuildHasher, FxHashMap};

use crate::text::is_named;

/// A log with more names than this uses its data as names.
const MAX_REMEMBERED: usize = 4096;

/// What a field tells about its line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Meaning {
    Time,
    Level,
    Message,
    Source,
    Logger,
    /// A peer, which may be the one that logs.
    Peer,
    Cluster,
    Incarnation,
    Test,
    Term,
    /// A term that is only shown.
    ShownTerm,
    Role,
}

impl Meaning {
    pub(crate) const ALL: [Meaning; 12] = {
        use Meaning::{Cluster, Incarnation, Level, Logger, Message, Peer, Role, ShownTerm, Source, Term, Test, Time};
        [Time, Level, Message, Source, Logger, Peer, Cluster, Incarnation, Test, Term, ShownTerm, Role]
    };

    /// Its names. If a line has several, the first counts.
    pub(crate) const fn names(self) -> &'static [&'static str] {
        match self {
            Meaning::Time => &["time", "ts", "timestamp", "@timestamp", "t", "T"],
            Meaning::Level => &["level", "lvl", "severity", "levelname", "@level", "log.level", "L"],
            Meaning::Message => &["msg", "message", "@message", "M"],
            Meaning::Source => &["source", "caller", "@caller", "file", "C"],
            Meaning::Logger => &["logger", "@module"],
            // `peer` comes late because next to `node` it means the remote one.
            Meaning::Peer => &[
                "me",
                "self",
                "localid",
                "nodeid",
                "node",
                "raftid",
                "serverid",
                "replicaid",
                "server",
                "replica",
                "peer",
                "peerid",
                "id",
            ],
            Meaning::Cluster => &["cluster", "clusterid", "groupid", "gid", "shard", "shardid", "regionid"],
            Meaning::Incarnation => &["inc"],
            Meaning::Test => &["test"],
            Meaning::Term => &["currentterm", "term"],
            Meaning::ShownTerm => &["curterm", "currterm", "myterm"],
            Meaning::Role => &["newrole", "newstate", "role", "state"],
        }
    }

    /// Whether a library writes the field. It has one spelling, whereas programs have many.
    fn is_of_logger(self) -> bool {
        matches!(self, Meaning::Time | Meaning::Level | Meaning::Message | Meaning::Source | Meaning::Logger)
    }

    /// Its keys, in the order of [`Self::names`].
    pub(crate) fn keys(self) -> impl Iterator<Item = Key> + Clone {
        (0..self.names().len() as u8).map(move |rank| Key { meaning: self, rank })
    }
}

/// One of the names of a meaning, in any of its spellings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Key {
    pub(crate) meaning: Meaning,
    /// Its place in [`Meaning::names`].
    pub(crate) rank: u8,
}

impl Key {
    /// The key that `name` spells. Each distinct name is classified once.
    #[inline(always)]
    pub(crate) fn of(name: &str) -> Option<Key> {
        thread_local! {
            static KNOWN: RefCell<FxHashMap<Packed, Option<Key>>> = const { RefCell::new(FxHashMap::with_hasher(FxBuildHasher)) };
        }
        let packed = pack(name.as_bytes())?;
        KNOWN.with_borrow_mut(|known| known.get(&packed).copied().unwrap_or_else(|| Key::classify(name, packed, known)))
    }

    #[cold]
    fn classify(name: &str, packed: Packed, known: &mut FxHashMap<Packed, Option<Key>>) -> Option<Key> {
        let key = Meaning::ALL.into_iter().flat_map(Meaning::keys).find(|key| key.is_spelled(name));
        if known.len() < MAX_REMEMBERED {
            known.insert(packed, key);
        }
        key
    }

    pub(crate) fn name(self) -> &'static str {
        self.meaning.names()[usize::from(self.rank)]
    }

    fn is_spelled(self, name: &str) -> bool {
        if self.meaning.is_of_logger() { name == self.name() } else { is_named(name, self.name()) }
    }
}

/// The length of a name, and its first and last bytes, which together are all of them.
type Packed = (usize, u64, u64);

/// Turns a name into numbers, which are faster to look up. Returns `None` if it is too long to spell a key.
#[inline]
fn pack(name: &[u8]) -> Option<Packed> {
    let (first, last) = match name.len() {
        1..4 => (u64::from(name[0]), u64::from(name[name.len() / 2]) << 8 | u64::from(*name.last()?)),
        4..8 => (u32::from_le_bytes(*name.first_chunk()?).into(), u32::from_le_bytes(*name.last_chunk()?).into()),
        8..=16 => (u64::from_le_bytes(*name.first_chunk()?), u64::from_le_bytes(*name.last_chunk()?)),
        _ => return None,
    };
    Some((name.len(), first, last))
}

/// Whether a field of this name has `meaning`.
pub(crate) fn means(name: &str, meaning: Meaning) -> bool {
    Key::of(name).is_some_and(|key| key.meaning == meaning)
}

/// A set of names that may seem to have others too. It ends most searches for a name at once.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Sieve(u64);

impl Sieve {
    #[inline]
    fn bit(name: &str) -> u64 {
        let (first, last) = name.as_bytes().first().zip(name.as_bytes().last()).unwrap_or((&0, &0));
        1 << ((usize::from(*first) + 5 * usize::from(*last) + 11 * name.len()) % 64)
    }

    #[inline]
    pub(crate) fn insert(&mut self, name: &str) {
        self.0 |= Sieve::bit(name);
    }

    #[inline]
    pub(crate) fn may_contain(self, name: &str) -> bool {
        self.0 & Sieve::bit(name) != 0
    }
}

/// A set of keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Keys([u16; Meaning::ALL.len()]);

impl Keys {
    pub(crate) fn insert(&mut self, key: Key) {
        self.0[key.meaning as usize] |= 1 << key.rank;
    }

    pub(crate) fn contains(&self, key: Key) -> bool {
        self.0[key.meaning as usize] & 1 << key.rank != 0
    }

    pub(crate) fn has(&self, meaning: Meaning) -> bool {
        self.0[meaning as usize] != 0
    }

    /// Those of `meaning`, in the order of their ranks.
    pub(crate) fn of(&self, meaning: Meaning) -> impl Iterator<Item = Key> + Clone + use<> {
        let mut ranks = self.0[meaning as usize];
        std::iter::from_fn(move || {
            let rank = (ranks != 0).then(|| ranks.trailing_zeros() as u8)?;
            ranks &= ranks - 1;
            Some(Key { meaning, rank })
        })
    }

    #[must_use]
    pub(crate) fn with(mut self, others: Keys) -> Keys {
        std::iter::zip(&mut self.0, others.0).for_each(|(own, other)| *own |= other);
        self
    }
}

impl FromIterator<Key> for Keys {
    fn from_iter<I: IntoIterator<Item = Key>>(all: I) -> Keys {
        let mut keys = Keys::default();
        all.into_iter().for_each(|key| keys.insert(key));
        keys
    }
}
