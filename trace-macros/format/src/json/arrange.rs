//! Reconstructs the structure that a JSON Lines trace may leave implicit.
//!
//! Such a file may contain several appended runs, events out of time order, consecutive tests without test ids, or peer
//! restarts without incarnation numbers. This module sorts the events and adds the missing ids.
//!
//! [`Layout`] looks for signs of these cases while the file is read. Only a file that shows one gets a second pass.

use std::collections::{HashMap, HashSet};

use super::lines::Place;
use super::scan::{Fields, Line};
use super::trouble::Troubles;
use crate::shape::{Record, Slot};
use crate::value::{FromValue, Id, Term, Value};
use crate::vocabulary::{Kind, rules};
use crate::wire::{Context, Corrupt, EventHead, Image, ImageBuilder, damage};

/// Signs of implicit structure. Events are identified by their position in the file.
#[derive(Default)]
pub(super) struct Layout {
    pub(super) events: usize,
    /// Events that the builder moved forward in time, with their own timestamps.
    late: Vec<(usize, u64, Place)>,
    /// Where the output of another process begins.
    boundaries: Vec<usize>,
    started: HashSet<Vec<u8>>,
    /// The first event of the file, without its time.
    first: Fields,
    has_restart: bool,
    has_skipped_lines: bool,
    unscoped_tests: usize,
    /// The kind and time of the previous event.
    pub(super) previous: (Option<Kind>, u64),
}

impl Layout {
    /// Notes that the next event is the first of a process.
    pub(super) fn begin_process(&mut self) {
        if !self.is_at_start() {
            self.boundaries.push(self.events);
        }
        self.started.clear();
    }

    /// Whether the next event is the first of a process.
    pub(super) fn is_at_start(&self) -> bool {
        self.boundaries.last().copied().unwrap_or(0) == self.events
    }

    /// Counts the `lost` event for skipped lines, which is no sign of anything.
    pub(super) fn lost(&mut self, ts: u64, is_late: bool, place: Place) {
        if is_late {
            self.late.push((self.events, ts, place));
        }
        self.has_skipped_lines = true;
        self.events += 1;
    }

    #[inline]
    pub(super) fn event(&mut self, line: &Line, kind: Option<Kind>, ts: u64, is_late: bool, place: Place) {
        let starts_again = kind == Some(Kind::PeerStart) && self.started.contains(&line.incarnation());
        let (has_ended, goes_back) = (self.previous.0 == Some(Kind::ProcessEnd), ts < self.previous.1);
        let content = || line.to_fields().into_iter().filter(|(name, _)| name != "ts").collect::<Fields>();
        if self.first.is_empty() {
            self.first = content();
        }
        // Each sign alone also occurs within one process.
        if has_ended && (goes_back || self.first == content()) || starts_again && (has_ended || goes_back) {
            self.begin_process();
        }
        match kind {
            Some(Kind::PeerStart) => self.has_restart |= !self.started.insert(line.incarnation()),
            Some(Kind::PeerStop) => self.has_restart |= !self.started.contains(&line.incarnation()),
            Some(Kind::TestBegin) if !line.has_test() => self.unscoped_tests += 1,
            _ => {}
        }
        if is_late {
            self.late.push((self.events, ts, place));
        }
        self.previous = (kind, ts);
        self.events += 1;
    }

