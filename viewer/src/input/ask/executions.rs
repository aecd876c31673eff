//! Reads the answer of `peerscope print`, and finds each execution's peer and place in the open trace.

use std::collections::BTreeMap;

use peerscope_trace::model::{EventId, PeerId, SourceId, Trace};
use peerscope_trace::value::Id;
use serde::Deserialize;

use super::Noted;
use crate::data::scene::Scene;
use crate::data::words::names;
use crate::time::axis::Axis;

/// The most characters of a name or value that are kept.
const MAX_VALUE: usize = 2_000;

#[derive(Deserialize)]
struct Printed {
    executions: Vec<PrintedExecution>,
    /// How many there are in the range of time, including those that are not listed.
    matched: usize,
    notes: Vec<String>,
}

#[derive(Deserialize)]
struct PrintedExecution {
    ts: u64,
    task: Option<u64>,
    cluster: Option<String>,
    peer: Option<String>,
    term: Option<u64>,
    after: Option<usize>,
    outcome: Option<bool>,
    values: Vec<PrintedValue>,
}

#[derive(Deserialize)]
struct PrintedValue {
    name: String,
    text: String,
    is_write: bool,
}

/// One execution of a line.
pub(crate) struct Execution {
    /// Its time on the trace's clock, in ns.
    pub(crate) ts: i64,
    /// The last event before it.
    pub(crate) after: Option<EventId>,
    /// The last event of its task before it, or else `after`.
    pub(crate) event: Option<EventId>,
    pub(crate) peer: Option<PeerId>,
    /// Its peer, as `CLUSTER/PEER` if the run has several clusters. Escaped.
    pub(crate) author: String,
    pub(crate) term: Option<u64>,
    pub(crate) outcome: Option<bool>,
    /// `x=1` for each value that it read, and `x ← 2` for each that it wrote. Escaped.
    pub(crate) values: Vec<String>,
}

impl Execution {
    /// Its position on the axis of `scene`.
    pub(crate) fn place(&self, scene: &Scene, trace: &Trace) -> i64 {
        match scene.axis() {
            Axis::Real | Axis::Compressed => scene.place(trace, self.ts),
            // Only events have a position on these.
            Axis::Simulated | Axis::Causal => self.after.map_or(scene.span.begin, |it| scene.times(trace).at(it)),
        }
    }
}

/// Indexes into [`Executions::all`], in ascending order. A rare outcome would vanish among the others in one list.
#[derive(Default)]
pub(crate) struct ByOutcome {
    pub(crate) false_ones: Vec<usize>,
    pub(crate) others: Vec<usize>,
}

impl ByOutcome {
    fn add(&mut self, index: usize, outcome: Option<bool>) {
        if outcome == Some(false) { self.false_ones.push(index) } else { self.others.push(index) }
    }
}

/// The executions of one line.
pub(crate) struct Executions {
    /// In the order of time.
    pub(crate) all: Vec<Execution>,
    /// How many earlier ones are not listed.
    pub(crate) left_out: usize,
    pub(crate) of_all_peers: ByOutcome,
    pub(crate) by_peer: BTreeMap<Option<PeerId>, ByOutcome>,
    /// The number of characters in the longest [`Execution::author`].
    pub(crate) longest_author: usize,
    pub(crate) has_terms: bool,
    pub(crate) has_outcomes: bool,
    notes: Vec<String>,
}

impl Executions {
    /// The answer is about the test that has recorded `file`.
    pub(super) fn parse(json: &[u8], trace: &Trace, file: SourceId) -> Result<Executions, String> {
        let printed: Printed = serde_json::from_slice(json).map_err(|error| super::unreadable("print", &error))?;
        let locator = Locator::new(trace, file);
        let mut all = Vec::from_iter(printed.executions.iter().map(|printed| locator.locate(printed)));
        // The timeline finds the visible ones by binary search.
        all.sort_by_key(|execution| (execution.ts, execution.after));
        let mut of_all_peers = ByOutcome::default();
        let mut by_peer = BTreeMap::<_, ByOutcome>::new();
        for (index, execution) in all.iter().enumerate() {
            of_all_peers.add(index, execution.outcome);
            by_peer.entry(execution.peer).or_default().add(index, execution.outcome);
        }
        Ok(Executions {
            left_out: printed.matched.saturating_sub(all.len()),
            of_all_peers,
            by_peer,
            longest_author: all.iter().map(|it| it.author.chars().count()).max().unwrap_or(0),
            has_terms: all.iter().any(|it| it.term.is_some()),
            has_outcomes: all.iter().any(|it| it.outcome.is_some()),
            notes: super::escaped(&printed.notes),
            all,
        })
    }

