//! A thread that is spawned here, as a task of the trace: announced before it begins, told how it ended.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;

use peerscope_format::vocabulary::Kind;

use super::children::Children;
use crate::recording::context::scope::Scope;
use crate::recording::context::{scope, task};
use crate::recording::site::Site;
use crate::tracking::provoke::{self, Point};
use crate::tracking::seen::Seen;

/// A spawned thread; what a handle knows of it.
#[derive(Debug)]
pub(crate) struct Child {
    /// 0 if nothing was recorded when it was spawned.
    id: u64,
    /// Where a scope notes who still runs.
    siblings: Option<Arc<Children>>,
}

impl Child {
    /// A thread of which only a handle of `std` is there.
    pub(super) const UNSEEN: Child = Child { id: 0, siblings: None };

    /// Announces a thread that is about to be spawned, and gives what it runs its work by: in the name of this one's peer and
    /// test, whether something is recorded or not.
    pub(crate) fn announce(seen: Option<Seen>, name: Option<&str>, siblings: Option<Arc<Children>>) -> (Child, Work) {
        static SPAWN: Site = Site::primitive(Kind::TaskSpawn, &["child", "name"]);
        let (mut id, inherited) = (0, scope::current());
        if let Some(seen) = seen {
            id = task::allocate();
            // Recorded first: the child must not speak before it was announced.
            seen.record(&SPAWN, &(id, name));
        }
        let siblings = siblings.filter(|_| id != 0);
        if let Some(siblings) = &siblings {
            siblings.begins(id);
        }
        (Child { id, siblings: siblings.clone() }, Work { id, seen, inherited, siblings })
    }

    /// It could not be spawned after all, or was waited for: its scope need not wait for it any more.
    pub(crate) fn settle(&self) {
        if let Some(siblings) = &self.siblings {
            siblings.forget(self.id);
        }
    }

    /// Runs `join`, which waits for its end.
    pub(crate) fn join<T>(self, seen: Option<Seen>, join: impl FnOnce() -> T) -> T {
        let Some(seen) = seen.filter(|_| self.id != 0) else { return join() };
        joins(seen, self.id);
        let result = join();
        joined(seen, self.id);
        self.settle();
        result
    }
}

/// What a spawned thread is there for.
#[derive(Debug)]
pub(crate) struct Work {
    id: u64,
    seen: Option<Seen>,
    inherited: Option<Arc<Scope>>,
    siblings: Option<Arc<Children>>,
}

impl Work {
    /// Runs it, on the new thread.
    pub(crate) fn run<T>(self, run: impl FnOnce() -> T) -> T {
        let Work { id, seen, inherited, siblings } = self;
        let Some(seen) = seen else {
            // The mirror names the peer, and a recorder may start later.
            let _in = inherited.map(scope::enter);
            return run();
        };
        task::become_task(id);
        let _in = inherited.map(scope::enter);
        begin(seen, std::thread::current().name());
        provoke::delay(Some(seen), Point::Start);
        let result = catch_unwind(AssertUnwindSafe(run));
        // Asked anew: it may have forked, and be the child by now.
        if let Some(seen) = Seen::at(seen.caller) {
            end(seen, result.as_ref().err());
        }
        if let Some(siblings) = siblings {
            siblings.ended(id);
        }
        result.unwrap_or_else(|payload| resume_unwind(payload))
    }
}

/// The task is about to wait for the end of `child`.
pub(super) fn joins(seen: Seen, child: u64) {
    static JOIN: Site = Site::primitive(Kind::TaskJoin, &["child", "thread"]);
    seen.record(&JOIN, &(child, task::blocks()));
}

/// The task has seen that `child` has ended.
pub(super) fn joined(seen: Seen, child: u64) {
    static JOINED: Site = Site::primitive(Kind::TaskJoined, &["child"]);
    seen.record(&JOINED, &(child,));
}

/// The first word of a thread, at the line that spawned it.
fn begin(spawned: Seen, name: Option<&str>) {
    static BEGIN: Site = Site::primitive(Kind::TaskBegin, &["name"]);
    spawned.record(&BEGIN, &(name,));
}

/// Its last.
fn end(spawned: Seen, panic: Option<&Box<dyn Any + Send>>) {
    static END: Site = Site::primitive(Kind::TaskEnd, &["how"]);
    let message = panic.map(|payload| {
        let text = payload.downcast_ref::<&str>().copied();
        text.or_else(|| payload.downcast_ref::<String>().map(String::as_str)).unwrap_or("(no message)")
    });
    match message {
        None => spawned.record(&END, &("ok",)),
        Some(message) => spawned.record(&END, &(format!("panic: {message}"),)),
    }
}
