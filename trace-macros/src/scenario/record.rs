//! Records the phases of a scenario, and ends its injected delays.

use peerscope_format::vocabulary::Kind;

use crate::Current;
use crate::recording::recorder;
use crate::recording::site::Site;
use crate::tracking::provoke;
use crate::tracking::seen::Seen;

/// `step` has the action, and then its peer, amount, wait in nanoseconds and position in the plan.
pub(super) fn phase(text: &str, step: Option<(&str, [u64; 4])>) {
    static STEP: Site = Site::extended_by(5, Kind::TestPhase, &["name", "action", "who", "amount", "for", "rule"]);
    match (step, Seen::here()) {
        (Some((action, [who, amount, wait, rule])), Some(seen)) => {
            seen.record(&STEP, &(text, action, who, amount, wait, rule))
        }
        _ => crate::phase!(Current, "{text}"),
    }
}

/// Does nothing in real time, where other tests share the process.
pub(crate) fn end_delays() {
    if recorder::end_simulated_delays() {
        provoke::end();
    }
}
