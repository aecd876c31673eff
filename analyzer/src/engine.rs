//! Executes the searches that `explore` plans, for `test`, `soak` and `confirm`.

mod attempts;
pub(crate) mod causes;
mod provoker;
pub(crate) mod retry;
pub(crate) mod saved;
pub(crate) mod schedules;
pub(crate) mod series;
mod trial;
mod verdict;

pub(crate) use self::provoker::Provoker;
pub(crate) use self::verdict::{Provocation, Verdict};
