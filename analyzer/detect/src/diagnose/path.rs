//! Guesses how well a finding (a reported bug) fits a test failure. This orders the findings; [`proof`] decides which
//! of them is called a cause.
//!
//! Each kind of failure has a path: the tasks, locks, log entries or terms that the failed check depends on. For
//! example, if two peers apply different entries at one index, the path is the writes of that index and the elections
//! of their leaders. A finding is a candidate cause only if it affects something on the path.
//!
//! The rules use a finding's events, objects and detector family, so a new detector needs no entry here.

use peerscope_format::vocabulary::{Kind, RpcReturn};
use peerscope_trace::model::{Event, EventId};

use super::extent::{Extent, Extents};
use super::failure::Failure;
use super::hang::{LONG_NS, elapsed};
use super::proof;
use super::stall::{Stall, Step};
use crate::course::{self, Symptom};
use crate::finding::{Class, Finding, Object, Severity};

/// How directly a finding explains a failure, best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fit {
    /// It left the task, lock or entry that failed unusable.
    Decisive,
    /// It is a wrong step on the path.
    Step,
    /// It shows that a step on the path did not happen or went wrong, but not why.
    Effect,
    /// It is a hazard that was observed on the path.
    Hazard,
}

/// A finding that may explain a failure.
pub(super) struct Suspect<'a> {
    pub(super) finding: &'a Finding,
    pub(super) family: &'static str,
    pub(super) event: Event<'a>,
    pub(super) extent: &'a Extent,
}

impl Suspect<'_> {
    pub(super) fn is_error(&self) -> bool {
        self.finding.severity() == Severity::Error
    }

    fn is_raft(&self) -> bool {
        self.family.starts_with("raft")
    }

    fn is_service(&self) -> bool {
        self.family.contains("service")
    }

    fn acts_on(&self, test: impl Fn(Object) -> bool) -> bool {
        self.finding.affects.iter().copied().any(test)
    }

    fn suffers_from(&self, test: impl Fn(Object) -> bool) -> bool {
        self.finding.affected_by.iter().any(|(object, _)| test(*object))
    }

    pub(super) fn blocks(&self) -> bool {
        self.acts_on(|object| matches!(object, Object::Task(_) | Object::Hold(_)))
    }

    /// Whether the finding only reports that the client history is wrong, without showing the step that made it so.
    pub(super) fn restates_wrong_value(&self) -> bool {
        self.suffers_from(is_answer) && !self.acts_on(is_answer)
    }
}

fn is_answer(object: Object) -> bool {
    matches!(object, Object::Answer(_))
}

fn is_log(object: Object) -> bool {
    matches!(object, Object::History(_) | Object::Progress(_))
}

fn term_of(object: Object) -> Option<u64> {
    match object {
        Object::Election(_, term) | Object::Term(_, term) | Object::Ballot(_, term) => Some(term.0),
        _ => None,
    }
}

