//! JSON Lines fixtures for testing detectors and, with the `testing` feature, a guard that runs the detectors on a
//! test. Put `let _checked = checked();` on the test's first line.
//!
//! - **Parallel tests** are checked separately, each on its own threads, tasks and peers. Events from threads that were
//!   not spawned through `peerscope` count only in findings that also involve the test's own events.
//! - **Tasks still running** when the test ends are not reported for waiting or holding a lock. Deadlock cycles are.
//! - **A test that panics** keeps its message, followed by the report. The guard also fails a test by panicking, so use
//!   `#[should_panic(expected = "...")]` instead of a bare `#[should_panic]`.
//! - **A test that hangs** is reported as soon as it provably cannot finish, or else after one minute without progress
//!   or ten minutes in total.
//! - **Traces** go to `PEERSCOPE_TRACE` or the path that the program configured, or else to a temporary file. The trace
//!   of a failed test is kept under the build directory until that test fails again.

#[cfg(feature = "testing")]
mod checked;

pub use peerscope_trace::testing::{trace_and_problems, trace_from_jsonl};

#[cfg(feature = "testing")]
pub use self::checked::{Checked, Checks, checked};
