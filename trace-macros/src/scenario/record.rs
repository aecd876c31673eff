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

/// Records a step whose commands go `to` some leaders. `step` is as for [`phase`].
pub(super) fn commands(text: &str, step: (&str, [u64; 4]), to: &str) {
    static COMMANDS: Site =
        Site::extended_by(6, Kind::TestPhase, &["name", "action", "who", "amount", "for", "rule", "commands_to"]);
    let (action, [who, amount, wait, rule]) = step;
    match Seen::here() {
        Some(seen) => seen.record(&COMMANDS, &(text, action, who, amount, wait, rule, to)),
        None => phase(text, None),
    }
}

/// Records that a peer has become the leader.
pub(super) fn election(text: &str) {
    static ELECTION: Site = Site::extended(Kind::TestPhase, &["name", "election"]);
    match Seen::here() {
        Some(seen) => seen.record(&ELECTION, &(text, true)),
        None => phase(text, None),
    }
}

/// Records the phase in which a scenario ends all faults.
pub(super) fn recovery(text: &str) {
    static RECOVERY: Site = Site::extended(Kind::TestPhase, &["name", "recovery"]);
    match Seen::here() {
        Some(seen) => seen.record(&RECOVERY, &(text, true)),
        None => phase(text, None),
    }
}

/// Records the kind of the check that has failed, and the peer and the index that it was about.
#[track_caller]
pub(super) fn cause(cause: &str, subject: Option<(u64, u64)>) {
    const TEXT: &str = "a check of the scenario fails";
    static CAUSE: Site = Site::note("scenario", &["msg", "cause"]);
    static WITH_SUBJECT: Site = Site::note("scenario", &["msg", "cause", "checked_peer", "checked_index"]);
    let Some(seen) = Seen::here() else { return };
    match subject {
        Some((peer, index)) => seen.record(&WITH_SUBJECT, &(TEXT, cause, peer, index)),
        None => seen.record(&CAUSE, &(TEXT, cause)),
    }
}

/// Does nothing in real time, where other tests share the process.
pub(crate) fn end_delays() {
    if recorder::end_simulated_delays() {
        provoke::end();
    }
}
