//! How much a coverage gap of a rule leaves unchecked.

use crate::report::GapNote;

pub(super) const MATCHES_NOTHING: &str = "`, which matches nothing";
pub(super) const ALSO_LACKS: &str = "; the trace also lacks ";
pub(super) const NO_FIELD: &str = "have no field";

/// The advice for a value that is not recorded whole.
pub(super) const LOG_A_SCALAR: &str = "log a number or a string instead, such as an id or a hash";
/// The advice of the gaps that are [`Shortfall::Total`]. A gap has no other place for its kind.
pub(super) const NO_VALUE_IS_WHOLE: &str =
    "the rule has checked no event, so log a number or a string instead, such as an id or a hash";
pub(super) const NO_LINE_IS_SEEN: &str = "the rule has checked no event";

/// What one coverage gap means for its rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Shortfall {
    /// The rule has events, but the recorder's limits have kept it from checking any.
    Total,
    /// Some events are not checked.
    Partial,
    /// The rule matches nothing, but it could match lines that the recorder cannot see.
    Hidden,
    /// The rule matches nothing.
    NoEvents,
}

impl Shortfall {
    /// Returns `None` for a gap that all detectors have, such as that of a truncated trace.
    pub fn of(gap: &GapNote) -> Option<Shortfall> {
        if [NO_VALUE_IS_WHOLE, NO_LINE_IS_SEEN].contains(&gap.advice) {
            return Some(Shortfall::Total);
        }
        let rest = gap.why.strip_prefix("rule `")?.strip_prefix(gap.detector)?;
        if !rest.starts_with(MATCHES_NOTHING) {
            return Some(Shortfall::Partial);
        }
        Some(if rest.contains(ALSO_LACKS) { Shortfall::Hidden } else { Shortfall::NoEvents })
    }

    /// Whether the rule has had no event.
    pub fn matches_nothing(self) -> bool {
        matches!(self, Shortfall::Hidden | Shortfall::NoEvents)
    }
}

/// Whether a rule has no events, or lacks their fields or values.
pub fn lacks_input(gap: &GapNote) -> bool {
    match Shortfall::of(gap) {
        Some(Shortfall::Total | Shortfall::Hidden | Shortfall::NoEvents) => true,
        Some(Shortfall::Partial) => gap.why.contains(NO_FIELD) || gap.advice == LOG_A_SCALAR,
        None => false,
    }
}
