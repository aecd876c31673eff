//! Tracks each thread's current *scope*: the test, cluster, peer and peer incarnation that its events are attributed
//! to.
//!
//! A thread keeps a stack of the scopes that it has entered, and the threads that it spawns inherit the current one.
//! That is why a tracked lock needs no peer argument. An async task has its own stack, which is swapped in for each
//! poll.

use std::cell::{Cell, RefCell};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};

use peerscope_format::value::{Id, Value};
use peerscope_format::wire::Context;

use super::{belongings, task};

/// The owner of a group of events. All handles to one incarnation of a peer share one `Scope`, which also holds the
/// peer's current term.
// The alignment keeps it off the cache line of its `Arc`'s reference count, which every thread writes when it enters
// the scope.
#[derive(Debug)]
#[repr(align(64))]
pub(crate) struct Scope {
    number: u64,
    pub(crate) test: Option<Arc<str>>,
    pub(crate) cluster: Option<Value>,
    pub(crate) peer: Option<Value>,
    pub(crate) incarnation: u64,
    /// The members with which the peer was started.
    pub(crate) members: Vec<Value>,
    /// The current term plus 1, or 0 if it is unknown.
    term: AtomicU64,
    /// The id of its context in the trace, once it has one.
    context: AtomicU32,
    /// A hash of the role and the term that were printed last.
    printed_role: AtomicU64,
    /// Whether it has recorded the arrival of a message.
    has_received: AtomicBool,
    /// Whether it has sent a message since then.
    has_answered: AtomicBool,
}

/// A context id that is never assigned.
const UNKNOWN: u32 = u32::MAX;

/// The scope of a thread that has entered no scope.
static NOWHERE: Scope = Scope {
    number: 0,
    test: None,
    cluster: None,
    peer: None,
    incarnation: 0,
    members: Vec::new(),
    term: AtomicU64::new(0),
    context: AtomicU32::new(UNKNOWN),
    printed_role: AtomicU64::new(0),
    has_received: AtomicBool::new(false),
    has_answered: AtomicBool::new(false),
};

/// A store for each message would take the cache line of the term from the peer's other threads.
fn raise(flag: &AtomicBool) {
    if !flag.load(Ordering::Relaxed) {
        flag.store(true, Ordering::Relaxed);
    }
}

impl Scope {
    pub(crate) fn new(test: Option<Arc<str>>, cluster: Option<Value>, peer: Option<Value>, incarnation: u64) -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(1);
        Scope {
            number: NEXT.fetch_add(1, Ordering::Relaxed),
            test,
            cluster,
            peer,
            incarnation,
            members: Vec::new(),
            term: AtomicU64::new(0),
            context: AtomicU32::new(UNKNOWN),
            printed_role: AtomicU64::new(0),
            has_received: AtomicBool::new(false),
            has_answered: AtomicBool::new(false),
        }
    }

    /// Returns a number that identifies this scope within the process.
    #[inline]
    pub(crate) fn number(&self) -> u64 {
        self.number
    }

    /// Returns the current term plus 1, or 0 if it is unknown.
    #[inline]
    pub(crate) fn encoded_term(&self) -> u64 {
        self.term.load(Ordering::Relaxed)
    }

    pub(crate) fn set_term(&self, term: u64) {
        // Only peers have terms. Other scopes can be shared by unrelated threads.
        if self.peer.is_some() {
            self.term.store(term.saturating_add(1), Ordering::Relaxed);
        }
    }

    pub(crate) fn forget_term(&self) {
        self.term.store(0, Ordering::Relaxed);
    }

    /// Whether the peer has begun to handle messages: the current task has received one, or the peer has answered one.
    /// A message that another task has received may still be in a queue.
    pub(crate) fn handles_messages(&self) -> bool {
        let is_in_handler =
            self.has_received.load(Ordering::Relaxed) && task::with_current(|task| task.has_received.get());
        is_in_handler || self.has_answered.load(Ordering::Relaxed)
    }

    pub(crate) fn note_received(&self) {
        task::with_current(|task| task.has_received.set(true));
        raise(&self.has_received);
    }

    pub(crate) fn note_sent(&self) {
        if self.has_received.load(Ordering::Relaxed) {
            raise(&self.has_answered);
        }
    }

    /// Notes the peer's role in its current term, and returns whether either has changed since the previous call.
    pub(crate) fn note_printed_role(&self, role: &str) -> bool {
        let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one((role, self.encoded_term()));
        self.printed_role.swap(hash, Ordering::Relaxed) != hash
    }

    /// Returns the id of the scope's context in the trace. The first caller writes the definition through `define`.
    /// Several threads may do so concurrently.
    #[inline]
    pub(crate) fn context_id(&self, define: impl FnOnce(Context) -> Option<u32>) -> Option<u32> {
        // Acquire: a thread that writes a record must have seen its context's definition committed.
        match self.context.load(Ordering::Acquire) {
            UNKNOWN => {
                let id = define(self.context())?;
                self.context.store(id, Ordering::Release);
                Some(id)
            }
            id => Some(id),
        }
    }

    /// The context that the trace stores for this scope. It names no task, because tasks are recorded separately.
    fn context(&self) -> Context {
        Context {
            test: self.test.as_deref().map(|test| Value::from(Id::parse(test))),
            cluster: self.cluster.clone(),
            peer: self.peer.clone(),
            incarnation: self.peer.as_ref().map(|_| Value::U64(self.incarnation)),
            task: None,
        }
    }
}

