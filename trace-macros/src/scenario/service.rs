//! The service of a scenario. It checks that all peers apply the same commands in order, and decides on snapshots.

use std::collections::BTreeMap;
use std::panic::Location;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, Thread};
use std::time::Duration;

use super::delays::{Delay, Lateness, Leg};
use super::record;

/// A sender may send nothing else until it has its reply, so a stale one waits for only this many polls.
const STALE_POLLS: usize = 80;
const STALE_POLL_TIME: Duration = Duration::from_millis(50);
/// The driver usually crashes a peer before it has lost more replies than this.
const USUAL_LOST_REPLIES: u64 = 4;
/// How long each further one takes. A call to a crashed peer takes time too, so a caller may retry it at once.
const LOST_REPLY_TIME: Duration = Duration::from_millis(20);

/// A broken check.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Failure {
    /// The analyzer decides by this, in `detect/src/recorded.rs`.
    cause: &'static str,
    why: String,
    /// The peer that has delivered something wrong, and the index of that.
    subject: Option<(u64, u64)>,
}

impl Failure {
    pub(super) fn new(cause: &'static str, why: String) -> Failure {
        Failure { cause, why, subject: None }
    }

    fn about(self, peer: usize, index: u64) -> Failure {
        Failure { subject: Some((peer as u64, index)), ..self }
    }

    /// Fails the test.
    #[track_caller]
    pub(super) fn raise(&self) -> ! {
        record::cause(self.cause, self.subject);
        panic!("{}", self.why);
    }
}

/// What all services share.
#[derive(Debug, Default)]
pub(super) struct Agreement {
    /// The commands are the numbers from 1 to this.
    pub(super) submitted: u64,
    /// What was first applied at each index. `None` is an entry of Raft's own.
    pub(super) log: Vec<Option<u64>>,
    /// By command, the index that its leader has returned, until the command is first applied.
    promised: BTreeMap<u64, u64>,
    pub(super) snapshot_period: Option<u64>,
    /// The first broken check.
    pub(super) failure: Option<Failure>,
    /// One for each start of a peer.
    pub(super) machines: Vec<Machine>,
    pub(super) lateness: Lateness,
    /// The term and the number of the latest leader that the driver has seen.
    pub(super) leader: (u64, usize),
    /// The thread to unpark when a peer must crash.
    pub(super) driver: Option<Thread>,
}

impl Agreement {
    /// Notes the index that a leader has returned for `command`. A peer may already have applied it.
    pub(super) fn promise(&mut self, command: u64, index: u64) {
        match self.log.iter().zip(1..).find(|(entry, _)| **entry == Some(command)) {
            None => _ = self.promised.insert(command, index),
            Some((_, actual)) if actual != index => {
                _ = self.failure.get_or_insert(broken_promise(command, index, "a peer", actual))
            }
            Some(_) => {}
        }
    }
}

fn broken_promise(command: u64, promised: u64, peer: &str, actual: u64) -> Failure {
    let why = format!(
        "the leader has returned index {promised} for command {command}, but {peer} applies it at index {actual}"
    );
    Failure::new("wrong-result", why)
}

/// Learns of each new index that a service reaches. It sees no repeated entry and no broken check.
pub(super) trait Observer: std::fmt::Debug + Send {
    fn applies(&self, index: u64, command: Option<u64>, line: &'static Location<'static>);
    fn skips_to(&self, index: u64, line: &'static Location<'static>);
}

#[derive(Debug, Default)]
pub(super) struct Machine {
    pub(super) observer: Option<Box<dyn Observer>>,
    peer: usize,
    is_restarted: bool,
    /// The disk had a snapshot in a format of the Raft's own, so the first entry shows where the service continues.
    has_unknown_start: bool,
    /// The index of the latest snapshot that it has restored.
    restored: u64,
    /// The index of the latest snapshot that its peer has told it not to install.
    refused: u64,
    pub(super) applied: u64,
    /// The highest index that it has applied. An old snapshot takes `applied` back below that.
    highest: u64,
    pub(super) slowness: Duration,
    pub(super) wants_snapshot: bool,
    pub(super) is_down: bool,
    /// Its peer crashes before a reply, when its disk has changed this many more times. 0 is never.
    pub(super) changes_until_crash: u64,
    /// Its peer has lost its last reply. The service goes on until the driver has crashed that peer.
    pub(super) is_crashing: bool,
    /// How many replies it has lost since.
    lost_replies: u64,
    /// What the disk held at its latest reply since that was planned.
    pub(super) disk: Option<Vec<u8>>,
}

