//! Finds, for the in-process watchdog, the chains of overdue waits.
//!
//! This is the part of the analyzer's rule that slots and a [`History`] allow. A wait is *late* once it has lasted for
//! the watchdog's duration, and *owed* if its task has work that it cannot finish. An owed wait is followed from task
//! to task, and dropped if it leads to one that is still at work.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, HashSet};

use peerscope_format::vocabulary::Kind;

use super::hangs::Waits;
use super::history::{History, Request};
use super::picture::{MAX_REPORTED, On, Picture, Task, Wait};

/// No wait is overdue before it has lasted this long.
const OVERDUE_NS: u64 = 1_000_000_000;

/// A task with a late wait.
#[derive(Clone, Copy)]
pub(super) struct Link<'p> {
    pub(super) id: &'p str,
    pub(super) task: &'p Task,
    pub(super) wait: &'p Wait,
    /// The request, if it waits for a reply.
    pub(super) request: Option<&'p Request>,
}

/// A task that holds a lock.
#[derive(Clone, Copy)]
pub(super) struct Holder<'p> {
    pub(super) id: &'p str,
    pub(super) task: &'p Task,
    since: u64,
    src: Option<&'p str>,
}

/// A chain of overdue waits. It stands for all chains that end at the same line.
pub(super) struct Chain<'p> {
    /// Each depends on the next.
    pub(super) links: Vec<Link<'p>>,
    /// The task on which the last link depends, if that holds a lock and is in no recorded wait.
    pub(super) silent_holder: Option<Holder<'p>>,
    /// How many more tasks wait in the chains that it stands for.
    pub(super) others: usize,
}

impl<'p> Chain<'p> {
    fn last(&self) -> Link<'p> {
        self.links[self.links.len() - 1]
    }

    /// The line at which it ends.
    pub(super) fn line(&self) -> Option<String> {
        self.silent_holder.map_or(self.last().wait.src.as_deref(), |holder| holder.src).map(str::to_owned)
    }
}

/// What a late wait depends on.
enum Next<'p> {
    Late(Link<'p>),
    SilentHolder(Holder<'p>),
    /// A task that is at work or idle, or a queue that moves.
    NothingStuck,
    Unknown,
}

/// The late waits of a picture.
pub(super) struct Late<'p> {
    picture: &'p Picture,
    history: &'p History,
    /// By task.
    links: BTreeMap<&'p str, Link<'p>>,
    /// By lock.
    holders: HashMap<&'p str, Vec<Holder<'p>>>,
    /// By RPC: the task that handles it.
    handlers: HashMap<&'p str, &'p str>,
}

impl<'p> Late<'p> {
    /// Finds the waits that have lasted for `after` ns.
    pub(super) fn new(picture: &'p Picture, history: &'p History, after: u64) -> Self {
        let mut late =
            Late { picture, history, links: BTreeMap::new(), holders: HashMap::new(), handlers: HashMap::new() };
        for (id, task) in &picture.tasks {
            for (lock, since, src) in &task.holds {
                late.holders.entry(lock).or_default().push(Holder { id, task, since: *since, src: src.as_deref() });
            }
            if let Some(rpc) = &task.handles {
                late.handlers.insert(rpc, id);
            }
            if let Some(link) = late.link(id, task, after.max(OVERDUE_NS)) {
                late.links.insert(id, link);
            }
        }
        late
    }

