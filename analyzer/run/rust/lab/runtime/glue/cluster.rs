// Included in the scenarios of Raft and of the key/value service: what their clusters have in common.

use std::iter::FromIterator;

use ::peerscope_lab::network;
use ::peerscope_lab::scenario::{self, Cluster, Fault, Service};

/// The course's tester, which starts all peers when it is created.
struct Tester {
    config: super::Config,
    is_running: Vec<bool>,
}

fn partition(net: &labrpc::Network, minority: &[usize]) {
    for (client, from, to) in network::links() {
        net.enable(&client, minority.contains(&from) == minority.contains(&to));
    }
}

fn set_fault(net: &labrpc::Network, fault: Fault, is_active: bool) -> bool {
    match fault {
        Fault::Loss => net.set_reliable(!is_active),
        Fault::OneWay(peer) => {
            let incoming = network::links().into_iter().filter(|(_, from, to)| *to == peer && *from != peer);
            incoming.for_each(|(client, ..)| net.enable(&client, !is_active));
        }
        Fault::Delays => network::fault("delay", is_active, &[]),
        Fault::CrashBeforeReply => {}
        _ => return false,
    }
    true
}
