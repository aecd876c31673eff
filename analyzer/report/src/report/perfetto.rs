//! Exports a run as a Perfetto trace: peers are processes, tasks are threads, and messages are flows.

mod wire;

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::collections::hash_map::Entry;
use std::hash::Hash;
use std::io::{self, Write};

use peerscope_detect::describe::Words;
use peerscope_detect::facts::{Facts, Mode};
use peerscope_format::value::Id;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, PeerId, SourceId, TaskId, TestId, Trace};
use rustc_hash::FxHashMap;

use self::wire::{Slice, Track, Writer};
use super::{Report, ci, log};

const MESSAGE_KINDS: &[Kind] =
    &[Kind::RpcSend, Kind::RpcRecv, Kind::RpcReply, Kind::RpcReturn, Kind::MsgSend, Kind::MsgRecv];

/// Writes the run and the findings of `report` in Perfetto's protobuf format.
///
/// # Errors
/// If writing to `out` fails.
pub fn write(facts: &Facts<'_>, report: &Report, out: &mut dyn Write) -> io::Result<()> {
    let mut export = Export {
        trace: facts.trace(),
        writer: Writer::new(out),
        processes: FxHashMap::default(),
        threads: FxHashMap::default(),
        lanes: FxHashMap::default(),
        test_ends: FxHashMap::default(),
        run_end: facts.trace().times().max().unwrap_or(0),
    };
    export.findings(report)?;
    export.tests()?;
    export.roles(facts)?;
    export.events(facts)?;
    export.rpcs(facts)?;
    export.holds(facts)?;
    export.waits(facts)
}

/// Events without a peer belong to a process for their file.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Process {
    Peer(PeerId),
    File(SourceId),
}

/// Tracks of one name, each with the time from which it is free. Perfetto shows them as the rows of one track.
type Lanes = BinaryHeap<Reverse<(u64, Track)>>;

struct Export<'t, 'o> {
    trace: &'t Trace,
    writer: Writer<'o>,
    processes: FxHashMap<Process, Track>,
    threads: FxHashMap<(Track, Option<TaskId>), Track>,
    lanes: FxHashMap<(Option<Track>, String), Lanes>,
    test_ends: FxHashMap<Option<TestId>, u64>,
    run_end: u64,
}

impl Export<'_, '_> {
    fn findings(&mut self, report: &Report) -> io::Result<()> {
        let track = self.writer.track(None, "findings")?;
        for gap in ci::gaps(report) {
            self.writer.instant(track, 0, Slice::new("gap", "coverage gap").text("text", Some(&gap)))?;
        }
        for finding in &report.findings {
            let mut slice = Slice::new("finding", &finding.id)
                .text("severity", Some(finding.severity.name()))
                .text("text", Some(&finding.title))
                .text("src", finding.src())
                .text("caused_by", finding.caused_by.first().map(String::as_str))
                .text("fix", Some(&finding.fix));
            for (number, witness) in (1..).zip(&finding.witnesses) {
                let text = format!("#{} {}", witness.event, witness.text);
                slice = slice.text(&format!("witness_{number:02}"), Some(&text));
            }
            self.writer.instant(track, finding.ts, slice)?;
        }
        Ok(())
    }

    fn tests(&mut self) -> io::Result<()> {
        let trace = self.trace;
        let ends: FxHashMap<_, _> = trace.events_of(&[Kind::TestEnd]).map(|end| (end.test(), end)).collect();
        for begin in trace.events_of(&[Kind::TestBegin]) {
            let Some(test) = begin.test() else { continue };
            let end = ends.get(&Some(test));
            self.test_ends.extend(end.map(|end| (Some(test), end.ts())));
            let slice = slice("test", &trace.tests().name(test), begin);
            let slice = slice.text("verdict", end.and_then(|end| end.field("verdict")));
            self.span(None, "tests", begin, end.map(|end| end.id()), slice)?;
        }
        Ok(())
    }

    fn roles(&mut self, facts: &Facts<'_>) -> io::Result<()> {
        for role in facts.roles().all() {
            let (begin, process) = (self.trace.event(role.begin), self.process(Process::Peer(role.peer))?);
            self.span(Some(process), "role", begin, role.end, slice("role", &role.role, begin))?;
        }
        Ok(())
    }

