//! Tests how hung tasks are reported.

use peerscope_detect::testing::hangs::killed_run;

use crate::report::stuck::{StuckReport, WIDTH};
use crate::report::{self, Options, Style};

/// The line of the first finding, where task 1 is a hung test and task 2 is blocked too.
fn first_line(events: &str) -> String {
    let events = format!("1 test.begin name=t; {events}").replace(';', " test=t;") + " test=t";
    let (trace, killed) = killed_run(r#""tasks":"all""#, &events);
    let report = report::check(&trace, &killed, &Options::default());
    report.findings[report.groups()[0].shown].src().unwrap_or_default().into()
}

#[test]
fn a_blocked_task_is_the_cause_of_a_hung_test_only_if_the_test_may_depend_on_it() {
    let (new, wait) = ("1 chan.new chan=done capacity=0 src=a.go:1", "1 chan.recv chan=done src=a.go:3");
    let idle = |file| format!("1 task.spawn child=2 src={file}:2; 2 task.begin; 2 chan.recv chan=jobs src={file}:9");
    let (near, far) = (idle("a.go"), idle("b.go"));
    // A task that waits to receive may be idle, wherever its code is.
    assert_eq!(first_line(&format!("{new}; {near}; {wait}")), "a.go:3");
    assert_eq!(first_line(&format!("{near}; {new}; {wait}")), "a.go:3");
    assert_eq!(first_line(&format!("{new}; {far}; {wait}")), "a.go:3");
    assert_eq!(first_line(&format!("{far}; 1 cond.wait cond=c src=a.go:3")), "a.go:3");
    assert_eq!(first_line(&format!("{far}; {new}; 1 chan.send chan=done src=a.go:3")), "a.go:3");
    // A task that cannot send is not idle.
    assert_eq!(first_line(&format!("{new}; {}; {wait}", far.replace("chan.recv", "chan.send"))), "b.go:9");
}

#[test]
fn a_worker_that_is_back_at_its_condition_is_not_the_cause() {
    let start = "1 chan.new chan=done capacity=0 src=a.go:1; 1 task.spawn child=2 src=a.go:2; 2 task.begin";
    let park = "2 cond.wait cond=c src=a.go:9";
    let wait = "1 chan.recv chan=done src=a.go:3";
    assert_eq!(first_line(&format!("{start}; {wait}; {park}")), "a.go:9");
    let round = format!("{park}; 1 cond.notify cond=c; 2 cond.wake cond=c");
    assert_eq!(first_line(&format!("{start}; {round}; {wait}; {park}")), "a.go:3");
}

#[test]
fn the_last_event_before_an_untracked_call_is_not_its_place() {
    let frozen = r#""census_at":5000000000,"census_running":0"#;
    let start = "1 task.spawn child=2 src=main.rs:1; 9 task.begin worker=true; 2 task.poll by=9";
    for last in ["", "; 2 log msg=served src=log.rs:7"] {
        let (trace, killed) = killed_run(frozen, &format!("{start}{last}"));
        let report = report::check(&trace, &killed, &Options::default());
        let headline = report::text::headline(&report, &report.groups());
        assert!(headline.ends_with("blocking-poll"), "{headline}");

        let mut text = Vec::new();
        StuckReport::new(&trace, &killed, None).write_text(&mut text, Style::Plain, WIDTH).expect("text");
        let text = String::from_utf8_lossy(&text);
        let wait = text.lines().find(|line| line.contains("task 2 waits in an untracked blocking call"));
        assert!(wait.is_some_and(|wait| !wait.contains(".rs")), "{text}");
        assert_eq!(text.contains("its last event before that is at log.rs:7"), !last.is_empty(), "{text}");
        assert!(text.contains("--native-stacks") && text.contains("`peerscope::sync`"), "{text}");
    }
}
