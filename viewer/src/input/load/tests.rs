//! Tests background loading: the order of its steps, unreadable files, panics and cancellation.

use std::fs;
use std::sync::Mutex;
use std::sync::atomic::AtomicUsize;

use peerscope_trace::testing::synthetic;

use super::*;

const TRACE: &str = "{\"peerscope\":1,\"unit\":\"ns\"}\n\
    {\"ts\":1,\"peer\":0,\"term\":1,\"kind\":\"role\",\"role\":\"leader\"}\n\
    {\"ts\":2,\"peer\":1,\"term\":1,\"kind\":\"role\",\"role\":\"leader\"}\n";

fn steps(paths: Vec<PathBuf>) -> (Vec<Step>, usize) {
    let woken = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&woken);
    let mut loading = Loading::start(paths, Axis::Real, true, move || {
        count.fetch_add(1, Ordering::SeqCst);
    });
    let mut steps = Vec::new();
    while let Some(step) = loading.wait() {
        steps.push(step);
    }
    assert_eq!(loading.progress(), Progress { doing: "done", share: Some(1.0) });
    (steps, woken.load(Ordering::SeqCst))
}

#[test]
fn file_is_opened_and_then_checked() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("two-leaders.jsonl");
    fs::write(&path, TRACE).expect("written");
    let (steps, woken) = steps(vec![path]);
    let [Step::Opened(run, scene, notes), Step::Checked(report)] = &steps[..] else { panic!("opened, then checked") };
    assert_eq!((run.trace().len(), scene.groups.len(), notes.len(), woken), (2, 3, 0, 2));
    assert_eq!(run.problems().len(), 1, "it has no end: {:?}", run.problems());
    assert_eq!(report.findings.iter().map(|finding| finding.detector).collect::<Vec<_>>(), ["two-leaders-in-term"]);
}

#[test]
fn a_findings_file_adds_its_findings() {
    let folder = tempfile::tempdir().expect("a folder");
    let (trace, findings) = (folder.path().join("run.jsonl"), folder.path().join("run.findings.json"));
    fs::write(&trace, TRACE).expect("written");
    let last_step = |event: u32| {
        let violation = format!(r#"{{"message":"m","witnesses":[{{"event":{event}}}]}}"#);
        let file = format!(r#"{{"version":1,"invariants":[{{"name":"mine","violations":[{violation}]}}]}}"#);
        fs::write(&findings, file).expect("written");
        steps(vec![trace.clone(), findings.clone()]).0.pop()
    };
    let Some(Step::Checked(report)) = last_step(1) else { panic!("it is checked") };
    assert_eq!(report.findings.iter().map(|it| &*it.id).collect::<Vec<_>>(), ["mine/1", "two-leaders-in-term/1"]);
    assert!(matches!(last_step(2), Some(Step::Failed(why)) if why.contains("cites event 2")));
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn long_run_yields_its_outline_first() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("long.pscope");
    synthetic::write(&path, 1_200_000).expect("written");
    let (steps, _) = steps(vec![path]);
    let [Step::Outlined(outline, scene, events), Step::Opened(run, whole, _), Step::Checked(_)] = &steps[..] else {
        panic!("outlined, opened, checked")
    };
    assert_eq!((*events, scene.span), (run.trace().len(), whole.span));
    assert!(outline.trace().len() < events / 100);
    let groups = |scene: &Scene| scene.groups.iter().map(|group| group.label.clone()).collect::<Vec<_>>();
    assert_eq!(groups(scene), groups(whole));
    // Both count the same events, but one at the edge of a column may fall into the neighboring column.
    let apart = scene.activity.iter().zip(&whole.activity).map(|(one, other)| one.abs_diff(*other)).max();
    assert!(apart <= Some(*events as u32 / 2048 / 8), "{apart:?}");
}

#[test]
fn unreadable_file_fails_with_one_line() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("no\n\u{1b}[31mtrace.jsonl");
    for write in [false, true] {
        if write {
            fs::write(&path, "no trace").expect("written");
        }
        let (steps, _) = steps(vec![path.clone()]);
        let [Step::Failed(why)] = &steps[..] else { panic!("it fails") };
        assert!(why.contains("no\\n\\u{1b}[31mtrace.jsonl") && !why.contains('\n'), "{why:?}");
    }
}

#[test]
fn panic_is_reported_as_a_failure() {
    let (send, steps) = channel();
    let job = Job { shared: Arc::default(), send, wake: Box::new(|| ()) };
    let hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(|_| ()));
    job.run(|_| panic!("index out of\nbounds"));
    std::panic::set_hook(hook);
    let Ok(Step::Failed(why)) = steps.recv() else { panic!("it fails") };
    assert!(why.ends_with("index out of\\nbounds"), "{why}");
}

#[test]
fn dropped_load_does_not_wake_the_ui() {
    let (send, steps) = channel();
    let woken = Arc::new(Mutex::new(0));
    let count = Arc::clone(&woken);
    let job = Job { shared: Arc::default(), send, wake: Box::new(move || *count.lock().expect("not poisoned") += 1) };
    drop(Loading { steps, shared: Arc::clone(&job.shared) });
    assert!(job.shared.reading.is_stopped());
    job.run(|job| job.load(&[PathBuf::from("never-read.jsonl")], &[], None, Axis::Real, true));
    assert_eq!(*woken.lock().expect("not poisoned"), 0);
}

#[test]
fn canceled_check_sends_no_report() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("two-leaders.jsonl");
    fs::write(&path, TRACE).expect("written");
    let (send, steps) = channel();
    let shared = Arc::<Shared>::default();
    let other = Arc::clone(&shared);
    // Cancel on the first step, as if the user had opened another file.
    let job = Job { shared, send, wake: Box::new(move || other.reading.stop()) };
    job.run(|job| job.load(&[path], &[], None, Axis::Real, true));
    let steps: Vec<Step> = steps.iter().collect();
    assert!(matches!(&steps[..], [Step::Opened(..)]), "{} steps", steps.len());
}
