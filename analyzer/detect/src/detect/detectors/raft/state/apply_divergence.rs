//! The `apply-divergence` detector: reports two Raft peers that apply different entries at the same log index.
//!
//! It compares the term, the command digest and the client request that their `apply` events record.

use std::collections::BTreeMap;

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Apply, Kind};
use peerscope_trace::model::{Dense, Event, EventId, PeerId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::protocol;
use crate::detect::gaps;
use crate::facts::{Advanced, Digest, Facts, clusters};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "apply-divergence",
    summary: "two peers apply different entries at the same index",
    explain: Explain {
        what_it_is: "\
Two peers apply different commands at the same log index. This violates State Machine Safety (Figure 3).",
        why_it_matters: "\
The replicas diverge, so the result of a read depends on which peer serves it. Every later command runs on different \
states.",
        example: "  peer 0 applies entry 12: set x = 1
  peer 1 applies entry 12: set x = 2
Both were leader of the same term, and each assigned index 12 to a different command.",
        how_to_fix: "\
This is usually a symptom, so start from the reported root cause. If there is none, check that entries are applied \
only up to commitIndex (Figure 2, All Servers) and are addressed by log index, not by position in a compacted log.",
        trace: include_str!("examples/apply_divergence.txt"),
    },
    needs: &[Need::Order, Need::Advances],
    judges_by: &[Kind::Apply],
    thresholds: &[],
    idle: |facts| (!gaps::written(facts, &[Kind::Apply])).then_some("no peer applies an entry"),
    run,
};

/// The fields that an `apply` event records about its entry.
#[derive(Clone, Copy)]
struct Applied {
    event: EventId,
    term: Option<Term>,
    digest: Option<Digest>,
    /// The client and its request.
    request: Option<(Digest, Digest)>,
}

impl Applied {
    fn new(event: Event<'_>) -> Option<Applied> {
        let Apply { entry_term, digest, client, op, .. } = event.typed()?;
        let request = client.map(Digest::new).zip(op.map(Digest::new));
        let digest = digest.map(Digest::new).or_else(|| Digest::applied(event));
        Some(Applied { event: event.id(), term: entry_term, digest, request })
    }

    fn is_blank(&self) -> bool {
        self.term.is_none() && self.digest.is_none() && self.request.is_none()
    }

    fn differs(&self, other: &Applied) -> bool {
        let terms = self.term.zip(other.term).is_some_and(|(one, other)| one != other);
        let digests = self.digest.zip(other.digest).is_some_and(|(one, other)| one != other);
        terms || digests || self.request.zip(other.request).is_some_and(|(one, other)| one != other)
    }
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let clusters = clusters(trace);
    let mut firsts: FxHashMap<(u32, u64), Applied> = FxHashMap::default();
    // For each pair of peers: the first index at which they diverge, both events, and the number of divergences.
    let mut found: BTreeMap<(PeerId, PeerId), (u64, [EventId; 2], usize)> = BTreeMap::new();
    let mut silent = Vec::new();
    for advance in facts.steps().of(Advanced::Apply) {
        let Some(applied) = Applied::new(trace.event(advance.to.event)) else { continue };
        if applied.is_blank() {
            silent.push(advance.peer);
            continue;
        }
        let index = advance.to.index;
        let first = firsts.entry((clusters[advance.peer.index()], index)).or_insert(applied);
        if let Some(other) = trace.event(first.event).peer().filter(|_| first.differs(&applied)) {
            let pair = (other.min(advance.peer), other.max(advance.peer));
            let events = [first.event, applied.event];
            found.entry(pair).and_modify(|(.., count)| *count += 1).or_insert((index, events, 1));
        }
    }
    silent.dedup();
    let findings = found.into_iter().map(|((one, other), (index, events, count))| {
        let peers = if one == other { vec![one] } else { vec![one, other] };
        report(facts, peers, index, events, count)
    });
    let mut outcome = Outcome::new(findings.collect(), protocol::gaps(facts, &[Kind::Apply]));
    outcome.gaps.extend(gaps::of_peers(facts, silent, |one| {
        format!("{} entries without a term, a digest or a request", if one { "applies" } else { "apply" })
    }));
    outcome
}

