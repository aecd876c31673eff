//! The form `preceded_by`: each event needs others of its group that happened before it, perhaps on several peers.
//!
//! An event that is only earlier in time does not count. That proves a violation only if it is on another peer, and the
//! trace records how that peer communicates.

use std::cell::LazyCell;

use peerscope_detect::finding::Class;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, PeerId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use super::Quorum;
use super::check::{Check, Match};
use super::hidden_order::HiddenOrder;
use super::selector::Selector;

/// For each required peer, how many of a group's first and of its latest events are tried. This keeps the time linear.
const MAX_TRIED: usize = 64;
/// The most earlier events among the witnesses.
const MAX_SHOWN: usize = 6;

/// An event of the second filter, with a number for the peer or the value that it counts for.
type Vote = (EventId, u32);

#[derive(Default)]
struct Group {
    earlier: Vec<Vote>,
    /// The first of `earlier` for each peer that logs it and each that it counts for.
    firsts: Vec<Vote>,
    /// The first event that lacks them unless a message is not recorded.
    suspected: Option<EventId>,
    /// The first event that certainly lacks them. Later events of the group are then ignored.
    unmet: Option<EventId>,
}

pub(super) fn check<'a, 't>(check: &mut Check<'a, 't>, filter: &'a Selector, quorum: Option<&'a Quorum>) {
    let facts = check.facts;
    let trace = facts.trace();
    let needed = quorum.map_or(1, |quorum| quorum.size);
    let tried = MAX_TRIED.saturating_mul(needed);
    let hidden_order = LazyCell::new(|| HiddenOrder::of(trace));
    let senders = LazyCell::new(|| senders(trace));
    let mut voters = FxHashMap::default();
    let mut counted = FxHashMap::default();
    // A group is identified by its first vote.
    let mut known_firsts = FxHashSet::default();

    let mut judge = |check: &mut Check<'a, 't>, event: EventId, group: &mut Group| {
        let (first, rest) = group.earlier.split_at(tried.min(group.earlier.len()));
        let candidates = rest.iter().rev().take(tried).chain(first);
        if reaches(needed, candidates, &mut counted, |earlier| facts.precedes(earlier, event)) {
            return;
        }
        let Some(&(oldest, _)) = group.firsts.first() else {
            group.unmet = Some(event);
            return;
        };
        let past = hidden_order.past_of(trace.event(event), oldest);
        let may_precede = |earlier| past.contains(trace.event(earlier)) || facts.precedes(earlier, event);
        let may_be_sent = |earlier| may_precede(earlier) || !senders.contains(&trace.event(earlier).peer());
        if reaches(needed, group.firsts.iter(), &mut counted, may_precede) {
            let has_tried_all = rest.len() <= tried;
            check.skip(trace.event(event), if has_tried_all { UNKNOWN_ORDER } else { TOO_MANY });
        } else if reaches(needed, group.firsts.iter(), &mut counted, may_be_sent) {
            group.suspected.get_or_insert(event);
        } else {
            group.unmet = Some(event);
        }
    };
    let mut groups = check.scan(Some(filter), |check, Match { event, is_each, is_other }, group: &mut Group| {
        if is_each && group.unmet.is_none() {
            judge(check, event.id(), group);
        }
        if !is_other || group.unmet.is_some() {
            return;
        }
        let voter = quorum.map(|quorum| check.identity(event, &quorum.field));
        if voter == Some(None) {
            check.has_skipped_other = true;
            return;
        }
        let next = voters.len() as u32;
        let number = *voters.entry(voter).or_insert(next);
        group.earlier.push((event.id(), number));
        if known_firsts.insert((group.earlier[0].0, event.peer(), number)) {
            group.firsts.push((event.id(), number));
        }
    });

    groups.sort_by_key(|group| group.unmet.or(group.suspected));
    let may_miss_events = check.may_miss_events();
    for group in groups {
        let Some(id) = group.unmet.or(group.suspected) else { continue };
        if may_miss_events {
            check.skip(trace.event(id), "may be preceded by an event that is missing");
            continue;
        }
        if let Some(suspected) = group.suspected {
            check.skip(trace.event(suspected), "may depend on messages that are not recorded");
        }
        let class = if group.unmet.is_some() { Class::Happened } else { Class::Suspected };
        let event = trace.event(id);
        let earlier = &group.earlier[..group.earlier.partition_point(|(vote, _)| *vote < id)];
        check.report(class, event, |check| describe(check, event, earlier, filter, quorum));
    }
}

