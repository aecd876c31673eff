//! Adds context to the report of a test failure, so that the user knows where to start debugging.
//!
//! If no detected bug explains the failure, this lists the last relevant events, such as the votes of a disputed term,
//! and counts what the Raft cluster did.
//! For a panic, it adds the callers, the message that was being handled and the bounds of the peer's Raft log.
//!
//! The number of events in each list is a judgement. It aims to show one complete instance of the failed step. Fewer
//! would cut that step off, and many more would bury it.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, PeerId};
use peerscope_trace::text::duration;

use super::extent::Extents;
use super::failure::Failure;
use super::hang::{self, LONG_NS, elapsed};
use super::request::{self, FailedRequest};
use super::stall::{Stall, Step};
use crate::course::{self, Symptom};
use crate::describe::Words;
use crate::describe::constants::message_fields;
use crate::describe::verbs::verb;
use crate::facts::{Facts, counts_before};
use crate::finding::{Finding, Witness};
use crate::kinds::Fix;

/// The topic of the log events that follow a panic, one for each caller.
pub(super) const STACK_TOPIC: &str = "stack";

fn is(event: Event<'_>, kinds: &[Kind]) -> bool {
    event.kind().is_some_and(|kind| kinds.contains(&kind))
}

/// Describes an event and its fields, for example `peer 1 receives AppendEntries: from=0 msg_term=2 prev_index=4`.
fn witness(facts: &Facts<'_>, event: Event<'_>) -> Witness {
    // In characters: enough to recognize a key or a command. A whole log or snapshot would push the other fields out of
    // view.
    const MAX_VALUE: usize = 60;
    let method = event.field::<&str>("method").unwrap_or("a request");
    let action = match event.kind() {
        Some(Kind::RpcSend | Kind::MsgSend) => format!("sends {method}"),
        Some(Kind::RpcRecv | Kind::MsgRecv) => format!("receives {method}"),
        Some(Kind::RpcReply) => format!("replies to {method}"),
        Some(Kind::RpcReturn) => format!("gets the result of {method}"),
        Some(Kind::OpCall) => "starts an operation".into(),
        Some(Kind::OpReturn) => "completes an operation".into(),
        Some(Kind::LogAppend) => format!("{} entries", verb(event)),
        // The peer may have lost the snapshot itself, or may never read it.
        Some(Kind::Snapshot) if event.restored() => format!("{} its snapshot index", verb(event)),
        Some(Kind::Snapshot) => format!("{} a snapshot", verb(event)),
        Some(Kind::Apply) => format!("{} an entry", verb(event)),
        Some(Kind::Progress) => "updates nextIndex or matchIndex".into(),
        Some(Kind::Persist) => "persists its state".into(),
        Some(Kind::PeerStart) => "starts".into(),
        Some(Kind::Vote) if event.field::<peerscope_format::value::Id<'_>>("for").is_none() => "has no vote".into(),
        Some(Kind::Vote | Kind::Commit) => verb(event).into(),
        Some(Kind::Role) => "changes its role".into(),
        _ => format!("records `{}`", event.kind_name()),
    };
    let mut text = format!("{} {action}", Words(facts.trace()).actor(event.id()));
    text.push_str(&crate::describe::in_term(event.term()));
    let mut fields = message_fields(event);
    fields.retain(|(name, _)| !matches!(*name, "rpc" | "method" | "model" | "via"));
    // The time limit of a call is no part of its request.
    fields.retain(|(name, _)| *name != "limit" || !is(event, &[Kind::RpcSend]));
    // The verb says how a snapshot has come about. For restored state, `how` is only a placeholder.
    fields.retain(|(name, _)| *name != "how" || !is(event, &[Kind::Snapshot]));
    for (number, (name, mut value)) in fields.into_iter().enumerate() {
        if let Some((cut, _)) = value.char_indices().nth(MAX_VALUE) {
            value.replace_range(cut.., "...");
        }
        text.push_str(&format!("{} {name}={value}", if number == 0 { ":" } else { "" }));
    }
    Witness::new(event.id(), text)
}

