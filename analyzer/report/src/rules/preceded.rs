//! The form `preceded_by`: each event needs others of its group that happened before it, perhaps on several peers.
//!
//! An event that is only earlier in time does not count. That proves a violation only if the trace records how its
//! peer communicates.

use std::cell::LazyCell;

use peerscope_format::vocabulary::Kind;
use rustc_hash::{FxHashMap, FxHashSet};

use super::Quorum;
use super::check::{Check, Match};
use crate::detect::finding::Class;
use crate::model::{Event, EventId, LineId, PeerId, Trace};
use crate::words::query::Query;

/// For each required peer, how many of a group's first and of its latest events are tried. This keeps the time linear.
const MAX_TRIED: usize = 64;
/// The most earlier events among the witnesses.
const MAX_SHOWN: usize = 6;

#[derive(Default)]
struct Group {
    /// The events of the second filter, each with a number for the peer that it counts for.
    earlier: Vec<(EventId, u32)>,
    /// The first event that lacks them. Later events of the group are then ignored.
    unmet: Option<EventId>,
}

pub(super) fn check<'a>(check: &mut Check<'a, '_>, filter: &Query, quorum: Option<&'a Quorum>) {
    let (facts, trace) = (check.facts, check.facts.trace());
    let needed = quorum.map_or(1, |quorum| quorum.size);
    let tried = MAX_TRIED.saturating_mul(needed);
    let (mut voters, mut counted) = (FxHashMap::default(), FxHashMap::default());
    let mut groups = check.scan(Some(filter), |check, Match { event, is_each, is_other }, group: &mut Group| {
        if group.unmet.is_some() {
            return;
        }
        if is_each {
            let (first, rest) = group.earlier.split_at(tried.min(group.earlier.len()));
            let candidates = rest.iter().rev().take(tried).chain(first);
            if !reaches(needed, candidates, &mut counted, |earlier| facts.precedes(earlier, event.id())) {
                group.unmet = Some(event.id());
                return;
            }
        }
        if is_other {
            let (voter, next) = (quorum.map(|it| check.identity(event, &it.field)), voters.len() as u32);
            match voter {
                Some(None) => check.has_skipped_other = true,
                voter => group.earlier.push((event.id(), *voters.entry(voter).or_insert(next))),
            }
        }
    });
    groups.retain(|group| group.unmet.is_some());
    groups.sort_by_key(|group| group.unmet);
    let (senders, may_miss_events) = (LazyCell::new(|| senders(trace)), check.may_miss_events());
    for Group { earlier, unmet } in groups {
        let Some(event) = unmet.map(|id| trace.event(id)) else { continue };
        let precedes = |earlier| facts.precedes(earlier, event.id());
        let may_precede = |earlier| precedes(earlier) || !senders.contains(&actor(trace.event(earlier)));
        let is_sure = !reaches(needed, earlier.iter(), &mut counted, may_precede);
        if reaches(needed, earlier.iter(), &mut counted, precedes) {
            check.skip(event, "have too many earlier events; add a field to `per`");
        } else if may_miss_events {
            check.skip(event, "may be preceded by an event that is missing");
        } else {
            if !is_sure {
                check.skip(event, "may depend on messages that are not recorded");
            }
            check.report(if is_sure { Class::Happened } else { Class::Suspected }, event, |check| {
                let subject = format!("`{}` on {}", check.rule.each, check.who(event));
                let mut title = match quorum {
                    Some(it) => format!(
                        "{subject} is preceded by `{filter}` {}, and needs {needed}",
                        it.describe(counted.len())
                    ),
                    None => format!("{subject} is not preceded by `{filter}`"),
                };
                let unheard =
                    earlier.iter().find(|(_, voter)| !counted.contains_key(voter)).map(|(id, _)| trace.event(*id));
                title.extend(
                    unheard.map(|it| format!("; no recorded message leads to it from that of {}", check.who(it))),
                );
                let heard = earlier.iter().filter(|(id, voter)| counted.get(voter) == Some(id)).take(MAX_SHOWN);
                (title, heard.map(|(id, _)| trace.event(*id)).chain(unheard).collect())
            });
        }
    }
}

/// Whether `needed` peers have a candidate that `counts`. Leaves the first of each peer in `counted`.
fn reaches<'c>(
    needed: usize,
    mut candidates: impl Iterator<Item = &'c (EventId, u32)>,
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

/// A peer, or a task that belongs to none.
type Actor = Result<PeerId, Option<LineId>>;

fn actor(event: Event<'_>) -> Actor {
    event.peer().ok_or(event.line())
}

/// Returns the actors whose communication the trace records.
fn senders(trace: &Trace) -> FxHashSet<Actor> {
    let messages = trace.events_of(&[Kind::MsgSend, Kind::MsgRecv, Kind::RpcSend, Kind::RpcRecv, Kind::RpcReply]);
    // Without an id, a message has no edge.
    let paired = messages.filter(|it| ["rpc", "msg"].iter().any(|id| it.record().field(id).is_some()));
    let edges = trace.follows_from(EventId(0)).map(|(from, to)| (trace.event(from), trace.event(to)));
    let between_peers = edges.filter(|(from, to)| from.peer().zip(to.peer()).is_some_and(|(from, to)| from != to));
    let channels = between_peers.map(|(from, _)| from).filter(|from| from.kind().map(Kind::topic) == Some("chan"));
    paired.chain(channels).map(actor).collect()
}
