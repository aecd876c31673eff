//! Formats the fields of one event as rows of names and values, for display.

use peerscope_detect::facts::Facts;
use peerscope_report::report::escape::without_colors;
use peerscope_trace::model::{Event, EventId, Trace};
use peerscope_trace::value::{FieldType, Id, ValueRef};
use peerscope_trace::vocabulary::{Common, Kind};

use super::duration;
use super::names::{self, lock_of, name, safe};

/// Longer values are truncated to this many characters.
const MAX_VALUE: usize = 4000;
/// The maximum number of rows for the fields of an event, and for the entries of one map.
const MAX_FIELDS: usize = 64;

/// Returns an event's fields as names and values in display order: first its context, then its own fields as recorded.
pub fn event_fields(facts: &Facts<'_>, event: EventId) -> Vec<(String, String)> {
    let mut fields = event_head(facts.trace(), event);
    fields.extend(own_fields(facts, event));
    fields
}

/// Returns the known parts of an event's context: test, cluster, peer, incarnation, task, term and file.
pub fn event_head(trace: &Trace, event: EventId) -> Vec<(String, String)> {
    let event = trace.event(event);
    let mut head = Vec::new();
    let mut put = |what: &str, value: Option<String>| head.extend(value.map(|value| (what.to_owned(), value)));
    put("test", event.test().map(|test| name(&trace.tests().name(test))));
    put("cluster", event.cluster().map(|cluster| name(&trace.clusters().name(cluster))));
    put("peer", event.peer().map(|peer| name(&trace.peers().name(peer))));
    // Most peers never restart, so incarnation 0 gets no row.
    put("incarnation", Some(event.incarnation()).filter(|number| *number > 0).map(|number| number.to_string()));
    put("task", event.task().map(|task| names::task(trace, task)));
    put("term", event.term().map(|term| term.to_string()));
    if trace.sources().len() > 1 {
        put("file", Some(name(&trace.source(event.source()).name)));
    }
    head
}

/// Returns the event's own fields, with locks and tasks resolved to names and durations also shown with a unit.
pub(crate) fn own_fields(facts: &Facts<'_>, event: EventId) -> Vec<(String, String)> {
    let event = facts.trace().event(event);
    let kind = event.kind().map_or(&[][..], Kind::fields);
    let mut rows = Vec::new();
    for (field, _, value) in event.record().fields().take(MAX_FIELDS) {
        let own = kind.iter().find(|info| info.name == field);
        let common = Common::ALL.iter().map(|(_, info)| info).find(|info| info.name == field);
        let ty = own.or(common).map(|info| info.ty);
        match value {
            // A null in a typed field means that it is absent. In an untyped field, null is a value.
            ValueRef::Null if ty.is_some_and(|ty| ty != FieldType::Any) => {}
            ValueRef::Map(map) => {
                let entries = map.iter().take(MAX_FIELDS);
                rows.extend(entries.map(|(key, value)| {
                    (format!("{}.{}", name(field), name(key)), safe(&without_colors(value.to_string()), MAX_VALUE))
                }));
            }
            value => rows.push((name(field), shown_value(facts, event, field, ty, value))),
        }
    }
    rows
}

/// Formats a value as recorded. Locks and tasks get their display names, and durations get a unit in parentheses.
fn shown_value(facts: &Facts<'_>, event: Event<'_>, field: &str, ty: Option<FieldType>, value: ValueRef<'_>) -> String {
    let text = without_colors(value.to_string());
    let trace = facts.trace();
    let named = match field {
        "lock" => lock_of(event).map(|lock| names::lock(facts, lock)),
        "child" => trace.task_of(event, Id::parse(&text)).map(|child| names::task(trace, child)),
        _ => None,
    };
    let in_words = match (ty, value) {
        (Some(FieldType::Nanos), ValueRef::U64(ns)) => {
            format!("  ({})", duration(i64::try_from(ns).unwrap_or(i64::MAX)))
        }
        _ => String::new(),
    };
    named.unwrap_or_else(|| format!("{}{in_words}", safe(&text, MAX_VALUE)))
}
