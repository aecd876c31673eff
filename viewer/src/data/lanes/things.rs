//! Assigns channels, shared variables and clients, called "things" here, to timeline lanes.
//!
//! It collects the events of each thing and decides which peer it belongs to. A program may create a channel for every
//! request, so things with similar names share a lane if their lifetimes do not overlap.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::hash::Hash;

use peerscope_trace::model::{Dense, Event, EventId, Grouped, PeerId, Table, Trace};
use peerscope_trace::vocabulary::Kind;

use super::material::group;
use super::shown;
use super::tasks::names::{form, stem};
use crate::data::words::names;

/// All channels, all variables or all clients, with their lanes.
#[derive(Debug)]
pub struct Things<I> {
    /// The events of each thing.
    events: Grouped<EventId>,
    /// The things on each lane.
    rows: Vec<Vec<I>>,
    /// Indexes into `rows`, by group.
    owned: Grouped<u32>,
}

/// The name and lifetime that decide which lane a thing gets.
pub(super) struct Life {
    /// Things whose names differ only in numbers may share a lane.
    pub(super) name: String,
    /// The event up to which it occupies its lane, or [`super::material::NEVER`] if it never frees the lane.
    pub(super) until: EventId,
}

impl<I: Dense> Things<I> {
    /// Groups the events of these `kinds` by thing, and assigns lanes. `thing` maps an event to one of `count` things.
    /// A thing for which `life` returns `None` gets no lane.
    pub(super) fn new(
        trace: &Trace,
        count: usize,
        kinds: &[Kind],
        thing: impl Fn(Event<'_>) -> Option<I>,
        life: impl Fn(I, &[EventId]) -> Option<Life>,
    ) -> Things<I> {
        let found = trace.events_of(kinds).filter_map(|event| Some((thing(event)?.index() as u32, event.id())));
        let found: Vec<(u32, EventId)> = if count == 0 { Vec::new() } else { found.collect() };
        let events = Grouped::new(count, || found.iter().map(|(thing, event)| (*thing as usize, *event)));
        let lives = (0..count).filter_map(|place| {
            let (thing, own) = (I::from_index(place), events.of(place));
            let (begin, life) = (*own.first()?, life(thing, own)?);
            Some(Span { whose: group(owner(trace, own)), thing, begin, life })
        });
        let rows = rows(lives.collect());
        let whose: Vec<(usize, u32)> = rows.iter().map(|(whose, _)| *whose).zip(0..).collect();
        Things {
            owned: Grouped::new(trace.peers().len() + 1, || whose.iter().copied()),
            rows: rows.into_iter().map(|(_, row)| row).collect(),
            events,
        }
    }

    /// The things on each lane of `peer` (or of no peer), with the lanes in order of their first events.
    pub fn of(&self, peer: Option<PeerId>) -> impl Iterator<Item = &[I]> {
        self.owned.of(group(peer)).iter().map(|row| self.rows[*row as usize].as_slice())
    }

    /// The events that are about `thing`, in the trace's order.
    pub fn events(&self, thing: I) -> &[EventId] {
        self.events.of(thing.index())
    }

    /// For each thing, the first thing on its lane, which names the lane. `None` if it has no lane.
    pub fn namesakes(&self) -> Vec<Option<I>> {
        let mut namesakes = vec![None; self.events.len()];
        for row in &self.rows {
            row.iter().for_each(|thing| namesakes[thing.index()] = row.first().copied());
        }
        namesakes
    }
}

/// The peer that wrote more than half of `events`.
fn owner(trace: &Trace, events: &[EventId]) -> Option<PeerId> {
    let peers = events.iter().map(|event| trace.event(*event).peer());
    // This is the Boyer-Moore majority vote.
    let (mut candidate, mut lead) = (None, 0_usize);
    for peer in peers.clone() {
        match lead {
            0 => (candidate, lead) = (peer, 1),
            _ if peer == candidate => lead += 1,
            _ => lead -= 1,
        }
    }
    let own = peers.filter(|peer| *peer == candidate).count();
    candidate.filter(|_| own > events.len() / 2)
}

/// A thing with its lifetime and its group.
struct Span<I> {
    whose: usize,
    thing: I,
    begin: EventId,
    life: Life,
}

/// Assigns things to lanes, and returns each lane's group and things in order of first event. Successive things with
/// similar names share a lane.
fn rows<I: Dense>(mut spans: Vec<Span<I>>) -> Vec<(usize, Vec<I>)> {
    /// The lanes for one name pattern: occupied ones ordered by when they become free, and free ones.
    #[derive(Default)]
    struct Form {
        used: BinaryHeap<Reverse<(EventId, usize)>>,
        free: BTreeSet<usize>,
    }
    spans.sort_unstable_by_key(|span| (span.begin, span.thing));
    let mut rows: Vec<(usize, Vec<I>)> = Vec::new();
    let mut forms: BTreeMap<(usize, String), Form> = BTreeMap::new();
    for Span { whose, thing, begin, life } in spans {
        let form = forms.entry((whose, form(&life.name))).or_default();
        while let Some(Reverse((_, row))) = form.used.peek().copied().filter(|top| top.0.0 < begin) {
            form.used.pop();
            form.free.insert(row);
        }
        let row = form.free.pop_first().unwrap_or_else(|| {
            rows.push((whose, Vec::new()));
            rows.len() - 1
        });
        rows[row].1.push(thing);
        form.used.push(Reverse((life.until, row)));
    }
    rows
}

/// Returns the labels of `lanes`, such as "channel work" or "channel reply ×20". Labels that would be equal also get
/// the number of their lane's first thing.
pub(super) fn labels<I: Dense, S: Copy + Eq + Hash>(sort: &str, table: &Table<I, S>, lanes: &[&[I]]) -> Vec<String> {
    labels_by(sort, table, lanes, |thing| name_of(sort, table, thing))
}

/// As [`labels`], with other names than those in `table`.
pub(super) fn labels_by<I: Dense, S: Copy + Eq + Hash>(
    sort: &str,
    table: &Table<I, S>,
    lanes: &[&[I]],
    name: impl Fn(I) -> String,
) -> Vec<String> {
    let label = |lane: &&[I]| {
        let own = name(lane[0]);
        match (lane.len(), common_name(lane, &name)) {
            (1, _) => format!("{sort} {own}"),
            (count, stem) if stem == "…" => format!("{sort} {own} and {} more", count - 1),
            (count, stem) => format!("{sort} {stem} ×{count}"),
        }
    };
    let labels: Vec<String> = lanes.iter().map(label).collect();
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    labels.iter().for_each(|label| *counts.entry(label).or_default() += 1);
    let distinct = labels.iter().zip(lanes).map(|(label, lane)| match counts.get(label.as_str()) {
        Some(2..) => format!("{label} ({})", shown(&table.id(lane[0]).to_string())),
        _ => label.clone(),
    });
    distinct.collect()
}

/// The name that the things of a `lane` share. Its numbers are left out only if they differ.
pub(super) fn common_name<I: Dense>(lane: &[I], name: impl Fn(I) -> String) -> String {
    let first = name(lane[0]);
    if lane[1..].iter().all(|thing| name(*thing) == first) { first } else { stem(&first) }
}

/// The name of `thing` without the `sort` prefix: "work", or "3" if it has only a number.
pub(super) fn name_of<I: Dense, S: Copy + Eq + Hash>(sort: &str, table: &Table<I, S>, thing: I) -> String {
    let name = names::thing(sort, table, thing);
    name.strip_prefix(&format!("{sort} ")).map_or(name.clone(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use peerscope_trace::model::ChannelId;

    use super::*;
    use crate::data::lanes::material::NEVER;

    #[test]
    fn successive_things_with_similar_names_share_a_lane() {
        let span = |(id, whose, name, begin, until): (u32, usize, &str, u32, EventId)| Span {
            whose,
            thing: ChannelId(id),
            begin: EventId(begin),
            life: Life { name: name.to_owned(), until },
        };
        let spans = [
            (0, 1, "reply 1", 0, EventId(4)),
            (1, 1, "reply 2", 2, EventId(3)),
            (2, 1, "work", 4, NEVER),
            (3, 1, "reply 3", 5, EventId(6)),
            (4, 1, "reply 4", 6, NEVER),
            (5, 1, "reply 5", 9, EventId(9)),
            (6, 2, "reply 6", 20, NEVER),
        ];
        let rows = rows(spans.map(span).into());
        let ids = rows.iter().map(|(whose, row)| (*whose, row.iter().map(|channel| channel.0).collect::<Vec<_>>()));
        assert_eq!(
            ids.collect::<Vec<_>>(),
            [(1, vec![0, 3, 5]), (1, vec![1, 4]), (1, vec![2]), (2, vec![6])],
            "things of different peers do not share a lane"
        );
    }
}
