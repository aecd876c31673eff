//! Detects trace files that were given together but appear to come from different runs.
//!
//! Merged, such files would show interactions that never happened. So `check` takes them apart, and other commands warn.
//! The signs are a peer that starts from scratch in several files, a long gap between files, or a reboot.

mod apart;
mod before;
pub(super) mod logs;
pub(super) mod meant;
mod split;
pub(super) mod starts;

use std::collections::{BTreeMap, BTreeSet};

use self::split::Lifetimes;
use self::starts::Starts;
use super::lives::Together;
use super::{Problem, ProblemKind};
use crate::model::{Dense, PeerId, SourceId, Trace};

/// The longest plausible gap between consecutive files of one run, in seconds.
const FAR_APART_S: i64 = 600;
/// How many peers or files a message names. The rest are only counted.
const MAX_NAMED: usize = 4;

/// Reports the evidence that the files of `trace` come from different runs. Files that are known to be `together` are
/// exempt.
pub(super) fn unrelated(trace: &Trace, together: &Together) -> Vec<Problem> {
    let mut starts = Starts::new(trace);
    starts.trust_incarnations(trace);
    let lifetimes = Lifetimes::new(trace, &starts);
    let mut reported: BTreeSet<Vec<SourceId>> = BTreeSet::new();
    let mut problems = Vec::new();
    let mut afresh: BTreeMap<&BTreeSet<SourceId>, Vec<PeerId>> = BTreeMap::new();
    for (peer, files) in starts.fresh.iter().filter(|(_, files)| !together.by_messages.have(files.iter().copied())) {
        afresh.entry(files).or_default().push(*peer);
    }
    for (files, peers) in afresh {
        let mut ids: Vec<_> = peers.iter().map(|peer| trace.peers().id(*peer)).collect();
        ids.sort();
        ids.dedup();
        let take_turns = || lifetimes.as_ref().is_some_and(|lifetimes| lifetimes.take_turns(files));
        if ids.len() == 1 && (together.by_mark.have(files.iter().copied()) || take_turns()) {
            // This is a restart of a process that runs a single peer.
            continue;
        }
        let (who, verb) = if ids.len() == 1 { ("peer", "starts") } else { ("peers", "start") };
        let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
        let names: Vec<String> = files.iter().map(|file| trace.source(*file).name.clone()).collect();
        let (ids, files_named) = (enumerate(&ids), enumerate(&names));
        problems.push(problem(format!(
            "{who} {ids} {verb} from scratch in {files_named}: these look like {} runs",
            number(files.len())
        )));
        reported.insert(files.iter().copied().collect());
    }
    for (earlier, later, why) in far_apart(trace, &starts) {
        if together.by_mark.have([earlier, later])
            || reported.iter().any(|files| files.contains(&earlier) && files.contains(&later))
        {
            continue;
        }
        let (one, other) = (&trace.source(earlier).name, &trace.source(later).name);
        problems.push(problem(format!(
            "{one} and {other} name the same peers or tests, but {why}: these look like two runs"
        )));
    }
    problems
}

fn problem(detail: String) -> Problem {
    Problem { source: None, kind: ProblemKind::Unrelated, offset: None, detail }
}

/// Finds pairs of files that share a peer or a test, but are separated by a long gap or a reboot.
fn far_apart(trace: &Trace, starts: &Starts) -> Vec<(SourceId, SourceId, String)> {
    let mut users: BTreeMap<(bool, usize), BTreeSet<(i64, SourceId)>> = BTreeMap::new();
    for scope in trace.base_scopes() {
        let header = &trace.source(scope.source).header;
        let Some(start) = header.start.as_deref().and_then(seconds) else { continue };
        let used = [(true, scope.peer.map(Dense::index)), (false, scope.test.map(Dense::index))];
        for (sort, id) in used {
            if let Some(id) = id {
                users.entry((sort, id)).or_default().insert((start, scope.source));
            }
        }
    }
    let mut pairs: BTreeMap<(SourceId, SourceId), String> = BTreeMap::new();
    for files in users.values() {
        for (&(start, earlier), &(next, later)) in files.iter().zip(files.iter().skip(1)) {
            if starts.continued.contains(&later) {
                continue;
            }
            let last_ns = starts.last.get(&earlier).map_or(0, |last| trace.event(*last).own_ts());
            let gap = next.saturating_sub(start).saturating_sub((last_ns / 1_000_000_000) as i64);
            let (one, other) = (&trace.source(earlier).header, &trace.source(later).header);
            if gap > FAR_APART_S {
                pairs.insert((earlier, later), format!("they are {} minutes apart", gap / 60));
            } else if one.host.is_some() && one.host == other.host && differ(&one.boot, &other.boot) {
                pairs.insert((earlier, later), "the machine rebooted between them".into());
            }
        }
    }
    pairs.into_iter().map(|((earlier, later), why)| (earlier, later, why)).collect()
}

fn differ(one: &Option<String>, other: &Option<String>) -> bool {
    one.is_some() && other.is_some() && one != other
}

/// Parses an RFC 3339 time as seconds since 1970.
fn seconds(text: &str) -> Option<i64> {
    text.parse().ok().map(jiff::Timestamp::as_second)
}

/// Joins `names` for use in a sentence. A long list is cut off with "and N more".
pub(super) fn enumerate(names: &[String]) -> String {
    if names.len() <= MAX_NAMED {
        return crate::text::enumerate(names);
    }
    format!("{} and {} more", names[..MAX_NAMED].join(", "), names.len() - MAX_NAMED)
}

fn number(count: usize) -> String {
    if count == 2 { "two".into() } else { count.to_string() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_of_headers_are_understood() {
        assert_eq!(seconds("1970-01-01T00:00:00Z"), Some(0));
        assert_eq!(seconds("2026-01-31T12:00:00.123Z"), Some(1_769_860_800));
        assert_eq!(seconds("2026-01-31T13:00:00+01:00"), seconds("2026-01-31T12:00:00Z"));
        for text in ["", "today", "2026-01-31", "2026-01-31T12:00:00", "2026-01-31T12:00:00+x"] {
            assert_eq!(seconds(text), None, "{text}");
        }
    }
}
