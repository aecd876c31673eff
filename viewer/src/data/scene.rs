//! Defines [`Scene`], the timeline of a whole trace as plain data: groups of lanes, the messages between them, and the
//! periods in which events are missing.
//!
//! A scene does not depend on the zoom level or the window size. Each frame draws the part of it that is visible.

mod exchange;
pub mod fate;

mod index;
mod legs;
mod marks;
mod missing;
mod occupancy;
mod outages;
#[cfg(test)]
mod render;
mod restriction;
mod routes;

#[cfg(test)]
mod tests;
mod ties;
mod time;

use std::collections::BTreeMap;
use std::ops::Range;
use std::panic::resume_unwind;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

use peerscope_detect::facts::Facts;
use peerscope_detect::finding::Severity;
use peerscope_report::report::Report;
use peerscope_trace::model::{EventId, LockId, MessageId, PeerId, RpcId, TestId, Trace};

pub use self::exchange::Exchange;
pub use self::fate::Fate;
use self::index::Index;
pub use self::legs::Legs;
pub use self::marks::{Mark, Marks};
pub use self::outages::Outages;
pub(crate) use self::restriction::Matches;
use self::restriction::Restriction;

pub use self::ties::{Tie, Ties};
use crate::data::fold::Fold;
use crate::data::lane::{Block, Lane, Look, Subject};
use crate::data::lanes::material::Material;
use crate::data::lanes::shelf::{Shelf, shelf};
use crate::data::lanes::{BUILDERS, Builder, OF_OUTLINES, Whose, build, shown, strips};
use crate::time::axis::{Axis, Places, Times};
use crate::time::quiet::{Quiet, lively};
use crate::time::timescale::Span;

/// The lanes of one peer, of the tests, of a cluster's leaders, or of everything without a peer.
#[derive(Debug)]
pub struct Group {
    /// The heading, such as "peer 0".
    pub label: String,
    /// The label without the test.
    pub name: String,
    /// The test that the peer runs in.
    pub test: Option<TestId>,
    /// The peer that owns the lanes.
    pub peer: Option<PeerId>,
    /// Indexes into [`Scene::lanes`].
    pub lanes: Range<usize>,
}

/// The id of an RPC or of a one-way message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Message {
    /// The request or the reply of an RPC.
    Rpc(RpcId),
    /// A one-way message. Values in channels and messages without ids are numbered after those that have ids.
    OneWay(MessageId),
}

/// One direction of a message, drawn as one arrow: a request to its handler, or a reply to its caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leg {
    /// The event that sent it.
    pub from: EventId,
    /// The event that received it, or `None` if it never arrived.
    pub to: Option<EventId>,
    /// The message's id.
    pub message: Message,
    /// Whether it is a reply.
    pub is_reply: bool,
    /// The outcome of its delivery.
    pub fate: Fate,
}

impl Leg {
    /// Whether it has no id, and its send is only a guess.
    pub fn is_guess(&self) -> bool {
        self.fate == Fate::Unknown && matches!(self.message, Message::OneWay(_))
    }
}

/// All legs from one peer to another, in the order in which they were sent.
#[derive(Debug)]
pub struct Route {
    /// The sender.
    pub from: Option<PeerId>,
    /// The recipient.
    pub to: Option<PeerId>,
    /// The messages.
    pub legs: Legs,
    /// The level-of-detail index of the legs. A leg lasts from send to arrival, and has no duration if it never
    /// arrived.
    pub fold: Fold,
}

/// A period in which events are missing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Missing {
    /// The affected peer, or `None` if the gap is not specific to a peer.
    pub peer: Option<PeerId>,
    /// The index in [`Scene::lanes`] of the only affected lane, if the gap concerns a task without a peer.
    pub lane: Option<usize>,
    /// Whether the gap's position is known. If not, events may be missing anywhere in `span`.
    pub is_placed: bool,
    /// The period, in ns. It starts at the end of the trace if the rest of the run is missing.
    pub span: Span,
    /// The explanation shown to the user.
    pub why: String,
}

/// How many columns [`Scene::activity`] has.
pub const ACTIVITY_COLUMNS: usize = 2048;