/// How well `suspect` explains `failure`; `None` if it is not on the path.
pub(super) fn fit(failure: &Failure<'_, '_>, extents: &Extents<'_, '_>, suspect: &Suspect<'_>) -> Option<Fit> {
    let facts = failure.facts;
    // A test that has failed often blocks in its cleanup.
    let is_aftermath = |it: Event<'_>| it.id() > failure.event.id() && it.task() == failure.event.task();
    if suspect.blocks() && suspect.finding.witnesses.iter().any(|it| is_aftermath(facts.trace().event(it.event))) {
        return None;
    }
    if suspect.blocks() && facts.stops().before(suspect.event).is_some_and(|stop| stop.by_force) {
        // The tester has disconnected a killed peer, so its tasks matter only to a test that checks for them.
        return ["kill", "leak"].iter().any(|word| failure.message.contains(word)).then_some(Fit::Hazard);
    }
    // The test went on after its assertion, so a task that waits for a signal may have been left behind only later.
    let is_before_abort =
        || facts.failures().iter().any(|it| it.event == failure.event.id() && it.is_before_abort(facts.trace()));
    if suspect.blocks() && suspect.family == "signaling" && !failure.is_lab && is_before_abort() {
        return None;
    }
    if let Some(fit) = blocked(failure, suspect) {
        return Some(fit);
    }
    if suspect.finding.class != Class::Happened {
        return None;
    }
    let error = |fit: Option<Fit>| fit.filter(|_| suspect.is_error());
    if suspect.family.is_empty() {
        // A project's own rule may concern any kind of failure.
        return error(Some(Fit::Step));
    }
    if suspect.family == "raft/liveness" && suspect.finding.witnesses.iter().any(|it| it.event == failure.event.id()) {
        // This detector worked back from the failure itself. It ranks below a wrong step, which explains more.
        return error(Some(Fit::Effect));
    }
    if let Some((_, claims_to_lead)) = course::wrong_state(suspect.event) {
        // The tester learns of leaders and terms only from GetState, and fails soon after it reads them. A window of
        // 100 ms leaves it time to ask the other peers. A much longer one would include wrong values from earlier
        // checks that passed.
        let is_checked =
            failure.symptom == Symptom::WrongLeader || failure.symptom == Symptom::NoLeader && !claims_to_lead;
        return (is_checked && elapsed(suspect.event, failure.event) <= LONG_NS / 10).then_some(Fit::Decisive);
    }
    if proof::awaits_wrong_index(failure, suspect) {
        return Some(Fit::Decisive);
    }
    match failure.symptom {
        Symptom::Crash => error(crash(failure, suspect)),
        Symptom::Race => error((suspect.family == "races").then_some(Fit::Decisive)),
        Symptom::WrongValue => error(wrong_value(extents, suspect)),
        Symptom::Divergence => error(divergence(failure, suspect)),
        Symptom::ApplyOrder => error(apply_order(failure, suspect)),
        Symptom::WrongLeader => error(wrong_leader(failure, suspect)),
        Symptom::Size => (suspect.is_service() && !suspect.acts_on(is_answer)).then_some(Fit::Step),
        Symptom::RpcCount => error((suspect.family == "raft/liveness").then_some(Fit::Effect)),
        Symptom::NoLeader | Symptom::NoAgreement | Symptom::Hang if !failure.peers.is_empty() => {
            no_progress(failure, suspect)
        }
        _ => unclassified(failure, suspect),
    }
}

/// Ranks a finding about a task or lock that the test or a live peer was waiting for.
fn blocked(failure: &Failure<'_, '_>, suspect: &Suspect<'_>) -> Option<Fit> {
    if !matches!(failure.symptom, Symptom::NoLeader | Symptom::NoAgreement | Symptom::Hang) || !suspect.blocks() {
        return None;
    }
    let (facts, waits) = (failure.facts, &failure.obstructions);
    let owner = |object| proof::owner(failure, object);
    let is_root = suspect.acts_on(|object| owner(object).is_some_and(|task| waits.roots.contains(&task)));
    if !suspect.is_error() {
        return is_root.then_some(Fit::Step);
    }
    let is_awaited = suspect.acts_on(|object| owner(object).is_some_and(|task| waits.tasks.contains_key(&task)));
    let is_deadlock = matches!(suspect.family, "locks" | "distributed");
    let is_live = !failure.is_lab || !facts.stops().killed(suspect.event, failure.event.id());
    (is_awaited || is_live && (is_deadlock || !failure.is_lab)).then_some(Fit::Decisive)
}

