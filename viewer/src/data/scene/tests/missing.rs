//! Tests how the timeline shows lost events and damaged files: where the gaps are, and which roles, holds and waits
//! become uncertain.

use peerscope_trace::model::SourceId;
use peerscope_trace::read::{Problem, ProblemKind};

use super::*;
use crate::data::words::block_tooltip;

fn problem(kind: ProblemKind) -> Problem {
    Problem { source: Some(SourceId(0)), kind, offset: None, detail: String::new() }
}

/// A gap: the label of its lane if it has one, its peer, its span, and whether its position is known.
type Gap = (Option<String>, Option<u32>, (i64, i64), bool);

/// The scene of the trace `jsonl`, with these read `problems`.
fn scene(jsonl: &str, problems: &[ProblemKind]) -> Scene {
    let trace = trace_from_jsonl(jsonl);
    let problems: Vec<Problem> = problems.iter().copied().map(problem).collect();
    Scene::new(&Facts::new(&trace, &problems))
}

fn gaps(jsonl: &str, problems: &[ProblemKind]) -> Vec<Gap> {
    let scene = scene(jsonl, problems);
    let gap = |gap: &Missing| {
        let lane = gap.lane.map(|lane| scene.lanes[lane].label.clone());
        (lane, gap.peer.map(|peer| peer.0), (gap.span.begin, gap.span.end), gap.is_placed)
    };
    scene.missing.iter().map(gap).collect()
}

#[test]
fn gap_before_the_first_event_of_a_peer_starts_with_the_run() {
    let jsonl = r#"
        {"ts":10,"peer":0,"task":1,"kind":"log","msg":"a"}
        {"ts":30,"peer":1,"task":2,"kind":"lost","events":3}
        {"ts":50,"peer":1,"task":2,"kind":"log","msg":"x"}
    "#;
    assert_eq!(gaps(jsonl, &[]), [(None, Some(1), (10, 30), true)]);
}

#[test]
fn gap_of_a_task_without_a_peer_affects_only_its_lane() {
    let jsonl = r#"
        {"ts":5,"task":"one","kind":"log","msg":"a"}
        {"ts":30,"task":"two","kind":"log","msg":"b"}
        {"ts":50,"task":"two","kind":"lost","events":5}
        {"ts":80,"peer":0,"task":"three","kind":"log","msg":"p0"}
    "#;
    assert_eq!(gaps(jsonl, &[]), [(Some("two".to_owned()), None, (30, 50), true)]);
}

#[test]
fn damaged_file_has_a_gap_of_unknown_position() {
    let jsonl = r#"
        {"ts":10,"peer":0,"task":1,"kind":"log","msg":"a"}
        {"ts":110,"peer":0,"task":1,"kind":"log","msg":"b"}
    "#;
    assert_eq!(gaps(jsonl, &[ProblemKind::Corrupt]), [(None, None, (10, 110), false)]);
    let at_end = (None, None, (110, 112), true);
    assert_eq!(gaps(jsonl, &[ProblemKind::Truncated]), [(None, None, (10, 110), false), at_end.clone()]);
    assert_eq!(gaps(jsonl, &[ProblemKind::CutOff]), [at_end]);
    assert_eq!(gaps(jsonl, &[ProblemKind::Unexpected]), []);
}

#[test]
fn gap_text_gives_the_count_and_each_reason_once() {
    let lost = |events: u32| format!("{{\"ts\":9,\"peer\":0,\"kind\":\"lost\",\"events\":{events}}}");
    let why = |jsonl: &str, problems: &[ProblemKind]| -> Vec<String> {
        scene(jsonl, problems).missing.into_iter().map(|gap| gap.why).collect()
    };
    assert_eq!(
        [0, 1, 2].map(|events| why(&lost(events), &[]).join("")),
        ["", "1 event is missing", "2 events are missing"]
    );
    let jsonl = r#"{"ts":1,"kind":"log","msg":""}"#;
    let damaged = "the file is damaged: events may be missing anywhere";
    assert_eq!(why(jsonl, &[ProblemKind::Corrupt; 3]), [damaged]);
    let cut = "the file is truncated: events may be missing anywhere";
    assert_eq!(why(jsonl, &[ProblemKind::Truncated]), [cut, "the file is truncated"]);
}

#[test]
fn gap_without_peer_or_task_starts_at_the_previous_event_of_the_file() {
    let jsonl = r#"
        {"ts":10,"peer":0,"kind":"log","msg":"a"}
        {"ts":30,"peer":1,"kind":"log","msg":"b"}
        {"ts":50,"kind":"lost","events":5}
    "#;
    assert_eq!(gaps(jsonl, &[]), [(None, None, (30, 50), true)]);
}

/// Prints the lanes of `jsonl` and the description of one event, treating the file as damaged.
fn torn(jsonl: &str, event: u32) -> (String, String) {
    let (trace, problems) = (trace_from_jsonl(jsonl), [problem(ProblemKind::Corrupt)]);
    let facts = Facts::new(&trace, &problems);
    let scene = Scene::new(&facts);
    let lines = |text: String| text.lines().map(str::trim).collect::<Vec<_>>().join("\n");
    let own = &scene.lanes[scene.lane_of(&trace, EventId(event)).expect("a lane")];
    let blocks = own.tracks.iter().flat_map(|track| (0..track.len()).map(|index| track.block(index)));
    let begun = blocks.filter(|block| block.begin.0 == event && (block.look.should_end() || block.look.is_role()));
    let description =
        Vec::from_iter(begun.take(1).flat_map(|block| block_tooltip(&facts, scene.times(&trace), own, block)));
    (lines(render(&facts, &scene)), description.join("; "))
}

