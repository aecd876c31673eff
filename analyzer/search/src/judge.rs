//! Decides what runs have shown. It takes values, and touches no file, process or clock.
//!
//! `run` judges one run. `test` judges a test by its history, for which `inquiry` may ask for
//! further runs, and in which `excuse` weighs the control runs. `fix` judges a change, and `doubt` finds what speaks
//! against it. `search` judges a whole search. `docs/reference/verdicts.md` states the rules.

pub(crate) mod account;
pub mod doubt;
pub(crate) mod excuse;
pub mod fix;
pub(crate) mod gate;
pub mod history;
pub(crate) mod inquiry;
pub mod run;
pub mod search;
pub mod test;
#[cfg(test)]
mod tests;
