//! Checks that events are attributed to the right test under the real `cargo test` harness. Each test runs a copy of
//! this binary on some of the tests in `cases`, and inspects the trace.
#![cfg(all(feature = "record", target_os = "linux"))]

#[allow(dead_code, reason = "other test programs use the rest")]
#[path = "common/trace.rs"]
mod trace;

use std::fs;
use std::process::Command;

use peerscope_format::value::Value;

mod cases {
    use std::thread::Builder;

    fn start_on(thread: Builder) {
        let peer = thread.spawn(|| peerscope::Peer::new(0)).expect("a thread").join().expect("no panic");
        assert_eq!(peer.id(), 0.into());
    }

    #[test]
    fn own() {
        assert_eq!(peerscope::Peer::new(0).incarnation(), 0);
    }

    #[test]
    fn named_nodes() {
        ["node_0", "raft::node", "node-2"].map(|name| Builder::new().name(name.into())).into_iter().for_each(start_on);
    }

    #[test]
    fn anonymous_first() {
        start_on(Builder::new());
    }

    #[test]
    fn anonymous_second() {
        start_on(Builder::new());
    }
}

/// Runs the cases as Cargo does from a workspace's root, but outside `deps/`. Returns the tests that the recorder
/// recognized, and its conclusion about the other peers.
fn run(args: &[&str]) -> (Vec<Value>, Option<Value>) {
    let exe = std::env::current_exe().expect("this program");
    let root = tempfile::tempdir_in(exe.parent().expect("its folder")).expect("a folder");
    let (member, program) = (root.path().join("member"), root.path().join("lab-0123456789abcdef"));
    fs::create_dir(&member).expect("a folder");
    fs::write(root.path().join("Cargo.toml"), "[workspace]").expect("a file");
    fs::hard_link(exe, &program).expect("a link");
    let mut command = Command::new(program);
    command.args(args).current_dir(&member).env("CARGO_MANIFEST_DIR", &member).env("PWD", root.path());
    assert!(command.env("PEERSCOPE_TRACE", "run.pscope").output().expect("it starts").status.success());
    let trace = trace::Trace::of(&root.path().join("run.pscope"));
    let values =
        |key: &'static str| trace.image.tables.meta.iter().filter(move |meta| meta.0 == key).map(|meta| meta.1.clone());
    (values("test").collect(), values("unscoped_peers").next_back())
}

#[test]
fn a_test_thread_has_a_scope() {
    assert_eq!(run(&["cases::own"]), (vec!["cases::own".into()], None));
}

#[test]
fn other_threads_are_not_tests_whatever_their_name() {
    for args in [&["cases::named"][..], &["--exact", "cases::named_nodes"], &["cases::anonymous_first"]] {
        assert_eq!(run(args), (vec![], Some("one-test".into())), "{args:?}");
    }
}

#[test]
fn untracked_threads_of_several_tests_have_an_unknown_scope() {
    for threads in ["--test-threads=1", "--test-threads=2"] {
        assert_eq!(run(&["cases::anonymous", threads]), (vec![], Some("unknown".into())));
    }
}
