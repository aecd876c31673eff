//! Measures how long a filter takes, also as a multiple of the time that it takes to load the trace.
//!
//! Run it with `cargo bench -p peerscope-report`. The trace is a synthetic Raft lab. Each time is the best of three.

use std::error::Error;
use std::time::Instant;

use peerscope_detect::facts::Facts;
use peerscope_report::settings::Settings;
use peerscope_report::words::filter::{Matcher, Query, Texts};
use peerscope_trace::testing::synthetic;

const FILTERS: [&str; 4] = ["topic:commit", "peer:0,1 -topic:lock", "term:3..9", "persists"];
/// Of a rare field, of the context, of two fields, of a request's field, and of a field that no event has.
const COMPARISONS: [&str; 7] = ["index>7", "index=7", "term==9", "-peer==0", "msg_term<term", "method==Ping", "txn==7"];

fn main() -> Result<(), Box<dyn Error>> {
    let folder = tempfile::tempdir()?;
    let paths = [folder.path().join("lab.pscope")];
    synthetic::write(&paths[0], 1_000_000)?;
    let (loading_ms, reading) = best_ms(|| Settings::default().open(&paths));
    let trace = reading?.trace;
    println!("loading: {loading_ms:.0} ms");
    for comparison in COMPARISONS {
        let query = Query::parse(comparison)?;
        // As in one `peerscope log`, the facts are not computed yet, and the filter is asked about each event.
        let (ms, matches) = best_ms(|| {
            let facts = Facts::new(&trace, &[]);
            let mut matcher = Matcher::new(&query, &facts, None);
            trace.events().filter(|event| matcher.matches(*event)).count()
        });
        println!("{comparison}: {matches} events in {ms:.0} ms, {:.2} times the loading", ms / loading_ms);
    }

    let facts = Facts::new(&trace, &[]);
    let (ms, texts) = best_ms(|| Texts::new(&facts));
    println!("before the first filter with text: {ms:.0} ms");
    for filter in FILTERS {
        let query = Query::parse(filter)?;
        let (ms, matches) = best_ms(|| Matcher::new(&query, &facts, Some(&texts)).events().count());
        println!("{filter}: {matches} events in {ms:.0} ms");
    }
    Ok(())
}

fn best_ms<R>(run: impl Fn() -> R) -> (f64, R) {
    let timed = |_| {
        let begin = Instant::now();
        let result = run();
        (begin.elapsed().as_secs_f64() * 1e3, result)
    };
    (0..3).map(timed).min_by(|one, other| one.0.total_cmp(&other.0)).expect("three runs")
}
