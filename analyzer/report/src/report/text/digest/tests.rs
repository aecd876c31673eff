//! Digests of small traces, with and without enough room.

use peerscope_trace::testing::trace_from_jsonl;

use super::{Digest, LeftOut, Link, Parts, Place, Priority, add_places, prioritize, prioritize_stall};
use crate::report::{self, FindingNote, Options, Report, Style};

const DOUBLE_VOTE: &str = r#"
    {"ts":1,"test":"t","kind":"test.begin","name":"t"}
    {"ts":2,"test":"t","peer":2,"term":3,"kind":"vote","for":0,"src":"a.go:1"}
    {"ts":3,"test":"t","peer":2,"term":3,"kind":"vote","for":1,"src":"a.go:2"}
    {"ts":4,"test":"t","kind":"test.end","verdict":"fail","why":"the file is missing","src":"a_test.go:9"}
    {"ts":5,"kind":"process.end","how":"exit 1"}
"#;

fn check(events: &str) -> Report {
    report::check(&trace_from_jsonl(events), &[], &Options::default())
}

fn digest(report: &Report, detector: &str, said: &str, room: usize) -> (String, LeftOut) {
    let finding = report.findings.iter().position(|it| it.detector == detector).expect("the finding");
    let digest = Digest { report, finding, provenance: None, said, names_others: true, room };
    let mut text = Vec::new();
    digest.write_title(&mut text, Style::Plain).expect("a title");
    let left_out = digest.write(&mut text, Style::Plain).expect("a digest");
    (String::from_utf8(text).expect("UTF-8"), left_out)
}

#[test]
fn the_title_is_written_only_if_the_headline_lacks_it() {
    let report = check(DOUBLE_VOTE);
    let title = &report.findings.iter().find(|it| it.detector == "double-vote").expect("a double vote").title;
    assert!(digest(&report, "double-vote", "", 30).0.contains(title));
    assert!(!digest(&report, "double-vote", &format!("flaky: {title}"), 30).0.contains(title));
}

#[test]
fn without_room_the_blamed_step_stays_and_the_others_are_counted() {
    let report = check(DOUBLE_VOTE);
    let (text, left_out) = digest(&report, "double-vote", "", 0);
    assert!(text.contains("a.go:2") && !text.contains("a.go:1"), "{text}");
    assert_eq!(left_out, LeftOut { steps: 1, statements: 0 });
    let (text, left_out) = digest(&report, "double-vote", "", 30);
    assert!(text.contains("a.go:1"), "{text}");
    assert_eq!(left_out, LeftOut::default());
}

#[test]
fn a_failure_without_a_proven_link_is_not_called_a_consequence() {
    let (text, _) = digest(&check(DOUBLE_VOTE), "double-vote", "", 30);
    assert!(text.contains("with no proven link to this, test `t` failed: the file is missing"), "{text}");
    assert!(!text.contains("led to"), "{text}");
}

#[test]
fn the_message_of_a_failed_test_appears_once() {
    let (text, _) = digest(&check(DOUBLE_VOTE), "test-failed", "", 30);
    assert_eq!(text.matches("the file is missing").count(), 1, "{text}");
    assert!(text.starts_with("  first double-vote at a.go:2: "), "{text}");
    assert!(text.contains("with no proven link to it, test-failed at a_test.go:9: "), "{text}");
}

#[test]
fn peers_of_several_groups_have_the_name_of_their_group() {
    let vote = |ts: u32, cluster: u32, candidate: u32| {
        format!(r#"{{"ts":{ts},"cluster":{cluster},"peer":2,"term":3,"kind":"vote","for":{candidate}}}"#)
    };
    let one_group = [vote(1, 100, 0), vote(2, 100, 1)].join("\n");
    let (text, _) = digest(&check(&one_group), "double-vote", "", 30);
    assert!(text.contains("peer 2 votes") && !text.contains("group"), "{text}");
    let (text, _) = digest(&check(&format!("{one_group}\n{}", vote(3, 101, 0))), "double-vote", "", 30);
    assert!(text.contains("peer 2 of group 100 votes"), "{text}");
}

#[test]
fn a_cause_is_never_listed_as_a_consequence_or_as_unlinked() {
    let mut report = check(DOUBLE_VOTE);
    let vote = report.findings.iter().find(|it| it.detector == "double-vote").expect("a double vote").clone();
    let chain = ["double-vote", "two-leaders-in-term", "log-divergence", "apply-divergence"];
    let link = |(index, detector): (usize, &'static str)| {
        let caused_by = Vec::from_iter(index.checked_sub(1).map(|cause| chain[cause].to_owned()));
        FindingNote { id: detector.into(), detector, caused_by, ..vote.clone() }
    };
    report.findings = chain.into_iter().enumerate().map(link).collect();
    let (text, _) = digest(&report, "log-divergence", "", 30);
    assert!(text.contains("which led to apply-divergence at a.go:2\n"), "{text}");
    assert!(text.contains("chain of causes: double-vote at a.go:2 and two-leaders-in-term"), "{text}");
    assert!(!text.contains("no proven link"), "{text}");
}

fn place(line: u32, rank: usize) -> Place {
    Place {
        src: format!("a.go:{line}"),
        excerpt: None,
        depth: 0,
        ts: 0,
        peer: None,
        peer_in_words: None,
        values: Vec::new(),
        notes: Vec::new(),
        rank,
        event: None,
        step: 0,
    }
}

#[test]
fn a_line_of_a_stall_that_the_values_show_gives_way_to_new_lines() {
    let values = [place(10, 0), place(11, 1), place(12, 5)];
    let stall = [place(11, 0), place(12, 0), place(13, 0)];
    let priorities = Vec::from_iter(prioritize_stall(&stall, &values).into_iter().map(|(priority, _)| priority));
    assert_eq!(priorities, [Priority::Repeated, Priority::Step(1, Link::Stall), Priority::Step(2, Link::Stall)]);
}

#[test]
fn a_statement_is_kept_if_only_the_line_of_a_stall_at_its_distance_does_not_fit() {
    let values = [place(10, 0), place(11, 1)];
    let stall = [place(20, 0), place(21, 0)];
    let mut parts = Parts::new(Style::Plain);
    add_places(&mut parts, prioritize(values.iter().enumerate(), Link::Direct)).expect("the values");
    add_places(&mut parts, prioritize_stall(&stall, &values)).expect("the stall");
    let write = |room: usize| {
        let mut text = Vec::new();
        parts.write(&mut text, room).expect("a digest");
        String::from_utf8(text).expect("UTF-8")
    };
    let text = write(write(usize::MAX).lines().count() - 1);
    assert!(text.contains("a.go:11") && !text.contains("a.go:21"), "{text}");
}

#[test]
fn the_fact_after_cause_unknown_is_not_repeated_from_the_headline() {
    let mut report = check(DOUBLE_VOTE);
    let failure = report.findings.iter_mut().find(|it| it.detector == "test-failed").expect("a failed test");
    failure.fix = peerscope_detect::kinds::Fix::cause_unknown("Get has not returned");
    assert!(digest(&report, "test-failed", "", 30).0.contains("cause unknown; Get has not returned"));
    assert!(digest(&report, "test-failed", "failed: Get has not returned", 30).0.ends_with("  cause unknown\n"));
}
