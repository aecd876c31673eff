//! The output of `peerscope info`: a summary of a trace. It shows where the trace was recorded, its peers, tests, locks
//! and event counts, and which data is missing.

use std::collections::BTreeMap;
use std::io::{self, Write};

use peerscope_detect::facts::trace::stacks::STACKS_KEY;
use peerscope_detect::facts::{Facts, Hold, WaitOn};
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Dense, PeerId, TaskId, Trace};
use peerscope_trace::read::Problem;
use peerscope_trace::text::count;
use peerscope_trace::text::duration::{is_unix_time, ms};
use rustc_hash::FxHashSet;
use serde::Serialize;

use super::panics::{self, PanicNote};
use super::style::{Ink, Pen, Style};
use super::{ClockNote, TraceNote, build};

/// A summary of a trace.
#[derive(Clone, Debug)]
pub struct Info {
    traces: Vec<TraceNote>,
    headers: Vec<Vec<(String, String)>>,
    events: usize,
    ns: u64,
    peers: Vec<PeerInfo>,
    tests: Vec<String>,
    locks: Vec<LockInfo>,
    kinds: Vec<(String, usize)>,
    lost_events: u64,
    /// Whether a part of a file could not be read, so that more events may be lost.
    is_damaged: bool,
    /// The number of RPC ids that more than one request used. Their requests and replies cannot be matched reliably.
    rpcs_sent_twice: usize,
    panics: Vec<PanicNote>,
    /// Tasks that have neither ended nor begun a wait that the trace shows: they run, or hang in something untracked.
    open_without_wait: usize,
    /// Remarks that do not affect the analysis, such as unknown event kinds.
    notes: Vec<String>,
}

/// A summary of a run.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "info"))]
pub(crate) struct InfoDto<'r> {
    version: u32,
    traces: Vec<super::json::TraceDto<'r>>,
    /// The header of each file.
    headers: Vec<BTreeMap<&'r str, &'r str>>,
    events: usize,
    /// The duration of the run.
    ns: u64,
    lost_events: u64,
    /// The number of RPC ids that were used for more than one request.
    rpcs_sent_twice: usize,
    panics: &'r [PanicNote],
    /// The number of tasks that have not ended, and wait for nothing that is tracked.
    open_without_wait: usize,
    notes: &'r [String],
    peers: &'r [PeerInfo],
    tests: &'r [String],
    locks: &'r [LockInfo],
    /// The number of events of each kind.
    kinds: BTreeMap<&'r str, usize>,
}

#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct PeerInfo {
    id: String,
    name: String,
    test: Option<String>,
    cluster: Option<String>,
    events: usize,
    incarnations: u64,
    first_term: Option<u64>,
    last_term: Option<u64>,
}

#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct LockInfo {
    id: String,
    name: String,
    /// The peer that owns the lock, which is the one that acquired it most often.
    peer: Option<String>,
    holds: usize,
    waits: usize,
    longest_hold_ns: u64,
}

impl Info {
    /// Summarizes `trace`. `problems` and `notes` are those returned when it was read.
    pub fn new(trace: &Trace, problems: &[Problem], notes: Vec<String>) -> Info {
        let facts = Facts::new(trace, problems);
        let mut kinds: BTreeMap<&str, usize> = BTreeMap::new();
        // A log's clock may count from midnight.
        let are_logs = trace.sources().iter().all(|source| source.is_imported());
        let (mut ns, mut start) = (0, None);
        for event in trace.events() {
            *kinds.entry(event.kind_name()).or_insert(0) += 1;
            ns = ns.max(event.ts());
            if are_logs || is_unix_time(event.ts()) {
                start.get_or_insert(event.ts());
            }
        }
        let mut kinds: Vec<_> = kinds.into_iter().map(|(kind, count)| (kind.to_owned(), count)).collect();
        kinds.sort_by(|one, other| other.1.cmp(&one.1).then_with(|| one.0.cmp(&other.0)));
        Info {
            traces: build::traces(trace, problems),
            headers: trace.sources().iter().map(|source| header(&source.header)).collect(),
            events: trace.len(),
            ns: ns - start.unwrap_or(0),
            peers: peers(trace),
            tests: trace.tests().ids().map(|test| trace.tests().name(test).into_owned()).collect(),
            locks: locks(trace, &facts),
            kinds,
            lost_events: facts.coverage().lost_events,
            is_damaged: facts.coverage().damaged,
            rpcs_sent_twice: rpcs_sent_twice(trace),
            panics: trace.events().next_back().map_or_else(Vec::new, |last| panics::panics(&facts, last.id())),
            open_without_wait: open_without_wait(trace, &facts),
            notes,
        }
    }