    /// Messages share one track per peer, because a lab has a task for each RPC and arrows between those are
    /// unreadable.
    fn events(&mut self, facts: &Facts<'_>) -> io::Result<()> {
        let mut flows = deliveries(facts);
        flows.sort();
        let incoming: FxHashMap<_, _> = flows.iter().map(|(_, receive)| *receive).zip(1..).collect();
        let mut outgoing = flows.iter().map(|(send, _)| *send).zip(1..).peekable();
        let mut tracks = FxHashMap::default();
        for event in self.trace.events() {
            if matches!(event.kind(), Some(Kind::LockAcquire | Kind::LockRelease)) {
                continue;
            }
            // Perfetto draws all flows alike, so the name of the receive marks a guess.
            let guess = facts.trace().pairs().received_at(event.id()).filter(|pair| !pair.is_exact);
            let name = format!("{}{}", event.kind_name(), if guess.is_some() { " (guessed send)" } else { "" });
            let mut slice = slice("event", &name, event)
                .text("text", Some(&log::describe(event)))
                .number("guessed", guess.map(|pair| pair.send.0.into()));
            while let Some((_, flow)) = outgoing.next_if(|(send, _)| *send <= event.id()) {
                slice = slice.begin_flow(flow);
            }
            if let Some(flow) = incoming.get(&event.id()) {
                slice = slice.end_flow(*flow);
            }
            let track = if event.kind().is_some_and(|kind| MESSAGE_KINDS.contains(&kind)) {
                slice = slice.text("task", Some(&task_name(event)));
                let process = self.process_of(event)?;
                cached(&mut tracks, process, || self.writer.track(Some(process), "messages"))?
            } else {
                self.thread_of(event)?
            };
            self.writer.instant(track, event.ts(), slice)?;
        }
        Ok(())
    }

    fn rpcs(&mut self, facts: &Facts<'_>) -> io::Result<()> {
        for rpc in facts.rpcs().all() {
            let Some(send) = rpc.send.map(|send| self.trace.event(send)) else { continue };
            let callee = rpc.callee.map(|peer| self.trace.peers().name(peer));
            let slice = slice("rpc", rpc.method.unwrap_or("RPC"), send);
            let slice = slice.text("to", callee.as_deref()).text("outcome", rpc.outcome);
            let process = self.process_of(send)?;
            // Lost requests are common, and each would otherwise take up a row until the end of the run.
            let slice = slice.number("unfinished", rpc.return_.is_none().then_some(1));
            self.span(Some(process), "RPC calls", send, rpc.return_.or(rpc.send), slice)?;
        }
        Ok(())
    }

    fn holds(&mut self, facts: &Facts<'_>) -> io::Result<()> {
        for hold in facts.holds().all() {
            let acquire = self.trace.event(hold.acquire);
            let lock = Words(self.trace).lock(facts, hold.lock, acquire.peer());
            let slice = slice("hold", &task_name(acquire), acquire);
            let slice = slice.number("shared", (hold.mode != Mode::Exclusive).then_some(1));
            let process = self.process_of(acquire)?;
            self.span(Some(process), &lock, acquire, hold.release.or(hold.lost), slice)?;
        }
        Ok(())
    }

    fn waits(&mut self, facts: &Facts<'_>) -> io::Result<()> {
        const TRACK: &str = "concurrent waits";
        for wait in facts.waits().all() {
            let begin = self.trace.event(wait.begin);
            let name = format!("wait {}", Words(self.trace).wait(facts, wait.on, begin.peer()));
            let thread = self.thread_of(begin)?;
            // The thread itself is the first lane. More are needed only for waits that overlap, as in a `select`.
            self.lanes.entry((Some(thread), TRACK.to_owned())).or_insert_with(|| [Reverse((0, thread))].into());
            self.span(Some(thread), TRACK, begin, wait.end.or(wait.lost), slice("wait", &name, begin))?;
        }
        Ok(())
    }

