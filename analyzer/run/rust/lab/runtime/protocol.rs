//! The notes that a lab writes for the `peerscope` command. Both compile this file, so it has no version.
//!
//! A note has a kind, numbers and texts. Each start of a peer has a number from 1, and 0 stands for no peer. A *site* is a
//! "file:line", followed by the lines of the helpers that it has called.

#![allow(dead_code, unreachable_pub, reason = "each side uses its half")]

const TEXT_SEPARATOR: char = '\x1f';
/// Separates the lines of a site, and the fields of a message.
pub const ITEM_SEPARATOR: char = '\t';

/// The expression at a site may change the state.
pub const WRITES: u8 = 1;
/// It acts only on behalf of its caller, as a setter does.
pub const RELAYS: u8 = 2;
/// Its function always gets there, so a change of the role is the decision of the caller.
pub const UNCONDITIONAL: u8 = 4;
/// It may change the store of a key/value server.
pub const STORES: u8 = 8;

/// The values of [`Key::Role`].
pub mod role {
    pub const FOLLOWER: i64 = 0;
    pub const CANDIDATE: i64 = 1;
    pub const LEADER: i64 = 2;
    /// A flag does not distinguish a candidate from a follower.
    pub const NOT_LEADER: i64 = 3;
    pub const OTHER: i64 = 4;
    /// Is added to a role that is a mere number. The run shows what that means.
    pub const NUMBERS: i64 = 5;
}

/// What happens to a snapshot.
pub mod snapshot {
    pub const TAKEN: i64 = 0;
    /// It goes to the service, which asks `cond_install_snapshot` whether to install it.
    pub const SENT: i64 = 1;
    pub const ACCEPTED: i64 = 2;
    pub const REFUSED: i64 = 3;
}

macro_rules! numbered {
    ($(#[$doc:meta])* $name:ident { $($(#[$variant_doc:meta])* $variant:ident,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum $name { $($(#[$variant_doc])* $variant,)* }

        impl $name {
            pub const ALL: &'static [$name] = &[$($name::$variant),*];
        }
    };
}

numbered! {
    /// A value that generated code reads: from the state, from a log entry, or from an `ApplyMsg`.
    Key {
        Term,
        Role,
        Vote,
        Commit,
        Applied,
        Next,
        Match,
        SnapshotTerm,
        /// The fields that may say where the log begins. The run shows which of them does.
        Offset1,
        Offset2,
        Offset3,
        Log,
        EntryTerm,
        EntryIndex,
        EntryCommand,
        IsCommand,
        IsSnapshot,
        SnapshotIndex,
        SnapshotData,
    }
}

pub const KEYS: usize = Key::ALL.len();
pub const OFFSETS: [Key; 3] = [Key::Offset1, Key::Offset2, Key::Offset3];

numbered! {
    /// The comments name the numbers, and then the texts.
    Kind {
        /// The thread now runs for this peer and this async task, or for no task.
        Enter,
        /// The new task; its site.
        Spawn,
        /// The task that has ended.
        End,
        /// The peer's position among the members; its site, its server, and the servers of the members if they are known.
        Start,
        /// The peer that has crashed.
        Stop,
        /// A peer, the position of another, and 1 if it can send to that.
        Link,
        /// 1 if it begins; what it is, and the servers that it affects. None stands for the whole network.
        Fault,
        /// The call; its site, its server, its method, the type of its reply, and the fields of its request.
        Send,
        /// The call whose handler begins.
        Receive,
        /// The call, and 1 if there is a reply; the fields of that.
        Reply,
        /// The call; its outcome.
        Return,
        /// The site that builds or decides a reply, and the type of that if it is known.
        MakeReply,
        /// The task sends a value through a channel: the type of that.
        PassOn,
        /// A [`Key`] and its new values; the site.
        Set,
        /// The first position of the log that has changed, and from there each entry's term, index and digest; the site.
        Log,
        /// The task reads the persistent state.
        Load,
        /// The site that saves it.
        Persist,
        /// An event loop goes on to its next event.
        NextStep,
        /// The index and the digest of a command for the service; the site.
        Apply,
        /// The index of a snapshot, and one of [`snapshot`]; the site.
        Snapshot,
        /// The task calls `start`.
        Submit,
        /// An index that may become the result of `start`; its site.
        MakeIndex,
        /// `start` returns this index, for the command with this digest; its site, and the site and the fields with which a
        /// service has called it.
        Accept,
        /// A server has a map from text to text: the name of that.
        Table,
        /// A server begins with a message: the index and the digest of a command, or the index of a snapshot; the site.
        Take,
        /// It enters a function: the site and the name of that.
        Function,
        /// 1 unless a key is removed, and 1 if that may have happened earlier; the site, the map, the key and the value.
        Write,
        /// It is done with the message.
        Done,
        /// A client begins an operation: its site, name, key and argument.
        Operation,
        /// It ends, with its result if it has one.
        Result,
        /// For a step of a scenario: who, amount, wait and rule; the description, the action of a step, and where its commands go.
        Phase,
        /// The description of a new leader.
        Election,
        /// The description of the phase in which a scenario ends all faults.
        Recovery,
        /// The peer and the index that a failed check of a scenario was about, if any; the kind of that check.
        Cause,
        /// The test is stopped for too many requests: their site, and the message.
        Storm,
        /// What is not recorded.
        Gap,
    }
}

/// Appends a note to `words`.
pub fn encode(words: &mut Vec<u64>, kind: Kind, numbers: &[i64], texts: &[&str]) {
    let text = texts.join(&TEXT_SEPARATOR.to_string());
    words.push(kind as u64 | (numbers.len() as u64) << 8 | (text.len() as u64) << 32);
    words.extend(numbers.iter().map(|number| *number as u64));
    for chunk in text.as_bytes().chunks(8) {
        let mut word = [0; 8];
        word[..chunk.len()].copy_from_slice(chunk);
        words.push(u64::from_le_bytes(word));
    }
}

#[derive(Debug)]
pub struct Note {
    pub kind: Kind,
    pub numbers: Vec<i64>,
    text: String,
}

impl Note {
    pub fn decode(words: &[u64]) -> Option<Note> {
        let (head, rest) = words.split_first()?;
        let (numbers, text) = rest.split_at_checked((*head as u32 >> 8) as usize)?;
        let mut bytes = Vec::from_iter(text.iter().map(|word| word.to_le_bytes())).into_flattened();
        bytes.truncate((head >> 32) as usize);
        Some(Note {
            kind: *Kind::ALL.get(usize::from(*head as u8))?,
            numbers: numbers.iter().map(|number| *number as i64).collect(),
            text: String::from_utf8(bytes).ok()?,
        })
    }

    pub fn number(&self, position: usize) -> i64 {
        self.numbers.get(position).copied().unwrap_or(0)
    }

    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.text.split(TEXT_SEPARATOR)
    }

    pub fn text(&self, position: usize) -> &str {
        self.texts().nth(position).unwrap_or_default()
    }
}
