//! Turns changes in a Raft peer's state into trace events.
//!
//! [`Shadow`] is a copy of the state as it was last recorded. Each update compares the current state with the copy, and
//! records the differences as term, vote, log, commit and other events.

use std::collections::VecDeque;
use std::panic::Location;
use std::sync::Arc;

use peerscope_format::header::DECLARED_STATE;

use super::activity::Activity;
use super::indexes;
use super::restoring::{Change, Restoring};
use super::uses::{self, Uses};
use super::view::{Entry, View, resolve};
use super::writes;
use crate::recording::arg::LogEntry;
use crate::recording::context::observed::Observed;
use crate::recording::context::peer::{Called, Peer, PeerId};
use crate::recording::context::section::Sections;
use crate::recording::emit::set_term;
use crate::recording::recorder::meta;
use crate::tracking::task::reply::{Reply, Source};
use crate::{__event, __log_append, __restored, apply, commit, event, log_append, log_truncate};

type At<'a> = Called<&'a Peer>;

/// The recorded state of one incarnation.
#[derive(Debug)]
pub(super) struct Shadow {
    pub(super) activity: Arc<Activity>,
    pub(super) sections: Sections,
    /// The term, vote, last index and line of a disk write, to be recorded after the changes that it covers.
    pub(super) saved: Option<(u64, Option<PeerId>, Option<u64>, &'static Location<'static>)>,
    /// Present while the peer may still read its disk.
    restoring: Option<Restoring>,
    /// Whether the incarnation is known to begin with the state of a disk, which may be blank.
    is_restored: bool,
    election: Observed,
    uses: Uses,
    /// `votedFor`, and the term in which that vote was cast.
    vote: Option<(PeerId, u64)>,
    is_leader: bool,
    members: Vec<PeerId>,
    /// The last index in the snapshot; `entries` follow it.
    base: u64,
    entries: VecDeque<Entry>,
    commit: Cursor,
    applied: Cursor,
    progress: Vec<Progress>,
}

/// A leader's indexes for one follower.
#[derive(Debug)]
struct Progress {
    follower: PeerId,
    term: u64,
    next: Option<u64>,
    matched: Option<u64>,
}

/// An index that a snapshot advances before the program's own variable catches up.
#[derive(Clone, Copy, Debug)]
struct Cursor {
    recorded: u64,
    variable: u64,
}

impl Cursor {
    fn at(variable: u64, snapshot_index: u64) -> Self {
        Cursor { recorded: variable.max(snapshot_index), variable }
    }

    /// Returns the previous index if this is a change to record.
    fn move_to(&mut self, index: u64) -> Option<u64> {
        let decreased = index < std::mem::replace(&mut self.variable, index);
        (decreased || index > self.recorded).then(|| std::mem::replace(&mut self.recorded, index))
    }
}

fn log_entry(&(term, digest): &Entry) -> LogEntry<u64> {
    LogEntry { term, digest }
}

#[cold]
fn warn_of_unknown_order() {
    use std::io::Write as _;

    static ONCE: std::sync::Once = std::sync::Once::new();
    const WARNING: &str = "`next` and `matched` are not recorded; give `raft_state!` their order with the key `peers`";
    // A closed stderr must not fail the program.
    ONCE.call_once(|| _ = writeln!(std::io::stderr(), "peerscope: {WARNING}"));
}

fn is_candidate_or_leader(view: &View<'_>) -> bool {
    matches!(view.role.as_deref(), Some("candidate" | "leader"))
}

