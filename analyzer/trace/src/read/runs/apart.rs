//! Separates the files that cannot be from one run, where the times of their processes have not done so.
//!
//! Files may not say when they were recorded, and two runs may overlap. Those that messages connect stay together.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::split::Lifetimes;
use super::starts::Starts;
use super::{far_apart, seconds};
use crate::model::{PeerId, SourceId, Trace};
use crate::read::lives::Together;

struct Evidence<'t> {
    trace: &'t Trace,
    together: Together,
    lifetimes: Option<Lifetimes>,
    /// The peers that each file starts from scratch.
    fresh: BTreeMap<SourceId, BTreeSet<PeerId>>,
    /// Files with a long gap or a reboot between them, the earlier one first.
    far_apart: Vec<(SourceId, SourceId)>,
}

/// Divides each of `runs` further, until no peer begins twice in one.
pub(super) fn divide(trace: &Trace, runs: &[Vec<SourceId>]) -> Vec<Vec<SourceId>> {
    let (starts, together) = (Starts::new(trace), Together::new(trace));
    let mut fresh: BTreeMap<SourceId, BTreeSet<PeerId>> = BTreeMap::new();
    for (peer, files) in &starts.fresh {
        files.iter().for_each(|file| _ = fresh.entry(*file).or_default().insert(*peer));
    }
    let pairs = far_apart(trace, &starts).into_iter().map(|(earlier, later, _)| (earlier, later));
    let far_apart = pairs.filter(|(earlier, later)| !together.by_mark.have([*earlier, *later])).collect();
    let evidence = Evidence { trace, together, lifetimes: Lifetimes::new(trace, &starts), fresh, far_apart };
    runs.iter().flat_map(|files| evidence.divide(files)).collect()
}

impl Evidence<'_> {
    fn divide(&self, files: &[SourceId]) -> Vec<Vec<SourceId>> {
        let mut runs: Vec<Vec<SourceId>> = Vec::new();
        for group in self.connected(files) {
            let is_long_before = |run: &Vec<SourceId>| {
                self.far_apart.iter().any(|(earlier, later)| group.contains(later) && run.contains(earlier))
            };
            let first = runs.iter().rposition(is_long_before).map_or(0, |index| index + 1);
            let is_rival = |file: &SourceId| group.iter().any(|own| self.are_rivals(*file, *own));
            let possible = (first..runs.len()).filter(|index| !runs[*index].iter().any(is_rival));
            match possible.max_by_key(|index| (self.likeness(runs[*index][0], group[0]), Reverse(*index))) {
                Some(index) => runs[index].extend(group),
                None => runs.push(group),
            }
        }
        runs
    }

    /// The groups of `files` that messages connect. Those that start peers come first, because they show how many runs
    /// there are.
    fn connected(&self, files: &[SourceId]) -> Vec<Vec<SourceId>> {
        let mut groups: BTreeMap<SourceId, Vec<SourceId>> = BTreeMap::new();
        files.iter().for_each(|file| groups.entry(self.together.by_messages.of(*file)).or_default().push(*file));
        let mut groups = Vec::from_iter(groups.into_values());
        let starts_peers = |group: &[SourceId]| group.iter().any(|file| self.fresh.contains_key(file));
        groups.sort_by_cached_key(|group| (!starts_peers(group), self.begin(group[0])));
        groups
    }

    /// Whether both files start a peer from scratch, and that is no restart of a server without a disk.
    fn are_rivals(&self, one: SourceId, other: SourceId) -> bool {
        let Some((peers, other_peers)) = self.fresh.get(&one).zip(self.fresh.get(&other)) else { return false };
        let take_turns = || self.lifetimes.as_ref().is_some_and(|it| it.take_turns(&BTreeSet::from([one, other])));
        match peers.intersection(other_peers).count() {
            0 => false,
            1 => !self.together.by_mark.have([one, other]) && !take_turns(),
            _ => true,
        }
    }

    /// How likely `file` is from the run that `first` began: by its mark, then its folder, then its time.
    fn likeness(&self, first: SourceId, file: SourceId) -> impl Ord {
        let folder = |file| Path::new(&self.trace.source(file).name).parent();
        let began_before = Some(self.begin(first)).filter(|begin| *begin <= self.begin(file));
        (self.together.by_mark.have([first, file]), folder(first) == folder(file), began_before)
    }

    fn begin(&self, file: SourceId) -> (Option<i64>, u64) {
        let source = self.trace.source(file);
        (source.header.start.as_deref().and_then(seconds), source.begin_ns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Dense;
    use crate::testing::trace_and_problems;

    fn process(header: &str, peers: &[u8], how: &str) -> String {
        let start = |peer| format!("{{\"ts\":1,\"peer\":{peer},\"kind\":\"peer.start\",\"how\":\"{how}\"}}\n");
        format!("{{\"peerscope\":1,\"unit\":\"ms\"{header}}}\n{}", String::from_iter(peers.iter().map(start)))
    }

    fn runs(files: &[String]) -> Vec<Vec<usize>> {
        let (trace, _) = trace_and_problems(&Vec::from_iter(files.iter().map(String::as_str)));
        let all = (0..files.len()).map(SourceId::from_index).collect();
        divide(&trace, &[all]).iter().map(|run| run.iter().map(|file| file.index()).collect()).collect()
    }

    #[test]
    fn files_without_times_are_divided_by_the_peers_that_they_start() {
        let peer = |id| process("", &[id], "fresh");
        assert_eq!(runs(&[0, 1].map(peer)), [[0, 1]]);
        assert_eq!(runs(&[0, 1, 0, 1].map(peer)), [[0, 1], [2, 3]]);
        assert_eq!(runs(&[0, 0, 1, 1].map(peer)), [[0, 2], [1, 3]]);
        assert_eq!(runs(&[peer(0), process("", &[0], "restarted")]), [[0, 1]]);
    }

    #[test]
    fn a_mark_joins_servers_but_not_whole_clusters() {
        let marked = |run: &str, peers: &[u8]| process(&format!(r#","meta":{{"run":"{run}"}}"#), peers, "fresh");
        assert_eq!(runs(&[marked("a", &[0]), marked("a", &[0])]), [[0, 1]]);
        assert_eq!(runs(&[marked("a", &[0, 1]), marked("a", &[0, 1])]), [[0], [1]]);
        assert_eq!(runs(&[marked("a", &[0]), marked("b", &[0]), marked("b", &[1])]), [vec![0], vec![1, 2]]);
    }

    #[test]
    fn each_day_is_a_run() {
        let on_day = |day| process(&format!(r#","start":"2026-01-0{day}T12:00:00Z""#), &[0], "");
        assert_eq!(runs(&[3, 1, 2].map(on_day)), [[1], [2], [0]]);
    }
}
