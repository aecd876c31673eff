//! Tests that a damaged trace gives a coverage gap: no error may rest on the missing events, and none may be lost
//! silently, also after `convert`.
//!
//! `damage/go.pscope.gz` is `TestAgreement` of `samples/go-lab`, and `damage/rust.pscope.gz` is a run of the fixed
//! sample `raft-old-snapshot` on real threads. The other traces are those of the correct designs in `rafts/`.

mod examples;
mod ways;

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use peerscope_detect::detect::detector::Thresholds;
use peerscope_detect::facts::Facts;
use peerscope_detect::finding::Severity;
use peerscope_format::vocabulary::Kind;
use peerscope_test_support::{campaign_size, is_thorough};
use peerscope_trace::read::{self, ProblemKind};

use self::ways::{Dice, Way};
use super::common::{Folder, peerscope};

/// What a check makes of one file.
struct Checked {
    /// The time and the kind of each event that is not a `lost` event.
    events: Vec<(u64, String)>,
    errors: Vec<String>,
    reports_loss: bool,
    is_cut_off: bool,
    has_gaps: bool,
}

/// Returns `None` if the file is refused, which `check` reports with exit status 2.
fn check(path: &str) -> Option<Checked> {
    let (trace, problems) = read::read(&[PathBuf::from(path)]).ok()?;
    let verdict = peerscope_detect::detect::run(&Facts::new(&trace, &problems), &Thresholds::default(), |_| true);
    let errors = verdict.findings.iter().filter(|found| found.finding.severity() == Severity::Error);
    let events = trace.events().filter(|event| event.kind() != Some(Kind::Lost));
    let has = |kind| problems.iter().any(|problem| problem.kind == kind);
    Some(Checked {
        events: events.map(|event| (event.ts(), event.kind_name().to_owned())).collect(),
        errors: errors.map(|found| format!("{}: {}", found.detector, found.finding.title)).collect(),
        reports_loss: [ProblemKind::Corrupt, ProblemKind::Truncated, ProblemKind::Lost].into_iter().any(has),
        is_cut_off: has(ProblemKind::CutOff),
        has_gaps: !verdict.gaps.is_empty(),
    })
}

/// What is wrong with the check of a damaged copy of `whole`, if anything.
fn fault(whole: &Checked, path: &str) -> Option<String> {
    let damaged = check(path)?;
    let lacks_events = damaged.events.len() < whole.events.len();
    let lacks_only_its_end = damaged.is_cut_off && whole.events.starts_with(&damaged.events);
    let says_so = (damaged.reports_loss || lacks_only_its_end) && damaged.has_gaps;
    let silent_loss = (lacks_events && !says_so).then(|| "events are lost silently".to_owned());
    damaged.errors.into_iter().next().or(silent_loss)
}

fn stored(path: &str) -> Vec<u8> {
    let file = File::open(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests").join(path)).expect(path);
    let mut bytes = Vec::new();
    flate2::read::GzDecoder::new(file).read_to_end(&mut bytes).expect(path);
    bytes
}

/// Damages `trace` in each of the `ways`, at places that a seed chooses.
fn campaign(name: &str, trace: &[u8], ways: &[(&str, Way)]) {
    let folder = Folder::new();
    let whole = check(&folder.file("whole", trace)).expect("a trace");
    assert!(whole.errors.is_empty() && !whole.reports_loss, "{name}: {:?}", whole.errors);
    let mut faults = Vec::new();
    for seed in 0..u64::from(campaign_size(40)) {
        for (number, (way, damage)) in (0..).zip(ways) {
            let mut bytes = trace.to_vec();
            damage(&mut bytes, &mut Dice::new(trace.len() as u64 ^ seed << 32 ^ number << 24));
            assert!(bytes != trace, "{name}, {way}, seed {seed}: nothing is damaged");
            let mut paths = vec![folder.file("damaged", bytes)];
            // Each way is converted to both formats, with different seeds.
            if let Some(converted) = ["converted.pscope", "converted.jsonl"].get(seed as usize % 4) {
                let converted = folder.path(&format!("{seed}-{number}-{converted}"));
                if peerscope(&["convert", &paths[0], &converted]).status == 0 {
                    paths.push(converted);
                }
            }
            for (path, stage) in paths.iter().zip(["", ", converted"]) {
                faults.extend(fault(&whole, path).map(|fault| format!("{name}, {way}, seed {seed}{stage}: {fault}")));
            }
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

fn design(name: &str) -> Vec<u8> {
    stored(&format!("rafts/{name}/correct.jsonl.gz"))
}

#[test]
fn json_lines_of_go() {
    let more: &[_] = if is_thorough() { &["event_loop", "helpers", "offset", "replicators", "shardkv1"] } else { &[] };
    for name in ["textbook", "kvraft"].iter().chain(more) {
        campaign(name, &design(name), ways::OF_LINES);
    }
}

#[test]
fn json_lines_of_rust() {
    let more: &[_] = if is_thorough() { &["rust/event_loop"] } else { &[] };
    for name in ["rust/mutex"].iter().chain(more) {
        campaign(name, &design(name), ways::OF_LINES);
    }
}

#[test]
fn native_files_of_go() {
    campaign("go.pscope", &stored("cli/damage/go.pscope.gz"), ways::OF_CHUNKS);
    campaign("textbook in small chunks", &ways::in_small_chunks(&design("textbook")), ways::OF_CHUNKS);
}

#[test]
fn native_files_of_rust() {
    campaign("rust.pscope", &stored("cli/damage/rust.pscope.gz"), ways::OF_CHUNKS);
    campaign("rust/mutex in small chunks", &ways::in_small_chunks(&design("rust/mutex")), ways::OF_CHUNKS);
}