/// Adds the witnesses at events that the finding does not show yet.
fn add(finding: &mut Finding, witnesses: impl IntoIterator<Item = Witness>) {
    for witness in witnesses {
        if finding.witnesses.iter().all(|known| known.event != witness.event) {
            finding.witnesses.push(witness);
        }
    }
    finding.witnesses.sort_by_key(|witness| witness.event);
}

/// Adds the events that concern the failure to a `test-failed` finding that has no cause, and says which step of Raft
/// was stalled, if one was.
pub(super) fn show_path(failure: &Failure<'_, '_>, extents: &Extents<'_, '_>, finding: &mut Finding) {
    let facts = failure.facts;
    let of_peer = |event: Event<'_>| failure.peer().is_none_or(|peer| event.peer() == Some(peer));
    let (waits, stall) = (&failure.obstructions, failure.lasting_stall());
    if stall.is_none()
        && let Some(request) = request::of_client(failure)
    {
        return show_request(failure, request, finding);
    }
    show_counts(failure, finding);
    // The test waits for a blocked task, so the steps of Raft do not matter.
    let is_blocked = !waits.roots.is_empty() && !awaits_client(failure);
    let mut fact = finding.fix.to_string();
    let events = match (failure.symptom, stall) {
        _ if is_blocked => Vec::new(),
        (_, Some(stall)) => {
            fact = describe_stall(failure, stall);
            last_attempt(failure, extents, stall)
        }
        (Symptom::Divergence, _) if failure.index().is_some() => {
            let index = failure.index().unwrap_or(0);
            let touches = |event| extents.indexes(event).is_some_and(|(first, last)| (first..=last).contains(&index));
            // Nine events cover the append, commit and apply of the entry on three peers.
            failure.latest(9, |event| is(event, &[Kind::LogAppend, Kind::Commit, Kind::Apply]) && touches(event))
        }
        (Symptom::ApplyOrder | Symptom::Divergence, _) => {
            let kinds = [Kind::PeerStart, Kind::Snapshot, Kind::Commit, Kind::Apply];
            // Six events cover a restart and a snapshot, with the commits and applies around them.
            failure.latest(6, |event| is(event, &kinds) && of_peer(event))
        }
        (Symptom::WrongLeader, _) => {
            let terms = failure.terms();
            let in_term = |event: Event<'_>| event.term().is_some_and(|term| terms.contains(&term.0));
            // Eight events cover about one election in a small cluster: the votes and the role changes.
            failure.latest(8, |event| is(event, &[Kind::Role, Kind::Vote]) && in_term(event))
        }
        (Symptom::Size, _) => {
            // Two of each kind, so that the reader can see whether the saved state grows or shrinks.
            [Kind::Snapshot, Kind::Persist].map(|kind| failure.latest(2, |event| is(event, &[kind]))).concat()
        }
        (Symptom::RpcCount, _) => {
            // Six requests cover three rounds to two followers, which is enough to show their rate.
            failure.latest(6, |event| is(event, &[Kind::RpcSend]))
        }
        _ => Vec::new(),
    };
    add(finding, events.into_iter().map(|event| witness(facts, event)));
    let longest = hang::longest_waits(facts, failure.event);
    finding.witnesses.retain(|known| longest.iter().all(|wait| wait.event != known.event));
    add(finding, longest);
    add_waits(failure, finding);
    finding.fix = Fix::cause_unknown(&fact);
}

/// Replaces the witnesses of the peers' states by the counts of their cluster. Of several clusters, it takes the stalled
/// one.
fn show_counts(failure: &Failure<'_, '_>, finding: &mut Finding) {
    let (facts, now) = (failure.facts, failure.event.id());
    // After a panic in another task, the witnesses have the states of a later moment.
    if facts.failures().iter().all(|recorded| recorded.event != now) {
        return;
    }
    let scope = |peer: &PeerId| facts.trace().peers().scope(*peer);
    let mut with_roles = failure.peers.iter().filter(|peer| failure.states.get(**peer).role.is_some());
    let of_only_cluster = with_roles.next().filter(|first| with_roles.all(|other| scope(other) == scope(first)));
    let member = failure.lasting_stall().and_then(|stall| stall.peers.first()).or(of_only_cluster);
    let Some(counts) = member.and_then(|member| counts_before(facts, *member, now)) else { return };
    for peer in &counts.peers {
        let changed = failure.states.get(peer.peer).changed;
        // If the last progress is the same event, its witness comes first.
        if let Some(state) = finding.witnesses.iter().rposition(|witness| Some(witness.event) == changed) {
            finding.witnesses.remove(state);
        }
    }
    if let Some(recorded) = &mut finding.failure {
        recorded.counts = Some(Box::new(counts));
    }
}

