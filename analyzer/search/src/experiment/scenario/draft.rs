//! Shortens a scenario in *drafts*: runs that are lean, or that end before the recovery.
//!
//! A draft only suggests a plan. That plan replaces the failure once a whole and full run has failed in the same way.

use std::fs;

use peerscope_run::Error;
use peerscope_run::target::Run;

use crate::experiment::attempts::Attempts;
use crate::experiment::trial::{Setup, Trial, fails_alike};

/// Whether drafts have the phase in which all faults end.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Recovery {
    IfNeeded,
    Always,
}

/// What a draft leaves out.
#[derive(Clone, Copy)]
struct Savings {
    is_lean: bool,
    skips_recovery: bool,
}

/// Replaces a failed run by shorter ones.
type Work<'a> = &'a dyn Fn(&Attempts<'_>, &mut Trial) -> Result<(), Error>;

/// Shortens `best` by doing `work` on the cheapest kind of run that shows its failure.
pub(super) fn shorten(
    attempts: &Attempts<'_>,
    best: &mut Trial,
    recovery: Recovery,
    work: Work<'_>,
) -> Result<(), Error> {
    for savings in possible_savings(attempts, best, recovery) {
        if attempts.budget.is_spent(best) {
            return Ok(());
        }
        let Some(draft) = shortened_draft(attempts, best, savings, work)? else { continue };
        let setup = Setup { skips_recovery: false, ..draft.setup };
        let is_unchanged = setup == best.setup && draft.plan == best.plan;
        let is_no_worse =
            |new: &Trial, old: &Trial| fails_alike(new, old) && new.scenario_length() <= old.scenario_length();
        if is_unchanged || attempts.replace(best, &setup, &draft.plan, is_no_worse)? {
            return Ok(());
        }
    }
    work(attempts, best)
}

/// Returns the kinds of draft that may show the failure of `best`, the cheapest first.
fn possible_savings(attempts: &Attempts<'_>, best: &Trial, recovery: Recovery) -> Vec<Savings> {
    let mut all = Vec::new();
    // Only a full run shows whether our delays excuse a failure.
    if !best.failure_counts() {
        return all;
    }
    let precedes_recovery = best.scenario().is_some_and(|outline| !outline.reaches_recovery);
    let skips_recovery = precedes_recovery && recovery == Recovery::IfNeeded;
    // A lean run cannot be stopped when it hangs.
    if attempts.target.has_lean_runs() && best.has_exited() {
        all.push(Savings { is_lean: true, skips_recovery });
    }
    if skips_recovery {
        all.push(Savings { is_lean: false, skips_recovery });
    }
    all
}

/// Repeats `best` as a draft, and does `work` on that. Returns `None` if the draft lacks the failure. Leaves no files.
fn shortened_draft(
    attempts: &Attempts<'_>,
    best: &Trial,
    savings: Savings,
    work: Work<'_>,
) -> Result<Option<Trial>, Error> {
    let folder = attempts.folder.join("draft");
    let run = Run { is_lean: savings.is_lean, ..*attempts.run };
    let drafts = Attempts { run: &run, folder: &folder, ..attempts.clone() };
    let setup = Setup { skips_recovery: savings.skips_recovery, ..best.setup.clone() };

    let mut draft = drafts.observe(&setup, &best.plan)?.filter(|draft| fails_alike(draft, best));
    if let Some(draft) = &mut draft {
        work(&drafts, draft)?;
    }
    attempts.budget.take_over_runs(&drafts.budget);
    fs::remove_dir_all(&folder).map_err(Error::at(&folder))?;
    Ok(draft)
}
