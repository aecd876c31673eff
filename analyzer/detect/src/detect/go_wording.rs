//! Rewords the advice of coverage gaps when the trace comes from a Go program.
//!
//! The default advice mentions Rust macros and adapters. Go programs are instrumented automatically and have neither.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Source, Trace};

use crate::finding::Outcome;

const FIELD_NAMES: &str = "name the fields of the RPC arguments and replies as in Figure 2";
const MAPPING: &str = "run `peerscope test --print-mapping`, and name the missing fields under [go] in peerscope.toml";

pub(super) fn apply(trace: &Trace, outcome: &mut Outcome) {
    if !trace.sources().iter().any(Source::is_go) {
        return;
    }
    for gap in &mut outcome.gaps {
        if gap.why.contains("`reply.used`") {
            gap.why = "for some peers, no change of Raft state could be matched to a reply".into();
            gap.advice = "";
        } else if gap.advice.contains("adapter") {
            gap.advice = if has_rpcs_with_fields(trace) { FIELD_NAMES } else { "" };
        } else if gap.advice.contains('!') {
            gap.advice = MAPPING;
        }
    }
}

/// The body of an HTTP request is not recorded, so no name of a field would help there.
fn has_rpcs_with_fields(trace: &Trace) -> bool {
    trace.events_of(&[Kind::RpcSend]).any(|send| send.field("protocol") != Some("http"))
}
