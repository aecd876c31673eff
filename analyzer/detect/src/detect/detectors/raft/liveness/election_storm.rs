//! The `election-storm` detector: reports many elections in a row in an imported log.
//!
//! A log does not show the faults that excuse them, so this is a warning that names no cause. In a recorded run,
//! `election-livelock` and `leader-churn` do name one.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, PeerId, PeerScope, Source};
use peerscope_trace::text::duration;

use crate::describe::{Words, in_term};
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::gaps::missing_parts;
use crate::facts::{Facts, Role};
use crate::finding::{Class, Finding, Nature, Outcome};

const ELECTIONS: Threshold = Threshold {
    name: "election-storm.elections",
    what: "how many elections in a row are a storm",
    default: 10,
    reason: "a cluster that has lost its leader needs one election, and rarely more than three",
};

/// A leader that lasts this long ends a storm.
const CALM_NS: u64 = 3_000_000_000;
/// So does a pause of this length, which no election timeout has.
const PAUSE_NS: u64 = 60_000_000_000;

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "election-storm",
    summary: "a log shows many elections in a row, and no leader that lasts",
    explain: Explain {
        what_it_is: "\
Peers start one election after the other. Either nobody wins, or each winner is replaced within three seconds. Only \
imported logs are checked. A peer that is cut off, or that starts long before the others, causes this too.",
        why_it_matters: "\
Without a leader, the cluster accepts no commands. A peer that keeps raising its term also deposes a healthy leader \
when it reaches that again.",
        example: "\
A leader sends heartbeats less often than its followers time out, or the peers cannot reach each other:
  10:00:01 node 1 became candidate at term 2
  10:00:02 node 2 became candidate at term 3",
        how_to_fix: "\
Check that the candidates reach a majority. Send heartbeats several times per election timeout, and choose a new \
random timeout for each election (section 5.2).",
        trace: include_str!("examples/election_storm.txt"),
    },
    needs: &[Need::Roles],
    judges_by: &[Kind::Role],
    thresholds: &[ELECTIONS],
    idle: |facts| (!applies(facts)).then_some("no imported log has a role"),
    run,
};

fn applies(facts: &Facts<'_>) -> bool {
    facts.trace().sources().iter().all(Source::is_imported) && !facts.roles().all().is_empty()
}

/// The first candidacy in a term, or its leader's claim if the log has no candidacy.
struct Election<'r> {
    first: &'r Role,
    winner: Option<&'r Role>,
    candidates: BTreeSet<PeerId>,
}

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    if !applies(facts) {
        return Outcome::new(Vec::new(), missing_parts(facts));
    }
    let trace = facts.trace();
    let least = usize::try_from(thresholds.value(&ELECTIONS)).unwrap_or(usize::MAX).max(2);
    let time = |event: EventId| trace.event(event).ts();
    let passed = trace.events_of(&[Kind::TestEnd]).filter(|end| end.field("verdict") == Some("pass"));
    let passed = BTreeSet::from_iter(passed.filter_map(|end| end.test()));
    let mut findings = Vec::new();
    for (scope, elections) in elections(facts) {
        // A test cuts peers off on purpose.
        if scope.test.is_some_and(|test| passed.contains(&test)) {
            continue;
        }
        let is_restless = |election: &Election<'_>, next: &Election<'_>| {
            // In a log without times, every leader may have lasted.
            let is_brief = |won: &Role| {
                time(next.first.begin) < time(won.begin).saturating_add(CALM_NS) && trace.time_of_day().is_some()
            };
            let has_pause = time(next.first.begin) > time(election.first.begin).saturating_add(PAUSE_NS);
            !has_pause && election.winner.is_none_or(is_brief)
        };
        let storms = elections.chunk_by(is_restless).filter(|storm| storm.len() >= least);
        findings.extend(storms.map(|storm| report(facts, storm)));
    }
    Outcome::new(findings, missing_parts(facts))
}

