//! The JSON form of a failure that a search has found.

use std::borrow::Cow;
use std::path::Path;

use peerscope_explore::scenario::Outline;
use peerscope_report::report::provenance::Provenance;
use peerscope_report::report::twin::{Cause, PASSING};
use peerscope_run::simulation::replay::Replay;
use serde::Serialize;

use crate::results::search::{Found, Kept, Standing};
use crate::schedules::SCHEDULE;
use crate::verdict::Support;

/// A failure of a test. An excused run lacks `saved`, `assertions_passed`, `values` and `known`.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Failure"))]
pub(super) struct FailureDto<'s> {
    /// The detector of its root cause.
    detector: Option<&'s str>,
    src: Option<&'s str>,
    title: Option<&'s str>,
    /// Whether the test failed by itself, and that detector uses a Raft state mapping that failed verification.
    may_be_misread: bool,
    /// The delays that it needs, in words.
    delays: &'s [String],
    replay: Option<&'s Replay>,
    folder: Cow<'s, str>,
    /// The path of this run's schedule.
    schedule: Option<String>,
    /// The path of the schedule of its passing twin.
    passing_schedule: Option<String>,
    /// Only for a scenario.
    outline: Option<&'s Outline>,
    /// Whether the search ended before the experiments on it did, or it did not repeat.
    unexamined: bool,
    cause: Option<&'s Cause>,
    experiment: Option<Support>,
    #[serde(flatten)]
    found: Option<FoundDto<'s>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct FoundDto<'s> {
    /// The text of its saved failure.
    saved: String,
    /// Whether only a detector has failed the test.
    assertions_passed: bool,
    values: Option<&'s Provenance>,
    /// `old` or `accepted`, if it does not count for that reason.
    known: Option<&'static str>,
}

/// Describes a failure: its run, how to save it, and whether it is known.
pub(super) fn of(found: &Found) -> FailureDto<'_> {
    let known = match found.standing {
        Standing::New => None,
        Standing::Old(_) => Some("old"),
        Standing::Accepted(_) => Some("accepted"),
    };
    let details = FoundDto {
        saved: found.saved.to_text(),
        assertions_passed: found.results.assertions_passed(),
        values: found.results.provenance(),
        known,
    };
    FailureDto { found: Some(details), ..of_run(&found.run) }
}

/// Describes a failed run, whether its failure counts or not.
pub(super) fn of_run(Kept { verdict, folder, may_be_misread, .. }: &Kept) -> FailureDto<'_> {
    // A failure that our delays may have caused is excused, and has its cause in another field.
    let cause = verdict.root_cause().or(verdict.provocation.excused_cause.as_ref());
    let (detector, src) = cause.map(|cause| cause.finding()).unwrap_or_default();
    FailureDto {
        detector,
        src,
        title: verdict.message(),
        may_be_misread: *may_be_misread,
        delays: &verdict.provocation.delays,
        replay: verdict.replay.as_ref(),
        folder: folder.to_string_lossy(),
        schedule: schedule_in(folder),
        passing_schedule: schedule_in(&folder.join(PASSING)),
        outline: verdict.provocation.outline.as_ref(),
        unexamined: verdict.is_unexamined(),
        cause: verdict.deciding.as_ref(),
        experiment: verdict.support,
        found: None,
    }
}

/// Returns the path of the schedule of the run in `folder`, if it has one.
fn schedule_in(folder: &Path) -> Option<String> {
    let file = folder.join(SCHEDULE);
    if file.is_file() { Some(file.to_string_lossy().into_owned()) } else { None }
}
