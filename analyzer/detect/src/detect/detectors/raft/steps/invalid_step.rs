//! The `invalid-step` detector: reports a step of a Raft peer that breaks a rule in Figure 2 or 13 of the Raft paper.
//!
//! A step is, for example, the handling of one request, with its changes of state and its reply. The detector replays
//! the steps from the trace and runs each through a table of rules. Whether a deviation is an error, a warning or
//! ignored depends on the harm that it did and on whether the test failed.

use std::collections::BTreeMap;

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Kind, LogAppend};
use peerscope_trace::model::PeerId;

use super::context::{Context, Verdict};
use super::rules::{Deviation, Harm, RULES};
use super::{crashes, get_state, start, witnesses};
use crate::course;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::detectors::raft::{inferred_roles, origins, protocol, stalls};
use crate::detect::gaps;
use crate::facts::Facts;
use crate::facts::raft::steps::{Step, replay};
use crate::finding::{Class, Finding, Nature, Outcome};

const REPEATS: Threshold = Threshold {
    name: "invalid-step.repeats",
    what: "how often a step that only delays progress must recur, with no recovery, before a failure",
    default: 3,
    reason: "correct peers reject a request or two, for example when they adopt a new term",
};

/// The declaration.
pub(crate) const DETECTOR: Detector = Detector {
    name: "invalid-step",
    summary: "a handler, request or state change breaks a rule of Figure 2 or Figure 13",
    explain: Explain {
        what_it_is: "\
A peer takes a step that the Raft paper does not allow for its input and its state. It commits before the consistency \
check, rejects a matching request, accepts a stale one, ignores a higher term or adopts it without stepping down, \
votes for a peer that is not a candidate, creates an entry without leading, or sends a request that disagrees with its \
own state.",
        why_it_matters: "\
Divergent logs, lost entries and stalls appear long after the step that caused them, often on another peer. The \
finding shows that step: the request, the state that the peer had, each assignment and the reply.",
        example: "  self.commit_index = args.leader_commit.min(self.last_index());   // too early
  if !self.matches(args.prev_log_index, args.prev_log_term) { return rejected }",
        how_to_fix: "\
Follow the steps of Figures 2 and 13 in their order. Common causes: the role or the term is checked in one critical \
section and used in another; a handler adopts a higher term only after other checks; commitIndex advances before the \
consistency check; entries are stored by their position in the request, although a snapshot covers some; nextIndex \
is not reset after an election, or is not computed from the request that a reply belongs to; the snapshot's term is \
lost when the log is trimmed or restored; GetState reads a copy of the term or the role. In Go, make([]T, n) already \
has n zero entries, so appending to it sends too many. Deviations that did no harm are not reported in tests that \
pass.",
        trace: include_str!("examples/invalid_step.txt"),
    },
    needs: &[Need::Rpcs, Need::Order, Need::Logs, Need::Ballots, Need::Roles],
    judges_by: &[
        Kind::RpcSend,
        Kind::RpcRecv,
        Kind::RpcReply,
        Kind::MsgSend,
        Kind::MsgRecv,
        Kind::TermChange,
        Kind::Role,
        Kind::Vote,
        Kind::LogAppend,
        Kind::LogTruncate,
        Kind::Snapshot,
        Kind::Commit,
        Kind::Persist,
    ],
    thresholds: &[REPEATS],
    idle: |facts| {
        let has_none = stalls::no_appends(facts).and(stalls::no_votes(facts)).is_some();
        let is_idle = has_none && course::wrong_states(facts.trace()).next().is_none() && !stores_higher_term(facts);
        is_idle.then_some("no Raft request is recorded")
    },
    run,
};

/// Whether a peer appends an entry of a higher term than its own, which can be checked without the request.
fn stores_higher_term(facts: &Facts<'_>) -> bool {
    facts.trace().events_of(&[Kind::LogAppend]).filter(|event| !event.restored()).any(|event| {
        let last = event.typed::<LogAppend<'_>>().and_then(|body| body.entries?.iter().last()?.term);
        event.term().is_some_and(|own| Some(own) < last)
    })
}

/// How many terms with a deviation of one peer from one rule are reported: the first and the latest.
const MAX_TERMS: usize = 4;

/// The deviations of one peer from one rule, with the same harm.
#[derive(Default)]
struct Series {
    /// The first deviation of each term. A harmless or stalling one stands for all terms.
    findings: Vec<Finding>,
}

