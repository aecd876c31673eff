//! The counts and executions of lines, with a script in place of the `peerscope` command. This file serves as the source.

#![cfg(unix)]

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use eframe::egui::accesskit::Role;
use eframe::egui::{Event, Key, Modifiers, Pos2, Shape};
use egui_kittest::kittest::{NodeT, Queryable};
use peerscope_trace::model::EventId;
use peerscope_viewer::args::At;
use peerscope_viewer::command::Command::Select;
use serde_json::{Value, json};

use super::common::{Folder, Viewer};

const TRACE: &str = r#"{"peerscope":1,"unit":"ns","meta":{"simulated":"go"}}
{"ts":1000000,"peer":0,"task":1,"kind":"log","msg":"first","src":"tests/app/executions.rs:5"}
{"ts":2000000,"peer":1,"task":2,"kind":"log","msg":"second","src":"tests/app/main.rs:1"}
{"ts":3000000,"peer":0,"task":1,"kind":"log","msg":"third","src":"tests/app/main.rs:1"}
{"ts":9000000,"peer":1,"task":2,"kind":"log","msg":"last","src":"tests/app/main.rs:1"}
"#;
const FILE: &str = "tests/app/executions.rs";
const FIRST_ROW: &str = "1.500, 0, 1, false, n=1";
const SECOND_ROW: &str = "4.000, 1, 2, true, n=2";

fn counts(notes: &[&str]) -> String {
    let line = |line, source, counts| json!({ "src": FILE, "line": line, "source": source, "counts": counts });
    let lines = [
        line(4, "", Value::Null),
        line(5, "use std::fs;", json!([123_456])),
        line(6, "use std::path::Path;", json!([0])),
    ];
    json!({ "columns": ["all"], "lines": lines, "functions": [], "notes": notes }).to_string()
}

fn execution(ts: u64, peer: u64, after: u32, name: &str) -> Value {
    let values = [json!({ "name": name, "text": (peer + 1).to_string(), "is_write": false })];
    json!({
        "ts": ts, "task": peer + 1, "cluster": null, "peer": peer.to_string(), "term": peer + 1,
        "after": after, "outcome": peer == 1, "values": values,
    })
}

fn two_executions(name: &str) -> String {
    let executions = [execution(1_500_000, 0, 0, name), execution(4_000_000, 1, 2, name)];
    json!({ "executions": executions, "total": 2, "matched": 2, "notes": [] }).to_string()
}

/// The viewer at the first event of a run, whose folder has the script's answers.
struct Lab {
    viewer: Viewer,
    folder: Folder,
}

impl Lab {
    fn new(answers: &[(&str, &str)]) -> Lab {
        Lab::of_trace(TRACE, answers)
    }

