//! Tests of the user's own event kinds and fields.

use peerscope::{
    LogEntry, Peer, apply, commit, event, fault, log_append, log_truncate, persist, reply_used, role, rpc_recv,
    rpc_reply, rpc_return, rpc_send, term, vote,
};

use crate::common::{Stage, Trace, recorded};

/// The events that have the field `txn`, with all fields but `src`.
fn with_txn(trace: &Trace) -> Vec<String> {
    let events = trace.events().into_iter().filter(|event| event.field::<u64>("txn").is_some());
    events
        .map(|event| {
            let fields = event.record.fields().filter(|(name, ..)| *name != "src");
            fields.fold(event.record.kind_name().to_owned(), |line, (name, _, value)| format!("{line} {name}={value}"))
        })
        .collect()
}

#[test]
fn an_own_kind_takes_any_debug_value_and_evaluates_it_once() {
    let trace = recorded(|| {
        let mut numbers = 7..;
        event!(Peer::new(1), "2pc.decide", txn = numbers.next().unwrap(), ballot = (2, 'a'), by = Some(1));
        event!(Peer::new(2), "vote.cast", txn = numbers.next().unwrap(), msg = "yes");
        event!(Peer::new(3), "2pc.idle");
    });
    let expected = ["2pc.decide txn=7 ballot=(2, 'a') by=Some(1) topic=2pc", "vote.cast txn=8 msg=yes topic=vote"];
    assert_eq!(with_txn(&trace), expected);
    assert!(trace.events().iter().any(|event| event.record.kind_name() == "2pc.idle"));
}

#[test]
fn the_filter_selects_an_own_kind_by_its_topic() {
    let stage = Stage::new(|| {
        let peer = Peer::new(1);
        event!(peer, "2pc.decide", txn = 1);
        event!(peer, "paxos.accept", txn = 2);
    });
    assert_eq!(with_txn(&stage.env("PEERSCOPE", "paxos=debug,log").record()), ["paxos.accept txn=2 topic=paxos"]);
}

#[test]
fn own_fields_follow_the_standard_ones() {
    let lines = with_txn(&recorded(|| {
        let peer = Peer::new(1);
        rpc_send!(peer, 1, "Prepare", 2, count = 3; txn = 7, keys = [1, 2]);
        rpc_reply!(peer, 1; txn = 7, ok = false);
        rpc_recv!(peer, 1, "Prepare", 2; txn = 7);
        rpc_return!(peer, 1, "ok"; txn = 7);
        reply_used!(peer, "count"; txn = 7);
        term!(peer, 1; txn = 7);
        role!(peer, "leader", 2; txn = 7);
        vote!(peer, 1; txn = 7);
        log_append!(peer, 1, [LogEntry { term: 1, digest: 1 }]; txn = 7);
        log_truncate!(peer, 2; txn = 7);
        commit!(peer, 1; txn = 7);
        apply!(peer, 1, 1, 1; txn = 7);
        persist!(peer, 1, Some(1), 1; txn = 7);
        fault!(peer, "drop", [1]; txn = 7);
        event!(peer, TermChange; txn = 7);
    }));
    assert_eq!(lines[0], "rpc.send rpc=1 method=Prepare to=2 count=3 txn=7 keys=[1, 2]");
    assert_eq!(lines[1], "rpc.reply rpc=1 txn=7 ok=false outcome=ok");
    assert_eq!(lines.len(), 15);
}
