//! The `deposed-leader-serves` detector: reports a Raft leader that responds to a client although another peer already
//! led a later term when the client's call began.
//!
//! A leader may not yet know that it is deposed; the bug is to respond without checking. The new leader's election must
//! provably precede the call, either by timestamps on one clock or by a chain of messages.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Body, Kind, OpCall};
use peerscope_trace::model::{ClientId, Dense, EventId, PeerId, Trace};
use rustc_hash::FxHashMap;

use crate::describe;
use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Claim, Facts, Role, clusters};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "deposed-leader-serves",
    summary: "a deposed leader serves a client after another peer became leader of a later term",
    explain: Explain {
        what_it_is: "\
A peer completes a client operation as leader, although another peer was leader of a later term before the call \
began. The old leader, usually partitioned, responded without confirming its leadership.",
        why_it_matters: "\
The new leader may have changed the data. The client reads a stale value, or receives an acknowledgment for a write \
that will never be committed.",
        example: "  peer 0, leader of term 1, is partitioned
  peer 1 leads term 2 and commits x = 2
  a client that still reaches peer 0 reads x = 1 from its memory",
        how_to_fix: "\
Before serving a read, exchange heartbeats with a majority (section 8), put the read into the log, or hold a lease \
that expires before another leader can be elected. Respond to a write only after applying it (Figure 2, Leaders).",
        trace: include_str!("examples/deposed_leader_serves.txt"),
    },
    needs: &[Need::Order, Need::Roles],
    judges_by: &[Kind::Role, Kind::OpCall, Kind::OpReturn],
    thresholds: &[],
    idle: |facts| {
        let mut served = facts.trace().events_with_field(&[Kind::OpReturn], "server");
        served.next().is_none().then_some("no operation records its server")
    },
    run,
};

/// An index of when each peer was leader, and of when higher terms were first claimed.
struct Terms<'f> {
    clusters: Vec<u32>,
    /// For each peer: its periods as leader, in order.
    leads: FxHashMap<PeerId, Vec<&'f Role>>,
    /// For each cluster: the claims to a higher term than all earlier claims, in trace order.
    rises: FxHashMap<u32, Vec<Claim>>,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let gaps = missing_parts(facts);
    if (DETECTOR.idle)(facts).is_some() {
        return Outcome::new(Vec::new(), gaps);
    }
    let terms = Terms::new(facts);
    let mut calls: FxHashMap<ClientId, EventId> = FxHashMap::default();
    // For each client: its last call whose outcome is unknown.
    let mut open: FxHashMap<ClientId, EventId> = FxHashMap::default();
    let (mut findings, mut unknown, mut roleless, mut unordered) = (Vec::new(), 0, Vec::new(), Vec::new());
    for event in trace.events_of(&[Kind::OpCall, Kind::OpReturn]) {
        match event.body() {
            Body::OpCall(body) => {
                let client = body.client.and_then(|id| trace.tables().clients.get((), id));
                let Some(client) = client else { continue };
                // A client has one call at a time, so a new call means that it gave up on the unfinished one.
                open.extend(calls.insert(client, event.id()).map(|before| (client, before)));
            }
            Body::OpReturn(body) if matches!(body.outcome, None | Some("ok")) => {
                let client = body.client.and_then(|id| trace.tables().clients.get((), id));
                let Some(client) = client else { continue };
                let Some((call, server)) = calls.remove(&client).zip(body.server) else { continue };
                let Some(server) = trace.peer_of(event, server) else {
                    unknown += 1;
                    continue;
                };
                if !facts.coverage().peer(server).writes(Kind::Role) {
                    roleless.push(server);
                }
                match terms.evaluate(facts, server, call, event.id()) {
                    Served::Well => {}
                    Served::Unknown => unordered.push(server),
                    Served::Late(mut finding) => {
                        // The response to a retry may be the result of an earlier attempt that was executed in time.
                        let is_again = open.get(&client).is_some_and(|before| is_same_call(trace, *before, call));
                        finding.class = if is_again { Class::Suspected } else { finding.class };
                        findings.push(*finding);
                    }
                }
            }
            Body::OpReturn(body) => {
                let client = body.client.and_then(|id| trace.tables().clients.get((), id));
                open.extend(client.and_then(|client| Some((client, calls.remove(&client)?))));
            }
            _ => {}
        }
    }
    let mut outcome = Outcome::new(findings, gaps);
    if unknown > 0 {
        let gap = crate::finding::Gap::everywhere(format!(
            "{unknown} operations name a server that is not a peer of their test and cluster"
        ));
        outcome.gaps.push(gap.advise("record the server's `cluster` in `op.*` events"));
    }
    outcome.gaps.extend(gaps::of_peers(facts, roleless, |one| gaps::never(facts, one, "`role`")));
    outcome.gaps.extend(gaps::of_peers(facts, unordered, |one| {
        format!(
            "{} clients concurrently with a leader change; the order is unknown",
            if one { "serves" } else { "serve" }
        )
    }));
    outcome.gaps.extend(gaps::silent(facts));
    outcome
}

/// Whether two calls request the same operation, as a retry does.
fn is_same_call(trace: &Trace, one: EventId, other: EventId) -> bool {
    let said =
        |event| trace.event(event).typed::<OpCall<'_>>().map(|body| format!("{:?}", (body.op, body.key, body.args)));
    said(one) == said(other)
}

/// The result of checking one response.
enum Served {
    Well,
    /// Another peer led a later term, but it is unknown whether that was before the call.
    Unknown,
    Late(Box<Finding>),
}