impl Machine {
    /// Moves to `index`. Returns the observer if that is further than it has been.
    fn move_to(&mut self, index: u64) -> Option<&dyn Observer> {
        (self.applied, self.has_unknown_start) = (index, false);
        if index <= self.highest {
            return None;
        }
        self.highest = index;
        self.observer.as_deref()
    }

    #[track_caller]
    fn restore(&mut self, index: u64) {
        self.restored = index;
        if let Some(observer) = self.move_to(index) {
            observer.skips_to(index, Location::caller());
        }
    }

    fn check_order(&self, index: u64) -> Option<Failure> {
        let Machine { peer, applied, highest, refused, .. } = *self;
        if (1..=applied + 1).contains(&index) {
            return None;
        }
        Some(if index > 0 && applied < highest {
            let why = format!(
                "peer {peer} delivers the snapshot of index {applied} after index {highest}, and then applies index {index}"
            );
            Failure::new("snapshot-order", why)
        } else if index == refused + 1 {
            let why = format!(
                "peer {peer} refuses the snapshot of index {refused} when its service asks, and then applies index {index} \
                 after index {applied}"
            );
            Failure::new("wrong-delivery", why)
        } else if applied == 0 && self.is_restarted {
            let why =
                format!("peer {peer} applies index {index} first, but its service got no snapshot when it restarted");
            Failure::new("wrong-delivery", why)
        } else if applied > 0 && applied == self.restored {
            let why = format!("peer {peer} applies index {index} after the snapshot of index {applied}");
            Failure::new("snapshot-order", why)
        } else {
            Failure::new("wrong-delivery", format!("peer {peer} applies index {index} after index {applied}"))
        })
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Shared(Arc<Mutex<Agreement>>);

impl Shared {
    pub(super) fn lock(&self) -> MutexGuard<'_, Agreement> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn new_service(&self, peer: usize) -> Service {
        let machines = &mut self.lock().machines;
        let is_restarted = machines.iter().any(|machine| machine.peer == peer);
        machines.push(Machine { peer, is_restarted, ..Machine::default() });
        Service { peer, machine: machines.len() - 1, shared: self.clone() }
    }
}

/// The state machine of one peer, from its start to its crash. A broken check fails the scenario's test.
#[derive(Clone, Debug)]
pub struct Service {
    peer: usize,
    pub(super) machine: usize,
    pub(super) shared: Shared,
}

impl Service {
    /// Applies an entry. `command` is `None` if Raft has added the entry for itself. This may block for some time.
    ///
    /// Returns whether the caller should now give [`Service::snapshot`] to its peer.
    #[track_caller]
    pub fn apply(&self, index: u64, command: Option<u64>) -> bool {
        let mut all = self.shared.lock();
        let is_known = (1..=all.log.len() as u64 + 1).contains(&index);
        let machine = &mut all.machines[self.machine];
        if machine.has_unknown_start && is_known {
            machine.restore(index - 1);
        }
        let Machine { applied, slowness, is_down, .. } = all.machines[self.machine];
        // A log may begin with a placeholder.
        let is_placeholder = index == 0 && (applied == 0 || command.is_none());
        if is_down || all.failure.is_some() || is_placeholder {
            return false;
        }
        let failure =
            all.machines[self.machine].check_order(index).or_else(|| self.check_command(&all, index, command));
        all.failure = failure.map(|failure| failure.about(self.peer, index));
        if all.failure.is_some() || index <= applied {
            return false;
        }
        if index > all.log.len() as u64 {
            all.log.push(command);
        }
        if let Some(command) = command {
            all.promised.remove(&command);
        }
        let is_due = all.snapshot_period.is_some_and(|period| (index + self.peer as u64).is_multiple_of(period));
        let machine = &mut all.machines[self.machine];
        if let Some(observer) = machine.move_to(index) {
            observer.applies(index, command, Location::caller());
        }
        let wants_snapshot = std::mem::take(&mut machine.wants_snapshot) || is_due;
        drop(all);
        std::thread::sleep(slowness);
        wants_snapshot && self.is_running()
    }