/// Ranks a finding against a panic. It must concern state that the panicking task used: its peer's log or indexes, the
/// reply that it received, or the operation that it was executing.
fn crash(failure: &Failure<'_, '_>, suspect: &Suspect<'_>) -> Option<Fit> {
    let (panic, event) = (failure.event, suspect.event);
    if suspect.acts_on(is_log) && suspect.finding.witnesses.iter().any(|witness| witness.event == panic.id()) {
        return Some(Fit::Decisive);
    }
    // Bad state usually causes a panic on its next use, so allow 100 ms, about one heartbeat interval. A much longer
    // window would blame steps that the peer survived. A much shorter one would miss a task that was descheduled.
    let is_recent = elapsed(event, panic) <= LONG_NS / 10;
    if suspect.is_service() {
        return (is_recent && event.cluster() == panic.cluster()).then_some(Fit::Step);
    }
    if is_recent
        && suspect.acts_on(is_log)
        && (failure.is_bad_access() || failure.is_exit())
        && is_in_last_call(failure, event)
    {
        return Some(Fit::Step);
    }
    let peer = panic.peer().filter(|peer| event.peer() == Some(*peer) && event.incarnation() == panic.incarnation())?;
    let is_bounds = failure.is_bad_access();
    let end = failure.states.get(peer).log_end.unwrap_or(0);
    let is_beyond_log = suspect.acts_on(|object| object == Object::Progress(peer))
        && failure.states.get(peer).commit > Some(end)
        && suspect.extent.overlaps((end.saturating_add(1), u64::MAX));
    let is_same_step = is_recent && event.task() == panic.task() && suspect.acts_on(is_log);
    // A wrong lastApplied or commitIndex, after which the peer applied no further entry.
    let is_unapplied = suspect.acts_on(|object| object == Object::Progress(peer))
        && failure
            .latest(1, |it| it.kind() == Some(Kind::Apply) && it.peer() == Some(peer) && it.id() > event.id())
            .is_empty()
        && failure.input().is_empty();
    (is_beyond_log || is_bounds && (is_same_step || is_unapplied)).then_some(Fit::Step)
}

