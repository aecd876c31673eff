//! The state that the importers of Raft server logs share: each peer's current term and incarnation (number of
//! restarts). Events are written through it, so that they carry these values.
//!
//! The events name no task, so the order of log lines implies happens-before only within one peer.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::line::Line;
use crate::output::Output;

/// The peers of one file, by cluster and id.
#[derive(Default)]
pub(super) struct Peers {
    peers: BTreeMap<(String, String), Peer>,
    /// Never decreases, so that a clock step cannot reorder events.
    time: Option<u64>,
}

#[derive(Default)]
pub(super) struct Peer {
    cluster: String,
    id: String,
    incarnation: u64,
    /// How often the peer has started over. Terms of different generations are unrelated.
    generation: u64,
    term: Option<u64>,
    roles: u64,
    /// The latest of its own timestamps.
    time: Option<u64>,
    /// Whether the current line is dated before an earlier line of this peer.
    is_backdated: bool,
    /// The term and line of a `became follower` in a lower term. It is a restart if `newRaft` follows.
    pending: Option<(u64, u64)>,
}

impl Peers {
    /// The peer that wrote the current line. `cluster` is empty if the log names none.
    pub(super) fn get(&mut self, cluster: &str, id: &str, time: Option<u64>, out: &mut Output) -> &mut Peer {
        self.advance(time, out);
        let new = || Peer { cluster: cluster.into(), id: id.into(), ..Peer::default() };
        let peer = self.peers.entry((cluster.into(), id.into())).or_insert_with(new);
        peer.is_backdated = time.is_some() && time < peer.time;
        peer.time = peer.time.max(time);
        peer
    }

    fn advance(&mut self, time: Option<u64>, out: &mut Output) {
        self.time = self.time.max(time);
        if let Some(time) = self.time {
            out.set_time(time);
        }
    }

    /// Keeps a line that names no peer. In a file that is named after a node, it belongs to the only peer so far.
    pub(super) fn log(&mut self, line: &Line<'_>, out: &mut Output) {
        self.advance(line.time, out);
        if line.text.is_empty() {
            return;
        }
        let has_one_author = out.origin.is_node() && self.peers.len() == 1;
        match self.peers.values_mut().next() {
            Some(peer) if has_one_author => peer.log(line, out),
            _ => out.event(json!({"kind": "log", "msg": line.text})),
        }
    }

    pub(super) fn finish(&mut self, out: &mut Output) {
        self.peers.values_mut().for_each(|peer| peer.flush(out));
        if self.peers.values().all(|peer| peer.roles == 0) {
            out.gap("the log contains no Raft role change; include an election, logged at level info");
        }
    }
}

impl Peer {
    pub(super) fn term(&self) -> Option<u64> {
        self.term
    }

    /// Writes an event of this peer.
    pub(super) fn event(&mut self, term: Option<u64>, mut event: Value, out: &mut Output) {
        if let Some(term) = term {
            self.flush(out);
            if self.is_backdated && Some(term) < self.term {
                out.skip("time and term both go backwards; concatenate rotated logs oldest first");
                self.incarnation += 1;
                self.event(None, json!({"kind": "peer.start", "how": "attached"}), out);
            }
            self.term = Some(term);
            event["term"] = term.into();
        }
        event["peer"] = self.id.as_str().into();
        if self.incarnation > 0 {
            event["inc"] = self.incarnation.into();
        }
        if self.generation > 0 {
            event["cluster"] = format!("{}#{}", self.cluster, self.generation + 1).into();
        } else if !self.cluster.is_empty() {
            event["cluster"] = self.cluster.as_str().into();
        }
        out.event(event);
    }

    pub(super) fn log(&mut self, line: &Line<'_>, out: &mut Output) {
        self.event(None, json!({"kind": "log", "msg": line.text}), out);
    }

    pub(super) fn role(&mut self, role: &str, term: Option<u64>, out: &mut Output) {
        self.roles += 1;
        self.event(term, json!({"kind": "role", "role": role}), out);
    }

    pub(super) fn vote(&mut self, candidate: &str, term: u64, out: &mut Output) {
        self.event(Some(term), json!({"kind": "vote", "for": candidate}), out);
    }

    /// Handles `became ROLE at term TERM`, which etcd/raft and raft-rs both log.
    pub(super) fn became(&mut self, role: &str, term: u64, out: &mut Output) {
        self.flush(out);
        if role == "follower" && Some(term) < self.term && !self.is_backdated {
            if term > 0 {
                self.pending = Some((term, out.line()));
                return;
            }
            self.start_over(out);
        }
        self.role(&role.replace('-', ""), Some(term), out);
        if role == "candidate" {
            self.vote(&self.id.clone(), term, out);
        }
    }

    /// Handles `newRaft`, which follows the first `became follower` of each incarnation.
    pub(super) fn new_raft(&mut self, term: u64, out: &mut Output) {
        if self.pending.take().is_some() || self.roles > 1 {
            self.start(Some(term), out);
            self.role("follower", Some(term), out);
        }
    }

    /// Starts an incarnation, in the term that it read from disk.
    pub(super) fn start(&mut self, term: Option<u64>, out: &mut Output) {
        if term.is_some() && term < self.term {
            self.start_over(out);
        }
        self.incarnation += u64::from(self.roles > 0);
        let how = match term {
            Some(0) => "fresh",
            _ if self.roles > 0 => "restarted",
            _ => "attached",
        };
        self.event(term, json!({"kind": "peer.start", "how": how}), out);
    }

    /// Moves the peer to a new cluster, because its data was deleted or restored from a backup.
    pub(super) fn start_over(&mut self, out: &mut Output) {
        out.skip("a peer restarts without its earlier state; its later events are checked as a separate cluster");
        self.generation += 1;
        (self.incarnation, self.roles, self.term) = (0, 0, None);
    }

    fn flush(&mut self, out: &mut Output) {
        if let Some((term, line)) = self.pending.take() {
            self.event(Some(term), json!({"kind": "role", "role": "follower", "line": line}), out);
        }
    }
}
