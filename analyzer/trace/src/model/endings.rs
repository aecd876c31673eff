//! Finds the processes that ended while the run went on, and the times in which their peers were down.
//!
//! A killed process records no end, so its last role and its held locks would seem to last forever. This module says
//! until when it is known to have lived. Whatever shows a run to the user cuts roles, holds and waits there. Detectors
//! do not: a deadlock is still a bug if someone has killed its process since.

use std::collections::BTreeMap;

use peerscope_format::header::StopReason;
use peerscope_format::vocabulary::Kind;

use super::{Dense, EventId, PeerId, SourceId, Trace};
use crate::text::duration::timestamp;

/// Processes that are last seen within this time of the run's end have ended together with it. It is a little more
/// than two intervals of the census.
const TOGETHER_NS: u64 = 250_000_000;

/// The end of a process, after which the run went on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ending {
    /// The last event of the process.
    pub last: EventId,
    /// The latest time at which the process is known to have been alive, in ns.
    pub ns: u64,
    /// Whether it is known to have ended at that time. Otherwise it ended then or later.
    pub is_exact: bool,
    /// The event of any process that is nearest to that time, for an axis that can only place events.
    pub nearest: EventId,
}

impl Ending {
    /// `ended at 1.000 ms`, or `was last seen at 1.000 ms`.
    pub fn in_words(&self) -> String {
        let verb = if self.is_exact { "ended" } else { "was last seen" };
        format!("{verb} at {}", timestamp(self.ns))
    }

    /// Whether the process is gone just after `event`, when the time is `ns`.
    pub fn is_past(&self, event: EventId, ns: u64) -> bool {
        self.last <= event && self.ns < ns
    }
}

/// A time in which a peer was down, because its process had ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Downtime {
    /// The peer.
    pub peer: PeerId,
    /// The end of its process.
    pub ending: Ending,
    /// Its next `peer.start`.
    pub restart: Option<EventId>,
}

/// The processes that ended while the run went on.
#[derive(Debug, Default)]
pub struct Endings {
    /// By file. Empty if no process has ended.
    by_source: Vec<Option<Ending>>,
    /// The earliest of their last events.
    first: Option<EventId>,
    downtimes: Vec<Downtime>,
}

impl Endings {
    pub(super) fn new(trace: &Trace) -> Endings {
        if trace.sources().len() < 2 {
            return Endings::default();
        }
        let processes = processes(trace);
        let run_end_ns = trace.events().next_back().map_or(0, |last| last.ts());
        let mut starts: BTreeMap<PeerId, Vec<EventId>> = BTreeMap::new();
        for start in trace.events_of(&[Kind::PeerStart]) {
            if let Some(peer) = start.peer() {
                starts.entry(peer).or_default().push(start.id());
            }
        }
        let mut endings = Endings { by_source: vec![None; processes.len()], ..Endings::default() };
        for (index, process) in processes.iter().enumerate() {
            let id = SourceId::from_index(index);
            let source = trace.source(id);
            let Some(last) = process.last else { continue };
            // A log is silent when there is nothing to say.
            if source.was_running || source.is_imported() {
                continue;
            }
            let peers = own_peers(trace, id, last, &processes, &starts);
            let restart = peers.iter().filter_map(|(_, restart)| *restart).min();
            let stopped = source.header.stopped().filter(|stopped| stopped.why != StopReason::Observed);
            let is_exact = process.has_exited || stopped.is_some();
            let ns = trace.last_seen_ns(id, last);
            // Without a census, silence is no sign of an end.
            let has_ended = is_exact || source.header.census().is_some();
            let run_goes_on = run_end_ns > ns.saturating_add(TOGETHER_NS);
            if !(restart.is_some() || has_ended && run_goes_on) {
                continue;
            }
            let ending = Ending { last, ns, is_exact, nearest: nearest(trace, last, restart, ns) };
            endings.by_source[index] = Some(ending);
            endings.downtimes.extend(peers.into_iter().map(|(peer, restart)| Downtime { peer, ending, restart }));
        }
        endings.first = endings.by_source.iter().flatten().map(|ending| ending.last).min();
        endings.downtimes.sort_by_key(|down| (down.ending.nearest, down.peer));
        endings
    }

    /// Whether no process has ended while the run went on.
    pub fn is_empty(&self) -> bool {
        self.first.is_none()
    }

    /// The end of the process that wrote `source`, if the run went on after it.
    pub fn of(&self, source: SourceId) -> Option<Ending> {
        *self.by_source.get(source.index())?
    }

    /// The ending that cuts short something that began at `begin`, and seems to last until `end` or forever.
    #[inline]
    pub fn cutting(&self, trace: &Trace, begin: EventId, end: Option<EventId>) -> Option<Ending> {
        let outlasts = |last: EventId| end.is_none_or(|end| end > last);
        if !outlasts(self.first?) {
            return None;
        }
        self.of(trace.event(begin).source()).filter(|ending| outlasts(ending.last))
    }

    /// The downtimes of all peers, in the order of their starts.
    pub fn downtimes(&self) -> &[Downtime] {
        &self.downtimes
    }

    /// The downtime that `peer` is in just after `event`, when the time is `ns`.
    pub fn downtime_at(&self, peer: PeerId, event: EventId, ns: u64) -> Option<Downtime> {
        let covers =
            |down: &&Downtime| down.ending.is_past(event, ns) && down.restart.is_none_or(|start| event < start);
        self.downtimes.iter().filter(|down| down.peer == peer).find(covers).copied()
    }
}