#[test]
fn role_in_a_damaged_file_is_known_up_to_the_last_event_of_its_peer() {
    let (lanes, description) = torn(
        r#"
        {"ts":0,"peer":0,"kind":"role","role":"follower","term":3}
        {"ts":100000,"peer":0,"kind":"role","role":"candidate","term":4}
        {"ts":150000,"peer":0,"kind":"log","msg":"asks","term":4}
        {"ts":200000,"peer":1,"kind":"role","role":"leader","term":4}
        {"ts":900000,"peer":0,"kind":"role","role":"follower","term":6}
        {"ts":910000,"peer":0,"kind":"commit","index":1,"term":7}
        {"ts":950000,"peer":1,"kind":"log","msg":"the end"}
        "#,
        1,
    );
    assert_eq!(
        lanes,
        "== peer 0\nrole\n\
         main: Follower t3 0 | OtherRole 0-1 | Candidate t4 1-2 | OtherRole 2-4 | Follower t6 4 | OtherRole 4-5 | \
         OtherRole t7 5 | OtherRole 5..\n\
         points: Log t7 5\nno task\npoints: Line 2\n\
         == peer 1\nrole\nmain: Leader t4 3-6 | OtherRole 6..\nno task\npoints: Line 6"
    );
    assert_eq!(
        description,
        "peer 0 is candidate in term 4; known for 50 µs; then events are missing; began: becomes candidate in term 4; \
         last known: asks"
    );
}

#[test]
fn downtime_in_a_damaged_file_is_known_if_incarnations_are_consecutive() {
    let jsonl = |next: u32| {
        let jsonl = format!(
            r#"
            {{"ts":1,"peer":0,"inc":0,"kind":"peer.stop","how":"crashed"}}
            {{"ts":5,"peer":0,"inc":{next},"kind":"peer.start","how":"restarted"}}
            "#
        );
        torn(&jsonl, 0).0
    };
    assert_eq!(jsonl(1), "== peer 0\nstarts and stops\nmain: Down 0-1\npoints: Other 1");
    assert_eq!(jsonl(2), "== peer 0\nstarts and stops\nmain: Down 0\npoints: Other 1");
}

#[test]
fn holds_and_waits_in_a_damaged_file_are_known_if_their_end_was_recorded() {
    let (lanes, description) = torn(
        r#"
        {"ts":0,"peer":0,"task":"a","kind":"lock.acquire","lock":"seen","seq":1}
        {"ts":1000,"peer":0,"task":"b","kind":"lock.acquire","lock":"unseen","seq":1}
        {"ts":2000,"peer":0,"task":"b","kind":"log","msg":"still here"}
        {"ts":3000,"peer":0,"task":"a","kind":"lock.release","lock":"seen","seq":1}
        {"ts":4000,"peer":0,"task":"a","kind":"lock.wait","lock":"unseen"}
        {"ts":5000,"peer":0,"task":"b","kind":"sleep"}
        {"ts":6000,"peer":0,"task":"a","kind":"lock.acquire","lock":"unseen","seq":7}
        {"ts":7000,"peer":0,"task":"c","kind":"task.begin"}
        {"ts":8000,"peer":0,"task":"a","kind":"lock.release","lock":"unseen","seq":7}
        {"ts":9000,"peer":0,"task":"c","kind":"lock.wait","lock":"unseen"}
        {"ts":9500,"peer":0,"task":"c","kind":"log","msg":"its grant is missing"}
        "#,
        1,
    );
    assert_eq!(
        lanes,
        "== peer 0\n\
         a\nmain: Alive 0-8\nmain: WaitsForLock 4-6\nstrip 0: Held 0-3 | Held 6-8\n\
         b\nmain: Alive 1-5\nmain: Sleeps 5 | Missing 5..\nstrip 0: HeldContended 1-5 | Missing 5-6\npoints: Line 2\n\
         c\nmain: Alive 7-10\nmain: WaitsForLock 9 | Missing 9-10\npoints: Line 10\n\
         seen\nmain: Held 0-3\n\
         unseen\nmain: HeldContended 1-5 | Missing 5-6 | Held 6-8\nstrip 0: Queue 4-6 | Missing 9-10"
    );
    assert_eq!(
        description,
        "unseen held by b of peer 0; known for 4 µs; then events are missing; contended by a of peer 0; \
         released no later than when a of peer 0 acquired the lock"
    );
}

#[test]
fn damage_in_one_file_does_not_affect_another() {
    let jsonl = |peer| format!("{{\"ts\":1,\"peer\":{peer},\"kind\":\"role\",\"role\":\"leader\",\"term\":2}}\n");
    let (trace, mut problems) = trace_and_problems(&[&jsonl(0), &jsonl(1)]);
    problems.push(problem(ProblemKind::Truncated));
    let facts = Facts::new(&trace, &problems);
    let bands: Vec<_> = Scene::new(&facts).lanes.iter().map(|lane| render_lane(&trace, lane)).collect();
    assert_eq!(bands[0], "leader\n  main: Leader 0 | NoLeader 0-1 | TwoLeaders 1 | NoLeader 1..\n");
    assert_eq!(bands[1..], ["role\n  main: Leader t2 0 | OtherRole 0..\n", "role\n  main: Leader t2 1..\n"]);
}
