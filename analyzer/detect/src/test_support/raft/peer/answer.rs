//! The RequestVote, AppendEntries and InstallSnapshot handlers of the simulated Raft peer that tests use. They follow
//! the Raft paper, except where a test injects a bug.

use super::{Cause, Peer, Role, content};
use crate::test_support::raft::Fault;
use crate::test_support::raft::log::{Entry, Log, Snapshot};
use crate::test_support::raft::scene::{Ask, Call, Happening, Reply, Scene};

impl Peer {
    /// Handles a request and answers it.
    pub(in super::super) fn asked(&mut self, scene: &mut Scene, call: Call) {
        self.emit(scene, format_args!(r#""rpc.recv","from":{},{}"#, call.from, content(&call)));
        // Some implementations reset the election timer whenever they see a later term, which is legal.
        let is_news = call.term > self.state.term;
        let was_follower = self.role == Role::Follower;
        let is_older = call.term < self.state.term && scene.has(Fault::TermRegression);
        if is_news || is_older {
            self.move_to(scene, call.term);
        }
        let setting = self.setting;
        let (is_yes, index) = match &call.ask {
            Ask::Vote { end } => (self.vote(scene, &call, *end), 0),
            _ if call.term < self.state.term || self.role == Role::Leader => (false, 0),
            ask => {
                if self.role == Role::Candidate {
                    self.step_down(scene);
                }
                if scene.style.remembers_leader && self.state.vote.replace(call.from) != Some(call.from) {
                    self.emit(scene, format_args!(r#""vote","for":{}"#, call.from));
                }
                self.reset_timer(scene, "heard from the leader", Cause::Reason);
                match ask {
                    Ask::Append { previous, entries, commit } => self.append(scene, *previous, entries, *commit),
                    Ask::Install(snapshot) => (true, self.install(scene, snapshot)),
                    Ask::Vote { .. } => (false, 0),
                }
            }
        };
        if scene.has(Fault::TimerResetWithoutCause) && self.role != Role::Leader && self.setting == setting {
            let cause = match (is_news, was_follower) {
                (true, true) => Cause::News,
                (true, false) => Cause::Reason,
                (false, _) => Cause::Nothing,
            };
            self.reset_timer(scene, "asked", cause);
        }
        let is_hasty = scene.has(Fault::AnswerBeforePersist);
        if !is_hasty {
            self.save(scene);
        }
        scene.truth.promises(!is_yes || self.disk == self.state);
        let reply = Reply { term: self.state.term, is_yes, index };
        self.emit(scene, format_args!(r#""rpc.reply","to":{},{}"#, call.from, reply_fields(&call, &reply)));
        scene.send(self.id, call.from, Happening::Answered(call, reply));
        self.save(scene);
    }

    fn vote(&mut self, scene: &mut Scene, call: &Call, end: (u64, u64)) -> bool {
        let is_free = self.state.vote.is_none_or(|vote| vote == call.from) || scene.has(Fault::DoubleVote);
        let is_behind = end < self.state.log.end();
        let is_good = !is_behind || scene.has(Fault::VoteForStaleLog);
        let is_granted = call.term == self.state.term && self.role != Role::Leader && is_free && is_good;
        if is_granted {
            let is_repeated = self.state.vote.replace(call.from) == Some(call.from);
            self.emit(scene, format_args!(r#""vote","for":{}"#, call.from));
            if !is_repeated {
                scene.truth.votes(self.id, self.state.term, call.from, is_behind);
            }
            self.reset_timer(scene, "voted", Cause::Reason);
        }
        is_granted
    }

    /// Appends the entries that follow `previous`. Returns `true` and the last matching index, or `false` and the index
    /// at which the leader should retry.
    fn append(&mut self, scene: &mut Scene, previous: (u64, u64), new: &[Entry], commit: u64) -> (bool, u64) {
        let (term, index) = previous;
        let log = &self.state.log;
        let (last, snapshot) = (log.last(), log.snapshot.index);
        let fits = index <= snapshot || log.term(index) == Some(term);
        let is_taken = fits || scene.has(Fault::LogDivergence) && index <= last;
        if !is_taken {
            // Back up a whole term at once (Raft paper, end of section 5.3).
            let is_same = |at: &u64| *at > snapshot + 1 && log.term(*at - 1) == log.term(index);
            let first = (1..=index).rev().find(|at| !is_same(at)).unwrap_or(1);
            return (false, if index > last { last + 1 } else { first });
        }
        scene.truth.accepts(fits);
        let same = |(at, entry): &(u64, &Entry)| *at <= snapshot || log.term(*at) == Some(entry.term);
        let known = (index + 1..).zip(new).take_while(same).count();
        let end = index + new.len() as u64;
        if known < new.len() {
            self.write(scene, index + 1 + known as u64, &new[known..]);
        } else if scene.has(Fault::CommittedEntryLost) && end < last && end >= snapshot {
            self.write(scene, end + 1, &[]);
        }
        let last = self.state.log.last();
        let target = commit.min(if scene.has(Fault::ApplyDivergence) { last } else { end });
        scene.truth.compares(self.id, self.state.term, end, (self.commit, target), &self.state.log);
        if target > self.commit || scene.has(Fault::CommitRegression) && target < self.commit {
            self.commit(scene, target);
        }
        (true, end)
    }

    /// Replaces the log with a snapshot, unless the log already covers it. Returns the last index that matches the
    /// leader's log.
    fn install(&mut self, scene: &mut Scene, snapshot: &Snapshot) -> u64 {
        let Snapshot { index, term, .. } = *snapshot;
        scene.truth.compares(self.id, self.state.term, index, (self.commit, self.commit), &self.state.log);
        if !scene.has(Fault::SnapshotRegression) {
            if index <= self.commit {
                return index;
            }
            if self.state.log.term(index) == Some(term) {
                self.commit(scene, index);
                return index;
            }
        }
        scene.truth.installs(index, self.commit.max(self.applied));
        let before = self.state.log.config().clone();
        if scene.style.discards_log {
            self.emit(scene, format_args!(r#""log.truncate","from":{}"#, self.state.log.snapshot.index + 1));
        }
        self.state.log = Log { snapshot: snapshot.clone(), entries: Vec::new() };
        (self.commit, self.applied, self.store) = (index, index, snapshot.store.clone());
        self.emit(scene, format_args!(r#""snapshot","last_index":{index},"last_term":{term},"how":"installed""#));
        if *self.state.log.config() != before {
            self.emit_config(scene, "");
        }
        scene.truth.writes(self.id, &self.state.log, index + 1);
        index
    }
}

/// The fields of a reply, as JSON.
pub(super) fn reply_fields(call: &Call, reply: &Reply) -> String {
    let (rpc, method, term, is_yes) = (call.id, call.ask.method(), reply.term, reply.is_yes);
    let rest = match call.ask {
        Ask::Vote { .. } => format!(r#""granted":{is_yes}"#),
        _ => format!(r#""success":{is_yes},"index":{}"#, reply.index),
    };
    format!(r#""rpc":{rpc},"method":"{method}","msg_term":{term},{rest}"#)
}
