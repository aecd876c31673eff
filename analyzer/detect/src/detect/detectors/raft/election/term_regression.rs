//! The `term-regression` detector: reports a Raft peer whose current term decreases.
//!
//! In the trace format, `term` is the peer's current term in *every* event, so events of any kind can show a decrease.
//! It is reported only if the event with the higher term happens-before the one with the lower term. If two changes of
//! term, role or vote disagree but are not ordered, the result is a coverage gap.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Bound, RangeInclusive};

use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, LineId, PeerId, Scope, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe;
use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::Facts;
use crate::facts::raft::changes;
use crate::finding::{Class, Finding, Gap, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "term-regression",
    summary: "a peer's currentTerm decreases",
    explain: Explain {
        what_it_is: "\
A peer moves to a lower term within one incarnation. Terms are Raft's logical clock, and currentTerm increases \
monotonically (Figure 2, State). Restoring an older term after a restart is covered by persisted-state-lost.",
        why_it_matters: "\
A peer that returns to an earlier term can vote in it again or accept entries from a deposed leader. All of Raft's \
safety properties assume that terms never decrease.",
        example: "\
A delayed message arrives:
  peer 1, term 5: steps down on a RequestVote of term 5
  peer 1, term 3: a delayed AppendEntries of term 3 arrives; the handler sets current_term = args.term",
        how_to_fix: "\
Set currentTerm = term only if term > currentTerm, in the same critical section as the comparison (Figure 2, All \
Servers). Reject requests and ignore replies with a lower term.",
        trace: include_str!("examples/term_regression.txt"),
    },
    needs: &[Need::Order],
    judges_by: &[Kind::Role, Kind::TermChange, Kind::Vote],
    thresholds: &[],
    idle: |facts| {
        let stated = facts.trace().has_terms();
        let kinds = [Kind::Role, Kind::TermChange, Kind::Vote];
        (!stated && !gaps::written(facts, &kinds)).then_some("no peer records a term")
    },
    run,
};

/// The maximum number of tasks searched for an earlier, higher term. With many unordered tasks, searching all would be
/// quadratic.
const MOST_LINES: usize = 64;

/// Whether an event may be recorded after the task that it unblocks has already run. Its term may be newer than its
/// place in the causal order.
fn is_recorded_late(event: Event<'_>) -> bool {
    matches!(event.kind(), Some(Kind::ChanNew | Kind::ChanSent | Kind::TaskWake))
}

/// A simulation runs one task at a time, so the order of two writes is known even if nothing synchronizes them.
fn is_before(facts: &Facts<'_>, earlier: EventId, event: Event<'_>) -> bool {
    let source = facts.trace().source(event.source());
    let is_serial = source.is_rewritten() && source.header.meta("simulated").is_some();
    is_serial && facts.trace().event(earlier).source() == event.source() || facts.order().before(earlier, event.id())
}

/// The successive highest terms that one task recorded, each with its first event. Both terms and events ascend.
type Stated = Vec<(Term, EventId)>;

/// The terms that one incarnation of a peer has recorded.
#[derive(Default)]
struct Life {
    lines: FxHashMap<Option<LineId>, Stated>,
    /// The tasks, indexed by the highest term that each has recorded.
    tops: BTreeMap<Term, BTreeSet<Option<LineId>>>,
    /// Whether any event has had a term. `lines` has only those that can take part in a regression.
    has_term: bool,
    /// Whether anything was read back from disk.
    restored: bool,
    /// The terms of the first event that records a term, role or vote, and of the one with the highest term.
    first: Option<Term>,
    largest: Option<Term>,
}

/// The evidence that a term is lower than one already recorded.
enum Against {
    /// An earlier event was in a larger term.
    Before(Term, EventId),
    /// An event that is not ordered with this one was in a larger term.
    Beside,
    Nothing,
}

