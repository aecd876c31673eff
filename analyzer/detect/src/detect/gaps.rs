//! Builds the coverage gaps that several detectors share.
//!
//! A coverage gap says what a detector could not check and why, for example because the trace is truncated or a peer
//! never records its role. Each reason always has the same wording, so that a report can list it once for all
//! detectors.

pub(crate) mod ambiguous;
pub(crate) mod damaged;
pub mod filtered;
pub(crate) mod guessed;
pub mod inferred;
pub(crate) mod unpaired;
pub(crate) mod unscoped;

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{EventId, PeerId, RpcId};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe::Words;
use crate::facts::Facts;
use crate::finding::Gap;
use crate::kinds::{Ending, GapKind};

/// The gaps for missing parts of the trace itself: damaged, lost or truncated data, and a late start of recording.
pub fn missing_parts(facts: &Facts<'_>) -> Vec<Gap> {
    let coverage = facts.coverage();
    let words = Words(facts.trace());
    let of = |wanted: &dyn Fn(PeerId) -> bool| {
        let peers: Vec<_> = facts.trace().peers().ids().filter(|peer| wanted(*peer)).collect();
        (!peers.is_empty()).then_some(peers)
    };
    let mut gaps = Vec::new();
    if coverage.damaged {
        gaps.push(Gap::everywhere(damaged::UNREAD));
    }
    if coverage.lost_for_all {
        gaps.push(Gap::everywhere("events of unknown peers were lost while recording"));
    }
    if coverage.lost
        && let Some(peers) = of(&|peer| coverage.peer(peer).lost)
    {
        let why = format!("events of {} were lost while recording", words.peers(&peers));
        gaps.push(Gap::of(peers, why).about(GapKind::LostEvents));
    }
    if coverage.attached
        && let Some(peers) = of(&|peer| coverage.peer(peer).attached)
    {
        let why = format!("recording began after {} started; earlier events are unknown", words.peers(&peers));
        gaps.push(Gap::of(peers, why));
    }
    if coverage.ends_early {
        let why = match coverage.ending {
            Ending::LastLine => "anything after the log's last line, which shows no exit".to_owned(),
            ending => format!("{}; later events are unknown", ending.clause()),
        };
        gaps.push(Gap::everywhere(why).about(GapKind::Ends(coverage.ending)));
    }
    gaps
}

/// A gap for `peers`, or `None` if there are none. They may be unsorted and repeated. The text is their names, such as
/// `peers 0 and 1`, followed by the result of `describe`, whose argument says whether there is just one peer.
pub(crate) fn of_peers(facts: &Facts<'_>, peers: Vec<PeerId>, describe: impl Fn(bool) -> String) -> Option<Gap> {
    of_any_peers(facts, peers, &describe)
}

fn of_any_peers(facts: &Facts<'_>, mut peers: Vec<PeerId>, describe: &dyn Fn(bool) -> String) -> Option<Gap> {
    peers.sort();
    peers.dedup();
    let one = peers.len() == 1;
    (!peers.is_empty()).then(|| {
        let why = format!("{} {}", peer_list(facts, &peers), describe(one));
        Gap::of(peers, why)
    })
}

/// Names the peers, or counts them if they belong to many clusters. Each test has its own.
fn peer_list(facts: &Facts<'_>, peers: &[PeerId]) -> String {
    let clusters: FxHashSet<_> = peers.iter().map(|peer| facts.trace().peers().scope(*peer)).collect();
    match clusters.len() {
        ..3 => Words(facts.trace()).peers(peers),
        clusters => format!("{} peers in {clusters} clusters", peers.len()),
    }
}

/// The clause that says that one or several peers never record `what`.
pub(crate) fn never(facts: &Facts<'_>, one: bool, what: &str) -> String {
    if has_peers_from_logs(facts) {
        // A log may say it in words that no importer or rule knows.
        format!("{} no recognized line that shows {what}", if one { "has" } else { "have" })
    } else if has_holes(facts) {
        format!("{} not record {what} in the available part of the trace", if one { "does" } else { "do" })
    } else {
        format!("never {} {what}", verb(one))
    }
}

/// Adds `advice` to record the missing events with a macro, unless they may have been recorded and then lost.
pub(crate) fn advise_to_write(facts: &Facts<'_>, gap: Gap, advice: &'static str) -> Gap {
    if has_holes(facts) { gap } else { gap.about(GapKind::MissingMacro).advise(advice) }
}

fn has_peers_from_logs(facts: &Facts<'_>) -> bool {
    let trace = facts.trace();
    trace.base_scopes().iter().any(|scope| scope.peer.is_some() && trace.source(scope.source).is_imported())
}

fn has_holes(facts: &Facts<'_>) -> bool {
    facts.coverage().damaged || facts.coverage().lost
}

