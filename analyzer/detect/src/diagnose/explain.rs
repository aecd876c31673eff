//! Chooses the causes of each failed test among the findings that the detectors reported.
//!
//! Every earlier finding of the test is ranked by how well it fits the failure. Of those that the failure provably
//! depends on, the best become its causes. If there are none, the report says that the cause is unknown and lists the
//! events before the failure.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, PeerId, TestId};
use rustc_hash::{FxHashMap, FxHashSet};

use super::extent::Extents;
use super::failure::Failure;
use super::links::ancestors;
use super::path::{self, Suspect};
use super::{Family, Raised, TASK_PANICKED, proof, steps};
use crate::course::{self, Symptom};
use crate::facts::trace::panics;
use crate::facts::{Facts, PeerStates, STATE_KINDS};
use crate::finding::{ANSWER_BEFORE_PERSIST, OVERDUE_WAIT, Severity, TEST_FAILED};

/// How many failures of one run get the full analysis, which takes time linear in the trace for each.
///
/// Without a limit, a run with thousands of failures would take quadratic time. With a much lower one, an ordinary
/// suite in which every test fails would lose its diagnoses. The exact value is a judgement.
const MAX_FOLLOWED: usize = 64;
/// How many of a test's latest findings are considered for each failure beyond [`MAX_FOLLOWED`], and how many equally
/// good candidates are compared for any failure.
///
/// Each candidate costs a search through its causes, so a bug that recurs thousands of times needs a limit. A much
/// lower limit would let the repeats of one finding crowd out the real cause. The exact value is a judgement.
const MAX_SUSPECTS: usize = 64;
/// The detector whose findings are harmless unless the peer restarts later. Replying before persisting loses state only
/// in a crash.
pub(super) const NEEDS_RESTART: &str = ANSWER_BEFORE_PERSIST;