fn report(facts: &Facts<'_>, peers: Vec<PeerId>, index: u64, events: [EventId; 2], count: usize) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let title = if peers.len() == 1 {
        format!("{} applies two different entries at index {index}", words.peers(&peers))
    } else {
        format!("{} apply different entries at index {index}", words.peers(&peers))
    };
    let mut finding = Finding::new(Class::Happened, Nature::Violation, events[1], title, "");
    finding.indexes = vec![index];
    for event in events {
        finding.witness(event, applying(trace.event(event)));
    }
    let scope = trace.peers().scope(peers[0]);
    finding.count = count;
    finding.peers = peers;
    finding.term = trace.event(events[1]).term();
    for event in events {
        finding.affected_by.push((Object::History(scope), event));
        // Two leaders of one term can explain the divergence. If the entry's term is not recorded, use the peer's term.
        let term = trace.event(event).typed::<Apply<'_>>().and_then(|body| body.entry_term);
        let term = term.or_else(|| trace.event(event).term());
        finding.affected_by.extend(term.map(|term| (Object::Election(scope, term), event)));
    }
    finding
}

/// `peer 0 applies entry 12 of term 3 (set x = 1)`.
fn applying(event: Event<'_>) -> String {
    let body = event.typed::<Apply<'_>>().unwrap_or_default();
    let index = body.index.map_or_else(String::new, |index| format!(" {index}"));
    let term = body.entry_term.map_or_else(String::new, |term| format!(" of term {term}"));
    let content = match (body.digest, body.client, body.op) {
        (Some(digest), ..) => format!(" ({digest})"),
        (None, Some(client), Some(op)) => format!(" (request {op} of client {client})"),
        _ => {
            let digest = event.record().fields().find(|(name, ..)| *name == "digest");
            digest.map_or_else(String::new, |(.., value)| format!(" ({:.60})", value.to_string()))
        }
    };
    format!("{} applies entry{index}{term}{content}", Words(event.trace()).actor(event.id()))
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// Two peers each apply an entry at index 4, with the fields `one` and `other`.
    fn apply(one: &str, other: &str, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":0,"term":2,"kind":"apply","index":4,{one},"src":"raft.rs:99"}}
            {{"ts":2,"peer":1,"term":3,"kind":"apply","index":4,{other},"src":"raft.rs:99"}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn two_commands_at_one_index() {
        apply(
            r#""entry_term":2,"digest":"x=1""#,
            r#""entry_term":2,"digest":"x=2""#,
            "error apply-divergence: peers 0 and 1 apply different entries at index 4
               raft.rs:99 peer 0 applies entry 4 of term 2 (x=1)
               raft.rs:99 peer 1 applies entry 4 of term 2 (x=2)",
        );
        apply(
            r#""client":"a","op":7"#,
            r#""client":"b","op":7"#,
            "error apply-divergence: peers 0 and 1 apply different entries at index 4
               raft.rs:99 peer 0 applies entry 4 (request 7 of client a)
               raft.rs:99 peer 1 applies entry 4 (request 7 of client b)",
        );
    }

    #[test]
    fn an_unrecorded_field_matches_anything() {
        apply(r#""entry_term":2"#, r#""digest":"x=2""#, "clean apply-divergence");
        apply(r#""entry_term":2,"digest":7"#, r#""entry_term":2,"digest":"7""#, "clean apply-divergence");
    }

    #[test]
    fn two_leaders_are_the_cause_even_without_recorded_logs() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"role","role":"leader","src":"raft.rs:50"}
            {"ts":2,"peer":0,"term":1,"kind":"apply","index":4,"digest":"x=1","src":"raft.rs:99"}
            {"ts":3,"peer":1,"term":1,"kind":"role","role":"leader","src":"raft.rs:50"}
            {"ts":4,"peer":1,"term":1,"kind":"apply","index":4,"digest":"x=2","src":"raft.rs:99"}

            error apply-divergence: peers 0 and 1 apply different entries at index 4
              raft.rs:99 peer 0 applies entry 4 (x=1)
              raft.rs:99 peer 1 applies entry 4 (x=2)
              because of two-leaders-in-term
            "#,
        );
    }

    #[test]
    fn clusters_have_state_machines_of_their_own() {
        check_ended(
            r#"
            {"ts":1,"cluster":1,"peer":0,"term":2,"kind":"apply","index":4,"digest":"a"}
            {"ts":2,"cluster":2,"peer":0,"term":2,"kind":"apply","index":4,"digest":"b"}

            clean apply-divergence
            "#,
        );
    }

    #[test]
    fn an_entry_without_recorded_fields_cannot_be_compared() {
        check(
            r#"
            {"ts":1,"peer":0,"term":2,"kind":"apply","index":4,"digest":"a"}
            {"ts":2,"peer":1,"term":2,"kind":"apply","index":4}

            gap apply-divergence: the trace is truncated; later events are unknown
            gap apply-divergence: peer 1 applies entries without a term, a digest or a request (1)
            "#,
        );
    }
}
