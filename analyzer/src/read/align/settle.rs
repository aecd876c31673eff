//! The last parts of a ns. Clocks are fitted in floating point, but times are whole ns: a message that lasts a thousandth too little
//! can seem to arrive a ns before it was sent. So what is asked of the corrections in the end is worked out exactly, by
//! the sums that give events their times. As rounding down keeps an order, what holds for the parts then holds for the times.

use super::fit::{Link, Span};
use super::rules::{Rule, raise};
use crate::model::Correction;

/// What no message asks for; any two can be added.
const NOTHING: i128 = i128::MIN / 4;

/// Moves `clocks` so that no message arrives before it was sent: those of one group (each has the number of its own) by parts of a ns,
/// and groups, between which messages go one way, as a whole and no further than they must. What contradicts all lines stays.
pub(super) fn settle(clocks: &mut [Correction], spans: &[Span], groups: &[usize], links: &[Link]) {
    let (inner, outer): (Vec<&Link>, Vec<&Link>) =
        links.iter().partition(|link| groups[link.clocks[0]] == groups[link.clocks[1]]);
    let rules = inner.into_iter().map(|link| early(link, clocks, spans));
    // More than a ns is no matter of rounding, and clocks that contradict each other cannot be helped.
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
    // No event is before the beginning of time.
    let mut shifts = vec![0; clocks.len()];
    for ((clock, span), group) in clocks.iter().zip(spans).zip(groups) {
        shifts[*group] = whole_ns(-clock.parts(span.first_ns)).max(shifts[*group]);
    }
    // There are no circles, or these groups were one.
    let _ = raise(&mut shifts, &rules, 0);
    for (clock, group) in clocks.iter_mut().zip(groups) {
        *clock = clock.later(shifts[*group] * Correction::PARTS_PER_NS);
    }
}

/// By how many parts of a ns the messages of either direction arrive too early at most; negative if all last longer.
fn early(link: &Link, clocks: &[Correction], spans: &[Span]) -> [Rule<i128>; 2] {
    [0, 1].map(|direction| {
        let (from, to) = (link.clocks[direction], link.clocks[1 - direction]);
        let time = |clock: usize, since: f64| clocks[clock].parts(spans[clock].first_ns.saturating_add(since as u64));
        let early = link.messages[direction].hull().map(|(sent, received)| time(from, sent) - time(to, received));
        Rule { from, to, by: early.max().unwrap_or(NOTHING) }
    })
}
