//! End-to-end tests on tokio programs. A correct program must get at most `info` findings. For a program that hangs,
//! the report must name the bug.
//!
//! Each program runs in a child process of this test binary. One that hangs is killed once all its threads are blocked.

mod chat;
mod hangs;
mod killed;
mod twins;
mod workers;

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use peerscope_detect::finding::{OVERDUE_WAIT, Severity};
use peerscope_report::report::stuck::StuckReport;
use peerscope_report::report::{self, FindingNote, Options, Report};
use peerscope_samples::asleep::all_asleep;
use peerscope_trace::model::{Event, Trace};
use peerscope_trace::read::{Problem, read};

/// The environment variable that names the program for a child process to run.
const PLAYS: &str = "PEERSCOPE_TEST_PLAYS";

/// Not a real test: the entry point of a child process that runs one of the programs.
#[test]
fn plays() {
    if let Ok(name) = std::env::var(PLAYS) {
        if let Ok(seed) = name.parse() {
            return killed::play(seed);
        }
        twins::play(&name);
        let hangs = hangs::PROGRAMS.iter().map(|(name, run, _)| (*name, *run));
        let programs = chat::PROGRAMS.iter().copied().chain(hangs);
        let mut programs = programs
            .chain(workers::PROGRAMS.iter().map(|(name, run, _)| (*name, *run)))
            .chain([("external", workers::external_channel as fn())]);
        let (_, run) = programs.find(|(other, _)| *other == name).expect("there is such a program");
        run();
        std::process::exit(0);
    }
}

fn start(name: &str, path: &Path) -> Child {
    let mut program = Command::new(std::env::current_exe().expect("the path of this binary"));
    program.args(["plays", "--exact", "--nocapture", "--test-threads=1"]);
    program.env(PLAYS, name).env("PEERSCOPE_TRACE", path).stdout(Stdio::null());
    program.spawn().expect("the test binary starts")
}

/// Records the program called `name`, and analyzes its trace. `hangs` is whether it is expected to hang.
fn judge(name: &str, hangs: bool) -> Report {
    let folder = tempfile::tempdir().expect("a folder for traces");
    let path = folder.path().join("trace.pscope");
    let mut program = start(name, &path);
    if hangs {
        until_still(&mut program, name);
        program.kill().expect("it is there");
    }
    let status = program.wait().expect("it can be waited for");
    assert!(hangs || status.success(), "{name}: {status}");
    let (trace, problems) = read(&[path]).expect("a trace that was just written is readable");
    report::check(&trace, &problems, &Options::default())
}

/// Waits until all threads of the process are blocked forever.
fn until_still(program: &mut Child, name: &str) {
    let mut before = None;
    loop {
        let ended = program.try_wait().expect("it can be waited for");
        assert!(ended.is_none(), "{name} hangs");
        let now = all_asleep(program.id());
        if now.is_some() && now == before {
            return;
        }
        before = now;
        std::thread::yield_now();
    }
}

fn matters(finding: &&FindingNote) -> bool {
    finding.severity != Severity::Info
}

#[test]
fn correct_programs_have_no_errors_or_warnings() {
    for (name, _) in chat::PROGRAMS {
        let report = judge(name, false);
        let wrong: Vec<_> = report.findings.iter().filter(matters).collect();
        assert!(wrong.is_empty(), "{name}: {wrong:#?}");
        assert!(report.traces[0].tasks > 5, "{name} is recorded");
    }
}

#[test]
fn each_hang_is_reported_by_its_detector() {
    for (name, _, expected) in hangs::PROGRAMS {
        let report = judge(name, true);
        let roots = report.findings.iter().filter(matters).filter(|finding| finding.caused_by.is_empty());
        let mut roots: Vec<_> = roots.map(|finding| (finding.severity.name(), finding.detector)).collect();
        roots.dedup();
        assert_eq!(roots, [*expected], "{name}: {:#?}", report.findings);
    }
}

