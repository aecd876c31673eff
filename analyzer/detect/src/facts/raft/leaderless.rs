//! Finds the periods in which no peer of a Raft cluster has the role of leader.
//!
//! This is what the peers have recorded. A leader that is cut off still counts until it steps down.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::{Kind, PeerStart};
use peerscope_trace::model::{Event, EventId, PeerId, PeerScope, Source, Trace};

use crate::facts::{Facts, Role};

/// The time without a leader in one cluster.
pub struct Cluster {
    /// Its test and its name.
    pub scope: PeerScope,
    /// From the first role of any peer to the end of the last.
    pub observed_ns: u64,
    /// The periods without a leader, or why those are unknown.
    pub periods: Result<Vec<Period>, Unknown>,
}

/// A period without a leader.
pub struct Period {
    /// When it begins.
    pub ts: u64,
    /// Its length.
    pub duration_ns: u64,
    /// The leader before it.
    pub after: Option<PeerId>,
    /// Whether it starts when that leader's process was last seen, so that it may really be shorter.
    pub is_rough: bool,
}

/// Why a cluster may have had a leader that the trace does not show.
pub enum Unknown {
    /// Events were lost, or a file is damaged.
    MissingEvents,
    /// The member with this id has no events.
    AbsentPeer(String),
}

impl Cluster {
    /// The length of all periods.
    pub fn total_ns(&self) -> Option<u64> {
        Some(self.periods.as_ref().ok()?.iter().map(|period| period.duration_ns).sum())
    }
}

/// The time of one role, in ns.
struct Span<'r> {
    role: &'r Role,
    begin: u64,
    end: u64,
    is_rough: bool,
}

impl Span<'_> {
    fn is(&self, role: &str) -> bool {
        &*self.role.role == role
    }
}

/// One entry for each cluster in which a peer has a role. Its times are real ones, unless they are `simulated`.
pub fn clusters(facts: &Facts<'_>, simulated: bool) -> Vec<Cluster> {
    let trace = facts.trace();
    let test_ends: BTreeMap<_, _> = trace.events_of(&[Kind::TestEnd]).map(|end| (end.test(), end.id())).collect();
    let last = EventId(trace.len().saturating_sub(1) as u32);
    let mut clusters: BTreeMap<PeerScope, Vec<Span<'_>>> = BTreeMap::new();
    for role in facts.roles().all() {
        let scope = trace.peers().scope(role.peer);
        let limit = scope.test.and_then(|_| test_ends.get(&scope.test)).copied().unwrap_or(last);
        clusters.entry(scope).or_default().extend(span(trace, role, limit, simulated));
    }
    if trace.sources().iter().all(Source::is_imported) {
        clusters.values_mut().for_each(|spans| end_silent_leaders(trace, spans));
    }
    clusters.into_iter().filter_map(|(scope, spans)| cluster(facts, scope, spans)).collect()
}

fn cluster(facts: &Facts<'_>, scope: PeerScope, mut spans: Vec<Span<'_>>) -> Option<Cluster> {
    spans.sort_by_key(|span| span.begin);
    let first = spans.first()?;
    let end = spans.iter().map(|span| span.end).max()?;
    let mut periods = Vec::new();
    let mut previous: Option<&Span<'_>> = None;
    let mut add_period = |previous: Option<&Span<'_>>, until: u64| {
        let ts = previous.map_or(first.begin, |leader| leader.end);
        if ts < until {
            let after = previous.map(|leader| leader.role.peer);
            let is_rough = previous.is_some_and(|leader| leader.is_rough);
            periods.push(Period { ts, duration_ns: until - ts, after, is_rough });
        }
    };
    for leader in spans.iter().filter(|span| span.is("leader")) {
        add_period(previous, leader.begin);
        if previous.is_none_or(|previous| leader.end > previous.end) {
            previous = Some(leader);
        }
    }
    add_period(previous, end);
    let periods = why_unknown(facts, first.role.peer).map_or(Ok(periods), Err);
    Some(Cluster { scope, observed_ns: end.saturating_sub(first.begin), periods })
}

/// The time of `role`, which ends with its process, and no later than `limit`.
fn span<'r>(trace: &Trace, role: &'r Role, limit: EventId, simulated: bool) -> Option<Span<'r>> {
    let at = |event: EventId| if simulated { trace.event(event).sim() } else { Some(trace.event(event).ts()) };
    let end = role.end.unwrap_or(limit).min(limit);
    let ending = trace.endings().cutting(trace, role.begin, Some(end));
    let end = match ending {
        Some(ending) if !simulated => ending.ns,
        Some(ending) => at(ending.last)?,
        None => at(end)?,
    };
    let begin = at(role.begin)?;
    let is_rough = ending.is_some_and(|ending| !ending.is_exact);
    (begin <= end).then_some(Span { role, begin, end, is_rough })
}

/// A log does not show when a peer is killed. So a leader counts until another peer stands for election, unless it
/// logs more before the next leader begins.
fn end_silent_leaders(trace: &Trace, spans: &mut [Span<'_>]) {
    let leaders = Vec::from_iter((0..spans.len()).filter(|place| spans[*place].is("leader")));
    for (number, &place) in leaders.iter().enumerate() {
        let leader = spans[place].role.peer;
        let next = leaders.get(number + 1).copied();
        // A peer that joins late stands for election too, until it hears from the leader.
        let gives_in = |span: &Span<'_>| {
            let next = span.role.end.and_then(|end| spans.binary_search_by_key(&end, |it| it.role.begin).ok());
            next.is_some_and(|next| spans[next].is("follower") && spans[next].role.term <= spans[place].role.term)
        };
        let is_rival = |span: &&Span<'_>| span.is("candidate") && span.role.peer != leader && !gives_in(span);
        let Some(rival) = spans[place..next.unwrap_or(spans.len())].iter().find(is_rival) else { continue };
        let until = next.map_or(trace.len() as u32, |next| spans[next].role.begin.0);
        let mut later = (rival.role.begin.0..until).map(|id| trace.event(EventId(id)));
        let last_sign = later.rfind(|event| event.peer() == Some(leader)).map(Event::ts);
        spans[place].end = spans[place].end.min(last_sign.unwrap_or(rival.begin));
    }
}

fn why_unknown(facts: &Facts<'_>, peer: PeerId) -> Option<Unknown> {
    let (trace, coverage) = (facts.trace(), facts.coverage());
    if coverage.lost || coverage.damaged {
        return Some(Unknown::MissingEvents);
    }
    let scope = trace.peers().scope(peer);
    let start = trace.events_of(&[Kind::PeerStart]).find(|start| start.peer() == Some(peer))?;
    let members = start.typed::<PeerStart<'_>>()?.members?;
    let has_events = |member| trace.peers().get(scope, member).is_some_and(|it| coverage.peer(it).events > 0);
    members.iter().find(|member| !has_events(*member)).map(|absent| Unknown::AbsentPeer(absent.to_string()))
}