/// A gap for the peers that record events, but never a term, role or vote.
pub(crate) fn silent(facts: &Facts<'_>) -> Option<Gap> {
    silent_but_for(facts, &[])
}

/// Like [`silent`], but peers that record any of `kinds` are exempt.
///
/// If the trace has no terms and none of these events, the program does not use consensus: plain servers and clients
/// are peers too. The detector is then not applicable, and there is no gap.
pub(crate) fn silent_but_for(facts: &Facts<'_>, kinds: &[Kind]) -> Option<Gap> {
    if !facts.trace().has_terms()
        && !written(facts, kinds)
        && !written(facts, &[Kind::Role, Kind::TermChange, Kind::Vote])
    {
        return None;
    }
    let speaks = |peer: PeerId| kinds.iter().any(|kind| facts.coverage().peer(peer).writes(*kind));
    // In a rewritten program every Raft peer is instrumented, so a cluster without terms is another service.
    let is_rewritten = facts.trace().sources().iter().all(|source| source.is_rewritten());
    let with_terms = facts.trace().peers().ids().filter(|peer| is_rewritten && facts.coverage().peer(*peer).has_terms);
    let clusters: FxHashSet<_> = with_terms.map(|peer| facts.trace().peers().scope(peer)).collect();
    let may_be_raft = |peer: &PeerId| !is_rewritten || clusters.contains(&facts.trace().peers().scope(*peer));
    let peers = facts
        .trace()
        .peers()
        .ids()
        .filter(may_be_raft)
        .filter(|peer| is_silent(facts, *peer) && !speaks(*peer))
        .collect();
    let gap = of_peers(facts, peers, |one| never(facts, one, "`term`, `role` or `vote`"))?;
    let advice = match gap.peers.len() {
        1 => "if it is a Raft peer, add term! and role!",
        _ => "if they are Raft peers, add term! and role!",
    };
    Some(advise_to_write(facts, gap, advice))
}

/// Whether the peer writes events, and none that states a term, a role or a vote.
pub(crate) fn is_silent(facts: &Facts<'_>, peer: PeerId) -> bool {
    let covered = facts.coverage().peer(peer);
    covered.events > 0 && ![Kind::Role, Kind::TermChange, Kind::Vote].iter().any(|kind| covered.writes(*kind))
}

/// A gap for the events of these kinds that name no peer, and so cannot be checked.
pub(crate) fn peerless(facts: &Facts<'_>, kinds: &[Kind]) -> Option<Gap> {
    let trace = facts.trace();
    // Most traces have none, and need no walk over all events to say so.
    kinds.iter().find(|kind| facts.coverage().writes_without_peer(**kind))?;
    let count = trace.events_of(kinds).filter(|event| event.peer().is_none()).count();
    let names: Vec<_> = kinds.iter().map(|kind| format!("`{}`", kind.name())).collect();
    let name = if count == 1 { "names" } else { "name" };
    let why = format!("{} {name} no peer", events(count, &names.join(", ")));
    (count > 0).then(|| Gap::everywhere(why).about(GapKind::Unreadable("peer")))
}

/// `1 event of kind x`, `2 events of kind x`.
fn events(count: usize, kinds: &str) -> String {
    format!("{count} event{} ({kinds})", if count == 1 { "" } else { "s" })
}

/// Whether any of these kinds is in the trace.
pub(crate) fn written(facts: &Facts<'_>, kinds: &[Kind]) -> bool {
    kinds.iter().any(|kind| facts.coverage().writes(*kind))
}

/// A gap for the `term`, `role` and `vote` events that have no readable term. `counts` selects the events to consider.
pub(crate) fn termless(facts: &Facts<'_>, counts: impl Fn(Body<'_>) -> bool) -> Option<Gap> {
    let mut peers = Vec::new();
    if written(facts, &[Kind::Role, Kind::TermChange, Kind::Vote]) {
        let stated =
            facts.trace().events_of(&crate::facts::raft::changes::KINDS).filter(|event| event.term().is_none());
        peers.extend(stated.filter(|event| counts(event.body())).filter_map(|event| event.peer()));
    }
    let gap = of_peers(facts, peers, |one| format!("{} `term`, `role` or `vote` without a readable term", verb(one)))?;
    Some(gap.about(GapKind::Unreadable("term")))
}

/// The gaps for RPCs whose requests cannot be matched to replies, because their id is duplicated or missing.
pub(crate) fn unpaired_rpcs(facts: &Facts<'_>) -> Vec<Gap> {
    let kinds = [Kind::RpcSend, Kind::RpcRecv, Kind::RpcReply, Kind::RpcReturn];
    if !written(facts, &kinds) {
        return Vec::new();
    }
    let nameless = facts.rpcs().nameless();
    let mut gaps: Vec<_> = doubled(facts).into_iter().collect();
    gaps.extend(
        of_peers(facts, nameless.keys().copied().flatten().collect(), |one| {
            format!("{} `rpc.*` without an id, so requests cannot be matched to replies", verb(one))
        })
        .map(|gap| gap.advise("`peerscope log` matches them heuristically")),
    );
    if let Some(&without_peer) = nameless.get(&None) {
        gaps.push(Gap::everywhere(format!("{} without peer and id", events(without_peer, "`rpc.*`"))));
    }
    gaps
}

