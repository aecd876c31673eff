//! Benchmarks what ten rules add to the CPU time of `peerscope check`, at two sizes of a synthetic Raft lab.

use peerscope_trace::testing::synthetic;

use crate::growth::check_with_ms;

const SIZES: [u64; 2] = [1_000_000, 10_000_000];

/// Two of each form. Each filter matches one event in 13, except those of the elections.
const RULES: &str = r#"rule = [
    { name = "a", each = "kind:role role==leader", per = "term", same = "peer" },
    { name = "b", each = "kind:persist", per = "term", same = "durable_term" },
    { name = "c", each = "kind:persist", per = "peer", never_decreases = "last_index" },
    { name = "d", each = "kind:commit", per = "peer", never_decreases = "index" },
    { name = "e", each = "kind:role role==leader", per = "term", at_most = 1 },
    { name = "f", each = "kind:commit", per = "index", at_most = 1 },
    { name = "g", each = "kind:rpc.send", per = "rpc", followed_by = "kind:rpc.return" },
    { name = "h", each = "kind:rpc.recv", per = "peer", followed_by = "kind:persist", within = "1s" },
    { name = "i", each = "kind:role role==leader", per = "term", preceded_by = "kind:role role==candidate" },
    { name = "j", each = "kind:commit", per = "term", preceded_by = "kind:persist", peers = 1 },
]"#;

pub(crate) fn run() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let trace = folder.path().join("lab.pscope");
    let rules = folder.path().join("rules.toml");
    std::fs::write(&rules, RULES).expect("disk space");
    println!("peerscope check with ten rules, CPU time (target: the same ratio at both sizes)");
    for events in SIZES {
        synthetic::write(&trace, events).expect("disk space");
        let mut without = f64::INFINITY;
        let mut with = f64::INFINITY;
        // They take turns, so that a change of the machine's load affects both.
        for _ in 0..3 {
            without = without.min(check_with_ms(&trace, "none".as_ref(), &[0]));
            with = with.min(check_with_ms(&trace, &rules, &[0]));
        }
        println!("  {events:>9} events  {with:7.0} ms, {:.2}x the time without rules", with / without);
    }
}
