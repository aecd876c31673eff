//! Uses the recorded replay of the small Go test in `tests/replay`.

use std::path::{Path, PathBuf};

use peerscope_detect::facts::Facts;
use proptest::prelude::*;

use super::log::Log;
use super::program::Program;
use super::*;
use peerscope_report::report::provenance::{PLACES, diagram};
use peerscope_report::report::{self, Options};
use peerscope_report::words::story::{StepKind, Stories};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/replay")
}

fn sample() -> (Trace, Replay) {
    let file = root().join("values/shop.jsonl");
    (peerscope_trace::read::read(std::slice::from_ref(&file)).unwrap().0, Replay::beside(&file).unwrap())
}

fn ask(trace: &Trace, replay: &Replay, question: &Question) -> Result<Vec<String>, String> {
    let facts = Facts::new(trace, &[]);
    let report = report::check_facts(&facts, &Options::default());
    let provenance = replay.story((&facts, &report), question, 0..PLACES, Some(&root()))?;
    Ok(provenance.places.iter().map(|place| format!("{} {}", place.src, place.facts())).collect())
}

#[test]
fn a_provenance_leads_through_a_channel_to_the_branch_that_decided() {
    let (trace, replay) = sample();
    let provenance = ask(&trace, &replay, &Question::Failure).unwrap();
    let place = |start: &str| {
        provenance.iter().position(|it| it.starts_with(start)).unwrap_or_else(|| panic!("{provenance:#?}"))
    };
    assert!(place("shop.go:35 answer.Status = \"\"") < place("shop.go:28 `Status` starts with its zero value"));
    assert!(place("shop.go:24") < place("shop.go:25 s.stock = 2, s.stock becomes 1"));
}

#[test]
fn lines_and_variables_can_be_asked_about() {
    let (trace, replay) = sample();
    let line = |src: &str, name: Option<&str>| ask(&trace, &replay, &Question::Line(src.into(), name.map(Into::into)));
    assert_eq!(line("shop.go:24", Some("s.stock")).unwrap()[1], "shop.go:25 s.stock = 2, s.stock becomes 1");
    assert!(ask(&trace, &replay, &Question::Variable("s.stock".into())).unwrap()[0].starts_with("shop.go:28"));
    assert_eq!(line("shop.go:3", None).unwrap_err(), "no statement begins at shop.go:3");
    assert!(line("shop.go:24", Some("other")).unwrap_err().contains("no value of `other`"));
    assert!(ask(&trace, &replay, &Question::Event(EventId(u32::MAX))).is_err());
}

#[test]
fn the_diagram_has_the_places_of_a_stored_provenance_unless_that_is_damaged() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("shop.jsonl");
    std::fs::copy(root().join("values/shop.jsonl"), &file).unwrap();
    let trace = peerscope_trace::read::read(&[file]).unwrap().0;
    let facts = Facts::new(&trace, &[]);
    let report = report::check_facts(&facts, &Options::default());
    let provenance = sample().1.story((&facts, &report), &Question::Failure, 0..PLACES, Some(&root())).unwrap();
    let mut stored = Vec::new();
    diagram::save(&provenance, &trace, &mut stored).unwrap();
    let has_branch = |bytes: &[u8]| {
        std::fs::write(folder.path().join(diagram::FILE), bytes).unwrap();
        let drawn = Stories::new(&facts).of_finding(&report, report.groups()[0].shown, None).unwrap();
        drawn.steps.iter().any(|step| step.kind == StepKind::Statement && step.src.as_deref() == Some("shop.go:24"))
    };
    assert!(has_branch(&stored));
    assert!(!has_branch(&stored[..stored.len() / 2]));
    assert!(!has_branch(br#"[{"event":4294967295,"event_ts":0,"src":"shop.go:24","code":"","facts":""}]"#));
}

#[test]
fn a_value_leads_to_its_writer() {
    let (trace, replay) = sample();
    let last = (1..replay.log.end()).rev().map(StepId).find(|id| replay.step(*id).src == "shop.go:24").unwrap();
    assert_eq!(replay.step(last).outcome, Some(false));
    assert_eq!(replay.step(replay.writer(&trace, last, 0).unwrap()).src, "shop.go:25");
    assert_eq!(replay.previous(replay.next(last).unwrap()), Some(last));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_damaged_log_never_panics(changes in prop::collection::vec((0..4560usize, any::<u8>()), 1..40), length in 4000..9000usize) {
        let mut records = include_bytes!("../../tests/replay/values/values.records").to_vec();
        changes.into_iter().for_each(|(index, byte)| records[index] = byte);
        records.truncate(length);
        let statements = include_bytes!("../../tests/replay/values/values.statements");
        let program = Program::parse(statements, include_str!("../../tests/replay/values/values.types")).unwrap();
        if let Ok(log) = Log::parse(program, &records[..]) {
            let (trace, replay) = (sample().0, Replay { log, directory: root() });
            prop_assert!(ask(&trace, &replay, &Question::Failure).is_ok_and(|provenance| provenance.len() <= PLACES));
            (0..100).for_each(|id| _ = replay.writer(&trace, StepId(id), 0));
        }
    }
}
