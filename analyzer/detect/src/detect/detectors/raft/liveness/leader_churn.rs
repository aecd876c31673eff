//! The `leader-churn` detector: reports several Raft leaders in a row that are deposed by a new election, with no
//! injected fault or lost request to explain it.
//!
//! An overloaded machine also delays heartbeats. Unless the peers that started the elections had just received a
//! heartbeat, the churn is therefore reported only if it lasts until a test fails.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::PeerScope;
use peerscope_trace::text::duration;
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::detectors::raft::stalls;
use crate::facts::raft::rounds::{Link, Reply, Request, Round, Sender};
use crate::facts::{Claim, Facts};
use crate::finding::{Class, Finding, Outcome};

const LEADERS: Threshold = Threshold {
    name: "leader-churn.leaders",
    what: "how many healthy leaders in a row may be deposed",
    default: 5,
    reason: "a late heartbeat deposes a leader now and then, but not five in a row",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "leader-churn",
    summary: "healthy leaders are deposed again and again",
    explain: Explain {
        what_it_is: "\
Several leaders in a row lose their term to a new election, although no peer crashed, the network did not change and \
a majority accepted their requests.",
        why_it_matters: "\
Each election interrupts replication, and a leader that is deposed before it commits an entry of its own term \
commits nothing at all.",
        example: "  fn append_entries(&mut self, args) -> Reply {
      if args.entries.is_empty() { return ok }   // returns before the timer is reset",
        how_to_fix: "\
Reset the election timer on every AppendEntries from the current leader (Figure 2, Followers). Send heartbeats on \
election and then several times per election timeout (Figure 2, Leaders). Use pre-vote against peers that the leader \
cannot reach or has removed. InstallSnapshot must reset the timer too, and a leader must not start an election. An \
overloaded machine also delays heartbeats.",
        trace: include_str!("examples/leader_churn.txt"),
    },
    needs: &[Need::Rpcs, Need::Logs, Need::Advances, Need::Configs, Need::Roles],
    judges_by: stalls::KINDS,
    thresholds: &[LEADERS],
    idle: stalls::no_votes,
    run,
};

/// Why a peer started an election.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Cause {
    /// Heartbeats were arriving at their usual rate.
    TimerNotReset,
    /// The leader had stopped sending, or never started.
    LateHeartbeat,
    /// The leader reached a majority, but never this peer.
    Unreached,
}

struct Deposed<'f> {
    claim: &'f Claim,
    challenger: &'f Sender,
    /// The challenger's last round with the leader.
    heard: Option<&'f Round>,
    cause: Cause,
}

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let (trace, rounds) = (facts.trace(), facts.rounds());
    let scope = |peer| trace.peers().scope(peer);
    let leaders: FxHashMap<_, _> = rounds.leaders.iter().map(|it| ((it.peer, it.term), it)).collect();
    let faults = trace.events_of(&[Kind::Fault, Kind::PeerStart, Kind::PeerStop]);
    let faults = faults.chain(rounds.transfers.iter().map(|event| trace.event(*event)));
    let faults: BTreeSet<_> = faults.map(|event| (event.test(), event.id())).collect();
    let mut clusters: BTreeMap<PeerScope, (Vec<&Claim>, Vec<&Sender>)> = BTreeMap::new();
    facts.roles().claims().iter().for_each(|claim| clusters.entry(scope(claim.peer)).or_default().0.push(claim));
    for candidate in rounds.candidates.iter().filter(|candidate| candidate.rounds().next().is_some()) {
        clusters.entry(scope(candidate.peer)).or_default().1.push(candidate);
    }
    let mut findings = Vec::new();
    for (cluster, (mut claims, candidates)) in clusters {
        claims.sort_by_key(|claim| claim.term);
        let leader = |claim: &Claim| leaders.get(&(claim.peer, claim.term)).copied();
        let length = |claim: &Claim| leader(claim).map_or(0, |leader| leader.rounds().count());
        let is_calm = |from, to| {
            from < to
                && [None, cluster.test].iter().all(|test| faults.range((*test, from)..(*test, to)).next().is_none())
        };
        let mut row: Vec<Deposed<'_>> = Vec::new();
        for (place, claim) in claims.iter().enumerate() {
            let challenger = candidates.get(candidates.partition_point(|candidate| candidate.term <= claim.term));
            let since = row.last().map_or(claim.event, |last| last.claim.event);
            let challenger = challenger.filter(|it| is_calm(since, it.first) && stalls::is_complete(facts, since));
            if let Some(deposed) = challenger.and_then(|challenger| deposed(facts, claim, leader(claim), challenger)) {
                row.push(deposed);
                continue;
            }
            // The last leader ends the churn only if it lasts clearly longer than those before it.
            let longest = row.iter().map(|deposed| length(deposed.claim)).max().unwrap_or(0);
            let recovered = place + 1 < claims.len() || length(claim) > 2 * longest;
            findings.extend(report(facts, &std::mem::take(&mut row), thresholds.value(&LEADERS), recovered));
        }
        findings.extend(report(facts, &row, thresholds.value(&LEADERS), false));
    }
    let mut gaps = stalls::append_gaps(facts);
    gaps.extend(stalls::membership_gap(facts, &rounds.leaders));
    Outcome::new(findings, gaps)
}