const UNKNOWN_ORDER: &str = "follow their earlier event in an order that is not recorded, such as that of a context, \
                             a timer or an atomic; log both while you hold the same lock";
const TOO_MANY: &str = "have too many earlier events; add a field to `per`";

/// Returns the title of a violation at `event`, and its other witnesses.
fn describe<'t>(
    check: &Check<'_, 't>,
    event: Event<'t>,
    earlier: &[Vote],
    filter: &Selector,
    quorum: Option<&Quorum>,
) -> (String, Vec<Event<'t>>) {
    let trace = event.trace();
    let mut counted = FxHashMap::default();
    reaches(usize::MAX, earlier.iter(), &mut counted, |vote| check.facts.precedes(vote, event.id()));
    let subject = format!("`{}` on {}", check.rule.each, check.who(event));
    let mut title = match quorum {
        Some(it) => {
            format!("{subject} is preceded by `{filter}` {}, and needs {}", it.describe(counted.len()), it.size)
        }
        None => format!("{subject} is not preceded by `{filter}`"),
    };
    let unheard = earlier.iter().find(|(_, voter)| !counted.contains_key(voter)).map(|(id, _)| trace.event(*id));
    title.extend(unheard.map(|it| format!("; no recorded message leads to it from that of {}", check.who(it))));
    let heard = earlier.iter().filter(|(id, voter)| counted.get(voter) == Some(id)).take(MAX_SHOWN);
    (title, heard.map(|(id, _)| trace.event(*id)).chain(unheard).collect())
}

/// Whether `needed` peers have a candidate that `counts`. Leaves the first of each peer in `counted`.
fn reaches<'c>(
    needed: usize,
    mut candidates: impl Iterator<Item = &'c Vote>,
    counted: &mut FxHashMap<u32, EventId>,
    counts: impl Fn(EventId) -> bool,
) -> bool {
    counted.clear();
    candidates.any(|(event, voter)| {
        if !counted.contains_key(voter) && counts(*event) {
            counted.insert(*voter, *event);
        }
        counted.len() >= needed
    })
}

/// Returns the peers whose communication the trace records.
fn senders(trace: &Trace) -> FxHashSet<Option<PeerId>> {
    let messages = trace.events_of(&[Kind::MsgSend, Kind::MsgRecv, Kind::RpcSend, Kind::RpcRecv, Kind::RpcReply]);
    // Without an id, a message has no edge.
    let paired = messages.filter(|it| ["rpc", "msg"].iter().any(|id| it.record().field(id).is_some()));
    let edges = trace.follows_from(EventId(0)).map(|(from, to)| (trace.event(from), trace.event(to)));
    let between_peers = edges.filter(|(from, to)| from.peer().zip(to.peer()).is_some_and(|(from, to)| from != to));
    let channels = between_peers.map(|(from, _)| from).filter(|from| from.kind().map(Kind::topic) == Some("chan"));
    let mut senders: FxHashSet<_> = paired.chain(channels).map(Event::peer).collect();
    // A message that is paired by its content may come from a later send than its edge shows.
    if !trace.pairs().unordered().is_empty() || trace.pairs().all().iter().any(|pair| pair.has_rivals) {
        for message in trace.events_with_field(&[Kind::MsgSend, Kind::RpcSend, Kind::RpcReply], "digest") {
            senders.remove(&message.peer());
        }
    }
    senders
}
