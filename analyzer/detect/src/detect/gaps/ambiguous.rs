//! Adds coverage gaps for trace events that the reader could not understand, such as a misspelled event kind.
//!
//! A detector that depends on such events must not report a clean result. Findings that they may have caused are
//! withheld.

use peerscope_format::header::Ambiguity;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, Trace};
use rustc_hash::FxHashMap;

use super::damaged::SELF_EVIDENT;
use crate::detect::detector::Detector;
use crate::facts::Facts;
use crate::finding::{Gap, Outcome};
use crate::kinds::GapKind;

/// Adds the gaps for the kinds that `detector` depends on, and removes the findings that a faulty event may have caused.
pub(crate) fn apply(facts: &Facts<'_>, detector: &Detector, outcome: &mut Outcome) {
    let trace = facts.trace();
    let (mut gaps, mut faults) = (Vec::new(), Vec::new());
    for source in trace.sources() {
        let file = if trace.sources().len() > 1 { format!("{}, ", source.name) } else { String::new() };
        for Ambiguity { kind, field, why } in source.header.ambiguities() {
            let Some(kind) = Kind::from_name(kind) else { continue };
            // `lost` stands for an event that may have had any kind.
            if kind != Kind::Lost && !detector.judges_by.contains(&kind) {
                continue;
            }
            faults.push((kind, field));
            // The reader's message says more than the detector's gap for that field. Native traces have only the latter.
            outcome.gaps.retain(|gap| !matches!(gap.kind, GapKind::Unreadable(own) if Some(own) == field));
            gaps.push(Gap::everywhere(format!("{file}{why}")));
        }
    }
    outcome.gaps.append(&mut gaps);
    if faults.is_empty() || outcome.findings.is_empty() || SELF_EVIDENT.contains(&detector.name) {
        return;
    }
    for (kind, field) in faults {
        match field {
            None | Some("kind") => {
                let unknown = trace.events().filter(|event| event.kind().is_none());
                let gap = Gap::everywhere("a possible finding depends on events of unknown kind");
                withhold(trace, kind, unknown, gap.advise("correct or rename the kind, and check again"), outcome);
            }
            Some(field) => {
                let kinds = [kind];
                let faulty = trace.events_of(&kinds).filter(|event| lacks(*event, field));
                let gap = Gap::everywhere("a possible finding depends on a field that could not be read");
                withhold(trace, kind, faulty, gap, outcome);
            }
        }
    }
}

/// Whether `event` is as good as lost, because its `field` is missing or invalid.
fn lacks(event: Event<'_>, field: &str) -> bool {
    match field {
        "peer" => event.peer().is_none(),
        "task" => event.task().is_none(),
        "term" => event.term().is_none(),
        _ => event.record().lacks_essential(field),
    }
}

/// Replaces a finding with `gap` if one of the `faulty` events of `kind` is in its test, unless that comes later and
/// belongs to another peer. A lock event matters only to its own task.
fn withhold<'t>(
    trace: &'t Trace,
    kind: Kind,
    faulty: impl Iterator<Item = Event<'t>>,
    gap: Gap,
    outcome: &mut Outcome,
) {
    let is_per_task = kind.name().starts_with("lock.");
    let mut firsts = FxHashMap::default();
    for event in faulty {
        firsts.entry((event.test(), event.peer(), event.task().filter(|_| is_per_task))).or_insert(event.id());
    }
    let may_explain = |witness: Event<'_>| {
        firsts.iter().any(|(&(test, peer, task), first)| {
            let is_near = *first <= witness.id() || peer.is_none() || peer == witness.peer();
            test == witness.test() && is_near && (task.is_none() || task == witness.task())
        })
    };
    let found = outcome.findings.len();
    outcome.findings.retain(|it| !it.witnesses.iter().any(|witness| may_explain(trace.event(witness.event))));
    if outcome.findings.len() < found && !outcome.gaps.contains(&gap) {
        outcome.gaps.push(gap);
    }
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;

    #[test]
    fn only_dependent_detectors_have_a_gap() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"vote","for":0}
            {"ts":2,"peer":0,"term":1,"kind":"commit","commitIndex":5}

            gap commit-regression: line 3: missing `index` in `commit`; add it, or rename `commitIndex`
            clean double-vote
            "#,
        );
    }

    #[test]
    fn a_read_needs_its_result() {
        for (result, verdict) in [
            (r#","result":"a""#, "clean not-linearizable"),
            (r#","result":["a"]"#, "clean not-linearizable"),
            (
                "",
                "gap not-linearizable: missing `result` in `op.return` of a read; write it even if it is empty or null",
            ),
        ] {
            check_ended(&format!(
                r#"
                {{"ts":1,"kind":"op.call","client":1,"model":"kv","op":"Put","key":"k","args":["a"]}}
                {{"ts":2,"kind":"op.return","client":1,"outcome":"OK"}}
                {{"ts":3,"kind":"op.call","client":1,"model":"kv","op":"Get","key":"k"}}
                {{"ts":4,"kind":"op.return","client":1{result}}}

                {verdict}
                "#
            ));
        }
    }
}
