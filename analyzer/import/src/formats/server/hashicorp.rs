//! Imports elections and restarts from the log of HashiCorp Raft (Consul, Nomad, Vault), in text or JSON format.
//!
//! The log is incomplete: only role changes name their node, and followers log neither terms nor votes. A candidate
//! logs the term that it wants before its pre-vote, which may fail. A vote for itself is therefore recorded only for
//! the winner.

use std::collections::{BTreeMap, VecDeque};

use super::line::Line;
use super::peers::{Peers, Subject};
use crate::format::{Format, LineParser};
use crate::go::WithReports;
use crate::output::Output;
use crate::prefix;
use crate::text::{pattern, with_plain_spaces};

pub(crate) const FORMAT: Format = Format {
    name: "hashicorp-raft",
    description: "HashiCorp Raft log",
    recognizes,
    parser: || Box::new(WithReports::new(Hashicorp::default())),
};

fn recognizes(head: &str) -> bool {
    pattern!(
        r#"Node at [^ ]+ \[(?:Follower|Candidate|Leader)\]|"@message": ?"entering [a-z]+ state"|raft: [Ee]lection won"#
        r#"|(?:\] +|"@module": ?")(?:agent\.server|nomad\.raft|storage\.raft)[.:"]"#
    )
    .is_match(head)
}

/// Whether an address names one node. Every node may listen on the unspecified one.
fn is_unique(address: &str) -> bool {
    !["[::]:", "0.0.0.0:", ":"].iter().any(|any| address.starts_with(any))
}

/// Only a change of role names its node.
fn subject(line: &Line<'_>) -> Option<Subject> {
    role(line)?;
    let address = pattern!(r"Node at ([^ ]+) \[").captures(&line.text)?.extract::<1>().1[0];
    is_unique(address).then(|| (None, address.to_owned()))
}

/// The role that a line enters.
fn role(line: &Line<'_>) -> Option<String> {
    let found = pattern!(r"(?i-u)entering (follower|candidate|leader) state").captures(&line.text)?;
    Some(found[1].to_lowercase())
}

#[derive(Default)]
struct Hashicorp {
    peers: Peers,
    nodes: BTreeMap<String, Node>,
    /// For each `initial configuration` that awaits its `entering follower state`, whether it was empty.
    starts: VecDeque<bool>,
    /// The line and term of an `election won` that awaits its `entering leader state`.
    won: Option<(u64, u64)>,
}

#[derive(Default)]
struct Node {
    /// The term of its current election.
    candidacy: Option<u64>,
    /// The last term that it led.
    led: Option<u64>,
    /// Whether it has restarted since it last logged a term.
    restarted: bool,
}

impl Hashicorp {
    fn enter(&mut self, subject: Subject, role: &str, mut term: Option<u64>, line: &Line<'_>, out: &mut Output) {
        let id = &subject.1.clone();
        let is_known = self.nodes.contains_key(id);
        let is_alone = self.nodes.len() == usize::from(is_known);
        let node = self.nodes.entry(id.into()).or_default();
        let peer = self.peers.author(subject, line, out);
        if role == "follower"
            && let Some(is_empty) = self.starts.pop_front()
        {
            if is_empty && is_known {
                peer.start_over(out);
                node.led = None;
            }
            peer.start(None, out);
            node.restarted = true;
        }
        let won = self.won.take().filter(|(line, _)| is_alone || line + 1 == out.line());
        if role == "leader" {
            term = won.map(|(_, term)| term).or(node.candidacy);
        }
        node.candidacy = term.filter(|_| role == "candidate");
        if term.is_some() && std::mem::take(&mut node.restarted) && (term < peer.term() || term <= node.led) {
            peer.start_over(out);
            node.led = None;
        }
        if role == "leader" {
            node.led = term;
            match term {
                Some(term) => peer.vote(id, term, out),
                None => out.skip("the term of this leader is not logged"),
            }
        }
        peer.role(role, term, out);
    }
}

impl LineParser for Hashicorp {
    fn line(&mut self, line: prefix::Line<'_>, out: &mut Output) {
        let plain = with_plain_spaces(line.raw);
        let line = self.peers.begin(&plain, subject, out);
        let capture = |regex: &regex::Regex| regex.captures(&line.text).map(|found| found.extract::<1>().1[0]);
        let term = || capture(pattern!(r" (?:term=|in term )([0-9]+)"))?.parse().ok();
        if let Some(role) = role(&line) {
            match subject(&line) {
                Some(subject) => return self.enter(subject, &role, term(), &line, out),
                None => out.skip("role change without a unique node address; log as text and set an advertise address"),
            }
        } else if pattern!("[Ee]lection won").is_match(&line.text) {
            self.won = term().map(|term| (out.line(), term));
        } else if let Some(index) = capture(pattern!(r"[Ii]nitial configuration.*[ (]index=([0-9]+)")) {
            self.starts.push_back(index == "0");
        }
        for member in pattern!(r"Suffrage:[A-Za-z]+ ID:([^ ]+) ").captures_iter(&line.text) {
            out.cluster_id(&member[1]);
        }
        self.peers.log(&line, out);
    }

    fn finish(&mut self, out: &mut Output) {
        self.peers.finish(out);
        out.gap("HashiCorp Raft's followers do not log their votes, so double votes cannot be detected");
    }
}
