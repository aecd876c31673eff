//! Where whoever judges a consensus protocol is blind.

use peerscope_format::vocabulary::{Body, Kind};
use rustc_hash::FxHashSet;

use crate::detect::finding::Gap;
use crate::detect::gaps::{self, missing_parts};
use crate::facts::Facts;
use crate::model::{Dense, Event, PeerId, SourceId};

/// The gaps of who judges by events of these kinds: what is missing of the trace, peers that say nothing of themselves,
/// programs that never write such events while others do, and events of nobody.
pub(crate) fn gaps(facts: &Facts<'_>, kinds: &[Kind]) -> Vec<Gap> {
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::silent_but_for(facts, &[kinds, &[Kind::LogAppend]].concat()));
    gaps.extend(kinds.iter().filter_map(|kind| unwritten(facts, *kind)));
    gaps.extend(gaps::peerless(facts, kinds));
    if kinds.iter().any(|kind| [Kind::Commit, Kind::Apply, Kind::Snapshot].contains(kind)) {
        gaps.extend(gaps::of_peers(facts, facts.unread_advances().iter().copied().collect(), |one| {
            format!(
                "{} `commit`, `apply` or `snapshot` without a readable index",
                if one { "records" } else { "record" }
            )
        }));
    }
    gaps
}

/// The same of who judges by logs. A peer that never says what is in its log may have anything there.
pub(crate) fn log_gaps(facts: &Facts<'_>, kinds: &[Kind]) -> Vec<Gap> {
    let mut gaps = gaps(facts, kinds);
    if gaps::written(facts, &[Kind::LogAppend]) {
        let has_none = |peer: &PeerId| {
            let covered = facts.coverage().peer(*peer);
            covered.events > 0 && !covered.writes(Kind::LogAppend) && !gaps::is_silent(facts, *peer)
        };
        let peers = facts.trace().peers().ids().filter(has_none).collect();
        let gap = gaps::of_peers(facts, peers, |one| gaps::never(facts, one, "`log.append`"));
        gaps.extend(gap.map(|gap| gaps::advise_to_write(facts, gap, "add log_append! where entries are appended")));
    }
    let jumped = facts.logs().silent().iter().copied().collect();
    let gap = gaps::of_peers(facts, jumped, |one| {
        format!("{} after a gap in the log; the earlier entries are unknown", if one { "appends" } else { "append" })
    });
    gaps.extend(gap.map(|gap| {
        gap.advise("record `snapshot` where a snapshot is installed, and mark state read after a restart as `restored`")
    }));
    gaps
}

/// Peers that a judge of logs came to, and could not judge.
#[derive(Default)]
pub(crate) struct Unsure {
    /// They would have broken a rule if the order of their steps were that of the trace, which nothing proves.
    pub(crate) unordered: Vec<PeerId>,
    /// What stands in their logs is not known where it matters.
    pub(crate) unknown: Vec<PeerId>,
}

impl Unsure {
    /// The gaps that follow. Who never says what is in its log has one already.
    pub(crate) fn gaps(self, facts: &Facts<'_>) -> impl Iterator<Item = Gap> {
        let records_log = |peer: &PeerId| facts.coverage().peer(*peer).writes(Kind::LogAppend);
        let unknown = gaps::of_peers(facts, self.unknown.into_iter().filter(records_log).collect(), |one| {
            format!("{} entries that are only partly recorded", if one { "has" } else { "have" })
        });
        unordered(facts, self.unordered, LOGS).into_iter().chain(unknown)
    }
}

/// What peers do in tasks without an order: said of one, and of several.
pub(crate) type Activity = [&'static str; 2];
/// They commit and apply.
pub(crate) const INDEXES: Activity = ["updates its indexes", "update their indexes"];
/// They change their logs.
pub(crate) const LOGS: Activity = ["changes its log", "change their logs"];
/// It is not known whether the disk or the answer was first.
pub(crate) const DISK: Activity = ["replies and persists", "reply and persist"];

/// Peers that would have broken a rule if the order of their steps were that of the trace, which nothing proves.
pub(crate) fn unordered(facts: &Facts<'_>, peers: Vec<PeerId>, [one, many]: Activity) -> Option<Gap> {
    gaps::of_peers(facts, peers, |is_one| {
        format!("{} in tasks that are not causally ordered", if is_one { one } else { many })
    })
}

/// Peers that take part, in programs that never write `kind`, although another does. That a peer of a program that does
/// has none need not mean anything: it may have had no reason. But some are seen to have had one.
fn unwritten(facts: &Facts<'_>, kind: Kind) -> Option<Gap> {
    let (trace, coverage) = (facts.trace(), facts.coverage());
    if !coverage.writes(kind) {
        return None;
    }
    if trace.sources().len() < 2 || trace.sources().iter().all(|source| source.is_go()) {
        let peers = had_reason(facts, kind);
        return gaps::of_peers(facts, peers, |one| gaps::never(facts, one, &format!("`{}`", kind.name())));
    }
    let writes = trace.seen().filter(|(_, seen)| seen.kinds >> kind as u32 & 1 == 1);
    let recording = living_in(facts, &writes.map(|(scope, _)| scope.source).collect());
    let is_blind =
        |peer: &PeerId| coverage.peer(*peer).events > 0 && !recording[peer.index()] && !gaps::is_silent(facts, *peer);
    let peers = trace.peers().ids().filter(is_blind).collect();
    gaps::of_peers(facts, peers, |one| gaps::never(facts, one, &format!("`{}`", kind.name())))
}

/// Peers that never write `kind`, and answer as only those do who did what it tells of: who grants a vote has given it, and must have
/// persisted it, as whoever confirms entries.
fn had_reason(facts: &Facts<'_>, kind: Kind) -> Vec<PeerId> {
    let (trace, coverage) = (facts.trace(), facts.coverage());
    let mut silent: Vec<_> = trace.peers().ids().filter(|peer| !coverage.peer(*peer).writes(kind)).collect();
    if silent.is_empty() || !matches!(kind, Kind::Vote | Kind::Persist) {
        return Vec::new();
    }
    let promises = |event: &Event<'_>| {
        let (granted, success) = match event.body() {
            Body::RpcReply(body) => (body.granted, body.success),
            Body::MsgSend(body) => (body.granted, body.success),
            _ => (None, None),
        };
        granted == Some(true) || kind == Kind::Persist && success == Some(true)
    };
    let answers = trace.events_of(&[Kind::RpcReply, Kind::MsgSend]).filter(promises);
    let promising: FxHashSet<_> = answers.filter_map(|event| event.peer()).collect();
    silent.retain(|peer| promising.contains(peer));
    silent
}

/// By peer: whether it runs in a program that wrote one of these files.
pub(crate) fn living_in(facts: &Facts<'_>, files: &FxHashSet<SourceId>) -> Vec<bool> {
    let trace = facts.trace();
    let mut lives = vec![false; trace.peers().len()];
    for scope in trace.base_scopes().iter().filter(|scope| files.contains(&scope.source)) {
        scope.peer.into_iter().for_each(|peer| lives[peer.index()] = true);
    }
    lives
}
