//! Parses and evaluates search queries over trace events, such as `kind:lock.wait peer:2 >5ms ticker`.
//!
//! Each word is a filter on a field, a duration, or the event's description. An event must match every word.

use crate::describe::constants::has_names;
use crate::facts::Facts;
use crate::model::{Event, EventId};
use crate::report::duration;
use crate::report::log::{describe, describe_with};
use crate::words::{self, names};
use peerscope_format::vocabulary::Kind;

/// One condition.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Part {
    /// The event's kind, or a dotted prefix of it: `lock` matches all lock events.
    Kind(String),
    /// The peer's name or id.
    Peer(String),
    /// A part of the task's name, or its id.
    Task(String),
    /// A part of the test's name.
    Test(String),
    Term(u64),
    /// A part of `file:line`.
    Source(String),
    /// The wait, hold or RPC that the event begins lasts longer than this many ns.
    Longer(u64),
    /// It lasts less than this many ns.
    Shorter(u64),
    /// A substring of the event's description.
    Text(String),
    /// A substring of the event's description, or of its line in `peerscope log`.
    LogText(String),
}

/// A parsed query. The default matches every event.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Query(Vec<Part>);

impl Query {
    /// Parses words separated by white space.
    ///
    /// # Errors
    /// If a term or a duration is invalid.
    pub fn parse(text: &str) -> Result<Query, String> {
        let mut parts = text.split_whitespace().map(part).collect::<Result<Vec<_>, _>>()?;
        // Evaluate cheap conditions first. They rule out most events before any description is formatted.
        parts.sort_by_key(|part| match part {
            Part::Kind(_) | Part::Term(_) => 0,
            Part::Peer(_) | Part::Task(_) | Part::Test(_) | Part::Source(_) => 1,
            Part::Longer(_) | Part::Shorter(_) => 2,
            Part::Text(_) | Part::LogText(_) => 3,
        });
        Ok(Query(parts))
    }

    /// Lets plain words also match the description that `peerscope log` prints.
    #[must_use]
    pub fn with_log_text(self) -> Query {
        Query(
            self.0
                .into_iter()
                .map(|part| if let Part::Text(text) = part { Part::LogText(text) } else { part })
                .collect(),
        )
    }

    /// Whether it compares durations, which depend on later events.
    pub fn has_duration(&self) -> bool {
        self.0.iter().any(|part| matches!(part, Part::Longer(_) | Part::Shorter(_)))
    }

    /// Whether it has no words.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether `event` matches every word.
    pub fn matches(&self, facts: &Facts<'_>, event: EventId) -> bool {
        self.0.iter().all(|part| part.is_true(facts, facts.trace().event(event)))
    }
}

fn part(word: &str) -> Result<Part, String> {
    let time = |text: &str| {
        let ns = text.parse().ok().or_else(|| duration::parse(text));
        ns.ok_or_else(|| format!("invalid time filter `{word}`: expected a time, as in >5ms or <300us"))
    };
    if let Some(text) = word.strip_prefix('>') {
        return time(text).map(Part::Longer);
    }
    if let Some(text) = word.strip_prefix('<') {
        return time(text).map(Part::Shorter);
    }
    let lower = word.to_lowercase();
    Ok(match lower.split_once(':') {
        Some(("kind", kind)) => Part::Kind(kind.into()),
        Some(("peer", peer)) => Part::Peer(peer.into()),
        Some(("task", task)) => Part::Task(task.into()),
        Some(("test", test)) => Part::Test(test.into()),
        Some(("src", src)) => Part::Source(src.into()),
        Some(("term", term)) => Part::Term(
            term.parse().map_err(|_| format!("invalid term filter `{word}`: expected a number, as in term:3"))?,
        ),
        _ => Part::Text(lower),
    })
}

