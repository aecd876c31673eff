//! Turns changes in a Raft peer's state into trace events.
//!
//! [`Shadow`] is a copy of the state as it was last recorded. Each update compares the current state with the copy, and
//! records the differences as term, vote, log, commit and other events.

use std::collections::VecDeque;
use std::panic::Location;
use std::sync::Arc;

use super::activity::Activity;
use super::view::{Entry, View, resolve};
use super::writes;
use crate::recording::arg::LogEntry;
use crate::recording::context::observed::Observed;
use crate::recording::context::peer::{Called, Peer, PeerId};
use crate::tracking::task::reply::{self, Reply};
use crate::{__event, __log_append, __restored, apply, commit, event, log_append, log_truncate, reply_used};

type At<'a> = Called<&'a Peer>;

/// The recorded state of one incarnation.
#[derive(Debug)]
pub(super) struct Shadow {
    pub(super) activity: Arc<Activity>,
    /// The term, vote, last index and line of a disk write, to be recorded after the changes that it covers.
    pub(super) saved: Option<(u64, Option<PeerId>, Option<u64>, &'static Location<'static>)>,
    election: Observed,
    /// `votedFor`, and the term in which that vote was cast.
    vote: Option<(PeerId, u64)>,
    is_leader: bool,
    members: Vec<PeerId>,
    /// The last index in the snapshot; `entries` follow it.
    base: u64,
    entries: VecDeque<Entry>,
    commit: Cursor,
    applied: Cursor,
    /// The term, `nextIndex` and `matchIndex` last recorded for each follower.
    progress: Vec<(u64, Option<u64>, Option<u64>)>,
}

/// An index that a snapshot advances before the program's own variable catches up.
#[derive(Clone, Copy, Debug)]
struct Cursor {
    recorded: u64,
    variable: u64,
}

impl Cursor {
    /// Returns the previous index if this is a change to record.
    fn move_to(&mut self, index: u64) -> Option<u64> {
        let decreased = index < std::mem::replace(&mut self.variable, index);
        (decreased || index > self.recorded).then(|| std::mem::replace(&mut self.recorded, index))
    }
}

fn log_entry(&(term, digest): &Entry) -> LogEntry<u64> {
    LogEntry { term, digest }
}

fn is_candidate_or_leader(view: &View<'_>) -> bool {
    matches!(view.role.as_deref(), Some("candidate" | "leader"))
}

impl Shadow {
    pub(super) fn start(peer: Option<Peer>, view: &View<'_>, caller: &'static Location<'static>) -> Self {
        let members = view.peers.as_ref().map(|peers| peers()).unwrap_or_default();
        let current = peer.inspect(|peer| {
            if !members.is_empty() {
                let ids: Vec<_> = members.iter().map(PeerId::as_id).collect();
                event!(peer.called_from(caller), Config { "index": 0_u64, "voters": ids });
            }
        });
        let peer = current.unwrap_or_else(|| {
            let me = view.me.as_ref().expect("`raft_state!` needs the key `me` when no `Peer` is entered");
            Peer::builder(resolve(&members, me)).members(members.clone()).start()
        });
        let (at, base) = (peer.called_from(caller), view.base());
        let entries: VecDeque<_> = (base + 1..=view.last()).filter_map(|index| view.at(index)).collect();
        let mut election = Observed::new(peer.clone());
        let mut restored_vote = None;
        let [commit, applied] =
            [view.commit.unwrap_or(0), view.applied].map(|variable| Cursor { recorded: variable.max(base), variable });
        // Nothing else shows that a new process restarts a peer. A peer that is seen late may have begun its term itself.
        let has_state = view.last() > 0 || view.term > 0 && !is_candidate_or_leader(view);
        if peer.incarnation() > 0 || has_state {
            let vote = view.vote.clone().flatten().map(|id| resolve(&members, &id));
            if view.vote.is_some() {
                __restored!((&at)(view.term)(vote.as_ref().map(PeerId::as_id)));
            } else {
                crate::recording::emit::set_term(&at, view.term);
                __event!((at) TermChange.restored "info" INFO);
            }
            restored_vote = vote.clone().map(|vote| (vote, view.term));
            election.assume(view.term, vote);
            if base > 0 {
                __event!((at) Snapshot.restored "debug" DEBUG
                    "last_index" (base) "last_term" (view.snapshot_term) "how" ("installed"));
            }
            if view.log.is_some() {
                __log_append!((at) LogAppend.restored (base + 1) (entries.iter().map(log_entry)));
            }
            if commit.recorded > base {
                __event!((at) Commit.restored "debug" DEBUG "index" (commit.recorded));
            }
            if applied.recorded > base {
                __event!((at) Apply.restored "debug" DEBUG "index" (applied.recorded));
            }
        } else if view.log.is_some() {
            // The log is known to be empty, even in a test that never appends.
            log_append!(at, 1_u64, entries.iter().map(log_entry));
        }
        Shadow {
            activity: Activity::register(&peer),
            saved: None,
            vote: restored_vote,
            is_leader: false,
            election,
            members,
            base,
            entries,
            commit,
            applied,
            progress: Vec::new(),
        }
    }

