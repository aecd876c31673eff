//! The counts of a failed Raft test in JSON. Unlike the text, it folds nothing.

use std::collections::BTreeMap;

use peerscope_detect::counts::{Counts, Found, Link, Peer, Rejection, Requests};
use serde::Serialize;

/// What the peers of a Raft group did in a period.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Counts"))]
pub(crate) struct CountsDto<'r> {
    cluster: Option<&'r str>,
    /// The first event of the period.
    since: u32,
    /// Its last event.
    until: u32,
    for_ns: u64,
    /// It is false if the trace has gaps, so that a count may be too low.
    complete: bool,
    peers: Vec<PeerDto<'r>>,
    links: Vec<LinkDto<'r>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "PeerCounts"))]
struct PeerDto<'r> {
    peer: &'r str,
    /// `running`, `partitioned`, `disconnected` or `stopped`.
    status: &'static str,
    role: Option<&'r str>,
    term: Option<u64>,
    last_index: Option<u64>,
    last_term: Option<u64>,
    snapshot_index: Option<u64>,
    commit_index: Option<u64>,
    applied_index: Option<u64>,
    elections: Option<ElectionsDto>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Elections"))]
struct ElectionsDto {
    started: usize,
    won: usize,
    prevotes: usize,
    /// Its requests for votes.
    votes: Option<RequestsDto>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Link"))]
struct LinkDto<'r> {
    from: &'r str,
    to: &'r str,
    #[serde(skip_serializing_if = "Option::is_none")]
    appends: Option<RequestsDto>,
    /// How many of the appends had entries.
    with_entries: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    snapshots: Option<RequestsDto>,
    #[serde(skip_serializing_if = "Option::is_none")]
    heartbeats: Option<RequestsDto>,
    next_index: Option<u64>,
    match_index: Option<u64>,
    last_rejection: Option<RejectionDto>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Rejection"))]
struct RejectionDto {
    /// The reply.
    event: u32,
    prev_index: u64,
    prev_term: Option<u64>,
    /// What the follower had at `prev_index`: `entry`, `nothing` or `snapshot`.
    found: Option<&'static str>,
    found_term: Option<u64>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Requests"))]
struct RequestsDto {
    sent: usize,
    /// By kind: `accepted`, `higher_term`, `newer_log`, `already_voted`, `no_reason` (a refused vote with none of those
    /// reasons), `rejected` (any other) and `answered` (no result is recorded).
    replies: BTreeMap<&'static str, usize>,
    unanswered: usize,
}

impl<'r> From<&'r Counts> for CountsDto<'r> {
    fn from(counts: &'r Counts) -> Self {
        CountsDto {
            cluster: counts.cluster.as_deref(),
            since: counts.since.0,
            until: counts.until.0,
            for_ns: counts.period_ns,
            complete: counts.is_complete,
            peers: counts.peers.iter().map(PeerDto::from).collect(),
            links: counts.links.iter().map(|link| LinkDto::new(link, &counts.peers)).collect(),
        }
    }
}

impl<'r> From<&'r Peer> for PeerDto<'r> {
    fn from(peer: &'r Peer) -> Self {
        PeerDto {
            peer: &peer.id,
            status: peer.status.name(),
            role: peer.role.as_deref(),
            term: peer.term,
            last_index: peer.log_end,
            last_term: peer.last_term,
            snapshot_index: peer.snapshot,
            commit_index: peer.commit,
            applied_index: peer.applied,
            elections: peer.elections.as_ref().map(|it| ElectionsDto {
                started: it.started,
                won: it.won,
                prevotes: it.prevotes,
                votes: it.votes.as_ref().map(RequestsDto::from),
            }),
        }
    }
}

impl<'r> LinkDto<'r> {
    fn new(link: &Link, peers: &'r [Peer]) -> Self {
        // The program may not record every type of request, so 0 could be wrong.
        let if_any = |requests: &Requests| (requests.sent > 0).then(|| requests.into());
        LinkDto {
            from: &peers[link.from].id,
            to: &peers[link.to].id,
            appends: if_any(&link.appends),
            with_entries: link.with_entries,
            snapshots: if_any(&link.snapshots),
            heartbeats: if_any(&link.heartbeats),
            next_index: link.next_index,
            match_index: link.match_index,
            last_rejection: link.last_rejection.map(RejectionDto::from),
        }
    }
}

impl From<Rejection> for RejectionDto {
    fn from(Rejection { event, prev_index, prev_term, found }: Rejection) -> Self {
        let (found, found_term) = match found {
            Some(Found::Term(term)) => (Some("entry"), Some(term)),
            Some(Found::NoEntry) => (Some("nothing"), None),
            Some(Found::Snapshot) => (Some("snapshot"), None),
            None => (None, None),
        };
        RejectionDto { event: event.0, prev_index, prev_term, found, found_term }
    }
}

impl From<&Requests> for RequestsDto {
    fn from(requests: &Requests) -> Self {
        let replies = requests.replies.iter().map(|(answer, count)| (answer.name(), *count)).collect();
        RequestsDto { sent: requests.sent, replies, unanswered: requests.unanswered() }
    }
}
