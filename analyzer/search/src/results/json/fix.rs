//! The JSON report of `confirm`.

use peerscope_explore::evidence::{self, Count};
use serde_json::{Value, json};

use crate::compare::{Known, Recurred};
use crate::judge::fix::FixVerdict;
use crate::results::fix::{Answer, NewFailure, lines, title};

/// Returns the report, without the keys that all commands share.
pub(super) fn of(answer: &Answer) -> Value {
    let headline = answer.headline();
    let fixed = match answer.verdict() {
        FixVerdict::Fixed(known) => Some(known),
        _ => None,
    };
    // Scripts know four answers, so "fixed in the test" is `fixed` here. They take that word to mean that nothing fails.
    let word = if fixed.is_some() { "fixed" } else { headline.result };
    json!({
        "answer": word,
        "subject": headline.subject,
        "versions": answer.names,
        "evidence": fixed.map(evidence_of_fix),
        "old_failures": old_failures(answer),
        "new_failure": answer.failure().map(new_failure),
        "suite_runs": answer.evidence.suite_runs,
        "headline": headline.result,
        "same_program": answer.evidence.has_same_program,
        "costs": answer.facts(),
        "bugs": lines::of(answer),
        "notes": answer.evidence.notes,
        "interrupted": answer.is_interrupted,
    })
}

/// Returns the runs of both versions for a failure that is gone, and the highest rate that it can still have.
fn evidence_of_fix(known: &Known) -> Value {
    let (old, new) = known.counts();
    json!({ "old": old, "new": new, "bound": evidence::highest_rate(new.runs) })
}

/// Returns the failures of the old version: those that were measured, and then those that a replay has shown again.
fn old_failures(answer: &Answer) -> Vec<Value> {
    let evidence = &answer.evidence;
    let mut failures = Vec::from_iter(evidence.known.iter().map(measured_failure));
    for recurred in &evidence.recurred {
        let is_measured =
            recurred.saved.name.is_empty() || evidence.known.iter().any(|known| known.is(&recurred.saved));
        if !is_measured {
            failures.push(replayed_failure(recurred));
        }
    }
    failures
}

/// Returns a failure of the old version, with its runs in both versions.
fn measured_failure(known: &Known) -> Value {
    json!({
        "cause": known.cause,
        "title": title(known),
        "delays": known.provocation.delays,
        "old": known.old.same,
        "new": known.new.same,
        "recurred": known.has_recurred,
        "saved": known.saved.to_text(),
        "choice": known.deciding,
        "gone": known.is_gone(),
    })
}

/// Returns a saved failure that a replay has shown again. It is not measured, so it has no runs.
fn replayed_failure(Recurred { saved, cause }: &Recurred) -> Value {
    json!({
        "cause": cause,
        "title": saved.schedule.failure().map(|failure| &failure.title),
        "delays": [],
        "old": Count::default(),
        "new": Count::default(),
        "recurred": true,
        "saved": saved.schedule.to_text(),
        "choice": null,
        "gone": false,
    })
}

/// Returns a failure of the new version, with the results of its run.
fn new_failure(failure: &NewFailure) -> Value {
    json!({
        "cause": failure.cause,
        "delays": failure.verdict.provocation.delays,
        "choice": failure.verdict.deciding,
        "in_old": failure.is_in_old,
        "results": super::run::of(&failure.results, Some(&failure.folder)),
    })
}
