//! Variants of the detectors' examples.

use crate::detect::registry;
use crate::testing::verdict::check;

/// Checks a detector's example without the lines that contain one of `removed`, and with `replaced` texts.
fn variant(detector: &str, removed: &[&str], replaced: &[(&str, &str)], verdict: &str) {
    let example = registry::find(detector).unwrap().explain.trace;
    let events = example.lines().filter(|line| line.starts_with('{') && !removed.iter().any(|it| line.contains(it)));
    let mut events = events.collect::<Vec<_>>().join("\n");
    for (old, new) in replaced {
        assert!(events.contains(old), "{old}");
        events = events.replace(old, new);
    }
    check(&format!("{events}\n\n{verdict}"));
}

const PASSES: (&str, &str) = (r#""verdict":"fail""#, r#""verdict":"pass""#);

#[test]
fn a_duplicate_in_the_log_is_normal() {
    variant("request-executed-twice", &[r#""value":"xx""#], &[], "clean request-executed-twice");
}

#[test]
fn a_repeated_put_that_overwrites_nothing_is_harmless() {
    let replaced = [(r#""op":"append""#, r#""op":"put""#), (r#""xx""#, r#""x""#)];
    variant("request-executed-twice", &[], &replaced, "clean request-executed-twice");
}

#[test]
fn a_name_of_two_operations_decides_nothing() {
    let replaced = [(r#""Kind":"Put""#, r#""Kind":"PutAppend""#)];
    variant("wrong-operation-executed", &[], &replaced, "clean wrong-operation-executed");
}

#[test]
fn a_reply_for_the_submitted_entry_is_clean() {
    let replaced =
        [(r#""digest":"other""#, r#""digest":"dPut""#), (r#""key":"j","value":"y""#, r#""key":"k","value":"x""#)];
    variant("reply-contradicts-execution", &[], &replaced, "clean reply-contradicts-execution");
}

#[test]
fn replicas_may_differ_in_local_fields_and_in_passing_tests() {
    variant("replica-divergence", &[], &[(r#""Shards""#, r#""LeaderTerm""#)], "clean replica-divergence");
    variant("replica-divergence", &[], &[PASSES], "clean replica-divergence");
}

#[test]
fn restored_fields_and_results_by_index_are_not_missing() {
    let both = (r#""fields":"KVServer.data""#, r#""fields":"KVServer.data KVServer.lastSeq""#);
    variant("state-not-restored", &[], &[both], "clean state-not-restored");
    variant("state-not-restored", &[], &[(r#""key":100"#, r#""key":5"#)], "clean state-not-restored");
}

#[test]
fn a_snapshot_that_does_not_grow_is_not_blamed() {
    variant("snapshot-too-large", &[], &[(r#""kv.seen":90"#, r#""kv.seen":11"#)], "clean snapshot-too-large");
}

#[test]
fn a_value_that_a_lost_put_left_behind_was_not_executed_twice() {
    let history = |put_arrives: bool| {
        let (mut lines, mut rpc) = (Vec::new(), 0);
        for (op, field, deliveries) in [
            ("append", r#""args":"x""#, 1),
            ("put", r#""args":"""#, usize::from(put_arrives)),
            ("append", r#""args":"x""#, 2),
            ("get", r#""result":"xx""#, 1),
        ] {
            lines.push(format!(r#""task":1,"kind":"op.call","client":1,"model":"kv","op":"{op}","key":"k",{field}"#));
            for _ in 0..deliveries {
                rpc += 1;
                let call = format!(r#""rpc":{rpc},"method":"Op""#);
                lines.push(format!(r#""task":1,"kind":"rpc.send",{call},"to":0"#));
                lines.push(format!(r#""peer":0,"task":2,"kind":"rpc.recv",{call}"#));
                lines.push(format!(r#""peer":0,"task":2,"kind":"rpc.reply",{call}"#));
                lines.push(format!(r#""task":1,"kind":"rpc.return",{call},"outcome":"ok""#));
            }
            lines.push(format!(r#""task":1,"kind":"op.return","client":1,"outcome":"ok",{field}"#));
        }
        lines.push(r#""task":1,"kind":"test.end","verdict":"fail","why":"wrong value""#.into());
        lines.push(r#""kind":"process.end","how":"exit 1""#.into());
        Vec::from_iter(lines.iter().enumerate().map(|(ts, line)| format!(r#"{{"ts":{ts},{line}}}"#))).join("\n")
    };
    check(&format!("{}\n\nclean request-executed-twice", history(false)));
    let verdict = r#"error request-executed-twice: Append("k", "x") is executed twice
        op.call a client calls Append("k", "x")
        rpc.recv peer 0 receives the request, in attempt 2
        op.return Get("k") returns "xx""#;
    check(&format!("{}\n\n{verdict}", history(true)));
}