impl Shadow {
    /// Returns `None` if it is not known yet whose state this is.
    pub(super) fn start(peer: Option<Peer>, view: &View<'_>, caller: &'static Location<'static>) -> Option<Self> {
        let members = view.peers.as_ref().map(|peers| peers()).unwrap_or_default();
        let current = peer.inspect(|peer| {
            if !members.is_empty() {
                let ids: Vec<_> = members.iter().map(PeerId::as_id).collect();
                event!(peer.called_from(caller), Config, index = 0_u64, voters = ids);
            }
        });
        let peer = match current {
            Some(peer) => peer,
            None => Peer::builder(resolve(&members, view.me.as_ref()?)).members(members.clone()).start(),
        };
        meta(DECLARED_STATE, true);
        // Nothing else shows that a new process restarts a peer. A peer that is seen late may have begun its term itself.
        let has_state = view.last() > 0 || view.term > 0 && !is_candidate_or_leader(view);
        let is_restored = peer.incarnation() > 0 || has_state;
        let mut shadow = Shadow {
            activity: Activity::register(&peer),
            sections: Sections::default(),
            saved: None,
            restoring: Restoring::begin(view, caller),
            is_restored,
            vote: None,
            is_leader: false,
            election: Observed::new(peer.clone()),
            uses: Uses::default(),
            members,
            base: 0,
            entries: VecDeque::new(),
            commit: Cursor::at(view.commit.unwrap_or(0), 0),
            applied: Cursor::at(view.applied, 0),
            progress: Vec::new(),
        };
        if is_restored {
            shadow.adopt(view);
            if shadow.restoring.is_none() {
                shadow.record_restored(view.term, 0, view, caller);
            }
        } else if view.log.is_some() {
            // The log is known to be empty, even in a test that never appends.
            log_append!(peer.called_from(caller), 1_u64, shadow.entries.iter().map(log_entry));
        }
        Some(shadow)
    }

    /// Copies a state that comes from disk. Returns how many entries the copy had already.
    fn adopt(&mut self, view: &View<'_>) -> usize {
        let vote = view.vote.clone().flatten().map(|id| resolve(&self.members, &id));
        self.vote = vote.clone().map(|vote| (vote, view.term));
        self.election.assume(view.term, vote);
        let extends_log = view.base() == self.base && view.at(self.last()) == self.at(self.last());
        if !extends_log {
            self.base = view.base();
            self.entries.clear();
        }
        let kept = self.entries.len();
        self.entries.extend((self.last() + 1..=view.last()).filter_map(|index| view.at(index)));
        self.commit = Cursor::at(view.commit.unwrap_or(0), self.base);
        self.applied = Cursor::at(view.applied, self.base);
        self.is_restored = true;
        set_term(self.election.peer(), view.term);
        kept
    }

    /// Records the copy as restored from disk, apart from the first `kept` entries, which are in the trace already.
    /// `view` may be later, and tells which parts are declared.
    fn record_restored(&self, term: u64, kept: usize, view: &View<'_>, caller: &'static Location<'static>) {
        let at = self.election.peer().called_from(caller);
        if view.vote.is_some() {
            __restored!((&at)(term)(self.vote.as_ref().map(|(vote, _)| vote.as_id())));
        } else {
            set_term(&at, term);
            __event!((at) TermChange.restored "info" INFO);
        }
        if self.base > 0 && kept == 0 {
            __event!((at) Snapshot.restored "debug" DEBUG
                "last_index" (self.base) "last_term" (view.snapshot_term) "how" ("installed"));
        }
        if view.log.is_some() {
            let first = self.base + 1 + kept as u64;
            __log_append!((at) LogAppend.restored (first) (self.entries.range(kept..).map(log_entry)));
        }
        if self.commit.recorded > self.base {
            __event!((at) Commit.restored "debug" DEBUG "index" (self.commit.recorded));
        }
        if self.applied.recorded > self.base {
            __event!((at) Apply.restored "debug" DEBUG "index" (self.applied.recorded));
        }
    }

    /// Records what the peer reads from disk into a state that began blank, until it takes its first step.
    fn follow_restoring(&mut self, view: &View<'_>, caller: &'static Location<'static>, persisted: bool) {
        let Some(mut restoring) = self.restoring.take() else { return };
        // This is a write by `persisted_values`.
        let persisted = persisted || self.saved.is_some();
        let advances = view.commit > Some(self.commit.recorded) || view.applied > self.applied.recorded;
        match restoring.classify(self.election.peer(), view, persisted) {
            Change::Read => {
                let kept = self.adopt(view);
                self.record_restored(view.term, kept, view, caller);
                self.restoring = (!persisted).then_some(restoring);
            }
            Change::Nothing if !advances => self.restoring = Some(restoring),
            Change::Nothing | Change::Step => {
                let runs_with_blank_state = self.is_restored && !restoring.has_read();
                if runs_with_blank_state {
                    self.record_restored(restoring.term(), 0, view, restoring.created_at);
                }
            }
            // With no restored state in the trace, the analyzer reports a gap.
            Change::ReadAndStep => {}
        }
    }

