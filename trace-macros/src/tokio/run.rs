//! The life of a task: its first word, its polls, its end, all of them in its own name.

use std::any::Any;
use std::cell::Cell;
use std::future::Future;
use std::panic::{AssertUnwindSafe, Location, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use ::tokio::runtime::{Handle, Id, RuntimeFlavor};
use peerscope_format::vocabulary::Kind;
use pin_project_lite::pin_project;

use super::wake::{self, Sleeper};
use crate::recording::context::in_peer;
use crate::recording::context::scope::{self, Scopes};
use crate::recording::context::task::{self, Task};
#[cfg(feature = "record")]
use crate::recording::recorder::census::runtimes::Counted;
use crate::recording::recorder::recorder;
use crate::recording::site::Site;
use crate::tracking::seen::Seen;

/// Where a task is to be polled.
pub(super) enum Home<'a> {
    /// In the runtime of whoever spawns it.
    Here,
    /// In this one.
    In(&'a Handle),
    /// On the thread that spawns it, whatever its runtime.
    OnThread,
    /// Anywhere.
    Anywhere,
}

thread_local! {
    /// The runtime whose tasks nobody but this thread can poll at the moment.
    static DRIVES: Cell<Option<Id>> = const { Cell::new(None) };
}

impl Home<'_> {
    /// The thread that alone can poll such a task, if there is only one and it is this one.
    fn only_thread(&self) -> Option<u64> {
        let runtime = match self {
            Home::Here => Handle::try_current().ok()?.id(),
            Home::In(handle) => handle.id(),
            Home::OnThread => return Some(task::thread_id()),
            Home::Anywhere => return None,
        };
        (DRIVES.get() == Some(runtime)).then(task::thread_id)
    }
}

/// Runs `run`, during which this thread polls the tasks of `runtime`; alone, if that has no threads of its own.
pub(super) fn driving<R>(runtime: &Handle, run: impl FnOnce() -> R) -> R {
    struct Restore(Option<Id>);
    impl Drop for Restore {
        fn drop(&mut self) {
            DRIVES.set(self.0);
        }
    }
    let is_alone = runtime.runtime_flavor() != RuntimeFlavor::MultiThread;
    let _restore = Restore(DRIVES.replace(is_alone.then(|| runtime.id())));
    run()
}

/// Announces a task that the current one starts, at the line of `caller`; `run` is to begin, poll and end it.
pub(super) fn announce(name: Option<&str>, home: &Home<'_>, caller: &'static Location<'static>) -> Life {
    static SPAWN: Site = Site::primitive(Kind::TaskSpawn, &["child", "name", "thread"]);
    let id = match Seen::at(caller) {
        None => 0,
        Some(seen) => {
            task::introduce();
            let id = task::allocate();
            seen.record(&SPAWN, &(id, name, home.only_thread()));
            id
        }
    };
    Life {
        task: Task::new(id),
        scopes: Scopes::inherited(),
        caller,
        name: name.map(Into::into),
        begun: false,
        ended: false,
        panic: None,
        #[cfg(feature = "record")]
        _counted: (id != 0 && matches!(home, Home::Here | Home::In(_))).then(Counted::new),
    }
}

/// A task that was announced.
#[derive(Debug)]
pub(super) struct Life {
    /// Its id is 0 if nothing was recorded when it was announced; then it has only its scopes, for a recorder that starts
    /// later.
    task: Task,
    scopes: Scopes,
    caller: &'static Location<'static>,
    name: Option<Box<str>>,
    begun: bool,
    ended: bool,
    /// With what it panicked.
    panic: Option<String>,
    #[cfg(feature = "record")]
    _counted: Option<Counted>,
}

impl Life {
    /// The task's id in the trace, 0 if it has none.
    pub(super) fn id(&self) -> u64 {
        self.task.id()
    }

