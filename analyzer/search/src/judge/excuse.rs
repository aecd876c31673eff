//! Decides whether a control run has put the blame for a failure on the way in which we ran its test.

use std::borrow::Cow;

use peerscope_explore::fairness::Doubt;

use crate::judge::history::{Control, History, Suspect};

/// What becomes of the failures with one suspect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Ruling {
    /// They count so far. The next run must show whether the test fails again in the same circumstance.
    NeedsRepeat,
    /// They count so far. The next run must do without that circumstance.
    NeedsControl,
    Count,
    Excused(Doubt),
}

/// Decides whether `suspect`, a circumstance of our own making, has caused the failures that had it. The control runs in
/// `history` show how the test does with and without it.
pub(crate) fn ruling(history: &History, suspect: Suspect) -> Ruling {
    let has = |control| history.controls.contains(&(suspect, control));
    // A directory that breaks a test does so each time, while two tests meet only by chance.
    let (failures_needed, doubt) = match suspect {
        Suspect::Neighbors => (1, Doubt::Neighbors),
        Suspect::Tmpdir => (2, Doubt::Tmpdir),
    };
    // The circumstance is not to blame if the test also fails without it, also passes with it, or never had it.
    let is_cleared = [Control::FailsWithout, Control::PassesWith, Control::WasAbsent].into_iter().any(has);
    let failures = history.suspected.iter().filter(|(suspected, _, _)| *suspected == suspect).count();
    if is_cleared {
        Ruling::Count
    } else if failures < failures_needed {
        Ruling::NeedsRepeat
    } else if has(Control::PassesWithout) {
        Ruling::Excused(doubt)
    } else {
        Ruling::NeedsControl
    }
}

/// Returns `history` with the rulings applied.
pub(crate) fn apply(history: &History) -> Cow<'_, History> {
    if history.suspected.is_empty() {
        return Cow::Borrowed(history);
    }
    Cow::Owned(history.excusing(|suspect| matches!(ruling(history, suspect), Ruling::Excused(_))))
}
