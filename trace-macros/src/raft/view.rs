//! [`View`], a uniform, read-only view of a user's Raft state: its term, role, vote, log and indexes.
//!
//! The `raft_state!` macro implements [`State`] by building a view from the user's own fields, whatever their names and
//! types. The recorder compares successive views to find changes.

use std::fmt::{self, Debug, Write};
use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::ops::Index;

use peerscope_format::value::Id;

use super::indexes::Indexes;
use crate::recording::arg::newtype::{AsOptionalId, OfId, Reading, Reads, Takes};
use crate::recording::context::peer::{PeerId, TermArg};
use crate::rpc::content::Message;

/// A struct that holds a Raft's state. Implement it with [`raft_state!`](crate::raft_state).
#[diagnostic::on_unimplemented(note = "declare it with `peerscope::raft_state!`, or use `peerscope::sync::Mutex`")]
pub trait State {
    #[doc(hidden)]
    fn view(&self, visit: &mut dyn FnMut(&View<'_>));

    /// As `view`, with only the keys `me`, `peers` and `term`.
    #[doc(hidden)]
    fn __identity(&self, visit: &mut dyn FnMut(&View<'_>));

    /// Identifies the struct, also through references to it.
    #[doc(hidden)]
    fn __address(&self) -> usize {
        std::ptr::from_ref(self).addr()
    }
}

macro_rules! references {
    ($($type:ty),*) => { $(impl<T: State + ?Sized> State for $type {
        fn view(&self, visit: &mut dyn FnMut(&View<'_>)) { T::view(self, visit) }
        fn __identity(&self, visit: &mut dyn FnMut(&View<'_>)) { T::__identity(self, visit) }
        fn __address(&self) -> usize { T::__address(self) }
    })* };
}
references!(&T, &mut T);

/// An entry's term and digest.
pub(super) type Entry = (u64, u64);

/// Digests have 48 bits, so that JSON readers keep them exact.
pub fn entry(term: impl TermArg, command: &(impl Hash + ?Sized)) -> Entry {
    let mut hasher = DefaultHasher::new();
    command.hash(&mut hasher);
    (term.number(), hasher.finish() >> 16)
}

/// The command of a log entry. One without `Hash` is digested like a message.
#[derive(Debug)]
pub struct Command<'a, T: ?Sized>(pub &'a T);

impl<'a, T: Hash + ?Sized> Command<'a, T> {
    /// Method resolution prefers this to [`NoHash::peerscope_choose`].
    pub fn peerscope_choose(self) -> Self {
        self
    }

    /// Returns the command, in the place of a message's description.
    pub fn peerscope_describe(&self) -> &'a T {
        self.0
    }
}

/// The fallback for a command without `Hash`.
pub trait NoHash<'a, T: ?Sized> {
    /// Returns the command as a message.
    fn peerscope_choose(self) -> Message<'a, T>;
}

impl<'a, T: ?Sized> NoHash<'a, T> for Command<'a, T> {
    fn peerscope_choose(self) -> Message<'a, T> {
        Message(self.0)
    }
}

/// A representation of the role. It words the compiler's error.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be recorded as a role",
    label = "derive `Debug` for it, or write `role_of!(r.role, Role::{{Follower, Candidate, Leader}})`"
)]
pub trait Role: Debug {}

#[diagnostic::do_not_recommend]
impl<T: Debug> Role for T {}

/// A representation of `votedFor`.
pub trait Vote {
    /// The candidate, if any.
    fn candidate(&self) -> Option<PeerId>;
}

impl<T: Clone + Into<PeerId>> Vote for Option<T> {
    fn candidate(&self) -> Option<PeerId> {
        self.clone().map(Into::into)
    }
}

macro_rules! signed_votes {
    ($($type:ty)*) => { $(impl Vote for $type {
        fn candidate(&self) -> Option<PeerId> { u64::try_from(*self).ok().map(Into::into) }
    })* };
}
signed_votes!(i32 i64 isize);

/// The use of a value as `votedFor`. A newtype must be in an `Option`, because we cannot tell which id means none.
#[derive(Debug)]
pub struct AsVote;

impl OfId for AsVote {}

impl<T: Vote> Takes<'_, T> for AsVote {
    type Output = Option<PeerId>;
    fn take(vote: &T) -> Option<PeerId> {
        vote.candidate()
    }
}

impl Reads<true> for AsVote {
    type Output = Option<PeerId>;
    fn finish(vote: Option<Reading>) -> Option<PeerId> {
        <AsOptionalId as Reads<true>>::finish(vote)
    }
}

/// The term of an entry. If it cannot be read, that has been reported, and it counts as 0, which no leader has.
pub fn or_zero(term: Option<impl TermArg>) -> u64 {
    term.map_or(0, TermArg::number)
}

