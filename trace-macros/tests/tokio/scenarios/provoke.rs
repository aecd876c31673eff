//! Tests the injection of delays into async tasks from a plan file, as `peerscope --provoke` does it. A delayed task
//! must not block its thread, and an invalid plan must end the program.

use peerscope::tokio::runtime::Builder;
use peerscope::tokio::sync::{Mutex, mpsc};
use peerscope::tokio::{self, select};
use peerscope_format::vocabulary::Kind;

use super::run;
use crate::common::{Stage, marked};

/// An hour, so that a scenario that waits for it never ends.
const HOUR: u64 = 3_600_000_000_000;

fn with_plan(stage: Stage, rule: &str) -> Stage {
    let path = stage.path("plan");
    std::fs::write(&path, format!("peerscope-plan 1 1\n{rule}\n")).expect("a plan can be written");
    stage.env("PEERSCOPE_PLAN", path.to_string_lossy())
}

/// On one thread, without a timer.
fn run_in_real_time(future: impl Future<Output = ()>) {
    Builder::new_current_thread().build().expect("a runtime").block_on(future);
}

#[test]
fn a_delayed_task_leaves_its_thread_and_the_lock_to_others() {
    let stage = Stage::new(|| {
        run_in_real_time(async {
            let lock = Mutex::new(());
            let delayed = lock.lock(); // line: delayed
            select! {
                biased;
                _ = delayed => unreachable!("it is delayed"),
                _ = lock.lock() => {}
            }
        });
    });
    let at = marked(file!(), "delayed");
    let trace = with_plan(stage, &format!("point=lock\tfor={HOUR}\tat={at}")).record();
    let delay = trace.the(Kind::Fault);
    assert_eq!((delay.src(), delay.field("point"), delay.field("for")), (&*at, Some("lock"), Some(HOUR)));
    assert_eq!(
        (delay.field("what"), delay.field("rule"), delay.field("nth")),
        (Some("delay"), Some(0_u64), Some(1_u64))
    );
    assert_eq!((trace.count(Kind::LockAcquire), trace.count(Kind::LockWait)), (1, 0));
}

#[test]
fn delayed_tasks_continue() {
    let stage = Stage::new(|| {
        run_in_real_time(async {
            let (sender, mut receiver) = mpsc::channel(1);
            tokio::spawn(async move { sender.send(7).await });
            assert_eq!(receiver.recv().await, Some(7));
        });
    });
    let trace = with_plan(stage, "point=start\tfor=1000000\npoint=channel\tfor=1000000").record();
    assert_eq!(trace.count(Kind::Fault), 3);
}

#[test]
fn nothing_is_delayed_while_time_is_paused() {
    let stage = Stage::new(|| run(async { drop(Mutex::new(()).lock().await) }));
    assert_eq!(with_plan(stage, &format!("point=lock\tfor={HOUR}")).record().count(Kind::Fault), 0);
}

#[test]
fn a_damaged_plan_ends_the_program() {
    let ended = with_plan(Stage::new(|| run(async { drop(Mutex::new(()).lock().await) })), "novel=1").run();
    assert_eq!(ended.status.code(), Some(2));
    assert!(ended.stderr.contains("plan: line 2: invalid field \"novel=1\""), "{}", ended.stderr);
}