    pub(super) fn update(&mut self, view: &View<'_>, caller: &'static Location<'static>, persisted: bool) {
        let peer = self.election.peer().clone();
        let writes = writes::take();
        let at = |line: writes::Line| peer.called_from(line.unwrap_or(caller));
        let vote = view.vote.clone().flatten().map(|id| resolve(&self.members, &id));
        let reply = if persisted { reply::peek() } else { reply::take() };
        let reply = reply.filter(|reply| reply.caller == peer.scope().number());
        self.election.term_at(view.term, writes.term.unwrap_or(caller));
        let was_leader = std::mem::replace(&mut self.is_leader, view.role.as_deref() == Some("leader"));
        if let Some(reply) = reply.as_ref().filter(|reply| reply.is_vote && self.is_leader && !was_leader) {
            reply_used!(at(writes.role), reply.rpc, "become leader");
        }
        // A peer can vote for itself and win in one change. That vote is part of its majority.
        let vote_comes_first = self.is_leader && vote.as_ref().is_some_and(|vote| vote.as_id() == peer.id().as_id());
        if vote_comes_first {
            self.record_vote(view, vote.as_ref(), writes.vote.unwrap_or(caller));
        }
        if let Some(role) = &view.role {
            self.election.role_at(role, writes.role.or(writes.term).unwrap_or(caller));
        }
        if !vote_comes_first {
            self.record_vote(view, vote.as_ref(), writes.vote.unwrap_or(caller));
        }
        self.record_snapshot(view, at(writes.snapshot.or(writes.first_of_log)));
        self.record_log(view, at(writes.first_of_log), at(writes.last_of_log));
        if persisted {
            self.saved = Some((view.term, vote, view.log.is_some().then(|| view.last()), caller));
        }
        if let Some((term, vote, last, caller)) = self.saved.take() {
            let vote = vote.map(|id| resolve(&self.members, &id));
            let vote = vote.as_ref().map(PeerId::as_id);
            event!(peer.called_from(caller), Persist { "durable_term": term, "vote": vote, "last_index": last });
        }
        if self.is_leader {
            self.record_progress(
                view,
                [writes.next.or(writes.matched), writes.matched].map(at),
                reply.as_deref().filter(|reply| was_leader && !reply.is_vote),
            );
        }
        if let Some(index) = view.commit
            && self.commit.move_to(index).is_some()
        {
            commit!(at(writes.commit), index);
        }
        self.record_applied(view, at(writes.applied));
        if !persisted {
            self.activity.end_change();
        }
    }

    /// A `votedFor` that keeps its value in a new term may be left over, or may have been cleared and cast again. It is
    /// no vote if its candidate has sent no request. Otherwise it is marked, and the replies of the peer decide.
    fn record_vote(&mut self, view: &View<'_>, vote: Option<&PeerId>, caller: &'static Location<'static>) {
        let Some(vote) = vote else {
            self.vote = None;
            self.election.clear_vote_at(caller);
            return;
        };
        let is_own = vote.as_id() == self.election.peer().id().as_id();
        let is_unchanged = self.vote.as_ref().is_some_and(|(before, term)| before == vote && *term != view.term)
            && !(is_own && is_candidate_or_leader(view));
        // A flag such as `is_leader` does not show a candidate.
        let may_be_candidate = is_own && !view.is_follower;
        if is_unchanged && !may_be_candidate && self.activity.has_request(vote, view.term) == Some(false) {
            return;
        }
        self.vote = Some((vote.clone(), view.term));
        if is_unchanged {
            self.election.unchanged_vote_at(vote.clone(), caller);
        } else {
            self.election.vote_at(vote.clone(), caller);
        }
    }

    fn last(&self) -> u64 {
        self.base + self.entries.len() as u64
    }

