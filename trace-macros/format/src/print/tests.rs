//! Tests of both layouts.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

fn line<'a>(peer: &'a str, message: &'a str) -> Line<'a> {
    Line { peer: Some(peer), term: Some(1), level: Some(Level::Debug), message, ..Line::default() }
}

fn rows(lines: &[Line<'_>], has_color: bool) -> String {
    let mut out = String::new();
    lines.iter().for_each(|line| row(Seconds(241_900_000), line, has_color, &mut out));
    out
}

fn columns(lines: &[Line<'_>], width: usize) -> String {
    columns_with(LongLines::default(), lines, width)
}

fn columns_with(long_lines: LongLines, lines: &[Line<'_>], width: usize) -> String {
    let mut columns = Columns::new(Seconds::HEADING, width, false).with_long_lines(long_lines);
    let mut out = String::new();
    lines.iter().for_each(|line| columns.print(Seconds(241_900_000), line, &mut out));
    out
}

#[test]
fn a_row_has_time_peer_term_level_topic_and_message() {
    let lines = [
        Line { topic: Some("vote"), ..line("2", "asks 3 of 5 peers\n") },
        Line { topic: Some("log"), term: Some(47), level: Some(Level::Error), ..line("db", "could not save") },
        Line { message: "no peer", ..Line::default() },
    ];
    let expected = "    0.241 p2 t1  DEBUG vote: asks 3 of 5 peers
    0.241 db t47 ERROR could not save
    0.241              no peer
";
    assert_eq!(rows(&lines, false), expected);
}

#[test]
fn a_peer_has_one_color_and_seven_peers_have_seven() {
    assert!(rows(&[line("0", "up")], true).contains("\x1b[38;5;32mup\x1b[0m"));
    for stem in ["", "node", "127.0.0.1:900"] {
        let colors = std::collections::BTreeSet::from_iter((1..=7).map(|id| color_of_peer(&format!("{stem}{id}"))));
        assert_eq!(colors.len(), 7, "{stem}");
    }
}

#[test]
fn a_new_peer_gets_a_column_in_its_order_and_new_headings() {
    let lines = [
        line("10", "candidate"),
        Line { topic: Some("lab::raft::vote"), level: Some(Level::Warn), ..line("2", "refused, because it has voted") },
        line("10", "leader"),
        Line { message: "disconnect of peer 10", ..Line::default() },
    ];
    let expected = "     time │peer 10
    0.241 │t1 candidate
     time │peer 2             │peer 10
    0.241 │t1 WARN vote: refused, because it has …
    0.241 │                   │t1 leader
    0.241  disconnect of peer 10
";
    assert_eq!(columns(&lines, 50), expected);
}

#[test]
fn a_long_line_runs_to_the_edge_and_is_cut_wrapped_or_left_whole() {
    let lines = ["0", "1", "2", "3", "4", "0"].map(|peer| line(peer, "receives a vote from 0, and now has 2 of 5"));
    let first = "    0.241 │t1 receives a vote from 0, and now has 2 of 5\n";
    let last = "    0.241 │       │       │       │       │t1 receives a vote from 0, and now";
    for (long_lines, end) in [
        (LongLines::Cut, " h…"),
        (LongLines::Wrapped, "\n          │       │       │       │       │  has 2 of 5"),
        (LongLines::Whole, " has 2 of 5"),
    ] {
        let text = columns_with(long_lines, &lines, 80);
        assert!(text.ends_with(&format!("{last}{end}\n{first}")), "{text}");
    }
}

#[test]
fn wide_characters_stay_within_the_edge() {
    let lines = [line("0", "节点开始选举并请求投票")];
    assert_eq!(columns(&lines, 23), "     time │peer 0\n    0.241 │t1 节点开始…\n");
    assert_eq!(
        columns_with(LongLines::Wrapped, &lines, 23),
        "     time │peer 0\n    0.241 │t1\n          │  节点开始选\n          │  举并请求投\n          │  票\n"
    );
}

#[test]
fn a_long_name_keeps_its_end() {
    assert!(columns(&[line("192.168.100.200:9001", "up")], 23).starts_with("     time │....200:9001\n"));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn no_text_can_end_its_row_or_control_the_terminal(texts in any::<[String; 3]>(), control in "[\\x00-\\x1f\u{9b}]") {
        let [peer, topic, message] = texts.map(|text| format!("{control}[2J{text}"));
        let line = Line { topic: Some(&topic), ..line(&peer, &message) };
        let row = rows(&[line], false);
        prop_assert!(!row[..row.len() - 1].contains(char::is_control));
        for row in columns(&[line], 40).lines().skip(1) {
            prop_assert!(!row.contains(char::is_control) && row.chars().nth(10) == Some('│'), "{row}");
        }
    }

    #[test]
    fn a_line_takes_one_row_of_the_terminal(message in "[ a-cé节]{0,190}", width in 50_usize..170) {
        let text = columns(&[line("0", ""), line("1", ""), line("2", &message)], width);
        prop_assert_eq!(text.lines().count(), 6, "three lines, each after new headings");
        prop_assert!(text.lines().all(|row| row.chars().count() + row.matches('节').count() <= width));
    }

    #[test]
    fn wrapping_loses_only_spaces_and_fits_the_terminal(message in "[ a-cé节]{0,90}", width in 50_usize..170) {
        let text = columns_with(LongLines::Wrapped, &[line("0", ""), line("1", ""), line("2", &message)], width);
        let cells = String::from_iter(text.lines().skip(5).filter_map(|row| row.rsplit('│').next()));
        prop_assert_eq!(cells.replace(' ', ""), format!("t1{}", message.replace(' ', "")));
        prop_assert!(text.lines().all(|row| row.chars().count() + row.matches('节').count() <= width));
    }
}
