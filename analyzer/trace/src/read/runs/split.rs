//! Divides the files of a trace into the runs that they come from.
//!
//! Processes that were alive at the same time belong to one run. So only a time in which no process was alive can
//! separate two runs, and the way in which the peers start after it says whether it does.

use std::collections::BTreeSet;
use std::ops::Range;

use peerscope_format::header::{RUN, TraceHeader};
use peerscope_format::marks::OF_RUNNERS;

use super::starts::Starts;
use super::{FAR_APART_S, seconds};
use crate::model::{Dense, SourceId, Trace};
use crate::read::clocks::moment;

const SECOND_NS: u64 = 1_000_000_000;

/// Whether the header has the mark of a run, from the user or from a test runner.
pub(super) fn is_marked(header: &TraceHeader) -> bool {
    OF_RUNNERS.iter().chain([&RUN]).any(|key| header.meta(key).is_some())
}

/// Whether both traces have the same mark of a run; `None` if their marks say nothing about that.
pub(super) fn has_same_mark(one: &TraceHeader, other: &TraceHeader) -> Option<bool> {
    if one.meta(RUN).is_some() || other.meta(RUN).is_some() {
        return Some(one.meta(RUN) == other.meta(RUN));
    }
    has_same_runner(one, other)
}

/// Whether one command of a test runner started both processes. A test may clear the environment of a process that it
/// starts, so a missing mark gives `None`.
fn has_same_runner(one: &TraceHeader, other: &TraceHeader) -> Option<bool> {
    OF_RUNNERS.iter().find_map(|key| Some(one.meta(key)? == other.meta(key)?))
}

/// What the files after a pause are assumed to be, if nothing shows it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Unrelated {
    /// A folder collects programs that run one after another.
    SameRun,
    /// Each run takes the same file name again.
    NextRun,
}

/// Returns the files of each run, the earliest run first.
pub(super) fn runs(trace: &Trace, unrelated: Unrelated) -> Vec<Vec<SourceId>> {
    if trace.sources().len() == 1 {
        return vec![vec![SourceId::from_index(0)]];
    }
    let starts = Starts::new(trace);
    let Some(lifetimes) = Lifetimes::new(trace, &starts) else {
        return vec![(0..trace.sources().len()).map(SourceId::from_index).collect()];
    };
    let mut runs: Vec<Vec<SourceId>> = Vec::new();
    let mut previous_end = 0;
    for (time, files) in lifetimes.periods {
        let pause_ns = time.start.saturating_sub(previous_end);
        match runs.last_mut() {
            Some(run) if continues(trace, &starts, run, (pause_ns, &files), unrelated) => run.extend(files),
            _ => runs.push(files),
        }
        previous_end = time.end;
    }
    runs
}

/// Whether the `files` that begin after a pause continue `run`.
fn continues(
    trace: &Trace,
    starts: &Starts,
    run: &[SourceId],
    (pause_ns, files): (u64, &[SourceId]),
    unrelated: Unrelated,
) -> bool {
    let header = |file: &SourceId| &trace.source(*file).header;
    let marks = Vec::from_iter(files.iter().filter_map(|file| header(file).meta(RUN)));
    if run.iter().filter_map(|file| header(file).meta(RUN)).any(|mark| marks.contains(&mark)) {
        return true;
    }
    let same_runner = run.iter().rev().find_map(|file| has_same_runner(header(file), header(&files[0])));
    if same_runner == Some(false) {
        return false;
    }

    let is_in = |starters: &BTreeSet<SourceId>, files: &[SourceId]| files.iter().any(|file| starters.contains(file));
    let mut from_scratch = 0;
    let mut resumed = 0;
    for (peer, _) in starts.any.iter().filter(|(_, starters)| is_in(starters, run) && is_in(starters, files)) {
        match starts.fresh.get(peer) {
            Some(fresh) if is_in(fresh, files) => from_scratch += 1,
            _ => resumed += 1,
        }
    }
    if resumed > 0 {
        return pause_ns / SECOND_NS <= FAR_APART_S.unsigned_abs();
    }
    from_scratch == 0 && (unrelated == Unrelated::SameRun || same_runner == Some(true))
}

/// When the process of each file was alive, on one clock, in ns.
pub(super) struct Lifetimes {
    /// By file.
    times: Vec<Range<u64>>,
    /// The times in which any process was alive, each with its files, in order.
    periods: Vec<(Range<u64>, Vec<SourceId>)>,
}

impl Lifetimes {
    /// Returns `None` if the files do not say when they began.
    pub(super) fn new(trace: &Trace, starts: &Starts) -> Option<Lifetimes> {
        let boots: BTreeSet<_> = trace.sources().iter().map(|it| moment(&it.header).map(|(boot, _)| boot)).collect();
        let has_one_clock = boots.len() == 1 && !boots.contains(&None);
        let mut times = Vec::new();
        for (index, source) in trace.sources().iter().enumerate() {
            // A log does not show how long its process lived, and a simulator's clock is not the machine's.
            if source.is_imported() || source.header.clock.as_deref().is_some_and(|clock| clock != "monotonic") {
                return None;
            }
            let id = SourceId::from_index(index);
            let last_seen = starts.last.get(&id).map_or(0, |last| trace.last_seen_ns(id, *last));
            let length = if source.was_running { u64::MAX } else { last_seen.saturating_sub(source.run_ns(0)) };
            times.push(if has_one_clock {
                source.begin_ns..source.begin_ns.saturating_add(length)
            } else {
                // The time of day is rounded down to seconds.
                let begin = u64::try_from(seconds(source.header.start.as_deref()?)?).ok()?.checked_mul(SECOND_NS)?;
                begin..begin.saturating_add(length).saturating_add(SECOND_NS)
            });
        }
        let mut order: Vec<usize> = (0..times.len()).collect();
        order.sort_by_key(|index| times[*index].start);
        let mut periods: Vec<(Range<u64>, Vec<SourceId>)> = Vec::new();
        for index in order {
            let time = &times[index];
            match periods.last_mut() {
                Some((period, files)) if time.start <= period.end => {
                    period.end = period.end.max(time.end);
                    files.push(SourceId::from_index(index));
                }
                _ => periods.push((time.clone(), vec![SourceId::from_index(index)])),
            }
        }
        Some(Lifetimes { times, periods })
    }