/// Whether the test only waits for a client that is still sending. A lab's test ends its clients with a send, which blocks
/// for as long as one of them keeps retrying.
fn awaits_client(failure: &Failure<'_, '_>) -> bool {
    let (trace, waits) = (failure.facts.trace(), &failure.obstructions);
    let is_recent_call = |event: Event<'_>| {
        is(event, &[Kind::RpcReturn]) && event.peer().is_none() && elapsed(event, failure.event) <= LONG_NS
    };
    let is_in_tester = waits.chain.iter().all(|wait| trace.event(wait.begin).peer().is_none());
    is_in_tester && !failure.peers.is_empty() && !failure.latest(1, is_recent_call).is_empty()
}

/// Shows the path of `request` in place of the states of the peers, whose Raft is not stalled.
fn show_request(failure: &Failure<'_, '_>, request: FailedRequest, finding: &mut Finding) {
    let (facts, key_event) = (failure.facts, finding.key_event);
    finding.witnesses.retain(|known| known.event == key_event);
    if !awaits_client(failure) {
        add_waits(failure, finding);
    }
    add(finding, request.steps);
    finding.peers.retain(|peer| finding.witnesses.iter().any(|it| facts.trace().event(it.event).peer() == Some(*peer)));
    finding.fix = match failure.symptom {
        Symptom::RemovedGroup => {
            "limit this retry loop, and then read the configuration again: a newer one no longer has that group".into()
        }
        _ => Fix::cause_unknown(&request.summary),
    };
}

/// Six waits cover an ordinary chain from the test to its cause. A longer chain is truncated for readability.
fn add_waits(failure: &Failure<'_, '_>, finding: &mut Finding) {
    let (facts, waits) = (failure.facts, failure.obstructions.chain.iter().take(6));
    add(finding, waits.map(|wait| Witness::new(wait.begin, Words(facts.trace()).waiting(facts, wait))));
}

/// Returns the request and the reply of the RPC that `received` belongs to, and its return if that is no success.
fn round_trip<'t>(failure: &Failure<'_, 't>, received: Event<'t>) -> Vec<Event<'t>> {
    let Some(id) = received.field::<u64>("rpc") else { return vec![received] };
    let step = |kind| failure.latest(1, |event| is(event, &[kind]) && event.field("rpc") == Some(id)).pop();
    let reply = step(Kind::RpcReply);
    // The arrival only repeats the request, unless it is the last that the trace has of the handler.
    let arrival = reply.is_none().then_some(received);
    let failed = step(Kind::RpcReturn).filter(|it| it.field("outcome") != Some("ok"));
    [step(Kind::RpcSend).or(Some(received)), arrival, reply, failed].into_iter().flatten().collect()
}

/// Returns the events of the last attempt at the stalled step.
fn last_attempt<'t>(failure: &Failure<'_, 't>, extents: &Extents<'_, '_>, stall: &Stall) -> Vec<Event<'t>> {
    let (trace, index) = (failure.facts.trace(), stall.index);
    let is_slow = |event: Event<'_>| event.peer().is_some_and(|peer| stall.peers.contains(&peer));
    let by_leader = |event: Event<'_>| event.peer() == stall.leader;
    let caller = |event: Event<'_>| -> Option<PeerId> { trace.peer_of(event, event.field("from")?) };
    let is_request = |event: Event<'_>| match stall.step {
        Step::Election => is_slow(event) && caller(event).is_some(),
        _ => caller(event) == stall.leader && (is_slow(event) || stall.leader.is_some_and(|it| stall.peers == [it])),
    };
    let mut events = failure.latest(1, |event| {
        is(event, &[Kind::LogAppend]) && by_leader(event) && extents.indexes(event).is_some_and(|it| it.0 <= index)
    });
    if stall.step == Step::Apply {
        events.extend(
            [Kind::Commit, Kind::Apply]
                .into_iter()
                .flat_map(|kind| failure.latest(1, |it| is(it, &[kind]) && is_slow(it))),
        );
    } else {
        for request in failure.latest(1, |event| is(event, &[Kind::RpcRecv, Kind::MsgRecv]) && is_request(event)) {
            events.extend(round_trip(failure, request));
        }
        events.extend(failure.latest(1, |event| is(event, &[Kind::Progress]) && by_leader(event)));
    }
    events.push(trace.event(stall.since));
    events
}

