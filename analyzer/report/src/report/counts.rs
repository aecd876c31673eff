//! Describes the counts of a failed Raft test in a few lines, which the text, Markdown and HTML reports share.
//!
//! Peers in the same state share a line. If that is not enough, the least remarkable candidates and links are summed.

pub(super) mod json;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::io;

use peerscope_detect::counts::{Answer, Counts, Elections, Found, Link, Peer, Rejection, Requests, Status};
use peerscope_trace::text::{count, duration, enumerate};

use super::FindingNote;
use super::escape::clip;
use super::style::{Ink, Pen, wrap};

/// The most lines, including the heading.
const MAX_LINES: usize = 12;
/// The width at which a row is wrapped. With its indentation, it is as wide as the steps of a finding.
const WIDTH: usize = 112;
/// The most characters of a name or a role, which come from the trace.
const MAX_NAME: usize = 24;
/// The most peers that a row names.
const MAX_NAMED: usize = 7;

impl FindingNote {
    /// What the Raft cluster did before this failure, if nothing explains it.
    pub fn counts(&self) -> Option<&Counts> {
        self.failure.as_ref()?.counts.as_deref()
    }
}

/// Writes the counts of `note`, if it has any.
pub(super) fn write(pen: &mut Pen<'_>, note: &FindingNote, indent: usize) -> io::Result<()> {
    let Some(counts) = note.counts() else { return Ok(()) };
    pen.line(Ink::Faint, format_args!("{:indent$}{}:", "", heading(counts)))?;
    for row in rows(counts) {
        for (number, line) in wrap(&row, WIDTH).iter().enumerate() {
            let indent = indent + if number == 0 { 2 } else { 4 };
            pen.line(Ink::Plain, format_args!("{:indent$}{line}", ""))?;
        }
    }
    Ok(())
}

pub(crate) fn heading(counts: &Counts) -> String {
    let cluster = counts.cluster.as_ref().map(|name| format!(" of cluster `{}`", clip(name, MAX_NAME)));
    let caveat = if counts.is_complete { "" } else { " (they may be too low: the trace has gaps)" };
    let period = duration::format(counts.period_ns);
    format!(
        "counts{} for the {period} since the last recorded start, stop or fault{caveat}",
        cluster.unwrap_or_default()
    )
}

/// The rows below the heading. Once they are wrapped, they fit into [`MAX_LINES`] with it.
pub(crate) fn rows(counts: &Counts) -> Vec<String> {
    let states = states(counts);
    let (mut most_states, mut most_others) = (states.len(), MAX_LINES);
    loop {
        let mut rows = fold_states(&states, most_states);
        rows.extend(votes(counts, most_others));
        rows.extend(links(counts, most_others));
        if rows.iter().map(|row| wrap(row, WIDTH).len()).sum::<usize>() < MAX_LINES {
            return rows;
        }
        // A sum of requests still says something, unlike a number of states.
        if most_others > 1 {
            most_others -= 1;
        } else if most_states > 1 {
            most_states = most_states.min(MAX_LINES) - 1;
        } else {
            return rows;
        }
    }
}

/// Splits `all` into what gets a row of its own and what shares the last one, so that there are at most `most` rows.
fn split<T>(all: &[T], most: usize) -> (&[T], &[T]) {
    all.split_at(if all.len() > most { most - 1 } else { all.len() })
}

/// `peer 0`, or `peers 0 and 2`.
fn named(peers: &[&Peer]) -> String {
    let mut peers = peers.to_vec();
    peers.sort_by_key(|peer| (peer.name.len(), &peer.name));
    let mut names = Vec::from_iter(peers.iter().take(MAX_NAMED).map(|peer| clip(&peer.name, MAX_NAME).into_owned()));
    if peers.len() > MAX_NAMED {
        names.push(format!("{} more", peers.len() - MAX_NAMED));
    }
    format!("{} {}", if peers.len() == 1 { "peer" } else { "peers" }, enumerate(&names))
}

