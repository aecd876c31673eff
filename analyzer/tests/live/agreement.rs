//! Tests that `peerscope check`, `stuck`, `run`, `soak` and the in-process watchdog agree on which of a set of sample
//! programs hang, and which have an overdue wait.

use peerscope_format::header::StopReason;
use peerscope_trace::read;

use crate::common::{Running, Stage, code};
use crate::programs::WATCHDOG;
use crate::scenarios::{Fate, for_each, time_limit};
use crate::test_command::expect;

fn output(stage: &Stage, args: &[&str]) -> (i32, String) {
    let done = stage.peerscope(args).output().expect("peerscope starts");
    (code(done.status), String::from_utf8_lossy(&done.stdout).into_owned())
}

fn stop_reason(stage: &Stage, folder: &str) -> Option<StopReason> {
    let (trace, _) = read::read(&[stage.path(folder)]).expect("a trace");
    trace.sources()[0].header.stopped().map(|stopped| stopped.why)
}

/// Asserts that `check` with `args` has an error only for a hang, and a warning only for an overdue wait.
fn check_agrees(stage: &Stage, args: &[&str], name: &str, fate: Fate) {
    let (status, report) = output(stage, &[&["check"], args].concat());
    assert_eq!(status, i32::from(fate == Fate::Hangs), "{name}: {report}");
    assert_eq!(report.contains("warning [overdue-wait/1]"), fate == Fate::Overdue, "{name}: {report}");
}

#[test]
fn soak_ends_only_hung_runs_and_check_and_stuck_agree_later() {
    for_each(|name, fate| {
        let (stage, limit) = (Stage::new(), format!("{}s", time_limit(name)));
        let options = ["-n", "1", "--stall", "200ms", "--time-limit", &limit, "--keep", "-o", "runs"];
        let done = stage.below("soak", &options, name).output().expect("peerscope starts");
        let reason = match fate {
            Fate::Hangs => Some(StopReason::Hang),
            Fate::Overdue => Some(StopReason::TimeLimit),
            Fate::Slow | Fate::Ends => None,
        };
        assert_eq!(code(done.status), i32::from(reason.is_some()), "{name}: {done:?}");
        assert_eq!(stop_reason(&stage, "runs/1"), reason, "{name}");
        check_agrees(&stage, &["runs/1", "--skip", "test-failed"], name, fate);
        let (_, report) = output(&stage, &["stuck", "runs/1", "--format", "json"]);
        assert_eq!(report.contains(r#""outlook":"hung""#), fate == Fate::Hangs, "{name}: {report}");
    });
}

#[test]
fn run_reports_hangs_and_overdue_waits_and_records_the_signal() {
    for_each(|name, fate| {
        let stage = Stage::new();
        let mut run = Running::start(stage.run(&["--stall", "200ms", "-o", name], name));
        let report = match fate {
            Fate::Hangs => Some("--- peerscope: stalled"),
            Fate::Overdue => Some("warning: overdue at analyzer/tests/live/scenarios.rs:"),
            Fate::Slow | Fate::Ends => None,
        };
        if let Some(report) = report {
            run.reads_until(report);
            run.send(libc::SIGTERM);
        }
        let (status, text) = run.ends();
        assert!(report.is_some() || status == 0, "{name}: {text}");
        assert!(fate != Fate::Ends || !text.contains("stalled"), "{name}: {text}");
        assert_eq!(stop_reason(&stage, name), report.map(|_| StopReason::Signal), "{name}");
        check_agrees(&stage, &[name], name, fate);
    });
}

#[test]
fn test_waits_for_its_time_limit_and_then_explains_an_overdue_wait() {
    let (stage, name) = (Stage::new(), "request under a lock");
    let limit = format!("{}s", time_limit(name));
    let mut command = stage.below("test", &["--stall", "200ms", "--time-limit", &limit, "-o", "kept"], name);
    let text = expect(&mut command, 1, &["overdue-wait", "for a reply", "sends its request", "lock `accounts`"]);
    assert!(!text.contains("hung for") && !text.contains("cause unknown"), "{text}");
    assert_eq!(stop_reason(&stage, "kept"), Some(StopReason::TimeLimit));
}

#[test]
fn test_passes_a_program_that_is_only_slow() {
    let stage = Stage::new();
    let text = expect(&mut stage.below("test", &["--stall", "200ms"], "slow lock holder"), 0, &[]);
    assert!(!text.contains("overdue-wait"), "{text}");
}

fn with_watchdog(stage: &Stage, name: &str) -> Running {
    Running::start(stage.program(name, "trace.pscope").env(WATCHDOG, "1"))
}

#[test]
fn the_watchdog_reports_hangs_and_warns_of_overdue_waits() {
    const HANG: &str = "and cannot make progress ---";
    for_each(|name, fate| {
        let stage = Stage::new();
        let mut program = with_watchdog(&stage, name);
        match fate {
            Fate::Hangs => _ = program.reads_until(HANG),
            Fate::Overdue => {
                let text = program.reads_until("--- peerscope: warning: overdue wait at ");
                assert!(!text.contains(HANG), "{name}: {text}");
            }
            Fate::Slow => {
                let (status, text) = program.ends();
                assert!(status == 0 && !text.contains(HANG), "{name}: {text}");
            }
            Fate::Ends => assert_eq!(program.ends(), (0, String::new()), "{name}"),
        }
    });
}

#[test]
fn the_watchdog_begins_with_the_request_that_holds_up_its_server() {
    let stage = Stage::new();
    let text = with_watchdog(&stage, "request under a lock").reads_until(" for lock `accounts`");
    let steps = ["warning: overdue wait", " for a reply", "sent its request at ", "holds lock `accounts`", "held by"];
    let places = steps.map(|step| text.find(step).unwrap_or_else(|| panic!("`{step}` is missing: {text}")));
    assert!(places.is_sorted(), "{text}");
}

#[test]
fn a_run_that_exceeded_its_time_limit_fails_a_later_check() {
    let stage = Stage::new();
    let options = ["-n", "1", "--time-limit", "3s", "-o", "runs"];
    let done = stage.below("soak", &options, "ticks forever").output().expect("peerscope starts");
    assert_eq!((code(done.status), stop_reason(&stage, "runs/1")), (1, Some(StopReason::TimeLimit)));
    let (status, report) = output(&stage, &["check", "runs/1"]);
    assert_eq!(status, 1, "{report}");
}