    fn of_trace(trace: &str, answers: &[(&str, &str)]) -> Lab {
        let folder = Folder::new();
        for (name, answer) in answers {
            folder.file(name, answer);
        }
        let mut viewer = Viewer::of_size([1280.0, 720.0]);
        viewer.0.state_mut().ask_with(Some(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/app/fake-peerscope")));
        viewer.load(&[&folder.file("run.jsonl", trace)], Some(At::Event(0)));
        viewer.tab("Source");
        Lab { viewer, folder }
    }

    /// The arguments of each call, without the run's folder.
    fn calls(&self) -> Vec<String> {
        let calls = fs::read_to_string(self.folder.path("calls")).unwrap_or_default();
        calls.replace(self.folder.path("").to_str().expect("it is text"), "").lines().map(str::to_owned).collect()
    }

    fn click_line(&mut self, line: usize) {
        self.viewer.0.get_by_label(&format!("line {line}")).click();
        self.viewer.0.run_ok();
        self.viewer.settle();
    }

    /// Replaces the expression and presses Enter, without waiting for the answer.
    fn evaluate(&mut self, expression: &str) {
        self.viewer.0.get_by_label("expression").focus();
        self.viewer.0.run_ok();
        self.viewer.press_with(Modifiers::COMMAND, Key::A);
        self.viewer.press(Key::Backspace);
        self.viewer.0.event(Event::Text(expression.into()));
        self.viewer.press(Key::Enter);
    }

    fn wait_until(&mut self, is_done: impl Fn(&Lab) -> bool) {
        for _ in 0..60_000 {
            self.viewer.0.step();
            if is_done(self) {
                return;
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        panic!("it never happened; the calls were {:?}", self.calls());
    }

    fn selected_rows(&self) -> Vec<String> {
        let rows = self.viewer.0.query_all_by_role(Role::Row).map(|row| row.accesskit_node());
        rows.filter(|row| row.toggled() == Some(true.into())).filter_map(|row| row.label()).collect()
    }

    fn vertices(&self) -> usize {
        let count = |shape: &Shape| if let Shape::Mesh(mesh) = shape { mesh.vertices.len() } else { 1 };
        self.viewer.0.output().shapes.iter().map(|clipped| count(&clipped.shape)).sum()
    }

    /// The center of the leftmost square on the heading of `peer`, which the pointer finds.
    fn mark_on(&mut self, peer: &str) -> Option<Pos2> {
        let name = self.viewer.painted(peer).expect("the peer has a heading");
        (name.right() as u32..1280).step_by(8).find_map(|x| {
            self.viewer.0.hover_at(Pos2::new(x as f32, name.bottom() + 1.0));
            self.viewer.0.step();
            Some(self.viewer.0.query_all_by_label_contains("of the listed line").next()?.rect().center())
        })
    }
}

#[test]
fn the_margin_has_the_recorded_counts_and_nothing_is_built() {
    let lab = Lab::new(&[("lines.json", &counts(&[]))]);
    assert!(lab.viewer.shows("line 5: 123 456 executions") && lab.viewer.painted("123k").is_some());
    assert!(lab.viewer.shows("line 6: 0 executions") && !lab.viewer.shows("line 4: "));
    assert!(!lab.viewer.shows("Count lines"));
    assert_eq!(lab.calls(), [format!("lines|--format=json|--recorded|--|run.jsonl|{FILE}|")]);
}

#[test]
fn a_run_that_was_not_simulated_starts_no_command_by_itself() {
    let lab = Lab::of_trace(&TRACE.replace("simulated", "other"), &[]);
    assert!(lab.viewer.shows("use std::fs;") && !lab.viewer.shows("Count lines"));
    assert_eq!(lab.calls(), [""; 0]);
}

#[test]
fn a_button_replays_if_the_counts_are_missing_or_partial() {
    let partial = counts(&["only the last 2 s are recorded"]);
    for (recorded, remark) in [(("none", ""), "no counts"), (("lines.json", &*partial), "only the last 2 s")] {
        let mut lab = Lab::new(&[recorded, ("lines.replayed", &counts(&[]))]);
        assert!(lab.viewer.shows(remark), "{remark}");
        lab.viewer.click("Count lines");
        assert!(lab.viewer.shows("line 6: 0 executions") && !lab.viewer.shows(remark));
        assert_eq!(lab.calls()[1..], [format!("lines|--format=json|--|run.jsonl|{FILE}|")]);
    }
}

#[test]
fn a_line_with_another_text_gets_no_count() {
    let lab = Lab::new(&[("lines.json", &counts(&[]).replace("std::fs", "std::io"))]);
    assert!(lab.viewer.shows("no count for 1 changed line"));
    assert!(lab.viewer.shows("line 6: 0 executions") && !lab.viewer.shows("line 5: "));
}

#[test]
fn a_click_on_a_line_lists_its_executions_and_a_click_on_one_goes_there() {
    let mut lab = Lab::new(&[("lines.json", &counts(&[])), ("print.json", &two_executions("n"))]);
    lab.click_line(7);
    assert_eq!(lab.calls()[1], format!("print|--last=100000|--format=json|--recorded|--|run.jsonl|{FILE}:7|"));
    assert!(lab.viewer.shows(&format!("2 executions of {FILE}:7")));
    assert_eq!(lab.viewer.rows(), [FIRST_ROW, SECOND_ROW]);

    for _ in 0..8 {
        lab.viewer.press(Key::Plus);
    }
    assert!(!lab.viewer.app().state.view.contains(4_000_000));
    lab.viewer.click(SECOND_ROW);
    assert_eq!(lab.selected_rows(), [SECOND_ROW]);
    assert!(lab.viewer.app().state.view.contains(4_000_000));
    assert_eq!(lab.viewer.app().state.event, Some(EventId(1)), "the last event of its own task");
    assert!(lab.viewer.shows(&format!("Source: {FILE}:7")), "the source stays at the line");

    let context = lab.viewer.0.ctx.clone();
    lab.viewer.0.state_mut().apply(&context, &Select(EventId(2)));
    lab.viewer.settle();
    assert!(lab.viewer.shows("Source: tests/app/main.rs:1") && lab.selected_rows().is_empty());
    lab.viewer.press(Key::Backspace);
    assert_eq!(lab.selected_rows(), [SECOND_ROW]);
    lab.viewer.click("Close list");
    assert!(lab.viewer.rows().is_empty());
}

#[test]
fn the_question_is_about_the_test_of_the_selected_event() {
    let of_test = |name: &str, start: u64| {
        let header = format!(r#""boot":"b","meta":{{"monotonic_start":{start},"#);
        TRACE.replace(r#""meta":{"#, &header).replace(r#""peer""#, &format!(r#""test":"{name}","peer""#))
    };
    let mut lab = Lab::of_trace(&of_test("TestA", 0), &[("print.json", &two_executions("n"))]);
    let files = [lab.folder.path("run.jsonl"), lab.folder.file("other.jsonl", of_test("TestB", 10_000_000))];
    lab.viewer.load(&[&files[0], &files[1]], None);
    let context = lab.viewer.0.ctx.clone();
    lab.viewer.0.state_mut().apply(&context, &Select(EventId(4)));
    lab.viewer.tab("Source");
    lab.click_line(7);
    assert!(lab.calls().last().expect("a call").ends_with(&format!("|--recorded|--|other.jsonl|{FILE}:7|")));
    lab.viewer.click("14.000, 1, 2, true, n=2");
    assert_eq!(lab.viewer.app().state.event, Some(EventId(5)), "the second file follows the first");

    let shared = of_test("TestA", 0).replacen("TestA", "TestB/case", 1);
    let lab = Lab::of_trace(&shared, &[]);
    assert_eq!(lab.calls(), [format!("lines|--format=json|--recorded|--test=TestB|--|run.jsonl|{FILE}|")]);
}

#[test]
fn the_arrow_keys_step_through_executions() {
    let mut lab = Lab::new(&[("print.json", &two_executions("n"))]);
    lab.click_line(7);
    for (key, row) in [
        (Key::ArrowDown, FIRST_ROW),
        (Key::ArrowDown, SECOND_ROW),
        (Key::ArrowUp, FIRST_ROW),
        (Key::ArrowUp, FIRST_ROW),
    ] {
        lab.viewer.press(key);
        assert_eq!(lab.selected_rows(), [row]);
    }
    assert_eq!(lab.viewer.app().message(), Some("no earlier execution is listed"));
}

#[test]
fn each_execution_is_marked_at_its_peer() {
    let mut lab = Lab::new(&[("print.json", &two_executions("n"))]);
    lab.click_line(7);
    lab.viewer.press(Key::F);
    lab.viewer.press(Key::Num0);
    let marks = ["peer 0", "peer 1"].map(|peer| lab.mark_on(peer).expect("it has a mark"));
    assert!(marks[0].x < marks[1].x && marks[0].y < marks[1].y, "{marks:?}");
    lab.viewer.0.get_by_label("An execution of the listed line. Click to select it.").click();
    lab.viewer.0.run_ok();
    assert_eq!(lab.selected_rows(), [SECOND_ROW]);
}

#[test]
fn an_expression_is_one_argument_and_its_replay_shows_progress() {
    let mut lab = Lab::new(&[
        ("print.json", &two_executions("n")),
        ("print.replayed", &two_executions("sum")),
        ("lines.replayed", &counts(&[])),
    ]);
    assert!(Command::new("mkfifo").arg(lab.folder.path("gate")).status().expect("it starts").success());
    lab.click_line(7);
    let expression = r#"-len(m["a b"]) * $x; `y`"#;
    lab.evaluate(expression);
    lab.wait_until(|lab| lab.viewer.shows("building, 1 s"));
    assert_eq!(lab.calls()[2], format!("print|--last=100000|--format=json|--|run.jsonl|{FILE}:7|{expression}|"));
    fs::write(lab.folder.path("gate"), "\n").expect("the script has it open");
    lab.viewer.settle();
    assert!(lab.viewer.shows("true, sum=2"));
    assert!(lab.viewer.shows("line 6: 0 executions"), "the replay has also left counts");
}

#[test]
fn cancelling_or_closing_ends_the_replay() {
    for (button, remains) in [("Cancel", "the replay was cancelled"), ("Close list", "Source: ")] {
        let mut lab = Lab::new(&[("print.json", &two_executions("n"))]);
        assert!(Command::new("mkfifo").arg(lab.folder.path("gate")).status().expect("it starts").success());
        lab.click_line(7);
        lab.evaluate("x");
        lab.wait_until(|lab| lab.viewer.shows("building, 1 s"));
        lab.viewer.click(button);
        lab.wait_until(|lab| lab.folder.path("terminated").exists());
        assert!(lab.viewer.shows(remains) && !lab.viewer.shows("building"));
    }
}

#[test]
fn a_wrong_expression_gets_the_message_of_the_compiler() {
    let mut lab = Lab::new(&[("print.json", &two_executions("n"))]);
    lab.click_line(7);
    lab.evaluate("nope");
    lab.viewer.settle();
    assert!(lab.viewer.shows("the expression does not compile:\nraft.go:12: undefined: nope\\u{1b}[2J"));
    assert_eq!(lab.viewer.0.get_by_label("expression").value().as_deref(), Some("nope"), "it can be corrected");
    lab.evaluate("");
    lab.viewer.settle();
    assert_eq!(lab.viewer.rows(), [FIRST_ROW, SECOND_ROW]);
}

#[test]
fn a_list_without_an_answer_gives_the_reason() {
    let mut lab = Lab::new(&[("print.replayed", &two_executions("n"))]);
    lab.click_line(7);
    assert!(lab.viewer.shows("this run has no recording"));
    lab.viewer.click("Replay");
    assert_eq!(lab.viewer.rows(), [FIRST_ROW, SECOND_ROW]);
    lab.folder.file("print.json", "{\"executions\": 3}");
    lab.click_line(6);
    assert!(lab.viewer.shows("cannot read the answer of `peerscope print`"));
    lab.viewer.0.state_mut().ask_with(None);
    lab.click_line(5);
    assert!(lab.viewer.shows("the `peerscope` command is not installed"));
}

#[test]
fn a_long_list_costs_a_frame_no_more_than_a_short_one_and_says_what_it_lacks() {
    let mut sizes = Vec::new();
    for count in [2_000, 100_000] {
        let one = [0, 1].map(|peer| execution(77, peer, 0, "n").to_string());
        let all = (0..count).map(|it| one[it % 2].replace("77", &(1_000_000 + it * 8_000_000 / count).to_string()));
        let all = Vec::from_iter(all).join(",");
        let answer = format!(r#"{{"executions":[{all}],"matched":250000,"notes":["the run has changed"]}}"#);
        let mut lab = Lab::new(&[("print.json", &answer)]);
        lab.viewer.press(Key::Num0);
        lab.click_line(7);
        assert!(lab.viewer.shows("000 of 250 000 executions") && lab.viewer.shows("the run has changed"));
        sizes.push((lab.viewer.rows().len(), lab.vertices()));

        lab.folder.file("print.json", two_executions("n"));
        lab.viewer.click("List visible range");
        let view = lab.viewer.app().state.view;
        assert!(lab.calls()[2].contains(&format!("|--time={}ns..{}ns|", view.begin.max(0), view.end)));
    }
    assert!(sizes[0].0 == sizes[1].0 && sizes[1].1 < sizes[0].1 * 11 / 10, "{sizes:?}");
}
