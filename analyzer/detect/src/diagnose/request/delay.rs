//! Finds where a slow request spent most of its time.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, Trace};
use peerscope_trace::text::duration;

use super::attempt::Attempt;
use super::operations::Operation;
use crate::describe::Words;
use crate::diagnose::hang::elapsed;
use crate::facts::Facts;
use crate::finding::Witness;

/// How many events are followed back from the end of a delay.
const MAX_CHAIN: usize = 1_000;

/// Returns the step before the longest delay, and then the wait that the next step had to sit out.
pub(super) fn longest(facts: &Facts<'_>, operation: &Operation<'_>, attempt: &Attempt) -> Option<Vec<Witness>> {
    let trace = facts.trace();
    let entry = attempt.entry.as_ref();
    let after_append = |kind, is_wanted: &dyn Fn(Event<'_>, u64) -> bool| {
        let (append, index) = (trace.event(entry?.append), entry?.index);
        let mut later = trace.events_of(&[kind]).filter(|it| it.id() > append.id() && it.peer() == append.peer());
        later.find(|event| is_wanted(*event, index)).map(Event::id)
    };
    let has_entry = |send: Event<'_>, index| {
        let range = send.field::<u64>("prev_index").zip(send.field::<u64>("count"));
        range.is_some_and(|(before, count)| before < index && index - before <= count)
    };
    let steps = [
        (Some(operation.call.id()), "the call"),
        (Some(attempt.send), "its last request"),
        (attempt.recv, "the start of its handler"),
        (entry.map(|entry| entry.append), "the append of its entry"),
        (after_append(Kind::RpcSend, &has_entry), "the first message with its entry"),
        (after_append(Kind::Commit, &|commit, index| commit.field("index") >= Some(index)), "the commit of its entry"),
        (attempt.own_apply(facts), "its execution"),
        (attempt.reply, "the reply"),
        (operation.end.map(Event::id), "the return"),
    ];
    let steps = Vec::from_iter(steps.into_iter().filter_map(|(event, name)| Some((trace.event(event?), name))));
    let pair = steps.windows(2).max_by_key(|pair| elapsed(pair[0].0, pair[1].0))?;
    let ((from, start), (to, end)) = (pair[0], pair[1]);
    let time = duration::format(elapsed(from, to));
    let mut delay = vec![Witness::new(from.id(), format!("{time} pass between {start} and {end}"))];
    let chain = std::iter::successors(Some(to.id()), |event| last_cause(trace, *event)).take(MAX_CHAIN);
    let pauses = chain.take_while(|it| *it > from.id()).filter_map(|it| Some((last_cause(trace, it)?, it)));
    let length = |(begin, end): (EventId, EventId)| elapsed(trace.event(begin), trace.event(end));
    if let Some(pause) = pauses.max_by_key(|pause| length(*pause)) {
        let (who, time) = (Words(trace).author(pause.0), duration::format(length(pause)));
        delay.push(Witness::new(pause.0, format!("{who} waits here for {time}, and {end} follows")));
    }
    Some(delay)
}

/// The latest of the events that `event` directly follows.
fn last_cause(trace: &Trace, event: EventId) -> Option<EventId> {
    let edges = trace.follows_from(event).take_while(|(_, effect)| *effect == event);
    edges.map(|(cause, _)| cause).chain(trace.previous_in_line(event)).max()
}