impl<'f> Terms<'f> {
    fn new(facts: &'f Facts<'_>) -> Self {
        let clusters = clusters(facts.trace());
        let mut leads: FxHashMap<PeerId, Vec<&Role>> = FxHashMap::default();
        for role in facts.roles().all().iter().filter(|role| &*role.role == "leader") {
            leads.entry(role.peer).or_default().push(role);
        }
        let mut rises: FxHashMap<u32, Vec<Claim>> = FxHashMap::default();
        for claim in facts.roles().claims() {
            let rises = rises.entry(clusters[claim.peer.index()]).or_default();
            if rises.last().is_none_or(|last| last.term < claim.term) {
                rises.push(*claim);
            }
        }
        Terms { clusters, leads, rises }
    }

    /// If the server considered itself leader from before the call until after the response, returns that role, its
    /// term and the first claim to a later term.
    fn rival(&self, server: PeerId, call: EventId, answer: EventId) -> Option<(&Role, Term, &Claim)> {
        let leads = self.leads.get(&server)?;
        let role = leads[..leads.partition_point(|role| role.begin < call)].last()?;
        let term = role.term.filter(|_| role.covers(answer))?;
        let rises = self.rises.get(&self.clusters[server.index()])?;
        Some((role, term, rises.get(rises.partition_point(|claim| claim.term <= term))?))
    }

    fn evaluate(&self, facts: &Facts<'_>, server: PeerId, call: EventId, answer: EventId) -> Served {
        let Some((role, term, newer)) = self.rival(server, call, answer) else { return Served::Well };
        let trace = facts.trace();
        let (from, to) = (trace.event(newer.event), trace.event(call));
        let has_one_clock = from.source() == to.source();
        if has_one_clock && newer.event < call && from.ts() < to.ts() || facts.precedes(newer.event, call) {
            return Served::Late(Box::new(report(facts, server, (role, term), newer, [call, answer])));
        }
        if has_one_clock || facts.precedes(call, newer.event) { Served::Well } else { Served::Unknown }
    }
}

fn report(
    facts: &Facts<'_>,
    server: PeerId,
    old: (&Role, Term),
    newer: &Claim,
    [call, answer]: [EventId; 2],
) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let (role, term) = old;
    let (who, other) = (words.peer(server), words.peer(newer.peer));
    let what = trace.event(call).typed::<OpCall<'_>>().and_then(|body| body.op).unwrap_or("an operation");
    let title = format!(
        "{who} serves `{what}` as leader of term {term}, although {other} led term {} before the call",
        newer.term
    );
    let mut finding = Finding::new(Class::Happened, Nature::Violation, answer, title, "");
    finding.witness(role.begin, describe::raft::change_text(trace, role.begin));
    finding.witness(newer.event, describe::raft::change_text(trace, newer.event));
    finding.witness(call, format!("a client calls `{what}`"));
    finding.witness(answer, format!("{who} responds to `{what}`"));
    finding.order_witnesses();
    finding.peers = vec![server, newer.peer];
    finding.term = Some(term);
    finding.affects = vec![Object::Answer(answer)];
    finding.affected_by = vec![(Object::Election(trace.peers().scope(server), newer.term), newer.event)];
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::END;
    use crate::testing::verdict::check;

    /// Peer 0 leads term 1, and peer 1 leads term 2 from time 20 on. A client calls at time `call`, and `server`
    /// responds.
    fn read(call: u32, server: u32, outcome: &str, verdict: &str) {
        let lines = [
            (10, r#""peer":0,"term":1,"kind":"role","role":"leader","src":"raft.rs:65""#.to_owned()),
            (20, r#""peer":1,"term":2,"kind":"role","role":"leader","src":"raft.rs:65""#.to_owned()),
            (call, r#""kind":"op.call","client":"c","model":"kv","op":"get","key":"x","src":"client.rs:7""#.to_owned()),
            (
                40,
                format!(
                    r#""kind":"op.return","client":"c","outcome":"{outcome}","server":{server},"src":"client.rs:9""#
                ),
            ),
            (50, r#""peer":0,"term":2,"kind":"role","role":"follower""#.to_owned()),
        ];
        let mut lines: Vec<_> = lines.into_iter().map(|(ts, rest)| (ts, format!("{{\"ts\":{ts},{rest}}}\n"))).collect();
        lines.sort_by_key(|(ts, _)| *ts);
        let lines: String = lines.into_iter().map(|(_, line)| line).collect();
        check(&format!("{lines}{END}\n\n{verdict}"));
    }

    #[test]
    fn a_partitioned_leader_serves_a_read() {
        read(
            30,
            0,
            "ok",
            "error deposed-leader-serves: peer 0 serves `get` as leader of term 1, although peer 1 led term 2 before the call
               raft.rs:65 peer 0 becomes leader in term 1
               raft.rs:65 peer 1 becomes leader in term 2
               client.rs:7 a client calls `get`
               client.rs:9 peer 0 responds to `get`",
        );
    }

    #[test]
    fn a_deposed_leader_that_serves_nothing_is_fine() {
        read(30, 0, "unknown", "clean deposed-leader-serves");
        read(30, 0, "fail", "clean deposed-leader-serves");
        read(30, 1, "ok", "clean deposed-leader-serves");
    }

    #[test]
    fn a_call_that_began_before_may_have_been_answered_in_time() {
        read(15, 0, "ok", "clean deposed-leader-serves");
    }

    #[test]
    fn a_truncated_trace_is_a_gap() {
        check(
            r#"
            {"ts":10,"peer":0,"term":1,"kind":"role","role":"leader"}
            {"ts":20,"kind":"op.call","client":"c","model":"kv","op":"get"}
            {"ts":30,"kind":"op.return","client":"c","server":0}

            gap deposed-leader-serves: the trace is truncated; later events are unknown
            "#,
        );
    }
}
