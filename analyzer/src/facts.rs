//! What several detectors ask of a trace, each computed once, when it is first asked for.

mod accounts;
mod advances;
mod ballots;
mod configs;
mod coverage;
mod guesses;
mod holds;
mod list;
mod lives;
mod logs;
mod losses;
mod packed;
mod roles;
pub(crate) mod rounds;
mod rpcs;
mod states;
pub(crate) mod stops;
#[cfg(test)]
mod tests;
mod updates;
mod wait_graph;
mod waits;

use std::collections::BTreeSet;
use std::sync::OnceLock;

use peerscope_format::value::Value;
use rustc_hash::FxHashMap;

pub use self::accounts::Accounts;
use self::advances::Advances;
pub use self::advances::{Advance, Mark, Step as Advanced};
pub use self::ballots::{Ballot, Ballots};
pub(crate) use self::ballots::{Voted, vote_term};
pub use self::configs::{Config, Configs};
pub use self::coverage::{Coverage, PeerCoverage};
pub use self::guesses::Guesses;
pub use self::holds::{Hold, Holds, Mode, Policy};
pub use self::list::{List, Store};
pub use self::logs::{Digest, Entry, Log, Logs, Rewrite, Slot};
use self::losses::Losses;
pub use self::roles::{Claim, Role, Roles};
pub use self::rpcs::{Rpc, Rpcs};
pub(crate) use self::states::{Link, PeerState, PeerStates, STATE_KINDS};
use self::stops::Stops;
pub use self::wait_graph::{Blocker, Cycle, Outlook, Root, Step, Stuck, WaitGraph};
pub(crate) use self::wait_graph::{Unpolled, blocked_thread, doubts, wanted};
pub use self::waits::{Certainty, WAITING_KINDS, Wait, WaitOn, Waits};
use crate::model::{EventId, PeerId, PeerScope, Trace};
use crate::order::Order;
use crate::read::Problem;

/// The facts of one trace. Shared by detectors, also between threads.
pub struct Facts<'t> {
    trace: &'t Trace,
    problems: &'t [Problem],
    stops: OnceLock<Stops>,
    losses: OnceLock<Losses>,
    order: OnceLock<Order<'t>>,
    holds: OnceLock<Holds<'t>>,
    waits: OnceLock<Waits<'t>>,
    wait_graph: OnceLock<WaitGraph>,
    roles: OnceLock<Roles>,
    rounds: OnceLock<rounds::Rounds>,
    rpcs: OnceLock<Rpcs<'t>>,
    coverage: OnceLock<Coverage>,
    accounts: OnceLock<Accounts>,
    configs: OnceLock<Configs>,
    ballots: OnceLock<Ballots>,
    logs: OnceLock<Logs>,
    advances: OnceLock<Advances>,
    uncounted_updates: OnceLock<bool>,
}

/// The key of a header's `meta` that says what makes a leader unique: `term`, as in Raft, or `term,peer` where a term
/// may have several leaders by design, each of which needs a quorum that prefers the larger peer.
pub const LEADER_ID: &str = "leader-id";

impl<'t> Facts<'t> {
    /// The facts of `trace`, none computed yet; `problems` are what reading it said.
    pub fn new(trace: &'t Trace, problems: &'t [Problem]) -> Self {
        Facts {
            trace,
            problems,
            stops: OnceLock::new(),
            losses: OnceLock::new(),
            order: OnceLock::new(),
            holds: OnceLock::new(),
            waits: OnceLock::new(),
            wait_graph: OnceLock::new(),
            roles: OnceLock::new(),
            rounds: OnceLock::new(),
            rpcs: OnceLock::new(),
            coverage: OnceLock::new(),
            accounts: OnceLock::new(),
            configs: OnceLock::new(),
            ballots: OnceLock::new(),
            logs: OnceLock::new(),
            advances: OnceLock::new(),
            uncounted_updates: OnceLock::new(),
        }
    }

    /// Computes what a picture of the trace shows (all but the order), on three threads.
    pub fn compute_for_view(&self) {
        std::thread::scope(|scope| {
            // The holds take about as long as the waits with their RPCs; of the rest, each is computed by who is free first.
            scope.spawn(|| (self.holds(), self.coverage(), self.roles()));
            // The first lane that shows how far a log is would make all others wait for this.
            scope.spawn(|| self.logs());
            self.waits();
            self.roles();
            self.coverage();
        });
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
        self.coverage();
        self.configs();
        self.ballots();
        self.logs();
        self.advances();
    }

