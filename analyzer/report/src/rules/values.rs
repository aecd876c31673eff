//! The forms that compare the events of one filter: `same`, `never_decreases` and `at_most`.
//!
//! A group has at most one violation. What follows the first is usually its consequence.

use std::cmp::Ordering;

use peerscope_detect::finding::Class;
use peerscope_trace::model::{Event, EventId};

use super::check::{Check, Match};
use crate::words::field::{self, Scalar};

/// How many earlier events of a group are searched for a greater value, which keeps the time linear.
const MAX_EARLIER: usize = 64;

/// The state of a group for `never_decreases`.
#[derive(Default)]
struct Ascent<'t> {
    /// The latest event with the greatest values, and those.
    greatest: Option<EventId>,
    greatest_values: Vec<Scalar<'t>>,
    earlier: Vec<EventId>,
    is_violated: bool,
}

/// The state of a group for `same`.
#[derive(Default)]
struct Agreement<'t> {
    /// For each field, the first event that has its whole value, and that value.
    first: Vec<Option<(EventId, Scalar<'t>)>>,
    is_violated: bool,
}

pub(super) fn same<'a, 't>(check: &mut Check<'a, 't>, fields: &'a [String]) {
    check.scan(None, |check, Match { event, .. }, group: &mut Agreement<'t>| {
        if group.first.is_empty() {
            group.first = vec![None; fields.len()];
        }
        let mut differs_from = None;
        for (name, first) in fields.iter().zip(&mut group.first) {
            let Some(value) = check.identity(event, name) else { continue };
            let (first, expected) = first.get_or_insert_with(|| (event.id(), value.clone()));
            if *expected != value {
                differs_from.get_or_insert(event.trace().event(*first));
            }
        }
        let Some(first) = differs_from else { return };
        if group.is_violated {
            return;
        }
        group.is_violated = true;
        check.report(Class::Happened, event, |check| {
            let [one, other] = [first, event].map(|it| check.who(it));
            let [old, new] = [first, event].map(|it| check.show(it, fields));
            let title = match fields {
                [only] if only == "peer" => format!("both {one} and {other} have `{}`", check.rule.each),
                _ if one == other => format!("{one} has {old}, and later {new}"),
                _ => format!("{one} has {old}, but {other} has {new}"),
            };
            (title, vec![first])
        });
    });
}

/// A value decreases only if the greater one happened before it.
pub(super) fn never_decreases<'a, 't>(check: &mut Check<'a, 't>, fields: &'a [String]) {
    let (facts, trace) = (check.facts, check.facts.trace());
    let compare = |one: Event<'t>, other: Event<'t>| {
        let by = |name: &String| field::get(facts, one, name)?.compare(&field::get(facts, other, name)?);
        in_turn(fields.iter().filter_map(by))
    };
    let mut values = Vec::new();
    check.scan(None, |check, Match { event, .. }, group: &mut Ascent<'t>| {
        values.clear();
        for name in fields {
            let Some(value) = check.value(event, name) else { return };
            if value.number().is_none() {
                return check.skip_for(event, "have no number in", name);
            }
            values.push(value);
        }
        if group.is_violated {
            return;
        }
        let orders = values.iter().zip(&group.greatest_values).filter_map(|(own, greatest)| own.compare(greatest));
        if in_turn(orders).is_ge() {
            group.greatest = Some(event.id());
            group.greatest_values.clone_from(&values);
        } else {
            let latest = group.earlier.iter().rev().take(MAX_EARLIER);
            let mut candidates = latest.chain(&group.greatest).map(|id| trace.event(*id));
            match candidates.find(|it| compare(*it, event).is_gt() && facts.precedes(it.id(), event.id())) {
                Some(greater) => {
                    group.is_violated = true;
                    check.report(Class::Happened, event, |check| {
                        let [from, to] = [greater, event].map(|it| check.show(it, fields));
                        (format!("{from} decreases to {to}"), vec![greater])
                    });
                }
                None => check.skip(event, "are lower than another, in an order that the trace does not show"),
            }
        }
        group.earlier.push(event.id());
    });
}

/// The first field that differs decides.
fn in_turn(mut orders: impl Iterator<Item = Ordering>) -> Ordering {
    orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
}

pub(super) fn at_most(check: &mut Check<'_, '_>, limit: usize) {
    /// The first events of a group are its witnesses.
    const SHOWN: usize = 3;
    check.scan(None, |check, Match { event, .. }, (count, first): &mut (usize, [EventId; SHOWN])| {
        if *count == limit {
            check.report(Class::Happened, event, |check| {
                let how_often = match limit {
                    0 => ", but must not".into(),
                    1 => " more than once".into(),
                    _ => format!(" more than {limit} times"),
                };
                let witnesses = first.iter().take(limit).map(|id| event.trace().event(*id));
                (format!("`{}` happens{how_often}", check.rule.each), witnesses.collect())
            });
        }
        if *count < SHOWN {
            first[*count] = event.id();
        }
        *count += 1;
    });
}