    fn check_command(&self, all: &Agreement, index: u64, command: Option<u64>) -> Option<Failure> {
        let name = |command: Option<u64>| command.map_or("no command".into(), |number| format!("command {number}"));
        let peer = self.peer;
        let reason = if command.is_some_and(|command| !(1..=all.submitted).contains(&command)) {
            "which was never submitted".into()
        } else if let Some(earlier) = all.log.get(index as usize - 1).filter(|earlier| **earlier != command) {
            format!("where {} was applied before", name(*earlier))
        } else {
            let promised = all.promised.get(&command?).filter(|promised| **promised != index)?;
            return Some(broken_promise(command?, *promised, &format!("peer {peer}"), index));
        };
        Some(Failure::new("wrong-command", format!("peer {peer} applies {} at index {index}, {reason}", name(command))))
    }

    /// Whether its peer has not crashed.
    pub fn is_running(&self) -> bool {
        !self.shared.lock().machines[self.machine].is_down
    }

    /// Returns the times for which a message must wait, one after the other. It belongs to an RPC from this service's
    /// peer to `callee`. Take the next time only after the previous one has passed.
    pub fn delays(&self, callee: usize, method: &str, leg: Leg) -> Box<dyn Iterator<Item = Duration> + Send> {
        let mut all = self.shared.lock();
        match all.lateness.draw([self.peer, callee], method, leg) {
            Delay::For(time) => Box::new(Some(time).filter(|time| !time.is_zero()).into_iter()),
            Delay::Stale => {
                let (Service { peer, shared, .. }, (sent_in, _)) = (self.clone(), all.leader);
                let is_held = move || {
                    let all = shared.lock();
                    let leads_again = all.leader.0 > sent_in && all.leader.1 == peer;
                    all.lateness.stale_percent > 0 && !leads_again
                };
                Box::new((0..STALE_POLLS).take_while(move |_| is_held()).map(|_| STALE_POLL_TIME))
            }
        }
    }

    /// Call this when a handler of its peer has returned. `disk` reads what that peer has persisted.
    ///
    /// If it returns true, the reply must be lost. [`Cluster::crash`](super::Cluster::crash) follows. This may block for
    /// some time until then.
    pub fn crashes_before_reply(&self, disk: impl FnOnce() -> Vec<u8>) -> bool {
        let is_planned = self.shared.lock().machines[self.machine].changes_until_crash > 0;
        let disk = is_planned.then(disk);
        let mut guard = self.shared.lock();
        let all = &mut *guard;
        let machine = &mut all.machines[self.machine];
        if machine.changes_until_crash > 0 && machine.disk.is_some() && disk.is_some() && machine.disk != disk {
            machine.changes_until_crash -= 1;
            machine.is_crashing = machine.changes_until_crash == 0;
            all.driver.iter().for_each(Thread::unpark);
        }
        machine.disk = disk;
        if !machine.is_crashing {
            return false;
        }
        machine.lost_replies += 1;
        if machine.lost_replies > USUAL_LOST_REPLIES {
            // The driver is inside a call of a peer, or such a call has parked and so consumed the first wake-up.
            all.driver.iter().for_each(Thread::unpark);
            drop(guard);
            thread::sleep(LOST_REPLY_TIME);
        }
        true
    }

    /// Returns its state.
    pub fn snapshot(&self) -> String {
        self.shared.lock().machines[self.machine].applied.to_string()
    }