    /// Writes a slice on a free lane, because the slices of one track must not overlap. Without `end`, it lasts until
    /// the end of its test or of the run.
    fn span(
        &mut self,
        parent: Option<Track>,
        name: &str,
        begin: Event<'_>,
        end: Option<EventId>,
        slice: Slice,
    ) -> io::Result<()> {
        let ending = self.trace.endings().cutting(self.trace, begin.id(), end);
        let end = if ending.is_some() { None } else { end };
        let slice = slice.number("unfinished", end.is_none().then_some(1));
        let limit = self.test_ends.get(&begin.test()).copied().unwrap_or(self.run_end);
        let limit = ending.map_or(limit, |ending| ending.ns.min(limit));
        let end = end.map_or(limit, |end| self.trace.event(end).ts()).max(begin.ts());
        let lanes = self.lanes.entry((parent, name.to_owned())).or_default();
        let track = match lanes.peek() {
            Some(&Reverse((free, track))) if free <= begin.ts() => {
                lanes.pop();
                track
            }
            _ => self.writer.track(parent, name)?,
        };
        lanes.push(Reverse((end, track)));
        self.writer.span(track, begin.ts(), end, slice)
    }

    fn process(&mut self, process: Process) -> io::Result<Track> {
        cached(&mut self.processes, process, || match process {
            Process::Peer(peer) => self.writer.process(&format!("peer {}", Words(self.trace).full_name(peer))),
            Process::File(file) => self.writer.process(&self.trace.source(file).name),
        })
    }

    fn process_of(&mut self, event: Event<'_>) -> io::Result<Track> {
        self.process(event.peer().map_or(Process::File(event.source()), Process::Peer))
    }

    fn thread_of(&mut self, event: Event<'_>) -> io::Result<Track> {
        let process = self.process_of(event)?;
        cached(&mut self.threads, (process, event.task()), || self.writer.thread(process, &task_name(event)))
    }
}

fn cached<K: Eq + Hash>(
    tracks: &mut FxHashMap<K, Track>,
    key: K,
    create: impl FnOnce() -> io::Result<Track>,
) -> io::Result<Track> {
    Ok(match tracks.entry(key) {
        Entry::Occupied(entry) => *entry.get(),
        Entry::Vacant(entry) => *entry.insert(create()?),
    })
}

fn task_name(event: Event<'_>) -> String {
    event.task().map_or_else(|| "no task".to_owned(), |task| Words(event.trace()).task(task))
}

fn slice(category: &str, name: &str, event: Event<'_>) -> Slice {
    let slice = Slice::new(category, name).number("event", Some(event.id().0.into()));
    slice.number("term", event.term().map(|term| term.0)).text("src", event.src())
}

/// The sending and the receiving event of each request, reply and one-way message that arrived.
fn deliveries(facts: &Facts<'_>) -> Vec<(EventId, EventId)> {
    let mut pairs = Vec::from_iter(facts.transfers().all().iter().map(|transfer| (transfer.send, transfer.receive)));
    // Perfetto draws a flow only forwards in time.
    pairs.retain(|(send, receive)| send < receive);
    pairs.extend(facts.trace().pairs().without_ids().map(|pair| (pair.send, pair.receive)));
    for rpc in facts.rpcs().all().filter(|rpc| !rpc.ambiguous) {
        pairs.extend(rpc.recvs.iter().filter_map(|receive| Some((rpc.send?, *receive))));
        let returned = rpc.return_.filter(|_| rpc.outcome.is_none_or(|outcome| outcome == "ok"));
        pairs.extend(rpc.replies.first().copied().zip(returned));
    }
    let (trace, mut sends) = (facts.trace(), FxHashMap::default());
    for event in trace.events_of(&[Kind::MsgSend, Kind::MsgRecv]) {
        let Some(message) = event.field::<Id<'_>>("msg").and_then(|id| trace.tables().messages.get((), id)) else {
            continue;
        };
        if event.kind() == Some(Kind::MsgSend) {
            sends.insert(message, event.id());
        } else {
            pairs.extend(sends.get(&message).map(|send| (*send, event.id())));
        }
    }
    pairs
}
