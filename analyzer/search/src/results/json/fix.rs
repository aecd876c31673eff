//! The JSON report of `confirm`.

use peerscope_explore::evidence::{self, Count};
use serde_json::{Value, json};

use crate::compare::Recurred;
use crate::judge::fix::FixVerdict as Verdict;
use crate::results::fix::{Answer, lines, title};

pub(super) fn of(answer: &Answer) -> Value {
    // Scripts know four answers, and take `fixed` to mean that nothing fails.
    let (word, subject) = match (answer.verdict(), answer.headline()) {
        (Verdict::Fixed(_), (_, subject)) => ("fixed".into(), subject),
        (_, headline) => headline,
    };
    let known = answer.evidence.known.iter().map(|known| {
        json!({
            "cause": known.cause, "title": title(known), "delays": known.provocation.delays,
            "old": known.old.same, "new": known.new.same, "recurred": known.has_recurred,
            "saved": known.saved.to_text(), "choice": known.deciding, "gone": known.is_gone(),
        })
    });
    // A failure that a replay has shown again is not measured.
    let is_measured =
        |it: &Recurred| it.saved.name.is_empty() || answer.evidence.known.iter().any(|known| known.is(&it.saved));
    let replayed = answer.evidence.recurred.iter().filter(|it| !is_measured(it)).map(|Recurred { saved, cause }| {
        json!({
            "cause": cause, "title": saved.schedule.failure().map(|it| &it.title), "delays": [],
            "old": Count::default(), "new": Count::default(), "recurred": true,
            "saved": saved.schedule.to_text(), "choice": null, "gone": false,
        })
    });
    let evidence = match answer.verdict() {
        Verdict::Fixed(known) => {
            let (old, new) = known.counts();
            Some(json!({ "old": old, "new": new, "bound": evidence::highest_rate(new.runs) }))
        }
        _ => None,
    };
    let failure = answer.failure().map(|it| {
        let results = super::run::of(&it.results, Some(&it.folder));
        json!({ "cause": it.cause, "delays": it.verdict.provocation.delays, "choice": it.verdict.deciding, "in_old": it.is_in_old, "results": results })
    });
    json!({
        "answer": word, "subject": subject, "versions": answer.names, "evidence": evidence,
        "old_failures": Vec::from_iter(known.chain(replayed)), "new_failure": failure, "suite_runs": answer.evidence.suite_runs,
        "headline": answer.headline().0, "same_program": answer.evidence.has_same_program, "costs": answer.facts(),
        "bugs": lines::of(answer),
        "notes": answer.evidence.notes, "interrupted": answer.is_interrupted,
    })
}