/// `None` if the network may explain the election.
fn deposed<'f>(
    facts: &Facts<'_>,
    claim: &'f Claim,
    leader: Option<&'f Sender>,
    challenger: &'f Sender,
) -> Option<Deposed<'f>> {
    let found = |heard, cause| Some(Deposed { claim, challenger, heard, cause });
    let Some(leader) = leader else {
        return found(None, Cause::LateHeartbeat)
            .filter(|_| challenger.peer == claim.peer || challenger.rounds().any(|round| round.to == claim.peer));
    };
    let is_heard = |round: &&Round| round.reply != Reply::HigherTerm && round.replied < challenger.first;
    let lost_since = |link: &Link, round: &Round| link.unanswered > Some(round.sent);
    let latest = leader
        .links
        .iter()
        .filter_map(|link| link.rounds.iter().rfind(is_heard).filter(|last| !lost_since(link, last)));
    if leader.links.iter().any(|link| link.unanswered.is_some()) {
        stalls::quorum(facts, leader, leader.first, latest)?;
    }
    if challenger.peer == leader.peer {
        return found(None, Cause::TimerNotReset);
    }
    let link = leader.links.iter().find(|link| link.to == challenger.peer && !link.rounds.is_empty());
    let Some(link) = link else { return found(None, Cause::Unreached) };
    let heard: Vec<_> = link.rounds.iter().filter(is_heard).collect();
    let last = heard.last().copied();
    if link.unanswered > last.map(|round| round.sent) {
        return None;
    }
    // The challenger has sat through a longer silence without starting an election.
    let mut intervals = heard.windows(2).map(|pair| stalls::elapsed(facts, pair[0].replied, pair[1].replied));
    let (latest, earlier) = (intervals.next_back(), intervals.max());
    // An unusually late heartbeat may have raced with the timer.
    let interval = latest.max(earlier).filter(|longest| earlier.is_none_or(|earlier| longest / 2 <= earlier));
    let silence = last.map(|last| stalls::elapsed(facts, last.replied, challenger.first));
    found(last, if interval.is_some() && silence <= interval { Cause::TimerNotReset } else { Cause::LateHeartbeat })
}

