//! Adds coverage gaps for events that the user switched off with the recorder's `PEERSCOPE` filter.
//!
//! A detector that depends on those events cannot rule out its bug, so it must not report a clean result.

use peerscope_format::filter::{FILTER_KEY, Filter, Level, Wanted};
use peerscope_format::value::Value;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Dense, PeerId, SourceId, Trace};
use peerscope_trace::text::enumerate;

use crate::describe::Words;
use crate::facts::Facts;
use crate::finding::Gap;

/// The gaps of a detector that depends on these event kinds.
pub fn gaps(facts: &Facts<'_>, kinds: &[Kind]) -> Vec<Gap> {
    let trace = facts.trace();
    let mut gaps: Vec<Gap> = Vec::new();
    for (index, source) in trace.sources().iter().enumerate() {
        let Some(Value::Text(text)) = source.header.meta(FILTER_KEY) else { continue };
        let (filter, _) = Filter::parse(text);
        let off = |wanted: Wanted| -> Vec<Kind> {
            kinds.iter().copied().filter(|kind| filter.wanted_kind(*kind) == wanted).collect()
        };
        gaps.extend(gap(trace, &off(Wanted::Never), &[], text));
        let by_peer = off(Wanted::ByPeer);
        for peer in peers_in(trace, SourceId::from_index(index)) {
            let id = Value::from(trace.peers().id(peer));
            let lacks = |kind: &Kind| !filter.wants(kind.topic(), Level::of(*kind), Some(&id));
            let of_peer: Vec<Kind> = by_peer.iter().copied().filter(lacks).collect();
            gaps.extend(gap(trace, &of_peer, &[peer], text));
        }
    }
    // The files of one run usually share a filter, so remove duplicate gaps.
    let mut said = Vec::new();
    gaps.retain(|gap| {
        !said.contains(&gap.why) && {
            said.push(gap.why.clone());
            true
        }
    });
    gaps
}

/// The gap that says which kinds of events the filter left out, and for which peers.
fn gap(trace: &Trace, kinds: &[Kind], peers: &[PeerId], filter: &str) -> Option<Gap> {
    let mut topics: Vec<String> = kinds.iter().map(|kind| kind.topic().to_owned()).collect();
    topics.dedup();
    let of = if peers.is_empty() { String::new() } else { format!(" of {}", Words(trace).peers(peers)) };
    let why = format!("{} events{of} were disabled by PEERSCOPE={filter}", enumerate(&topics));
    (!topics.is_empty()).then(|| Gap::of(peers.to_vec(), why).advise("record without the filter to check them"))
}

/// The peers that write in a file, in the order of the trace's table.
fn peers_in(trace: &Trace, source: SourceId) -> Vec<PeerId> {
    let of_source = trace.base_scopes().iter().filter(|scope| scope.source == source);
    let mut peers: Vec<PeerId> = of_source.filter_map(|scope| scope.peer).collect();
    peers.sort();
    peers.dedup();
    peers
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;

    /// Checks the trace of a leader and a follower, recorded with `filter`, against `verdict`.
    fn recorded_with(filter: &str, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"peerscope":1,"unit":"ns","meta":{{"filter":"{filter}"}}}}
            {{"ts":1,"peer":0,"task":1,"term":1,"kind":"peer.start","how":"fresh","members":[0,1]}}
            {{"ts":2,"peer":1,"task":2,"term":1,"kind":"peer.start","how":"fresh","members":[0,1]}}
            {{"ts":3,"peer":0,"task":1,"term":1,"kind":"role","role":"leader"}}
            {{"ts":4,"peer":1,"task":2,"term":1,"kind":"role","role":"follower"}}
            {{"ts":5,"peer":0,"task":1,"term":1,"kind":"task.end","how":"ok"}}
            {{"ts":6,"peer":1,"task":2,"term":1,"kind":"task.end","how":"ok"}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn filtered_events_are_a_gap_and_never_clean() {
        recorded_with(
            "lock=off",
            "gap self-deadlock: lock events were disabled by PEERSCOPE=lock=off
             clean two-leaders-in-term",
        );
        recorded_with(
            "role,term,rpc",
            "gap self-deadlock: lock events were disabled by PEERSCOPE=role,term,rpc
             gap two-leaders-in-term: vote events were disabled by PEERSCOPE=role,term,rpc",
        );
    }

    #[test]
    fn an_open_call_is_clean_only_if_no_events_were_filtered_out() {
        let trace = |filter: &str, verdict: &str| {
            check_ended(&format!(
                r#"
                {{"peerscope":1,"unit":"ns","meta":{{"filter":"{filter}"}}}}
                {{"ts":1,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Ping","to":1}}
                {{"ts":2,"peer":0,"task":1,"kind":"rpc.return","rpc":1,"outcome":"ok"}}
                {{"ts":3,"peer":0,"task":1,"kind":"rpc.send","rpc":2,"method":"Ping","to":1}}

                {verdict}
                "#
            ));
        };
        trace("lock=off", "gap stuck-task: lock events were disabled by PEERSCOPE=lock=off");
        trace("trace", "clean stuck-task");
    }

    #[test]
    fn a_peer_that_was_switched_off_is_named() {
        recorded_with(
            "peer.1=off",
            "gap two-leaders-in-term: role, term and vote events of peer 1 were disabled by PEERSCOPE=peer.1=off (1)",
        );
    }

    #[test]
    fn a_filter_that_keeps_the_needed_events_makes_no_gap() {
        recorded_with(
            "info",
            "gap self-deadlock: lock events were disabled by PEERSCOPE=info
             clean two-leaders-in-term",
        );
    }
}
