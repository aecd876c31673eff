// Included in a module inside `raft/config.rs`, after the macros `new_config` and `with_snapshots`. Runs scenarios on
// talent-plan's Raft.

use std::cell::RefCell;
use std::collections::BTreeMap;

use ::peerscope_lab::{Delivery, Probe};

use crate::raft::persister::Persister;

include!("cluster.rs");

type Deliveries = Box<dyn Iterator<Item = Delivery> + Send>;

thread_local! {
    /// In a scenario, the apply channel of each peer that has no service yet.
    static CHANNELS: RefCell<Option<BTreeMap<usize, Deliveries>>> = const { RefCell::new(None) };
}

/// In a scenario, takes the apply channel away from the tester, which gets the `spare` one.
pub(super) fn divert<R, I>(peer: usize, receiver: R, spare: R, read: fn(R) -> I) -> R
where
    I: Iterator<Item: Probe> + Send + 'static,
{
    CHANNELS.with_borrow_mut(|channels| {
        let Some(channels) = channels else { return receiver };
        channels.insert(peer, Box::new(read(receiver).map(|message| Delivery::of(&message))));
        spare
    })
}

impl crate::PeerscopeLab {
    pub(crate) fn raft_scenario() {
        CHANNELS.set(Some(BTreeMap::new()));
        scenario::run(|size| Tester { config: new_config!(size), is_running: vec![true; size] });
    }
}

impl Cluster for Tester {
    fn start(&mut self, peer: usize, service: Service) {
        service.restore(None, &self.config.saved[peer].snapshot());
        if !std::mem::replace(&mut self.is_running[peer], true) {
            self.config.start1(peer);
        }
        let _entered = network::serve(peer, &service);
        let nodes = self.config.rafts.clone();
        let deliveries = CHANNELS.with_borrow_mut(|channels| channels.as_mut()?.remove(&peer));
        std::thread::spawn(::peerscope_lab::thread(move || {
            // A solution may stop when its last `Node` is dropped, so the service keeps none.
            let node = || nodes.lock().unwrap()[peer].clone().filter(|_| service.is_running());
            for delivery in deliveries.into_iter().flatten() {
                match delivery {
                    Delivery::Command { index, data, .. } => {
                        let entry = if data.is_empty() { None } else { labcodec::decode::<super::Entry>(&data).ok() };
                        if service.apply(index, entry.map(|entry| entry.x)) {
                            with_snapshots!(if let Some(mut node) = node() {
                                node.snapshot(index as _, service.snapshot().as_bytes().into());
                            });
                        }
                    }
                    Delivery::Snapshot { index, term, data } => with_snapshots!(if let Some(mut node) = node() {
                        if node.cond_install_snapshot(term as _, index as _, data.as_slice().into()) {
                            service.restore(Some(index), &data);
                        } else {
                            service.note_refusal(index);
                        }
                    }),
                    Delivery::Other => {}
                }
            }
        }));
    }

    fn crash(&mut self, peer: usize) {
        self.is_running[peer] = false;
        self.config.disconnect(peer);
        self.config.net.delete_server(&peer.to_string());
        // Some editions of the tester lose the snapshot here.
        let disk = &self.config.saved[peer];
        let (state, snapshot) = (disk.raft_state(), disk.snapshot());
        self.config.crash1(peer);
        self.config.saved[peer].save_state_and_snapshot(state, snapshot);
    }

    fn partition(&mut self, minority: &[usize]) {
        partition(&self.config.net, minority);
    }

    fn leader_term(&self, peer: usize) -> Option<u64> {
        let nodes = self.config.rafts.lock().unwrap();
        let node = nodes[peer].as_ref().filter(|node| node.is_leader())?;
        let term = node.term();
        node.is_leader().then_some(term as u64)
    }

    fn submit(&mut self, peer: usize, command: u64) -> Option<u64> {
        let accepted = self.config.rafts.lock().unwrap()[peer].as_mut()?.start(&super::Entry { x: command });
        accepted.ok().map(|(index, _term)| index as u64)
    }

    fn sent_requests(&self) -> u64 {
        self.config.net.total_count() as u64
    }

    fn set_fault(&mut self, fault: Fault, is_active: bool) -> bool {
        set_fault(&self.config.net, fault, is_active)
    }
}