impl Life {
    /// Searches for terms above `term` that happen before `event`, and removes them. Each decrease is thus reported
    /// once, and later events are compared with the lower term.
    fn against(&mut self, facts: &Facts<'_>, term: Term, event: Event<'_>) -> Against {
        let own = event.line();
        let higher =
            self.tops.range((Bound::Excluded(term), Bound::Unbounded)).flat_map(|(_, lines)| lines.iter().copied());
        let mut lines: Vec<_> = higher.filter(|line| *line != own).take(MOST_LINES).collect();
        if self.top(own).is_some_and(|top| top > term) {
            lines.push(own);
        }
        let mut found = Against::Nothing;
        for line in lines {
            let stated = self.lines.get(&line).map_or(&[][..], |stated| stated);
            let larger = stated.partition_point(|(other, _)| *other <= term);
            let known = stated[larger..].partition_point(|(_, other)| is_before(facts, *other, event));
            let Some(&(from, earlier)) = known.checked_sub(1).and_then(|last| stated.get(larger + last)) else {
                if matches!(found, Against::Nothing) {
                    found = Against::Beside;
                }
                continue;
            };
            self.forget(line, larger, larger + known);
            let better = match found {
                Against::Before(other, at) => (from, std::cmp::Reverse(earlier)) > (other, std::cmp::Reverse(at)),
                _ => true,
            };
            if better {
                found = Against::Before(from, earlier);
            }
        }
        found
    }

    fn top(&self, line: Option<LineId>) -> Option<Term> {
        self.lines.get(&line)?.last().map(|(term, _)| *term)
    }

    /// The highest term that any task has recorded.
    fn highest(&self) -> Option<Term> {
        self.tops.last_key_value().map(|(term, _)| *term)
    }

    fn forget(&mut self, line: Option<LineId>, from: usize, to: usize) {
        let before = self.top(line);
        if let Some(stated) = self.lines.get_mut(&line) {
            stated.drain(from..to);
        }
        self.moved(line, before);
    }

    fn state(&mut self, line: Option<LineId>, term: Term, event: EventId) {
        let before = self.top(line);
        if before.is_none_or(|top| top < term) {
            self.lines.entry(line).or_default().push((term, event));
            self.moved(line, before);
        }
    }

    /// Moves the task to its new highest term in `tops`.
    fn moved(&mut self, line: Option<LineId>, before: Option<Term>) {
        let now = self.top(line);
        if now == before {
            return;
        }
        if let Some(before) = before
            && let Some(lines) = self.tops.get_mut(&before)
        {
            lines.remove(&line);
            if lines.is_empty() {
                self.tops.remove(&before);
            }
        }
        if let Some(now) = now {
            self.tops.entry(now).or_default().insert(line);
        }
    }

    fn restore(&mut self) {
        self.lines.clear();
        self.tops.clear();
        self.restored = true;
    }
}

/// The event scopes already seen while their term was the highest. They can be skipped until a higher term appears.
struct Known {
    /// For each base scope: the index of its incarnation in `noted`.
    lives: Vec<u32>,
    /// For each incarnation: the scope rows seen since its state last changed.
    noted: Vec<FxHashSet<u32>>,
}

impl Known {
    fn new(trace: &Trace) -> Known {
        let (lives, count) = trace.lives();
        Known { lives, noted: vec![FxHashSet::default(); count] }
    }

    /// The noted rows of the life to which `event` belongs.
    fn of(&mut self, event: Event<'_>) -> &mut FxHashSet<u32> {
        &mut self.noted[self.lives[event.base_index()] as usize]
    }

    fn forget(&mut self, event: Event<'_>) {
        *self.of(event) = FxHashSet::default();
    }
}