fn verb(one: bool) -> &'static str {
    if one { "records" } else { "record" }
}

/// The maximum number of duplicated ids that are named.
const MOST_DOUBLED: usize = 3;

fn doubled(facts: &Facts<'_>) -> Option<Gap> {
    let trace = facts.trace();
    let doubled: Vec<RpcId> = facts.rpcs().ambiguous().map(|rpc| rpc.id).collect();
    if doubled.is_empty() {
        return None;
    }
    // Only the sends of ambiguous RPCs are collected.
    let mut senders: FxHashMap<RpcId, Vec<EventId>> = FxHashMap::default();
    for event in trace.events_of(&[Kind::RpcSend]) {
        if let Body::RpcSend(body) = event.body()
            && let Some(rpc) = body.rpc.and_then(|id| trace.tables().rpcs.get((), id))
            && doubled.binary_search(&rpc).is_ok()
        {
            senders.entry(rpc).or_default().push(event.id());
        }
    }
    let mut all = Vec::new();
    let mut named = Vec::new();
    for rpc in &doubled {
        let sends = senders.get(rpc).map_or(&[][..], |sends| sends);
        let mut peers: Vec<_> = sends.iter().filter_map(|send| trace.event(*send).peer()).collect();
        peers.sort();
        peers.dedup();
        let by = if peers.is_empty() { String::new() } else { format!(" ({})", Words(trace).peers(&peers)) };
        if named.len() < MOST_DOUBLED {
            let times = if sends.len() == 2 { "twice".into() } else { format!("{} times", sends.len()) };
            named.push(format!("RPC {} is sent {times}{by}", trace.tables().rpcs.id(*rpc)));
        }
        all.extend(peers);
    }
    if doubled.len() > named.len() {
        named.push(format!("{} more duplicates", doubled.len() - named.len()));
    }
    all.sort();
    all.dedup();
    Some(Gap::of(all, named.join(", ")).advise("ids must be unique in the whole run"))
}

/// The gaps for lock and RPC events that name no task. Without one, the wait-for graph of a peer's threads is unknown.
pub(crate) fn taskless(facts: &Facts<'_>, kinds: &[Kind]) -> Vec<Gap> {
    let coverage = facts.coverage();
    let topics = [("lock.*", "lock."), ("rpc.*", "rpc.")];
    let mut gaps = Vec::new();
    for (name, prefix) in topics {
        let kinds: Vec<_> = kinds.iter().filter(|kind| kind.name().starts_with(prefix)).collect();
        let blind = |peer: &PeerId| kinds.iter().any(|kind| coverage.peer(*peer).writes_without_task(**kind));
        let peers: Vec<_> = facts.trace().peers().ids().filter(blind).collect();
        let has_taskless = kinds.iter().any(|kind| coverage.writes_without_task(**kind));
        if peers.is_empty() && has_taskless {
            gaps.push(Gap::everywhere(format!("`{name}` without a peer or task: the events cannot be attributed")));
        }
        gaps.extend(of_peers(facts, peers, |one| {
            format!("{} `{name}` without a task: waits cannot be attributed to threads", verb(one))
        }));
    }
    gaps
}

/// Why a detector that checks wait conditions is not applicable, if it is not.
pub(crate) fn no_conditions(facts: &Facts<'_>) -> Option<&'static str> {
    match [Kind::CondWait, Kind::VarRead].map(|kind| written(facts, &[kind])) {
        [false, _] => Some("no task waits for a condition variable"),
        [true, false] => Some("no variable of a wait condition is tracked"),
        [true, true] => None,
    }
}

/// Why a detector of wait groups is not applicable, if it is not.
pub(crate) fn no_wait_groups(facts: &Facts<'_>) -> Option<&'static str> {
    (!written(facts, crate::facts::sync::groups::KINDS)).then_some("no wait group is used")
}

/// Why a detector of invariants is not applicable, if it is not.
pub(crate) fn no_invariants(facts: &Facts<'_>) -> Option<&'static str> {
    (!written(facts, &[Kind::Invariant])).then_some("no `invariant!` is evaluated")
}

/// A gap for read-modify-writes where neither the trace's order nor version numbers rule out another write in between.
pub(crate) fn unknown_versions(facts: &Facts<'_>) -> Option<Gap> {
    let gap = || Gap::everywhere("the trace does not record which write each read observed");
    facts.has_uncounted_updates().then(|| gap().ask_to_record("record `version` in `var.read` and `var.write`"))
}