    /// Rewrites `image` with explicit structure.
    pub(super) fn apply(mut self, image: Image, troubles: &mut Troubles) -> Result<Image, Corrupt> {
        if self.late.is_empty() && self.boundaries.is_empty() && !self.has_restart && self.unscoped_tests < 2 {
            return Ok(image);
        }
        let mut events = decode(&image)?;
        for (at, ts, place) in &self.late {
            (events[*at].ts, events[*at].place) = (*ts, Some(place));
        }
        self.boundaries.push(events.len());
        self.boundaries.dedup();
        number_runs(&mut events, &self.boundaries);
        let has_end = |run: &[Event<'_>]| run.iter().any(|event| event.is(Kind::ProcessEnd));
        let any_end = has_end(&events);
        let mut is_reordered = false;
        for run in events.chunk_by_mut(|one, other| one.run == other.run) {
            if any_end && !has_end(run) {
                troubles.truncated_run(run[0].run + 1);
            }
            is_reordered |= sort(run);
            number_tests(run);
            number_incarnations(run);
        }
        let mut builder = ImageBuilder::new(image.header.clone());
        // Without the string table, each event would repeat its source location.
        for id in 0..image.tables.strings.len() {
            builder.text(image.tables.strings.get(id as u64)?);
        }
        if is_reordered && self.has_skipped_lines {
            let ts = events.first().map_or(0, |event| event.ts);
            let fields = damage::unread_fields("corrupt: the times of the skipped lines are unknown", true);
            builder.unchecked_event(&EventHead { ts, ..EventHead::default() }, "lost", &fields)?;
        }
        encode(&events, builder, troubles)
    }
}

#[derive(Clone, Copy)]
struct Event<'i> {
    ts: u64,
    context: &'i Context,
    /// Overrides the task of `context`.
    task: Option<u64>,
    term: Option<Term>,
    record: Record<'i>,
    /// Known for events that are out of time order.
    place: Option<&'i Place>,
    run: u32,
    process: u32,
    /// Counts from 1; 0 if the event keeps the test that it has.
    test: u32,
    restarts: u32,
}

fn id(value: &Option<Value>) -> Option<Id<'_>> {
    match value.as_ref()? {
        Value::U64(number) => Some(Id::Number(*number)),
        Value::I64(number) => Some(Id::Negative(*number)),
        Value::Text(text) => Some(Id::Text(text)),
        _ => None,
    }
}

impl<'i> Event<'i> {
    fn is(&self, kind: Kind) -> bool {
        self.record.kind() == Some(kind)
    }

    fn field<T: FromValue<'i>>(&self, name: &str) -> Option<T> {
        T::from_value(self.record.fields().find(|(other, ..)| *other == name)?.2)
    }

    fn task(&self) -> Option<Id<'i>> {
        self.task.map(Id::Number).or(id(&self.context.task))
    }

    fn client(&self) -> Option<Id<'i>> {
        (self.is(Kind::OpCall) || self.is(Kind::OpReturn)).then(|| self.field("client"))?
    }

    fn peer(&self) -> Option<[Option<Id<'i>>; 3]> {
        let Context { test, cluster, peer, .. } = self.context;
        peer.is_some().then(|| [test, cluster, peer].map(id))
    }

    fn has_incarnation(&self) -> bool {
        id(&self.context.incarnation).is_some_and(|inc| inc != Id::Number(0))
    }
}

fn decode(image: &Image) -> Result<Vec<Event<'_>>, Corrupt> {
    let (mut events, tables) = (Vec::new(), &image.tables);
    for chunk in &image.chunks {
        for raw in image.records(chunk) {
            let raw = raw?;
            let shape = tables.shapes.get(raw.shape.into()).ok_or(Corrupt("undefined shape id"))?;
            let context =
                raw.context.and_then(|id| tables.contexts.get(id.into())).ok_or(Corrupt("undefined context id"))?;
            let record = Record::new(shape, &chunk.payload[raw.values], &tables.strings);
            let (ts, task, term) = (raw.ticks, raw.task, raw.term);
            events.push(Event {
                ts,
                context,
                task,
                term,
                record,
                place: None,
                run: 0,
                process: 0,
                test: 0,
                restarts: 0,
            });
        }
    }
    Ok(events)
}

