//! Measures what ten rules add to a check, and how long a filter takes.
//!
//! Run it with `cargo bench -p peerscope-report`. The trace is a synthetic Raft lab. Each filter of a rule matches one
//! event in 13, except that of the elections. Each time is the best of three.

use std::error::Error;
use std::path::PathBuf;
use std::time::Instant;

use peerscope_detect::facts::Facts;
use peerscope_report::report;
use peerscope_report::settings::Settings;
use peerscope_report::words::filter::{Matcher, Query, Texts};
use peerscope_trace::testing::synthetic;

/// Two of each form.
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

const FILTERS: [&str; 6] = ["topic:commit", "peer:0,1 -topic:lock", "term:3..9", "index>7", "index=7", "persists"];

fn main() -> Result<(), Box<dyn Error>> {
    let folder = tempfile::tempdir()?;
    let (rules, paths) = (folder.path().join("rules.toml"), [folder.path().join("lab.pscope")]);
    std::fs::write(&rules, RULES)?;
    let rules = Settings::read(&rules)?;
    for events in [10_000_000, 1_000_000] {
        synthetic::write(&paths[0], events)?;
        let [without, with] = [&Settings::default(), &rules].map(|settings| best_ms(|| check(&paths, settings)).0);
        let percent = 100.0 * (with / without - 1.0);
        println!("{events} events: {without:.0} ms; ten rules add {:.0} ms, or {percent:.0}%", with - without);
    }
    let trace = rules.open(&paths)?.trace;
    let facts = Facts::new(&trace, &[]);
    let (ms, texts) = best_ms(|| Texts::new(&facts));
    println!("before the first filter with text: {ms:.0} ms");
    for filter in FILTERS {
        let query = Query::parse(filter)?.with_log_text();
        let (ms, matches) = best_ms(|| Matcher::new(&query, &facts, Some(&texts)).events().count());
        println!("{filter}: {matches} events in {ms:.0} ms");
    }
    Ok(())
}

fn check(paths: &[PathBuf], settings: &Settings) {
    let reading = settings.open(paths).expect("our own trace");
    let report = report::check(&reading.trace, &reading.problems, &settings.options);
    for rule in settings.options.thresholds.custom() {
        assert!(report.clean.contains(&rule.name()), "rule {} does not hold", rule.name());
    }
}

fn best_ms<R>(run: impl Fn() -> R) -> (f64, R) {
    let timed = |_| {
        let begin = Instant::now();
        let result = run();
        (begin.elapsed().as_secs_f64() * 1e3, result)
    };
    (0..3).map(timed).min_by(|one, other| one.0.total_cmp(&other.0)).expect("three runs")
}