    /// Writes the summary as text.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write_text(&self, out: &mut dyn Write, style: Style) -> io::Result<()> {
        let mut pen = Pen::new(out, style);
        for (note, header) in self.traces.iter().zip(&self.headers) {
            pen.line(Ink::Strong, &note.path)?;
            for (key, value) in header {
                pen.line(Ink::Plain, format_args!("  {key:8} {value}"))?;
            }
            if let Some(clock) = &note.clock {
                pen.line(Ink::Plain, format_args!("  {:8} {}", "times", corrected(clock)))?;
            }
            for problem in &note.problems {
                pen.paragraph(Ink::Plain, 2, 110, &format!("problem  {}", problem.sentence()))?;
            }
        }
        for note in &self.notes {
            pen.paragraph(Ink::Plain, 2, 110, &format!("note     {note}"))?;
        }
        pen.end()?;
        let (events, peers) = (count(self.events, "event"), count(self.peers.len(), "peer"));
        let lost = if self.is_damaged { "an unknown number".to_owned() } else { self.lost_events.to_string() };
        pen.line(Ink::Plain, format_args!("{events} in {}, {peers}, {lost} lost", ms(self.ns)))?;
        if self.rpcs_sent_twice > 0 {
            let text = "sent more than once: ids must be unique across the run, so these RPCs are not checked";
            pen.line(Ink::Plain, format_args!("{} {text}", count(self.rpcs_sent_twice, "RPC id")))?;
        }
        if self.open_without_wait > 0 {
            let text = "with no recorded exit or tracked wait: running, a daemon, or blocked on something untracked";
            pen.line(Ink::Plain, format_args!("{} {text}", count(self.open_without_wait, "task")))?;
        }
        for peer in &self.peers {
            self.peer(&mut pen, peer)?;
        }
        if !self.panics.is_empty() {
            pen.line(Ink::Strong, "panics")?;
            panics::write(&mut pen, &self.panics, 110)?;
        }
        if !self.tests.is_empty() {
            pen.line(Ink::Plain, format_args!("  tests: {}", self.tests.join(", ")))?;
        }
        if !self.locks.is_empty() {
            pen.line(Ink::Strong, "locks")?;
        }
        for LockInfo { id, name, peer, holds, waits, longest_hold_ns } in &self.locks {
            let id = if id == name { String::new() } else { format!(" ({id})") };
            let of = peer.as_ref().map_or_else(String::new, |peer| format!(" of peer {peer}"));
            let (holds, waits) = (count(*holds, "hold"), count(*waits, "wait"));
            pen.line(
                Ink::Plain,
                format_args!("  {name}{id}{of}: {holds}, {waits}, longest hold {}", ms(*longest_hold_ns)),
            )?;
        }
        pen.line(Ink::Strong, "kinds")?;
        for (kind, count) in &self.kinds {
            pen.line(Ink::Plain, format_args!("  {count:>9}  {kind}"))?;
        }
        Ok(())
    }

    fn peer(&self, pen: &mut Pen<'_>, peer: &PeerInfo) -> io::Result<()> {
        pen.plain(format_args!("  peer {}", peer.id))?;
        if peer.name != peer.id {
            pen.plain(format_args!(" (`{}`)", peer.name))?;
        }
        for (what, name) in [("test", &peer.test), ("cluster", &peer.cluster)] {
            if let Some(name) = name {
                pen.plain(format_args!(" {what} \"{name}\""))?;
            }
        }
        pen.plain(format_args!(
            ": {}, {}",
            count(peer.events, "event"),
            count(peer.incarnations as usize, "incarnation")
        ))?;
        if let (Some(first), Some(last)) = (peer.first_term, peer.last_term) {
            pen.plain(format_args!(", terms {first} to {last}"))?;
        }
        pen.end()
    }

    /// Writes the summary as one line of JSON.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write_json(&self, out: &mut dyn Write) -> io::Result<()> {
        let dto = InfoDto {
            version: 1,
            traces: self.traces.iter().map(Into::into).collect(),
            headers: self
                .headers
                .iter()
                .map(|one| one.iter().map(|(key, value)| (&key[..], &value[..])).collect())
                .collect(),
            events: self.events,
            ns: self.ns,
            lost_events: self.lost_events,
            rpcs_sent_twice: self.rpcs_sent_twice,
            panics: &self.panics,
            open_without_wait: self.open_without_wait,
            notes: &self.notes,
            peers: &self.peers,
            tests: &self.tests,
            locks: &self.locks,
            kinds: self.kinds.iter().map(|(kind, count)| (&kind[..], *count)).collect(),
        };
        super::json::write(out, &dto)
    }
}