/// Each distinct state, with its peers.
fn states(counts: &Counts) -> Vec<(Vec<&Peer>, String)> {
    // It is no news that a follower has started no election while it has a leader.
    let has_leader = counts.peers.iter().any(|peer| peer.status.is_reachable() && is_leader(peer));
    let mut states: Vec<(Vec<&Peer>, String)> = Vec::new();
    for peer in &counts.peers {
        let mut parts = state(peer);
        if peer.status.is_reachable() {
            parts.extend(peer.elections.as_ref().and_then(|it| elections(it, has_leader)));
        }
        let text = parts.join(", ");
        match states.iter_mut().find(|(_, known)| *known == text) {
            Some((peers, _)) => peers.push(peer),
            None => states.push((vec![peer], text)),
        }
    }
    // The states at the end are the first to be folded.
    states.sort_by_key(|(peers, _)| (!peers[0].status.is_reachable(), !is_leader(peers[0])));
    states
}

fn is_leader(peer: &Peer) -> bool {
    peer.role.as_deref() == Some("leader")
}

fn fold_states(states: &[(Vec<&Peer>, String)], most: usize) -> Vec<String> {
    let (own, folded) = split(states, most);
    let mut rows = Vec::from_iter(own.iter().map(|(peers, state)| format!("{}: {state}", named(peers))));
    if !folded.is_empty() {
        let peers = Vec::from_iter(folded.iter().flat_map(|(peers, _)| peers).copied());
        rows.push(format!("{}: see `check --format json`", named(&peers)));
    }
    rows
}

fn state(peer: &Peer) -> Vec<String> {
    let mut parts = Vec::new();
    if peer.status != Status::Running {
        parts.push(peer.status.name().to_owned());
    }
    let last_term = peer.last_term.map(|term| format!(" (term {term})")).unwrap_or_default();
    let values = [
        ("role", peer.role.as_ref().map(|role| clip(role, MAX_NAME).into_owned())),
        ("term", peer.term.map(|term| format!("term {term}"))),
        ("log", peer.log_end.map(|index| format!("log end {index}{last_term}"))),
        ("commit", peer.commit.map(|index| format!("commit {index}"))),
        ("apply", peer.applied.map(|index| format!("applied {index}"))),
    ];
    let missing = Vec::from_iter(values.iter().filter(|(_, value)| value.is_none()).map(|(name, _)| *name));
    parts.extend(values.into_iter().filter_map(|(_, value)| value));
    parts.extend(peer.snapshot.map(|index| format!("snapshot {index}")));
    match missing.split_last() {
        Some((only, [])) => parts.push(format!("no {only} recorded")),
        Some((last, others)) => parts.push(format!("no {} or {last} recorded", others.join(", "))),
        None => {}
    }
    parts
}

fn elections(elections: &Elections, has_leader: bool) -> Option<String> {
    let Elections { started, won, prevotes, .. } = *elections;
    let mut parts = Vec::new();
    if started > 0 {
        parts.push(format!("ran in {}, won {won}", count(started, "election")));
    } else if won > 0 {
        parts.push(format!("won {}", count(won, "election")));
    } else if !has_leader {
        parts.push("started no election".to_owned());
    }
    if prevotes > 0 {
        parts.push(format!("sent {}", count(prevotes, "pre-vote request")));
    }
    (!parts.is_empty()).then(|| parts.join(", "))
}

/// The rows of the candidates, those with the most requests first.
fn votes(counts: &Counts, most: usize) -> Vec<String> {
    let reachable = || counts.peers.iter().filter(|peer| peer.status.is_reachable());
    let mut candidates =
        Vec::from_iter(reachable().filter_map(|it| Some((it, it.elections.as_ref()?.votes.as_ref()?))));
    if candidates.is_empty() && reachable().next().is_some() && !reachable().any(is_leader) {
        return vec!["no vote request recorded".to_owned()];
    }
    candidates.retain(|(_, votes)| votes.sent > 0);
    candidates.sort_by_key(|(_, votes)| Reverse(votes.sent));
    let row = |candidates: &[(&Peer, &Requests)]| {
        let mut sum = Requests::default();
        candidates.iter().for_each(|(_, votes)| sum.add(votes));
        let who = named(&Vec::from_iter(candidates.iter().map(|(peer, _)| *peer)));
        format!("votes for {who}: {} requested; {}", sum.sent, replies(&sum, describe_vote))
    };
    let (own, folded) = split(&candidates, most);
    own.chunks(1).chain([folded]).filter(|it| !it.is_empty()).map(row).collect()
}

/// The reason for which a vote was refused, if it was.
pub(crate) fn refusal(answer: Answer) -> Option<&'static str> {
    match answer {
        Answer::HigherTerm => Some("voter's term is higher"),
        Answer::NewerLog => Some("voter's log is newer"),
        Answer::AlreadyVoted => Some("already voted"),
        Answer::NoReason => Some("no reason in term, vote or log"),
        Answer::Rejected => Some("reason not recorded"),
        Answer::Accepted | Answer::Answered => None,
    }
}