fn describe_stall(failure: &Failure<'_, '_>, stall: &Stall) -> String {
    let (trace, index) = (failure.facts.trace(), stall.index);
    let who = Words(trace).peers(&stall.peers);
    let time = duration::format(elapsed(trace.event(stall.since), failure.event));
    let term_at = |index| failure.facts.logs().at(stall.leader?, failure.event.id())?.slot(index).entry()?.term;
    let last_term = stall.leader.and_then(|leader| term_at(failure.states.get(leader).log_end?));
    match stall.step {
        Step::Election => format!("there was no leader among {who} for the last {time}"),
        Step::Replication => {
            format!("entry {index} was not stored on {who} in the last {time}")
        }
        Step::Commit
            if last_term.is_some_and(|term| term.0 < stall.term)
                && stall.leader.is_some_and(|it| stall.peers == [it]) =>
        {
            format!(
                "{who} has led term {} for at least {time} without an entry of that term, which it needs to commit entry {index} (section 5.4.2)",
                stall.term
            )
        }
        Step::Commit => format!("entry {index} was stored but not committed on {who} for the last {time}"),
        Step::Apply => format!("entry {index} was committed but not applied on {who} for the last {time}"),
    }
}

/// Adds a panic's callers, the input that its task was handling and, for an index out of range, its peer's log bounds.
pub(super) fn show_crash(failure: &Failure<'_, '_>, finding: &mut Finding) {
    let (facts, trace, panic) = (failure.facts, failure.facts.trace(), failure.event);
    let Some(events) = panic.task().map(|task| trace.task_events(task)) else { return };
    let frames =
        events.after(panic.id()).iter().map(|id| trace.event(id)).take_while(|it| it.topic() == Some(STACK_TOPIC));
    add(finding, callers(frames.filter(|it| !(failure.is_lab && it.src().is_some_and(course::is_tester_file)))));
    if failure.is_lab
        && trace.source(panic.source()).is_go()
        && let Some(fix) = fix_for_gob(failure.message)
    {
        finding.fix = fix.into();
    }
    if failure.message.contains("nlock of unlocked") {
        let release = failure.latest(1, |event| is(event, &[Kind::LockRelease]) && event.task() == panic.task());
        add(finding, release.iter().map(|event| Witness::new(event.id(), "the same task last released a lock here")));
    }
    let Some(peer) = panic.peer() else { return };
    let is_own = |event: Event<'_>| event.peer() == Some(peer) && event.incarnation() == panic.incarnation();
    let applied = failure.latest(1, |event| is(event, &[Kind::Apply]) && !event.restored() && is_own(event));
    let mut inputs = failure.input();
    let is_handler = !inputs.is_empty();
    // A task that handles no message is probably working on the entry that was just applied. The limit of 100 ms allows
    // for scheduling delays; a much older entry has most likely been processed already.
    inputs.extend(applied.iter().filter(|apply| !is_handler && elapsed(**apply, panic) < LONG_NS / 10));
    for input in inputs {
        finding.witnesses.retain(|known| known.event != input.id());
        add(finding, [witness(facts, input)]);
    }
    if !failure.is_bad_access() {
        return;
    }
    let (state, who) = (failure.states.get(peer), Words(trace).peer(peer));
    let snapshot_index = state.snapshot.map(|(index, _)| index);
    // A snapshot counts as committed, whatever the program's own commitIndex is.
    let commit_index = state.commit.filter(|index| Some(*index) > snapshot_index);
    let values = [
        ("snapshot index", snapshot_index),
        ("last log index", state.log_end),
        ("commitIndex", commit_index),
        ("last entry applied", applied.first().and_then(|apply| apply.field("index"))),
    ];
    let values: Vec<_> = values.iter().filter_map(|(name, value)| Some(format!("{name} {}", (*value)?))).collect();
    if let Some(own) = finding.witnesses.iter_mut().find(|it| it.event == panic.id()).filter(|_| !values.is_empty()) {
        own.text.push_str(&format!(" ({})", values.join(", ")));
    }
    let Some((index, event)) = state.snapshot else { return };
    if trace.event(event).restored() && applied.is_empty() && !is_handler {
        add(
            finding,
            [Witness::new(
                event,
                format!("{who} restarts with snapshot index {index}, and applies no entry after that"),
            )],
        );
    } else if failure.message.contains("out of") {
        add(finding, [Witness::new(event, format!("the log of {who} now starts after index {index}"))]);
    }
}

