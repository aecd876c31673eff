//! The [`Peer`] handle, which identifies the node of a distributed program that an event belongs to.
//!
//! A handle represents one incarnation of the node, from a start to the next stop, and holds its current Raft term.
//! This module also has the peer's id and builder, and the [`InScope`] trait for the first argument of the event
//! macros.

use std::collections::BTreeMap;
use std::fmt;
use std::panic::Location;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use peerscope_format::value::{Id, Value};
use peerscope_format::vocabulary::Kind;

use super::scope::{self, Entered, Scope};
use crate::recording::arg::Arg;
use crate::recording::printer::printer;
use crate::recording::recorder::recorder;
use crate::recording::site::Site;

/// One incarnation of a peer (a node of a distributed program, from a start to the next stop), with its current term.
/// Clones are cheap and share the term.
///
/// After [`Peer::enter`], the events of a thread belong to the peer, as do those of the threads that it spawns through
/// [`crate::thread`].
///
/// ```
/// let peer = peerscope::Peer::new(0);
/// let _in = peer.enter();
/// peerscope::term!(peer, 1);
/// peerscope::role!(peer, "candidate");
/// ```
#[derive(Clone, Debug)]
pub struct Peer {
    scope: Arc<Scope>,
}

/// The latest incarnation of each peer, by test, cluster and peer id. The references are weak, so only the incarnation
/// numbers remain after a test has ended.
pub(crate) type Latest = BTreeMap<String, (u64, Weak<Scope>)>;

pub(crate) fn latest() -> MutexGuard<'static, Latest> {
    static LATEST: Mutex<Latest> = Mutex::new(BTreeMap::new());
    LATEST.lock().unwrap_or_else(PoisonError::into_inner)
}

fn key(test: Option<&str>, cluster: Option<&Value>, id: &Value) -> String {
    format!("{test:?} {cluster:?} {id:?}")
}

impl Peer {
    /// The peer whose scope this thread is in.
    pub(crate) fn entered() -> Option<Peer> {
        scope::current().filter(|scope| scope.peer.is_some()).map(|scope| Peer { scope })
    }

    /// The members with which it was started.
    pub(crate) fn members(&self) -> Vec<PeerId> {
        self.scope.members.iter().cloned().map(PeerId).collect()
    }

    /// The running peer of a process that has started no other.
    pub(crate) fn only_one() -> Option<Peer> {
        let latest = latest();
        let (_, scope) = latest.values().next()?;
        if latest.len() == 1 { scope.upgrade().map(|scope| Peer { scope }) } else { None }
    }

    /// Starts an incarnation of the peer `id` (a number or a short string) in the thread's current test. A second call
    /// with the same id in one test records a restart, as incarnation 1.
    #[track_caller]
    pub fn new(id: impl Into<PeerId>) -> Self {
        PeerBuilder::new(id).start()
    }

    /// Returns a builder that can also set the peer's cluster, name and members.
    pub fn builder(id: impl Into<PeerId>) -> PeerBuilder {
        PeerBuilder::new(id)
    }

    /// Returns the latest incarnation of the peer `id` in the thread's current test and cluster, if a handle to it
    /// still exists. Use it in a transport that knows only the id.
    pub fn running(id: impl Into<PeerId>) -> Option<Peer> {
        let scope = scope::current();
        let (test, cluster) = match &scope {
            Some(scope) => (scope.test.as_deref(), scope.cluster.as_ref()),
            None => (None, None),
        };
        let key = key(test, cluster, &id.into().0);
        latest().get(&key).and_then(|(_, scope)| scope.upgrade()).map(|scope| Peer { scope })
    }

    /// Records the end of this incarnation. `how` is `killed`, `crashed` or `returned`.
    #[track_caller]
    pub fn stop(&self, how: &str) {
        static SITE: Site = Site::primitive(Kind::PeerStop, &["how"]);
        if let Some(recorder) = recorder() {
            SITE.record_at(recorder, &self.scope, &(how,), Location::caller());
        }
        if let Some(printer) = printer() {
            printer.change(&self.scope, Kind::PeerStop, how);
        }
    }