impl Series {
    fn add(&mut self, deviation: Deviation, term: Option<Term>, report: impl FnOnce(Deviation) -> Finding) {
        let is_summary = matches!(deviation.harm, Harm::Stall | Harm::None);
        if let Some(last) = self.findings.last_mut().filter(|last| is_summary || last.term == term) {
            last.count += 1;
            if deviation.harm == Harm::Stall {
                // Keeps the objects of the first and of the latest occurrence.
                last.affects.truncate(deviation.affects.len());
                last.affects.extend(deviation.affects);
            }
            return;
        }
        if self.findings.len() == MAX_TERMS {
            let dropped = self.findings.remove(1);
            self.findings[0].count += dropped.count;
        }
        self.findings.push(report(deviation));
    }
}

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    if (DETECTOR.idle)(facts).is_some() || facts.has_many_leaders() {
        return Outcome::new(Vec::new(), gaps::missing_parts(facts));
    }
    let cx = Context::new(facts);
    let mut found: BTreeMap<(PeerId, usize, Harm), Series> = BTreeMap::new();
    replay(facts, |step| {
        let verdict = cx.verdict(step.begin);
        let rules = RULES.iter().enumerate().filter(|(_, rule)| rule.can_prove || verdict != Verdict::Passed);
        let broken = rules.filter_map(|(row, rule)| {
            let deviation = (rule.check)(&cx, step)?;
            Some((row, nature(deviation.harm, verdict)?, deviation))
        });
        let Some((row, nature, deviation)) = broken.min_by_key(|(.., deviation)| deviation.harm.max(Harm::Unsafe))
        else {
            return;
        };
        let event = facts.trace().event(deviation.event);
        let series = found.entry((event.peer().unwrap_or(step.peer), row, deviation.harm)).or_default();
        series.add(deviation, event.term(), |deviation| {
            let finding = report(&cx, step, nature, deviation);
            if RULES[row].needs_role { inferred_roles::weaken(facts, finding) } else { finding }
        });
    });
    let repeats = thresholds.value(&REPEATS);
    found.retain(|(.., harm), series| *harm != Harm::Stall || series.findings[0].count as u64 >= repeats);
    // Of one rule in one cluster, only the most harmful cases are reported.
    let mut worst = BTreeMap::new();
    for (peer, row, harm) in found.keys() {
        let worst = worst.entry((cx.scope(*peer), *row)).or_insert(*harm);
        *worst = (*worst).min(*harm);
    }
    found.retain(|(peer, row, harm), _| worst[&(cx.scope(*peer), *row)] == *harm);
    let findings = found.into_values().flat_map(|series| series.findings).chain(crashes::check(&cx));
    let findings = findings.chain(get_state::check(&cx, repeats)).chain(start::check(&cx));
    let mut gaps = protocol::log_gaps(facts, &[]);
    for gap in stalls::append_gaps(facts).into_iter().chain(stalls::vote_gaps(facts)) {
        if !gaps.contains(&gap) {
            gaps.push(gap);
        }
    }
    Outcome::new(findings.collect(), gaps)
}

/// Whether a deviation is an error or a warning; `None` if it is not reported.
fn nature(harm: Harm, verdict: Verdict) -> Option<Nature> {
    match (harm, verdict) {
        (Harm::Proven, _) | (Harm::Unsafe | Harm::Stall, Verdict::Failed) => Some(Nature::Violation),
        (_, Verdict::Passed) | (Harm::Stall, Verdict::Unknown) => None,
        _ => Some(Nature::Habit),
    }
}

fn report(cx: &Context<'_, '_>, step: &Step<'_>, nature: Nature, deviation: Deviation) -> Finding {
    let mut finding = Finding::new(Class::Happened, nature, deviation.event, deviation.title, deviation.fix);
    finding.witnesses = deviation.witnesses;
    finding.indexes = deviation.indexes;
    witnesses::add(cx, step, &mut finding);
    finding.order_witnesses();
    let event = cx.facts.trace().event(deviation.event);
    (finding.peers, finding.term) = (vec![event.peer().unwrap_or(step.peer)], event.term());
    if deviation.harm != Harm::None {
        finding.affects = deviation.affects;
    }
    if let Some(index) = deviation.misread {
        origins::blame_snapshot_term(cx.facts, &mut finding, deviation.event, index);
    }
    origins::blame_hint(cx.facts, &mut finding);
    finding
}

#[cfg(test)]
mod tests;
