//! The rule of the `invalid-step` detector for `start`, the method by which a Raft lab's tester or service submits a
//! command. It must return the index of the entry that it has appended.

use peerscope_format::vocabulary::Kind;
use rustc_hash::FxHashSet;

use super::context::Context;
use crate::course;
use crate::finding::{Class, Finding, Nature, Object};

/// Reports the first wrong index in a test that fails. A caller that passes may not use the index.
pub(super) fn check(cx: &Context<'_, '_>) -> Option<Finding> {
    let trace = cx.facts.trace();
    let results = course::wrong_indexes(trace);
    let tests = FxHashSet::from_iter(cx.facts.failures().iter().map(|failure| trace.event(failure.event).test()));
    let mut failed = results.filter(|result| tests.contains(&result.test()));
    let event = failed.next()?;
    let (peer, (returned, index)) = event.peer().zip(course::wrong_index(event))?;
    let name = cx.name(peer);
    let title = format!("`start` returned index {returned} for log entry {index} of {name}");
    let mut finding = Finding::new(Class::Happened, Nature::Violation, event.id(), title, "");
    finding.indexes = u64::try_from(returned).into_iter().chain([index]).collect();
    let appends = trace.events_of(&[Kind::LogAppend]).take_while(|it| it.id() < event.id());
    if let Some(append) = appends.filter(|it| it.peer() == Some(peer) && it.field("first") == Some(index)).last() {
        finding.witness(append.id(), format!("{name} appends the command as entry {index}"));
    }
    finding.witness(event.id(), format!("`start` returns index {returned}"));
    finding.count += failed.count();
    (finding.peers, finding.term) = (vec![peer], event.term());
    finding.affects = vec![Object::Progress(peer), Object::History(cx.scope(peer))];
    Some(finding)
}
