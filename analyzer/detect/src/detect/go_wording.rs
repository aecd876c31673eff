//! Rewords the advice in findings and coverage gaps when the trace comes from a Go program.
//!
//! The default advice mentions Rust macros, guards and adapters. Go programs are instrumented automatically and have
//! none of these.

use super::finding::Outcome;
use crate::model::{Source, Trace};

/// Phrases of a fix, and their replacements.
const FIXES: &[(&str, &str)] = &[
    ("; use a guard in Rust, or defer in Go", "; use defer"),
    (", and pass the guard or the data to its callees", "; a sync.Mutex is not reentrant"),
    (". If something outside the trace ends this wait, mark the object as external or the task as a daemon", ""),
    ("; otherwise mark it as a daemon", ""),
];

/// The same, for a program without Raft.
const GENERAL_FIXES: &[(&str, &str)] = &[
    ("check that the term and role are unchanged", "check that the state is unchanged"),
    ("check that currentTerm and the role have not changed", "check that the state has not changed"),
];

const MAPPING: &str = "run `peerscope test --print-mapping`, and name the missing fields under [go] in peerscope.toml";

pub(super) fn apply(trace: &Trace, outcome: &mut Outcome) {
    if !trace.sources().iter().any(Source::is_go) {
        return;
    }
    for finding in &mut outcome.findings {
        if finding.title.contains("channel `nil`") && finding.witnesses.len() <= 2 {
            finding.fix =
                "a nil channel blocks forever; make the channel, or check that the map lookup found one".into();
        }
        for (phrase, replacement) in FIXES.iter().chain(if trace.has_terms() { &[] } else { GENERAL_FIXES }) {
            if finding.fix.contains(phrase) {
                finding.fix = finding.fix.replace(phrase, replacement);
            }
        }
    }
    for gap in &mut outcome.gaps {
        if gap.why.contains("`reply.used`") {
            gap.why = "some peers change no recorded Raft state in the goroutine that receives a reply".into();
            gap.advice = "";
        } else if gap.advice.contains("adapter") {
            gap.advice = "name the fields of the RPC arguments and replies as in Figure 2";
        } else if gap.advice.contains('!') {
            gap.advice = MAPPING;
        }
    }
}