    /// The trace itself.
    pub fn trace(&self) -> &'t Trace {
        self.trace
    }

    /// What reading the trace said.
    pub fn problems(&self) -> &'t [Problem] {
        self.problems
    }

    /// Where events are missing, and whose.
    pub(crate) fn losses(&self) -> &Losses {
        self.losses.get_or_init(|| Losses::new(self.trace, self.problems))
    }

    /// When peers were killed.
    pub(crate) fn stops(&self) -> &Stops {
        self.stops.get_or_init(|| Stops::new(self.trace))
    }

    /// Happens-before.
    pub fn order(&self) -> &Order<'t> {
        self.order.get_or_init(|| Order::new(self.trace))
    }

    /// Who held which lock, from when to when; and whose the locks are.
    pub fn holds(&self) -> &Holds<'t> {
        self.holds.get_or_init(|| Holds::new(self.trace, self.losses()))
    }

    /// Who waited for what, from when to when.
    pub fn waits(&self) -> &Waits<'t> {
        self.waits.get_or_init(|| Waits::new(self.trace, self.losses(), self.rpcs()))
    }

    /// How sure it is that `wait` is one. In a circle it is: its task can do nothing else, whatever other calls from the
    /// same place did.
    pub fn certainty(&self, wait: &Wait) -> Certainty {
        match self.waits().certainty(wait) {
            Certainty::Certain => Certainty::Certain,
            _ if self.wait_graph().is_in_cycle(wait) => Certainty::Certain,
            other => other,
        }
    }

    /// Who waits for whom at the end of the trace.
    pub fn wait_graph(&self) -> &WaitGraph {
        self.wait_graph.get_or_init(|| WaitGraph::at_end(self))
    }

    /// Who had which role, and who claimed to lead which term.
    pub fn roles(&self) -> &Roles {
        self.roles.get_or_init(|| Roles::new(self.trace))
    }

    /// The completed Raft round trips.
    pub(crate) fn rounds(&self) -> &rounds::Rounds {
        self.rounds.get_or_init(|| rounds::Rounds::new(self))
    }

    /// Each RPC with its fate.
    pub fn rpcs(&self) -> &Rpcs<'t> {
        self.rpcs.get_or_init(|| Rpcs::new(self.trace))
    }

    /// What the trace does not show.
    pub fn coverage(&self) -> &Coverage {
        self.coverage.get_or_init(|| Coverage::new(self.trace, self.problems))
    }

    /// From which term on the trace shows all that a peer did.
    pub fn accounts(&self) -> &Accounts {
        self.accounts.get_or_init(|| Accounts::new(self.trace, self.coverage()))
    }

    /// Who votes, in whose view.
    pub fn configs(&self) -> &Configs {
        self.configs.get_or_init(|| Configs::new(self.trace, self.losses()))
    }

    /// Who voted for whom.
    pub fn ballots(&self) -> &Ballots {
        self.ballots.get_or_init(|| Ballots::new(self.trace))
    }

    /// Which entry stood where in whose log.
    pub fn logs(&self) -> &Logs {
        self.logs.get_or_init(|| Logs::new(self.trace, self.coverage(), self.accounts(), self.losses(), self.stops()))
    }

    /// The steps of commit and apply indexes and of snapshots, in the trace's order.
    pub fn advances(&self) -> &[Advance] {
        &self.all_advances().steps
    }

    /// Who writes `commit`, `apply` or `snapshot` and does not say up to which index.
    pub(crate) fn unread_advances(&self) -> &BTreeSet<PeerId> {
        &self.all_advances().unread
    }

    fn all_advances(&self) -> &Advances {
        self.advances.get_or_init(|| advances::of(self.trace, self.losses()))
    }

    /// Whether a task writes what it has read before, and neither the trace's order nor a count says that nobody wrote in between.
    pub(crate) fn has_uncounted_updates(&self) -> bool {
        *self.uncounted_updates.get_or_init(|| updates::may_be_stale(self))
    }

    /// Whether `one` certainly came before `other`: by happens-before, or since one peer wrote them in two
    /// incarnations.
    pub fn precedes(&self, one: EventId, other: EventId) -> bool {
        let [from, to] = [one, other].map(|event| self.trace.event(event));
        let restarted = from.incarnation() < to.incarnation() && from.peer().is_some() && from.peer() == to.peer();
        restarted || self.order().before(one, other)
    }

    /// Whether a term may have several leaders by design, as the trace's [`LEADER_ID`] says.
    pub fn has_many_leaders(&self) -> bool {
        let mut said = self.trace.sources().iter().filter_map(|source| source.header.meta(LEADER_ID));
        said.any(|said| matches!(said, Value::Text(text) if text.contains(',')))
    }
}

/// By peer: the number of its cluster, from 0.
pub(crate) fn clusters(trace: &Trace) -> Vec<u32> {
    let mut numbers: FxHashMap<PeerScope, u32> = FxHashMap::default();
    let scopes = trace.peers().ids().map(|peer| trace.peers().scope(peer));
    let number = |scope| {
        let next = numbers.len() as u32;
        *numbers.entry(scope).or_insert(next)
    };
    scopes.map(number).collect()
}