    /// Attributes this thread's events to the peer until the guard is dropped. Write `let _in = peer.enter();`, since
    /// `let _ = ...` drops the guard immediately.
    pub fn enter(&self) -> Entered {
        scope::enter(self.scope.clone())
    }

    /// Returns the peer's scope, to pass to another thread or task.
    pub(crate) fn scope(&self) -> Arc<Scope> {
        self.scope.clone()
    }

    /// Attributes events to the given source location. A transport or other library uses it to record its caller's line
    /// instead of its own.
    ///
    /// ```
    /// # use std::panic::Location;
    /// #[track_caller]
    /// fn call(peer: &peerscope::Peer, to: u64) {
    ///     peerscope::rpc_send!(peer.called_from(Location::caller()), 7_u64, "RequestVote", to);
    /// }
    /// # call(&peerscope::Peer::new(0), 1);
    /// ```
    pub fn called_from(&self, caller: &'static Location<'static>) -> Called<&Self> {
        Called { peer: self, caller }
    }

    /// Returns the peer's id, for example to send it in a message.
    pub fn id(&self) -> PeerId {
        PeerId(self.scope.peer.clone().unwrap_or(Value::Null))
    }

    /// Returns the number of this incarnation among those with the same id, starting at 0.
    pub fn incarnation(&self) -> u64 {
        self.scope.incarnation
    }
}

/// The id of a peer: a number or a short string. [`peer_id!`](crate::peer_id) reads one from a type of your own.
#[derive(Clone, Debug, PartialEq)]
pub struct PeerId(Value);

impl PeerId {
    /// Returns the id of the scope's peer, if it has one.
    pub(crate) fn of(scope: &Scope) -> Option<Self> {
        scope.peer.clone().map(PeerId)
    }

    /// Returns the text of a peer's id.
    pub(crate) fn text_of(id: &Value) -> String {
        as_id(id).to_string()
    }

    /// Returns the id in the form in which events store it.
    pub(crate) fn as_id(&self) -> Id<'_> {
        as_id(&self.0)
    }
}

/// `PeerId::from` parses the output back to the same id.
impl fmt::Display for PeerId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.as_id().fmt(out)
    }
}

impl From<PeerId> for Value {
    fn from(id: PeerId) -> Self {
        id.0
    }
}
impl From<&str> for PeerId {
    fn from(id: &str) -> Self {
        PeerId(Id::parse(id).into())
    }
}
impl From<String> for PeerId {
    fn from(id: String) -> Self {
        PeerId::from(id.as_str())
    }
}
impl From<std::net::SocketAddr> for PeerId {
    fn from(address: std::net::SocketAddr) -> Self {
        PeerId::from(address.to_string())
    }
}
macro_rules! numbers {
    ($($ty:ty)*) => { $(impl From<$ty> for PeerId {
        fn from(id: $ty) -> Self { PeerId(Value::from(id as i64)) }
    })* };
}
// `i32` is included because it is the default type of an integer literal.
numbers!(u8 u16 u32 i32 i64);
macro_rules! references {
    ($($ty:ty)*) => { $(impl From<&$ty> for PeerId {
        fn from(id: &$ty) -> Self { id.to_owned().into() }
    })* };
}
references!(u8 u16 u32 u64 usize i32 i64 String std::net::SocketAddr);
impl From<u64> for PeerId {
    fn from(id: u64) -> Self {
        PeerId(Value::U64(id))
    }
}
impl From<usize> for PeerId {
    fn from(id: usize) -> Self {
        PeerId(Value::U64(id as u64))
    }
}

/// Configures a [`Peer`] before it starts.
#[derive(Clone, Debug)]
pub struct PeerBuilder {
    id: Value,
    cluster: Option<Value>,
    name: Option<String>,
    members: Vec<Value>,
}

impl PeerBuilder {
    fn new(id: impl Into<PeerId>) -> Self {
        PeerBuilder { id: id.into().0, cluster: None, name: None, members: Vec::new() }
    }

