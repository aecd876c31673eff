//! Scenarios on the Raft of `samples/src/lab`, and on a cluster that records nothing.

use std::fs;

use super::{sample, shell};

#[test]
#[ignore = "slow; .ci/long runs it"]
fn scenarios_find_and_replay_a_bug_of_the_sample_raft() {
    // A package of its own, because that of the samples would also build the analyzer.
    let directory = tempfile::tempdir().unwrap();
    let [recorder, sources] = ["../../trace-macros", "../src"].map(|path| sample().join(path).canonicalize().unwrap());
    let manifest = format!(
        "[package]\nname = 'lab'\nedition = '2024'\n[lib]\npath = 'lib.rs'\ndoctest = false\n[dependencies]\n\
         serde_json = '1'\npeerscope = {{ path = {recorder:?}, default-features = false, features = ['scenario'] }}"
    );
    fs::write(directory.path().join("Cargo.toml"), manifest).unwrap();
    fs::write(directory.path().join("lib.rs"), "pub mod lab;").unwrap();
    let run = |line: &str, variables| shell(&format!("cd {:?} && {line}", directory.path()), variables);
    run(&format!("cp -R {sources:?}/lab* ."), &[]).expect(0, &[]);

    let search = "peerscope search --scenarios only --until-failure --seed 1 -j 1 -n 4 --for 60min -- cargo test";
    run(search, &[]).expect(0, &["0 of 4 scenarios failed"]);
    let bug = &[("LAB_BUG", "OnlyNewestApplied")];
    let done = run(search, bug).expect(1, &["fails in a scenario", "leads term", "gets a command every"]);
    run(done.line("replay: "), bug).expect(1, &["applies index"]);
    let fields = [r#""checked_peer":"#, r#""checked_index":"#, r#""election":true"#];
    run("peerscope convert -", &[]).expect(0, &fields);

    fs::write(directory.path().join("lib.rs"), include_str!("scenarios/ideal.rs")).unwrap();
    run(&search.replace("-n 4", "-n 20"), &[]).expect(0, &["0 of 20 scenarios failed"]);
    run(search, &[("IDEAL_BUG", "index")]).expect(1, &["has returned index 2 for command 1", "peer 2: role unknown"]);
    run(search, &[("IDEAL_BUG", "blocks")]).expect(1, &["peer 0 has blocked the test for 30s"]);

    // Our own delays end before they can fail a correct cluster.
    let plan = "peerscope-plan 1 1\npoint=lock\tfor=1000000000\neffect=step\taction=commands\twho=0\tamount=1\tfor=0\n";
    fs::write(directory.path().join("plan"), plan).unwrap();
    let delayed =
        "PEERSCOPE_PLAN=$PWD/plan peerscope run -o $OUT --simulate --seed 1 -- cargo test && peerscope log $OUT";
    run(delayed, &[("IDEAL_BUG", "locks")]).expect(0, &["what=delay", "1 passed"]);
}

#[test]
#[ignore = "builds the peerscope crate"]
fn a_peer_that_is_about_to_crash_causes_no_storm_of_retries() {
    let directory = tempfile::tempdir().unwrap();
    let recorder = sample().join("../../trace-macros").canonicalize().unwrap();
    let manifest = format!(
        "[package]\nname = 'lab'\nedition = '2024'\n[lib]\npath = 'lib.rs'\ndoctest = false\n[dependencies]\n\
         peerscope = {{ path = {recorder:?}, default-features = false, features = ['scenario'] }}"
    );
    let plan = "peerscope-plan 1 1\neffect=step\taction=crash-on-write\twho=1\tamount=1\tfor=0\n\
        effect=step\taction=commands\twho=0\tamount=1\tfor=5000000000\n";
    for (name, text) in [("Cargo.toml", &*manifest), ("lib.rs", include_str!("scenarios/ideal.rs")), ("plan", plan)] {
        fs::write(directory.path().join(name), text).unwrap();
    }
    let run = "PEERSCOPE_PLAN=$PWD/plan peerscope run -o $OUT --simulate --seed 1 -- cargo test -- --nocapture";
    let done = shell(&format!("cd {:?} && {run}", directory.path()), &[("IDEAL_BUG", "retries")]).expect(0, &[]);
    let requests: u8 = done.line("has served ").trim_end_matches(" requests").parse().unwrap();
    assert!((2..20).contains(&requests), "{}", done.text);
}
