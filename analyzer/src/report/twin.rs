//! Explains a flaky failure by its passing twin: the run with the same seed, but without the deciding choice.
//!
//! A search leaves the traces of the failing run in a directory, those of the twin in its [`PASSING`] subdirectory, and
//! the [`Cause`] in `cause.json`.

mod cause;

pub use self::cause::{Cause, CauseKind};

/// The subdirectory with the traces of the passing twin.
pub const PASSING: &str = "passing";
