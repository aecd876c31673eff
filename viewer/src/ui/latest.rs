//! Runs a panel's slow computation on a background thread, so that it does not delay a frame. The panel keeps showing
//! the previous result until the new one is ready.

use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::sync::{Arc, Weak};
use std::thread;

use eframe::egui::{Context, Id};
use peerscope_detect::facts::Facts;

use crate::data::run::Run;

/// For a run with this few events, computing is faster than starting a thread, so the result is available at once.
pub(crate) const AT_ONCE: usize = 20_000;

/// The latest result computed for a run, and the key that it was computed for.
pub(crate) struct Latest<K, T> {
    /// The weak reference keeps the allocation, so no other run can get the same address.
    run: Weak<Run>,
    done: Option<(K, Arc<T>)>,
    underway: Option<(K, Receiver<T>)>,
    /// The last key whose thread panicked or could not be started. It is not tried again in every frame.
    failed: Option<K>,
}

impl<K, T> Default for Latest<K, T> {
    fn default() -> Self {
        Latest { run: Weak::new(), done: None, underway: None, failed: None }
    }
}

impl<K: Clone + PartialEq, T: Send + 'static> Latest<K, T> {
    /// Returns the result of `work` for `key`, or the previous result and its key until that is ready. Only one
    /// computation runs at a time, so keys that are requested in the meantime may be skipped.
    pub(crate) fn of(
        &mut self,
        context: &Context,
        run: &Arc<Run>,
        key: K,
        work: impl FnOnce(&Facts<'_>) -> T + Send + 'static,
    ) -> Option<(K, Arc<T>)> {
        if Weak::as_ptr(&self.run) != Arc::as_ptr(run) {
            *self = Latest { run: Arc::downgrade(run), ..Latest::default() };
        }
        if let Some((of, receiver)) = self.underway.take() {
            match receiver.try_recv() {
                Ok(result) => self.done = Some((of, Arc::new(result))),
                Err(TryRecvError::Empty) => self.underway = Some((of, receiver)),
                Err(TryRecvError::Disconnected) => self.failed = Some(of),
            }
        }
        let is_known = self.done.as_ref().is_some_and(|(of, _)| *of == key) || self.failed.as_ref() == Some(&key);
        if is_known || self.underway.is_some() {
            return self.done.clone();
        }
        if run.trace().len() <= AT_ONCE || is_patient(context) {
            self.done = Some((key, Arc::new(run.facts(work))));
            return self.done.clone();
        }
        let (sender, result) = channel();
        let (run, wake) = (Arc::clone(run), context.clone());
        let work = move || {
            // Sending fails only if the result is no longer needed.
            drop(sender.send(run.facts(work)));
            wake.request_repaint();
        };
        // If the thread cannot be spawned, no new result arrives.
        drop(thread::Builder::new().name("latest".to_owned()).spawn(work));
        self.underway = Some((key, result));
        self.done.clone()
    }
}

/// Makes all panels in this context wait for their results, so that a screenshot does not depend on timing.
pub(crate) fn be_patient(context: &Context) {
    context.data_mut(|data| data.insert_temp(Id::unique("patient"), true));
}

fn is_patient(context: &Context) -> bool {
    context.data(|data| data.get_temp(Id::unique("patient"))).unwrap_or(false)
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    fn run(events: usize) -> Arc<Run> {
        Arc::new(Run::new(trace_from_jsonl(&"{\"ts\":1,\"kind\":\"log\",\"msg\":\"\"}\n".repeat(events)), Vec::new()))
    }

    #[test]
    fn previous_result_stays_until_the_next_is_ready() {
        let (context, run) = (Context::default(), run(AT_ONCE + 1));
        let mut latest: Latest<u32, u32> = Latest::default();
        let (open, gate) = channel::<()>();
        let slow = move |_: &Facts<'_>| gate.recv().map_or(0, |()| 10);
        assert_eq!(latest.of(&context, &run, 1, slow), None);
        assert_eq!(latest.of(&context, &run, 2, |_| panic!("only one computation runs at a time")), None);
        open.send(()).expect("the worker is waiting");
        let mut first = None;
        while first.is_none() {
            first = latest.of(&context, &run, 1, |_| panic!("the result is cached or in progress"));
            thread::yield_now();
        }
        assert_eq!(first, Some((1, Arc::new(10))));
        assert_eq!(latest.of(&context, &run, 2, |_| 20), first, "the previous result is still returned");
        let second = Some((2, Arc::new(20)));
        while latest.of(&context, &run, 2, |_| panic!("the result is cached or in progress")) != second {
            thread::yield_now();
        }
    }

    #[test]
    fn later_keys_are_computed_after_a_panic() {
        let (context, run) = (Context::default(), run(AT_ONCE + 1));
        let mut latest: Latest<u32, u32> = Latest::default();
        assert_eq!(latest.of(&context, &run, 1, |_| panic!("as intended")), None);
        while latest.of(&context, &run, 2, |_| 20).is_none() {
            thread::yield_now();
        }
        assert_eq!(latest.failed, Some(1));
    }

    #[test]
    fn new_run_clears_the_result_and_short_runs_need_no_thread() {
        let context = Context::default();
        let mut latest: Latest<u32, usize> = Latest::default();
        let count = |facts: &Facts<'_>| facts.trace().len();
        assert_eq!(latest.of(&context, &run(3), 1, count), Some((1, Arc::new(3))));
        assert_eq!(latest.of(&context, &run(4), 1, count), Some((1, Arc::new(4))));
        be_patient(&context);
        let long = AT_ONCE + 1;
        assert_eq!(latest.of(&context, &run(long), 1, count), Some((1, Arc::new(long))));
    }
}
