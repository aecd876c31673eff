//! Judges the claims to lead that are guessed from the sentences of a log.

use peerscope_trace::model::Event;

use crate::describe::Words;
use crate::detect::gaps::guessed::is_of_unknown_test;
use crate::facts::{Claim, Facts, lines};
use crate::finding::{Class, Finding, Gap, Nature, Outcome};

pub(super) const GAP: &str =
    "roles are guessed from sentences, so a leader that announces itself in other words is missed";
const SEVERAL_RUNS: &str = "terms that have several leaders, because the log may hold several runs or tests";
const ASSUMPTION: &str =
    "this assumes that each line is its peer's own, with that peer's term, and that all are of one cluster";

/// The winners of one election announce themselves within this time.
const MAX_APART_NS: u64 = 10_000_000_000;

/// Adds a warning about the `claims` of several peers for one term, or a gap if they may be of different runs.
pub(super) fn judge(facts: &Facts<'_>, claims: &[Claim], outcome: &mut Outcome) {
    let trace = facts.trace();
    let [first, second] = [claims[0], claims[1]].map(|claim| trace.event(claim.event));
    let is_far_apart = second.ts().saturating_sub(first.ts()) > MAX_APART_NS;
    if is_far_apart || is_of_unknown_test(first) || has_started_over(facts, second) {
        if outcome.gaps.iter().all(|gap| gap.why != SEVERAL_RUNS) {
            outcome.gaps.push(Gap::everywhere(SEVERAL_RUNS));
        }
        return;
    }
    let words = Words(trace);
    let peers = vec![claims[0].peer, claims[1].peer];
    let title = format!("{} both say that they lead term {}", words.peers(&peers), claims[0].term);
    let mut finding = Finding::new(Class::Happened, Nature::Habit, second.id(), title, ASSUMPTION);
    for line in [first, second] {
        finding.witness(line.id(), format!("{} logs `{}`", words.actor(line.id()), lines::text(line)));
    }
    finding.peers = peers;
    finding.term = Some(claims[0].term);
    outcome.findings.push(finding);
}

/// Whether the term of any peer has gone down before `line`, as it does when a cluster starts without its data. The
/// lines of files without times are in no order, so there any fall counts.
fn has_started_over(facts: &Facts<'_>, line: Event<'_>) -> bool {
    let is_earlier = |begin| facts.trace().event(begin).ts() <= line.ts();
    let roles = facts.roles().all().iter().filter(|role| is_earlier(role.begin));
    let own = roles.filter(|role| facts.trace().peers().scope(role.peer).test == line.test());
    let mut terms = vec![None; facts.trace().peers().len()];
    own.filter(|role| role.term.is_some())
        .any(|role| std::mem::replace(&mut terms[role.peer.0 as usize], role.term) > role.term)
}
