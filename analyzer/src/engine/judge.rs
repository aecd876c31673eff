//! Decides what runs have shown. It takes values, and touches no file, process or clock.
//!
//! [`run`] judges one run under a [`Policy`]. [`test`] judges a test by its history, for which [`inquiry`] may ask for
//! further runs, and in which [`excuse`] weighs the control runs. [`fix`] judges a change, and [`doubt`] finds what speaks
//! against it. [`search`] judges a whole search. `docs/reference/verdicts.md` states the rules.

pub(crate) mod doubt;
pub(super) mod excuse;
pub(crate) mod fix;
pub(crate) mod gate;
pub(super) mod inquiry;
mod policy;
pub(super) mod run;
pub(crate) mod search;
pub(crate) mod test;
#[cfg(test)]
mod tests;

pub(crate) use self::policy::Policy;
