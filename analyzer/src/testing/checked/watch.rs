//! Tests that never end: a thread that looks on, tells their story and aborts the process, since no test can be failed from
//! outside of its thread.
//!
//! It reads what the recorder keeps of each live task, and takes no lock of the program or the recorder. Time alone is no proof that a
//! test hangs, so most of that comes from who waits for whom:
//!
//! - A test whose own task is hung by [`Facts::outlook`], in two checks in a row, can never end.
//! - A test that stands still, though somebody unknown might help it, is given [`super::Checks::patience`].
//! - Whatever else a test does, it has [`super::Checks::time_limit`].

use std::fs::File;
use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::channel;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use peerscope::__beside as beside;
use peerscope_format::header::StopReason;
use peerscope_format::vocabulary::Kind;

use super::ending::Ending;
use super::message::Beside;
use super::run::{Run, task_called};
use super::{message, recording};
use crate::facts::{Facts, Root};
use crate::model::{TaskId, Trace};
use crate::read::{self, Problem, ProblemKind};

/// How long nobody looks. Most tests are over before.
const PAUSE: Duration = Duration::from_millis(500);

/// The tests that run.
struct Watched {
    tests: Vec<Test>,
    /// How long somebody has looked on. While a debugger has stopped the process, no time passes.
    now: Duration,
    is_watched: bool,
}

struct Test {
    run: Arc<Run>,
    begun: Duration,
    /// When its events may be analyzed again.
    due: Duration,
    was_hung: bool,
    /// Its waits at the last check, if all of its tasks were waiting.
    still: Waits,
    still_since: Duration,
}

/// Waiting tasks, each with the time at which its wait began.
type Waits = Vec<(String, u64)>;

fn watched() -> MutexGuard<'static, Watched> {
    static WATCHED: Mutex<Watched> = Mutex::new(Watched { tests: Vec::new(), now: Duration::ZERO, is_watched: false });
    WATCHED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Looks at `run` from now on.
pub(super) fn begin(run: &Arc<Run>) {
    let mut watched = watched();
    let begun = watched.now;
    watched.tests.push(Test {
        run: Arc::clone(run),
        begun,
        due: begun,
        was_hung: false,
        still: Vec::new(),
        still_since: begun,
    });
    if !watched.is_watched {
        let (started, begun) = channel();
        let look = move || {
            beside::look_on();
            // The test goes on whether it hears that or not.
            let _ = started.send(());
            loop {
                thread::sleep(PAUSE);
                look();
            }
        };
        // Where there can be no thread, a test that hangs hangs.
        watched.is_watched = thread::Builder::new().name("peerscope-watch".into()).spawn(look).is_ok();
        // Else a test that is alone could take it for somebody else.
        let _ = begun.recv();
    }
}

/// `run` has come to its end.
pub(super) fn end(run: &Arc<Run>) {
    watched().tests.retain(|test| !Arc::ptr_eq(run, &test.run));
}

fn look() {
    // Nobody comes to his end while it is decided that he never will.
    let mut watched = watched();
    watched.now += PAUSE;
    let (now, tests) = (watched.now, &mut watched.tests);
    let Some(first) = tests.iter().find(|test| now - test.begun > PAUSE) else { return };
    let slots = read::slots(std::slice::from_ref(&first.run.trace)).ok().flatten();
    let problems = [Problem { source: None, kind: ProblemKind::CutOff, offset: None, detail: String::new() }];
    let facts = slots.as_ref().map(|slots| Facts::new(&slots.trace, &problems));
    let runs: Vec<_> = tests.iter().map(|test| Arc::clone(&test.run)).collect();
    for (test, run) in tests.iter_mut().zip(&runs) {
        let others = || runs.iter().filter(|other| other.id != run.id);
        let ids: Vec<_> = others().map(|other| &*other.id).collect();
        if let Some((stop, why)) = test.must_end(now, facts.as_ref(), &ids) {
            let cut_short = others().map(|other| other.name.clone()).collect();
            abort(run, stop, &why, &Beside { cut_short, failed: recording::failed() });
        }
    }
}

impl Test {
    /// The reason to end it, if there is one. `slots` shows the open waits of the process, in which the tests `others` run too.
    fn must_end(&mut self, now: Duration, slots: Option<&Facts<'_>>, others: &[&str]) -> Option<(StopReason, String)> {
        let run = &self.run;
        if !slots.is_some_and(|slots| is_blocked(slots, run.task)) {
            self.was_hung = false;
        } else if self.was_hung || now >= self.due {
            let start = Instant::now();
            let is_hung = beside::now().is_some_and(|now| run.is_hung(now));
            self.due = now + 20 * start.elapsed();
            if std::mem::replace(&mut self.was_hung, is_hung) && is_hung {
                return Some((StopReason::Hang, "is blocked forever".into()));
            }
        }
        let still = slots.and_then(|slots| still(slots, run.task, others)).unwrap_or_default();
        if still.is_empty() || still != self.still {
            (self.still, self.still_since) = (still, now);
        } else if now - self.still_since >= run.patience {
            return Some((StopReason::Stall, format!("made no progress for {:.0?}", now - self.still_since)));
        }
        let is_late = now - self.begun >= run.time_limit;
        is_late.then(|| (StopReason::TimeLimit, format!("did not finish within {:?}", run.time_limit)))
    }
}