/// What the events of one file say about its process.
#[derive(Clone, Default)]
struct Process {
    last: Option<EventId>,
    has_exited: bool,
    /// The peers that it has events for.
    peers: Vec<PeerId>,
}

fn processes(trace: &Trace) -> Vec<Process> {
    let mut processes = vec![Process::default(); trace.sources().len()];
    for (scope, seen) in trace.seen() {
        let process = &mut processes[scope.source.index()];
        process.last = process.last.max(Some(seen.last));
        process.peers.extend(scope.peer);
    }
    for process in &mut processes {
        process.peers.sort_unstable();
        process.peers.dedup();
    }
    for end in trace.events_of(&[Kind::ProcessEnd]) {
        processes[end.source().index()].has_exited = true;
    }
    processes
}

/// The peers that ran in the process of `source` at its `last` event, each with its next start.
fn own_peers(
    trace: &Trace,
    source: SourceId,
    last: EventId,
    processes: &[Process],
    starts: &BTreeMap<PeerId, Vec<EventId>>,
) -> Vec<(PeerId, Option<EventId>)> {
    let own = |peer: &PeerId| match starts.get(peer) {
        // A forked child or a tester records events for a peer that runs in another process.
        Some(starts) => {
            let (before, after) = starts.split_at(starts.partition_point(|start| *start <= last));
            let is_own = trace.event(*before.last()?).source() == source;
            is_own.then(|| (*peer, after.first().copied()))
        }
        None => {
            let files = processes.iter().filter(|process| process.peers.binary_search(peer).is_ok()).count();
            (files == 1).then_some((*peer, None))
        }
    };
    processes[source.index()].peers.iter().filter_map(own).collect()
}

/// The event from `last` on, and before `restart`, whose time is nearest to `ns`.
fn nearest(trace: &Trace, last: EventId, restart: Option<EventId>, ns: u64) -> EventId {
    let time = |index: usize| trace.event(EventId::from_index(index)).ts();
    let limit = restart.map_or(trace.len(), Dense::index);
    let mut before = last.index();
    let mut after = limit;
    while after - before > 1 {
        let middle = before.midpoint(after);
        if time(middle) < ns { before = middle } else { after = middle }
    }
    let is_after_nearer = after < limit && time(after).abs_diff(ns) < time(before).abs_diff(ns);
    EventId::from_index(if is_after_nearer { after } else { before })
}

#[cfg(test)]
mod tests {
    use crate::testing::trace_and_problems;

    /// A file of one process, with times in ms.
    fn file(meta: &str, events: &[(u64, u8, &str)]) -> String {
        let line = |(ts, peer, kind): &(u64, u8, &str)| format!(r#"{{"ts":{ts},"peer":{peer},"kind":"{kind}"}}"#);
        let events: Vec<_> = events.iter().map(line).collect();
        format!("{{\"peerscope\":1,\"unit\":\"ms\",\"meta\":{{{meta}}}}}\n{}", events.join("\n"))
    }

    /// The downtimes when peer 1 has these files, and peer 2 runs for nine seconds.
    fn downtimes(files: &[String]) -> Vec<String> {
        let other = file("", &[(0, 2, "peer.start"), (2900, 2, "log"), (9000, 2, "log")]);
        let files: Vec<&str> = files.iter().chain([&other]).map(String::as_str).collect();
        let (trace, _) = trace_and_problems(&files);
        let ms = |event| trace.event(event).ts() / 1_000_000;
        let words = |down: &super::Downtime| {
            format!("{}, near {}, until {:?}", down.ending.in_words(), ms(down.ending.nearest), down.restart.map(ms))
        };
        trace.endings().downtimes().iter().map(words).collect()
    }

    const KILLED: &[(u64, u8, &str)] = &[(0, 1, "peer.start"), (1000, 1, "log")];

    #[test]
    fn silence_alone_is_no_end() {
        assert_eq!(downtimes(&[file("", KILLED)]), [""; 0]);
    }

    #[test]
    fn a_restart_shows_that_the_earlier_process_has_ended() {
        let again = file("", &[(8000, 1, "peer.start")]);
        assert_eq!(
            downtimes(&[file("", KILLED), again]),
            ["was last seen at 1000.000 ms, near 1000, until Some(8000)"]
        );
    }

    #[test]
    fn a_census_shows_how_long_an_idle_process_lived() {
        let killed = file(r#""census_at":3000000000"#, KILLED);
        assert_eq!(downtimes(&[killed]), ["was last seen at 3000.000 ms, near 2900, until None"]);
        let killed_with_the_others = file(r#""census_at":8900000000"#, KILLED);
        assert_eq!(downtimes(&[killed_with_the_others]), [""; 0]);
    }

    #[test]
    fn an_exit_is_exact() {
        let exited = file("", &[(0, 1, "peer.start"), (1000, 1, "process.end")]);
        assert_eq!(downtimes(&[exited]), ["ended at 1000.000 ms, near 1000, until None"]);
    }

    #[test]
    fn the_end_of_a_forked_child_does_not_end_its_parents_peer() {
        assert_eq!(downtimes(&[file("", &[(10, 2, "log"), (20, 2, "process.end")])]), [""; 0]);
    }
}