fn report(facts: &Facts<'_>, row: &[Deposed<'_>], least: u64, recovered: bool) -> Option<Finding> {
    let count = |cause| row.iter().filter(|deposed| deposed.cause == cause).count();
    let cause =
        [Cause::LateHeartbeat, Cause::Unreached, Cause::TimerNotReset].into_iter().max_by_key(|cause| count(*cause))?;
    let is_typical = |deposed: &&Deposed<'_>| deposed.cause == cause;
    let (first, last) = (row.iter().find(is_typical)?, row.iter().rfind(is_typical)?);
    let is_fatal = !recovered && stalls::test_failed(facts, last.claim.event);
    let is_proven = cause == Cause::TimerNotReset && count(cause) as u64 >= least && count(cause) * 4 >= row.len() * 3;
    if (row.len() as u64) < least || !(is_fatal || is_proven) {
        return None;
    }
    let (key_event, why) = match cause {
        Cause::TimerNotReset if let Some(round) = first.heard.filter(|round| round.request == Request::Snapshot) => {
            (round.replied, "elections start although snapshots arrive")
        }
        Cause::TimerNotReset => (
            first.heard.map_or(first.challenger.first, |round| round.replied),
            "elections start although heartbeats arrive",
        ),
        Cause::LateHeartbeat => (
            first.heard.map_or(first.claim.event, |round| round.sent),
            "election timers fire before the next heartbeat",
        ),
        Cause::Unreached => (first.challenger.first, "a peer that gets no heartbeats keeps starting elections"),
    };
    let (from, to) = (row.first()?.claim.term, row.last()?.claim.term);
    let title = format!("{} leaders in a row are deposed in terms {from} to {to}: {why}", row.len());
    let mut finding = Finding::new(Class::Happened, stalls::nature(facts, key_event, !is_fatal), key_event, title, "");
    let words = Words(facts.trace());
    for Deposed { claim, challenger, heard, .. } in [last, first] {
        finding.witness(claim.event, format!("{} becomes leader of term {}", words.peer(claim.peer), claim.term));
        heard.iter().for_each(|round| stalls::witness(facts, &mut finding, round));
        let after = duration::format(stalls::elapsed(
            facts,
            heard.map_or(claim.event, |round| round.replied),
            challenger.first,
        ));
        let (name, term) = (words.peer(challenger.peer), challenger.term);
        finding.witness(challenger.first, format!("{name} requests votes for term {term}, {after} later"));
        finding.peers.extend([claim.peer, challenger.peer]);
    }
    finding.order_witnesses();
    finding.term = Some(from);
    Some(finding)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::DETECTOR;
    use crate::test_support::script::{Script, expect};

    /// Six leaders in a row send two heartbeats each.
    fn churn(run: &mut Script, then: impl Fn(&mut Script)) {
        for peer in [0, 1, 2, 0, 1, 2] {
            run.campaign(peer, true);
            run.lead(peer);
            run.append(2, 0, 0, true);
            then(run);
        }
    }

    #[test]
    fn heartbeats_do_not_reset_the_timer() {
        expect(DETECTOR.name, &["error", "5 leaders", "although heartbeats arrive"], |run| {
            churn(run, |run| run.wait(20));
        });
    }

    #[test]
    fn heartbeats_are_too_rare() {
        expect(DETECTOR.name, &["error", "before the next heartbeat"], |run| {
            churn(run, |run| run.wait(400));
        });
    }

    #[test]
    fn late_heartbeats_alone_may_be_load() {
        expect(DETECTOR.name, &[], |run| {
            run.verdict = None;
            churn(run, |run| run.wait(400));
        });
    }

    #[test]
    fn a_stable_leader_makes_it_a_warning() {
        expect(DETECTOR.name, &["warning"], |run| {
            churn(run, |run| run.wait(20));
            run.append(10, 0, 0, true);
        });
    }

    #[test]
    fn faults_explain_elections() {
        expect(DETECTOR.name, &[], |run| {
            churn(run, |run| run.emit(0, "fault", json!({"what": "partition"})));
        });
    }

    #[test]
    fn lost_heartbeats_explain_elections() {
        expect(DETECTOR.name, &[], |run| {
            churn(run, |run| run.call(run.leader, (run.leader + 1) % 3, "AppendEntries", json!({}), None));
        });
    }

    #[test]
    fn leadership_may_be_transferred() {
        expect(DETECTOR.name, &[], |run| {
            churn(run, |run| run.call(run.leader, (run.leader + 1) % 3, "TimeoutNow", json!({}), None));
        });
    }
}
