//! Data that is derived from a trace and shared by the bug detectors, such as lock holds, the wait-for graph and each
//! Raft peer's log.
//!
//! [`Facts`] computes each analysis on first use and caches it. A detector therefore never repeats another's work, and
//! a check pays only for the analyses that it needs.

pub mod cluster;
pub mod lines;
pub(crate) mod raft;
pub(crate) mod rpc;
pub(crate) mod service;
pub(crate) mod state;
pub(crate) mod store;
pub(crate) mod sync;
#[cfg(test)]
mod tests;
pub mod trace;

use std::sync::OnceLock;

use peerscope_format::value::Value;

pub use self::raft::accounts::Accounts;
use self::raft::advances::Advances;
pub use self::raft::advances::{Advance, Mark, Step as Advanced};
pub use self::raft::ballots::{Ballot, Ballots};
pub(crate) use self::raft::ballots::{Voted, vote_term};
use self::raft::changes::Changes;
pub use self::raft::configs::{Config, Configs};
pub use self::raft::copies::{EntryHistory, Milestone, MilestoneKind};
pub use self::raft::counts::{VoteRequest, before as counts_before, vote_requests};
use self::raft::histories::Commitments;
pub use self::raft::leaderless;
pub use self::raft::logs::{Digest, Entry, Log, Logs, Rewrite, Slot};
pub use self::raft::outages::{Outage, OutageKind, outages};
pub use self::raft::roles::canonical_role;
pub use self::raft::roles::{Claim, Role, Roles};
pub use self::raft::rounds::is_plain_heartbeat;
pub(crate) use self::raft::states::PeerState;
pub use self::raft::states::{Link, PeerStates, STATE_KINDS, StateStep, steps_with_downtime};
pub use self::rpc::rpcs::{Rpc, Rpcs};
pub use self::rpc::transfers::{Transfer, Transfers};
use self::state::invariants;
pub use self::store::list::{List, Store};
use self::sync::conditions::Notified;
use self::sync::groups;
pub use self::sync::holders::{Holder, Holders};
pub use self::sync::holds::{Hold, Holds, Mode, Policy};
use self::sync::slow_waits::SlowWaits;
pub(crate) use self::sync::sockets::{Socket, Sockets};
pub use self::sync::wait_graph::doubts::Doubt;
pub use self::sync::wait_graph::overdue::Overdue;
pub use self::sync::wait_graph::wakers::LastWakers;
pub use self::sync::wait_graph::{Blocker, Cycle, Outlook, Root, Step, Stuck, WaitGraph};
pub(crate) use self::sync::wait_graph::{
    Cancelled, Causes, Misdirected, Unpolled, blocked_thread, doubts, queued_in, wanted,
};
pub use self::sync::waits::{Certainty, WAITING_KINDS, Wait, WaitOn, Waits};
pub use self::trace::coverage::{Coverage, PeerCoverage};
use std::collections::{BTreeMap, BTreeSet};

use peerscope_trace::model::{ConditionId, EventId, GroupId, PeerId, PeerScope, TaskId, TimerId, Trace};
use peerscope_trace::order::Order;
use peerscope_trace::parallel;
use peerscope_trace::read::Problem;
use rustc_hash::{FxHashMap, FxHashSet};

use self::trace::losses::Losses;
use self::trace::stacks::Stacks;
use self::trace::stops::Stops;
use self::trace::{failures, owners, panics};

/// A cache of the analyses of one trace. It can be shared between threads, and between checks and table scans.
pub struct Facts<'t> {
    trace: &'t Trace,
    problems: &'t [Problem],
    cache: Cache<'t>,
}

