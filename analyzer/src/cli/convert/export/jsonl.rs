//! Writes a trace as JSON Lines, in the order of the merged trace. Readers take the line order as the event order, so
//! the per-thread chunks of a native file cannot be copied one after another.
//!
//! The header counts the events that the recorder dropped, because their places are unknown. Incarnation 0 is omitted,
//! because a missing incarnation means the first.

use std::io::Write;
use std::path::PathBuf;

use peerscope_format::header::LOST_EVENTS;
use peerscope_format::json::LineWriter;
use peerscope_format::value::Value;
use peerscope_format::wire::Context;
use peerscope_trace::model::{Scope, Trace};
use peerscope_trace::read;
use rustc_hash::FxHashMap;

use super::{Exporter, Failure, damage};
use crate::cli::input;

pub(super) const EXPORTER: Exporter = Exporter { extension: "jsonl", write };

fn write(from: &[PathBuf], out: &mut dyn Write) -> Result<(), Failure> {
    let from = &[super::single(from)?];
    let read::Reading { trace, problems, .. } = input::open_even_if_empty(from, &input::project_settings())?;
    let mut lines = LineWriter::new(out);
    for source in trace.sources() {
        let mut header = source.header.clone();
        if source.lost_events > 0 {
            header.meta.push((LOST_EVENTS.to_owned(), Value::U64(source.lost_events)));
        }
        lines.header(&header)?;
    }
    let mut contexts: FxHashMap<Scope, Context> = FxHashMap::default();
    let mut last = 0;
    for event in trace.events() {
        let context = contexts.entry(event.head()).or_insert_with_key(|scope| context(&trace, scope));
        last = event.ts().max(last);
        lines.event(event.ts(), event.sim(), context, event.term(), &event.record())?;
    }
    let damage = damage::of_trace(&trace, &problems);
    damage::records(&damage, |record| lines.event(last, None, &Context::default(), None, record))?;
    input::mention(&trace, &problems);
    Ok(())
}

/// Returns the context fields for events in `scope`, with the IDs that the recorded program used.
fn context(trace: &Trace, scope: &Scope) -> Context {
    Context {
        test: scope.test.map(|test| trace.tests().id(test).into()),
        cluster: scope.cluster.map(|cluster| trace.clusters().id(cluster).into()),
        peer: scope.peer.map(|peer| trace.peers().id(peer).into()),
        incarnation: (scope.incarnation > 0).then_some(Value::U64(scope.incarnation)),
        task: scope.task.map(|task| trace.tasks().id(task).into()),
    }
}
