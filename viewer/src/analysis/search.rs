//! Searches all events of a trace for a query, on a background thread, so that the UI stays responsive.
//!
//! Matches become available as they are found, before the search has finished.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;

use peerscope_report::words::filter::Matcher;

use crate::analysis::found::Found;
use crate::data::run::Run;
use peerscope_report::words::filter::Query;

/// The number of events between two checks for cancellation.
const PIECE: usize = 4_096;

/// A running or finished search. Dropping it cancels the search.
pub struct Search(Arc<Shared>);

#[derive(Default)]
struct Shared {
    found: Found,
    is_done: AtomicBool,
    is_canceled: AtomicBool,
}

impl Search {
    /// Starts searching for `query`. Calls `wake` at the first match and when the search ends.
    pub fn start(run: Arc<Run>, query: Query, wake: impl Fn() + Send + 'static) -> Search {
        Search::then(run, query, wake, |_, _| ())
    }

    /// Also passes all matches to `finish` on the search's thread, unless the search is canceled.
    pub(crate) fn then(
        run: Arc<Run>,
        query: Query,
        wake: impl Fn() + Send + 'static,
        finish: impl FnOnce(&Run, &Found) + Send + 'static,
    ) -> Search {
        let shared = Arc::new(Shared::default());
        let work = Arc::clone(&shared);
        let seek = move || {
            run.facts(|facts| {
                let mut matcher = Matcher::new(&query, facts, query.has_text().then(|| run.texts()));
                let mut candidates = matcher.candidates().peekable();
                while candidates.peek().is_some() && !work.is_canceled.load(Relaxed) {
                    let piece = candidates.by_ref().take(PIECE).filter(|event| matcher.matches(*event));
                    let hits = Vec::from_iter(piece.map(|event| event.id()));
                    if !hits.is_empty() && work.found.extend(hits) == 0 {
                        wake();
                    }
                }
            });
            if !work.is_canceled.load(Relaxed) {
                finish(&run, &work.found);
            }
            work.is_done.store(true, Relaxed);
            wake();
        };
        // If the thread cannot be spawned, report a finished search without matches.
        if thread::Builder::new().name("search".to_owned()).spawn(seek).is_err() {
            shared.is_done.store(true, Relaxed);
        }
        Search(shared)
    }

    /// The number of matches so far, and whether the search has finished.
    pub fn so_far(&self) -> (usize, bool) {
        // Read the flag before the count, so that the count of a finished search is final.
        let is_done = self.0.is_done.load(Relaxed);
        (self.0.found.len(), is_done)
    }

    /// The matches. The set grows while the search runs.
    pub fn found(&self) -> &Found {
        &self.0.found
    }
}

impl Drop for Search {
    fn drop(&mut self) {
        self.0.is_canceled.store(true, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use peerscope_trace::model::EventId;
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    #[test]
    fn search_finds_all_matches() {
        let line = |ts: u32| format!("{{\"ts\":{ts},\"kind\":\"{}\"}}\n", if ts % 3_000 == 1 { "vote" } else { "log" });
        let run = Run::new(trace_from_jsonl(&(0..10_000).map(line).collect::<String>()), Vec::new());
        let (wake, wakeups) = channel();
        let search = Search::start(Arc::new(run), Query::parse("kind:vote").expect("a query"), move || {
            let _ = wake.send(());
        });
        while !search.so_far().1 {
            wakeups.recv().expect("the search wakes the UI until it has finished");
        }
        assert_eq!(search.so_far(), (4, true));
        assert!([1, 3_001, 6_001, 9_001].iter().all(|event| search.found().has(EventId(*event))));
    }
}