/// The timeline of a run, as plain data.
#[derive(Debug)]
pub struct Scene {
    /// The groups in display order. Together they contain all lanes.
    pub groups: Vec<Group>,
    /// The lanes, group by group.
    pub lanes: Vec<Lane>,
    /// The messages, sorted by sender and recipient.
    pub routes: Vec<Route>,
    /// What the user's filter leaves, if there is one.
    restriction: Option<Restriction>,
    /// When each peer was down or unreachable.
    pub outages: BTreeMap<PeerId, Outages>,
    /// The edges between tasks other than messages: spawns, joins, wakeups and handoffs.
    pub ties: Ties,
    /// The gaps in the trace.
    pub missing: Vec<Missing>,
    /// From the first event to the last, on the time axis.
    pub span: Span,
    /// The same range in clock time, which labels use on every axis.
    pub time: Span,
    /// The part of `span` that "fit" shows. It is shorter only if the program hung and recorded nothing until it was
    /// stopped.
    pub lively: Span,
    /// The witnesses of all findings, once there is a report.
    pub marks: Marks,
    /// The number of events in each of the [`ACTIVITY_COLUMNS`] equal slices of `lively`. The last slice includes all
    /// later events. An outline may have another number of slices.
    pub activity: Vec<u32>,
    /// The periods without events, in time order, except those that are very short relative to the trace. Empty on an
    /// axis that is not to scale.
    pub quiet: Vec<Span>,
    /// The lanes that summarize spawn sites, in ascending order.
    pub sites: Vec<usize>,
    index: Index,

    places: Option<Places>,
    version: u64,
}

impl Scene {
    /// Builds the scene on the real-time axis. Findings are added later, by [`Scene::mark`].
    pub fn new(facts: &Facts<'_>) -> Scene {
        Scene::on(Axis::Real, facts)
    }

    /// Builds the scene on `axis`, or on the real-time axis if the run has no data for `axis`.
    pub fn on(axis: Axis, facts: &Facts<'_>) -> Scene {
        Scene::of(facts, BUILDERS, Places::new(axis, facts.trace()), None)
    }

    /// Builds the scene of an outline, which has only tests and roles. `density` holds the event counts of equal time
    /// slices of the full run.
    pub fn outline(facts: &Facts<'_>, density: &[u32]) -> Scene {
        Scene::of(facts, OF_OUTLINES, None, Some(density))
    }

    fn of(facts: &Facts<'_>, builders: &[Builder], places: Option<Places>, density: Option<&[u32]>) -> Scene {
        let trace = facts.trace();
        let is_adjusted = places.as_ref().is_some_and(|places| places.axis().is_adjusted());
        let (real, times) = (Times::new(trace, 0), Times::new(trace, 0).on(places.as_ref(), 0));
        let span = span(trace, times);
        let time = if is_adjusted { self::span(trace, real) } else { span };
        let times = times.on(places.as_ref(), span.end);
        let clock = if is_adjusted { Times::new(trace, time.end) } else { times };
        let threads = threads(trace);
        let (whose, built, shared, (routes, ties, (lively, activity, quiet))) = thread::scope(|scope| {
            // This work does not need the `Material`, so it can run in parallel with building the lanes.
            let others = move || match density {
                // An outline has no messages and no quiet periods.
                Some(density) => (Vec::new(), Ties::default(), (span, density.to_vec(), Vec::new())),
                None => {
                    let activity = activity(times, trace.len(), span);
                    (routes::routes(facts, times), Ties::new(facts), activity)
                }
            };
            let apart = (threads > 1).then(|| scope.spawn(others));
            let material = Material::new(facts, times, clock);
            let whose = material.groups();
            let mut built = build(&material, &whose, threads, builders);
            let others = apart.map_or_else(others, |apart| apart.join().unwrap_or_else(|panic| resume_unwind(panic)));
            for (peer, lanes) in whose.iter().zip(&mut built).filter_map(|(whose, lanes)| Some((whose.peer()?, lanes)))
            {
                strips::messages(&material, peer, ticks(&others.0, peer), lanes);
            }
            (whose, built, material.shared(), others)
        });
        let (mut groups, mut lanes) = (Vec::new(), Vec::new());
        for (whose, mut own) in whose.into_iter().zip(built).filter(|(_, own)| !own.is_empty()) {
            let first = lanes.len();
            lanes.append(&mut own);
            let test = match whose {
                Whose::Peer(peer) | Whose::Leaders(peer) => trace.peers().scope(peer).test,
                Whose::Tests | Whose::Nobody => None,
            };
            let (name, label) = (label(trace, whose, None), label(trace, whose, test));
            groups.push(Group { label, name, test, peer: whose.peer(), lanes: first..lanes.len() });
        }
        lanes.shrink_to_fit();
        let index = Index::new(trace, &lanes, shared);
        let missing = missing::missing(facts, times, span, &index);
        let outages = Outages::by_peer(trace, times);
        let (marks, version) = (Marks::default(), new_version());
        let quiet = if is_adjusted { Vec::new() } else { quiet };
        let sites = (0..lanes.len()).filter(|lane| matches!(lanes[*lane].subject, Subject::Site { .. })).collect();
        Scene {
            sites,
            missing,
            index,
            groups,
            lanes,
            routes,
            restriction: None,
            outages,
            ties,
            span,
            time,
            lively,
            marks,
            activity,
            quiet,
            places,
            version,
        }
    }

