//! The names of fields that have a meaning, and the spellings that logs have for them.

use std::cell::RefCell;

use rustc_hash::FxHashMap;

use crate::text::is_named;

/// No spelling of a key is longer.
const MAX_NAME: usize = 32;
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
    pub(crate) fn of(name: &str) -> Option<Key> {
        thread_local! {
            static KNOWN: RefCell<FxHashMap<Box<str>, Option<Key>>> = RefCell::default();
        }
        if name.len() > MAX_NAME {
            return None;
        }
        KNOWN.with_borrow_mut(|known| {
            if let Some(key) = known.get(name) {
                return *key;
            }
            let key = Meaning::ALL.into_iter().flat_map(Meaning::keys).find(|key| key.is_spelled(name));
            if known.len() < MAX_REMEMBERED {
                known.insert(name.into(), key);
            }
            key
        })
    }

    pub(crate) fn name(self) -> &'static str {
        self.meaning.names()[usize::from(self.rank)]
    }

    fn is_spelled(self, name: &str) -> bool {
        if self.meaning.is_of_logger() { name == self.name() } else { is_named(name, self.name()) }
    }
}

/// Whether a field of this name has `meaning`.
pub(crate) fn means(name: &str, meaning: Meaning) -> bool {
    Key::of(name).is_some_and(|key| key.meaning == meaning)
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
