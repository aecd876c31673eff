//! Records the peers of a [`Cluster`] that records none itself, from the calls of the driver and of the services.
//!
//! A program may announce its peers from their own threads, some time after `start`. So the lanes open only once there
//! is a leader or a fault, and only if the test has no peers by then.

use std::cell::{OnceCell, RefCell};
use std::panic::Location;

use super::cluster::{Cluster, Fault};
use super::service::{Observer, Service};
use crate::recording::context::peer::{self, Called, Current, Peer};
use crate::recording::context::scope;
use crate::recording::globals::named_peers;
use crate::{__event, event, fault};

pub(super) struct Lanes<'a> {
    cluster: &'a mut dyn Cluster,
    line: &'static Location<'static>,
    is_recording: OnceCell<bool>,
    /// The service and the lane of each running peer.
    running: RefCell<Vec<(Option<Service>, Option<Peer>)>>,
    /// The peers that are cut off in the trace, at least in one direction.
    separated: Vec<usize>,
    has_network_fault: bool,
}

fn test_has_peers() -> bool {
    let own = format!("{:?} ", scope::current().and_then(|scope| scope.test.clone()));
    // A thread of std does not know its test.
    let is_own = |key: &String| key.starts_with(&own) || key.starts_with("None ");
    peer::latest().keys().any(is_own) || named_peers().keys().any(is_own)
}

impl<'a> Lanes<'a> {
    #[track_caller]
    pub(super) fn new(cluster: &'a mut dyn Cluster, size: usize) -> Self {
        Lanes {
            cluster,
            line: Location::caller(),
            is_recording: OnceCell::new(),
            running: RefCell::new(vec![(None, None); size]),
            separated: Vec::new(),
            has_network_fault: false,
        }
    }

    fn all(&self) -> Vec<usize> {
        (0..self.running.borrow().len()).collect()
    }

    /// Returns whether there are lanes. The first call decides that.
    fn open(&self) -> bool {
        *self.is_recording.get_or_init(|| {
            let is_needed = crate::is_recording() && !test_has_peers();
            if is_needed {
                self.all().into_iter().for_each(|peer| self.open_lane(peer));
            }
            is_needed
        })
    }

    fn open_lane(&self, number: usize) {
        let members = self.all();
        let (Some(service), lane) = &mut self.running.borrow_mut()[number] else { return };
        let peer = lane.insert(Peer::builder(number).members(members).start_at(self.line));
        let machine = &mut service.shared.lock().machines[service.machine];
        if machine.applied > 0 {
            peer.skips_to(machine.applied, self.line);
        }
        machine.observer = Some(Box::new(peer.clone()));
    }

    fn fault(&self, what: &str, peers: &[usize]) {
        if self.open() {
            fault!(Current.called_from(self.line), what, peers);
        }
    }
}

impl Cluster for Lanes<'_> {
    fn start(&mut self, peer: usize, service: Service) {
        self.running.get_mut()[peer].0 = Some(service.clone());
        if self.is_recording.get() == Some(&true) {
            self.fault("restart", &[peer]);
            self.open_lane(peer);
        }
        self.cluster.start(peer, service);
    }

    fn crash(&mut self, peer: usize) {
        self.fault("crash", &[peer]);
        self.cluster.crash(peer);
        if let (Some(service), Some(lane)) = std::mem::take(&mut self.running.get_mut()[peer]) {
            service.shared.lock().machines[service.machine].observer = None;
            event!(lane.called_from(self.line), PeerStop, how = "crashed");
        }
    }

    fn partition(&mut self, minority: &[usize]) {
        if self.separated != minority {
            if !self.separated.is_empty() {
                // `heal` also ends the faults of the whole network.
                self.fault(if self.has_network_fault { "connect" } else { "heal" }, &self.all());
            }
            if !minority.is_empty() {
                self.fault("partition", minority);
            }
            self.separated = minority.to_vec();
        }
        self.cluster.partition(minority);
    }

    fn leader_term(&self, peer: usize) -> Option<u64> {
        let term = self.cluster.leader_term(peer)?;
        self.open();
        Some(term)
    }

    fn submit(&mut self, peer: usize, command: u64) -> Option<u64> {
        self.cluster.submit(peer, command)
    }

    fn set_fault(&mut self, fault: Fault, is_active: bool) -> bool {
        if !self.cluster.set_fault(fault, is_active) {
            return false;
        }
        match fault {
            Fault::CrashBeforeReply => {}
            Fault::OneWay(peer) => {
                self.separated.push(peer);
                self.fault("partition", &[peer]);
            }
            _ if is_active => {
                self.has_network_fault = true;
                self.fault(if fault == Fault::Loss { "drop" } else { "delay" }, &[]);
            }
            // The driver ends all faults together.
            _ if std::mem::take(&mut self.has_network_fault) => self.fault("heal", &self.all()),
            _ => {}
        }
        true
    }

    fn sent_requests(&self) -> u64 {
        self.cluster.sent_requests()
    }
}

impl Drop for Lanes<'_> {
    /// A cluster that has never had a leader still has peers.
    fn drop(&mut self) {
        self.open();
    }
}

impl Observer for Peer {
    fn applies(&self, index: u64, command: Option<u64>, line: &'static Location<'static>) {
        event!(self.called_from(line), Apply, index = index, digest = command);
    }

    fn skips_to(&self, index: u64, line: &'static Location<'static>) {
        __event!((Called::new(self, line)) Apply.restored "debug" DEBUG "index" (index));
    }
}
