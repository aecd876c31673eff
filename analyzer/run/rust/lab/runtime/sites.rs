//! Keeps the lines of the expressions that are being evaluated. The copy has `after(at(LINE, FLAGS), EXPRESSION)` in place of
//! each expression that may change the state, send a message or save.

use std::cell::RefCell;

use crate::protocol::{ITEM_SEPARATOR, RELAYS, STORES, WRITES};
use crate::{service, state, tasks};

/// A line, and its flags.
pub(crate) type Site = (&'static str, u8);

thread_local! {
    static STACK: RefCell<Vec<Site>> = const { RefCell::new(Vec::new()) };
}

/// A destructor of the program may run after that of the stack.
fn with<R: Default>(access: impl FnOnce(&mut Vec<Site>) -> R) -> R {
    STACK.try_with(|stack| access(&mut stack.borrow_mut())).unwrap_or_default()
}

pub(crate) fn swap(other: &mut Vec<Site>) {
    with(|stack| std::mem::swap(stack, other));
}

/// The innermost line that does more than relay, followed by the lines that it has called.
pub(crate) fn blamed() -> String {
    without(RELAYS)
}

/// The same for the innermost line that has none of these flags.
pub(crate) fn without(unwanted: u8) -> String {
    with(|stack| {
        let first = stack.iter().rposition(|(_, flags)| flags & unwanted == 0).unwrap_or(0);
        let mut lines = Vec::from_iter(stack[first..].iter().map(|(line, _)| *line));
        lines.dedup();
        lines.join(&ITEM_SEPARATOR.to_string())
    })
}

/// An expression that is being evaluated.
pub struct Evaluation {
    site: Site,
    task: usize,
}

pub fn at(line: &'static str, flags: u8) -> Evaluation {
    with(|stack| stack.push((line, flags)));
    Evaluation { site: (line, flags), task: tasks::current().task }
}

/// The temporaries of the expression are still alive here, so a lock that it has acquired is still held.
#[inline(always)]
pub fn after<T>(_: Evaluation, value: T) -> T {
    value
}

impl Drop for Evaluation {
    fn drop(&mut self) {
        if tasks::current().task != self.task {
            return;
        }
        if self.site.1 & WRITES != 0 {
            state::look();
        }
        if self.site.1 & STORES != 0 {
            service::look();
        }
        // The futures of a `join!` need not end in the order in which they began.
        with(|stack| stack.iter().rposition(|site| *site == self.site).map(|position| stack.remove(position)));
    }
}
