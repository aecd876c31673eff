//! Computes the coverage gaps that the Raft detectors share.
//!
//! A coverage gap tells the user what a detector could not check and why, for example because a peer never records its
//! log, or its events are not causally ordered.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Dense, Event, PeerId, SourceId};
use rustc_hash::FxHashSet;

use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Voted};
use crate::finding::Gap;
use crate::kinds::GapKind;

/// The gaps of a detector that depends on these event kinds. They cover missing parts of the trace, peers that record
/// no Raft state, programs that never record a kind which others do, and events that name no peer.
pub(crate) fn gaps(facts: &Facts<'_>, kinds: &[Kind]) -> Vec<Gap> {
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::silent_but_for(facts, &[kinds, &[Kind::LogAppend]].concat()));
    gaps.extend(kinds.iter().filter_map(|kind| unwritten(facts, *kind)));
    gaps.extend(gaps::peerless(facts, kinds));
    if kinds.iter().any(|kind| [Kind::Commit, Kind::Apply, Kind::Snapshot].contains(kind)) {
        let gap = gaps::of_peers(facts, facts.unread_advances().iter().copied().collect(), |one| {
            format!(
                "{} `commit`, `apply` or `snapshot` without a readable index",
                if one { "records" } else { "record" }
            )
        });
        gaps.extend(gap.map(|gap| gap.about(GapKind::Unreadable("index"))));
    }
    gaps
}

/// The same gaps, plus those of a detector that reads logs. A peer that never records its log may have anything in it.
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
        gap.ask_to_record(
            "record `snapshot` where a snapshot is installed, and mark state read after a restart as `restored`",
        )
    }));
    gaps
}

/// The gaps for the votes whose term or candidate is not recorded.
pub(crate) fn unreadable_votes(facts: &Facts<'_>) -> impl Iterator<Item = Gap> {
    let termless = gaps::termless(facts, |body| matches!(body, Body::Vote(_)));
    let votes = facts.trace().events_of(&[Kind::Vote]).filter(|vote| vote.term().is_some());
    let unnamed = votes.filter(|vote| Voted::of(*vote) == Voted::Unrecorded).filter_map(Event::peer);
    let unnamed = gaps::of_peers(facts, unnamed.collect(), |one| {
        format!("{} without recording the candidate", if one { "votes" } else { "vote" })
    });
    termless.into_iter().chain(unnamed)
}

/// The gap for a vote that would break a rule, if it is not merely left from an earlier term.
pub(crate) fn undecided_vote() -> Gap {
    Gap::everywhere("a vote kept its value in a new term, and no reply shows whether it was given again")
        .advise("record the replies to RequestVote, with `granted`")
}

/// Why a detector of votes is not applicable, if it is not. To clear or restore a vote is not to cast one.
pub(crate) fn no_votes(facts: &Facts<'_>) -> Option<&'static str> {
    facts.ballots().by_term().flatten().all(|ballot| ballot.restored).then_some("no peer votes")
}

/// Why a detector of leaders is not applicable, if it is not.
pub(crate) fn no_leaders(facts: &Facts<'_>) -> Option<&'static str> {
    facts.roles().claims().is_empty().then_some("no peer becomes leader")
}

/// The peers that a detector of logs could not check.
#[derive(Default)]
pub(crate) struct Unsure {
    /// Peers that appear to break a rule in trace order, but whose steps are not causally ordered.
    pub(crate) unordered: Vec<PeerId>,
    /// Peers whose logs are unknown at the relevant index.
    pub(crate) unknown: Vec<PeerId>,
}

impl Unsure {
    /// Converts these lists to gaps. A peer that never records its log already has a gap, and gets no second one for
    /// that.
    pub(crate) fn gaps(self, facts: &Facts<'_>) -> impl Iterator<Item = Gap> {
        let records_log = |peer: &PeerId| facts.coverage().peer(*peer).writes(Kind::LogAppend);
        let unknown = gaps::of_peers(facts, self.unknown.into_iter().filter(records_log).collect(), |one| {
            format!("{} entries that are only partly recorded", if one { "has" } else { "have" })
        });
        unordered(facts, self.unordered, LOGS).into_iter().chain(unknown)
    }
}

/// Describes what peers do in unordered tasks, in the singular and the plural.
pub(crate) type Activity = [&'static str; 2];
/// Updating the commit and apply indexes.
pub(crate) const INDEXES: Activity = ["updates its indexes", "update their indexes"];
/// Changing the log.
pub(crate) const LOGS: Activity = ["changes its log", "change their logs"];
/// Replying and persisting, where it is unknown which came first.
pub(crate) const DISK: Activity = ["replies and persists", "reply and persist"];

/// A gap for peers that appear to break a rule in trace order, but whose steps are not causally ordered.
pub(crate) fn unordered(facts: &Facts<'_>, peers: Vec<PeerId>, [one, many]: Activity) -> Option<Gap> {
    gaps::of_peers(facts, peers, |is_one| {
        format!("{} in tasks that are not causally ordered", if is_one { one } else { many })
    })
}

/// Whether the recorder finds the changes of state by itself, so that every process records the same kinds of them.
pub(crate) fn is_state_derived(facts: &Facts<'_>) -> bool {
    is_state_declared(facts) || facts.trace().sources().iter().all(|source| source.is_rewritten())
}

/// Whether every peer with a term has a declared state.
pub(crate) fn is_state_declared(facts: &Facts<'_>) -> bool {
    let trace = facts.trace();
    // A client's process has no terms, and declares no state.
    let mut with_terms = trace.base_scopes().iter().filter(|scope| scope.term.is_some()).peekable();
    with_terms.peek().is_some() && with_terms.all(|it| trace.source(it.source).has_declared_state())
}

/// A gap for the peers of a program that never records `kind`, although another program does. Within one program, a
/// peer may simply have had no occasion to record it, so it gets a gap only if its replies show that it had.
fn unwritten(facts: &Facts<'_>, kind: Kind) -> Option<Gap> {
    let (trace, coverage) = (facts.trace(), facts.coverage());
    if !coverage.writes(kind) {
        return None;
    }
    if trace.sources().len() < 2 || is_state_derived(facts) {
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

/// The peers that never record `kind` although their replies imply the action. A granted vote implies `vote` and
/// `persist`, and acknowledged entries imply `persist`.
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