/// By base scope: the part of the trace in which its peer's incarnation has had all its lower terms and none of its
/// higher terms. Only events outside it can take part in a regression.
fn in_order(trace: &Trace) -> Vec<RangeInclusive<EventId>> {
    let key = |scope: &Scope| Some(((scope.peer?, scope.incarnation), scope.term?));
    let mut spans = FxHashMap::default();
    for (key, seen) in trace.seen().filter_map(|(scope, seen)| Some((key(&scope)?, seen))) {
        let (first, last) = spans.entry(key).or_insert((seen.first, seen.last));
        (*first, *last) = (seen.first.min(*first), seen.last.max(*last));
    }
    let mut spans: Vec<_> = spans.into_iter().collect();
    spans.sort();
    let all = (EventId(u32::MAX), EventId(0));
    // Replace each term's span with the first event of any higher term and the last event of any lower term.
    for terms in spans.chunk_by_mut(|((one, _), _), ((other, _), _)| one == other) {
        let (mut higher, mut lower) = all;
        terms.iter_mut().rev().for_each(|(_, (first, _))| higher = higher.min(std::mem::replace(first, higher)));
        terms.iter_mut().for_each(|(_, (_, last))| lower = lower.max(std::mem::replace(last, lower)));
    }
    let bounds: FxHashMap<_, _> = spans.into_iter().collect();
    let of_scope = |scope| key(scope).and_then(|key| bounds.get(&key).copied()).unwrap_or(all);
    trace.base_scopes().iter().map(of_scope).map(|(higher, lower)| lower..=higher).collect()
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let mut lives: BTreeMap<(PeerId, u64), Life> = BTreeMap::new();
    let mut outcome = Outcome::new(Vec::new(), missing_parts(facts));
    let mut unordered = Vec::new();
    let mut last = None;
    let mut known = Known::new(trace);
    let in_order = in_order(trace);
    for event in trace.events() {
        let is_in_order = in_order[event.base_index()].contains(&event.id());
        let is_change = changes::is_change(event);
        let starts = event.kind() == Some(Kind::PeerStart);
        let is_plain = !is_change && !starts && !event.restored();
        // A rewritten program records every write of the term.
        if is_plain && (is_in_order || trace.source(event.source()).is_rewritten()) || is_recorded_late(event) {
            continue;
        }
        let (Some(peer), Some(term)) = (event.peer(), event.term()) else { continue };
        // Skip an event whose scope equals that of the previous event, or was already seen since the term last rose.
        let row = event.scope_row();
        if (last.replace(row) == Some(row) || known.of(event).contains(&row)) && is_plain {
            continue;
        }
        let life = lives.entry((peer, event.incarnation())).or_default();
        // Not every program numbers its incarnations, so a start event also begins a new one.
        if starts && life.has_term {
            *life = Life::default();
            known.forget(event);
        }
        let before = life.highest();
        if event.restored() {
            life.restore();
            known.forget(event);
        }
        life.has_term = true;
        if is_change {
            life.first.get_or_insert(term);
            life.largest = life.largest.max(Some(term));
        }
        if is_in_order {
            continue;
        }
        match life.against(facts, term, event) {
            Against::Before(from, earlier) => {
                outcome.findings.push(report(facts, (from, earlier), (term, event.id())));
                known.forget(event);
            }
            Against::Beside if is_change => unordered.push(peer),
            Against::Beside | Against::Nothing => {}
        }
        life.state(event.line(), term, event.id());
        if life.highest() > before {
            known.forget(event);
        }
        if life.highest() == Some(term) {
            known.of(event).insert(row);
        }
    }
    outcome.gaps.extend(gaps::of_peers(facts, unordered, |one| {
        format!("{} different terms in tasks that are not causally ordered", if one { "records" } else { "record" })
    }));
    outcome.gaps.extend(forgotten(facts, &lives));
    outcome.gaps.extend(gaps::silent(facts));
    outcome.gaps.extend(gaps::termless(facts, |_| true));
    outcome.gaps.extend(gaps::peerless(facts, &[Kind::Role, Kind::TermChange, Kind::Vote]));
    outcome
}

/// A coverage gap for peers that restart in a lower term than they had before. This is not a finding: a peer starts in
/// term 0 until it has read its state, and a program that omits `restored` looks as if it had lost its term.
fn forgotten(facts: &Facts<'_>, lives: &BTreeMap<(PeerId, u64), Life>) -> Option<Gap> {
    let mut peers = Vec::new();
    let mut earlier: Option<(PeerId, Term)> = None;
    for ((peer, _), life) in lives {
        let before = earlier.filter(|(other, _)| other == peer).map(|(_, term)| term);
        if !life.restored && life.first.is_some() && life.first < before {
            peers.push(*peer);
        }
        let largest = life.largest.max(before);
        earlier = largest.map(|largest| (*peer, largest));
    }
    let gap = gaps::of_peers(facts, peers, |one| {
        format!("{} in a lower term that is not marked as restored", if one { "restarts" } else { "restart" })
    })?;
    Some(gap.advise("mark state read from disk as `restored`"))
}

/// The maximum number of terms that a finding marks as entered a second time.
const MOST_TERMS: usize = 16;

