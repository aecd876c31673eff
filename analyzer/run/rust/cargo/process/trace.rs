//! Writes the final trace file of a simulated Rust process, after the process has ended.
//!
//! It merges the scheduler's events, the results of the tests and any trace that the program recorded itself, in order of
//! time. The merged file replaces the program's own trace.

use std::fs;
use std::io::{self, BufWriter, Write};

use peerscope_format::header::{MONOTONIC_START, StopReason, Stopped, TraceHeader};
use peerscope_format::value::Value;
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::{Context, EventHead, ImageBuilder};
use peerscope_report::report::instrumentation::{SCHEDULER_ONLY, UNORDERED_TASKS};
use peerscope_trace::model::{self, Trace};
use peerscope_trace::read;
use rustc_hash::FxHashMap;

use super::encoder::Encoder;
use super::verdicts::{self, Failure, Verdict};
use super::{Log, Process};
use crate::os::ProcessId;
use crate::processes::process_of;
use crate::rust::cargo::event::{Event, warning};
use crate::rust::cargo::events::{Blame, Nodes, Translator};
use crate::rust::cargo::executions::ActorFinder;
use crate::rust::cargo::gaps::Gap;
use crate::rust::cargo::output::Output;
use crate::rust::cargo::protocol::{self, Hang, Unordered};
use crate::rust::cargo::suite::crate_name;
use crate::rust::lab::translate::Abort;
use crate::supervisor::{End, ns};
use crate::{place, private};