/// The state at one moment. Each key of the declaration calls the method of the same name.
#[derive(Default)]
pub struct View<'a> {
    pub(super) me: Option<PeerId>,
    pub(super) peers: Option<Box<dyn Fn() -> Vec<PeerId> + 'a>>,
    pub(super) term: u64,
    pub(super) role: Option<String>,
    /// False for an `is_leader` flag, which does not distinguish a candidate.
    pub(super) is_follower: bool,
    /// `None` if undeclared.
    pub(super) vote: Option<Option<PeerId>>,
    pub(super) log: Option<Box<dyn Fn(usize) -> Entry + 'a>>,
    length: u64,
    first_index: Option<u64>,
    snapshot: u64,
    pub(super) snapshot_term: Option<u64>,
    pub(super) commit: Option<u64>,
    pub(super) applied: u64,
    pub(super) next: Indexes,
    pub(super) matched: Indexes,
}

#[allow(missing_docs, reason = "documented as the keys of `raft_state!`")]
impl<'a> View<'a> {
    pub fn me(self, me: PeerId) -> Self {
        View { me: Some(me), ..self }
    }

    pub fn peers<P: Clone + IntoIterator>(self, peers: &'a P, read: impl Fn(P::Item) -> PeerId + 'a) -> Self {
        View { peers: Some(Box::new(move || peers.clone().into_iter().map(&read).collect())), ..self }
    }

    pub fn term(self, term: impl TermArg) -> Self {
        View { term: term.number(), ..self }
    }

    pub fn role(self, role: &impl Role) -> Self {
        let mut name = FirstWord(String::new());
        // The error only stops formatting before a variant's fields.
        let _ = write!(name, "{role:?}");
        let is_follower = name.0 == "follower";
        let name = match name.0.as_str() {
            "true" => "leader".into(),
            "false" => "follower".into(),
            _ => name.0,
        };
        View { role: Some(name), is_follower, ..self }
    }

    pub fn vote(self, vote: Option<PeerId>) -> Self {
        View { vote: Some(vote), ..self }
    }

    pub fn log<L: Index<usize> + ?Sized>(self, log: &'a L, read: impl Fn(&L::Output) -> Entry + 'a) -> Self
    where
        &'a L: IntoIterator<IntoIter: ExactSizeIterator>,
    {
        View { length: log.into_iter().len() as u64, log: Some(Box::new(move |at| read(&log[at]))), ..self }
    }

    pub fn first_index(self, index: impl TermArg) -> Self {
        View { first_index: Some(index.number()), ..self }
    }

    pub fn snapshot(self, index: impl TermArg) -> Self {
        View { snapshot: index.number(), ..self }
    }

    pub fn snapshot_term(self, term: impl TermArg) -> Self {
        View { snapshot_term: Some(term.number()), ..self }
    }

    pub fn commit(self, index: impl TermArg) -> Self {
        View { commit: Some(index.number()), ..self }
    }

    pub fn applied(self, index: impl TermArg) -> Self {
        View { applied: index.number(), ..self }
    }

    pub fn next(self, next: Indexes) -> Self {
        View { next, ..self }
    }

    pub fn matched(self, matched: Indexes) -> Self {
        View { matched, ..self }
    }

    /// Whether the peer only waits for messages. A role that is unknown or undeclared counts as such.
    #[cfg(feature = "record")]
    pub(super) fn is_passive(&self) -> bool {
        !matches!(self.role.as_deref(), Some("precandidate" | "candidate" | "leader"))
    }

    fn first(&self) -> u64 {
        self.first_index.unwrap_or(self.snapshot.saturating_add(1))
    }

    /// The index before the first real entry. The cap keeps index arithmetic from overflowing.
    pub(super) fn base(&self) -> u64 {
        self.snapshot.max(self.first().saturating_sub(1)).min(u64::MAX / 2)
    }

    pub(super) fn last(&self) -> u64 {
        (self.first().min(self.base() + 1) + self.length).saturating_sub(1).max(self.base())
    }

    pub(super) fn at(&self, index: u64) -> Option<Entry> {
        let position = index.checked_sub(self.first()).filter(|&at| at < self.length && index > self.base())?;
        self.log.as_ref().map(|read| read(position as usize))
    }
}

/// Treats a number as a position if the members have names or addresses.
pub(super) fn resolve(members: &[PeerId], id: &PeerId) -> PeerId {
    let Id::Number(position) = id.as_id() else { return id.clone() };
    members.get(position as usize).filter(|member| matches!(member.as_id(), Id::Text(_))).unwrap_or(id).clone()
}

/// Keeps the first word written to it, in lower case.
struct FirstWord(String);

impl Write for FirstWord {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for letter in text.chars().filter(|letter| !matches!(letter, '"' | '_')) {
            if !letter.is_alphanumeric() {
                return Err(fmt::Error);
            }
            self.0.push(letter.to_ascii_lowercase());
        }
        Ok(())
    }
}