#[cfg(feature = "record")]
impl Drop for Scope {
    fn drop(&mut self) {
        let context = *self.context.get_mut();
        if self.peer.is_some()
            && context != UNKNOWN
            && let Some(recorder) = crate::recording::recorder::started()
        {
            recorder.forget_peer(context);
        }
    }
}

thread_local! {
    // It has no destructor, so it can be read at any time. The thread's stack of scopes keeps its target alive.
    static CURRENT: Cell<*const Scope> = const { Cell::new(std::ptr::null()) };
}

/// The scopes that a thread has entered and not left.
pub(crate) struct Stack(RefCell<Vec<Arc<Scope>>>);

impl Stack {
    pub(crate) const fn new() -> Self {
        Stack(RefCell::new(Vec::new()))
    }

    /// Leaves all scopes, when the thread exits.
    pub(crate) fn leave_all(&self) {
        self.change(Vec::clear);
    }

    fn change(&self, change: impl FnOnce(&mut Vec<Arc<Scope>>)) {
        let mut scopes = self.0.borrow_mut();
        // Clear the pointer, so that it is not dereferenced while the stack changes.
        CURRENT.set(std::ptr::null());
        change(&mut scopes);
        CURRENT.set(scopes.last().map_or(std::ptr::null(), Arc::as_ptr));
    }
}

/// Whether the recorder will be notified when this thread exits. It is not if the thread is already being torn down.
#[cfg(feature = "record")]
pub(crate) fn has_exit_hook() -> bool {
    belongings::with(|_| ()).is_some()
}

/// Runs `run` with the thread's current scope.
#[inline]
pub(crate) fn with_current<R>(run: impl FnOnce(&Scope) -> R) -> R {
    run(&here())
}

/// Returns the thread's current scope, for use during one record.
///
/// While it holds the result, the caller must do nothing but record, so that the thread cannot leave the scope. (The
/// program drops an [`Entered`]; that never happens inside a record.)
#[inline(always)]
pub(crate) fn here() -> Here {
    let current = CURRENT.get();
    Here(if current.is_null() { first_or_nowhere() } else { current })
}

/// See [`here`].
pub(crate) struct Here(*const Scope);

