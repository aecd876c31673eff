//! Decides what runs have shown. Nothing here starts a process or reads a clock.
//!
//! [`run`] judges one run under a [`Policy`]. [`test`] judges a test by its history, for which [`inquiry`] may ask for
//! further runs. [`fix`] judges a change. `docs/reference/verdicts.md` states the rules.

pub(crate) mod fix;
pub(super) mod inquiry;
mod policy;
pub(super) mod run;
pub(crate) mod test;
#[cfg(test)]
mod tests;

pub(crate) use self::policy::Policy;