/// Adds the causes of each failed test to `causes`. If a test has none, adds the events before the failure to its
/// finding. Returns each failure without a cause, paired with the errors that fit it best.
pub(super) fn failed_tests(
    facts: &Facts<'_>,
    extents: &Extents<'_, '_>,
    raised: &mut [Raised],
    causes: &mut [Vec<usize>],
    family: Family,
) -> Vec<(usize, usize)> {
    let (trace, mut guesses) = (facts.trace(), Vec::new());
    let failed = raised.iter().enumerate().filter(|(_, it)| it.detector == TEST_FAILED);
    let failed: FxHashMap<EventId, usize> =
        failed.filter_map(|(place, it)| Some((it.finding.affected_by.first()?.1, place))).collect();
    if failed.is_empty() {
        return guesses;
    }
    // In a trace with only one test, events of peers may not name the test, so everything shares one key.
    let key = |test: Option<TestId>| test.filter(|_| trace.tests().len() > 1);
    let mut peers: FxHashMap<Option<TestId>, Vec<PeerId>> = FxHashMap::default();
    trace.peers().ids().for_each(|peer| peers.entry(key(trace.peers().scope(peer).test)).or_default().push(peer));
    let is_harmless = harmless(facts);
    let mut suspects: FxHashMap<Option<TestId>, Vec<usize>> = FxHashMap::default();
    for (place, it) in raised.iter().enumerate().filter(|(_, it)| it.detector != TEST_FAILED && !is_harmless(it)) {
        suspects.entry(key(trace.event(it.finding.key_event).test())).or_default().push(place);
    }
    let tasks: FxHashMap<_, _> =
        trace.events_of(&[Kind::TestBegin]).map(|begin| (begin.test(), begin.task())).collect();
    let (mut states, mut changes) = (PeerStates::new(trace), trace.events_of(STATE_KINDS).peekable());
    for (number, recorded) in facts.failures().iter().enumerate() {
        let Some(&place) = failed.get(&recorded.event) else { continue };
        let test = trace.event(raised[place].finding.key_event).test();
        let suspects = suspects.get(&key(test)).map_or(&[][..], Vec::as_slice);
        let suspects = &suspects[if number < MAX_FOLLOWED { 0 } else { suspects.len().saturating_sub(MAX_SUSPECTS) }..];
        // If another task panicked first, that panic is the real failure, and the test only noticed it.
        let crash = suspects.iter().copied().find(|it| {
            let Raised { detector, finding } = &raised[*it];
            *detector == TASK_PANICKED && finding.severity() == Severity::Error && finding.key_event <= recorded.event
        });
        let event = trace.event(crash.map_or(recorded.event, |crash| raised[crash].finding.key_event));
        while let Some(change) = changes.next_if(|change| change.id() < event.id()) {
            states.update(change);
        }
        let message = if crash.is_some() { panics::message(event) } else { recorded.message };
        // The messages of nodes are ours, so their symptom need not be guessed.
        if crash.is_none() && number < MAX_FOLLOWED && crate::nodes::run_in(trace, test) {
            super::nodes::show_failed_check(facts, event, message, &mut raised[place].finding);
            continue;
        }
        let symptom = if crash.is_some() { course::classify(None, message) } else { recorded.symptom() };
        let mut failure =
            Failure::new(facts, event, message, symptom, peers.get(&key(test)).map_or(&[], Vec::as_slice), &states);
        // In Rust an assertion is a panic too, and in Go the tester reports some checks with log.Fatal.
        let is_go_panic = trace.source(event.source()).is_go()
            && event.kind() == Some(Kind::Log)
            && event.topic() == Some("panic")
            && event.field::<u64>("status").is_none();
        if is_go_panic || crash.is_some() && (failure.is_lab || symptom == Symptom::Other) {
            failure.symptom = Symptom::Crash;
        }
        if number < MAX_FOLLOWED {
            failure.follow_waits(tasks.get(&test).copied().flatten());
        }
        let target = crash.unwrap_or(place);
        if let Some(crash) = crash.filter(|crash| !causes[place].contains(crash)) {
            // A panic ends a Go process. In Rust it ends one thread, which the test may never hear from.
            let is_verdict = trace.event(recorded.event).kind() == Some(Kind::TestEnd) && message == recorded.message;
            let is_fatal = trace.source(event.source()).is_go() || silences_peer(event, recorded.symptom());
            match is_fatal || is_verdict || facts.precedes(event.id(), recorded.event) {
                true => causes[place].push(crash),
                false => guesses.push((place, crash)),
            }
        }
        let unproved = link(&failure, extents, raised, causes, family, suspects, target);
        guesses.extend(unproved.into_iter().map(|guess| (target, guess)));
        let has_error = ancestors(causes, causes[target].clone())
            .iter()
            .any(|it| raised[*it].finding.severity() == Severity::Error);
        if !has_error && (crash.is_none() || facts.slow_waits().given_up_before(facts, event).is_some()) {
            let all = raised.iter().enumerate().take_while(|(_, it)| it.detector == OVERDUE_WAIT);
            let is_of_test =
                |wait: Event<'_>| recorded.is_stop() || wait.test().is_none() || key(wait.test()) == key(test);
            let fits = |wait: Event<'_>| wait.id() <= event.id() && is_of_test(wait);
            let mut overdue = all.filter(|(_, it)| fits(trace.event(it.finding.key_event)));
            // The chain says more than a warning about one of its locks, so it comes first.
            if let Some((chain, _)) = overdue.next().filter(|(chain, _)| !causes[target].contains(chain)) {
                causes[target].insert(0, chain);
            }
        }
        if failure.symptom == Symptom::Crash && number < MAX_FOLLOWED {
            steps::show_crash(&failure, &mut raised[target].finding);
        } else if causes[place].is_empty() && number < MAX_FOLLOWED {
            steps::show_path(&failure, extents, &mut raised[place].finding);
        }
    }
    guesses
}