    /// The index of the first execution after `event`, which is the length of the list if there is none.
    pub(crate) fn first_after(&self, event: EventId) -> usize {
        self.all.partition_point(|execution| execution.after < Some(event))
    }
}

impl Noted for Executions {
    fn notes(&self) -> &[String] {
        &self.notes
    }
}

/// Translates from the replay, which has one file, to the open trace, which may have those of several tests.
struct Locator<'t> {
    trace: &'t Trace,
    file: SourceId,
    /// The events of that file.
    events: Vec<EventId>,
    /// By the names of the cluster and the peer. Each test has its own peers.
    peers: BTreeMap<(Option<String>, String), Vec<PeerId>>,
}

impl<'t> Locator<'t> {
    fn new(trace: &'t Trace, file: SourceId) -> Locator<'t> {
        let events = trace.events().filter(|event| event.source() == file).map(|event| event.id()).collect();
        let mut peers = BTreeMap::<_, Vec<_>>::new();
        for peer in trace.peers().ids() {
            let cluster = trace.peers().scope(peer).cluster.map(|it| trace.clusters().name(it).into_owned());
            peers.entry((cluster, trace.peers().name(peer).into_owned())).or_default().push(peer);
        }
        Locator { trace, file, events, peers }
    }

    fn locate(&self, printed: &PrintedExecution) -> Execution {
        let after = self.last_event(printed);
        let task = printed.task.and_then(|task| self.trace.tasks().get(self.file, Id::Number(task)));
        let own_event =
            after.zip(task).and_then(|(it, task)| self.trace.task_events(task).before(EventId(it.0 + 1)).last());
        let event = own_event.or(after);
        let ts = match after.map(|after| self.trace.event(after)) {
            Some(after) => after.ts().saturating_add(printed.ts.saturating_sub(after.own_ts())),
            None => printed.ts.saturating_add(self.trace.source(self.file).begin_ns),
        };
        Execution {
            ts: i64::try_from(ts).unwrap_or(i64::MAX),
            after,
            event,
            peer: self.peer(printed, event),
            author: self.author(printed),
            term: printed.term,
            outcome: printed.outcome,
            values: printed.values.iter().map(PrintedValue::describe).collect(),
        }
    }

    /// Several events can have the same time, so `after` is more exact than `ts`. But it numbers the events of the
    /// replay, which may have differed from the run. So it only chooses among those that the time allows.
    fn last_event(&self, printed: &PrintedExecution) -> Option<EventId> {
        let time_of = |event: &EventId| self.trace.event(*event).own_ts();
        let latest = self.events.partition_point(|event| time_of(event) <= printed.ts).checked_sub(1)?;
        let earliest = self.events[..=latest].partition_point(|event| time_of(event) < printed.ts).saturating_sub(1);
        Some(self.events[printed.after.unwrap_or(0).clamp(earliest, latest)])
    }

    fn peer(&self, printed: &PrintedExecution, near: Option<EventId>) -> Option<PeerId> {
        let namesakes = self.peers.get(&(printed.cluster.clone(), printed.peer.clone()?))?;
        let test = near.and_then(|near| self.trace.event(near).test());
        let in_test = namesakes.iter().find(|peer| self.trace.peers().scope(**peer).test == test);
        in_test.or(namesakes.first()).copied()
    }

    fn author(&self, printed: &PrintedExecution) -> String {
        let Some(peer) = printed.peer.as_deref().map(names::name) else { return String::new() };
        match &printed.cluster {
            Some(cluster) if self.trace.clusters().len() > 1 => format!("{}/{peer}", names::name(cluster)),
            _ => peer,
        }
    }
}

impl PrintedValue {
    fn describe(&self) -> String {
        let sign = if self.is_write { " ← " } else { "=" };
        format!("{}{sign}{}", names::safe(&self.name, MAX_VALUE), names::safe(&self.text, MAX_VALUE))
    }
}