    /// Adds a mark for each witness of the report's findings.
    pub fn mark(&mut self, trace: &Trace, report: &Report) {
        let findings = report.findings.iter();
        let witnesses =
            findings.flat_map(|finding| finding.witnesses.iter().map(|seen| (seen.event, finding.severity)));
        let mut witnesses: Vec<(EventId, Severity)> = witnesses
            .filter(|(event, _)| (*event as usize) < trace.len())
            .map(|(event, severity)| (EventId(event), severity))
            .collect();
        // The worst severity sorts first, so `dedup_by_key` keeps it.
        witnesses.sort_unstable();
        witnesses.dedup_by_key(|(event, _)| *event);
        let mark = |(event, severity)| Some(Mark { event, lane: self.lane_of(trace, event)? as u32, severity });
        let marks = witnesses.into_iter().filter_map(mark).collect();
        self.marks = Marks::new(marks, &self.groups, self.times(trace));
        for site in &self.sites {
            self.marks.summarize(*site, self.members(*site));
        }
        self.restriction = None;
        self.version = new_version();
    }

    /// A cache key. It is unique to this scene, and changes when findings are marked or the filter changes.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// The index of the lane that `event` belongs on.
    pub fn lane_of(&self, trace: &Trace, event: EventId) -> Option<usize> {
        match shelf(trace.event(event)) {
            Shelf::Test(test) => self.index.test(test),
            Shelf::Role(peer) => self.lane_of_role(peer),
            Shelf::Client(client) => self.index.thing(Subject::Client(client)),
            Shelf::Task(_) => self.index.task(trace.event(event)),
            Shelf::Untasked(peer) => self.index.untasked(peer),
        }
    }

    /// The lanes that show `event`: its own, and that of the lock, channel or variable that it operates on.
    pub fn lanes_of(&self, trace: &Trace, event: EventId) -> Vec<usize> {
        let of_thing = index::thing_of(trace.event(event)).and_then(|thing| self.index.thing(thing));
        let mut lanes: Vec<usize> = self.lane_of(trace, event).into_iter().chain(of_thing).collect();
        lanes.dedup();
        lanes
    }

    /// The group that contains `lane`.
    pub fn group_of(&self, lane: usize) -> Option<usize> {
        let group = self.groups.partition_point(|group| group.lanes.end <= lane);
        (group < self.groups.len()).then_some(group)
    }

    /// The lanes that fold into `lane`: none unless it summarizes a spawn site.
    pub fn members(&self, lane: usize) -> Range<usize> {
        match self.lanes.get(lane).map(|lane| lane.subject) {
            Some(Subject::Site { lanes }) => lane + 1..lane + 1 + lanes as usize,
            _ => 0..0,
        }
    }