    fn link(&self, id: &'p str, task: &'p Task, limit: u64) -> Option<Link<'p>> {
        if task.has_ended || !task.waits.iter().all(|wait| self.picture.has_lasted(wait, limit)) {
            return None;
        }
        // Of the cases of a select, an external channel is only the way out.
        let wait =
            task.waits.iter().min_by_key(|wait| (!self.is_for_resource(wait), self.picture.is_external(wait)))?;
        let request = self.history.request(id, wait.since).filter(|_| self.is_for_first_value(wait));
        Some(Link { id, task, wait, request })
    }

    fn is_for_resource(&self, wait: &Wait) -> bool {
        match &wait.on {
            _ if self.picture.is_external(wait) => false,
            On::Lock(_) | On::Other(Kind::ChanSend, _) => true,
            On::Other(Kind::SemWait, semaphore) => self.picture.pools.contains(semaphore),
            _ => false,
        }
    }

    /// A reply is the first value on its channel. Any other is a worker's next job.
    fn is_for_first_value(&self, wait: &Wait) -> bool {
        let On::Other(Kind::ChanRecv, channel) = &wait.on else { return false };
        !self.picture.is_external(wait) && self.history.receivers(channel).is_none()
    }

    fn is_owed(&self, link: &Link<'_>) -> bool {
        let is_handler = link.task.handles.as_ref().is_some_and(|rpc| self.history.is_unanswered(rpc));
        is_handler || link.request.is_some() || self.is_for_resource(link.wait)
    }

    /// The waits that may be overdue, and that only a history from after their start can decide.
    pub(super) fn suspects(&self) -> impl Iterator<Item = (String, u64)> {
        let may_be_owed = |link: &&Link<'_>| {
            link.task.handles.is_some() || self.is_for_resource(link.wait) || self.is_for_first_value(link.wait)
        };
        let suspects = self.links.values().filter(may_be_owed);
        let suspects = suspects.filter(|link| !link.task.is_daemon && !self.is_behind_idle_worker(link));
        suspects.map(|link| (link.id.to_owned(), link.wait.since))
    }

    /// The longest chain for each line at which chains end, except those that end in a `hung` wait.
    pub(super) fn chains(&self, hung: &Waits) -> Vec<Chain<'p>> {
        let may_wait_forever =
            |task: &Task| task.is_daemon || task.peer.as_ref().is_some_and(|peer| self.history.has_stopped(peer));
        let starts = self.links.values().filter(|link| self.is_owed(link) && !may_wait_forever(link.task));
        let mut chains = Vec::from_iter(starts.filter_map(|start| self.chain(*start)));
        chains.retain(|chain| !hung.contains(&(chain.last().id.to_owned(), chain.last().wait.since)));
        chains.sort_by_key(|chain| Reverse(chain.links.len()));

        let mut groups = BTreeMap::new();
        for chain in chains {
            let ids = Vec::from_iter(chain.links.iter().map(|link| link.id));
            let (_, tasks) = groups.entry(chain.line()).or_insert((chain, HashSet::new()));
            tasks.extend(ids);
        }
        groups.into_values().map(|(chain, tasks)| Chain { others: tasks.len() - chain.links.len(), ..chain }).collect()
    }

    /// Follows `start` to the end of its chain. Returns `None` if nothing is stuck there.
    fn chain(&self, start: Link<'p>) -> Option<Chain<'p>> {
        let mut chain = Chain { links: vec![start], silent_holder: None, others: 0 };
        while chain.links.len() < MAX_REPORTED {
            match self.next(&chain.last()) {
                Next::Late(link) => {
                    if let Some(first) = chain.links.iter().position(|earlier| earlier.id == link.id) {
                        close_cycle(&mut chain.links[first..]);
                        break;
                    }
                    chain.links.push(link);
                }
                Next::SilentHolder(holder) => return Some(Chain { silent_holder: Some(holder), ..chain }),
                Next::NothingStuck => return None,
                Next::Unknown => break,
            }
        }
        Some(chain)
    }

    fn next(&self, link: &Link<'p>) -> Next<'p> {
        let task = |id: &str| self.links.get(id).map_or(Next::NothingStuck, |link| Next::Late(*link));
        if let Some(request) = link.request {
            return self.server(link, request);
        }
        match &link.wait.on {
            On::Lock(_) if self.is_behind_idle_worker(link) => Next::NothingStuck,
            On::Lock(_) => self.holder(link),
            On::Task(child) => task(child),
            On::Call { rpc, .. } => self.handlers.get(rpc.as_str()).map_or(Next::Unknown, |handler| task(handler)),
            On::Other(_, object) if self.history.moves(object) => Next::NothingStuck,
            On::Other(Kind::ChanSend, channel) => self.stuck_receiver(link, channel).map_or(Next::Unknown, Next::Late),
            On::Other(..) => Next::Unknown,
        }
    }

    /// The holders of the lock for which `link` waits.
    fn holders(&self, link: &Link<'_>) -> &[Holder<'p>] {
        let On::Lock(lock) = &link.wait.on else { return &[] };
        self.holders.get(lock.as_str()).map_or(&[], Vec::as_slice)
    }

    fn holder(&self, link: &Link<'_>) -> Next<'p> {
        let holders = self.holders(link);
        if let Some(late) = holders.iter().find_map(|holder| self.links.get(holder.id)) {
            return Next::Late(*late);
        }
        let is_silent = |it: &&Holder<'_>| it.task.waits.is_empty() && self.history.is_silent(it.id, it.since);
        holders.iter().find(is_silent).map_or(Next::NothingStuck, |holder| Next::SilentHolder(*holder))
    }

    /// Whether the holder waits for a job, under a lock that it took at the line at which `link` waits for it. That is
    /// how a pool shares a receiver.
    fn is_behind_idle_worker(&self, link: &Link<'_>) -> bool {
        self.holders(link).iter().any(|holder| {
            let waits_for_job = holder.task.waits.iter().any(|wait| matches!(wait.on, On::Other(Kind::ChanRecv, _)));
            let is_owed = self.links.get(holder.id).is_some_and(|holder| self.is_owed(holder));
            holder.src == link.wait.src.as_deref() && waits_for_job && !is_owed
        })
    }

    /// What the reply to `request` depends on. The history has the receivers of its channel, but not which one took it.
    fn server(&self, link: &Link<'_>, request: &Request) -> Next<'p> {
        if let Some(server) = self.stuck_receiver(link, &request.channel) {
            return Next::Late(server);
        }
        let is_at_work = |id: &String| {
            self.picture.tasks.get(id).is_some_and(|task| !task.has_ended) && !self.links.contains_key(id.as_str())
        };
        let is_served = self.history.receivers(&request.channel).is_some_and(|tasks| tasks.iter().any(is_at_work));
        if is_served { Next::NothingStuck } else { Next::Unknown }
    }

    /// Another task that receives from `channel`. It may be one of many, so it counts only if its own wait is owed.
    fn stuck_receiver(&self, link: &Link<'_>, channel: &str) -> Option<Link<'p>> {
        let mut late = self.history.receivers(channel)?.iter().filter_map(|id| self.links.get(id.as_str()));
        late.find(|receiver| receiver.id != link.id && self.is_owed(receiver)).copied()
    }
}

/// Ends `cycle` at the wait that most likely is the bug: one under a lock, for something other than a lock.
fn close_cycle(cycle: &mut [Link<'_>]) {
    let rank = |link: &Link<'_>| {
        (matches!(link.wait.on, On::Lock(_) | On::Task(_)), link.task.holds.is_empty(), link.wait.since)
    };
    let end = (0..cycle.len()).min_by_key(|place| rank(&cycle[*place])).unwrap_or(0);
    cycle.rotate_left(end + 1);
}
