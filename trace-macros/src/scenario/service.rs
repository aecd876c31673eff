//! The service of a scenario. It checks that all peers apply the same commands in order, and decides on snapshots.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::delays::{Delay, Lateness, Leg};

/// A sender may send nothing else until it has its reply, so a stale one waits for only this many polls.
const STALE_POLLS: usize = 80;
const STALE_POLL_TIME: Duration = Duration::from_millis(50);

/// What all services share.
#[derive(Debug, Default)]
pub(super) struct Agreement {
    /// The commands are the numbers from 1 to this.
    pub(super) submitted: u64,
    /// What was first applied at each index. `None` is an entry of Raft's own.
    pub(super) log: Vec<Option<u64>>,
    pub(super) snapshot_period: Option<u64>,
    /// The first broken check.
    pub(super) failure: Option<String>,
    /// One for each start of a peer.
    pub(super) machines: Vec<Machine>,
    pub(super) lateness: Lateness,
    /// The term and the number of the latest leader that the driver has seen.
    pub(super) leader: (u64, usize),
}

#[derive(Debug, Default)]
pub(super) struct Machine {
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
    /// What the disk held at its latest reply since that was planned.
    pub(super) disk: Option<Vec<u8>>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Shared(Arc<Mutex<Agreement>>);

impl Shared {
    pub(super) fn lock(&self) -> MutexGuard<'_, Agreement> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn new_service(&self, peer: usize) -> Service {
        let machines = &mut self.lock().machines;
        machines.push(Machine::default());
        Service { peer, machine: machines.len() - 1, shared: self.clone() }
    }
}

/// The state machine of one peer, from its start to its crash. A broken check fails the scenario's test.
#[derive(Clone, Debug)]
pub struct Service {
    peer: usize,
    pub(super) machine: usize,
    shared: Shared,
}

impl Service {
    /// Applies an entry. `command` is `None` if Raft has added the entry for itself. This may block for some time.
    ///
    /// Returns whether the caller should now give [`Service::snapshot`] to its peer.
    pub fn apply(&self, index: u64, command: Option<u64>) -> bool {
        let mut all = self.shared.lock();
        let Machine { applied, slowness, is_down, .. } = all.machines[self.machine];
        // A log may begin with a placeholder.
        if is_down || all.failure.is_some() || index == 0 && applied == 0 {
            return false;
        }
        all.failure = self.check(&all, index, command);
        if all.failure.is_some() || index <= applied {
            return false;
        }
        if index > all.log.len() as u64 {
            all.log.push(command);
        }
        let is_due = all.snapshot_period.is_some_and(|period| (index + self.peer as u64).is_multiple_of(period));
        let machine = &mut all.machines[self.machine];
        (machine.applied, machine.highest) = (index, index.max(machine.highest));
        let wants_snapshot = std::mem::take(&mut machine.wants_snapshot) || is_due;
        drop(all);
        std::thread::sleep(slowness);
        wants_snapshot && self.is_running()
    }

    fn check(&self, all: &Agreement, index: u64, command: Option<u64>) -> Option<String> {
        let name = |command: Option<u64>| command.map_or("no command".into(), |number| format!("command {number}"));
        let (peer, Machine { applied, highest, .. }) = (self.peer, &all.machines[self.machine]);
        if index > applied + 1 && applied < highest {
            let snapshot = format!("the snapshot of index {applied} after index {highest}");
            return Some(format!("peer {peer} delivers {snapshot}, and then applies index {index}"));
        } else if index == 0 || index > applied + 1 {
            return Some(format!("peer {peer} applies index {index} after index {applied}"));
        }
        let reason = if command.is_some_and(|command| !(1..=all.submitted).contains(&command)) {
            "which was never submitted".into()
        } else {
            let earlier = all.log.get(index as usize - 1).filter(|earlier| **earlier != command)?;
            format!("where {} was applied before", name(*earlier))
        };
        Some(format!("peer {peer} applies {} at index {index}, {reason}", name(command)))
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
                let leads_again =
                    move || matches!(shared.lock().leader, (term, leader) if term > sent_in && leader == peer);
                Box::new((0..STALE_POLLS).take_while(move |_| !leads_again()).map(|_| STALE_POLL_TIME))
            }
        }
    }

    /// Call this when a handler of its peer has returned. `disk` reads what that peer has persisted.
    ///
    /// If it returns true, the reply must be lost. [`Cluster::crash`](super::Cluster::crash) follows.
    pub fn crashes_before_reply(&self, disk: impl FnOnce() -> Vec<u8>) -> bool {
        let is_planned = self.shared.lock().machines[self.machine].changes_until_crash > 0;
        let disk = is_planned.then(disk);
        let machine = &mut self.shared.lock().machines[self.machine];
        if machine.changes_until_crash > 0 && machine.disk.is_some() && disk.is_some() && machine.disk != disk {
            machine.changes_until_crash -= 1;
            machine.is_crashing = machine.changes_until_crash == 0;
        }
        machine.disk = disk;
        machine.is_crashing
    }

    /// Returns its state.
    pub fn snapshot(&self) -> String {
        self.shared.lock().machines[self.machine].applied.to_string()
    }

    /// Replaces its state with a snapshot. `index` is that of the snapshot's last entry, if Raft has stated it.
    pub fn restore(&self, index: Option<u64>, snapshot: &[u8]) {
        let mut all = self.shared.lock();
        if all.machines[self.machine].is_down || all.failure.is_some() {
            return;
        }
        let own = if snapshot.is_empty() { Some(0) } else { String::from_utf8_lossy(snapshot).parse().ok() };
        let peer = self.peer;
        match (own.filter(|own| *own <= all.log.len() as u64), index) {
            (None, _) => all.failure = Some(format!("peer {peer} delivers a snapshot that no service has taken")),
            (Some(own), Some(index)) if own != index => {
                all.failure =
                    Some(format!("peer {peer} delivers the snapshot of index {own} as that of index {index}"));
            }
            (Some(own), _) => all.machines[self.machine].applied = own,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the failure after peer 0 has applied the commands 1 and 2, and peer 1 has acted.
    fn failure(act: impl Fn(&Service)) -> String {
        let shared = Shared::default();
        shared.lock().submitted = 3;
        let first = shared.new_service(0);
        (1..=2).for_each(|index| _ = first.apply(index, Some(index)));
        act(&shared.new_service(1));
        shared.lock().failure.clone().unwrap_or_default()
    }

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
    fn entries_must_agree_and_have_no_gap() {
        assert!(failure(|it| _ = it.apply(2, Some(2))).ends_with("index 2 after index 0"));
        assert!(failure(|it| _ = it.apply(1, Some(3))).ends_with("where command 1 was applied before"));
        assert!(failure(|it| _ = it.apply(1, Some(4))).ends_with("never submitted"));
        assert!(failure(|it| it.restore(Some(2), b"1")).ends_with("as that of index 2"));
        assert!(failure(|it| it.restore(None, b"9")).ends_with("no service has taken"));
        let goes_back = |service: &Service| {
            (1..=2).for_each(|index| _ = service.apply(index, Some(index)));
            service.restore(Some(1), b"1");
            service.apply(3, None);
        };
        assert!(failure(goes_back).contains("the snapshot of index 1 after index 2"));
        let continues_after_snapshot = |service: &Service| {
            service.restore(Some(2), b"2");
            service.apply(3, None);
        };
        assert_eq!(failure(continues_after_snapshot), "");
    }
}
