//! An event of a simulated Rust process, before it is written to the trace.

use peerscope_format::value::Value;

pub(super) type Field = (&'static str, Value);

#[derive(Clone)]
pub(super) struct Event {
    pub(super) ts: u64,
    pub(super) task: Option<u64>,
    /// In a lab, the position of its peer's context, and that peer's term. 0 is no peer.
    pub(super) peer: usize,
    pub(super) term: Option<u64>,
    pub(super) kind: &'static str,
    pub(super) fields: Vec<Field>,
}

impl Event {
    pub(super) fn new(ts: u64, task: Option<u64>, kind: &'static str, fields: Vec<Field>) -> Event {
        Event { ts, task, peer: 0, term: None, kind, fields }
    }
}

/// An event that reports show as "not checked".
pub(super) fn warning(ts: u64, text: &str) -> Event {
    let message = text.replace('{', "{{").replace('}', "}}");
    Event::new(ts, None, "log", vec![("msg", message.into()), ("level", "warn".into()), ("topic", "coverage".into())])
}