pub(super) fn write(process: &Process<'_>, id: ProcessId, log: &Log, end: End, output: &Output) -> io::Result<()> {
    let own_file = place::traces(&process.directory).into_iter().find(|file| process_of(file) == Some(id as u32));
    // The check reports a trace that cannot be read.
    let Ok(recorded) = own_file.clone().map(|file| read::read(&[file])).transpose() else { return Ok(()) };
    let recorded = recorded.map(|(trace, _)| trace);
    let (unit, binary) = (process.unit, &process.suite.binaries[process.unit.binary]);
    let (tests, own_threads) = (process.tests(), process.own_threads());
    let (leaders, mut verdicts) =
        (log.leaders(own_threads.len(), unit.has_harness), verdicts::of(process, log, end, output));
    let named = Vec::from_iter(leaders.iter().zip(&own_threads).filter_map(|(thread, name)| Some(((*thread)?, *name))));
    let mut translator = Translator::new(&log.records, &binary.symbols, (unit.has_harness, &named), &output.panics);
    let blame = |(index, thread): (usize, &&str)| match output.last_panics.get(*thread) {
        _ if end == End::Status(0) || matches!(verdicts.get(index), Some(Verdict::Passed)) => Blame::None,
        Some(panic) if !panic.passes_on_another() => Blame::Leader,
        _ => Blame::All,
    };
    translator.blames = own_threads.iter().enumerate().map(blame).collect();
    translator.notes = &log.notes;
    translate(process, log, &mut translator)?;
    if let Some((Abort { why, src, facts, .. }, verdict)) = translator.lab.abort.as_ref().zip(verdicts.first_mut()) {
        *verdict = Verdict::Failed(Failure { why: why.clone(), src: src.clone(), facts: facts.clone() });
    }
    let last_recorded = recorded.as_ref().and_then(|trace| trace.times().max());
    let now = match process.seed {
        Some(_) if let Some(abort) = &translator.lab.abort => abort.ts,
        Some(_) => log.records.last().map_or(0, |last| last.stamp).max(last_recorded.unwrap_or(0)),
        None => ns(process.begin.elapsed()),
    };
    let mut header = header(process, id, recorded.as_ref());
    if process.seed.is_some() {
        let made = protocol::CHOICES.iter().enumerate().filter(|(bit, _)| log.choices >> bit & 1 == 1);
        header.meta.push(("choices".into(), Vec::from_iter(made.map(|(_, name)| *name)).join(" ").into()));
    }
    header.meta.extend(translator.lab.has_peers().then(|| ("lab".into(), true.into())));
    header.meta.extend(translator.nodes.exist.then(|| ("nodes".into(), true.into())));
    if !translator.servers.is_empty() {
        header.meta.push(("stream_servers".into(), translator.servers.join("\t").into()));
    }
    let unordered = match log.unordered {
        Unordered::None => None,
        Unordered::Executor => Some(match &binary.unedited_tokio {
            Some(version) => format!("on tokio {version}, which this release does not support"),
            None => "on an executor other than tokio 1.32 or later".into(),
        }),
        Unordered::PausedClock => Some("in tests that pause tokio's clock".into()),
    };
    header.meta.extend(unordered.map(|why| (UNORDERED_TASKS.into(), why.into())));
    if log.hang().is_some_and(|(hang, _)| hang == Hang::Blocked) {
        let parked = Value::List(translator.ids().map(Value::U64).collect());
        let (at, zero) = (Value::U64(now + ns(process.stall).max(1)), || Value::U64(0));
        let census =
            [("census_at", at), ("census_untracked", zero()), ("census_running", zero()), ("census_parked", parked)];
        header.meta.extend(census.map(|(key, value)| (key.into(), value)));
    }
    let (owners, mut events) = (Owners::new(log, &translator), std::mem::take(&mut translator.events));
    let ended = Ended { log, recorded: recorded.as_ref(), owners: &owners, now };
    for (index, verdict) in verdicts.into_iter().enumerate() {
        let (name, thread) = (tests[index], leaders[index]);
        let test = Test { index, name, thread, task: thread.and_then(|thread| translator.id(thread)) };
        add_result(&mut events, &ended, &test, verdict);
    }
    let has_recorded_end = recorded.iter().any(|trace| trace.events_of(&[Kind::ProcessEnd]).next().is_some());
    if let (End::Status(status @ ..128), false) = (end, has_recorded_end) {
        let fields = vec![("how", format!("exit {status}").into())];
        events.push(Event::new(
            now + u64::from(translator.lab.has_peers() || translator.nodes.exist),
            None,
            "process.end",
            fields,
        ));
    }
    events.extend(binary.gaps.iter().map(Gap::event));
    let nodes = &translator.nodes;
    if nodes.exist
        && let Some(name) = &binary.raft_crate
    {
        events.push(Gap::of_undeclared_raft(name).event());
    }
    let peers = if nodes.exist { nodes.contexts() } else { translator.lab.finish(&mut events) };
    if let Some(executions) = &process.suite.executions {
        executions.peers.get_or_init(|| peers.clone());
    }
    events.sort_by_key(|event| event.ts);
    let mut image = merge(header, (&events, &peers), (recorded.as_ref(), nodes), (&tests, &owners))?.finish();
    image.lost_events = recorded.iter().flat_map(|trace| trace.sources()).map(|source| source.lost_events).sum();
    match end {
        End::Status(_) => {}
        End::Hung(stall) if log.hang().is_some_and(|(hang, _)| hang == Hang::Blocked) => {
            image.stop(Stopped::new(now + ns(stall).max(1), StopReason::Hang));
        }
        End::Hung(_) => image.stop(Stopped::new(now, StopReason::Hang)),
        End::TookTooLong(_) => image.stop(Stopped::new(now, StopReason::TimeLimit)),
        End::Interrupted => image.stop(Stopped::new(now, StopReason::Signal)),
    }
    // File names have at most 255 bytes.
    let harness_test = unit.test.as_deref().filter(|_| unit.has_harness && tests.len() == 1);
    let name = [Some(crate_name(&binary.path)), harness_test.map(|test| test.replace("::", "."))];
    let name = Vec::from_iter(name.into_iter().flatten()).join(".").replace('/', "_");
    let path = process.directory.join(format!("{}.{id}.pscope", &name[..name.floor_char_boundary(200)]));
    let partial = path.with_extension("partial");
    let mut file = BufWriter::new(private::create(&partial)?);
    image.write_to(&mut file).and_then(|()| file.flush())?;
    own_file.map_or(Ok(()), fs::remove_file).and_then(|()| fs::rename(partial, path))
}

/// Translates the records up to the end of the test, and finds the actors of the lines that have run between them.
fn translate(process: &Process<'_>, log: &Log, translator: &mut Translator<'_>) -> io::Result<()> {
    let mut finder = process.suite.executions.as_ref().map(ActorFinder::new).transpose()?;
    let mut find_actors_before = |stamp: u64, translator: &Translator<'_>| match &mut finder {
        Some(finder) => finder.advance(stamp, |moment| translator.actor_of(moment)),
        None => Ok(()),
    };
    for record in &log.records {
        if let Some(abort) = translator.lab.abort.as_ref().filter(|abort| abort.ts < record.stamp) {
            return find_actors_before(abort.ts, translator);
        }
        find_actors_before(record.stamp, translator)?;
        translator.add(record);
    }
    find_actors_before(u64::MAX, translator)
}