    /// Sets the peer's consensus group, for programs that run several.
    pub fn cluster(mut self, id: impl Into<PeerId>) -> Self {
        self.cluster = Some(id.into().0);
        self
    }

    /// Sets the name shown in reports.
    pub fn name(mut self, name: &str) -> Self {
        self.name = Some(name.to_owned());
        self
    }

    /// Sets the members of the group, including this peer. They determine the size of a majority.
    pub fn members<P: Into<PeerId>>(mut self, members: impl IntoIterator<Item = P>) -> Self {
        self.members = members.into_iter().map(|member| member.into().0).collect();
        self
    }

    /// Starts the incarnation.
    #[track_caller]
    pub fn start(self) -> Peer {
        self.start_at(Location::caller())
    }

    pub(crate) fn start_at(self, caller: &'static Location<'static>) -> Peer {
        let test = scope::current().and_then(|scope| scope.test.clone());
        #[cfg(feature = "record")]
        if test.is_none() {
            super::unscoped::peer_starts();
        }
        let key = key(test.as_deref(), self.cluster.as_ref(), &self.id);
        let (peer, incarnation) = {
            let mut latest = latest();
            let incarnation = latest.get(&key).map_or(0, |(incarnation, _)| incarnation + 1);
            let mut scope = Scope::new(test, self.cluster, Some(self.id), incarnation);
            scope.members.clone_from(&self.members);
            let scope = Arc::new(scope);
            latest.insert(key, (incarnation, Arc::downgrade(&scope)));
            (Peer { scope }, incarnation)
        };
        if let Some(recorder) = recorder() {
            static SITE: Site = Site::primitive(Kind::PeerStart, &["how", "members", "name"]);
            let how = if incarnation == 0 { "fresh" } else { "restarted" };
            let members: Vec<Id<'_>> = self.members.iter().map(as_id).collect();
            let members = (!members.is_empty()).then_some(members);
            SITE.record_at(recorder, &peer.scope, &(how, members, self.name.as_deref()), caller);
            // After a kill, only the census shows how long an idle peer was alive.
            #[cfg(feature = "record")]
            crate::recording::recorder::census::ensure_for_peer();
        }
        if let Some(printer) = printer() {
            printer.peer_starts(&peer.scope, &self.members);
        }
        peer
    }
}

/// Starts the peer `id` in a group of `members`, to which it is added if it is missing.
#[track_caller]
pub fn start_member(id: PeerId, mut members: Vec<PeerId>) -> Peer {
    if !members.iter().any(|member| member.as_id() == id.as_id()) {
        members.push(id.clone());
    }
    Peer::builder(id).members(members).start()
}

/// Sets the peer's current term. If `read` returns `None`, the term becomes unknown.
#[inline]
pub fn set_term_with<T: TermArg>(peer: &impl InScope, read: impl FnOnce() -> Option<T>) {
    // Only recorded events use the term.
    if cfg!(feature = "record") {
        match read() {
            Some(term) => crate::recording::emit::set_term(peer, term),
            None => peer.with_scope(|scope| scope.scope().forget_term()),
        }
    }
}

fn as_id(value: &Value) -> Id<'_> {
    match value {
        Value::U64(number) => Id::Number(*number),
        Value::I64(number) => Id::Negative(*number),
        Value::Text(text) => Id::Text(text),
        _ => Id::Text(""),
    }
}

/// The first argument of the event macros: a [`Peer`], a reference to one, [`Current`] or a [`Test`](crate::Test).
#[diagnostic::on_unimplemented(
    message = "expected a peer as the first argument, found `{Self}`",
    label = "pass a `Peer`, or `peerscope::Current` for the peer that `start!` has entered"
)]
pub trait InScope {
    /// Runs `run` with the scope.
    #[doc(hidden)]
    fn with_scope<R>(&self, run: impl FnOnce(ScopeRef<'_>) -> R) -> R;

    /// The source location to record instead of that of the macro call.
    #[doc(hidden)]
    #[inline]
    fn caller(&self) -> Option<&'static Location<'static>> {
        None
    }

    /// The term that the peer's declared state has now, which may not be recorded yet.
    #[doc(hidden)]
    #[inline]
    fn exact_term(&self) -> Option<u64> {
        None
    }

    /// The peer, if this stands for one.
    #[doc(hidden)]
    fn __peer(&self) -> Option<Peer> {
        None
    }
}

/// The first argument of a macro.
#[derive(Debug)]
pub struct First<'a, P>(pub &'a P);

/// Passes on a first argument that is a peer. Method resolution prefers this, which needs no reference.
pub trait IsPeer<'a, P> {
    /// Returns it.
    fn peerscope_first(self) -> &'a P;
}