/// Assigns the processes that end at `ends` to runs. A process continues the run if it restarts a peer, or if it has
/// only new peers and clients. Restarts and new runs are moved after what precedes them.
fn number_runs(events: &mut [Event<'_>], ends: &[usize]) {
    let mut known = HashSet::new();
    let (mut start, mut run, mut run_shift, mut latest, mut previous_end) = (0, 0, 0, 0_u64, 0_u64);
    for (process, end) in (0..).zip(ends) {
        let part = &mut events[std::mem::replace(&mut start, *end)..*end];
        let actors: HashSet<_> =
            part.iter().map(|it| (it.peer(), it.client())).filter(|it| *it != (None, None)).collect();
        let first = part.iter().map(|event| event.ts).min().unwrap_or(0);
        let is_restart = part.iter().find(|event| event.peer().is_some()).is_some_and(|event| {
            let how = event.field("how").or((actors.len() == 1).then_some("restarted"));
            event.has_incarnation() || event.is(Kind::PeerStart) && how == Some("restarted")
        });
        let is_parallel = actors.is_disjoint(&known) && !(actors.is_empty() && known.is_empty());
        let shift = if process == 0 || is_parallel {
            run_shift
        } else if is_restart {
            previous_end.saturating_sub(first)
        } else {
            (run, run_shift, known) = (run + 1, latest.saturating_sub(first), HashSet::new());
            run_shift
        };
        known.extend(actors);
        for event in part {
            (event.run, event.process, event.ts) = (run, process, event.ts.saturating_add(shift));
            (previous_end, latest) = (event.ts, latest.max(event.ts));
        }
    }
}

/// Sorts a run by time, unless its clock is less credible than its line order. Returns whether the order changed.
fn sort(run: &mut [Event<'_>]) -> bool {
    if run.is_sorted_by_key(|event| event.ts) {
        return false;
    }
    let latest = run.iter().map(|event| event.ts).max().unwrap_or(0);
    let (mut tasks, mut clients) = (HashMap::new(), HashMap::new());
    let mut keys = Vec::with_capacity(run.len());
    for event in run.iter_mut() {
        let mut rank = 0;
        if event.is(Kind::ProcessEnd) {
            (event.ts, rank) = (latest, u32::MAX);
        } else if let Some(client) = event.client() {
            // At equal times calls come first, so that the operations of different clients overlap.
            let tied = clients.get(&client).filter(|(ts, _)| *ts == event.ts);
            rank = tied.map_or(u32::from(event.is(Kind::OpReturn)), |(_, rank)| rank + 1);
            clients.insert(client, (event.ts, rank));
        } else if event.is(Kind::Lost) {
            // It has the time of another task's line.
        } else if tasks.insert((event.process, event.peer(), event.task()), event.ts) > Some(event.ts) {
            return false;
        }
        keys.push((event.ts, rank));
    }
    let mut order: Vec<usize> = (0..run.len()).collect();
    order.sort_by_key(|at| keys[*at]);
    let is_credible = effects_without_cause(order.iter().map(|at| &run[*at])) <= effects_without_cause(run.iter());
    if is_credible {
        let sorted: Vec<_> = order.into_iter().map(|at| run[at]).collect();
        run.copy_from_slice(&sorted);
    }
    is_credible
}

/// Counts the receives that precede their send, and the returns that precede their call.
fn effects_without_cause<'i>(events: impl Iterator<Item = &'i Event<'i>>) -> usize {
    const PAIRS: [(Kind, Kind, &str); 4] = [
        (Kind::RpcSend, Kind::RpcRecv, "rpc"),
        (Kind::RpcReply, Kind::RpcReturn, "rpc"),
        (Kind::MsgSend, Kind::MsgRecv, "msg"),
        (Kind::OpCall, Kind::OpReturn, "client"),
    ];
    let (mut open, mut count) = (HashSet::new(), 0);
    for event in events {
        for (cause, effect, field) in PAIRS {
            if event.is(cause) {
                open.insert((cause, event.field::<Id<'_>>(field)));
            } else if event.is(effect) {
                count += usize::from(!open.remove(&(cause, event.field(field))));
            }
        }
    }
    count
}

/// Separates consecutive tests if no event names its test. Overlapping tests stay together, as do tests that use the
/// peers that an earlier one started.
fn number_tests(run: &mut [Event<'_>]) {
    if run.iter().any(|event| event.context.test.is_some()) {
        return;
    }
    let mut unended: HashMap<Option<&str>, usize> = HashMap::new();
    run.iter()
        .filter(|event| event.is(Kind::TestEnd))
        .for_each(|end| *unended.entry(end.field("name")).or_default() += 1);
    let (mut starts, mut open, mut setup) = (Vec::new(), 0_usize, None);
    let mut is_between = false;
    for (at, event) in run.iter().enumerate() {
        if event.is(Kind::TestBegin) {
            starts.extend((open == 0).then_some(setup.take().unwrap_or(at)));
            if let Some(ends @ 1..) = unended.get_mut(&event.field("name")) {
                (*ends, open) = (*ends - 1, open + 1);
            }
            is_between = false;
        } else if event.is(Kind::TestEnd) {
            open = open.saturating_sub(1);
            is_between = open == 0;
        } else if is_between && event.is(Kind::PeerStart) {
            setup.get_or_insert(at);
        }
    }
    if starts.len() < 2 {
        return;
    }
    starts[0] = 0;
    starts.push(run.len());
    let (mut test, mut has_cluster) = (0, false);
    for range in starts.windows(2) {
        let part = &mut run[range[0]..range[1]];
        let starts_peers = part.iter().any(|it| it.is(Kind::PeerStart) && it.field("how") != Some("restarted"));
        test += u32::from(starts_peers || !has_cluster);
        has_cluster |= starts_peers;
        part.iter_mut().for_each(|event| event.test = test);
    }
}

/// Counts the restarts of peers that do not count them in `inc`.
fn number_incarnations(run: &mut [Event<'_>]) {
    let counted: HashSet<_> = run.iter().filter(|event| event.has_incarnation()).filter_map(Event::peer).collect();
    // By peer: its restarts, and whether it has been running.
    let mut peers: HashMap<_, (u32, bool)> = HashMap::new();
    for event in run {
        let Some(peer) = event.peer().filter(|peer| !counted.contains(peer)) else { continue };
        let (restarts, has_run) = peers.entry((event.test, peer)).or_default();
        *restarts += u32::from(*has_run && event.is(Kind::PeerStart) && event.field("how") != Some("attached"));
        *has_run |= event.is(Kind::PeerStart) || event.is(Kind::PeerStop);
        event.restarts = *restarts;
    }
}

fn encode(events: &[Event<'_>], mut builder: ImageBuilder, troubles: &mut Troubles) -> Result<Image, Corrupt> {
    let has_runs = events.last().is_some_and(|event| event.run > 0);
    // By id: the scope that used it last, and how many have. Later scopes get a suffix.
    let mut users = HashMap::new();
    let suffixed = |id: Id<'_>, earlier: u32| match earlier {
        0 => Value::from(id),
        _ => Value::Text(format!("{id}#{}", earlier + 1)),
    };
    for event in events {
        let mut context = event.context.clone();
        context.task = event.task().map(|task| suffixed(task, event.process));
        context.test = match id(&event.context.test).or((event.test > 0).then_some(Id::Number(event.test.into()))) {
            Some(test) => Some(suffixed(test, event.run)),
            None => has_runs.then(|| Value::Text(format!("run {}", event.run + 1))),
        };
        if event.restarts > 0 {
            context.incarnation = Some(Value::U64(event.restarts.into()));
        }
        let fields = event.record.fields().map(|(name, slot, value)| {
            let value = match Id::from_value(value).filter(|_| matches!(slot, Slot::Own(_)) && !event.is(Kind::Log)) {
                Some(id) if rules::PROCESS_IDS.contains(&name) => suffixed(id, event.process),
                Some(id) if matches!(name, "rpc" | "msg" | "client") => {
                    let scope = (event.run, event.test);
                    let (last, earlier) = users.entry((name, id)).or_insert((scope, 0));
                    *earlier += u32::from(std::mem::replace(last, scope) != scope);
                    suffixed(id, *earlier)
                }
                _ => value.to_value(),
            };
            (name, value)
        });
        let head = EventHead { ts: event.ts, context, term: event.term };
        if builder.unchecked_event(&head, event.record.kind_name(), &fields.collect::<Vec<_>>())?
            && let Some(place) = event.place
        {
            troubles.backwards(*place);
            if event.client().is_some() {
                let why = || ("`ts` of a client operation goes backwards".into(), "use one monotonic clock".into());
                troubles.ambiguous(Kind::OpCall, "ts", *place, why);
            }
        }
    }
    Ok(builder.finish())
}
