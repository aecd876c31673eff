//! Atomic variables: a read that acquires follows the write that released what it saw.
//!
//! Its `version` names that write. An emitter that cannot count writes says values: then what was read is what was written last, as
//! far as the order of the file tells. A write is told only when it was made, so that a read may have seen the next one; if its
//! value says so, it follows what that writer had told by then.

use peerscope_format::value::{Value, ValueRef};
use rustc_hash::FxHashMap;

use super::after_last::AfterLast;
use crate::model::{Event, EventId, VariableId};

/// Writes that release and reads that acquire, gathered while events pass by.
#[derive(Debug, Default)]
pub(super) struct Versions {
    /// By variable and version; `None` if several are called so.
    written: FxHashMap<(VariableId, u64), Option<EventId>>,
    read: Vec<(VariableId, u64, EventId)>,
    /// By variable whose writes are not counted.
    last: FxHashMap<VariableId, Last>,
    found: Vec<(EventId, EventId)>,
    ahead: Vec<AfterLast>,
}

/// What an event says of an access.
pub(super) struct Access<'a> {
    pub(super) variable: Option<VariableId>,
    pub(super) version: Option<u64>,
    pub(super) value: Option<ValueRef<'a>>,
    pub(super) atomic: Option<&'a str>,
}

/// What was written last.
#[derive(Debug, Default)]
struct Last {
    /// `None` before the first write.
    value: Option<Value>,
    /// The write that released it, or what was there before a change that releases nothing itself.
    release: Option<EventId>,
    /// Reads since that saw something else.
    ahead: Vec<(Value, EventId)>,
}

/// So many reads can have seen a write that was not told yet.
const MOST_AHEAD: usize = 16;

impl Versions {
    pub(super) fn written(&mut self, access: &Access<'_>, event: Event<'_>) {
        let (Some(variable), Some(atomic)) = (access.variable, access.atomic) else { return };
        let releases = matches!(atomic, "release" | "acqrel" | "seqcst");
        match (access.version, access.value) {
            (Some(version), _) if releases => {
                self.written.entry((variable, version)).and_modify(|write| *write = None).or_insert(Some(event.id()));
            }
            (None, Some(value)) => {
                let (value, last) = (value.to_value(), self.last.entry(variable).or_default());
                let saw_this = last.ahead.drain(..).filter(|(seen, _)| releases && *seen == value);
                let after_last = |(_, read)| Some(AfterLast { at: read, line: event.line()?, taker: read });
                self.ahead.extend(saw_this.filter_map(after_last));
                // What only acquires and writes all the same has changed what was there.
                let kept = last.release.filter(|_| atomic == "acquire");
                (last.value, last.release) = (Some(value), if releases { Some(event.id()) } else { kept });
            }
            _ => {}
        }
    }

    pub(super) fn read(&mut self, access: &Access<'_>, event: Event<'_>) {
        let (Some(variable), Some("acquire" | "acqrel" | "seqcst")) = (access.variable, access.atomic) else { return };
        match (access.version, access.value) {
            (Some(version), _) => self.read.push((variable, version, event.id())),
            (None, Some(value)) => {
                let (value, last) = (value.to_value(), self.last.entry(variable).or_default());
                if last.value.as_ref() == Some(&value) {
                    self.found.extend(last.release.map(|write| (write, event.id())));
                } else {
                    if last.ahead.len() == MOST_AHEAD {
                        last.ahead.remove(0);
                    }
                    last.ahead.push((value, event.id()));
                }
            }
            _ => {}
        }
    }

    /// Hands each edge (giver, taker) to `add`; returns those whose giver is yet to be found.
    pub(super) fn finish(self, add: &mut impl FnMut(EventId, EventId) -> bool) -> Vec<AfterLast> {
        let written = self.written;
        let numbered = self.read.into_iter().filter_map(|(variable, version, read)| {
            let write = written.get(&(variable, version)).copied().flatten()?;
            Some((write, read))
        });
        numbered.chain(self.found).for_each(|(write, read)| _ = add(write, read));
        self.ahead
    }
}
