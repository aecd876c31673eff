//! The tests that check the traces of small tokio programs (*scenarios*), in one submodule per topic. This file has the
//! helpers that run a scenario and list its events.

mod channels;
mod closed;
mod joins;
mod mutex;
mod provoke;
mod rw_lock;
mod sync;
mod tasks;
mod time;
mod values;

use peerscope::tokio::runtime::Builder;

use crate::common::{Stage, Trace};

/// As [`recorded`](crate::common::recorded), for a scenario that is an `async` block in the test.
fn recorded_async(scenario: impl Future<Output = ()>) -> Trace {
    let stage = Stage::returning(&scenario);
    if stage.plays() {
        run(scenario);
        std::process::exit(0);
    }
    stage.record()
}

/// In a scenario: runs `future` on this thread.
fn run<F: Future>(future: F) -> F::Output {
    let runtime = Builder::new_current_thread().enable_time().start_paused(true).build().expect("a runtime");
    runtime.block_on(future)
}

/// The task's own events in the trace, without the scheduling.
fn events_of(trace: &Trace, task: u64) -> Vec<String> {
    let scheduling = ["task.poll", "task.pend", "task.wake"];
    let events = trace.events().into_iter().filter(|event| event.task() == task);
    events.filter(|event| !scheduling.contains(&event.kind().name())).map(|event| event.says()).collect()
}