fn report(facts: &Facts<'_>, (from, earlier): (Term, EventId), (to, later): (Term, EventId)) -> Finding {
    let trace = facts.trace();
    let peer = Words(trace).actor(later);
    let title = format!("currentTerm of {peer} decreases from {from} to {to}");
    let mut finding = Finding::new(Class::Happened, Nature::Violation, later, title, "");
    finding.witness(earlier, describe::raft::change_text(trace, earlier));
    finding.witness(later, describe::raft::change_text(trace, later));
    finding.peers.extend(trace.event(later).peer());
    finding.term = Some(to);
    let again = (to.0..=from.0).take(MOST_TERMS);
    finding.affects = again.flat_map(|term| Some(Object::Term(trace.event(later).peer()?, Term(term)))).collect();
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    #[test]
    fn a_lock_orders_tasks_and_without_one_nothing_is_claimed() {
        check_ended(
            r#"
            {"ts":10,"peer":1,"task":1,"kind":"lock.acquire","lock":1,"seq":1}
            {"ts":11,"peer":1,"task":1,"term":5,"kind":"term","src":"raft.rs:30"}
            {"ts":12,"peer":1,"task":1,"term":5,"kind":"lock.release","lock":1,"seq":1}
            {"ts":20,"peer":1,"task":2,"term":5,"kind":"lock.acquire","lock":1,"seq":2}
            {"ts":21,"peer":1,"task":2,"term":4,"kind":"term","src":"raft.rs:60"}

            error term-regression: currentTerm of peer 1 decreases from 5 to 4
              raft.rs:30 peer 1 moves to term 5
              raft.rs:60 peer 1 moves to term 4
            "#,
        );
        check_ended(
            r#"
            {"ts":11,"peer":1,"task":1,"term":5,"kind":"term","src":"raft.rs:30"}
            {"ts":21,"peer":1,"task":2,"term":4,"kind":"term","src":"raft.rs:60"}

            gap term-regression: peer 1 records different terms in tasks that are not causally ordered (1)
            "#,
        );
    }

    #[test]
    fn a_simulation_orders_all_writes() {
        check_ended(
            r#"
            {"peerscope":1,"meta":{"language":"go","simulated":true}}
            {"ts":11,"peer":1,"task":1,"term":5,"kind":"term","src":"raft.go:30"}
            {"ts":21,"peer":1,"task":2,"term":4,"kind":"term","src":"raft.go:60"}

            error term-regression: currentTerm of peer 1 decreases from 5 to 4
              raft.go:30 peer 1 moves to term 5
              raft.go:60 peer 1 moves to term 4
            "#,
        );
    }

    #[test]
    fn a_sender_may_be_preempted_before_it_records_the_send() {
        check_ended(
            r#"
            {"ts":10,"peer":1,"task":1,"term":4,"kind":"term"}
            {"ts":11,"peer":1,"task":1,"term":4,"kind":"chan.received","chan":1,"item":1}
            {"ts":12,"peer":1,"task":1,"term":5,"kind":"term"}
            {"ts":20,"peer":1,"task":2,"term":5,"kind":"chan.new","chan":1}
            {"ts":21,"peer":1,"task":2,"term":5,"kind":"chan.sent","chan":1,"item":1}

            clean term-regression
            "#,
        );
    }

    #[test]
    fn a_restart_may_read_back_what_was_durable() {
        check_ended(
            r#"
            {"ts":10,"peer":1,"inc":0,"term":5,"kind":"term"}
            {"ts":20,"peer":1,"inc":1,"term":4,"kind":"term","restored":true}
            {"ts":30,"peer":1,"inc":1,"term":5,"kind":"term"}
            {"ts":40,"peer":1,"inc":1,"term":3,"kind":"term","restored":true}
            {"ts":50,"peer":1,"inc":1,"term":4,"kind":"vote","for":0}

            clean term-regression
            "#,
        );
    }

    #[test]
    fn a_peer_that_records_no_term_cannot_be_checked() {
        check(
            r#"
            {"ts":10,"peer":1,"term":5,"kind":"term"}
            {"ts":20,"peer":2,"kind":"log","msg":"hello"}

            gap term-regression: the trace is truncated; later events are unknown
            gap term-regression: peer 2 never records `term`, `role` or `vote` (2)
            "#,
        );
    }
}