/// The facts that have been computed so far.
#[derive(Default)]
struct Cache<'t> {
    stops: OnceLock<Stops>,
    clusters: OnceLock<FxHashMap<PeerScope, Vec<PeerId>>>,
    losses: OnceLock<Losses>,
    order: OnceLock<Order<'t>>,
    holds: OnceLock<Holds<'t>>,
    waits: OnceLock<Waits<'t>>,
    wait_graph: OnceLock<WaitGraph>,
    slow_waits: OnceLock<SlowWaits<'t>>,
    sockets: OnceLock<Sockets>,
    stacks: OnceLock<Stacks<'t>>,
    roles: OnceLock<Roles>,
    rounds: OnceLock<raft::rounds::Rounds>,
    rpcs: OnceLock<Rpcs<'t>>,
    transfers: OnceLock<Transfers>,
    receivers_without_ids: OnceLock<Vec<PeerId>>,
    peers_of_tasks: OnceLock<FxHashMap<TaskId, Option<PeerId>>>,
    service: OnceLock<service::Service<'t>>,
    coverage: OnceLock<Coverage>,
    accounts: OnceLock<Accounts>,
    configs: OnceLock<Configs>,
    ballots: OnceLock<Ballots>,
    logs: OnceLock<Logs>,
    timeline: OnceLock<raft::timeline::Timeline<'t>>,
    advances: OnceLock<Advances>,
    uncounted_updates: OnceLock<bool>,
    changes: OnceLock<Changes>,
    commitments: OnceLock<Commitments>,
    election_timers: OnceLock<FxHashSet<TimerId>>,
    wait_groups: OnceLock<BTreeMap<GroupId, groups::Group>>,
    notified: OnceLock<FxHashMap<ConditionId, Notified>>,
    panics: OnceLock<Vec<panics::Panic<'t>>>,
    failures: OnceLock<Vec<failures::Failure<'t>>>,
    broken_invariants: OnceLock<Vec<invariants::Broken<'t>>>,
}

/// The key, in a trace header's `meta`, that says what identifies a leader.
///
/// The value is `term` for standard Raft. It is `term,peer` if a term may have several leaders by design. Each of those
/// needs a quorum, and voters prefer the larger peer id.
pub const LEADER_ID: &str = "leader-id";

impl<'t> Facts<'t> {
    /// Creates an empty cache for `trace`. `problems` are those returned when the trace was read.
    pub fn new(trace: &'t Trace, problems: &'t [Problem]) -> Self {
        Facts { trace, problems, cache: Cache::default() }
    }

    /// Computes the facts that the timeline viewer needs, on three threads. Happens-before is not among them.
    pub fn compute_for_view(&self) {
        // The holds take about as long as the waits with their RPCs. Whichever thread finishes first computes the rest.
        let holds = || (self.holds(), self.coverage(), self.roles());
        // Otherwise the first lane that shows a log's length would compute these, and all other lanes would wait.
        let logs = || (self.logs(), self.timeline());
        parallel::both(holds, || parallel::both(logs, || (self.waits(), self.roles(), self.coverage())));
        self.wait_graph();
    }

    /// Computes all facts, for tests of hostile input; a check computes what its detectors need.
    #[cfg(test)]
    pub(crate) fn compute(&self) {
        self.order();
        self.holds();
        self.waits();
        self.wait_graph();
        self.roles();
        self.rpcs();
        self.transfers();
        self.coverage();
        self.configs();
        self.ballots();
        self.logs();
        self.steps();
        self.timeline();
    }

