//! Writes the final trace file of a simulated Rust process, after the process has ended.
//!
//! It merges the scheduler's events, the test's result and any trace that the program recorded itself, in order of
//! time. The merged file replaces the program's own trace.

use std::fs;
use std::io::{self, BufWriter, Write};

use peerscope_format::header::{MONOTONIC_START, StopReason, Stopped, TraceHeader};
use peerscope_format::value::Value;
use peerscope_format::wire::{Context, EventHead, ImageBuilder};

use super::{Log, Process};
use crate::model::{self, Trace};
use crate::read;
use crate::report::duration;
use crate::report::instrumentation::SCHEDULER_ONLY;
use crate::runner::cargo::events::{self, Event, Translator};
use crate::runner::cargo::output::{Output, Panic};
use crate::runner::cargo::protocol::{self, Hang};
use crate::runner::cargo::suite::crate_name;
use crate::runner::cargo::symbols::Symbols;
use crate::runner::os::ProcessId;
use crate::runner::processes::process_of;
use crate::runner::supervisor::{End, ns};
use crate::runner::{place, private};
use crate::vocabulary::Kind;

pub(super) fn write(process: &Process<'_>, id: ProcessId, log: &Log, end: End, output: &Output) -> io::Result<()> {
    let own_file = place::traces(&process.directory).into_iter().find(|file| process_of(file) == Some(id as u32));
    // The check reports a trace that cannot be read.
    let Ok(recorded) = own_file.clone().map(|file| read::read(&[file])).transpose() else { return Ok(()) };
    let recorded = recorded.map(|(trace, _)| trace);
    let (unit, binary) = (process.unit, &process.suite.binaries[process.unit.binary]);
    let panics = if end == End::Status(0) { &[] } else { &output.panics[..] };
    let harness_test = unit.test.as_deref().filter(|_| unit.has_harness);
    let mut translator = Translator::new(&log.records, &binary.symbols, harness_test, panics);
    translator.blames_threads = output.own_panic.as_ref().is_none_or(Panic::passes_on_another);
    log.records.iter().for_each(|record| translator.add(record));
    let last_recorded = recorded.as_ref().and_then(|trace| trace.times().max());
    let now = match process.seed {
        Some(_) => log.records.last().map_or(0, |last| last.stamp).max(last_recorded.unwrap_or(0)),
        None => ns(process.begin.elapsed()),
    };
    let mut header = header(process, id, recorded.as_ref());
    if process.seed.is_some() {
        let made = protocol::CHOICES.iter().enumerate().filter(|(bit, _)| log.choices >> bit & 1 == 1);
        header.meta.push(("choices".into(), Vec::from_iter(made.map(|(_, name)| *name)).join(" ").into()));
    }
    if log.hang().is_some_and(|(hang, _)| hang == Hang::Blocked) {
        let parked = Value::List(translator.ids().map(Value::U64).collect());
        let (at, zero) = (Value::U64(now + ns(process.stall).max(1)), || Value::U64(0));
        let census =
            [("census_at", at), ("census_untracked", zero()), ("census_running", zero()), ("census_parked", parked)];
        header.meta.extend(census.map(|(key, value)| (key.into(), value)));
    }
    let leader = translator.id(unit.has_harness.into());
    let mut events = translator.events;
    add_result(&mut events, &Ended { process, log, end, output, recorded: recorded.as_ref(), leader, now });
    events.sort_by_key(|event| event.ts);
    let mut image = merge(header, &events, recorded.as_ref(), unit.test.as_deref())?.finish();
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
    let name = [Some(crate_name(&binary.path)), harness_test.map(|test| test.replace("::", "."))];
    let name = Vec::from_iter(name.into_iter().flatten()).join(".").replace('/', "_");
    let path = process.directory.join(format!("{}.{id}.pscope", &name[..name.floor_char_boundary(200)]));
    let partial = path.with_extension("partial");
    let mut file = BufWriter::new(private::create(&partial)?);
    image.write_to(&mut file).and_then(|()| file.flush())?;
    own_file.map_or(Ok(()), fs::remove_file).and_then(|()| fs::rename(partial, path))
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
        header.meta.extend(recorded.is_none().then(|| (SCHEDULER_ONLY.into(), true.into())));
        header.meta.push(("part".into(), Value::U64(process.part as u64)));
    }
    header
}

/// All that is known about how a process ended.
struct Ended<'a> {
    process: &'a Process<'a>,
    log: &'a Log,
    end: End,
    output: &'a Output,
    recorded: Option<&'a Trace>,
    /// The task of the test.
    leader: Option<u64>,
    now: u64,
}

/// The message and the line of a failure. A test that is blocked has none, because its waits are the better report.
pub(super) fn failure(log: &Log, end: End, output: &Output, symbols: &Symbols) -> Option<(String, Option<String>)> {
    let Output { own_panic, error, panics, .. } = output;
    Some(match (log.hang(), end) {
        (Some((Hang::Spinning, last)), _) => {
            let why = "a thread spins on memory that no other thread changes";
            (why.into(), symbols.src(last.origin).map(|src| src.to_string()))
        }
        (Some((Hang::Reading, last)), _) => {
            let why =
                "it was stopped after 30 million atomic reads with no write; a thread spins, or computes for long";
            (why.into(), symbols.src(last.origin).map(|src| src.to_string()))
        }
        (Some((Hang::Endless, last)), _) => {
            let why = format!("it did not finish in {} of simulated time", duration::format(last.stamp));
            (why, symbols.src(last.origin).map(|src| src.to_string()))
        }
        (None, End::Status(status @ 1..)) => match (error, own_panic.as_ref().or(panics.last())) {
            (Some(error), _) => (error.clone(), None),
            (None, Some(panic)) => (panic.message.clone(), panic.src.clone()),
            (None, None) if status > 128 => (format!("the process was ended by signal {}", status - 128), None),
            (None, None) => (format!("the process exited with status {status}"), None),
        },
        _ => return None,
    })
}