fn describe_vote(answer: Answer) -> String {
    match refusal(answer) {
        Some(reason) => format!("refused ({reason})"),
        None if answer == Answer::Accepted => "granted".into(),
        None => "answered (result not recorded)".into(),
    }
}

fn describe_reply(answer: Answer) -> String {
    let words = match answer {
        Answer::Accepted => "accepted",
        Answer::HigherTerm => "rejected for an old term",
        Answer::NewerLog | Answer::AlreadyVoted | Answer::NoReason | Answer::Rejected => "rejected",
        Answer::Answered => "answered",
    };
    words.into()
}

/// `3 accepted, 1 with no reply recorded`.
fn replies(requests: &Requests, describe: fn(Answer) -> String) -> String {
    let mut parts = Vec::from_iter(requests.replies.iter().map(|(it, count)| format!("{count} {}", describe(*it))));
    if requests.unanswered() > 0 {
        parts.push(format!("{} with no reply recorded", requests.unanswered()));
    }
    parts.join(", ")
}

/// The rows of the links. Those of a current leader come first, and among them those to the peers that lag most.
fn links(counts: &Counts, most: usize) -> Vec<String> {
    let peers = &counts.peers;
    let reachable = Vec::from_iter(peers.iter().filter(|peer| peer.status.is_reachable()));
    if counts.links.is_empty() && reachable.len() > 1 && reachable.into_iter().any(is_leader) {
        return vec!["no AppendEntries recorded".to_owned()];
    }
    let mut links = Vec::from_iter(&counts.links);
    links.sort_by_key(|link| {
        let (from, to) = (&peers[link.from], &peers[link.to]);
        let rejected = link.appends.replies.get(&Answer::Rejected);
        (!is_leader(from), to.applied, to.log_end, Reverse(rejected))
    });
    let (own, folded) = split(&links, most);
    let mut rows = Vec::from_iter(own.iter().map(|link| link_row(peers, link)));
    if !folded.is_empty() {
        let mut sum = Link::default();
        for link in folded {
            sum.appends.add(&link.appends);
            sum.snapshots.add(&link.snapshots);
            sum.heartbeats.add(&link.heartbeats);
        }
        rows.push(format!("{} {}links: {}", folded.len(), if own.is_empty() { "" } else { "other " }, requests(&sum)));
    }
    rows
}

fn link_row(peers: &[Peer], link: &Link) -> String {
    let [from, to] = [link.from, link.to].map(|peer| clip(&peers[peer].name, MAX_NAME));
    let mut row = format!("peer {from} to {to}: {}", requests(link));
    row.extend(link.next_index.map(|index| format!(", nextIndex {index}")));
    row.extend(link.match_index.map(|index| format!(", matchIndex {index}")));
    if let Some(Rejection { prev_index, prev_term, found, .. }) = link.last_rejection {
        row += &format!("; last rejected: prevLogIndex {prev_index}");
        row.extend(prev_term.map(|term| format!(" of term {term}")));
        row.extend(found.map(|found| match found {
            Found::Term(term) => format!(", where peer {to} had term {term}"),
            Found::NoEntry => format!(", where peer {to} had no entry"),
            Found::Snapshot => format!(", which is in the snapshot of peer {to}"),
        }));
    }
    row
}

/// `9 AppendEntries (2 with entries; 9 accepted), 1 snapshot (1 answered)`.
fn requests(link: &Link) -> String {
    let mut parts = Vec::new();
    if link.appends.sent > 0 {
        let with_entries = link.with_entries.map(|count| format!("{count} with entries; ")).unwrap_or_default();
        let replies = replies(&link.appends, describe_reply);
        parts.push(format!("{} AppendEntries ({with_entries}{replies})", link.appends.sent));
    }
    for (requests, name) in [(&link.snapshots, "snapshot"), (&link.heartbeats, "heartbeat")] {
        if requests.sent > 0 {
            parts.push(format!("{} ({})", count(requests.sent, name), replies(requests, describe_reply)));
        }
    }
    // A link without any request is only listed if AppendEntries are recorded.
    if parts.is_empty() { "0 AppendEntries".to_owned() } else { parts.join(", ") }
}
