//! Tests of the madsim adapter. They run a small simulated Raft cluster, and check the RPCs, faults and simulated times
//! in its trace.

#[allow(dead_code, unused_imports)]
#[path = "../../tests/common/mod.rs"]
mod common;

use std::net::SocketAddr;
use std::time::Duration;

use peerscope_format::vocabulary::{Common, Kind};
use serde::{Deserialize, Serialize};

use crate::net::NetLocalHandle;
use crate::{Handle, Runtime, time};

#[derive(Debug, Serialize, Deserialize)]
struct AppendEntriesArgs {
    term: u64,
    entries: Vec<Vec<u8>>,
    prev_log_index: usize,
}

#[derive(Debug, Serialize, Deserialize)]
struct Reply {
    success: bool,
}

#[derive(Default)]
struct Raft {
    term: u64,
    is_leader: bool,
}
peerscope::raft_state!(Raft as r { term: r.term, role: r.is_leader });

async fn serve(term_on_disk: u64) {
    let raft = peerscope::raft::Mutex::new(Raft::default());
    time::sleep(Duration::from_millis(1)).await;
    raft.lock().unwrap().term = term_on_disk;
    NetLocalHandle::current().add_rpc_handler(move |args: AppendEntriesArgs| {
        raft.lock().unwrap().term = args.term;
        async { Reply { success: true } }
    });
}

async fn simulate() {
    let [client, server] = [1, 2].map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
    let handle = Handle::current();
    let call = || {
        handle.local_handle(client).spawn(async move {
            let args = AppendEntriesArgs { term: 3, entries: vec![vec![1]; 2], prev_log_index: 7 };
            NetLocalHandle::current().call_timeout::<_, Reply>(server, args, Duration::from_secs(100)).await.is_ok()
        })
    };
    handle.local_handle(server).spawn(serve(0)).await;
    assert!(call().await);
    handle.net.disconnect(server);
    assert!(!call().await);
    handle.net.connect(server);
    handle.kill(server);
    assert!(!call().await);
    handle.local_handle(server).spawn(serve(3)).await;
    assert!(call().await);
}

#[test]
fn records_rpcs_faults_and_time_for_each_seed() {
    let trace = common::recorded(|| (1..=2).for_each(|seed| Runtime::new_with_seed(seed).block_on(simulate())));
    let events = trace.events();
    let all = |kind| events.iter().filter(move |event| event.kind() == kind);
    let texts = |kind, name| all(kind).map(|event| event.field::<&str>(name).unwrap()).collect::<Vec<_>>();
    assert_eq!(texts(Kind::RpcReturn, "outcome"), ["ok", "dropped", "timeout", "ok"].repeat(2));
    assert_eq!(texts(Kind::Fault, "what"), ["disconnect", "connect", "crash", "restart"].repeat(2));
    assert_eq!(texts(Kind::PeerStart, "how"), ["fresh", "fresh", "restarted"].repeat(2));
    assert!(texts(Kind::TestEnd, "name")[1].ends_with(" seed=2"));
    assert!(all(Kind::TestEnd).all(|end| end.simulated.unwrap() / 1_000_000_000 == 200));
    let restored = all(Kind::TermChange).filter(|event| event.flag(Common::Restored));
    assert_eq!(restored.map(|event| event.term).collect::<Vec<_>>(), [Some(3); 2]);

    let [send, reply] = [Kind::RpcSend, Kind::RpcReply].map(|kind| all(kind).next().unwrap());
    let id = send.field::<u64>("rpc").unwrap();
    assert_eq!(
        send.says(),
        format!("rpc.send rpc={id} method=AppendEntries to=127.0.0.1:2 msg_term=3 prev_index=7 count=2")
    );
    assert_eq!(reply.says(), format!("rpc.reply rpc={id} success=true"));
    assert!(send.src().contains("tests.rs"));
}

#[test]
fn replica_groups_are_separate_clusters() {
    let trace = common::recorded(|| {
        let runtime = Runtime::new();
        for ip in [[0, 1, 0, 0], [0, 1, 0, 1], [0, 1, 1, 0]] {
            runtime.block_on(runtime.local_handle((ip, 0).into()).spawn(async {}));
        }
    });
    let clusters: Vec<_> = trace.of_topic("peer").iter().map(|start| &start.context.cluster).collect();
    assert_eq!(clusters[0], clusters[1]);
    assert_ne!(clusters[0], clusters[2]);
}

#[test]
fn a_deciding_vote_is_used_and_a_clerk_is_not_a_peer() {
    #[derive(Debug, Serialize, Deserialize)]
    struct RequestVoteArgs {
        term: u64,
    }

    let trace = common::recorded(|| {
        let runtime = Runtime::new();
        let [voter, candidate, clerk] = ["0.0.1.0:0", "0.0.1.1:0", "0.0.2.0:1"].map(|text| text.parse().unwrap());
        let call =
            move || async move { NetLocalHandle::current().call::<_, bool>(voter, RequestVoteArgs { term: 1 }).await };
        let serve = async { NetLocalHandle::current().add_rpc_handler(|_: RequestVoteArgs| async { true }) };
        runtime.block_on(runtime.local_handle(voter).spawn(serve));
        runtime.block_on(runtime.local_handle(clerk).spawn(call())).unwrap();
        runtime.block_on(runtime.local_handle(candidate).spawn(async move {
            let raft = peerscope::raft::Mutex::new(Raft { term: 1, is_leader: false });
            let granted = call().await.unwrap();
            raft.lock().unwrap().is_leader = granted;
        }));
    });
    assert_eq!(trace.count(Kind::PeerStart), 2);
    let (events, used) = (trace.events(), trace.the(Kind::ReplyUsed));
    let sends: Vec<_> = events.iter().filter(|event| event.kind() == Kind::RpcSend).collect();
    assert_eq!(sends[0].context.peer, None);
    assert_eq!((sends[1].field::<u64>("rpc"), sends[1].task()), (used.field("rpc"), used.task()));
}