/// The elections of each cluster, in the order in which they begin.
fn elections<'f>(facts: &'f Facts<'_>) -> BTreeMap<PeerScope, Vec<Election<'f>>> {
    let mut all: BTreeMap<PeerScope, Vec<Election<'f>>> = BTreeMap::new();
    let mut places: BTreeMap<(PeerScope, Term), usize> = BTreeMap::new();
    for role in facts.roles().all().iter().filter(|role| matches!(&*role.role, "candidate" | "leader")) {
        let scope = facts.trace().peers().scope(role.peer);
        let elections = all.entry(scope).or_default();
        let is_leader = &*role.role == "leader";
        let place = match role.term {
            Some(term) => *places.entry((scope, term)).or_insert(elections.len()),
            None if is_leader => elections.len().saturating_sub(1),
            None => elections.len(),
        };
        if place == elections.len() {
            elections.push(Election { first: role, winner: None, candidates: BTreeSet::new() });
        }
        elections[place].candidates.insert(role.peer);
        if is_leader {
            elections[place].winner.get_or_insert(role);
        }
    }
    all
}

fn report(facts: &Facts<'_>, storm: &[Election<'_>]) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let (first, last) = (storm[0].first, storm[storm.len() - 1].first);
    let peers = Vec::from_iter(BTreeSet::from_iter(storm.iter().flat_map(|election| &election.candidates).copied()));
    let terms = || storm.iter().filter_map(|election| election.first.term);
    let of_terms = terms().min().zip(terms().max()).map(|(low, high)| format!(", in terms {low} to {high}"));
    let length = trace.event(last.begin).ts().saturating_sub(trace.event(first.begin).ts());
    let within = (length > 0).then(|| format!(" within {}", duration::format(length)));
    let result = match storm.iter().filter(|election| election.winner.is_some()).count() {
        0 => "the log shows no winner".to_owned(),
        1 if storm[storm.len() - 1].winner.is_some() => "the log shows a winner only for the last".to_owned(),
        winners => format!("the log shows a winner for {winners}"),
    };
    let stand = if peers.len() == 1 { "stands in" } else { "stand in" };
    let title = format!(
        "{} {stand} {} elections{}{}; {result}",
        words.peers(&peers),
        storm.len(),
        within.unwrap_or_default(),
        of_terms.unwrap_or_default()
    );
    let fix =
        "check that the candidates reach a majority, and that a leader's heartbeats come before the election timeout";
    let mut finding = Finding::new(Class::Happened, Nature::Habit, first.begin, title, fix);
    for role in [first, storm[1].first, last] {
        finding.witness(role.begin, format!("{} becomes {}{}", words.peer(role.peer), role.role, in_term(role.term)));
    }
    finding.order_witnesses();
    finding.peers = peers;
    finding.term = first.term;
    finding
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    /// Ten elections of peer 0 that are `apart` ms from each other, each with these `roles`.
    fn elections(meta: &str, apart: u64, roles: &[&str]) -> String {
        let mut text = format!("{{\"peerscope\":1,\"unit\":\"ms\",\"meta\":{{{meta}}}}}\n");
        for term in 1..=10 {
            let ts = term * apart;
            text.extend(roles.iter().map(|role| {
                format!("{{\"ts\":{ts},\"peer\":0,\"term\":{term},\"kind\":\"role\",\"role\":\"{role}\"}}\n")
            }));
        }
        text + "{\"ts\":9999999,\"kind\":\"process.end\",\"how\":\"exit 0\"}\n"
    }

    const LOG: &str = r#""imported":"etcd","time_of_day":0"#;

    #[test]
    fn leaders_that_do_not_last_are_a_storm() {
        check(&format!(
            "{}
            warning election-storm: peer 0 stands in 10 elections within 9 s, in terms 1 to 10; the log shows a winner for 10
              role peer 0 becomes candidate in term 1
              role peer 0 becomes candidate in term 2
              role peer 0 becomes candidate in term 10",
            elections(LOG, 1000, &["candidate", "leader"])
        ));
    }

    #[test]
    fn lasting_leaders_and_long_pauses_are_none() {
        check(&format!("{}clean election-storm", elections(LOG, 5000, &["candidate", "leader"])));
        check(&format!("{}clean election-storm", elections(LOG, 100_000, &["candidate"])));
    }

    #[test]
    fn a_recorded_run_is_left_to_the_detectors_that_know_its_faults() {
        check(&format!("{}idle election-storm: no imported log has a role", elections("", 1000, &["candidate"])));
    }
}
