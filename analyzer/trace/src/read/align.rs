//! Aligns the clocks of a run that was recorded on several machines.
//!
//! Files from the same boot of a machine share a clock (see [`super::clocks`]). The offset and drift between different
//! clocks are estimated from the messages between them, because no message arrives before it is sent.
//!
//! The events are not modified. Each file gets a [`Correction`] with an error bound. The merge then sorts by corrected
//! time, and delays any event that would still precede its cause. A run with one clock skips all of this.

mod fit;
mod messages;
mod region;
mod rules;
mod settle;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ops::Range;

use self::fit::{Fitted, Link, Span, Unsteady, fit};
use self::settle::settle;
use super::clocks::moment;
use super::runs::enumerate;
use crate::model::{Accuracy, Correction, Dense, Draft, EventId, Source, SourceId, Trace};
use crate::text::duration::ms;

/// With more clocks than this, none are aligned, because there would be too many pairs.
const MOST_CLOCKS: usize = 128;

/// Aligns the clocks of `draft`, and returns notes for the user. `runs` has the range of events of each file.
pub(super) fn align(draft: &mut Draft, runs: &[Range<u32>]) -> Vec<String> {
    let clocks = clocks(draft.trace());
    let count = clocks.iter().max().map_or(0, |last| last + 1);
    if count < 2 {
        return Vec::new();
    }
    let spans = spans(draft.trace(), runs, &clocks, count);
    let links = links(draft, runs, &clocks, &spans);
    // Fit only the clocks that sent or received a message.
    let mut numbers: BTreeMap<usize, usize> = links.keys().flat_map(|(one, other)| [(*one, 0), (*other, 0)]).collect();
    numbers.values_mut().enumerate().for_each(|(number, place)| *place = number);
    let (mut fitted, mut notes) = (Vec::new(), Vec::new());
    if numbers.len() > MOST_CLOCKS {
        notes.push(format!("too many clocks to align ({}): each file keeps its own timestamps", numbers.len()));
    } else if !numbers.is_empty() {
        let links: Vec<Link> = links
            .into_iter()
            .map(|((one, other), messages)| Link { clocks: [numbers[&one], numbers[&other]], messages })
            .collect();
        let spans: Vec<Span> = numbers.keys().map(|clock| spans[*clock]).collect();
        let (all, unsteady) = fit(&spans, &links);
        let names: Vec<&str> = numbers.keys().map(|clock| name(draft.trace(), &clocks, *clock)).collect();
        notes.extend(alignment_notes(&names, &all, &unsteady));
        fitted = spans.iter().zip(&all).map(|(span, fitted)| correction(span, fitted)).collect();
        settle(&mut fitted, &spans, &all.iter().map(|fitted| fitted.group).collect::<Vec<_>>(), &links);
    }
    for (place, clock) in clocks.iter().enumerate() {
        let correction = match numbers.get(clock).and_then(|number| fitted.get(*number)) {
            Some(fitted) => *fitted,
            None if *clock == 0 && fitted.is_empty() => Correction::NONE,
            None => Correction::new(0, 0, 0.0, 0.0, Accuracy::Unknown),
        };
        draft.correct(SourceId::from_index(place), correction);
    }
    notes
}

/// Returns the number of each file's clock. Files from the same boot share one, if they record their start time on it.
fn clocks(trace: &Trace) -> Vec<usize> {
    let mut boots: BTreeMap<String, usize> = BTreeMap::new();
    let mut next = 0;
    let clock = |source: &Source| {
        let new = next;
        let clock = moment(&source.header).map_or(new, |(boot, _)| *boots.entry(boot).or_insert(new));
        next += usize::from(clock == new);
        clock
    };
    trace.sources().iter().map(clock).collect()
}

/// The messages between each pair of clocks, lower number first: those from the first clock, then those to it.
type Links = BTreeMap<(usize, usize), [messages::Messages; 2]>;

/// Gathers the messages between clocks.
fn links(draft: &Draft, runs: &[Range<u32>], clocks: &[usize], spans: &[Span]) -> Links {
    let clock_of = |event: EventId| clocks[runs.partition_point(|run| run.end <= event.0)];
    let mut links = Links::new();
    for edge in draft.edges() {
        let (from, to) = (clock_of(edge.giver), clock_of(edge.taker));
        if from != to {
            let since = |event, clock: usize| draft.trace().event(event).ts().saturating_sub(spans[clock].first_ns);
            let messages = &mut links.entry((from.min(to), from.max(to))).or_default()[usize::from(from > to)];
            messages.push(since(edge.giver, from), since(edge.taker, to));
        }
    }
    links.values_mut().flatten().for_each(messages::Messages::thin);
    links
}

/// Returns the time span of each clock's events, measured on that clock.
fn spans(trace: &Trace, runs: &[Range<u32>], clocks: &[usize], count: usize) -> Vec<Span> {
    let mut ends = vec![(u64::MAX, 0); count];
    for (run, clock) in runs.iter().zip(clocks).filter(|(run, _)| run.start < run.end) {
        let [first, last] = [run.start, run.end - 1].map(|event| trace.event(EventId(event)).ts());
        ends[*clock] = (ends[*clock].0.min(first), ends[*clock].1.max(last));
    }
    ends.into_iter().map(|(first_ns, last)| Span { first_ns, length_ns: last.saturating_sub(first_ns) }).collect()
}

fn correction(span: &Span, fitted: &Fitted) -> Correction {
    let whole = i128::from(fitted.base_ns) - i128::from(span.first_ns);
    Correction::new(span.first_ns, whole, fitted.offset, fitted.drift, fitted.accuracy)
}

/// The name of a clock in notes, which is the name of its first file.
fn name<'t>(trace: &'t Trace, clocks: &[usize], clock: usize) -> &'t str {
    let file = clocks.iter().position(|of| *of == clock);
    file.map_or("", |file| &trace.source(SourceId::from_index(file)).name)
}

/// Describes the result of the alignment for the user.
fn alignment_notes(names: &[&str], fitted: &[Fitted], unsteady: &[Unsteady]) -> Vec<String> {
    let (mut fits, mut unknown, mut error, mut reference) = (Vec::new(), Vec::new(), 0, "");
    for (name, Fitted { accuracy, .. }) in names.iter().zip(fitted) {
        match accuracy {
            Accuracy::Reference => reference = name,
            Accuracy::Within(ns) => {
                fits.push((*name).to_owned());
                error = error.max(*ns);
            }
            Accuracy::Unknown => unknown.push((*name).to_owned()),
            Accuracy::Unsteady => {}
        }
    }
    let mut notes = Vec::new();
    if !fits.is_empty() {
        let (fits, error) = (enumerate(&fits), ms(error.next_multiple_of(1_000)));
        notes.push(format!(
            "{fits}: timestamps aligned to the clock of {reference} using messages, accurate to {error}"
        ));
    }
    if !unknown.is_empty() {
        notes.push(format!(
            "{}: no two-way messages with {reference} to align the clocks; timestamps only ensure that no \
                message arrives before it is sent",
            enumerate(&unknown)
        ));
    }
    if let Some(Unsteady { clocks: [one, other], ns }) =
        unsteady.iter().max_by(|one, other| one.ns.total_cmp(&other.ns))
    {
        let (one, other, jump) = (names[*one], names[*other], ms(*ns as u64));
        notes.push(format!(
            "the clocks of {one} and {other} contradict their messages by {jump}: one jumped or drifted \
                unevenly, so messages may appear to arrive before they are sent (causal order is \
                unaffected)"
        ));
    }
    notes
}