impl<'a, P: InScope> IsPeer<'a, P> for First<'a, P> {
    #[inline(always)]
    fn peerscope_first(self) -> &'a P {
        self.0
    }
}

impl<P> First<'_, P> {
    /// The choice for any other type, which does not compile. Its result causes no further errors in the expansion.
    pub fn peerscope_first(&self) -> &'static Current
    where
        P: InScope,
    {
        &Current
    }
}

/// An opaque reference to a scope, which a macro passes to the recorder.
#[derive(Clone, Copy)]
pub struct ScopeRef<'a>(&'a Scope);

impl<'a> ScopeRef<'a> {
    pub(crate) fn scope(self) -> &'a Scope {
        self.0
    }

    pub(crate) fn of(scope: &'a Scope) -> Self {
        ScopeRef(scope)
    }
}

impl InScope for Peer {
    #[inline]
    fn with_scope<R>(&self, run: impl FnOnce(ScopeRef<'_>) -> R) -> R {
        run(ScopeRef(&self.scope))
    }
    fn __peer(&self) -> Option<Peer> {
        Some(self.clone())
    }
}

impl<T: InScope + ?Sized> InScope for &T {
    #[inline]
    fn with_scope<R>(&self, run: impl FnOnce(ScopeRef<'_>) -> R) -> R {
        T::with_scope(self, run)
    }
    #[inline]
    fn caller(&self) -> Option<&'static Location<'static>> {
        T::caller(self)
    }
    fn __peer(&self) -> Option<Peer> {
        T::__peer(self)
    }
}

/// A peer with the source location to record for its events; see [`Peer::called_from`].
#[derive(Clone, Copy, Debug)]
pub struct Called<P> {
    peer: P,
    caller: &'static Location<'static>,
}

impl<P> Called<P> {
    /// As [`Peer::called_from`], for code that stores the peer's handle together with the location.
    pub fn new(peer: P, caller: &'static Location<'static>) -> Self {
        Called { peer, caller }
    }
}

impl<P: InScope> InScope for Called<P> {
    #[inline]
    fn with_scope<R>(&self, run: impl FnOnce(ScopeRef<'_>) -> R) -> R {
        self.peer.with_scope(run)
    }
    #[inline]
    fn caller(&self) -> Option<&'static Location<'static>> {
        Some(self.caller)
    }
    fn __peer(&self) -> Option<Peer> {
        self.peer.__peer()
    }
}

impl Current {
    /// As [`Peer::called_from`].
    pub fn called_from(&self, caller: &'static Location<'static>) -> Called<&Self> {
        Called { peer: self, caller }
    }
}

/// The thread's current scope, for events that name no peer.
#[derive(Clone, Copy, Debug)]
pub struct Current;

impl InScope for Current {
    #[inline]
    fn with_scope<R>(&self, run: impl FnOnce(ScopeRef<'_>) -> R) -> R {
        scope::with_current(|scope| run(ScopeRef(scope)))
    }
    fn __peer(&self) -> Option<Peer> {
        Peer::entered()
    }
}

/// An integer type that a program can use for Raft terms.
pub trait TermArg: Arg + Copy {
    /// The number; a negative one counts as 0.
    fn number(self) -> u64;
}
macro_rules! terms {
    ($($ty:ty)*) => { $(impl TermArg for $ty {
        #[inline]
        fn number(self) -> u64 { u64::try_from(self).unwrap_or(0) }
    })* };
}
terms!(u8 u16 u32 u64 usize i32 i64);