/// Whether `event` is the request, or a step of the handler, whose reply the failing task was processing.
fn is_in_last_call(failure: &Failure<'_, '_>, event: Event<'_>) -> bool {
    let trace = failure.facts.trace();
    let reply = failure.input().first().and_then(|input| input.typed::<RpcReturn<'_>>());
    let Some(rpc) = reply.and_then(|reply| trace.tables().rpcs.get((), reply.rpc?)) else { return false };
    let rpc = failure.facts.rpcs().get(rpc);
    let encloses = |(recv, reply): (&EventId, &EventId)| {
        trace.event(*recv).line() == event.line() && (*recv..=*reply).contains(&event.id())
    };
    rpc.send == Some(event.id()) || rpc.recvs.iter().zip(rpc.replies).any(encloses)
}

/// Ranks a finding against a wrong result at a client. Raft affects results only through the entries that it applies.
fn wrong_value(extents: &Extents<'_, '_>, suspect: &Suspect<'_>) -> Option<Fit> {
    let event = suspect.event;
    if suspect.restates_wrong_value() {
        return Some(Fit::Hazard);
    }
    if suspect.is_service() || suspect.acts_on(is_answer) {
        return Some(Fit::Step);
    }
    if event.kind() != Some(Kind::Apply) {
        return None;
    }
    // A service detects an entry that is delivered again, but not one that is skipped or differs. Consecutive applies
    // are one index apart, so any larger step skips an entry.
    let skips = extents
        .previous(event.id())
        .zip(event.field::<u64>("index"))
        .is_some_and(|(from, to)| to.saturating_sub(from) > 1);
    let differs = suspect.suffers_from(|object| matches!(object, Object::History(_)));
    if differs { Some(Fit::Decisive) } else { skips.then_some(Fit::Effect) }
}

/// Ranks a finding against peers that applied different entries at one index. The path is the steps that wrote,
/// committed or applied the entry, and the elections of the leaders that created it.
fn divergence(failure: &Failure<'_, '_>, suspect: &Suspect<'_>) -> Option<Fit> {
    let newest = || failure.peers.iter().filter_map(|peer| failure.states.get(*peer).applied).max();
    let index = failure.index().or_else(newest);
    let concerns_entry = index.is_some_and(|index| suspect.extent.overlaps((index, index)));
    if concerns_entry && (suspect.acts_on(is_log) || suspect.suffers_from(is_log)) {
        return Some(Fit::Step);
    }
    let term_at = |peer: &_| failure.facts.logs().at(*peer, failure.event.id())?.slot(index?).entry()?.term;
    let mut terms: Vec<u64> = failure.peers.iter().filter_map(term_at).map(|term| term.0).collect();
    if terms.is_empty() {
        terms = failure.terms();
    }
    let elects = |object| matches!(object, Object::Election(_, term) if terms.contains(&term.0));
    suspect.acts_on(elects).then_some(Fit::Effect)
}

/// Ranks a finding against an out-of-order apply. The tester fails at the first one, so the finding must concern the
/// last entry that the peer applied.
fn apply_order(failure: &Failure<'_, '_>, suspect: &Suspect<'_>) -> Option<Fit> {
    let peer = failure.peer().or(suspect.event.peer())?;
    let (state, progress) = (failure.states.get(peer), |object| object == Object::Progress(peer));
    if suspect.event.restored()
        && suspect.event.peer() == Some(peer)
        && suspect.acts_on(is_log)
        && !state.supersedes(suspect.event)
    {
        return Some(Fit::Step);
    }
    // A skipped or repeated entry is next to the last applied one, hence the margin of one index.
    let is_last =
        state.applied.is_some_and(|last| suspect.extent.overlaps((last.saturating_sub(1), last.saturating_add(1))));
    // Failing that, accept a finding from the last second; the peer kept applying in order after an older one. A
    // finding with a count above 1 has only the events of its first occurrence, so its age proves nothing.
    let is_current = !state.supersedes(suspect.event) && (is_last || elapsed(suspect.event, failure.event) <= LONG_NS);
    ((is_current || suspect.finding.count > 1) && (suspect.acts_on(progress) || suspect.suffers_from(progress)))
        .then_some(Fit::Step)
}

fn wrong_leader(failure: &Failure<'_, '_>, suspect: &Suspect<'_>) -> Option<Fit> {
    let terms = failure.terms();
    let in_term = |object| term_of(object).is_some_and(|term| terms.contains(&term));
    if suspect.acts_on(|object| in_term(object) && !matches!(object, Object::Ballot(..))) {
        return Some(Fit::Step);
    }
    // A leader that failed to step down is still in its own term.
    let is_stale_leader = suspect.family == "raft/liveness"
        && suspect.event.peer().is_some_and(|peer| super::stall::is_leader(failure.states.get(peer)))
        && suspect.event.term().is_some_and(|term| terms.contains(&term.0));
    (suspect.acts_on(in_term) || is_stale_leader).then_some(Fit::Effect)
}

fn no_progress(failure: &Failure<'_, '_>, suspect: &Suspect<'_>) -> Option<Fit> {
    let facts = failure.facts;
    if suspect.is_service() {
        return (failure.symptom == Symptom::Hang && suspect.is_error() && failure.stalls.is_empty())
            .then_some(Fit::Effect);
    }
    if !suspect.is_raft() {
        // Look for a lock that a stalled peer held for longer than a heartbeat interval while the test waited. The labs
        // send about ten heartbeats a second, so a hold of 200 ms delays at least one. A much lower threshold would
        // blame ordinary critical sections, and a much higher one would miss holds that trigger an election.
        let delays = |object| {
            let Object::Hold(acquire) = object else { return false };
            let Some(hold) = facts.holds().began_at(acquire) else { return false };
            let (begin, end) =
                (facts.trace().event(acquire), hold.release.map_or(failure.event, |it| facts.trace().event(it)));
            let is_stalled = |stall: &Stall| {
                begin.peer().is_some_and(|peer| stall.peers.contains(&peer) || stall.leader == Some(peer))
            };
            failure.is_in_period(end) && elapsed(begin, end) >= LONG_NS / 5 && failure.stalls.iter().any(is_stalled)
        };
        let is_starved = suspect.family == "distributed" && suspect.suffers_from(delays);
        return if failure.is_lab {
            (suspect.acts_on(delays) || is_starved).then_some(Fit::Hazard)
        } else {
            unclassified(failure, suspect).map(|fit| fit.max(Fit::Effect))
        };
    }
    let cluster = facts.cluster_of(suspect.event.peer()?);
    let stall = failure.stalls.iter().find(|stall| stall.peers.iter().all(|peer| cluster.contains(peer)));
    // A finding that merges many occurrences has the events of the first, so it may look old while the bug continues.
    // Three occurrences count as recurring. With fewer, a passing fault early in the test would be blamed. With many
    // more, a bug that recurs slowly would be missed.
    let is_ongoing = failure.is_in_period(suspect.event) || suspect.finding.count > 2;
    let is_liveness = suspect.family == "raft/liveness" && suspect.is_error();
    let Some(stall) = stall else {
        // Leaders that keep changing lose entries without leaving one stalled.
        return (is_liveness && is_ongoing && failure.symptom != Symptom::Hang).then_some(Fit::Effect);
    };
    let is_involved = |peer: &_| stall.peers.contains(peer) || stall.leader == Some(*peer);
    if !suspect.is_error() || !suspect.event.peer().iter().chain(&suspect.finding.peers).any(is_involved) {
        return None;
    }
    let concerns_entry = suspect.extent.overlaps((stall.index, stall.index));
    let is_current = suspect.event.term().is_some_and(|term| term.0 >= stall.term);
    let is_on_slow_peer =
        failure.is_in_period(suspect.event) && suspect.event.peer().is_some_and(|peer| stall.peers.contains(&peer));
    let has_entry = |peer: &_| failure.states.get(*peer).log_end >= failure.states.get(*peer).commit;
    let is_wrong_step = suspect.acts_on(|object| match object {
        Object::Progress(peer) => {
            stall.peers.contains(&peer) && (concerns_entry || is_current && stall.step == Step::Apply)
        }
        // A peer that has committed the entry and still stores it waits only for its own apply loop.
        Object::History(_) if stall.step == Step::Apply && stall.peers.iter().all(has_entry) => false,
        Object::History(_) => {
            concerns_entry || (is_current || is_on_slow_peer) && matches!(stall.step, Step::Replication | Step::Commit)
        }
        Object::Election(_, term) | Object::Term(_, term) => {
            // A flaw in an older term counts only if elections are stalled and it recurs, by the same count as above.
            term.0 >= stall.term || stall.step == Step::Election && is_ongoing && suspect.finding.count > 2
        }
        _ => false,
    });
    if is_wrong_step {
        return Some(Fit::Step);
    }
    let matches_step = (stall.step == Step::Election) == suspect.extent.indexes.is_none();
    match is_liveness && (is_ongoing || is_current || concerns_entry) {
        true if matches_step => Some(Fit::Effect),
        true => Some(Fit::Hazard),
        false => None,
    }
}

/// Ranks a finding against a failure whose message implies no path. In a test without consensus, any task can affect
/// the assertion. Among Raft findings, only recent errors count.
fn unclassified(failure: &Failure<'_, '_>, suspect: &Suspect<'_>) -> Option<Fit> {
    if failure.is_lab && failure.message.is_empty() {
        // The race detector fails a test without a message.
        return (suspect.family == "races" && suspect.is_error()).then_some(Fit::Decisive);
    }
    match suspect.finding.severity() {
        Severity::Error if suspect.blocks() => Some(Fit::Decisive),
        Severity::Error => (!suspect.is_raft() || failure.is_in_period(suspect.event)).then_some(Fit::Step),
        // A Raft warning means that a rule was broken without harm to this run.
        _ => (!suspect.is_raft()).then_some(Fit::Hazard),
    }
}
