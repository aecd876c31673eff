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
