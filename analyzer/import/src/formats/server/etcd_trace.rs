//! Imports the state trace that etcd's Raft library writes when it is built with the tag `with_tla`.
//!
//! Each record holds the state of one node. The differences between its consecutive records become events, such as role
//! changes, votes and commits.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::line::{object, take_time};
use super::peers::Peers;
use crate::format::{Format, Parser};
use crate::output::Output;
use crate::text::pattern;
use crate::time::Stamp;

pub(crate) const FORMAT: Format =
    Format { name: "etcd-trace", description: "etcd/raft state trace", recognizes, parser: || Box::<Trace>::default() };

fn recognizes(head: &str) -> bool {
    head.contains("\"nid\"") && pattern!(r#""role" ?: ?"State[A-Z]"#).is_match(head)
}

#[derive(Default)]
struct Trace {
    peers: Peers,
    states: BTreeMap<String, State>,
}

#[derive(Default)]
struct State {
    /// Between `InitState` and `BecomeFollower`, the state has not been read from disk yet.
    is_loading: bool,
    role: String,
    vote: Option<(u64, String)>,
    commit: u64,
    config: Value,
}

impl Trace {
    fn record(&mut self, record: &Value, time: Option<Stamp>, out: &mut Output) -> Option<()> {
        let (name, id, now) = (record["name"].as_str()?, record["nid"].as_str()?, &record["state"]);
        let (term, commit, mut vote) = (now["term"].as_u64()?, now["commit"].as_u64()?, now["vote"].as_str()?);
        let role = record["role"].as_str()?.strip_prefix("State")?.to_lowercase();
        out.begin_line("", time, false);
        let state = self.states.entry(id.into()).or_default();
        let peer = self.peers.get((None, id.into()), time);
        if name == "InitState" || state.is_loading && name == "ApplyConfChange" {
            *state = State { is_loading: true, ..State::default() };
            return Some(());
        }
        if std::mem::take(&mut state.is_loading) {
            peer.start(Some(term), out);
        }
        let (is_first, is_send, message) = (state.role.is_empty(), name.starts_with("Send"), &record["msg"]);
        let changes_role = state.role != role || peer.term() != Some(term);
        if record["conf"][0][0].is_string() && state.config != record["conf"] {
            state.config = record["conf"].clone();
            let mut event = json!({"kind": "config", "voters": state.config[0]});
            if state.config[1][0].is_string() {
                event["joint"] = json!([state.config[1]]);
            }
            peer.event(Some(term), event, out);
        }
        if changes_role {
            peer.role(&role, Some(term), out);
            state.role = role;
        }
        // The reply is traced before the vote is stored.
        if is_send && message["type"] == "MsgVoteResp" && message["reject"] == false {
            vote = message["to"].as_str()?;
        }
        if vote != "0" && state.vote.as_ref().is_none_or(|last| last.0 != term || last.1 != vote) {
            state.vote = Some((term, vote.into()));
            peer.event(Some(term), json!({"kind": "vote", "for": vote, "restored": is_first}), out);
        }
        if std::mem::replace(&mut state.commit, commit) != commit {
            peer.event(Some(term), json!({"kind": "commit", "index": commit, "restored": is_first}), out);
        }
        if message["from"] != message["to"] {
            peer.event(Some(term), message_event(message, is_send)?, out);
        }
        Some(())
    }
}

/// Messages have no ids; the analyzer pairs them by link and content.
fn message_event(message: &Value, is_send: bool) -> Option<Value> {
    let (kind, other) = if is_send { ("msg.send", "to") } else { ("msg.recv", "from") };
    let (method, accepted) = (message["type"].as_str()?, !message["reject"].as_bool()?);
    let mut event = match method {
        "MsgVote" => json!({"last_index": message["index"], "last_term": message["logTerm"]}),
        "MsgVoteResp" => json!({"granted": accepted}),
        "MsgApp" => json!({
            "prev_index": message["index"], "prev_term": message["logTerm"],
            "count": message["entries"], "leader_commit": message["commit"],
        }),
        "MsgAppResp" => json!({"success": accepted, "index": message["index"]}),
        _ => json!({}),
    };
    event["kind"] = kind.into();
    event["method"] = method.into();
    event["msg_term"] = message["term"].as_u64()?.into();
    event[other] = message[other].as_str()?.into();
    Some(event)
}

/// Early versions of the tracer write ids as numbers.
fn quote_ids(value: &mut Value) {
    match value {
        Value::Number(id) => *value = id.to_string().into(),
        Value::Array(ids) => ids.iter_mut().for_each(quote_ids),
        _ => {}
    }
}

impl Parser for Trace {
    fn line(&mut self, line: &str, out: &mut Output) {
        let converted = match object(line) {
            Some(mut fields) if fields.contains_key("event") || fields.contains_key("nid") => {
                let time = take_time(&mut fields);
                let mut record = fields.remove("event").unwrap_or(fields.into());
                for path in ["/nid", "/state/vote", "/conf", "/msg/from", "/msg/to"] {
                    record.pointer_mut(path).into_iter().for_each(quote_ids);
                }
                self.record(&record, time, out)
            }
            None if line.starts_with('{') || line.contains("\"nid\"") => None,
            // The trace may share a file with the server's log.
            _ => return,
        };
        if converted.is_none() {
            out.lose("invalid trace record: expected a JSON object with `name`, `nid`, `role` and `state`");
        }
    }
}
