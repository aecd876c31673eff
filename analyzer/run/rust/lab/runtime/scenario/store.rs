//! The clerks of a scenario for a key/value service. The detectors check that their history is linearizable.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use super::cluster::Cluster;
use super::delays::Draws;
use super::driver::{self, Driver, RECOVERY_TIME, Workload};
use super::service::Failure;
use super::steps::{Plan, Step};

const CLERK_COUNT: usize = 3;
/// This limits the operations that a blocked clerk catches up with.
const MAX_BACKLOG: u64 = 6;
/// How many operations a new clerk must complete after the last fault.
const FINAL_OPERATIONS: u64 = 3;
const POLL_TIME: Duration = Duration::from_millis(200);
const KEYS: [&str; 3] = ["x", "x", "y"];

/// The servers of a key/value service. They pass nothing to their `Service`, and `submit` is not called.
pub trait Store: Cluster {
    /// Creates a clerk that reaches all servers, on both sides of a partition and after restarts.
    fn add_clerk(&mut self) -> Box<dyn Clerk>;
}

/// A client of the service. Each method blocks until its operation has completed.
pub trait Clerk: Send {
    /// Returns the value of `key`.
    fn get(&mut self, key: String) -> String;
    /// Replaces the value of `key`.
    fn put(&mut self, key: String, value: String);
    /// Extends the value of `key`.
    fn append(&mut self, key: String, value: String);
}

/// Returns the step that turns snapshots on. It applies from the start.
pub(super) fn snapshots(plan: &Plan) -> Option<&Step> {
    plan.steps.iter().find(|step| step.action == "snapshots")
}

#[track_caller]
pub(super) fn run(store: &mut dyn Store, plan: &Plan) {
    if let Some(step) = snapshots(plan) {
        step.record("the servers take snapshots");
    }
    driver::run_workload(store, plan, &mut Clerks { seeds: Draws(plan.seed), workers: Vec::new() });
}

#[derive(Clone, Copy, Default)]
struct Work {
    /// This includes the operation in progress.
    backlog: u64,
    done: u64,
    is_dismissed: bool,
}

/// The thread of one clerk.
struct Worker {
    work: Arc<Mutex<Work>>,
    thread: JoinHandle<()>,
}

fn lock(work: &Mutex<Work>) -> MutexGuard<'_, Work> {
    work.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Worker {
    /// Adds operations, and then cuts the backlog to `limit`, which must not be 0.
    fn assign(&self, operations: u64, limit: u64) {
        let mut work = lock(&self.work);
        work.backlog = work.backlog.saturating_add(operations).min(limit);
        drop(work);
        self.thread.thread().unpark();
    }
}

/// Each operation reads a key, and usually writes a value to it that no other operation has.
fn operate(clerk: &mut dyn Clerk, id: usize, mut draws: Draws, work: &Mutex<Work>) {
    loop {
        let Work { backlog, done, is_dismissed } = *lock(work);
        if is_dismissed {
            return;
        } else if backlog == 0 {
            thread::park();
            continue;
        }
        let key = KEYS[draws.below(KEYS.len() as u64) as usize];
        let value = format!("{}{done};", char::from(b'a' + id as u8));
        clerk.get(key.into());
        match draws.below(4) {
            0 => {}
            1 => clerk.put(key.into(), value),
            _ => clerk.append(key.into(), value),
        }
        let mut work = lock(work);
        work.backlog -= 1;
        work.done += 1;
    }
}

struct Clerks {
    seeds: Draws,
    workers: Vec<Worker>,
}

impl Clerks {
    fn add<C: Store + ?Sized>(&mut self, driver: &mut Driver<'_, C>) {
        let (id, draws) = (self.workers.len(), Draws(!self.seeds.below(u64::MAX)));
        let (mut clerk, shared) = (driver.cluster.add_clerk(), driver.shared.clone());
        let work = Arc::default();
        let own = Arc::clone(&work);
        let thread = thread::Builder::new().name(format!("clerk {id}")).spawn(move || {
            if catch_unwind(AssertUnwindSafe(|| operate(&mut *clerk, id, draws, &own))).is_err() {
                shared.lock().failure.get_or_insert(Failure::new("clerk-panicked", "a clerk's thread panicked".into()));
            }
        });
        self.workers.push(Worker { work, thread: thread.expect("cannot start a thread") });
    }
}

impl<C: Store + ?Sized> Workload<C> for Clerks {
    fn execute(&mut self, driver: &mut Driver<'_, C>, step: &Step) -> bool {
        match step.action {
            "commands" => {
                step.record("three clerks read and write at the same time");
                while self.workers.len() < CLERK_COUNT {
                    self.add(driver);
                }
                self.workers.iter().for_each(|worker| worker.assign(step.amount, MAX_BACKLOG));
                true
            }
            "snapshots" | "snapshot" | "slow-service" | "steady-commands" => false,
            _ => driver.execute(step),
        }
    }

    /// Expects every operation to return. A new clerk keeps working meanwhile, because a server may learn of a lost
    /// entry only when a different one is applied at its index.
    fn finish(&mut self, driver: &mut Driver<'_, C>) -> Result<(), Failure> {
        self.workers.iter().for_each(|worker| worker.assign(0, 1));
        let (last, begin) = (self.workers.len(), Instant::now());
        self.add(driver);
        let is_busy = |id: &usize| {
            let work = lock(&self.workers[*id].work);
            if *id == last { work.done < FINAL_OPERATIONS } else { work.backlog > 0 }
        };
        while let Some(id) = (0..=last).find(is_busy) {
            if driver.has_failed() {
                break;
            } else if begin.elapsed() >= RECOVERY_TIME {
                let why = format!("an operation of clerk {id} has not returned {RECOVERY_TIME:?} after the last fault");
                return Err(Failure::new("no-progress", why));
            }
            self.workers[last].assign(1, 1);
            thread::sleep(POLL_TIME);
        }
        Ok(())
    }
}

impl Drop for Clerks {
    fn drop(&mut self) {
        for Worker { work, thread } in self.workers.drain(..) {
            lock(&work).is_dismissed = true;
            thread.thread().unpark();
            // An operation in progress may never return.
            if lock(&work).backlog == 0 {
                _ = thread.join();
            }
        }
    }
}
