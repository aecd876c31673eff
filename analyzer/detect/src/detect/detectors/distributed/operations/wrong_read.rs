//! Replaces the calls and returns around a wrong read with the history of the write that it lacks.

use peerscope_format::value::ValueRef;

use super::{Object, Operation, words};
use crate::describe::Words;
use crate::diagnose::request::history::{Call, History, Read};
use crate::diagnose::request::lacking::{self, Write};
use crate::facts::Facts;
use crate::finding::Finding;
use crate::nodes;

/// Leaves `finding` as it is if `read` lacks no write, or if the trace shows no more than the clients have seen.
pub(crate) fn show_history(facts: &Facts<'_>, object: &Object<'_>, read: &Operation<'_>, finding: &mut Finding) {
    let Some((write, answered, history)) = follow(facts, object, read) else { return };
    let (client, server) = (words::client(facts.trace(), read), Words(facts.trace()).peer(answered.server));
    let text = format!("{client} {} from {server}{}", words::answer(read), history.reader_state(facts));
    finding.witnesses.retain(|witness| witness.event == read.call);
    finding.witness(answered.end, text);
    history.show(facts, &write.value, finding);
}

fn follow<'t>(facts: &Facts<'_>, object: &Object<'t>, read: &Operation<'t>) -> Option<(Write<'t>, Call, History)> {
    if !matches!(read.asked.op, Some("read" | "get")) {
        return None;
    }
    let mut writes = writes(object)?;
    let answered = Call::new(facts, read.call, read.returned?)?;
    let position = lacking::find(&writes, &text(read.result?), (answered.begin, answered.end))?;
    let write = writes.swap_remove(position);
    let history = History::of(facts, Call::new(facts, write.call, write.acknowledged?)?, Read::Call(answered));
    let shows_partitions = nodes::run_in(facts.trace(), facts.trace().event(read.call).test());
    let is_informative = history.has_entry() || shows_partitions;
    is_informative.then_some((write, answered, history))
}

/// Returns `None` if an operation is neither a plain read nor a plain write.
fn writes<'t>(object: &Object<'t>) -> Option<Vec<Write<'t>>> {
    let mut writes = Vec::new();
    for operation in &object.operations {
        let is_append = match operation.asked.op? {
            "read" | "get" => continue,
            "write" | "put" => false,
            "append" => true,
            _ => return None,
        };
        let value = text(operation.asked.args?).into();
        writes.push(Write { value, is_append, call: operation.call, acknowledged: operation.returned });
    }
    Some(writes)
}

fn text(value: ValueRef<'_>) -> String {
    if matches!(value, ValueRef::Null) { String::new() } else { value.to_string() }
}