    /// Notes that its peer has delivered the snapshot of `index`, and then told it not to install that.
    pub fn note_refusal(&self, index: u64) {
        self.shared.lock().machines[self.machine].refused = index;
    }

    /// Replaces its state with a snapshot. `index` is that of the snapshot's last entry, if Raft has stated it.
    #[track_caller]
    pub fn restore(&self, index: Option<u64>, snapshot: &[u8]) {
        let mut all = self.shared.lock();
        if all.machines[self.machine].is_down || all.failure.is_some() {
            return;
        }
        let own = if snapshot.is_empty() { Some(0) } else { String::from_utf8_lossy(snapshot).parse().ok() };
        let peer = self.peer;
        let machine = &mut all.machines[self.machine];
        let is_from_disk = index.is_none() && machine.is_restarted && machine.highest == 0;
        machine.has_unknown_start = own.is_none() && is_from_disk;
        if machine.has_unknown_start {
            return;
        }
        match (own.filter(|own| *own <= all.log.len() as u64), index) {
            (None, _) => {
                let why = format!("peer {peer} delivers a snapshot that no service has taken");
                all.failure = Some(Failure::new("wrong-delivery", why).about(peer, index.unwrap_or(0)));
            }
            (Some(own), Some(index)) if own != index => {
                let why = format!("peer {peer} delivers the snapshot of index {own} as that of index {index}");
                all.failure = Some(Failure::new("wrong-delivery", why).about(peer, index));
            }
            (Some(own), _) => all.machines[self.machine].restore(own),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_crashes_before_the_reply_that_follows_a_change_of_its_disk() {
        let shared = Shared::default();
        let service = shared.new_service(0);
        assert!(!service.crashes_before_reply(|| vec![0]));
        shared.lock().machines[0].changes_until_crash = 2;
        let crashes = [1, 2, 2, 3, 3].map(|state| service.crashes_before_reply(|| vec![state]));
        assert_eq!(crashes, [false, false, false, true, true]);
        service.apply(1, None);
        assert_eq!(service.snapshot(), "1", "the peer can still take a snapshot");
    }

    #[test]
    fn a_command_that_is_applied_before_its_leader_returns_must_have_the_returned_index() {
        let shared = Shared::default();
        shared.lock().submitted = 1;
        shared.new_service(0).apply(1, Some(1));
        shared.lock().promise(1, 1);
        assert_eq!(shared.lock().failure, None);
        shared.lock().promise(1, 2);
        assert!(shared.lock().failure.as_ref().unwrap().why.ends_with("a peer applies it at index 1"));
    }

    fn act(shared: &Shared, services: &mut [Service], action: &str) {
        let words = Vec::from_iter(action.split(' '));
        let number = |at: usize| words[at].parse::<u64>().unwrap();
        let peer = number(1) as usize;
        match words[0] {
            "promise" => shared.lock().promise(number(2), number(3)),
            "apply" => _ = services[peer].apply(number(2), Some(number(3)).filter(|command| *command > 0)),
            "deliver" => services[peer].restore(Some(number(2)), words[3].as_bytes()),
            "refuse" => services[peer].note_refusal(number(2)),
            "restart" => {
                services[peer] = shared.new_service(peer);
                services[peer].restore(None, words.get(2).unwrap_or(&"").as_bytes());
            }
            _ => panic!("invalid action `{action}`"),
        }
    }

    #[test]
    fn the_checks_agree_with_the_vectors_that_go_also_reads() {
        let lines = include_str!("checks.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
        assert!(lines.clone().count() > 10);
        for line in lines {
            let (actions, expected) = line.split_once(" => ").unwrap();
            let shared = Shared::default();
            shared.lock().submitted = 3;
            let mut services = [0, 1].map(|peer| shared.new_service(peer));
            for action in format!("apply 0 1 1, apply 0 2 2, {actions}").split(", ") {
                act(&shared, &mut services, action);
            }
            let failure = shared.lock().failure.clone().map_or("passes".into(), |failure| failure.why);
            assert!(failure.contains(expected), "{line}: {failure}");
        }
    }
}