impl Part {
    fn is_true(&self, facts: &Facts<'_>, event: Event<'_>) -> bool {
        let trace = event.trace();
        match self {
            Part::Kind(kind) => {
                let parts = event.kind_name().split_at_checked(kind.len());
                parts
                    .filter(|(start, _)| start.eq_ignore_ascii_case(kind))
                    .is_some_and(|(_, rest)| rest.is_empty() || rest.starts_with('.') || kind.ends_with('.'))
            }
            Part::Peer(name) => event.peer().is_some_and(|peer| {
                trace.peers().name(peer).to_lowercase() == *name
                    || trace.peers().id(peer).to_string().eq_ignore_ascii_case(name)
            }),
            Part::Test(name) => event.test().is_some_and(|test| trace.tests().name(test).to_lowercase().contains(name)),
            Part::Task(name) => event.task().is_some_and(|task| {
                trace.tasks().id(task).to_string() == *name || names::task(trace, task).to_lowercase().contains(name)
            }),
            Part::Term(term) => event.term().is_some_and(|of| of.0 == *term),
            Part::Source(src) => event.src().is_some_and(|of| of.to_lowercase().contains(src)),
            Part::Longer(ns) => lasts(facts, event).is_some_and(|lasts| lasts > *ns),
            Part::Shorter(ns) => lasts(facts, event).is_some_and(|lasts| lasts < *ns),
            Part::LogText(text) if describe(event).to_lowercase().contains(text) => true,
            // A constant also matches by its number.
            Part::LogText(text) if has_names(event) && describe_with(event, false).to_lowercase().contains(text) => {
                true
            }
            Part::Text(text) | Part::LogText(text) => {
                words::event_text(facts, event.id()).to_lowercase().contains(text)
            }
        }
    }
}

/// The duration of the wait, RPC or hold that `event` begins, in ns. If it never ends, it is measured up to the end of
/// the trace.
fn lasts(facts: &Facts<'_>, event: Event<'_>) -> Option<u64> {
    let trace = event.trace();
    let wait = facts.waits().began_at(event.id()).map(|wait| wait.end);
    let call = || {
        let send = Some(event).filter(|event| event.kind() == Some(Kind::RpcSend))?;
        Some(facts.rpcs().get(names::rpc_of(send)?)).filter(|rpc| !rpc.ambiguous).map(|rpc| rpc.return_)
    };
    let end = wait.or_else(call).or_else(|| facts.holds().began_at(event.id()).map(|hold| hold.release))?;
    let last = || trace.events().next_back().map_or(0, |last| last.ts());
    Some(end.map_or_else(last, |end| trace.event(end).ts()).saturating_sub(event.ts()))
}

#[cfg(test)]
mod tests {
    use crate::testing::trace_from_jsonl;

    use super::*;

    #[test]
    fn all_words_must_be_true_of_an_event() {
        let trace = trace_from_jsonl(
            r#"
            {"ts":1000000,"peer":0,"term":1,"task":1,"kind":"lock.acquire","lock":"raft","seq":1,"src":"raft.rs:40"}
            {"ts":2000000,"peer":1,"term":2,"task":2,"kind":"lock.wait","lock":"raft","src":"raft.rs:41"}
            {"ts":9000000,"peer":0,"term":1,"task":1,"kind":"lock.release","lock":"raft","seq":1}
            {"ts":9000000,"peer":1,"term":2,"task":2,"kind":"lock.acquire","lock":"raft","seq":2}
            {"ts":9500000,"peer":1,"term":2,"task":2,"kind":"log","msg":"Votes counted"}
            "#,
        );
        let facts = Facts::new(&trace, &[]);
        let found = |text: &str| {
            let query = Query::parse(text).expect("it makes sense");
            (0..trace.len() as u32).filter(|event| query.matches(&facts, EventId(*event))).collect::<Vec<_>>()
        };
        assert_eq!(found("kind:lock"), [0, 1, 2, 3]);
        assert_eq!(found("kind:lock.wait"), [1]);
        assert_eq!(found("kind:lo"), [] as [u32; 0]);
        assert_eq!(found("peer:1 kind:lock"), [1, 3]);
        assert_eq!(found("term:2 votes"), [4]);
        assert_eq!(found(">5ms"), [0, 1]);
        assert_eq!(found(">5ms peer:0"), [0]);
        assert_eq!(found("<1ms"), [3], "as long as the trace goes");
        assert_eq!(found("src:raft.rs:4"), [0, 1]);
        assert_eq!(found("task:2").len(), 3);
    }

    #[test]
    fn an_rpc_has_a_duration_even_if_no_task_waits_for_it() {
        let trace = trace_from_jsonl(
            r#"{"ts":10,"peer":0,"kind":"rpc.send","rpc":1}
               {"ts":50,"peer":0,"kind":"rpc.return","rpc":1}"#,
        );
        let (facts, query) = (Facts::new(&trace, &[]), Query::parse(">39ns <41ns").unwrap());
        assert_eq!([0, 1].map(|event| query.matches(&facts, EventId(event))), [true, false]);
    }

    #[test]
    fn invalid_input_is_reported() {
        assert_eq!(
            Query::parse(">soon"),
            Err("invalid time filter `>soon`: expected a time, as in >5ms or <300us".into())
        );
        assert_eq!(Query::parse("term:x"), Err("invalid term filter `term:x`: expected a number, as in term:3".into()));
        assert!(Query::parse("  ").expect("nothing").is_empty());
    }
}
