//! Runs the detectors and turns their results into a report that no longer needs the trace.
//!
//! It resolves ids to names, finds the test phase of each finding, and quotes the source lines of its events.

pub(super) mod logs;
pub(super) mod options;
mod stacks;
pub(super) mod unseen;

use peerscope_detect::detect::detector::Detector;
use peerscope_detect::detect::linker::Linked;
use peerscope_detect::detect::registry::DETECTORS;
use peerscope_detect::detect::{self, Verdict};
use peerscope_detect::facts::Facts;
use peerscope_detect::facts::trace::stacks::Stacks;
use peerscope_detect::facts::trace::stops::killed_processes;
use peerscope_detect::finding::{TEST_FAILED, Witness};
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Dense, EventId, PeerId, Source, TestId, Trace};
use peerscope_trace::read::{Problem, ProblemKind, Progress};
use rustc_hash::FxHashSet;

use super::excerpt::Excerpts;
use super::{ClockNote, FindingNote, GapNote, Logs, Options, ProblemNote, Report, TraceNote, WitnessNote};

pub(super) fn report(facts: &Facts<'_>, options: &Options, progress: &Progress) -> Option<Report> {
    let (trace, problems) = (facts.trace(), facts.problems());
    let selected = |detector: &Detector| options.selects(detector);
    let mut thresholds = options.thresholds.clone().with_predictions(options.predict);
    thresholds.custom_mut().retain(|detector| options.selects_custom(detector.name()));
    let mut skipped = Vec::from_iter(options.thresholds.custom().iter().map(|detector| detector.name()));
    skipped.retain(|name| options.skip.iter().any(|other| other == name));
    skipped.extend(DETECTORS.iter().filter(|detector| options.skips(detector)).map(|detector| detector.name));
    let Verdict { findings, gaps, clean, idle, reported_elsewhere, suppressed } =
        detect::run_unless(facts, &thresholds, selected, &|| progress.is_stopped())?;
    let gaps: Vec<GapNote> = gaps
        .into_iter()
        .map(|(detector, gap)| GapNote { peers: ids(trace, &gap.peers), ..GapNote::new(detector, gap) })
        .collect();
    Some(Report {
        traces: traces(trace, problems),
        findings: self::findings(trace, options, findings),
        gaps,
        clean,
        unseen: unseen::unseen(facts.coverage(), &idle).into_iter().chain(unseen::checkable_events(facts)).collect(),
        idle,
        reported_elsewhere,
        skipped,
        suppressed: suppressed as u64,
        simulated: options.simulated,
        logs: Logs::of(facts),
    })
}

pub(super) fn findings(trace: &Trace, options: &Options, findings: Vec<Linked>) -> Vec<FindingNote> {
    let phases = if findings.is_empty() { Vec::new() } else { phases(trace) };
    let mut excerpts =
        Excerpts::new(options.source_root.as_deref()).unchanged_since(trace.sources().first().map(|it| &*it.name));
    let names: Vec<String> = findings.iter().map(|linked| linked.id.clone()).collect();
    let stacks = Stacks::new(trace);
    let note = |linked| {
        let mut note = finding(trace, &phases, &mut excerpts, &names, linked);
        stacks::add(trace, &stacks, &mut excerpts, &mut note);
        note
    };
    findings.into_iter().map(note).collect()
}

fn ids(trace: &Trace, peers: &[PeerId]) -> Vec<String> {
    let mut ids: Vec<_> = peers.iter().map(|peer| trace.peers().id(*peer)).collect();
    ids.sort();
    ids.iter().map(ToString::to_string).collect()
}

/// The beginnings of all phases, in the trace's order.
type Phases<'t> = Vec<(EventId, Option<TestId>, &'t str)>;

fn phases(trace: &Trace) -> Phases<'_> {
    let phases = trace.events_of(&[Kind::TestPhase]);
    phases
        .filter_map(|event| match event.body() {
            Body::TestPhase(body) => Some((event.id(), event.test(), body.name?)),
            _ => None,
        })
        .collect()
}