/// Folds the innermost frames of a stack into one step, at the line of the first.
fn callers<'t>(mut frames: impl Iterator<Item = Event<'t>>) -> Option<Witness> {
    const MAX_FRAMES: usize = 3;
    let text = |frame: Event<'t>| frame.field::<&str>("msg").unwrap_or_default();
    let first = frames.next()?;
    let mut step = Witness::new(first.id(), text(first));
    for frame in frames.take(MAX_FRAMES - 1) {
        step.text += &format!(", {}", text(frame));
        step.text.extend(frame.src().map(|line| format!(" at {line}")));
    }
    Some(step)
}

/// The advice for a panic in a Go lab, where commands pass through gob. Go gives a panic no more than its message.
fn fix_for_gob(message: &str) -> Option<&'static str> {
    if message.contains("gob: type not registered for interface") {
        return Some("register this type with labgob.Register when the server starts");
    }
    let (_, conversion) = message.split_once("interface conversion: ")?;
    let (actual, asserted) = conversion.split_once(" is ")?.1.split_once(", not ")?;
    let differs_by_pointer = actual != asserted && actual.trim_start_matches('*') == asserted.trim_start_matches('*');
    differs_by_pointer
        .then_some("submit, register and assert the same type: gob decodes a command as the registered one")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::TASK_PANICKED;
    use crate::test_support::fixture::detect_all;
    use crate::testing::trace_from_jsonl;

    /// The finding of a lab in `language` whose peer panics with `message`, five calls deep.
    fn panic_of(language: &str, message: &str) -> Finding {
        let frames = (1..5).map(|it| {
            format!(r#"{{"ts":3,"peer":0,"task":2,"kind":"log","topic":"stack","msg":"called from f{it}","src":"a.go:{it}"}}"#)
        });
        let trace = trace_from_jsonl(&format!(
            r#"{{"peerscope":1,"unit":"ns","meta":{{"language":"{language}","lab":true}}}}
            {{"ts":2,"peer":0,"task":2,"kind":"log","topic":"panic","msg":"{message}","src":"a.go:9"}}
            {}
            {{"ts":4,"peer":0,"task":2,"kind":"task.end","how":"panic: {message}"}}
            {{"ts":5,"task":1,"kind":"test.end","verdict":"fail"}}"#,
            Vec::from_iter(frames).join("\n")
        ));
        let found = detect_all(&trace, &[]).findings;
        found.into_iter().find(|it| it.detector == TASK_PANICKED).unwrap().finding
    }

    #[test]
    fn a_snapshot_is_not_taken_for_the_value_of_commit_index() {
        let step_of_panic = |commit: &str| {
            let trace = trace_from_jsonl(&format!(
                r#"{{"ts":1,"peer":0,"task":2,"kind":"snapshot","last_index":2,"last_term":1,"how":"installed"}}
                {commit}
                {{"ts":3,"peer":0,"task":2,"kind":"log","topic":"panic","msg":"index out of range [-1]","src":"a.go:9"}}
                {{"ts":4,"peer":0,"task":2,"kind":"task.end","how":"panic: index out of range [-1]"}}
                {{"ts":5,"task":1,"kind":"test.end","verdict":"fail"}}"#
            ));
            let found = detect_all(&trace, &[]).findings.into_iter().find(|it| it.detector == TASK_PANICKED).unwrap();
            found.finding.witnesses.into_iter().map(|it| it.text).find(|it| it.contains("snapshot index 2")).unwrap()
        };
        assert!(!step_of_panic("").contains("commitIndex"));
        assert!(step_of_panic(r#"{"ts":2,"peer":0,"task":2,"kind":"commit","index":3}"#).contains("commitIndex 3"));
    }

    #[test]
    fn the_first_three_callers_are_one_step() {
        let steps = panic_of("go", "no").witnesses.into_iter().map(|it| it.text).filter(|it| it.starts_with("called"));
        assert_eq!(Vec::from_iter(steps), ["called from f1, called from f2 at a.go:2, called from f3 at a.go:3"]);
    }

    #[test]
    fn advice_about_gob_needs_go_and_a_panic_that_gob_explains() {
        let unregistered = "gob: type not registered for interface: kv.Op";
        for (language, message, is_advised) in [
            ("go", unregistered, true),
            ("rust", unregistered, false),
            ("go", "interface conversion: interface {} is kv.Op, not *kv.Op", true),
            ("go", "interface conversion: interface {} is nil, not kv.Op", false),
        ] {
            assert_eq!(panic_of(language, message).fix.contains("gob"), is_advised, "{language}: {message}");
        }
    }

    /// The finding of a test that fails with `message` after one successful heartbeat.
    fn failure_of(test: &str, message: &str) -> Finding {
        let trace = trace_from_jsonl(&format!(
            r#"{{"ts":1,"test":"{test}","peer":0,"term":1,"kind":"role","role":"leader"}}
            {{"ts":2,"test":"{test}","peer":0,"kind":"rpc.send","rpc":1,"method":"AppendEntries","to":1}}
            {{"ts":3,"test":"{test}","peer":1,"kind":"rpc.recv","rpc":1,"method":"AppendEntries","from":0}}
            {{"ts":4,"test":"{test}","peer":1,"kind":"rpc.reply","rpc":1,"success":true}}
            {{"ts":5,"test":"{test}","kind":"test.end","verdict":"fail","why":"{message}"}}"#
        ));
        detect_all(&trace, &[]).findings.remove(0).finding
    }

    #[test]
    fn an_unexplained_failure_has_neither_advice_nor_healthy_traffic() {
        let finding = failure_of("t", "failed to reach agreement");
        assert_eq!(&*finding.fix, "cause unknown");
        assert!(finding.witnesses.iter().all(|it| !it.text.contains("AppendEntries")), "{:?}", finding.witnesses);
    }

    #[test]
    fn only_some_checks_of_a_scenario_imply_advice() {
        let torn = "peer 0 persists a log that begins after index 9 together with no snapshot";
        let erased = "peer 0 restarts with a snapshot up to index 9, and its first write erases it";
        for (test, message, fix) in [
            (course::SCENARIO_TEST, torn, "save the trimmed log"),
            (course::SCENARIO_TEST, erased, "read the snapshot"),
            (course::SCENARIO_TEST, "peer 0 applies index 3 after the snapshot of index 9", "deliver snapshots"),
            (course::SCENARIO_TEST, "peer 0 applies index 3 after index 1", "cause unknown"),
            ("t", torn, "cause unknown"),
        ] {
            assert!(failure_of(test, message).fix.starts_with(fix), "{test}: {message}");
        }
    }

    #[test]
    fn a_snapshot_is_described_by_its_origin() {
        for (how, step, reached) in [
            (r#""taken""#, "takes a snapshot", "takes a snapshot up to entry 3"),
            (r#""installed""#, "installs a snapshot", "installs a snapshot up to entry 3"),
            (r#""installed","restored":true"#, "restores its snapshot index", "restores snapshot index 3"),
        ] {
            let trace =
                trace_from_jsonl(&format!(r#"{{"ts":1,"peer":0,"kind":"snapshot","last_index":3,"how":{how}}}"#));
            let event = trace.events().next().unwrap();
            assert_eq!(witness(&Facts::new(&trace, &[]), event).text, format!("peer 0 {step}: last_index=3"));
            assert_eq!(crate::describe::verbs::snapshot_action(event, 3), reached);
        }
    }
}
