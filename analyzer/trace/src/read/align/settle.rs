//! The last step of clock alignment: removes rounding errors, so that no message appears to arrive before it was sent.
//!
//! Clocks are fitted in floating point, but timestamps are whole ns. An error of 0.001 ns can therefore put a receive 1
//! ns before its send. This module checks the constraints again in the exact fixed-point arithmetic that converts event
//! times, and shifts the clocks where needed. Rounding down preserves order, so the constraints then hold for the
//! timestamps too.

use super::fit::{Link, Span};
use super::rules::{Rule, raise};
use crate::model::Correction;

/// The bound for a direction without messages. Two of these can be added without overflow.
const NOTHING: i128 = i128::MIN / 4;

/// Shifts `clocks` so that no message arrives before it was sent. `groups` has the group of each clock.
///
/// Within a group, clocks move by fractions of a ns. Messages between groups go in only one direction, so each group
/// then moves as a whole, by the minimum amount. Contradictions that no linear correction can fix remain.
pub(super) fn settle(clocks: &mut [Correction], spans: &[Span], groups: &[usize], links: &[Link]) {
    let (inner, outer): (Vec<&Link>, Vec<&Link>) =
        links.iter().partition(|link| groups[link.clocks[0]] == groups[link.clocks[1]]);
    let rules = inner.into_iter().map(|link| early(link, clocks, spans));
    // More than 1 ns is not a rounding error, and contradictory clocks cannot be fixed here.
    let can_hold = |rules: &[Rule<i128>; 2]| {
        rules[0].by + rules[1].by <= 0 && rules.iter().all(|rule| rule.by < Correction::PARTS_PER_NS)
    };
    let mut rules: Vec<Rule<i128>> = rules.filter(can_hold).flatten().collect();
    let mut parts = vec![0; clocks.len()];
    while let Err(mut cycle) = raise(&mut parts, &rules, 0) {
        cycle.sort();
        for place in cycle.into_iter().rev() {
            rules.swap_remove(place);
        }
        parts.fill(0);
    }
    clocks.iter_mut().zip(parts).for_each(|(clock, parts)| *clock = clock.later(parts));

    let whole_ns = |parts: i128| -(-parts).div_euclid(Correction::PARTS_PER_NS);
    let rules = outer.into_iter().flat_map(|link| early(link, clocks, spans));
    let rules = rules.map(|Rule { from, to, by }| Rule { from: groups[from], to: groups[to], by: whole_ns(by) });
    let rules: Vec<Rule<i128>> = rules.collect();
    // No corrected timestamp may be negative.
    let mut shifts = vec![0; clocks.len()];
    for ((clock, span), group) in clocks.iter().zip(spans).zip(groups) {
        shifts[*group] = whole_ns(-clock.parts(span.first_ns)).max(shifts[*group]);
    }
    // This cannot fail: groups on a cycle would be a single group.
    let _ = raise(&mut shifts, &rules, 0);
    for (clock, group) in clocks.iter_mut().zip(groups) {
        *clock = clock.later(shifts[*group] * Correction::PARTS_PER_NS);
    }
}

/// For each direction, the most by which a message arrives before it was sent, in fixed point. Negative if all messages
/// have a positive latency.
fn early(link: &Link, clocks: &[Correction], spans: &[Span]) -> [Rule<i128>; 2] {
    [0, 1].map(|direction| {
        let (from, to) = (link.clocks[direction], link.clocks[1 - direction]);
        let time = |clock: usize, since: f64| clocks[clock].parts(spans[clock].first_ns.saturating_add(since as u64));
        let early = link.messages[direction].hull().map(|(sent, received)| time(from, sent) - time(to, received));
        Rule { from, to, by: early.max().unwrap_or(NOTHING) }
    })
}