    /// Before its first word: if `future`, which it is, works in a peer's name, so does all of it.
    fn is_born<F: Future>(&mut self, future: Pin<&mut F>) -> Poll<F::Output> {
        if self.begun || self.task.id() == 0 {
            return Poll::Pending;
        }
        let (scope, polled) = in_peer::ask(future);
        if let Some(scope) = scope {
            self.scopes = Scopes::of(scope);
        }
        polled
    }

    /// Runs a part of the task's work, its first word before it; `run` gets the event's maker, if it is recorded. With what a
    /// part panics is remembered, and passed on.
    fn part<R>(&mut self, run: impl FnOnce(Option<Seen>) -> R) -> R {
        static BEGIN: Site = Site::primitive(Kind::TaskBegin, &["name"]);
        let Life { task, scopes, caller, name, begun, panic, .. } = self;
        let Some(seen) = Seen::at(caller).filter(|_| task.id() != 0) else {
            return scopes.within(|| run(None));
        };
        scopes.within(|| {
            task::run_as(task, || {
                if !std::mem::replace(begun, true) {
                    seen.record(&BEGIN, &(name.as_deref(),));
                }
                catch_unwind(AssertUnwindSafe(|| run(Some(seen)))).unwrap_or_else(|payload| {
                    *panic = Some(message(&*payload));
                    resume_unwind(payload)
                })
            })
        })
    }

    /// The task's last part, in which `drop` drops what is left of it. `is_ready`: it was done before.
    fn end(&mut self, is_ready: bool, drop: impl FnOnce()) {
        static END: Site = Site::primitive(Kind::TaskEnd, &["how"]);
        if std::mem::replace(&mut self.ended, true) {
            return;
        }
        let Life { task, scopes, caller, panic, .. } = self;
        let Some(seen) = Seen::at(caller).filter(|_| task.id() != 0) else { return scopes.within(drop) };
        scopes.within(|| {
            task::run_as(task, || {
                let dropped = catch_unwind(AssertUnwindSafe(drop)).map_err(|payload| {
                    *panic = Some(message(&*payload));
                    payload
                });
                match panic {
                    Some(message) => seen.record(&END, &(format!("panic: {message}"),)),
                    None => seen.record(&END, &(if is_ready { "ok" } else { "cancelled" },)),
                }
                dropped.unwrap_or_else(|payload| resume_unwind(payload));
            });
        });
    }
}

impl Drop for Life {
    fn drop(&mut self) {
        self.task.retire();
    }
}

fn message(payload: &(dyn Any + Send)) -> String {
    let text = payload.downcast_ref::<&str>().copied();
    text.or_else(|| payload.downcast_ref::<String>().map(String::as_str)).unwrap_or("(no message)").to_owned()
}

/// A closure that is a task, run by whoever has a thread for it.
#[derive(Debug)]
pub(super) struct Blocking<F> {
    run: Option<F>,
    life: Life,
}

impl<F> Blocking<F> {
    pub(super) fn new(run: F, life: Life) -> Self {
        Blocking { run: Some(run), life }
    }

    pub(super) fn run<R>(mut self) -> R
    where
        F: FnOnce() -> R,
    {
        let run = self.run.take().expect("it is run once");
        let result = self.life.part(|_| run());
        self.life.end(true, || ());
        result
    }
}

impl<F> Drop for Blocking<F> {
    fn drop(&mut self) {
        // It panicked, or was never run.
        self.life.end(false, || self.run = None);
    }
}

pin_project! {
    /// A future that is a task.
    #[derive(Debug)]
    #[must_use = "futures do nothing unless you `.await` or poll them"]
    pub struct Tracked<F: Future> {
        // `None` once it was dropped, which must happen in the task's name.
        #[pin]
        inner: Option<F>,
        life: Life,
        turns: Turns,
    }

    impl<F: Future> PinnedDrop for Tracked<F> {
        fn drop(this: Pin<&mut Self>) {
            let mut this = this.project();
            if let Some(inner) = this.inner.as_mut().as_pin_mut() {
                drop(this.life.is_born(inner));
            }
            this.turns.have_ended();
            this.life.end(false, || this.inner.set(None));
        }
    }
}