    fn at(&self, index: u64) -> Option<Entry> {
        self.entries.get(index.checked_sub(self.base + 1)? as usize).copied()
    }

    /// A snapshot of committed entries is a compaction, wherever it came from.
    fn record_snapshot(&mut self, view: &View<'_>, at: At<'_>) {
        let base = view.base();
        if base == self.base {
            return;
        }
        if let Some((term, _)) = self.at(base).filter(|_| view.commit.is_none() || base <= self.commit.recorded) {
            if self.applied.recorded < base {
                self.applied.recorded = base;
                __event!((at) Apply.restored "debug" DEBUG "index" (base));
            }
            event!(at, Snapshot { "last_index": base, "last_term": term, "how": "taken" });
            self.entries.drain(..(base - self.base) as usize);
        } else {
            event!(at, Snapshot { "last_index": base, "last_term": view.snapshot_term, "how": "installed" });
            if self.last() > view.last() {
                log_truncate!(at, view.last() + 1);
            }
            self.entries.clear();
            (self.commit.recorded, self.applied.recorded) = (base, base);
        }
        self.base = base;
    }

    fn record_log(&mut self, view: &View<'_>, truncated_at: At<'_>, at: At<'_>) {
        // By the Log Matching property, the entries before an unchanged one are unchanged.
        let unchanged = |index: &u64| self.at(*index) == view.at(*index);
        let kept = (self.base + 1..=self.last().min(view.last())).rfind(unchanged).unwrap_or(self.base);
        // A bug can break that property, so an entry is compared again when a request carries it and when it commits.
        let committed = self.commit.recorded.saturating_add(1)..=view.commit.unwrap_or(0);
        for indexes in self.activity.take_appends().into_iter().chain([committed]) {
            let changed: Vec<_> = (*indexes.start().max(&(self.base + 1))..=kept.min(*indexes.end()))
                .filter_map(|index| Some((index, view.at(index).filter(|entry| self.at(index) != Some(*entry))?)))
                .collect();
            for run in changed.chunk_by(|one, next| one.0 + 1 == next.0) {
                run.iter().for_each(|(index, entry)| self.entries[(index - self.base - 1) as usize] = *entry);
                log_append!(at, run[0].0, run.iter().map(|(_, entry)| log_entry(entry)));
            }
        }
        let length = (kept - self.base) as usize;
        if kept < self.last() {
            log_truncate!(truncated_at, kept + 1);
            self.entries.truncate(length);
        }
        if kept < view.last() {
            self.entries.extend((kept + 1..=view.last()).filter_map(|index| view.at(index)));
            log_append!(at, kept + 1, self.entries.range(length..).map(log_entry));
        }
    }

    fn record_progress(&mut self, view: &View<'_>, [next_at, matched_at]: [At<'_>; 2], reply: Option<&Reply>) {
        self.progress.resize(view.next.len().max(view.matched.len()), (0, None, None));
        let commits = view.commit > Some(self.commit.recorded);
        for (position, recorded) in self.progress.iter_mut().enumerate() {
            let now = (view.term, view.next.get(position).copied(), view.matched.get(position).copied());
            // A new leader may reset its indexes in a later critical section. Old ones count once it commits with them.
            let is_left_over = (recorded.1, recorded.2) == (now.1, now.2) && now.2 > Some(0) && !commits;
            let at = if recorded.2.unwrap_or(0) == now.2.unwrap_or(0) { next_at } else { matched_at };
            if is_left_over || std::mem::replace(recorded, now) == now {
                continue;
            }
            let follower = self.members.get(position).cloned().unwrap_or_else(|| position.into());
            if follower.as_id() != self.election.peer().id().as_id() {
                if let Some(reply) = reply.filter(|reply| reply.from.as_id() == follower.as_id()) {
                    reply_used!(at, reply.rpc, "update nextIndex or matchIndex");
                }
                event!(at, Progress { "of": follower.as_id(), "next": now.1, "match": now.2 });
            }
        }
    }

    fn record_applied(&mut self, view: &View<'_>, at: At<'_>) {
        let Some(before) = self.applied.move_to(view.applied) else { return };
        for index in before.max(self.base).saturating_add(1)..=view.applied.min(view.last()) {
            if let Some((term, digest)) = view.at(index) {
                apply!(at, index, term, digest);
            }
        }
        if view.log.is_some() && view.applied > view.last() {
            event!(at, Apply { "index": view.applied });
        }
    }
}
