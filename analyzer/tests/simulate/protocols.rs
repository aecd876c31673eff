//! Searches `samples/protocols`, whose tests are checked only by rules.

use super::{Done, shell};

fn search(options: &str, cargo: &str) -> Done {
    let search = "peerscope search -o \"$OUT\" --seed 1 -j 1 --for 30min";
    shell(&format!("cd ../protocols && {search} {options} -- cargo test {cargo}"), &[])
}

#[test]
fn rules_find_each_bug_and_pass_its_fix() {
    for (test, rule) in [("two_phase_commit", "one-decision"), ("paxos", "one-value-chosen")] {
        search("-n 200 --until-failure", test).expect(1, &[&format!("error [{rule}/1] src/{test}.rs:"), "verified"]);
    }
    let fixed = search("-n 50", "--features fixed").expect(0, &["2 passed"]);
    assert!(!fixed.text.contains("rule `"), "{}", fixed.text);
}