    /// Whether the processes of `files` ran one after another, while other processes stayed alive.
    pub(super) fn take_turns(&self, files: &BTreeSet<SourceId>) -> bool {
        let mut times: Vec<_> = files.iter().map(|file| &self.times[file.index()]).collect();
        times.sort_by_key(|time| time.start);
        let is_one_period = self.periods.iter().any(|(_, all)| files.iter().all(|file| all.contains(file)));
        is_one_period && times.windows(2).all(|pair| pair[0].end <= pair[1].start)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::read::ProblemKind;
    use crate::testing::trace_and_problems;

    const RESTORES: &str = r#""kind":"term","term":3,"restored":true"#;
    const LOGS: &str = r#""kind":"log""#;

    /// A process that runs `peer` for these seconds.
    fn process(peer: u8, seconds: Range<u64>, last: &str, mark: &str) -> String {
        let begin = seconds.start * SECOND_NS;
        let length = (seconds.end - seconds.start) * SECOND_NS;
        format!(
            r#"{{"peerscope":1,"unit":"ns","boot":"b","meta":{{"monotonic_start":{begin}{mark}}}}}
            {{"ts":0,"peer":{peer},"kind":"peer.start","how":"fresh"}}
            {{"ts":{length},"peer":{peer},{last}}}"#
        )
    }

    fn cluster(seconds: Range<u64>, last: &str, mark: &str) -> Vec<String> {
        (1..=3).map(|peer| process(peer, seconds.clone(), last, mark)).collect()
    }

    /// The number of files in each run, and whether the merged trace gets a warning about several runs.
    fn sizes(files: &[Vec<String>], unrelated: Unrelated) -> (Vec<usize>, bool) {
        let files: Vec<&str> = files.iter().flatten().map(String::as_str).collect();
        let (trace, problems) = trace_and_problems(&files);
        let warns = problems.iter().any(|problem| problem.kind == ProblemKind::Unrelated);
        (runs(&trace, unrelated).iter().map(Vec::len).collect(), warns)
    }

    #[test]
    fn a_cluster_that_starts_from_scratch_again_is_another_run() {
        let files = [cluster(0..5, LOGS, ""), cluster(7..9, LOGS, "")];
        assert_eq!(sizes(&files, Unrelated::SameRun), (vec![3, 3], true));
    }

    #[test]
    fn a_cluster_that_restores_its_state_or_keeps_its_mark_continues_the_run() {
        let restarted = [cluster(0..5, LOGS, ""), cluster(7..9, RESTORES, "")];
        assert_eq!(sizes(&restarted, Unrelated::NextRun), (vec![6], false));
        let marked = [cluster(0..5, LOGS, r#","run":"a""#), cluster(7..9, LOGS, r#","run":"a""#)];
        assert_eq!(sizes(&marked, Unrelated::NextRun), (vec![6], false));
        let next_day = [cluster(0..5, LOGS, ""), cluster(86_400..86_405, RESTORES, "")];
        assert_eq!(sizes(&next_day, Unrelated::SameRun).0, [3, 3]);
    }

    #[test]
    fn a_restart_beside_live_processes_needs_no_mark() {
        let files = [1..2, 4..9].map(|seconds| process(1, seconds, LOGS, ""));
        assert_eq!(sizes(&[files.to_vec(), vec![process(2, 0..9, LOGS, "")]], Unrelated::NextRun), (vec![3], false));
    }

    #[test]
    fn a_single_server_that_starts_from_scratch_again_is_another_run() {
        let twice = |marks: [&str; 2]| [vec![process(1, 0..1, LOGS, marks[0]), process(1, 3..4, LOGS, marks[1])]];
        assert_eq!(sizes(&twice(["", ""]), Unrelated::SameRun).0, [1, 1]);
        assert_eq!(sizes(&twice([r#","run":"a""#, r#","run":"b""#]), Unrelated::SameRun).0, [1, 1]);
        assert_eq!(sizes(&twice([r#","run":"a""#; 2]), Unrelated::NextRun).0, [2]);
    }

    #[test]
    fn the_state_with_which_every_run_begins_is_not_restored() {
        let files = [cluster(0..5, RESTORES, ""), cluster(7..9, RESTORES, "")];
        assert_eq!(sizes(&files, Unrelated::SameRun), (vec![3, 3], true));
    }

    #[test]
    fn one_cargo_test_is_one_run_until_its_peers_begin_again() {
        let (first, second) = (r#","cargo_run":"1""#, r#","cargo_run":"2""#);
        let after_peer_1 = |peer, last, mark| {
            sizes(&[vec![process(1, 0..1, LOGS, first), process(peer, 3..4, last, mark)]], Unrelated::NextRun).0
        };
        assert_eq!(after_peer_1(2, LOGS, first), [2]);
        assert_eq!(after_peer_1(1, LOGS, first), [1, 1]);
        assert_eq!(after_peer_1(1, RESTORES, second), [1, 1]);
    }
}
