//! Happens-before edges for atomic variables: an acquire load is ordered after the release store whose value it read.
//!
//! The load's `version` field identifies that store. A recorder that cannot number the stores records values instead. A
//! load is then matched to the latest store in file order, if their values are equal.
//!
//! A store is recorded only after it has executed, so a load may have read a store that comes later in the file. If the
//! values show this, the load is ordered after the last event that the storing task had recorded by then.

use peerscope_format::value::{Value, ValueRef};
use rustc_hash::FxHashMap;

use super::after_last::AfterLast;
use crate::model::{Event, EventId, VariableId};

/// The release stores and acquire loads collected so far.
#[derive(Debug, Default)]
pub(super) struct Versions {
    /// The stores by variable and version; `None` if several have that version.
    written: FxHashMap<(VariableId, u64), Option<EventId>>,
    read: Vec<(VariableId, u64, EventId)>,
    /// The latest store to each variable whose stores are not numbered.
    last: FxHashMap<VariableId, Last>,
    found: Vec<(EventId, EventId)>,
    ahead: Vec<AfterLast>,
}

/// The fields of a `var.read` or `var.write` event.
pub(super) struct Access<'a> {
    pub(super) variable: Option<VariableId>,
    pub(super) version: Option<u64>,
    pub(super) value: Option<ValueRef<'a>>,
    pub(super) atomic: Option<&'a str>,
}

/// The latest store to a variable.
#[derive(Debug, Default)]
struct Last {
    /// `None` before the first write.
    value: Option<Value>,
    /// The release store that a load of this value synchronizes with. A read-modify-write that only acquires keeps the
    /// previous one.
    release: Option<EventId>,
    /// The loads since that store which read a different value.
    ahead: Vec<(Value, EventId)>,
}

/// How many loads are remembered per variable that may have read a store which is not recorded yet.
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
                // A write with acquire ordering is a read-modify-write, which continues the release sequence.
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

    /// Passes each edge to `add(giver, taker)`. Returns the edges whose giver is still to be resolved.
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