    /// Returns the trace.
    pub fn trace(&self) -> &'t Trace {
        self.trace
    }

    /// Returns the problems found when the trace was read.
    pub fn problems(&self) -> &'t [Problem] {
        self.problems
    }

    /// Where events were lost, and which tasks and peers they may belong to.
    pub(crate) fn losses(&self) -> &Losses {
        self.cache.losses.get_or_init(|| Losses::new(self.trace, self.problems))
    }

    /// All peers of the test and cluster that `peer` belongs to.
    pub(crate) fn cluster_of(&self, peer: PeerId) -> &[PeerId] {
        let peers = self.trace.peers();
        let clusters = self.cache.clusters.get_or_init(|| {
            let mut clusters: FxHashMap<_, Vec<_>> = FxHashMap::default();
            peers.ids().for_each(|peer| clusters.entry(peers.scope(peer)).or_default().push(peer));
            clusters
        });
        &clusters[&peers.scope(peer)]
    }

    /// The channels that are sockets, and the peers that are listeners.
    pub fn sockets(&self) -> &Sockets {
        self.cache.sockets.get_or_init(|| Sockets::new(self.trace))
    }

    /// The stacks of tasks that had no event for a while.
    pub fn stacks(&self) -> &Stacks<'t> {
        self.cache.stacks.get_or_init(|| Stacks::new(self.trace))
    }

    /// When peers were killed.
    pub(crate) fn stops(&self) -> &Stops {
        self.cache.stops.get_or_init(|| Stops::new(self.trace))
    }

    /// Each peer's changes of term, role and vote.
    pub(crate) fn changes(&self) -> &Changes {
        self.cache.changes.get_or_init(|| Changes::new(self.trace))
    }

    /// The timers that start elections.
    pub(crate) fn election_timers(&self) -> &FxHashSet<TimerId> {
        self.cache.election_timers.get_or_init(|| raft::timers::election_timers(self.trace))
    }

    /// What each cluster has committed.
    pub(crate) fn commitments(&self) -> &Commitments {
        self.cache.commitments.get_or_init(|| Commitments::new(self))
    }

    /// The changes of each wait group.
    pub(crate) fn wait_groups(&self) -> &BTreeMap<GroupId, groups::Group> {
        self.cache.wait_groups.get_or_init(|| groups::all(self))
    }

    /// The notifications of each condition variable.
    pub(crate) fn notified(&self) -> &FxHashMap<ConditionId, Notified> {
        self.cache.notified.get_or_init(|| Notified::of(self))
    }

    /// The panics that ended a task.
    pub fn panics(&self) -> &[panics::Panic<'t>] {
        self.cache.panics.get_or_init(|| panics::panics(self))
    }

    /// The tests that failed.
    pub fn failures(&self) -> &[failures::Failure<'t>] {
        self.cache.failures.get_or_init(|| failures::failures(self.trace))
    }

    /// The program's own invariants that did not hold.
    pub(crate) fn broken_invariants(&self) -> &[invariants::Broken<'t>] {
        self.cache.broken_invariants.get_or_init(|| invariants::broken(self))
    }

    /// The happens-before order of the events.
    pub fn order(&self) -> &Order<'t> {
        self.cache.order.get_or_init(|| Order::lazy(self.trace))
    }

    /// Which task held which lock and for how long, and the peer that each lock belongs to.
    pub fn holds(&self) -> &Holds<'t> {
        self.cache.holds.get_or_init(|| Holds::new(self.trace, self.losses()))
    }

    /// Every wait of a task: what it waited for, and when the wait began and ended.
    pub fn waits(&self) -> &Waits<'t> {
        self.cache.waits.get_or_init(|| Waits::new(self.trace, self.losses(), self.rpcs()))
    }

    /// The tasks that held the lock during `wait`, the longest first. Other waits than those for a lock have none.
    pub fn holders(&self, wait: &Wait) -> Holders {
        Holders::new(self.trace, self.holds(), wait, sync::holders::MAX_HOLDS, &|event| self.trace.event(event).ts())
    }

    /// As [`Facts::holders`], but examines all holds, so it is for a few waits only. `time` gives the time of an event in ns.
    pub fn holders_on_clock(&self, wait: &Wait, time: &dyn Fn(EventId) -> u64) -> Holders {
        Holders::new(self.trace, self.holds(), wait, usize::MAX, time)
    }

    /// How certain it is that `wait` really blocks its task. A wait in a deadlock cycle is certain, because its task
    /// can do nothing else, whatever other calls from the same source line did.
    pub fn certainty(&self, wait: &Wait) -> Certainty {
        match self.waits().certainty(wait) {
            Certainty::Certain => Certainty::Certain,
            _ if self.wait_graph().is_in_cycle(wait) => Certainty::Certain,
            other => other,
        }
    }

    /// The wait-for graph at the end of the trace.
    pub fn wait_graph(&self) -> &WaitGraph {
        self.cache.wait_graph.get_or_init(|| WaitGraph::at_end(self))
    }

    /// The finished waits that were slow.
    pub(crate) fn slow_waits(&self) -> &SlowWaits<'t> {
        self.cache.slow_waits.get_or_init(|| SlowWaits::new(self))
    }

    /// Each peer's roles over time, and the peers that claimed to lead each term.
    pub fn roles(&self) -> &Roles {
        self.cache.roles.get_or_init(|| Roles::new(self.trace))
    }

    /// The completed Raft round trips.
    pub(crate) fn rounds(&self) -> &raft::rounds::Rounds {
        self.cache.rounds.get_or_init(|| raft::rounds::Rounds::new(self))
    }

    /// Each RPC with its outcome.
    pub fn rpcs(&self) -> &Rpcs<'t> {
        self.cache.rpcs.get_or_init(|| Rpcs::new(self.trace))
    }

    /// The values that peers send each other through channels.
    pub fn transfers(&self) -> &Transfers {
        self.cache.transfers.get_or_init(|| Transfers::new(self.trace))
    }

    /// The peers that receive a one-way message without an id, in order.
    pub(crate) fn receivers_without_ids(&self) -> &[PeerId] {
        self.cache.receivers_without_ids.get_or_init(|| rpc::receivers_without_ids(self.trace))
    }

    /// The only peer for which `task` has recorded events.
    pub fn peer_of_task(&self, task: TaskId) -> Option<PeerId> {
        *self.cache.peers_of_tasks.get_or_init(|| owners::peers_of_tasks(self.trace)).get(&task)?
    }

    /// The requests and replicas of services above Raft.
    pub(crate) fn service(&self) -> &service::Service<'t> {
        self.cache.service.get_or_init(|| service::Service::new(self))
    }

    /// What the trace does not show.
    pub fn coverage(&self) -> &Coverage {
        self.cache.coverage.get_or_init(|| Coverage::new(self.trace, self.problems))
    }

    /// For each peer, the first term from which the trace records everything that it did.
    pub fn accounts(&self) -> &Accounts {
        self.cache.accounts.get_or_init(|| Accounts::new(self.trace, self.coverage()))
    }

    /// The cluster membership, as each peer saw it over time.
    pub fn configs(&self) -> &Configs {
        self.cache.configs.get_or_init(|| Configs::new(self.trace, self.losses()))
    }

    /// The votes that the peers cast.
    pub fn ballots(&self) -> &Ballots {
        self.cache.ballots.get_or_init(|| Ballots::new(self.trace))
    }

    /// The contents of each peer's log at any event.
    pub fn logs(&self) -> &Logs {
        self.cache
            .logs
            .get_or_init(|| Logs::new(self.trace, self.coverage(), self.accounts(), self.losses(), self.stops()))
    }

    /// The Raft state at any event.
    pub(crate) fn timeline(&self) -> &raft::timeline::Timeline<'t> {
        self.cache.timeline.get_or_init(|| raft::timeline::Timeline::new(self))
    }

    /// The steps of commit and apply indexes and of snapshots, in the trace's order.
    pub fn advances(&self) -> &[Advance] {
        self.steps().expanded()
    }

    /// The peers that record a `commit`, `apply` or `snapshot` event without its index.
    pub(crate) fn unread_advances(&self) -> &BTreeSet<PeerId> {
        &self.steps().unread
    }

    /// As [`Facts::advances`], packed.
    pub(crate) fn steps(&self) -> &Advances {
        self.cache.advances.get_or_init(|| raft::advances::of(self.trace, self.losses()))
    }

    /// Whether some read-modify-write may be stale: neither happens-before nor a version count rules out a write by
    /// another task between the read and the write.
    pub(crate) fn has_uncounted_updates(&self) -> bool {
        *self.cache.uncounted_updates.get_or_init(|| state::updates::may_be_stale(self))
    }

    /// Whether `one` certainly came before `other`, either by happens-before or because one peer recorded them in an
    /// earlier and a later incarnation.
    pub fn precedes(&self, one: EventId, other: EventId) -> bool {
        let [from, to] = [one, other].map(|event| self.trace.event(event));
        let restarted = from.incarnation() < to.incarnation() && from.peer().is_some() && from.peer() == to.peer();
        restarted || self.order().before(one, other)
    }

    /// Whether a term may have several leaders by design, as the trace's [`LEADER_ID`] says.
    pub fn has_many_leaders(&self) -> bool {
        let mut recorded = self.trace.sources().iter().filter_map(|source| source.header.meta(LEADER_ID));
        recorded.any(|recorded| matches!(recorded, Value::Text(text) if text.contains(',')))
    }
}

/// Returns the number of each peer's cluster, indexed by peer. Clusters are numbered from 0.
pub(crate) fn clusters(trace: &Trace) -> Vec<u32> {
    let mut numbers: FxHashMap<PeerScope, u32> = FxHashMap::default();
    let scopes = trace.peers().ids().map(|peer| trace.peers().scope(peer));
    let number = |scope| {
        let next = numbers.len() as u32;
        *numbers.entry(scope).or_insert(next)
    };
    scopes.map(number).collect()
}
