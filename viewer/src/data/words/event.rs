//! Formats the fields of one event as rows of names and values, for display.

use peerscope_analyzer::facts::Facts;
use peerscope_analyzer::model::{Event, EventId, Trace};
use peerscope_analyzer::value::{FieldType, Id, ValueRef};
use peerscope_analyzer::vocabulary::{Common, Kind};

use super::duration;
use super::names::{self, lock_of, name, safe};

/// Values are shown whole up to so many characters.
const MAX_VALUE: usize = 4000;
/// So many fields of a map are shown each in its own row.
const MAX_FIELDS: usize = 64;

/// All that is known of an event: names and values, in the order in which they are shown. First whose it is, then its own
/// fields as they were written.
pub fn event_fields(facts: &Facts<'_>, event: EventId) -> Vec<(String, String)> {
    let mut fields = event_head(facts.trace(), event);
    fields.extend(own_fields(facts, event));
    fields
}

/// Whose an event is: test, cluster, peer, incarnation, task, term; only what is known.
pub fn event_head(trace: &Trace, event: EventId) -> Vec<(String, String)> {
    let event = trace.event(event);
    let mut head = Vec::new();
    let mut put = |what: &str, value: Option<String>| head.extend(value.map(|value| (what.to_owned(), value)));
    put("test", event.test().map(|test| name(&trace.tests().name(test))));
    put("cluster", event.cluster().map(|cluster| name(&trace.clusters().name(cluster))));
    put("peer", event.peer().map(|peer| name(&trace.peers().name(peer))));
    // Nearly every peer lives once; only a later life is worth a row.
    put("incarnation", Some(event.incarnation()).filter(|number| *number > 0).map(|number| number.to_string()));
    put("task", event.task().map(|task| names::task(trace, task)));
    put("term", event.term().map(|term| term.to_string()));
    if trace.sources().len() > 1 {
        put("file", Some(name(&trace.source(event.source()).name)));
    }
    head
}

/// The event's own fields; locks and tasks by their names, times explained in brackets.
pub(crate) fn own_fields(facts: &Facts<'_>, event: EventId) -> Vec<(String, String)> {
    let event = facts.trace().event(event);
    let kind = event.kind().map_or(&[][..], Kind::fields);
    let mut rows = Vec::new();
    for (field, _, value) in event.record().fields().take(MAX_FIELDS) {
        let own = kind.iter().find(|info| info.name == field);
        let common = Common::ALL.iter().map(|(_, info)| info).find(|info| info.name == field);
        let ty = own.or(common).map(|info| info.ty);
        match value {
            // A typed field that is null is absent; where any value may stand, null is one.
            ValueRef::Null if ty.is_some_and(|ty| ty != FieldType::Any) => {}
            ValueRef::Map(map) => {
                let entries = map.iter().take(MAX_FIELDS);
                rows.extend(entries.map(|(key, value)| {
                    (format!("{}.{}", name(field), name(key)), safe(&value.to_string(), MAX_VALUE))
                }));
            }
            value => rows.push((name(field), shown_value(facts, event, field, ty, value))),
        }
    }
    rows
}

/// A value as it was written; a lock and a task by the name that they have everywhere; a time in words as well.
fn shown_value(facts: &Facts<'_>, event: Event<'_>, field: &str, ty: Option<FieldType>, value: ValueRef<'_>) -> String {
    let text = value.to_string();
    let trace = facts.trace();
    let named = match field {
        "lock" => lock_of(event).map(|lock| names::full_lock(trace, lock)),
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