/// Kills the program once its waits, other than a ticker's, have lasted long.
fn record_hang(name: &str) -> (Trace, Vec<Problem>) {
    let folder = tempfile::tempdir().expect("a folder for traces");
    let path = [folder.path().join("trace.pscope")];
    let mut program = start(name, &path[0]);
    let has_lasted = || {
        let (trace, _) = read(&path).ok()?;
        let is_tick = |kind: &str| {
            kind.starts_with("sleep") || ["task.poll", "task.pend", "task.wake", "chan.recv"].contains(&kind)
        };
        let is_cancelled = |event: &Event<'_>| event.field::<&str>("outcome") == Some("cancelled");
        let last = trace.events().rfind(|event| !is_tick(event.kind_name()) && !is_cancelled(event))?;
        (trace.sources()[0].header.census()?.at_ns > last.ts() + 3_000_000_000).then_some(())
    };
    while has_lasted().is_none() {
        assert_eq!(program.try_wait().expect("it can be waited for"), None, "{name} ended");
        std::thread::sleep(Duration::from_millis(200));
    }
    program.kill().and_then(|()| program.wait()).expect("it runs");
    read(&path).expect("a readable trace")
}

/// Whether `finding` is an error or a warning that explains a hang, and no other finding has caused it.
fn is_root(finding: &&FindingNote) -> bool {
    let explains_hang = [OVERDUE_WAIT, "notify-one-strands-waiters"].contains(&finding.detector);
    (finding.severity == Severity::Error || explains_hang) && finding.caused_by.is_empty()
}

/// The detectors of the root findings of a program that hangs.
fn roots_after_kill(name: &str) -> Vec<&'static str> {
    let (trace, problems) = record_hang(name);
    let findings = report::check(&trace, &problems, &Options::default()).findings;
    findings.iter().filter(is_root).map(|it| it.detector).collect()
}

#[test]
fn hangs_on_the_multi_thread_runtime_have_one_root_cause() {
    std::thread::scope(|scope| {
        for (name, _, root) in workers::PROGRAMS {
            scope.spawn(move || assert_eq!(roots_after_kill(name), [*root], "{name}"));
        }
    });
}

#[test]
fn a_wait_on_an_external_channel_is_no_hang() {
    assert_eq!(roots_after_kill("external"), [""; 0]);
}

#[test]
fn check_names_each_kind_of_hang_and_stuck_agrees() {
    let verify = |twin: &twins::Twin| {
        let (name, (trace, problems)) = (twin.name, record_hang(twin.name));
        let findings = report::check(&trace, &problems, &Options::default()).findings;
        let roots = findings.iter().filter(is_root);
        let [root] = roots.collect::<Vec<_>>()[..] else { panic!("{name}: {findings:#?}") };
        assert!(root.detector == twin.detector && root.title.contains(twin.title), "{name}: {root:#?}");

        let mut json = Vec::new();
        StuckReport::new(&trace, &problems, None).write_json(&mut json).expect("memory is writable");
        let stuck: serde_json::Value = serde_json::from_slice(&json).expect("valid JSON");
        if twin.detector == OVERDUE_WAIT {
            return assert!(stuck["overdue"].to_string().contains(twin.stuck), "{name}: {stuck:#}");
        }
        let mut waiting = stuck["waiting"].as_array().expect("a list of tasks").iter();
        let agrees = |task: &serde_json::Value| task["outlook"] == "hung" && task.to_string().contains(twin.stuck);
        assert!(waiting.any(agrees), "{name}: {stuck:#}");
    };
    std::thread::scope(|scope| twins::TWINS.iter().for_each(|twin| _ = scope.spawn(move || verify(twin))));
}

#[test]
fn the_fixed_twin_of_each_hang_has_no_finding() {
    for twin in twins::TWINS {
        let findings = judge(&format!("{} fixed", twin.name), false).findings;
        assert!(findings.is_empty(), "{}: {findings:#?}", twin.name);
    }
}