/// Adds the start and the end of the test and of the process, unless the program has recorded them.
fn add_result(events: &mut Vec<Event>, ended: &Ended<'_>) {
    let Ended { process, log, end, leader: task, now, .. } = *ended;
    let recorded = |kind| ended.recorded.into_iter().flat_map(move |trace| trace.events_of(&[kind]));
    if let Some(name) = process.unit.test.as_deref() {
        let of_leader =
            |kind| log.records.iter().find(|it| it.kind == kind && it.thread == u32::from(process.unit.has_harness));
        let has_own_tests = recorded(Kind::TestBegin).next().is_some();
        if !has_own_tests {
            let ts = of_leader(protocol::Kind::Begin).map_or(0, |begin| begin.stamp);
            events.push(Event { ts, task, kind: "test.begin", fields: vec![("name", name.into())] });
        }
        // The end of the test precedes that of its thread.
        let last = events.iter().rposition(|event| event.task == task && event.kind == "task.end");
        let last_recorded = recorded(Kind::TaskEnd).filter(|it| {
            it.task().is_some_and(|id| Some(it.trace().tasks().id(id).to_string()) == task.map(|it| it.to_string()))
        });
        let ts = last.map(|last| events[last].ts).or(last_recorded.last().map(|it| it.ts() - 1)).unwrap_or(now);
        let failure = failure(log, end, ended.output, &process.suite.binaries[process.unit.binary].symbols)
            .filter(|_| !recorded(Kind::TestEnd).any(|end| end.field("verdict") == Some("fail")));
        let mut fields = vec![("name", name.into())];
        if let Some((why, src)) = failure {
            fields.extend([("verdict", "fail".into()), ("why", why.into())]);
            fields.extend(src.map(|src| ("src", src.into())));
            if log.was_slowed() {
                let text = "was so busy that the simulation slowed it down; if it failed by a timeout, run it without --simulate";
                events.push(events::warning(ts, &format!("{name} {text}")));
            }
        } else if end == End::Status(0) && !has_own_tests {
            fields.push(("verdict", if ended.output.is_ignored { "skip" } else { "pass" }.into()));
        }
        if fields.len() > 1 {
            events.insert(last.unwrap_or(events.len()), Event { ts, task, kind: "test.end", fields });
        }
    }
    if let (End::Status(status @ ..128), None) = (end, recorded(Kind::ProcessEnd).next()) {
        events.push(Event {
            ts: now,
            task: None,
            kind: "process.end",
            fields: vec![("how", format!("exit {status}").into())],
        });
    }
}

/// Interleaves the two kinds of events by time. Ours belong to the test that the program has begun last, or to `test`.
fn merge(
    header: TraceHeader,
    ours: &[Event],
    recorded: Option<&Trace>,
    test: Option<&str>,
) -> io::Result<ImageBuilder> {
    let mut builder = ImageBuilder::new(header);
    let mut theirs = recorded.into_iter().flat_map(Trace::events).peekable();
    let first_test = recorded.and_then(|trace| context_of(trace.events_of(&[Kind::TestBegin]).next()?).test);
    let (mut test, mut ours) = (first_test.or(test.map(Value::from)), ours.iter().peekable());
    loop {
        let is_next = |event: &model::Event<'_>| {
            ours.peek().is_none_or(|own| event.ts() < own.ts && event.kind() != Some(Kind::ProcessEnd))
        };
        let written = if let Some(event) = theirs.next_if(is_next) {
            let head = EventHead { ts: event.ts(), context: context_of(event), term: event.term() };
            if event.kind() == Some(Kind::TestBegin) {
                test.clone_from(&head.context.test);
            }
            let fields = Vec::from_iter(event.record().fields().map(|(name, _, value)| (name, value.to_value())));
            builder.simulated(event.sim());
            builder.event(&head, event.kind_name(), &fields)
        } else if let Some(Event { ts, task, kind, fields }) = ours.next() {
            let test = test.clone().filter(|_| *kind != "process.end");
            let context = Context { test, task: task.map(Value::U64), ..Context::default() };
            // The builder stores a text once if it is in its table.
            for (_, value) in fields.iter().filter(|(name, _)| !matches!(*name, "why" | "how")) {
                if let Value::Text(text) = value {
                    builder.text(text);
                }
            }
            builder.event(&EventHead { ts: *ts, context, term: None }, kind, fields)
        } else {
            return Ok(builder);
        };
        written.map_err(|corrupt| io::Error::other(corrupt.0))?;
    }
}

fn context_of(event: model::Event<'_>) -> Context {
    let trace = event.trace();
    Context {
        test: event.test().map(|test| trace.tests().id(test).into()),
        cluster: event.cluster().map(|cluster| trace.clusters().id(cluster).into()),
        peer: event.peer().map(|peer| trace.peers().id(peer).into()),
        incarnation: event.peer().map(|_| event.incarnation().into()),
        task: event.task().map(|task| trace.tasks().id(task).into()),
    }
}