    pub(super) fn update(&mut self, view: &View<'_>, caller: &'static Location<'static>, persisted: bool) {
        self.follow_restoring(view, caller, persisted);
        // The analyzer takes any other event of the state, even a role, for the end of the restoring.
        let may_restore_more = self.is_restored && self.restoring.is_some();
        if !may_restore_more {
            self.record_changes(view, caller, persisted);
        }
        if !persisted {
            self.activity.end_change();
        }
    }

    fn record_changes(&mut self, view: &View<'_>, caller: &'static Location<'static>, persisted: bool) {
        let peer = self.election.peer().clone();
        let writes = writes::take();
        let at = |line: writes::Line| peer.called_from(line.unwrap_or(caller));
        let vote = view.vote.clone().flatten().map(|id| resolve(&self.members, &id));
        let reply = self.uses.reply(&peer, persisted);
        self.election.term_in(self.sections.begin_next(), view.term, writes.term.unwrap_or(caller));
        let was_leader = std::mem::replace(&mut self.is_leader, view.role.as_deref() == Some("leader"));
        if let Some(reply) = reply.as_ref().filter(|reply| reply.is_vote && self.is_leader && !was_leader) {
            uses::record(at(writes.role), reply, "become leader");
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
            event!(peer.called_from(caller), Persist, durable_term = term, vote = vote, last_index = last);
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
            event!(at, Snapshot, last_index = base, last_term = term, how = "taken");
            self.entries.drain(..(base - self.base) as usize);
        } else {
            event!(at, Snapshot, last_index = base, last_term = view.snapshot_term, how = "installed");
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

    /// Joins `nextIndex` and `matchIndex`. A map may have a follower that the other one lacks.
    fn progress_in(&self, view: &View<'_>) -> Vec<Progress> {
        let blank = |follower| Progress { follower, term: view.term, next: None, matched: None };
        let mut all = Vec::new();
        let with_ids = |indexes| indexes::with_ids(indexes, &self.members, self.election.peer());
        let (Some(next), Some(matched)) = (with_ids(&view.next), with_ids(&view.matched)) else {
            warn_of_unknown_order();
            return all;
        };
        for (follower, next) in next {
            all.push(Progress { next: Some(next), ..blank(follower) });
        }
        for (follower, matched) in matched {
            match all.iter_mut().find(|progress| progress.follower.as_id() == follower.as_id()) {
                Some(progress) => progress.matched = Some(matched),
                None => all.push(Progress { matched: Some(matched), ..blank(follower) }),
            }
        }
        all
    }

    fn record_progress(&mut self, view: &View<'_>, [next_at, matched_at]: [At<'_>; 2], reply: Option<&Reply>) {
        let commits = view.commit > Some(self.commit.recorded);
        let me = self.election.peer().id();
        let mut all = self.progress_in(view);
        all.retain(|progress| progress.follower.as_id() != me.as_id());
        for now in &mut all {
            let recorded = self.progress.iter().find(|recorded| recorded.follower.as_id() == now.follower.as_id());
            if let Some(recorded) = recorded
                && (recorded.next, recorded.matched) == (now.next, now.matched)
            {
                // A new leader may reset its indexes in a later critical section. Old ones count once it commits
                // with them.
                let may_be_left_over = now.matched > Some(0) && !commits;
                if recorded.term == now.term || may_be_left_over {
                    now.term = recorded.term;
                    continue;
                }
            }
            let matched_before = recorded.and_then(|recorded| recorded.matched);
            let at = if matched_before.unwrap_or(0) == now.matched.unwrap_or(0) { next_at } else { matched_at };
            // An event loop may move `nextIndex` when it sends, in the same step in which it ignores a reply.
            let needs_reply = now.matched > matched_before;
            if let Some(reply) = reply.filter(|reply| reply.from.as_id() == now.follower.as_id())
                && (needs_reply || matches!(reply.source, Source::Call(_)))
            {
                uses::record(at, reply, "update nextIndex or matchIndex");
            }
            event!(at, Progress, of = now.follower.as_id(), next = now.next, match = now.matched);
        }
        self.progress = all;
    }

    fn record_applied(&mut self, view: &View<'_>, at: At<'_>) {
        let Some(before) = self.applied.move_to(view.applied) else { return };
        for index in before.max(self.base).saturating_add(1)..=view.applied.min(view.last()) {
            if let Some((term, digest)) = view.at(index) {
                apply!(at, index, term, digest);
            }
        }
        if view.log.is_some() && view.applied > view.last() {
            event!(at, Apply, index = view.applied);
        }
    }
}
