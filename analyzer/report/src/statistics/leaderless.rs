//! The section of `peerscope stats` about the time in which a Raft cluster has no leader.

use std::io::{self, Write};

use peerscope_detect::facts::leaderless::{self, Cluster, Unknown};
use peerscope_trace::model::Trace;
use peerscope_trace::text::duration::{self, timestamp};
use serde::Serialize;

use super::{Clock, Counter};
use crate::words::names;

/// The text lists this many periods of a cluster, the longest ones.
const MAX_PERIODS: usize = 5;
/// The text lists this many clusters.
const MAX_CLUSTERS: usize = 12;

/// The time without a leader in one cluster.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct Leaderless {
    test: Option<String>,
    cluster: Option<String>,
    /// From the first role of any peer to the end of the last.
    observed_ns: u64,
    total_ns: Option<u64>,
    periods: Vec<Period>,
    /// Why the time is unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    unknown: Option<String>,
}

#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct Period {
    ts: u64,
    duration_ns: u64,
    /// The leader before it.
    after: Option<String>,
    /// Whether it starts when that leader's process was last seen, so that it may really be shorter.
    rough: bool,
}

impl Leaderless {
    /// One entry for each cluster in which a peer records a role.
    pub(super) fn all(counter: &Counter<'_, '_>) -> Vec<Leaderless> {
        let clusters = leaderless::clusters(counter.facts, counter.wish.clock == Clock::Simulated);
        clusters.iter().map(|cluster| Leaderless::of(counter.facts.trace(), cluster)).collect()
    }

    fn of(trace: &Trace, cluster: &Cluster) -> Leaderless {
        let period = |period: &leaderless::Period| Period {
            ts: period.ts,
            duration_ns: period.duration_ns,
            after: period.after.map(|leader| trace.peers().name(leader).into_owned()),
            rough: period.is_rough,
        };
        Leaderless {
            test: cluster.scope.test.map(|test| trace.tests().name(test).into_owned()),
            cluster: cluster.scope.cluster.map(|cluster| trace.clusters().name(cluster).into_owned()),
            observed_ns: cluster.observed_ns,
            total_ns: cluster.total_ns(),
            periods: cluster.periods.iter().flatten().map(period).collect(),
            unknown: cluster.periods.as_ref().err().map(|unknown| match unknown {
                Unknown::MissingEvents => "events are missing".to_owned(),
                Unknown::AbsentPeer(id) => format!("peer {} is not in the trace", names::name(id)),
            }),
        }
    }

    fn write(&self, out: &mut dyn Write, lists_periods: bool) -> io::Result<()> {
        let cluster = self.cluster.iter().map(|name| format!(" in cluster {}", names::name(name)));
        let test = self.test.iter().map(|name| format!(" in {}", names::name(name)));
        write!(out, "Time without a leader{}: ", cluster.chain(test).collect::<String>())?;
        let Some(total_ns) = self.total_ns else {
            return writeln!(out, "unknown, because {}", self.unknown.as_deref().unwrap_or_default());
        };
        let at_most = |rough: bool| if rough { "at most " } else { "" };
        let is_rough = self.periods.iter().any(|period| period.rough);
        let [total, observed] = [total_ns, self.observed_ns].map(duration::format);
        writeln!(out, "{}{total} of {observed}", at_most(is_rough))?;
        if !lists_periods {
            return Ok(());
        }
        let mut longest: Vec<&Period> = self.periods.iter().collect();
        longest.sort_by_key(|period| std::cmp::Reverse(period.duration_ns));
        longest.truncate(MAX_PERIODS);
        longest.sort_by_key(|period| period.ts);
        for period in &longest {
            let why = match &period.after {
                None => "before any peer leads".to_owned(),
                Some(peer) if period.rough => format!("when the process of leader {} was last seen", names::name(peer)),
                Some(peer) => format!("when peer {} stops leading", names::name(peer)),
            };
            let length = duration::format(period.duration_ns);
            writeln!(out, "  {}{length} from {}, {why}", at_most(period.rough), timestamp(period.ts))?;
        }
        match self.periods.len() - longest.len() {
            0 => Ok(()),
            more => writeln!(out, "  ... and {more} shorter (--format json lists all)"),
        }
    }
}

/// Writes the section. With several clusters, each gets one line.
pub(super) fn write(out: &mut dyn Write, clusters: &[Leaderless]) -> io::Result<()> {
    if clusters.is_empty() {
        return Ok(());
    }
    writeln!(out)?;
    for cluster in clusters.iter().take(MAX_CLUSTERS) {
        cluster.write(out, clusters.len() == 1)?;
    }
    match clusters.len().saturating_sub(MAX_CLUSTERS) {
        0 => Ok(()),
        more => writeln!(out, "... and {more} more (--format json lists all)"),
    }
}