/// Describes the clock correction of a file, and its accuracy.
fn corrected(clock: &ClockNote) -> String {
    let sign = if clock.offset_ns < 0 { '-' } else { '+' };
    let drift = match clock.drift_ppb {
        0 => String::new(),
        ppb => format!(", drift {:+.3} ppm", ppb as f64 / 1_000.0),
    };
    let error = match clock.within_ns {
        Some(0) => "exact".to_owned(),
        Some(ns) => format!("accurate to {}", ms(ns.next_multiple_of(1_000))),
        None => "accuracy unknown".to_owned(),
    };
    format!("{sign}{}{drift} to align with the run: {error}", ms(clock.offset_ns.unsigned_abs()))
}

/// The metadata in a file's header, as pairs of key and value.
fn header(header: &peerscope_format::header::TraceHeader) -> Vec<(String, String)> {
    let pid = header.pid.map(|pid| pid.to_string());
    let own = [
        ("start", &header.start),
        ("host", &header.host),
        ("boot", &header.boot),
        ("pid", &pid),
        ("clock", &header.clock),
    ];
    let own = own.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value.clone()?)));
    let free = header.meta.iter().filter(|(key, _)| !key.starts_with(STACKS_KEY));
    let free = free.map(|(key, value)| (key.clone(), show(value)));
    own.chain(free).collect()
}

fn show(value: &peerscope_format::value::Value) -> String {
    use peerscope_format::value::Value;
    match value {
        Value::Null => "null".into(),
        Value::Bool(value) => value.to_string(),
        Value::U64(value) => value.to_string(),
        Value::I64(value) => value.to_string(),
        Value::F64(value) => value.to_string(),
        Value::Text(value) => value.clone(),
        Value::List(values) => format!("[{}]", values.iter().map(show).collect::<Vec<_>>().join(", ")),
        Value::Map(entries) => {
            let entries: Vec<_> = entries.iter().map(|(key, value)| format!("{key}: {}", show(value))).collect();
            format!("{{{}}}", entries.join(", "))
        }
    }
}

fn peers(trace: &Trace) -> Vec<PeerInfo> {
    let peers = trace.peers();
    let mut infos: Vec<PeerInfo> = peers
        .ids()
        .map(|peer: PeerId| {
            let scope = peers.scope(peer);
            PeerInfo {
                id: peers.id(peer).to_string(),
                name: peers.name(peer).into_owned(),
                test: scope.test.map(|test| trace.tests().name(test).into_owned()),
                cluster: scope.cluster.map(|cluster| trace.clusters().id(cluster).to_string()),
                events: 0,
                incarnations: 0,
                first_term: None,
                last_term: None,
            }
        })
        .collect();
    for event in trace.events() {
        let Some(peer) = event.peer() else { continue };
        let info = &mut infos[peer.index()];
        info.events += 1;
        info.incarnations = info.incarnations.max(event.incarnation().saturating_add(1));
        if let Some(term) = event.term() {
            info.first_term.get_or_insert(term.0);
            info.last_term = Some(term.0);
        }
    }
    infos
}

