//! The candidate and leader logic of the simulated Raft peer that tests use: elections, replication, committing,
//! membership changes and client requests. It follows the Raft paper, except where a test injects a bug.

use super::answer::reply_fields;
use super::{Cause, Peer, Role};
use crate::test_support::raft::Fault;
use crate::test_support::raft::log::{Config, Content, Entry, Request, What};
use crate::test_support::raft::scene::{Ask, Call, Happening, Reply, Scene};

impl Peer {
    /// Starts an election.
    pub(super) fn stand(&mut self, scene: &mut Scene) {
        self.state.term += 1;
        self.emit(scene, format_args!(r#""term""#));
        self.become_role(scene, Role::Candidate);
        self.state.vote = Some(self.id);
        self.emit(scene, format_args!(r#""vote","for":{}"#, self.id));
        scene.truth.votes(self.id, self.state.term, self.id, false);
        self.votes = [self.id].into();
        self.save(scene);
        self.reset_timer(scene, "stands for election", Cause::Reason);
        for other in self.others() {
            self.call(scene, other, Ask::Vote { end: self.state.log.end() });
        }
        self.count_votes(scene);
    }

    fn others(&self) -> Vec<usize> {
        self.state.log.config().members().into_iter().filter(|member| *member != self.id).collect()
    }

    fn count_votes(&mut self, scene: &mut Scene) {
        let spared = usize::from(scene.has(Fault::LeaderWithoutMajority));
        if !self.state.log.config().agree(spared, |voter| self.votes.contains(&voter)) {
            return;
        }
        scene.truth.leads(self.id, self.state.term, &self.state.log);
        self.become_role(scene, Role::Leader);
        if scene.has(Fault::LeaderRewroteOwnLog) && self.state.log.last() > self.commit {
            self.write(scene, self.commit + 1, &[]);
        }
        if scene.has(Fault::ApplyRepeated) && self.applied > self.state.log.snapshot.index {
            self.apply(scene, self.applied);
        }
        self.next = self.others().into_iter().map(|other| (other, self.state.log.last() + 1)).collect();
        self.matched.clear();
        self.add(scene, Content::Nothing);
        self.reset_timer(scene, "", Cause::Reason);
    }

    /// Appends an entry to the leader's log and replicates it.
    fn add(&mut self, scene: &mut Scene, content: Content) {
        let entry = Entry { term: self.state.term, content };
        self.write(scene, self.state.log.last() + 1, &[entry]);
        if !scene.style.writes_in_parallel {
            self.save(scene);
        }
        self.replicate(scene);
        self.count_copies(scene);
    }

    pub(super) fn replicate(&mut self, scene: &mut Scene) {
        for other in self.others() {
            self.send_entries(scene, other);
        }
    }

    fn send_entries(&mut self, scene: &mut Scene, to: usize) {
        let log = &self.state.log;
        let next = *self.next.entry(to).or_insert(log.last() + 1);
        let ask = match log.term(next - 1) {
            Some(term) => {
                let from = (next - log.snapshot.index - 1) as usize;
                let entries = log.entries[from..].iter().take(scene.batch).cloned().collect();
                Ask::Append { previous: (term, next - 1), entries, commit: self.commit }
            }
            None => Ask::Install(log.snapshot.clone()),
        };
        self.call(scene, to, ask);
    }

    /// Handles a reply, or a timeout if `reply` is `None`.
    pub(in super::super) fn answered(&mut self, scene: &mut Scene, call: &Call, reply: Option<&Reply>) {
        if call.life != self.life || !self.open.remove(&call.id) {
            return;
        }
        let Some(reply) = reply else {
            let (rpc, method) = (call.id, call.ask.method());
            return self.emit(
                scene,
                format_args!(r#""rpc.return","from":{},"rpc":{rpc},"method":"{method}","outcome":"timeout""#, call.to),
            );
        };
        let reply_fields = reply_fields(call, reply);
        self.emit(scene, format_args!(r#""rpc.return","from":{},"outcome":"ok",{reply_fields}"#, call.to));
        if reply.term > self.state.term {
            self.move_to(scene, reply.term);
            return self.save(scene);
        }
        let asker = if matches!(call.ask, Ask::Vote { .. }) { Role::Candidate } else { Role::Leader };
        let is_stale = call.term != self.state.term || self.role != asker;
        if let Ask::Vote { .. } = call.ask {
            let counts = !is_stale || scene.has(Fault::StaleReplyActedOn) && self.role == Role::Candidate;
            if reply.is_yes && counts {
                self.act_on(scene, call, "count the vote", is_stale);
                self.votes.insert(call.to);
                self.count_votes(scene);
            }
        } else if !is_stale {
            self.act_on(scene, call, "move the index", false);
            self.learn(scene, call, reply);
        }
    }

    fn act_on(&self, scene: &mut Scene, call: &Call, purpose: &str, is_stale: bool) {
        scene.truth.uses(is_stale);
        self.emit(scene, format_args!(r#""reply.used","rpc":{},"purpose":"{purpose}""#, call.id));
    }

    /// Updates a follower's `nextIndex` and `matchIndex` from its reply.
    fn learn(&mut self, scene: &mut Scene, call: &Call, reply: &Reply) {
        let follower = call.to;
        let known = self.matched.get(&follower).copied().unwrap_or(0);
        let shown = match &call.ask {
            Ask::Append { previous, entries, .. } => previous.1 + entries.len() as u64,
            Ask::Install(snapshot) => snapshot.index,
            Ask::Vote { .. } => 0,
        };
        let (matched, next) = if reply.is_yes {
            let reply_fields = if scene.has(Fault::StaleIndexFromReply) { self.state.log.last() } else { shown };
            scene.truth.believes(reply_fields, shown.max(known));
            (known.max(reply_fields), known.max(reply_fields) + 1)
        } else {
            (known, reply.index.max(known + 1))
        };
        self.matched.insert(follower, matched);
        self.next.insert(follower, next);
        self.emit(scene, format_args!(r#""progress","of":{follower},"next":{next},"match":{matched}"#));
        self.count_copies(scene);
        if self.role == Role::Leader && next <= self.state.log.last() {
            self.send_entries(scene, follower);
        }
    }

    /// Commits the entries that a quorum has stored.
    pub(super) fn count_copies(&mut self, scene: &mut Scene) {
        let log = &self.state.log;
        let spared = usize::from(scene.has(Fault::CommitWithoutQuorum));
        let has = |peer: usize, index: u64| {
            peer == self.id && index <= self.disk.log.last()
                || self.matched.get(&peer).is_some_and(|match_| *match_ >= index)
        };
        let is_committed = |index: &u64| {
            let is_own = log.term(*index) == Some(self.state.term) || scene.has(Fault::CommitOfOlderTermByCounting);
            is_own && log.config().agree(spared, |peer| has(peer, *index))
        };
        if let Some(index) = (self.commit + 1..=log.last()).rev().find(is_committed) {
            self.commit(scene, index);
            self.save(scene);
        }
        self.finish_change(scene);
    }

    /// Continues a membership change once its last step is committed.
    fn finish_change(&mut self, scene: &mut Scene) {
        if self.is_changing() || self.role != Role::Leader {
            return;
        }
        let Config { voters, joint } = self.state.log.config().clone();
        match joint {
            Some(joint) => self.add(scene, Content::Config(Config { voters: joint, joint: None })),
            None if !voters.contains(&self.id) => self.step_down(scene),
            None => {}
        }
    }

    /// Whether the log has an uncommitted configuration entry.
    fn is_changing(&self) -> bool {
        let log = &self.state.log;
        let mut open = (self.commit + 1..=log.last()).filter_map(|index| log.entry(index));
        open.any(|entry| matches!(entry.content, Content::Config(_)))
    }

    /// Begins to change the membership; `false` if it cannot now.
    pub(in super::super) fn change(&mut self, scene: &mut Scene, joint: std::collections::BTreeSet<usize>) -> bool {
        let config = self.state.log.config().clone();
        let can = self.role == Role::Leader && !self.is_changing() && config.joint.is_none();
        if can {
            self.add(scene, Content::Config(Config { voters: config.voters, joint: Some(joint) }));
        }
        can
    }

    /// Handles a client's request.
    pub(in super::super) fn wanted(&mut self, scene: &mut Scene, request: Request) {
        if self.role != Role::Leader {
            scene.later.push((1_000, Happening::Served { request, by: self.id, answer: None }));
        } else if scene.has(Fault::DeposedLeaderServes) && request.what == What::Get {
            scene.truth.serves(self.state.term, self.applied);
            let answer = Some(self.store.read(request.key));
            scene.later.push((1_000, Happening::Served { request, by: self.id, answer }));
        } else if self.store.answer(&request).is_some() {
            self.answer(scene, request);
        } else if self.waiting.insert((request.client, request.number)) {
            self.add(scene, Content::Request(request));
        }
    }
}
