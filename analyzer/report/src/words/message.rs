//! The words for the fields of a message. Those of Raft have the names that the paper gives them.

use peerscope_detect::describe::constants::named_fields;
use peerscope_format::shape::Slot;
use peerscope_format::value::ValueRef;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::Event;

use super::names::safe;
use crate::report::duration;

/// Returns the fields of a message, such as "term 2, prevLogIndex 9, 0 entries". Other events have none.
///
/// A value is clipped to `limit` characters.
pub(super) fn all_fields(event: Event<'_>, limit: usize) -> Vec<String> {
    if !event.kind().is_some_and(|kind| matches!(kind.topic(), "rpc" | "msg")) {
        return Vec::new();
    }
    let is_snapshot = event.field::<&str>("method").is_some_and(|method| method.contains("Snap"));
    let last = if is_snapshot { "lastIncluded" } else { "lastLog" };
    let mut all = Vec::from_iter(named_fields(event));
    all.sort_by_key(|(_, slot, ..)| if let Slot::Own(position) = slot { usize::from(*position) } else { usize::MAX });
    let words = all.into_iter().filter_map(|(field, _, value, text)| match field {
        _ if matches!(value, ValueRef::Null) => None,
        "rpc" | "msg" | "method" | "to" | "from" | "outcome" | "via" | "protocol" => None,
        // The recorder adds the timeout of a call in ns. It is not part of the message.
        "limit" if event.field::<&str>("protocol").is_some() => None,
        // The recorder adds a hash to a message of Raft, to pair its two ends.
        "digest" if event.field::<u64>("msg_term").is_some() => None,
        // These repeat the sender.
        _ if ["leaderid", "candidateid"].iter().any(|it| field.eq_ignore_ascii_case(it)) => None,
        "msg_term" => Some(format!("term {value}")),
        "prev_index" => Some(format!("prevLogIndex {value}")),
        "prev_term" => Some(format!("prevLogTerm {value}")),
        "leader_commit" => Some(format!("leaderCommit {value}")),
        "last_index" => Some(format!("{last}Index {value}")),
        "last_term" => Some(format!("{last}Term {value}")),
        "limit"
            if event.kind() == Some(Kind::RpcSend)
                && let Some(ns) = event.field(field) =>
        {
            Some(format!("time limit {}", roughly(ns)))
        }
        "count" => entries(event),
        "granted" | "success" => answer(event).map(str::to_owned),
        _ if text.is_empty() => Some(format!("{field} \"\"")),
        _ => Some(format!("{field} {}", safe(&text, limit))),
    });
    words.collect()
}

pub(super) fn entries(event: Event<'_>) -> Option<String> {
    Some(match (event.field::<u64>("count")?, event.field::<u64>("prev_index")) {
        (0, _) => "no entries".into(),
        (1, None) => "1 entry".into(),
        (count, None) => format!("{count} entries"),
        (1, Some(before)) => format!("entry {}", before.saturating_add(1)),
        (count, Some(before)) => format!("entries {}-{}", before.saturating_add(1), before.saturating_add(count)),
    })
}

pub(super) fn answer(event: Event<'_>) -> Option<&'static str> {
    let vote = event.field("granted").map(|is_granted| if is_granted { "granted" } else { "refused" });
    vote.or(event.field("success").map(|is_accepted| if is_accepted { "success" } else { "rejected" }))
}

/// Formats a duration with three significant digits.
pub(super) fn roughly(ns: u64) -> String {
    duration::format(ns - ns % 10_u64.pow(ns.max(1).ilog10().saturating_sub(2)))
}
