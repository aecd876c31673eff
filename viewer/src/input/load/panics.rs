//! Reports a panic during a load, and keeps the window open, in a build that aborts on panic.
//!
//! Such a build cannot catch a panic, but it aborts only after the panic hook returns. So the hook fails the running
//! loads, and then parks the thread for good.

use std::panic;
use std::sync::{Arc, Mutex, Once, PoisonError, Weak};
use std::thread;

use super::{Job, internal_error};

/// The loads in progress.
#[derive(Default)]
struct Running(Mutex<Vec<Weak<Job>>>);

impl Running {
    fn add(&self, job: &Arc<Job>) {
        let mut jobs = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        jobs.retain(|job| job.strong_count() > 0);
        jobs.push(Arc::downgrade(job));
    }

    /// Fails every load, because any of them may have started the thread that panicked. Returns whether there was one.
    fn fail(&self, why: &str) -> bool {
        let jobs = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let jobs: Vec<_> = jobs.iter().filter_map(Weak::upgrade).collect();
        jobs.iter().for_each(|job| job.finish(Some(why)));
        !jobs.is_empty()
    }
}

/// Fails `job` if another thread than this one, which draws the window, panics before the job is dropped.
pub(super) fn watch(job: &Arc<Job>) {
    static RUNNING: Running = Running(Mutex::new(Vec::new()));
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let (window, print) = (thread::current().id(), panic::take_hook());
        panic::set_hook(Box::new(move |info| {
            print(info);
            if thread::current().id() != window && RUNNING.fail(&internal_error(info.payload())) {
                loop {
                    thread::park();
                }
            }
        }));
    });
    RUNNING.add(job);
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::super::Step;
    use super::*;

    #[test]
    fn a_panic_fails_the_loads_that_are_running() {
        let (running, (send, steps)) = (Running::default(), channel());
        let job = || Arc::new(Job { shared: Arc::default(), send: send.clone(), wake: Box::new(|| {}) });
        running.add(&job());
        assert!(!running.fail("too late"));

        let job = job();
        running.add(&job);
        assert!(running.fail("no such row"));
        assert!(matches!(&Vec::from_iter(steps.try_iter())[..], [Step::Failed(why)] if why == "no such row"));
    }
}