fn finding(
    trace: &Trace,
    phases: &Phases<'_>,
    excerpts: &mut Excerpts,
    names: &[String],
    linked: Linked,
) -> FindingNote {
    let Linked { id, detector, mut finding, count, caused_by } = linked;
    let key_event = trace.event(finding.key_event);
    let severity = finding.severity();
    let begun = phases.partition_point(|(begin, ..)| *begin <= finding.key_event);
    // A peer's own events may name no test where only one runs.
    let ours = |test: Option<TestId>| test.is_none() || key_event.test().is_none() || test == key_event.test();
    let phase = phases[..begun].iter().rev().find(|(_, test, _)| ours(*test)).map(|(.., name)| (*name).to_owned());
    if detector == TEST_FAILED {
        add_sizes(trace, &mut finding.witnesses);
    }
    FindingNote {
        id,
        detector,
        class: finding.class,
        severity,
        title: finding.title,
        count,
        test: key_event.test().map(|test| trace.tests().name(test).into_owned()),
        cluster: key_event.cluster().map(|cluster| trace.clusters().id(cluster).to_string()),
        peers: ids(trace, &finding.peers),
        term: finding.term.map(|term| term.0),
        indexes: finding.indexes,
        phase,
        ts: key_event.ts(),
        sim: key_event.sim(),
        witnesses: finding.witnesses.into_iter().map(|seen| witness(trace, excerpts, seen, key_event.id())).collect(),
        caused_by: caused_by.into_iter().map(|cause| names[cause].clone()).collect(),
        fix: finding.fix,
        failure: finding.failure,
        schedule: finding.schedule.iter().map(|event| event.0).collect(),
    }
}

/// Shows the bytes of each saved field before the last witness, if that is a failure for size.
fn add_sizes(trace: &Trace, witnesses: &mut Vec<Witness>) {
    let Some(failure) = witnesses.pop() else { return };
    let sizes = super::provenance::sizes_at(trace, failure.event).filter(|it| it.field::<&str>("field").is_none());
    witnesses.extend(sizes.map(|it| Witness::new(it.id(), super::log::describe(it))));
    witnesses.push(failure);
}

fn witness(trace: &Trace, excerpts: &mut Excerpts, witness: Witness, responsible: EventId) -> WitnessNote {
    let event = trace.event(witness.event);
    WitnessNote {
        trace: event.source().index(),
        event: witness.event.0,
        ts: event.ts(),
        sim: event.sim(),
        peer: event.peer().map(|peer| trace.peers().id(peer).to_string()),
        task: event.task().map(|task| trace.tasks().id(task).to_string()),
        kind: event.kind_name().to_owned(),
        text: witness.text,
        src: event.src().map(str::to_owned),
        excerpt: event.src().and_then(|src| excerpts.line(src)),
        via: event.via().into_iter().map(|src| (src.to_owned(), excerpts.line(src))).collect(),
        colour: event.peer().map_or(0, Dense::index),
        // A finding that sums up several cases may show another case from the same line.
        is_responsible: witness.event == responsible
            || event.src().is_some_and(|src| Some(src) == trace.event(responsible).src()),
        run: 0,
        lead_up: Vec::new(),
    }
}

/// Omits the missing end of each file that is complete without one.
pub fn unexpected_problems<'p>(trace: &Trace, problems: &'p [Problem]) -> Vec<&'p Problem> {
    let killed = killed_processes(trace);
    let has_tests = trace.events_of(&[Kind::TestBegin, Kind::TestEnd]).next().is_some();
    let is_whole = |source| {
        // Go's recorder has no buffer, so nothing is lost if the tester kills a process.
        let is_killed_go = killed.contains(&source) && trace.source(source).is_go();
        // A server never logs its exit. The detectors that need one report a gap.
        let is_log_of_server = trace.source(source).is_imported() && !has_tests;
        is_killed_go || is_log_of_server
    };
    problems.iter().filter(|it| it.kind != ProblemKind::CutOff || !it.source.is_some_and(is_whole)).collect()
}

/// Summarizes each trace file: its size, clock correction and problems.
pub(super) fn traces(trace: &Trace, problems: &[Problem]) -> Vec<TraceNote> {
    let note = |source: &Source| TraceNote {
        path: source.name.clone(),
        clock: ClockNote::new(source),
        ..TraceNote::default()
    };
    let mut notes: Vec<TraceNote> = trace.sources().iter().map(note).collect();
    let mut peers: Vec<FxHashSet<PeerId>> = vec![FxHashSet::default(); notes.len()];
    for (scope, seen) in trace.seen() {
        notes[scope.source.index()].events += seen.events as usize;
        peers[scope.source.index()].extend(scope.peer);
    }
    for task in trace.tasks().ids() {
        notes[trace.tasks().scope(task).index()].tasks += 1;
    }
    for (note, peers) in notes.iter_mut().zip(&peers) {
        note.peers = peers.len();
    }
    for problem in unexpected_problems(trace, problems) {
        let at = problem.offset.map_or_else(String::new, |offset| format!("at byte {offset}: "));
        let detail = format!("{at}{}", problem.detail);
        if let Some(note) = notes.get_mut(problem.source.map_or(0, Dense::index)) {
            note.problems.push(ProblemNote { what: problem.kind.name(), detail });
        }
    }
    notes
}
