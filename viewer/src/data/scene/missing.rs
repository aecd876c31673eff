//! Finds the periods in which a trace is missing events, so that the timeline can hatch them.
//!
//! There are three sources: `lost` events, damaged or full files, and a trace that ends before the program did.

use peerscope_detect::facts::Facts;
use peerscope_report::report::unexpected_problems;
use peerscope_trace::model::{Dense, Event, Trace};
use peerscope_trace::read::ProblemKind;
use peerscope_trace::vocabulary::{Body, Kind};

use super::Missing;
use super::index::Index;
use crate::data::lanes::shown;
use crate::time::axis::Times;
use crate::time::timescale::Span;

/// Returns the gaps within `span` and after it.
pub(super) fn missing(facts: &Facts<'_>, times: Times<'_>, span: Span, index: &Index) -> Vec<Missing> {
    let mut missing = if facts.coverage().lost { reported_gaps(facts.trace(), times, span, index) } else { Vec::new() };
    missing.extend(unplaced_gap(facts, span));
    missing.extend(gap_at_end(facts, span));
    missing
}

/// Returns the gaps that `lost` events report. A gap starts at the previous event of the same peer, or else of the same
/// task, or else of the same file. If there is no such event, it starts with the run.
fn reported_gaps(trace: &Trace, times: Times<'_>, span: Span, index: &Index) -> Vec<Missing> {
    let mut of_peer = vec![None; trace.peers().len()];
    let mut of_file = vec![None; trace.sources().len()];
    let mut found = Vec::new();
    for event in trace.events() {
        let at = times.at(event.id());
        if event.kind() == Some(Kind::Lost)
            && let Some(why) = why(event)
        {
            let before = match (event.peer(), event.task()) {
                (Some(peer), _) => of_peer[peer.index()],
                (None, Some(_)) => trace.previous_in_line(event.id()).map(|before| times.at(before)),
                (None, None) => of_file[event.source().index()],
            };
            let lane = index.task(event).filter(|_| event.peer().is_none());
            let span = Span::new(before.unwrap_or(span.begin).min(at), at);
            found.push(Missing { peer: event.peer(), lane, is_placed: true, span, why });
        }
        event.peer().into_iter().for_each(|peer| of_peer[peer.index()] = Some(at));
        of_file[event.source().index()] = Some(at);
    }
    found
}

fn why(event: Event<'_>) -> Option<String> {
    let Body::Lost(body) = event.body() else { return None };
    let mut words = match body.events {
        Some(0) => return None,
        Some(1) => "1 event is missing".to_owned(),
        Some(count) => format!("{count} events are missing"),
        None => "events are missing".to_owned(),
    };
    if let Some(why) = body.why {
        words.push_str(&format!(": {}", shown(why)));
    }
    Some(words)
}

/// Returns a gap of unknown position if a file is damaged or full. The missing events may be from any time and any
/// task, because a file stores each task's events in separate chunks.
fn unplaced_gap(facts: &Facts<'_>, span: Span) -> Option<Missing> {
    let mut why = words(facts, |kind| match kind {
        ProblemKind::Truncated => Some("the file is truncated: events may be missing anywhere"),
        ProblemKind::Corrupt => Some("the file is damaged: events may be missing anywhere"),
        _ => None,
    });
    let counted = facts.trace().sources().iter().fold(0_u64, |sum, source| sum.saturating_add(source.lost_events));
    if counted > 0 {
        why.push(format!("{counted} events did not fit in the file; their times are unknown"));
    }
    let is_any = !why.is_empty();
    is_any.then(|| Missing { peer: None, lane: None, is_placed: false, span, why: why.join("; ") })
}

/// Returns a gap after the last event if the trace ends early.
fn gap_at_end(facts: &Facts<'_>, span: Span) -> Option<Missing> {
    let why = words(facts, |kind| match kind {
        ProblemKind::CutOff => Some("the program was killed, or is still running"),
        ProblemKind::Truncated => Some("the file is truncated"),
        _ => None,
    });
    let end = span.end.saturating_add((span.length() / 50).max(1));
    let span = Span::new(span.end, end);
    (!why.is_empty()).then(|| Missing { peer: None, lane: None, is_placed: true, span, why: why.join("; ") })
}

/// Describes the read problems with `of_kind`, listing each description once per file.
fn words(facts: &Facts<'_>, of_kind: impl Fn(ProblemKind) -> Option<&'static str>) -> Vec<String> {
    let several = facts.trace().sources().len() > 1;
    let mut why: Vec<String> = Vec::new();
    for problem in unexpected_problems(facts.trace(), facts.problems()) {
        let Some(words) = of_kind(problem.kind) else { continue };
        let words = match problem.source.as_ref().filter(|_| several) {
            Some(source) => format!("{}: {words}", shown(&facts.trace().source(*source).name)),
            None => words.to_owned(),
        };
        // Limit the list, because there can be thousands of problems.
        if why.len() < 8 && !why.contains(&words) {
            why.push(words);
        }
    }
    why
}