/// Whether a lab's test has lacked progress after a peer fell silent with this `panic`.
fn silences_peer(panic: Event<'_>, symptom: Symptom) -> bool {
    let trace = panic.trace();
    let lacks_progress = matches!(symptom, Symptom::NoLeader | Symptom::NoAgreement | Symptom::Hang);
    let mut changes = trace.events_of(&[Kind::TermChange, Kind::LogAppend, Kind::Commit]);
    trace.source(panic.source()).is_lab()
        && panic.peer().is_some()
        && lacks_progress
        && !changes.any(|change| change.peer() == panic.peer() && change.id() > panic.id())
}

/// Makes the best-fitting `suspects` the causes of `target`, the index of the finding that reports the failure.
/// Returns them instead if the trace does not show that the failure depends on them.
fn link(
    failure: &Failure<'_, '_>,
    extents: &Extents<'_, '_>,
    raised: &[Raised],
    causes: &mut [Vec<usize>],
    family: Family,
    suspects: &[usize],
    target: usize,
) -> Vec<usize> {
    let trace = failure.facts.trace();
    let (mut fits, mut proved) = (Vec::new(), FxHashSet::default());
    for &place in suspects.iter().filter(|place| **place != target && raised[**place].detector != OVERDUE_WAIT) {
        let Raised { detector, finding } = &raised[place];
        // Peers keep running while the test unwinds, so the last witness may come after the failure.
        if finding.witnesses.first().map_or(finding.key_event, |first| first.event) > failure.event.id() {
            continue;
        }
        let (event, extent) = (trace.event(finding.key_event), extents.of(place, finding));
        let suspect = Suspect { finding, family: family(detector), event, extent };
        if let Some(fit) = path::fit(failure, extents, &suspect) {
            fits.push((fit, place));
            proved.extend(proof::holds(failure, &suspect).then_some(place));
        }
    }
    let is_proved = fits.iter().any(|(_, place)| proved.contains(place));
    fits.retain(|(_, place)| !is_proved || proved.contains(place));
    let Some(best) = fits.iter().map(|(fit, _)| *fit).min() else { return Vec::new() };
    let best_fits = fits.iter().rev().filter(|(fit, _)| *fit == best).take(MAX_SUSPECTS);
    let chains = best_fits.map(|(_, place)| (ancestors(causes, [*place]), *place));
    // Among equal fits, the one whose chain of causes starts earliest comes first.
    let mut chains: Vec<_> = chains
        .filter(|(chain, _)| !chain.contains(&target))
        .map(|(chain, place)| (chain.into_iter().min(), place))
        .collect();
    chains.sort();
    let mut chosen: Vec<usize> = Vec::new();
    for (_, place) in chains {
        let is_new = chosen.iter().all(|other| raised[*other].detector != raised[place].detector);
        chosen.extend(is_new.then_some(place));
    }
    chosen.retain(|place| !causes[target].contains(place));
    // Reports say of a warning only that it may have led to a failed test, which needs no proof.
    let is_error = |place: usize| raised[place].finding.severity() == Severity::Error;
    let is_hedged = raised[target].detector == TEST_FAILED
        && !ancestors(causes, chosen.iter().copied()).into_iter().any(is_error)
        && !(0..raised.len()).any(|it| it != target && is_error(it) && causes[it].iter().any(|it| chosen.contains(it)));
    if !is_proved && !is_hedged {
        return chosen;
    }
    causes[target].extend(chosen);
    Vec::new()
}

fn harmless(facts: &Facts<'_>) -> impl Fn(&Raised) -> bool {
    let trace = facts.trace();
    let last_starts: FxHashMap<_, _> =
        trace.events_of(&[Kind::PeerStart]).map(|start| (start.peer(), start.id())).collect();
    // Not every emitter records `peer.start`.
    let mut last_incarnations = FxHashMap::default();
    for scope in trace.base_scopes() {
        let last = last_incarnations.entry(scope.peer).or_insert(0);
        *last = scope.incarnation.max(*last);
    }
    move |Raised { detector, finding }| {
        let reply = trace.event(finding.key_event);
        let restarts = last_starts.get(&reply.peer()) > Some(&reply.id())
            || last_incarnations.get(&reply.peer()) > Some(&reply.incarnation());
        *detector == NEEDS_RESTART && !restarts
    }
}