fn rpcs_sent_twice(trace: &Trace) -> usize {
    let mut sends = vec![0_u8; trace.tables().rpcs.len()];
    for event in trace.events().filter(|event| event.kind() == Some(Kind::RpcSend)) {
        let Body::RpcSend(body) = event.body() else { continue };
        if let Some(rpc) = body.rpc.and_then(|id| trace.tables().rpcs.get((), id)) {
            sends[rpc.index()] = sends[rpc.index()].saturating_add(1);
        }
    }
    sends.iter().filter(|sends| **sends > 1).count()
}

fn open_without_wait(trace: &Trace, facts: &Facts<'_>) -> usize {
    let waiting: FxHashSet<TaskId> = facts.waits().unfinished().map(|wait| wait.task).collect();
    let open = trace.tasks().ids().filter(|task| trace.lifetime(*task).end.is_none() && !waiting.contains(task));
    let last = |task| trace.lifetime(task).last.map(|last| trace.event(last).kind());
    // The task that recorded the end of the process is not unfinished.
    open.filter(|task| last(*task).is_some_and(|kind| kind != Some(Kind::ProcessEnd))).count()
}

fn locks(trace: &Trace, facts: &Facts<'_>) -> Vec<LockInfo> {
    let last = trace.events().next_back().map_or(0, |event| event.ts());
    let mut waits = vec![0; trace.locks().len()];
    for wait in facts.waits().all() {
        if let WaitOn::Lock(lock) = wait.on {
            waits[lock.index()] += 1;
        }
    }
    let peers = trace.peers();
    let mut locks: Vec<_> = trace.locks().ids().collect();
    // Sort by owning peer. Locks without one come last.
    locks.sort_by_key(|lock| {
        let owner = facts.holds().owner(*lock);
        let owner = owner.map(|peer| (peers.scope(peer), peers.id(peer)));
        (owner.is_none(), owner, trace.locks().name(*lock), *lock)
    });
    locks
        .into_iter()
        .map(|lock| {
            let holds = facts.holds().of_lock(lock);
            let lasted = |hold: Hold| {
                let end = hold.release.map_or(last, |release| trace.event(release).ts());
                end.saturating_sub(trace.event(hold.acquire).ts())
            };
            let longest_hold_ns = facts.holds().of_lock(lock).map(lasted).max().unwrap_or(0);
            LockInfo {
                id: trace.locks().id(lock).to_string(),
                name: trace.label_of(lock).map_or_else(|| trace.locks().name(lock).into_owned(), str::to_owned),
                peer: facts.holds().owner(lock).map(|peer| peers.id(peer).to_string()),
                holds: holds.len(),
                waits: waits[lock.index()],
                longest_hold_ns,
            }
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    #[test]
    fn locks_are_listed_with_their_peers() {
        let trace = trace_from_jsonl(
            r#"
            {"ts":1,"peer":1,"task":2,"kind":"lock.new","lock":8,"name":"state"}
            {"ts":1,"peer":0,"task":1,"kind":"lock.new","lock":9,"name":"state"}
            {"ts":2,"task":3,"kind":"lock.acquire","lock":"test"}
            {"ts":2,"peer":1,"task":2,"kind":"lock.acquire","lock":8}
            {"ts":2,"peer":0,"task":1,"kind":"lock.acquire","lock":9}
            "#,
        );
        let mut out = Vec::new();
        Info::new(&trace, &[], Vec::new()).write_text(&mut out, Style::Plain).expect("writing to a Vec cannot fail");
        let text = String::from_utf8(out).expect("UTF-8");
        let locks: Vec<_> =
            text.lines().filter_map(|line| Some(line.trim().split_once(": 1 hold")?.0.to_owned())).collect();
        assert_eq!(locks, ["state (9) of peer 0", "state (8) of peer 1", "test"], "{text}");
    }
}
