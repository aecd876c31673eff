//! Decides which memory belongs to which peer, and finds the copies in it.

use super::Pass;
use crate::executions::Who;
use crate::forwards::memory::NOTHING;
use crate::forwards::{Holding, Question};
use crate::values::log::{Number, Record};

/// How far up a stack a method is looked for.
const MAX_CALLERS: usize = 64;

/// A variable from which the state of a peer is reached: the receiver of a goroutine's outermost method, a global
/// variable, or a map in a goroutine's outermost function.
pub(super) struct Root<'r> {
    name: &'r str,
    of: u16,
    /// The last peer that used it, or else the last task.
    owner: Who,
    is_shared: bool,
    /// Of a local variable, its call.
    frame: Option<Number>,
}

impl<'r> Pass<'r, '_> {
    /// Makes the receiver of a method a root, unless another method has called it.
    pub(super) fn note_receiver(&mut self, record: Record, address: u64, of: u16) {
        let log = self.log;
        let mut callers = log.stack(record.step()).skip(1).take(MAX_CALLERS);
        if callers.any(|caller| log.statement(caller).is_some_and(|it| !it.receiver.is_empty())) {
            return;
        }
        let name = log.program.operand(record.id()).map_or("", |operand| &operand.text);
        self.machine.memory.roots.insert(address);
        self.use_root(address, record.step(), Root { name, of, owner: Who::default(), is_shared: false, frame: None });
    }

    pub(super) fn add_root(&mut self, address: u64, record: Record, name: &'r str, frame: Option<Number>) {
        // Only its first use is seen here, so a global variable counts as shared.
        let root = Root { name, of: record.declared_type(), owner: Who::default(), is_shared: frame.is_none(), frame };
        self.use_root(address, record.step(), root);
    }

    fn use_root(&mut self, address: u64, step: Number, new: Root<'r>) {
        let user = self.who(step);
        let root = self.roots.entry(address).or_insert(new);
        if root.owner.peer.is_none() {
            root.owner = user;
        } else if user.peer.is_some() {
            root.is_shared |= root.owner.peer != user.peer;
            root.owner = user;
        }
    }

    pub(super) fn find_copies(&mut self, question: Question<'_>) {
        let memory = &self.machine.memory;
        let moment = self.log.first() + self.machine.seen.len() as Number;
        for (address, root) in &self.roots {
            let peer = if root.is_shared { None } else { root.owner.peer };
            let latest = peer.and_then(|peer| self.incarnations.get(&peer));
            let is_outdated = latest.is_some_and(|latest| *latest > root.owner.incarnation);
            let has_returned = root.frame.and_then(|frame| self.log.leave(frame)).is_some_and(|it| it < moment);
            if is_outdated || has_returned || !question.covers(&root.owner) {
                continue;
            }
            for hit in memory.hits(memory.peek(*address, root.of).unwrap_or(NOTHING)) {
                self.history.copies.push(Holding {
                    peer,
                    place: format!("{}{}", root.name, hit.path),
                    text: memory.text_of(hit.leaf),
                });
            }
        }
        self.history.copies.sort_by(|one, other| (one.peer, &one.place).cmp(&(other.peer, &other.place)));
        self.history.copies.dedup();
    }
}
