//! Puts the Raft of PingCAP's talent-plan behind [`Cluster`](super::Cluster). It is a macro because the lab's types are
//! part of each student's checkout.

/// Declares the test `peerscope_scenario` for talent-plan's Raft. Put it at the end of `raft/src/raft/tests.rs`.
///
/// It needs `Raft`, `Node` and `ApplyMsg` in `crate::raft`. Add a `pub use` there if you have moved one.
///
/// If your `ApplyMsg` is not the course's enum, pass a closure that gives one message to the
/// [`Service`](crate::scenario::Service):
///
/// ```ignore
/// peerscope::talent_plan_scenarios!(|_node, message, service| {
///     let entry: Entry = labcodec::decode(&message.command).unwrap();
///     service.apply(message.command_index, Some(entry.x));
/// });
/// ```
#[macro_export]
#[allow(clippy::crate_in_macro_def, reason = "it refers to the student's crate")]
macro_rules! talent_plan_scenarios {
    () => {
        $crate::talent_plan_scenarios!(|node, message, service| match message {
            crate::raft::ApplyMsg::Command { data, index, .. } => {
                let entry = labcodec::decode::<crate::raft::config::Entry>(&data).ok().filter(|_| !data.is_empty());
                if service.apply(index, entry.map(|entry| entry.x)) {
                    node.snapshot(index, service.snapshot().as_bytes());
                }
            }
            crate::raft::ApplyMsg::Snapshot { data, index, term, .. }
                if node.cond_install_snapshot(term, index, &data) =>
            {
                service.restore(Some(index), &data);
            }
            crate::raft::ApplyMsg::Snapshot { index, .. } => service.note_refusal(index),
            #[allow(unreachable_patterns, reason = "a solution may have further messages")]
            _ => {}
        });
    };
    ($apply:expr) => {
        #[test]
        fn peerscope_scenario() {
            use ::std::sync::{Arc, Mutex};
            use $crate::scenario::{Cluster, Fault, Leg, Service};

            use crate::proto::raftpb::{RaftClient, add_raft_service};
            use crate::raft::persister::{Persister, SimplePersister};
            use crate::raft::{ApplyMsg, Node, Raft, config};

            /// `peerscope::labrpc!` adds methods with these names, which then take precedence.
            #[allow(dead_code)]
            trait WithoutAdapter {
                fn start_peer(&self, _: usize) {}
                fn set_delays<D>(&self, _: impl Fn(&str, bool) -> D) {}
                fn allow_delays(&self, _: bool) -> bool {
                    false
                }
            }
            impl WithoutAdapter for labrpc::Network {}
            impl WithoutAdapter for labrpc::Client {}

            /// Sees the replies of one peer. It has the service and the disk of that peer's latest start.
            #[derive(Default)]
            struct Replies(Mutex<Option<(Service, Arc<SimplePersister>)>>);

            impl labrpc::RpcHooks for Replies {
                fn before_dispatch(&self, _: &str, _: &[u8]) -> labrpc::Result<()> {
                    Ok(())
                }

                fn after_dispatch(&self, _: &str, reply: labrpc::Result<Vec<u8>>) -> labrpc::Result<Vec<u8>> {
                    match &*self.0.lock().unwrap() {
                        Some((service, disk)) if service.crashes_before_reply(|| disk.raft_state()) => {
                            Err(labrpc::Error::Stopped)
                        }
                        _ => reply,
                    }
                }
            }

            #[derive(Default)]
            struct Member {
                node: Option<Node>,
                disk: Arc<SimplePersister>,
                replies: Arc<Replies>,
                starts: usize,
            }

            struct Lab {
                net: labrpc::Network,
                members: Vec<Member>,
            }

            impl Lab {
                fn end(&self, from: usize, to: usize) -> String {
                    format!("{}.{}>{}", from, self.members[from].starts, to)
                }

                fn link(&self, from: usize, to: usize, is_up: bool) {
                    if self.members[from].node.is_some() {
                        self.net.enable(&self.end(from, to), is_up);
                    }
                }
            }

            impl Cluster for Lab {
                fn start(&mut self, peer: usize, service: Service) {
                    self.members[peer].starts += 1;
                    let _peer = self.net.start_peer(peer);
                    let connect = |other: usize| {
                        let client = self.net.create_client(self.end(peer, other));
                        self.net.connect(&self.end(peer, other), &other.to_string());
                        client.set_hooks(self.members[other].replies.clone());
                        let service = service.clone();
                        client.set_delays(move |method, is_reply| {
                            service.delays(other, method, if is_reply { Leg::Reply } else { Leg::Request })
                        });
                        RaftClient::new(client)
                    };
                    let clients = (0..self.members.len()).map(connect).collect();
                    let disk = self.members[peer].disk.clone();
                    service.restore(None, &disk.snapshot());
                    *self.members[peer].replies.0.lock().unwrap() = Some((service.clone(), disk.clone()));
                    let (sender, applied) = futures::channel::mpsc::unbounded();
                    let mut node = Node::new(Raft::new(clients, peer, Box::new(disk), sender));
                    let mut server = labrpc::ServerBuilder::new(peer.to_string());
                    add_raft_service(node.clone(), &mut server).unwrap();
                    self.net.add_server(server.build());
                    self.members[peer].node = Some(node.clone());
                    let apply: fn(&mut Node, ApplyMsg, &Service) = $apply;
                    $crate::thread::spawn(move || {
                        $crate::mark_daemon();
                        for message in ::futures::executor::block_on_stream(applied) {
                            if service.is_running() {
                                apply(&mut node, message, &service);
                            }
                        }
                    });
                }

                fn crash(&mut self, peer: usize) {
                    (0..self.members.len()).for_each(|other| self.link(peer, other, false));
                    self.net.delete_server(&peer.to_string());
                    let member = &mut self.members[peer];
                    let old = ::std::mem::take(&mut member.disk);
                    // The peer may save both parts between these two reads.
                    while {
                        member.disk.save_state_and_snapshot(old.raft_state(), old.snapshot());
                        member.disk.raft_state() != old.raft_state()
                    } {}
                    member.node.take().iter().for_each(|node| node.kill());
                }

                fn partition(&mut self, minority: &[usize]) {
                    for from in 0..self.members.len() {
                        for to in 0..self.members.len() {
                            self.link(from, to, minority.contains(&from) == minority.contains(&to));
                        }
                    }
                }

                fn leader_term(&self, peer: usize) -> Option<u64> {
                    let node = self.members[peer].node.as_ref()?;
                    let term = node.term();
                    node.is_leader().then_some(term).filter(|_| node.term() == term)
                }

                fn submit(&mut self, peer: usize, command: u64) -> Option<u64> {
                    let accepted = self.members[peer].node.as_ref()?.start(&config::Entry { x: command });
                    accepted.ok().map(|(index, _term)| index)
                }

                fn sent_requests(&self) -> u64 {
                    self.net.total_count() as u64
                }

                fn set_fault(&mut self, fault: Fault, is_active: bool) -> bool {
                    match fault {
                        Fault::Loss => self.net.set_reliable(!is_active),
                        Fault::LateReplies(_) => self.net.set_long_reordering(is_active),
                        Fault::OneWay(peer) => {
                            let others = (0..self.members.len()).filter(|other| *other != peer);
                            others.for_each(|other| self.link(other, peer, !is_active));
                        }
                        Fault::Delays => return self.net.allow_delays(is_active),
                        Fault::CrashBeforeReply => {}
                        _ => return false,
                    }
                    true
                }
            }

            $crate::scenario::run(|size| Lab {
                net: labrpc::Network::new(),
                members: (0..size).map(|_| Member::default()).collect(),
            });
        }
    };
}
