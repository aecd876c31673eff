//! Tests that `peerscope check`, `stuck`, `run`, `soak` and the in-process watchdog agree on which of a set of sample
//! programs hang.

use peerscope_format::header::StopReason;
use peerscope_trace::read;

use crate::common::{Running, Stage, code};
use crate::programs::WATCHDOG;
use crate::scenarios::for_each;

fn output(stage: &Stage, args: &[&str]) -> (i32, String) {
    let done = stage.peerscope(args).output().expect("peerscope starts");
    (code(done.status), String::from_utf8_lossy(&done.stdout).into_owned())
}

fn stop_reason(stage: &Stage, folder: &str) -> Option<StopReason> {
    let (trace, _) = read::read(&[stage.path(folder)]).expect("a trace");
    trace.sources()[0].header.stopped().map(|stopped| stopped.why)
}

#[test]
fn soak_ends_only_hung_runs_and_check_and_stuck_agree_later() {
    for_each(|name, hangs| {
        let stage = Stage::new();
        let options = ["-n", "1", "--stall", "200ms", "--time-limit", "60s", "--keep", "-o", "runs"];
        let done = stage.below("soak", &options, name).output().expect("peerscope starts");
        assert_eq!(code(done.status), i32::from(hangs), "{name}: {done:?}");
        assert_eq!(stop_reason(&stage, "runs/1"), hangs.then_some(StopReason::Hang), "{name}");
        let (status, report) = output(&stage, &["check", "runs/1", "--skip", "test-failed"]);
        assert_eq!(status, i32::from(hangs), "{name}: {report}");
        let (_, report) = output(&stage, &["stuck", "runs/1", "--format", "json"]);
        assert_eq!(report.contains(r#""outlook":"hung""#), hangs, "{name}: {report}");
    });
}

#[test]
fn run_reports_only_hangs_and_records_the_signal() {
    for_each(|name, hangs| {
        let stage = Stage::new();
        let mut run = Running::start(stage.run(&["--stall", "200ms", "-o", name], name));
        if hangs {
            run.reads_until("--- peerscope: stalled");
            run.send(libc::SIGTERM);
        }
        let (status, text) = run.ends();
        assert!(hangs || status == 0 && !text.contains("stalled"), "{name}: {text}");
        assert_eq!(stop_reason(&stage, name), hangs.then_some(StopReason::Signal), "{name}");
        let (status, report) = output(&stage, &["check", name]);
        assert_eq!(status, i32::from(hangs), "{name}: {report}");
    });
}

#[test]
fn the_watchdog_reports_only_hangs() {
    for_each(|name, hangs| {
        let stage = Stage::new();
        let mut program = Running::start(stage.program(name, "trace.pscope").env(WATCHDOG, "1"));
        if hangs {
            program.reads_until("--- peerscope: ");
        } else {
            assert_eq!(program.ends(), (0, String::new()), "{name}");
        }
    });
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
