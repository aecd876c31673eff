//! Rewords the advice of coverage gaps for a program that was instrumented automatically, as every Go program is.
//!
//! The default advice mentions Rust macros and adapters, and such a program has neither.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Source, Trace};

use crate::finding::Outcome;
use crate::kinds::GapKind;

const FIELD_NAMES: &str = "name the fields of the RPC arguments and replies as in Figure 2";
const MAPPING: &str = "run `peerscope test --print-mapping`, and name the missing fields under [go] in peerscope.toml";

pub(super) fn apply(trace: &Trace, outcome: &mut Outcome) {
    let is_go = trace.sources().iter().any(Source::is_go);
    let is_rewritten = trace.sources().iter().any(Source::is_rewritten);
    for gap in &mut outcome.gaps {
        match gap.kind {
            GapKind::ReplyUses if is_go => {
                gap.why = "for some peers, no change of Raft state could be matched to a reply".into();
                gap.advice = "";
            }
            GapKind::MessageFields if is_go => gap.advice = if has_rpcs_with_fields(trace) { FIELD_NAMES } else { "" },
            GapKind::MissingMacro if is_go => gap.advice = MAPPING,
            GapKind::MissingMacro | GapKind::ReplyUses if is_rewritten => gap.advice = "",
            _ => {}
        }
    }
}

/// The body of an HTTP request is not recorded, so no name of a field would help there.
fn has_rpcs_with_fields(trace: &Trace) -> bool {
    trace.events_of(&[Kind::RpcSend]).any(|send| send.field("protocol") != Some("http"))
}
