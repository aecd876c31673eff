//! Limits what is concluded from the locks and waits that the Rust simulator records without the program's help.
//!
//! They show who waits for whom at each moment. They do not show all that orders threads, and a lock is known only by its
//! address, which a later lock can reuse. So they can prove a hang, but cannot support a prediction or a suspicion.

use crate::detect::finding::{Finding, Gap, Outcome, Severity};
use crate::model::Trace;

pub(crate) const WHY: &str = "lock orders, and other risky uses of locks and waits that did not hang";
pub(crate) const ADVICE: &str = "use the locks of the peerscope crate to check them";

/// Replaces the findings that such events cannot support with a gap.
pub(crate) fn apply(trace: &Trace, outcome: &mut Outcome) {
    let is_inferred = |finding: &Finding| {
        finding.witnesses.iter().any(|witness| trace.event(witness.event).field("scheduler") == Some(true))
    };
    let found = outcome.findings.len();
    outcome.findings.retain(|finding| finding.severity() == Severity::Error || !is_inferred(finding));
    if outcome.findings.len() < found {
        outcome.gaps.push(Gap::everywhere(WHY).advise(ADVICE));
    }
}
