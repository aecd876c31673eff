//! A cluster that records nothing itself. Peer 0 leads, and its log reaches the others at once. `IDEAL_BUG` varies it.

use std::time::Duration;

use peerscope::scenario::{self, Cluster, Fault, Service};

#[derive(Default)]
struct Ideal {
    services: [Option<Service>; 5],
    snapshots: [String; 5],
    log: Vec<u64>,
    bug: String,
}

impl Cluster for Ideal {
    fn start(&mut self, peer: usize, service: Service) {
        service.restore(None, self.snapshots[peer].as_bytes());
        self.services[peer] = Some(service);
    }

    fn crash(&mut self, peer: usize) {
        self.services[peer] = None;
    }

    fn partition(&mut self, _: &[usize]) {}

    fn leader_term(&self, peer: usize) -> Option<u64> {
        (peer == 0).then_some(1)
    }

    fn submit(&mut self, _: usize, command: u64) -> Option<u64> {
        while self.bug == "blocks" {
            std::thread::sleep(Duration::from_secs(1));
        }
        if self.bug == "locks" {
            // This is correct, but slow as long as each lock is delayed.
            let lock = std::sync::Mutex::new(());
            std::thread::spawn(move || (0..100).for_each(|_| drop(lock.lock()))).join().unwrap();
        }
        if let ("retries", 1, Some(follower)) = (&*self.bug, command, self.services[1].clone()) {
            std::thread::spawn(move || retry_at_once(&follower));
            // This parks the driver's thread, as a call into an event loop does.
            let (_sender, answer) = std::sync::mpsc::channel::<()>();
            _ = answer.recv_timeout(Duration::from_millis(100));
        }
        self.log.push(command);
        for (service, snapshot) in self.services.iter().zip(&mut self.snapshots) {
            let Some(service) = service else { continue };
            for (command, index) in self.log.iter().zip(1..).skip(service.snapshot().parse().unwrap()) {
                if service.apply(index, Some(*command)) {
                    *snapshot = service.snapshot();
                }
            }
        }
        Some(self.log.len() as u64 + u64::from(self.bug == "index"))
    }

    fn set_fault(&mut self, _: Fault, _: bool) -> bool {
        true
    }
}

/// Sends requests that change the disk of a peer, without a pause, until that has crashed.
fn retry_at_once(peer: &Service) {
    let mut requests = 0_u8;
    while peer.is_running() && requests < 100 {
        requests += 1;
        peer.crashes_before_reply(|| vec![requests]);
    }
    println!("the peer has served {requests} requests");
}

#[test]
fn peerscope_scenario() {
    scenario::run(|_| Ideal { bug: std::env::var("IDEAL_BUG").unwrap_or_default(), ..Ideal::default() });
}
