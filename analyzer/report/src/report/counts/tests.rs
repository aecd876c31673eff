//! Tests the counts of failed tests, from the trace to the lines of the report.

use peerscope_trace::testing::trace_from_jsonl;

use super::{MAX_LINES, heading, rows};
use crate::report::{self, FORMATS, Options, Report, Style};

/// The events of a test, 1 ms apart.
#[derive(Default)]
struct Run(Vec<String>);

impl Run {
    fn event(&mut self, fields: &str) {
        self.0.push(format!(r#"{{"ts":{},"test":"t",{fields}}}"#, self.0.len() * 1_000_000));
    }

    /// Starts a peer whose log has entries of these terms.
    fn start(&mut self, peer: u32, role: &str, term: u32, log: &[u32]) {
        let scope = format!(r#""peer":{peer},"term":{term}"#);
        let entries = Vec::from_iter(log.iter().map(|term| format!(r#"{{"term":{term}}}"#))).join(",");
        self.event(&format!(r#""peer":{peer},"term":0,"kind":"peer.start","how":"fresh""#));
        self.event(&format!(r#"{scope},"kind":"role","role":"{role}""#));
        self.event(&format!(r#"{scope},"kind":"log.append","first":1,"entries":[{entries}]"#));
    }

    /// A request in `term`, with the term and the result of its reply.
    fn call(&mut self, (from, to): (u32, u32), term: u32, request: &str, reply: Option<(u32, &str)>) {
        let rpc = format!(r#""rpc":{}"#, self.0.len());
        self.event(&format!(r#""peer":{from},"kind":"rpc.send",{rpc},"to":{to},"msg_term":{term},{request}"#));
        let Some((term, result)) = reply else { return };
        self.event(&format!(r#""peer":{to},"kind":"rpc.recv",{rpc},"from":{from}"#));
        self.event(&format!(r#""peer":{to},"term":{term},"kind":"rpc.reply",{rpc},"msg_term":{term},{result}"#));
        self.event(&format!(r#""peer":{from},"kind":"rpc.return",{rpc},"outcome":"ok""#));
    }

    fn fail(mut self) -> Report {
        self.event(r#""kind":"test.end","verdict":"fail","why":"failed to reach agreement""#);
        let options = Options { only: vec!["test-failed".into()], ..Options::default() };
        report::check(&trace_from_jsonl(&self.0.join("\n")), &[], &options)
    }
}

const VOTE: &str = r#""method":"RequestVote","last_index":1,"last_term":1"#;
const APPEND: &str = r#""method":"AppendEntries","prev_index":2,"prev_term":2,"count":0"#;
const REFUSED: &str = r#""granted":false"#;
const REJECTED: &str = r#""success":false"#;

fn rows_of(report: &Report) -> Vec<String> {
    rows(report.findings[0].counts().unwrap())
}

fn written(report: &Report, format: &str) -> String {
    let mut out = Vec::new();
    (FORMATS.iter().find(|it| it.name == format).unwrap().write)(report, &mut out, Style::Plain).unwrap();
    String::from_utf8(out).unwrap()
}

#[test]
fn each_refused_vote_has_its_reason() {
    let mut run = Run::default();
    run.start(0, "candidate", 3, &[1]);
    run.start(1, "follower", 3, &[1, 2]);
    run.start(2, "follower", 4, &[1]);
    (3..7).for_each(|peer| run.start(peer, "follower", 3, &[1]));
    run.event(r#""peer":3,"term":3,"kind":"vote","for":1"#);
    run.event(r#""peer":4,"term":3,"kind":"vote","for":null"#);
    run.call((1, 3), 3, VOTE, Some((3, r#""granted":true"#)));
    run.event(r#""kind":"fault","what":"disconnect","peers":[6]"#);
    for (voter, term) in [(1, 3), (2, 4), (3, 3), (4, 3), (5, 3)] {
        run.call((0, voter), 3, VOTE, Some((term, REFUSED)));
    }
    run.call((0, 5), 3, VOTE, None);
    run.call((0, 6), 3, VOTE, None);
    let rows = rows_of(&run.fail());
    assert!(rows[0].starts_with("peer 0: candidate") && rows[0].ends_with("ran in 1 election, won 0"), "{rows:#?}");
    assert!(rows[1].starts_with("peer 1: follower") && rows[1].ends_with("started no election"), "{rows:#?}");
    assert_eq!(
        rows.last().unwrap(),
        "votes for peer 0: 6 requested; 1 refused (voter's term is higher), 1 refused (voter's log is newer), \
         1 refused (already voted), 1 refused (no reason in term, vote or log), 1 refused (reason not recorded), \
         1 with no reply recorded"
    );
}

fn rejecting_follower() -> Run {
    let mut run = Run::default();
    run.start(0, "leader", 2, &[1, 2]);
    run.start(1, "follower", 2, &[1, 1]);
    run.start(2, "follower", 2, &[1, 1]);
    (0..3).for_each(|_| run.call((0, 1), 2, APPEND, Some((2, REJECTED))));
    run
}

#[test]
fn a_link_shows_its_rejections_or_its_silence() {
    assert_eq!(
        rows_of(&rejecting_follower().fail()),
        [
            "peer 0: leader, term 2, log end 2 (term 2), no commit or apply recorded",
            "peers 1 and 2: follower, term 2, log end 2 (term 1), no commit or apply recorded",
            "peer 0 to 1: 3 AppendEntries (0 with entries; 3 rejected); last rejected: prevLogIndex 2 of term 2, \
             where peer 1 had term 1",
            "peer 0 to 2: 0 AppendEntries",
        ]
    );
}

#[test]
fn the_counts_replace_the_states_in_each_format() {
    let report = rejecting_follower().fail();
    for format in ["text", "markdown"] {
        let text = written(&report, format);
        assert!(text.contains("3 rejected") && text.matches("peer 0: leader").count() == 1, "{text}");
    }
    let json: serde_json::Value = serde_json::from_str(&written(&report, "json")).unwrap();
    let counts = &json["findings"][0]["counts"];
    assert_eq!(counts["links"][0]["appends"]["replies"]["rejected"], 3);
    assert!(counts["peers"][0]["commit_index"].is_null() && counts["peers"][0]["elections"].is_null(), "{counts}");
}

#[test]
fn the_clean_up_of_a_test_does_not_end_the_period() {
    let mut run = rejecting_follower();
    for peer in 0..3 {
        run.event(&format!(r#""kind":"fault","what":"disconnect","peers":[{peer}]"#));
        run.event(&format!(r#""peer":{peer},"kind":"peer.stop""#));
    }
    assert_eq!(rows_of(&run.fail()), rows_of(&rejecting_follower().fail()));
}

#[test]
fn what_is_not_recorded_is_not_zero() {
    for (role, expected) in [("follower", "no vote request recorded"), ("leader", "no AppendEntries recorded")] {
        let mut run = Run::default();
        run.start(0, role, 1, &[1]);
        run.start(1, "follower", 1, &[1]);
        let rows = rows_of(&run.fail());
        assert_eq!(rows.last().unwrap(), expected);
        assert!(rows.iter().all(|row| !row.contains("election")), "{rows:#?}");
    }
}

#[test]
fn lost_events_are_mentioned() {
    let mut run = rejecting_follower();
    run.event(r#""peer":2,"kind":"lost","events":5"#);
    assert!(heading(run.fail().findings[0].counts().unwrap()).contains("may be too low"));
}

#[test]
fn a_cluster_of_any_size_fits_and_no_request_is_left_out() {
    for size in [3, 5, 7, 40] {
        let mut run = Run::default();
        (0..size).for_each(|peer| run.start(peer, if peer == 0 { "leader" } else { "candidate" }, peer + 1, &[1]));
        for peer in 1..size {
            run.call((0, peer), 1, APPEND, Some((peer + 1, REJECTED)));
            run.call((peer, 0), peer + 1, VOTE, None);
        }
        let report = run.fail();
        let text = written(&report, "text");
        let lines = text.lines().skip_while(|line| !line.contains("counts for")).skip(1);
        assert!((1..MAX_LINES).contains(&lines.take_while(|line| line.starts_with("      ")).count()), "{text}");
        let rows = rows_of(&report).join("\n");
        let words = Vec::from_iter(rows.split_whitespace());
        let sum_before = |word: &str| -> u32 {
            words.windows(2).filter(|pair| pair[1] == word).map(|pair| pair[0].parse::<u32>().unwrap()).sum()
        };
        assert_eq!([sum_before("AppendEntries"), sum_before("requested;")], [size - 1; 2], "{text}");
        assert_eq!(rows.contains("--format json"), size > 7, "{text}");
    }
}