impl<F: Future> Tracked<F> {
    pub(super) fn new(inner: F, life: Life) -> Self {
        Tracked { inner: Some(inner), life, turns: Turns::default() }
    }
}

impl<F: Future> Future for Tracked<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        let mut this = self.project();
        let mut inner = this.inner.as_mut().as_pin_mut().expect("task polled after completion");
        let mut polled = this.life.is_born(inner.as_mut());
        if polled.is_pending() {
            polled = this.life.part(|seen| this.turns.poll(seen, inner, context));
        }
        if polled.is_ready() {
            this.turns.have_ended();
            this.life.end(true, || this.inner.set(None));
        }
        polled
    }
}

pin_project! {
    /// The future of a `block_on`: it works as the thread that blocks on it.
    pub(super) struct Main<F> {
        #[pin]
        inner: F,
        turns: Turns,
        caller: &'static Location<'static>,
    }
}

impl<F: Future> Main<F> {
    /// The future on which the caller blocks.
    #[track_caller]
    pub(super) fn new(inner: F) -> Self {
        Main { inner, turns: Turns::default(), caller: Location::caller() }
    }
}

impl<F: Future> Future for Main<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        let this = self.project();
        let polled = this.turns.poll(Seen::at(this.caller), this.inner, context);
        if polled.is_ready() {
            this.turns.have_ended();
        }
        polled
    }
}

/// The polls of a future, each an event of the current task, and who wakes it between them.
#[derive(Debug, Default)]
struct Turns {
    polls: u64,
    sleeper: Option<(Arc<Sleeper>, Waker)>,
    /// It was polled with another waker before.
    had_another: bool,
}

impl Turns {
    /// One more; `seen` if it is recorded.
    fn poll<F: Future>(
        &mut self,
        seen: Option<Seen>,
        inner: Pin<&mut F>,
        context: &mut Context<'_>,
    ) -> Poll<F::Output> {
        static POLL: Site = Site::primitive(Kind::TaskPoll, &["by", "seq"]);
        static PEND: Site = Site::primitive(Kind::TaskPend, &[]);
        static COUNTED: Site = Site::primitive(Kind::TaskPend, &["wakers"]);
        static NESTED: Site = Site::extended(Kind::TaskPend, &["wakers", "nested"]);
        let Some(recorder) = seen.and_then(|_| recorder()) else { return inner.poll(context) };
        task::start_census();
        self.polls += 1;
        // No line: what polls it is the runtime, and where it began is known.
        scope::with_current(|scope| POLL.record(recorder, scope, &(task::thread_id(), self.polls)));
        if !self.sleeper.as_ref().is_some_and(|(sleeper, _)| sleeper.wakes_as(context.waker())) {
            let new = Arc::new(Sleeper::new(task::current_id(), scope::current(), context.waker().clone()));
            // Somebody may keep a waker of the one before, which wakes the task as well.
            self.had_another = self.sleeper.replace((new.clone(), new.into())).is_some();
        }
        let Some((sleeper, waker)) = &self.sleeper else { return inner.poll(context) };
        sleeper.may_be_woken();
        let (polled, notes) = wake::noting(waker, || task::polls(|| inner.poll(&mut Context::from_waker(waker))));
        // Asked anew: it may have forked, and be the child by now.
        if let Some(recorder) = crate::recording::recorder::recorder().filter(|_| polled.is_pending()) {
            let wakers = (sleeper.wakers() + notes.shared + usize::from(self.had_another)) as u64;
            scope::with_current(|scope| match notes.is_nested {
                true => NESTED.record(recorder, scope, &(wakers, true)),
                // The usual count is implied.
                false if wakers == 1 => PEND.record(recorder, scope, &()),
                false => COUNTED.record(recorder, scope, &(wakers,)),
            });
        }
        polled
    }

    /// Wakers that are left somewhere wake nobody.
    fn have_ended(&self) {
        if let Some((sleeper, _)) = &self.sleeper {
            sleeper.has_ended();
        }
    }
}
