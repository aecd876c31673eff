//! Reads recordings that a `Writer` has made, beside a small trace.

use std::fs;

use peerscope_trace::model::{Event, Trace};
use peerscope_trace::read;

use super::files::{self, Printed, Step, Writer};
use super::*;
use crate::answers::{Answers, TOPIC};
use peerscope_report::words::filter::Query;

/// Task 1 works for peer 0, and later for the test. Task 2 raises that peer's term.
const EVENTS: &str = r#"{"peerscope":1}
{"ts":10,"kind":"log","msg":"a","test":"A","task":1,"peer":0,"term":1}
{"ts":20,"kind":"log","msg":"b","test":"A","task":2,"peer":0,"term":2}
{"ts":30,"kind":"log","msg":"c","test":"A","task":3}
{"ts":40,"kind":"log","msg":"d","test":"B","task":4,"peer":1}
"#;

fn trace() -> Trace {
    parse(EVENTS)
}

fn parse(events: &str) -> Trace {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("a.jsonl");
    fs::write(&path, events).unwrap();
    read::read(&[path]).unwrap().0
}

fn moment(events: u32, task: u32, context: u32) -> Moment {
    Moment { events, task, context, ts: u64::from(events) * 10 + 1 }
}

fn written(steps: &[Step], printed: &[Printed]) -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    let sites = [1, 2].map(|line| Site { src: format!("a.rs:{line}"), ..Site::default() });
    let mut writer = Writer::create(directory.path(), sites.into()).unwrap();
    steps.iter().for_each(|step| writer.step(*step).unwrap());
    printed.iter().for_each(|printed| writer.printed(printed).unwrap());
    writer.finish().unwrap();
    Extent::default().save(directory.path()).unwrap();
    directory
}

#[test]
fn a_line_has_the_peer_of_its_context_and_the_latest_term() {
    let trace = trace();
    let mut contexts = Contexts::new(&trace);
    let mut who = |moment| contexts.at(moment).map(|who| who.describe(&trace));
    assert_eq!(who(moment(1, 1, 0)).unwrap(), "peer 0, term 1");
    assert_eq!(who(moment(2, 1, 0)).unwrap(), "peer 0, term 2");
    assert_eq!(who(moment(3, 1, 3)).unwrap(), "task 1");
    assert_eq!(who(moment(5, 1, 0)), None);
}

#[test]
fn counts_are_by_peer_time_and_test() {
    let trace = trace();
    let step = |site, count, moment| Step { site, count, moment };
    let first = moment(1, 1, 0);
    let steps = [step(1, 2, first), step(1, 3, first), step(2, 1, moment(3, 3, 0)), step(2, 9, moment(4, 4, 0))];
    let directory = written(&steps, &[]);
    let steps = Recording::open(directory.path()).unwrap().steps().unwrap();
    assert_eq!(steps.iter().count(), 3);

    let all = Column { peers: None, times: 0..=u64::MAX };
    let columns = [
        all.clone(),
        Column { times: 20..=99, ..all.clone() },
        Column { peers: Some(trace.peers().ids().collect()), ..all },
    ];
    let counts = Counts::new(&trace, &steps, 2, &Vec::from_iter(trace.tests().ids().take(1)), &columns);
    assert_eq!([counts.of(1), counts.of(2)], [[5, 0, 5], [1, 1, 0]]);
}

#[test]
fn rows_are_filtered_as_events_and_keep_their_place_in_the_trace() {
    let trace = trace();
    let printed = |events, key: &str| Printed {
        src: "a.rs:1".into(),
        moment: moment(events, 1, 0),
        outcome: None,
        values: vec![("op.key".into(), format!("{key:?}"))],
    };
    let directory = written(&[], &[printed(1, "{k}"), printed(2, "k2"), printed(3, "{k}")]);
    let executions = Recording::open(directory.path()).unwrap().printed().unwrap().all;
    let mut answers = Answers::new(&trace, executions, &Vec::from_iter(trace.tests().ids()));
    assert!(answers.caveats(&answers.parse("op.key == k2").unwrap()).is_empty());
    let query = answers.parse("op.key == {k} && term:2").unwrap();
    assert!(answers.caveats(&query)[0].contains("can lag"));
    assert_eq!(answers.keep_matching(&query).unwrap(), None);

    let path = directory.path().join("merged.pscope");
    answers.write_trace(&mut fs::File::create(&path).unwrap()).unwrap();
    let (merged, _) = read::read(&[path]).unwrap();
    let topics = Vec::from_iter(merged.events().filter_map(|event| event.topic()));
    assert_eq!(topics, ["log", "log", "log", TOPIC, "log"]);
    let describe = |event: Event<'_>| {
        let fields = Vec::from_iter(event.record().fields().map(|(name, _, value)| (name, value.to_value())));
        format!("{} {} {fields:?}", event.ts(), Who::of(event).describe(event.trace()))
    };
    let copied = merged.events().filter(|event| event.topic() != Some(TOPIC));
    assert_eq!(Vec::from_iter(copied.map(describe)), Vec::from_iter(trace.events().map(describe)));
    assert!(answers.keep_matching(&Query::parse("key==1").unwrap()).unwrap().unwrap().contains("op.key"));
}

#[test]
fn damaged_files_give_an_error_or_an_answer() {
    let trace = trace();
    let step = Step { site: 2, count: 1, moment: moment(2, 1, 1) };
    let printed = Printed { src: "a.rs:2".into(), moment: step.moment, ..Printed::default() };
    let directory = written(&[step], &[printed]);
    let ask = || -> Result<(), String> {
        let recording = Recording::open(directory.path())?;
        let columns = [Column { peers: None, times: 0..=u64::MAX }];
        Counts::new(&trace, &recording.steps()?, recording.table.sites.len(), &[], &columns);
        Answers::new(&trace, recording.printed()?.all, &[]).write_trace(&mut Vec::new()).map_err(|it| it.to_string())
    };
    for name in [files::TABLE, files::EXTENT, files::STEPS, files::PRINTED] {
        let path = directory.path().join(name);
        let whole = fs::read(&path).unwrap();
        for index in 0..whole.len() {
            let mut flipped = whole.clone();
            flipped[index] ^= 0x87;
            for damaged in [&flipped[..], &whole[..index]] {
                fs::write(&path, damaged).unwrap();
                assert!(ask().err().is_none_or(|error| error.contains(name)));
            }
        }
        fs::write(&path, whole).unwrap();
        assert_eq!(ask(), Ok(()));
    }
}

#[test]
fn a_moment_of_a_replay_is_found_in_the_run_whatever_either_has_logged() {
    let trace = |events: &[(&str, &str)]| {
        let line = |(test, kind): &(&str, &str)| format!(r#"{{"ts":1,"kind":"{kind}","msg":"a","test":"{test}"}}"#);
        let lines = Vec::from_iter(events.iter().map(line)).join("\n");
        parse(&format!("{{\"peerscope\":1}}\n{lines}\n"))
    };
    let run = trace(&[("B", "step"), ("B", "step"), ("A", "step"), ("A", "step")]);
    let replay = trace(&[("A", "log"), ("A", "step"), ("A", "log"), ("A", "step"), ("A", "step")]);
    let numbering = Numbering::new(&replay, &run, &|test| test == "A");
    let before = [1, 2, 3, 4, 5].map(|events| numbering.event_before(moment(events, 1, 0)).map(|event| event.0));
    assert_eq!(before, [None, Some(2), Some(2), Some(3), None]);
}
