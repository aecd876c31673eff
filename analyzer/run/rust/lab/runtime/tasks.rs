//! Knows for which peer and async task a thread runs. A new thread or task belongs to the peer of the code that spawns it.

use std::cell::Cell;
use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::task::{self, Poll};

use crate::notes::note;
use crate::protocol::Kind;
use crate::sites::{self, Site};

#[derive(Clone, Copy)]
pub(crate) struct Context {
    pub(crate) peer: usize,
    pub(crate) task: usize,
    /// The type and the line of the request that the task, or the code that spawned it, has built last.
    pub(crate) request: Option<[&'static str; 2]>,
}

thread_local! {
    static CONTEXT: Cell<Context> = const { Cell::new(Context { peer: 0, task: 0, request: None }) };
}

#[inline(never)]
pub(crate) fn current() -> Context {
    CONTEXT.get()
}

/// Returns the previous context.
fn switch(new: Context) -> Context {
    let old = CONTEXT.replace(new);
    if (old.peer, old.task) != (new.peer, new.task) {
        note(Kind::Enter, &[new.peer as i64, new.task as i64], &[]);
    }
    old
}

/// Leaves a peer when it is dropped.
pub struct Entered(Context);

pub(crate) fn enter(peer: usize) -> Entered {
    Entered(switch(Context { peer, ..current() }))
}

impl Drop for Entered {
    fn drop(&mut self) {
        // Another task may drop the future that has entered the peer.
        if current().task == self.0.task {
            switch(self.0);
        }
    }
}

/// Precedes an expression that builds a request.
pub fn makes_request(line: &'static str, name: &'static str) -> sites::Evaluation {
    CONTEXT.set(Context { request: Some([name, line]), ..current() });
    sites::at(line, 0)
}

/// Wraps the function of a new thread.
pub fn thread<R>(run: impl FnOnce() -> R) -> impl FnOnce() -> R {
    let context = Context { task: 0, ..current() };
    move || {
        let _entered = Entered(switch(context));
        run()
    }
}

/// Wraps the future of a new task.
pub fn task<F: Future>(future: F) -> impl Future<Output = F::Output> + Unpin {
    Task::spawn().wrap(future)
}

/// An async task. During a poll, it has the context and the sites of the code that polls it.
pub struct Task {
    context: Context,
    sites: Vec<Site>,
}

impl Task {
    pub(crate) fn of(peer: usize) -> Task {
        static COUNT: AtomicUsize = AtomicUsize::new(0);
        Task { context: Context { peer, task: COUNT.fetch_add(1, Relaxed) + 1, ..current() }, sites: Vec::new() }
    }

    pub fn spawn() -> Task {
        let task = Task::of(current().peer);
        note(Kind::Spawn, &[task.context.task as i64], &[&sites::blamed()]);
        task
    }

    pub fn wrap<F: Future>(self, future: F) -> impl Future<Output = F::Output> + Unpin {
        Tracked(Box::pin(future), self)
    }

    /// Runs one poll.
    pub fn run<R>(&mut self, poll: impl FnOnce() -> R) -> R {
        self.swap();
        let _polling = Polling(self);
        poll()
    }

    fn swap(&mut self) {
        self.context = switch(self.context);
        sites::swap(&mut self.sites);
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        note(Kind::End, &[self.context.task as i64], &[]);
    }
}

struct Polling<'t>(&'t mut Task);

impl Drop for Polling<'_> {
    fn drop(&mut self) {
        self.0.swap();
    }
}

struct Tracked<F>(Pin<Box<F>>, Task);

impl<F: Future> Future for Tracked<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, context: &mut task::Context<'_>) -> Poll<F::Output> {
        let Tracked(future, task) = self.get_mut();
        task.run(|| future.as_mut().poll(context))
    }
}