/// Whether the task `own` is in a wait without a timeout. Only then are the test's events worth analyzing.
fn is_blocked(facts: &Facts<'_>, own: u64) -> bool {
    let stuck = task_called(facts.trace(), own).and_then(|own| facts.wait_graph().of(own));
    stuck.is_some_and(|stuck| stuck.root != Root::Sleeping(stuck.wait.task))
}

/// The waits of the test that the task `own` runs beside the tests `others`; `None` if one of its tasks runs or sleeps.
fn still(facts: &Facts<'_>, own: u64, others: &[&str]) -> Option<Waits> {
    let (trace, graph) = (facts.trace(), facts.wait_graph());
    let own = task_called(trace, own)?;
    let since = |task: TaskId| {
        let stuck = graph.of(task).filter(|stuck| !matches!(stuck.root, Root::Running(_) | Root::Sleeping(_)))?;
        Some((trace.tasks().id(task).to_string(), trace.event(stuck.wait.begin).ts()))
    };
    trace.tasks().ids().filter(|task| *task == own || may_help(trace, *task, others)).map(since).collect()
}

/// Whether the task lives and may do something for a test: all may that work for none of the `others`, but daemons, which wait for work
/// as long as the process lives.
fn may_help(trace: &Trace, task: TaskId, others: &[&str]) -> bool {
    let life = trace.lifetime(task);
    let mut events = trace.task_events(task).iter().map(|event| trace.event(event)).peekable();
    let test = events.peek().and_then(|event| event.test()).map(|test| trace.tests().name(test));
    let is_others = test.is_some_and(|test| others.contains(&&*test));
    // Of some there is no more than what they have made.
    let lives = life.end.is_none() && events.any(|event| !event.kind().is_some_and(Kind::introduces));
    lives && !life.daemon && !is_others
}

/// Tells the story of `run`, and ends the process so that the harness cannot take it for a success.
#[expect(clippy::disallowed_methods, reason = "whatever is called at an exit may wait for the test that hangs")]
fn abort(run: &Run, stop: StopReason, why: &str, others: &Beside) -> ! {
    let reported = catch_unwind(AssertUnwindSafe(|| {
        let failure = format!("it {why}");
        let ending = Ending { at: beside::now().unwrap_or(u64::MAX), failure: Some(&failure), stop: Some(stop) };
        let checked_run = run.evaluate(ending)?;
        let unkept = run.keep(&checked_run, ending).err();
        if let Some(stopped) = ending.stopped(&checked_run.image)
            && let Ok(mut file) = File::options().read(true).write(true).open(&run.trace)
        {
            // The kept trace has the record in any case.
            let _ = stopped.write_to(&mut file);
        }
        Ok(message::of_hang(run, why, &checked_run, unkept, others))
    }));
    let reported = reported.unwrap_or_else(|_| Err("its trace could not be checked".into()));
    let reported =
        reported.unwrap_or_else(|error: String| format!("\npeerscope: test `{}` {why}; {error}\n", run.name));
    announce(&reported);
    recording::clean_up();
    std::process::abort();
}

/// Writes to stderr itself, past the harness, which shows nothing of a test that has not ended, and past the lock that the program may
/// hold on it.
fn announce(text: &str) {
    #[cfg(unix)]
    let written = {
        use std::os::fd::AsFd as _;
        io::stderr().as_fd().try_clone_to_owned().and_then(|stderr| File::from(stderr).write_all(text.as_bytes()))
    };
    #[cfg(not(unix))]
    let written = io::stderr().write_all(text.as_bytes());
    // If stderr is closed, there is nobody to tell.
    let _ = written;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::trace_from_jsonl;

    /// How the test of task 1 stands beside a test called `other`: the waiting tasks; nothing if it may move.
    fn stands(message: &str) -> Option<Vec<String>> {
        let trace = trace_from_jsonl(message);
        let lives = [Problem { source: None, kind: ProblemKind::CutOff, offset: None, detail: String::new() }];
        let still = still(&Facts::new(&trace, &lives), 1, &["other"])?;
        Some(still.into_iter().map(|(task, _)| task).collect())
    }

    #[test]
    fn a_test_hangs_only_if_no_task_can_unblock_it() {
        let listens = r#"{"ts":1,"test":"own","task":1,"kind":"chan.recv","chan":"answers"}"#;
        let with = |other: &str| stands(&format!("{listens}\n{other}"));
        let both = Some(vec!["1".to_owned(), "2".to_owned()]);
        assert_eq!(with(r#"{"ts":2,"test":"own","task":2,"kind":"chan.recv","chan":"work"}"#), both);
        assert_eq!(with(r#"{"ts":2,"test":"own","task":2,"kind":"log","msg":"at work"}"#), None);
        assert_eq!(with(r#"{"ts":2,"task":2,"kind":"log","msg":"at work"}"#), None, "whose it is nobody knows");
        assert_eq!(with(r#"{"ts":2,"test":"own","task":2,"kind":"sleep","for":99}"#), None);
        let alone = Some(vec!["1".to_owned()]);
        assert_eq!(with(r#"{"ts":2,"test":"other","task":2,"kind":"log","msg":"at work"}"#), alone);
        let limited = r#"{"ts":1,"test":"own","task":1,"kind":"chan.recv","chan":"answers","for":99}"#;
        assert_eq!(stands(limited), None);
    }
}
