//! Finds the parts of a run that have no statements in the log.

use peerscope_format::vocabulary::Kind as EventKind;
use peerscope_trace::model::{Event, Trace};
use rustc_hash::FxHashMap;

use crate::forwards::Gap;
use crate::values::log::{Log, Number, Record};

pub(super) fn gaps(trace: &Trace, log: &Log, until: u64) -> Vec<Gap> {
    let mut gaps = Vec::new();
    let steps = || (log.first()..log.end()).filter_map(|number| log.get(number)).filter(|it| it.is_step());
    if log.first() > 1 {
        gaps.push(Gap::StartLost(steps().next().map_or(0, Record::ts)));
    }
    // A handler of an RPC is a function of the program, so it would have been recorded.
    let handlers = || trace.events_of(&[EventKind::RpcRecv]);
    if let Some(last) = steps().next_back()
        && last.ts() < until
        && handlers().any(|event| event.id().0 > last.events() && event.ts() > last.ts() && event.ts() <= until)
    {
        gaps.push(Gap::EndLost(last.ts()));
    }
    let mut has_run = FxHashMap::<&str, bool>::default();
    for (id, statement) in log.program.statements() {
        *has_run.entry(statement.package()).or_default() |= !log.steps_of_statement(id, 0..Number::MAX).is_empty();
    }
    let recorded = steps().next().map_or(0, Record::events)..steps().next_back().map_or(0, Record::events);
    for src in handlers().filter(|event| recorded.contains(&event.id().0)).filter_map(Event::src) {
        let package = src.rsplit_once('/').map_or("", |(folder, _)| folder);
        if has_run.insert(package, true) == Some(false) {
            gaps.push(Gap::LeftOut(src.rsplit_once(':').map_or(src, |(file, _)| file).into()));
        }
    }
    gaps
}
