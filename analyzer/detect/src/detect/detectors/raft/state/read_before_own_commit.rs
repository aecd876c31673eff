//! The `read-before-own-commit` detector: reports a new Raft leader that serves a read before it has committed an entry
//! of its own term.
//!
//! Until then it does not know which inherited entries are committed, so the read can miss a completed write.

use peerscope_format::vocabulary::{Kind, OpCall, OpReturn};
use peerscope_trace::model::{Event, EventId, PeerId, PeerScope};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::stalls;
use crate::detect::gaps;
use crate::facts::{Facts, Mark, Role};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "read-before-own-commit",
    summary: "a new leader serves a read before it has committed an entry of its own term",
    explain: Explain {
        what_it_is: "\
A leader responds to a read while entries from earlier terms are still above its commitIndex. This is an error if \
another peer had committed one of them before the read began, and a warning otherwise.",
        why_it_matters: "\
The previous leader may have committed those entries and responded to their clients. The read then misses a \
completed write. A round of heartbeats does not help: it confirms leadership, not the commit index.",
        example: "  peer 0 commits x = 7 at index 2, responds, and crashes
  peer 1 is elected with index 2 in its log and commitIndex = 1
  peer 1 uses readIndex = 1 and returns the old value of x",
        how_to_fix: "\
Append a no-op entry on election, and delay reads until an entry of currentTerm is committed and applied (section \
8). Alternatively, put reads into the log.",
        trace: include_str!("examples/read_before_own_commit.txt"),
    },
    needs: &[Need::Order, Need::Rpcs, Need::Logs, Need::Advances, Need::Roles],
    judges_by: &[Kind::Role, Kind::LogAppend, Kind::Commit, Kind::OpCall, Kind::OpReturn],
    thresholds: &[],
    idle: |facts| {
        (!facts.trace().may_have_field(Kind::OpReturn, "server")).then_some("no operation records its server")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let mut outcome = Outcome::new(Vec::new(), gaps::missing_parts(facts));
    if (DETECTOR.idle)(facts).is_some() {
        return outcome;
    }
    let mut roles: FxHashMap<PeerId, Vec<&Role>> = FxHashMap::default();
    facts.roles().all().iter().for_each(|role| roles.entry(role.peer).or_default().push(role));
    // By cluster: the first commit of each new highest index.
    let mut commits: FxHashMap<PeerScope, Vec<Mark>> = FxHashMap::default();
    for advance in facts.steps().iter() {
        let commits = commits.entry(trace.peers().scope(advance.peer)).or_default();
        commits.extend(commits.last().is_none_or(|last| last.index < advance.to.index).then_some(advance.to));
    }
    // By client: the first attempt of its read. A retry may get the result of that attempt.
    let mut reads = FxHashMap::default();
    let mut unknown = Vec::new();
    let client = |id| trace.tables().clients.get((), id);
    for event in trace.events_of(&[Kind::OpCall, Kind::OpReturn]) {
        if let Some(OpCall { client: Some(id), op, .. }) = event.typed() {
            match op {
                Some("read" | "get") => _ = reads.entry(client(id)).or_insert(event),
                _ => _ = reads.remove(&client(id)),
            }
        } else if let Some(OpReturn { client: Some(id), outcome: None | Some("ok"), server, .. }) = event.typed()
            && let Some(call) = reads.remove(&client(id))
            && let Some(server) = server.and_then(|id| trace.peer_of(event, id))
        {
            let records = |kind| facts.coverage().peer(server).writes(kind);
            if ![Kind::Role, Kind::Commit, Kind::LogAppend].into_iter().all(records)
                || facts.unread_advances().contains(&server)
            {
                unknown.push(server);
            } else if let Some(roles) = roles.get(&server)
                && let Some(role) = roles[..roles.partition_point(|role| role.begin < event.id())].last()
                && &*role.role == "leader"
                && role.covers(event.id())
                && let Some(commits) = commits.get(&trace.peers().scope(server))
            {
                outcome.findings.extend(check(facts, role, call, event, commits));
            }
        }
    }
    outcome.gaps.extend(stalls::unrecorded(facts, unknown, "all of `role`, `log.append` and `commit`"));
    outcome
}

fn check(facts: &Facts<'_>, role: &Role, call: Event<'_>, response: Event<'_>, commits: &[Mark]) -> Option<Finding> {
    let (trace, peer, term) = (facts.trace(), role.peer, role.term?);
    let commit = facts.rounds().commit_at(peer, response.id());
    let pending = stalls::entry_term(facts, peer, response.id(), commit.checked_add(1)?).filter(|of| *of < term)?;
    let is_before = |one: EventId, other: EventId| {
        one < other && (trace.event(one).source() == trace.event(other).source() || facts.precedes(one, other))
    };
    let own = facts.rounds().commits(peer);
    let next = own.get(own.partition_point(|mark| mark.event < response.id()));
    // The leader's next commit must not be able to have preceded the response.
    let is_early = next.is_none_or(|next| {
        is_before(response.id(), next.event)
            || facts.precedes(role.begin, response.id()) && !facts.precedes(next.event, response.id())
    });
    let missed = commits
        .get(commits.partition_point(|mark| mark.index <= commit))
        .filter(|mark| is_before(mark.event, call.id()));
    let is_own_read = missed.is_some() || is_before(role.begin, call.id());
    if !is_early || !is_own_read || facts.losses().are_in(trace.event(role.begin).source()) {
        return None;
    }
    let name = Words(trace).peer(peer);
    let title =
        format!("{name} serves a read at commitIndex={commit} before it has committed an entry of its own term {term}");
    let nature = if missed.is_some() { Nature::Violation } else { Nature::Habit };
    let mut finding = Finding::new(Class::Happened, nature, response.id(), title, "");
    finding.indexes = vec![commit];
    if let Some(Mark { index, event }) = missed {
        finding.witness(*event, format!("{} commits index {index}", Words(trace).actor(*event)));
    }
    finding.witness(
        role.begin,
        format!("{name} becomes leader of term {term} with index {} (term {pending}) in its log", commit + 1),
    );
    finding.witness(call.id(), "a client starts a read");
    finding.witness(response.id(), format!("{name} responds with commitIndex={commit}"));
    finding.order_witnesses();
    finding.peers = vec![peer];
    finding.term = Some(term);
    finding.affects = vec![Object::Answer(response.id())];
    Some(finding)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::DETECTOR;
    use crate::test_support::script::{Script, expect};

    /// Peer 1 inherits two entries, and serves a read when the old leader and it have these commit indexes.
    fn read(run: &mut Script, old: u64, new: u64) {
        run.elect(0, 1..=2);
        run.store(1, 1..=2);
        run.commit(0, old);
        run.commit(1, new.min(old));
        run.elect(1, 3..=3);
        run.emit(1, "op.call", json!({"client": "c", "model": "register", "op": "read"}));
        if new > old {
            run.commit(1, new);
        }
        run.emit(1, "op.return", json!({"client": "c", "server": 1}));
    }

    #[test]
    fn the_read_misses_a_committed_entry() {
        expect(DETECTOR.name, &["error", "commitIndex=1"], |run| read(run, 2, 1));
    }

    #[test]
    fn a_lucky_read_is_a_warning() {
        expect(DETECTOR.name, &["warning"], |run| read(run, 1, 1));
    }

    #[test]
    fn the_read_waits_for_the_no_op() {
        expect(DETECTOR.name, &[], |run| read(run, 2, 3));
    }

    #[test]
    fn all_inherited_entries_are_committed() {
        expect(DETECTOR.name, &[], |run| read(run, 2, 2));
    }
}