fn header(process: &Process<'_>, id: ProcessId, recorded: Option<&Trace>) -> TraceHeader {
    let own = recorded.and_then(|trace| trace.sources().first()).map(|source| source.header.clone());
    let program = crate_name(&process.suite.binaries[process.unit.binary].path);
    let mut header =
        own.unwrap_or(TraceHeader { meta: vec![("program".into(), program.into())], ..TraceHeader::default() });
    (header.pid, header.one_writer) = (Some(id as u64), false);
    if let Some(seed) = process.seed {
        header.meta.retain(|(key, _)| key != MONOTONIC_START);
        header.meta.extend([("simulated".into(), true.into()), ("seed".into(), seed.into())]);
        let platform = format!("{}/{}", std::env::consts::OS, std::env::consts::ARCH);
        header.meta.push(("platform".into(), platform.as_str().into()));
        header.meta.extend(recorded.is_none().then(|| (SCHEDULER_ONLY.into(), true.into())));
        header.meta.push(("part".into(), Value::U64(process.part as u64)));
    }
    header
}

/// By the ID of a task, the position of its test among those of the process.
struct Owners(FxHashMap<u64, usize>);

impl Owners {
    fn new(log: &Log, translator: &Translator<'_>) -> Owners {
        let mut owners = FxHashMap::default();
        for record in log.records.iter().filter(|record| record.test != 0) {
            let recorded = record.tasks.into_iter().filter(|task| *task != 0).map(u64::from);
            let spawned = (record.kind == protocol::Kind::TaskSpawn).then_some(record.values[0] as u32);
            let own = [Some(record.thread), spawned].into_iter().filter_map(|it| translator.id(it?));
            owners.extend(recorded.chain(own).map(|task| (task, record.test.into())));
        }
        Owners(owners)
    }

    fn of(&self, task: Option<u64>) -> usize {
        task.and_then(|task| self.0.get(&task)).copied().unwrap_or(0)
    }
}

fn task_of(event: &model::Event<'_>) -> Option<u64> {
    event.trace().tasks().id(event.task()?).to_string().parse().ok()
}

/// All that is known about how a process ended.
#[derive(Clone, Copy)]
struct Ended<'a> {
    log: &'a Log,
    recorded: Option<&'a Trace>,
    owners: &'a Owners,
    now: u64,
}

/// One test of a process.
#[derive(Clone, Copy)]
struct Test<'a> {
    index: usize,
    name: &'a str,
    /// Its own thread, and the task of that.
    thread: Option<u32>,
    task: Option<u64>,
}

/// Adds the start and the end of a test, unless the program has recorded them.
fn add_result(events: &mut Vec<Event>, ended: &Ended<'_>, test: &Test<'_>, verdict: Verdict) {
    let (Ended { log, now, .. }, Test { index, name, thread, task }) = (*ended, *test);
    let recorded = |kind| {
        let all = ended.recorded.into_iter().flat_map(move |trace| trace.events_of(&[kind]));
        all.filter(move |event| ended.owners.of(task_of(event)) == index)
    };
    let has_own_tests = recorded(Kind::TestBegin).next().is_some();
    if !has_own_tests {
        let begin = log.records.iter().find(|it| it.kind == protocol::Kind::Begin && Some(it.thread) == thread);
        let ts = begin.map_or(if index == 0 { 0 } else { now }, |begin| begin.stamp);
        events.push(Event::new(ts, task, "test.begin", vec![("name", name.to_owned().into())]));
    }
    // The end of the test precedes that of its thread.
    let last = events.iter().rposition(|event| event.task == task && event.kind == "task.end");
    let last_recorded = recorded(Kind::TaskEnd).filter(|it| task.is_some() && task_of(it) == task);
    let ts = last.map(|last| events[last].ts).or(last_recorded.last().map(|it| it.ts() - 1)).unwrap_or(now);
    let mut fields = vec![("name", name.to_owned().into())];
    match verdict {
        Verdict::Failed(Failure { why, src, facts })
            if !recorded(Kind::TestEnd).any(|end| end.field("verdict") == Some("fail")) =>
        {
            fields.extend([("verdict", "fail".into()), ("why", why.into())]);
            fields.extend(facts);
            fields.extend(src.map(|src| ("src", src.into())));
            if log.was_slowed() {
                let text = "was so busy that the simulation slowed it down; if it failed by a timeout, run it without --simulate";
                let mut warning = warning(ts, &format!("{name} {text}"));
                warning.fields.push(("slowed", log.slowed_ns.into()));
                events.push(warning);
            }
        }
        Verdict::Passed if !has_own_tests => fields.push(("verdict", "pass".into())),
        Verdict::Ignored | Verdict::Aborted if !has_own_tests => fields.push(("verdict", "skip".into())),
        _ => return,
    }
    events.insert(last.unwrap_or(events.len()), Event::new(ts, task, "test.end", fields));
}

