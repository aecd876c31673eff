//! What each lead costs in the search for a story. The cheapest places are shown.
//!
//! The values are tuned on real bugs.

/// Passing a step that is shown.
pub(super) const SHOWN: u32 = 10;
/// Passing a step that only hands a value on.
pub(super) const PASSED: u32 = 1;
/// The units of the other costs: a little more than a place, and much less than one.
const DETOUR: u32 = 12;
const SHORT_DETOUR: u32 = 2;

// Leads other than from a value to its writer.

/// From a value to the branch that let it be computed.
pub(super) const GUARD: u32 = DETOUR / 2;
/// The same from a branch that a request took. What it tested matters more.
pub(super) const GUARD_OF_BRANCH: u32 = DETOUR;
/// From the failing statement to the checks that could have returned before it.
pub(super) const CHECK: u32 = DETOUR / 2;
/// From an element to its index, its key, or the lower bound of a slice expression that moved it.
pub(super) const INDEX: u32 = DETOUR / 2;
/// From a map's entry to the key that it was stored with.
pub(super) const STORED_KEY: u32 = SHORT_DETOUR;
/// From a whole map to its last stores.
pub(super) const ANY_ENTRY: u32 = SHORT_DETOUR;
/// From an entry that was never stored to the origin of its map.
pub(super) const COPIED_MAP: u32 = 2 * DETOUR;
/// From a field to the statements that could have changed it and did not run, unless its value is an obstacle.
pub(super) const ABSENT_WRITE: u32 = 2 * DETOUR;
/// From a function that never ran to its callers.
pub(super) const ABSENT_CALLER: u32 = SHORT_DETOUR;
/// From a waiting call of the test to the sends that did not run.
pub(super) const ABSENT_SEND: u32 = DETOUR;
/// To the receive in which a call of the test waits.
pub(super) const WAITING_CALL: u32 = DETOUR;
/// To a restore that left a field at its initial value.
pub(super) const UNRESTORED_FIELD: u32 = SHORT_DETOUR;
/// To a field that is saved where another is restored from.
pub(super) const SWAPPED_FIELDS: u32 = SHORT_DETOUR;
/// To an error with no proven link to the failure.
pub(super) const OTHER_ERROR: u32 = DETOUR;
/// To the unfinished calls of a test whose failure is about something else.
pub(super) const UNRELATED_WAIT: u32 = 100 * DETOUR;

/// From a request to the branch with which its client reacts to the reply. The server's reason comes first.
pub(super) const CLIENT: u32 = 3 * DETOUR;
/// To a request between servers that is also repeated, such as one for a shard.
pub(super) const BETWEEN_SERVERS: u32 = DETOUR;
/// To the branch in which a handler returns with a refusal. It is mostly reached sooner, from the reply.
pub(super) const EXIT_OF_REFUSAL: u32 = SHOWN + GUARD + PASSED;
/// To the last refusal of a request, if that differs from the first.
pub(super) const LAST_REFUSAL: u32 = 2 * DETOUR;
/// To the loop in which the client retries.
pub(super) const CLIENT_LOOP: u32 = 4 * DETOUR;
/// To all of a call's result, of which an assertion may have tested only a part.
pub(super) const WHOLE_RESULT: u32 = 2 * DETOUR;

// Surcharges on steps that usually say little.

/// A step in another package, such as the Raft below a service.
pub(super) const OTHER_PACKAGE: u32 = 4 * DETOUR;
/// Another execution of a line that is already shown.
pub(super) const OTHER_EXECUTION: u32 = 2 * DETOUR;
/// What did not happen, in a failure that is no wait.
pub(super) const SIDE_OBSTACLE: u32 = 2 * DETOUR;
/// The origin of a value that a task still waits to see changed.
pub(super) const ORIGIN_OF_OBSTACLE: u32 = DETOUR / 2;
/// What an assertion prints, as opposed to what it tested.
pub(super) const MESSAGE: u32 = 3 * DETOUR;
/// Which object a pointer leads to.
pub(super) const POINTER: u32 = 3 * DETOUR;
/// The branches around a step that only passes a request or its reply on.
pub(super) const GUARD_OF_COPY: u32 = 2 * DETOUR;
/// A `switch` around a step.
pub(super) const SWITCH: u32 = DETOUR;
/// A `switch` that took another case than for the control.
pub(super) const OTHER_CASE: u32 = 3 * DETOUR;
/// A branch that could have jumped over a step.
pub(super) const AVOIDED_BRANCH: u32 = SHORT_DETOUR;
/// Each such branch that lies nearer to the step.
pub(super) const OUTER_BRANCH: u32 = DETOUR / 2;
/// Each check that lies nearer to the failing statement.
pub(super) const EARLIER_CHECK: u32 = DETOUR / 2;
