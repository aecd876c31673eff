//! Tests the peers, faults and applies that a scenario records for a `Cluster`.

use peerscope::Peer;
use peerscope::scenario::{self, Cluster, Service};
use peerscope_format::vocabulary::Kind;

use crate::common::{Stage, recorded};

/// Peer 0 always leads, and each command makes all peers apply the whole log again.
#[derive(Default)]
struct Instant {
    services: [Option<Service>; 3],
    records_peers: bool,
}

impl Cluster for Instant {
    fn start(&mut self, peer: usize, service: Service) {
        self.services[peer] = Some(service);
    }

    fn crash(&mut self, _: usize) {}

    fn partition(&mut self, _: &[usize]) {}

    fn leader_term(&self, peer: usize) -> Option<u64> {
        if self.records_peers {
            // This is later than `start`, has another id, and is on a thread that does not know its test.
            static START: std::sync::Once = std::sync::Once::new();
            START.call_once(|| _ = std::thread::spawn(|| Peer::new("own")).join());
        }
        (peer == 0).then_some(1)
    }

    fn submit(&mut self, _: usize, command: u64) -> Option<u64> {
        for service in self.services.iter().flatten() {
            (1..=command).for_each(|index| _ = service.apply(index, Some(index)));
        }
        Some(command)
    }
}

#[test]
fn a_cluster_without_peers_gets_them_with_their_faults_and_new_entries() {
    let stage = Stage::new(|| scenario::run(|_| Instant::default()));
    let steps =
        ["commands", "isolate", "restart"].map(|it| format!("effect=step\taction={it}\twho=1\tamount=1\tfor=0\n"));
    let plan = stage.path("plan");
    std::fs::write(&plan, format!("peerscope-plan 1 1\n{}", steps.concat())).unwrap();
    let trace = stage.env("PEERSCOPE_PLAN", plan.to_str().unwrap()).record();
    assert_eq!([Kind::PeerStart, Kind::PeerStop, Kind::Apply].map(|kind| trace.count(kind)), [4, 4, 7]);
    let faults = Vec::from_iter(trace.of_topic("fault").iter().filter_map(|it| it.field::<&str>("what")));
    assert_eq!(faults[..4], ["partition", "crash", "restart", "heal"]);
}

#[test]
fn a_cluster_with_its_own_peers_gets_no_more() {
    let trace = recorded(|| scenario::run(|_| Instant { records_peers: true, ..Instant::default() }));
    assert_eq!([Kind::PeerStart, Kind::Fault, Kind::Apply].map(|kind| trace.count(kind)), [1, 0, 0]);
}
