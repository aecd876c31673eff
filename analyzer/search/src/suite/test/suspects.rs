//! Holds back the failures that the search itself may have caused, until a control run has shown whether it has.
//!
//! Such a failure joins the history at once, and counts unless the judge excuses it. Only its files wait for the ruling.

use std::{fs, mem};

use peerscope_run::supervisor::End;

use super::{Searched, failures, shown_in};
use crate::campaign::Done;
use crate::judge::excuse::{Ruling, ruling};
use crate::judge::history::{Control, Shown, Suspect};
use crate::suite::kind::RunKind;

/// Counts a run of `test` in real time. If our temporary directory may have caused a failed assertion, the run is held back
/// from the report until further runs have decided that.
///
/// Returns the run unless its files are to be kept.
pub(in crate::suite) fn count_in_real_time(test: &mut Searched, kind: RunKind, done: Done) -> Option<Done> {
    let is_assertion = shown_in(&done) == Shown::Failure && matches!(done.outcome.end, End::Status(_));
    let had_our_tmpdir = !done.run.keeps_tmpdir;
    if is_assertion && had_our_tmpdir && ruling(&test.history, Suspect::Tmpdir) == Ruling::NeedsRepeat {
        return hold(test, Suspect::Tmpdir, kind, done);
    }
    observe_tmpdir(test, &done);
    failures::count(test, kind, done)
}

/// Notes what a run in real time says about whether our temporary directory breaks `test`.
///
/// A run with the user's `TMPDIR` is the control run, if one is needed. A pass with ours shows that ours is harmless, so the
/// failures that were held back for that doubt now count.
pub(in crate::suite) fn observe_tmpdir(test: &mut Searched, done: &Done) {
    let had_users_tmpdir = done.run.keeps_tmpdir;
    if had_users_tmpdir {
        if ruling(&test.history, Suspect::Tmpdir) == Ruling::NeedsControl {
            add_control(test, Suspect::Tmpdir, done);
        }
    } else if shown_in(done) == Shown::Pass {
        test.history.controls.insert((Suspect::Tmpdir, Control::PassesWith));
        release_counting(test);
    }
}

/// Adds a failure to the history of `test`, and holds its run back from the report until it is known whether `suspect`, a
/// circumstance of our own making, has caused it.
///
/// Returns the run if another one with that failure is already held.
pub(in crate::suite) fn hold(test: &mut Searched, suspect: Suspect, kind: RunKind, done: Done) -> Option<Done> {
    let shown = shown_in(&done);
    test.history.add(kind.purpose(), shown);
    test.history.suspected.push((suspect, kind.purpose(), shown));
    let is_already_held = test
        .held
        .iter()
        .any(|(held_suspect, held)| *held_suspect == suspect && held.verdict.cause() == done.verdict.cause());
    if is_already_held {
        return Some(done);
    }
    test.held.push((suspect, done));
    None
}

/// Adds the result of a control run, which has repeated `test` without the circumstance `suspect`, to its history. A run that
/// has neither passed nor failed decides nothing.
pub(in crate::suite) fn add_control(test: &mut Searched, suspect: Suspect, done: &Done) {
    let control = match shown_in(done) {
        Shown::Pass => Control::PassesWithout,
        shown if shown.is_failure() => Control::FailsWithout,
        _ => return,
    };
    test.history.controls.insert((suspect, control));
    release_counting(test);
}

/// Moves each run of `test` that was held back to its ledger, if the control runs now show that its failure counts.
fn release_counting(test: &mut Searched) {
    for (suspect, done) in mem::take(&mut test.held) {
        if ruling(&test.history, suspect) == Ruling::Count {
            keep_as_failure(test, done);
        } else {
            test.held.push((suspect, done));
        }
    }
}

/// Moves all runs of `test` that were held back for a control run to its ledger. Each is a failure there, unless a control
/// run has shown that the search itself caused it.
pub(in crate::suite) fn release_all(test: &mut Searched) {
    for (suspect, mut done) in mem::take(&mut test.held) {
        if let Ruling::Excused(doubt) = ruling(&test.history, suspect) {
            done.verdict.excuse(&doubt);
            test.ledger.excused.push(done);
        } else {
            keep_as_failure(test, done);
        }
    }
}

/// Enters a failed run in the ledger of `test`, or removes its files if the ledger already has that failure.
fn keep_as_failure(test: &mut Searched, done: Done) {
    if let Some(repeated) = test.ledger.keep_failure(done) {
        let _ = fs::remove_dir_all(repeated.folder);
    }
}