impl Deref for Here {
    type Target = Scope;
    #[inline(always)]
    fn deref(&self) -> &Scope {
        // SAFETY: the thread's stack of scopes keeps the scope alive, and clears the current pointer before it drops a
        // scope. The stack does not change while a `Here` exists. Otherwise the pointer is to the static `NOWHERE`.
        unsafe { &*self.0 }
    }
}

/// Returns the scope of a thread that has entered none. Registering a new thread may put it in the scope of its test.
#[cold]
#[inline(never)]
fn first_or_nowhere() -> *const Scope {
    task::introduce();
    let current = CURRENT.get();
    if current.is_null() { &raw const NOWHERE } else { current }
}

/// Makes `test` this thread's outermost scope, which applies whenever the thread has entered no other.
pub(crate) fn stay_in_test(test: &str) {
    crate::recording::recorder::meta("test", test);
    let scope = Arc::new(Scope::new(Some(test.into()), None, None, 0));
    belongings::with(|own| own.entered.change(|scopes| scopes.insert(0, scope)));
}

/// Returns the thread's current scope, to pass to another thread or task.
pub(crate) fn current() -> Option<Arc<Scope>> {
    // A new thread finds out which test it runs in when it is registered.
    task::introduce();
    belongings::with(|own| own.entered.0.borrow().last().cloned()).flatten()
}

/// The scopes that an async task has entered and not left. They belong to the task, whichever thread polls it.
#[derive(Debug)]
pub(crate) struct Scopes(Vec<Arc<Scope>>);

impl Scopes {
    /// The initial scopes of a task that the current task spawns.
    pub(crate) fn inherited() -> Self {
        Scopes(current().into_iter().collect())
    }

    /// Returns the innermost scope.
    pub(crate) fn last(&self) -> Option<Arc<Scope>> {
        self.0.last().cloned()
    }

    /// A stack that contains only `scope`.
    pub(crate) fn of(scope: Arc<Scope>) -> Self {
        Scopes(vec![scope])
    }

    /// Runs `run` with these scopes in place of the thread's. A scope that `run` enters and does not leave stays in
    /// `self`.
    #[inline]
    pub(crate) fn within<R>(&mut self, run: impl FnOnce() -> R) -> R {
        struct SwapBack<'a>(&'a mut Vec<Arc<Scope>>);
        impl SwapBack<'_> {
            fn swap(&mut self) {
                belongings::with(|own| own.entered.change(|scopes| std::mem::swap(scopes, self.0)));
            }
        }
        impl Drop for SwapBack<'_> {
            fn drop(&mut self) {
                self.swap();
            }
        }
        // Register the thread first, so that its test scope goes on its own stack and not on the task's.
        task::introduce();
        let mut swapped = SwapBack(&mut self.0);
        swapped.swap();
        run()
    }
}

/// Runs `run` with `scope` as the current one.
pub(crate) fn with_or_nowhere<R>(scope: Option<&Arc<Scope>>, run: impl FnOnce(&Scope) -> R) -> R {
    run(scope.map_or(&NOWHERE, Arc::as_ref))
}

/// A guard that attributes the thread's events to the entered scope until it is dropped.
#[derive(Debug)]
#[must_use = "dropping this guard exits the scope"]
pub struct Entered {
    depth: usize,
    /// The guard is not `Send`, because the thread that entered a scope must also leave it.
    not_send: PhantomData<*const ()>,
}

pub(crate) fn enter(scope: Arc<Scope>) -> Entered {
    // Register the thread first, because its test scope must be at the bottom of the stack.
    task::introduce();
    let mut depth = 0;
    belongings::with(|own| {
        own.entered.change(|scopes| {
            scopes.push(scope);
            depth = scopes.len();
        });
    });
    Entered { depth, not_send: PhantomData }
}

impl Drop for Entered {
    fn drop(&mut self) {
        // If guards are dropped out of order, this also leaves the scopes that were entered later.
        belongings::with(|own| own.entered.change(|scopes| scopes.truncate(self.depth.saturating_sub(1))));
    }
}