    /// The summary into which `lane` folds.
    pub fn site_of(&self, lane: usize) -> Option<usize> {
        let before = &self.sites[..self.sites.partition_point(|site| *site < lane)];
        before.last().copied().filter(|site| self.members(*site).contains(&lane))
    }

    /// The lane of `lock`; `None` if it was never acquired or waited for.
    pub fn lane_of_lock(&self, lock: LockId) -> Option<usize> {
        self.index.lock(lock)
    }

    /// The peer's own lane, or `None` if it has no Raft events, messages or locks.
    pub fn lane_of_role(&self, peer: PeerId) -> Option<usize> {
        self.index.role(peer)
    }
}

fn routes_from(routes: &[Route], peer: Option<PeerId>) -> Range<usize> {
    routes.partition_point(|route| route.from < peer)..routes.partition_point(|route| route.from <= peer)
}

/// A mark for each message that `peer` is known to have sent.
fn ticks(routes: &[Route], peer: PeerId) -> impl Iterator<Item = Block> {
    let legs = routes[routes_from(routes, Some(peer))].iter().flat_map(|route| route.legs.iter());
    // A leg without a recorded send begins at its receipt.
    let sent = legs.filter(|leg| leg.to != Some(leg.from));
    sent.map(|leg| Block::point(leg.from, if leg.fate.is_lost() { Look::Lost } else { Look::Sent }))
}

fn new_version() -> u64 {
    static LAST: AtomicU64 = AtomicU64::new(0);
    LAST.fetch_add(1, Ordering::Relaxed) + 1
}

/// The number of threads worth using to build the lanes.
fn threads(trace: &Trace) -> usize {
    const WORTH_A_THREAD: usize = 100_000;
    let cores = thread::available_parallelism().map_or(1, |cores| cores.get());
    cores.min(1 + trace.len() / WORTH_A_THREAD).min(4)
}

/// The time range from the first event to the last.
fn span(trace: &Trace, times: Times<'_>) -> Span {
    let (begin, end) = times.all().fold((i64::MAX, i64::MIN), |(begin, end), at| (begin.min(at), end.max(at)));
    if trace.is_empty() { Span::new(0, 1) } else { Span::new(begin, end) }
}

/// Returns the range that "fit" shows, the event count of each of its columns, and the periods without events.
fn activity(times: Times<'_>, events: usize, span: Span) -> (Span, Vec<u32>, Vec<Span>) {
    let mut quiet = Quiet::new(span);
    let counts = counts(times.all().inspect(|at| quiet.event(*at)), span);
    let quiet = quiet.finish();
    let lively = lively(span, &quiet, events, |at| events - (times.first_since(at).0 as usize).min(events));
    let counts = if lively == span { counts } else { self::counts(times.all(), lively) };
    (lively, counts, quiet)
}

fn counts(times: impl Iterator<Item = i64>, span: Span) -> Vec<u32> {
    let mut counts = vec![0_u32; ACTIVITY_COLUMNS];
    let columns_per_ns = ACTIVITY_COLUMNS as f64 / span.length() as f64;
    for at in times {
        let column = (at.saturating_sub(span.begin) as f64 * columns_per_ns) as usize;
        counts[column.min(ACTIVITY_COLUMNS - 1)] += 1;
    }
    counts
}

/// The heading of a group.
fn label(trace: &Trace, whose: Whose, test: Option<TestId>) -> String {
    let (peer, mut label) = match whose {
        Whose::Tests => return "tests".to_owned(),
        Whose::Nobody => return if trace.peers().is_empty() { "tasks and locks" } else { "no peer" }.to_owned(),
        Whose::Leaders(peer) => (peer, "leader".to_owned()),
        Whose::Peer(peer) => (peer, format!("peer {}", shown(&trace.peers().name(peer)))),
    };
    let scope = trace.peers().scope(peer);
    if let Some(test) = test.filter(|_| trace.tests().len() > 1) {
        label.push_str(&format!(" · test \"{}\"", shown(&trace.tests().name(test))));
    }
    if let Some(cluster) = scope.cluster.filter(|_| trace.clusters().len() > 1) {
        label.push_str(&format!(" · cluster {}", shown(&trace.clusters().name(cluster))));
    }
    label
}
