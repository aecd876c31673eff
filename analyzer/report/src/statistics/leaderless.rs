//! Finds the periods in which no peer of a Raft cluster has the role of leader, for `peerscope stats`.
//!
//! This is what the peers have recorded. A leader that is cut off still counts until it steps down.

use std::collections::BTreeMap;
use std::io::{self, Write};

use peerscope_detect::facts::{Facts, Role};
use peerscope_format::vocabulary::{Kind, PeerStart};
use peerscope_trace::model::{EventId, PeerId, Source};
use peerscope_trace::text::duration::{self, timestamp};
use serde::Serialize;

use super::{Clock, Counter, Wish};
use crate::words::filter::Query;
use crate::words::names;

/// The text lists this many periods of a cluster, the longest ones.
const MAX_PERIODS: usize = 5;
/// The text lists this many clusters.
const MAX_CLUSTERS: usize = 12;

/// The time without a leader in one cluster.
#[derive(Clone, Debug, Serialize)]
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
struct Period {
    ts: u64,
    duration_ns: u64,
    /// The leader before it.
    after: Option<String>,
    /// Whether it starts when that leader's process was last seen, so that it may really be shorter.
    rough: bool,
}

/// The time of one role, in ns.
struct Span<'r> {
    role: &'r Role,
    begin: u64,
    end: u64,
    is_rough: bool,
}

impl Leaderless {
    /// One entry for each cluster in which a peer records a role.
    pub(super) fn all(counter: &Counter<'_, '_>) -> Vec<Leaderless> {
        let trace = counter.facts.trace();
        let test_ends: BTreeMap<_, _> = trace.events_of(&[Kind::TestEnd]).map(|end| (end.test(), end.id())).collect();
        let last = EventId(trace.len().saturating_sub(1) as u32);
        let mut clusters: BTreeMap<_, Vec<Span<'_>>> = BTreeMap::new();
        for role in counter.facts.roles().all() {
            let scope = trace.peers().scope(role.peer);
            let limit = scope.test.and_then(|_| test_ends.get(&scope.test)).copied().unwrap_or(last);
            clusters.entry((scope.test, scope.cluster)).or_default().extend(span(counter, role, limit));
        }
        if trace.sources().iter().all(Source::is_imported) {
            clusters.values_mut().for_each(|spans| end_silent_leaders(counter, spans));
        }
        clusters.into_values().filter_map(|spans| Leaderless::of(counter, spans)).collect()
    }

    fn of(counter: &Counter<'_, '_>, mut spans: Vec<Span<'_>>) -> Option<Leaderless> {
        let trace = counter.facts.trace();
        spans.sort_by_key(|span| span.begin);
        let first = spans.first()?;
        let end = spans.iter().map(|span| span.end).max()?;
        let scope = trace.peers().scope(first.role.peer);
        let unknown = why_unknown(counter, first.role.peer);

        let mut periods = Vec::new();
        let mut previous: Option<&Span<'_>> = None;
        let mut add_period = |previous: Option<&Span<'_>>, until: u64| {
            let ts = previous.map_or(first.begin, |leader| leader.end);
            if ts < until && unknown.is_none() {
                let after = previous.map(|leader| trace.peers().name(leader.role.peer).into_owned());
                let rough = previous.is_some_and(|leader| leader.is_rough);
                periods.push(Period { ts, duration_ns: until - ts, after, rough });
            }
        };
        for leader in spans.iter().filter(|span| &*span.role.role == "leader") {
            add_period(previous, leader.begin);
            if previous.is_none_or(|previous| leader.end > previous.end) {
                previous = Some(leader);
            }
        }
        add_period(previous, end);
        Some(Leaderless {
            test: scope.test.map(|test| trace.tests().name(test).into_owned()),
            cluster: scope.cluster.map(|cluster| trace.clusters().name(cluster).into_owned()),
            observed_ns: end.saturating_sub(first.begin),
            total_ns: unknown.is_none().then(|| periods.iter().map(|period| period.duration_ns).sum()),
            periods,
            unknown,
        })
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

/// The time of `role`, which ends with its process, and no later than `limit`.
fn span<'r>(counter: &Counter<'_, '_>, role: &'r Role, limit: EventId) -> Option<Span<'r>> {
    let trace = counter.facts.trace();
    let end = role.end.unwrap_or(limit).min(limit);
    let ending = trace.endings().cutting(trace, role.begin, Some(end));
    let end = match ending {
        Some(ending) if counter.wish.clock == Clock::Real => ending.ns,
        Some(ending) => counter.at(ending.last)?,
        None => counter.at(end)?,
    };
    let begin = counter.at(role.begin)?;
    let is_rough = ending.is_some_and(|ending| !ending.is_exact);
    (begin <= end).then_some(Span { role, begin, end, is_rough })
}

/// A log does not show when a peer is killed. So a leader counts until another peer stands for election, unless it
/// logs more before the next leader begins.
fn end_silent_leaders(counter: &Counter<'_, '_>, spans: &mut [Span<'_>]) {
    let trace = counter.facts.trace();
    let is_leader = |span: &Span<'_>| &*span.role.role == "leader";
    let leaders = Vec::from_iter((0..spans.len()).filter(|place| is_leader(&spans[*place])));
    for (number, &place) in leaders.iter().enumerate() {
        let leader = spans[place].role;
        let next = leaders.get(number + 1).copied();
        let is_rival = |span: &&Span<'_>| &*span.role.role == "candidate" && span.role.peer != leader.peer;
        let Some(rival) = spans[place..next.unwrap_or(spans.len())].iter().find(is_rival) else { continue };
        let until = next.map_or(trace.len() as u32, |next| spans[next].role.begin.0);
        let later = (rival.role.begin.0..until).rev().map(|id| trace.event(EventId(id)));
        let last_sign =
            later.filter(|event| event.peer() == Some(leader.peer)).find_map(|event| counter.at(event.id()));
        spans[place].end = spans[place].end.min(last_sign.unwrap_or(rival.begin));
    }
}

/// The time without a leader and the time that is observed, in ns, if the run has one cluster with several peers.
pub(crate) fn time_without_leader(facts: &Facts<'_>) -> Option<(u64, u64)> {
    let counter = Counter { facts, wish: &Wish::default(), query: &Query::default() };
    let [cluster] = &Leaderless::all(&counter)[..] else { return None };
    let first = facts.roles().all().first()?.peer;
    let has_several_peers = facts.roles().all().iter().any(|role| role.peer != first);
    (has_several_peers && cluster.observed_ns > 0).then_some((cluster.total_ns?, cluster.observed_ns))
}

/// Says why the cluster of `peer` may have had a leader that the trace does not show.
fn why_unknown(counter: &Counter<'_, '_>, peer: PeerId) -> Option<String> {
    let trace = counter.facts.trace();
    let coverage = counter.facts.coverage();
    if coverage.lost || coverage.damaged {
        return Some("events are missing".to_owned());
    }
    let scope = trace.peers().scope(peer);
    let start = trace.events_of(&[Kind::PeerStart]).find(|start| start.peer() == Some(peer))?;
    let members = start.typed::<PeerStart<'_>>()?.members?;
    let has_events = |member| trace.peers().get(scope, member).is_some_and(|it| coverage.peer(it).events > 0);
    let absent = members.iter().find(|member| !has_events(*member))?;
    Some(format!("peer {} is not in the trace", names::name(&absent.to_string())))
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