/// Interleaves the two kinds of events by time. Ours belong to the test that owns their task. If the program records
/// tests of its own within that, they belong to the one that it has begun last.
fn merge(
    header: TraceHeader,
    (ours, peers): (&[Event], &[Context]),
    (recorded, nodes): (Option<&Trace>, &Nodes),
    (tests, owners): (&[&str], &Owners),
) -> io::Result<ImageBuilder> {
    let mut builder = ImageBuilder::new(header);
    let mut theirs = recorded.into_iter().flat_map(Trace::events).peekable();
    let mut current = FxHashMap::<usize, Value>::from_iter(tests.iter().map(|test| Value::from(*test)).enumerate());
    let begun = Vec::from_iter(recorded.into_iter().flat_map(|trace| trace.events_of(&[Kind::TestBegin])));
    let entry = |begin: model::Event<'_>| Some((owners.of(task_of(&begin)), context_of(begin).test?));
    current.extend(begun.into_iter().rev().filter_map(entry));
    let mut encoder = Encoder::default();
    // By owner and peer, the ID of the context with the current test.
    let mut contexts = FxHashMap::default();
    let mut ours = ours.iter().peekable();
    loop {
        let is_next = |event: &model::Event<'_>| {
            ours.peek().is_none_or(|own| event.ts() < own.ts && event.kind() != Some(Kind::ProcessEnd))
        };
        let written = if let Some(event) = theirs.next_if(is_next) {
            let Some(context) = nodes.adopt(context_of(event), event.ts(), event.kind()) else { continue };
            let head = EventHead { ts: event.ts(), context, term: event.term() };
            if event.kind() == Some(Kind::TestBegin) {
                current.extend(entry(event));
                contexts.clear();
            }
            let fields = Vec::from_iter(event.record().fields().map(|(name, _, value)| (name, value.to_value())));
            builder.simulated(event.sim());
            builder.event(&head, event.kind_name(), &fields)
        } else if let Some(event) = ours.next() {
            let mut define = |test| {
                let peer = peers.get(event.peer).cloned().unwrap_or_default();
                builder.context(&Context { test, task: None, ..peer })
            };
            let context = match (event.kind, event.task) {
                ("process.end", _) => define(None),
                // A test that never began has no task.
                ("test.begin" | "test.end", None) if tests.len() > 1 => {
                    define(event.fields.first().map(|(_, name)| name.into()))
                }
                _ => {
                    let owner = owners.of(event.task);
                    *contexts.entry((owner, event.peer)).or_insert_with(|| define(current.get(&owner).cloned()))
                }
            };
            encoder.push(&mut builder, context, event)
        } else {
            return Ok(builder);
        };
        written.map_err(|corrupt| io::Error::other(corrupt.0))?;
    }
}

pub(crate) fn context_of(event: model::Event<'_>) -> Context {
    let trace = event.trace();
    Context {
        test: event.test().map(|test| trace.tests().id(test).into()),
        cluster: event.cluster().map(|cluster| trace.clusters().id(cluster).into()),
        peer: event.peer().map(|peer| trace.peers().id(peer).into()),
        incarnation: event.peer().map(|_| event.incarnation().into()),
        task: event.task().map(|task| trace.tasks().id(task).into()),
    }
}
