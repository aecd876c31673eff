//! Chooses the questions that a report offers to ask next: about a line, about its function, and about a value.
//!
//! The line is one that the report already shows, if that has any of the program under test. The questions are narrowed to
//! the peer and the time of the execution that it shows.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::path::Path;

use peerscope_detect::diagnose::request;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, PeerId, Trace};

use super::super::{Place, Provenance};
use super::{Tester, is_absence};
use peerscope_report::report::excerpt::{self, Excerpts};
use peerscope_report::report::provenance::is_symptom;
use peerscope_report::report::{FindingNote, Report, WitnessNote};

/// How many events before a failure are searched for a line of the program.
const MAX_EVENTS_BACK: usize = 10_000;
/// How many executions of its line the offered `print` shows.
const LAST_ROWS: &str = "10";

/// What is known about a failure.
pub struct Failure<'a> {
    /// The report of its run.
    pub report: &'a Report,
    /// The index of its finding there.
    pub finding: usize,
    /// The provenance of the report's first finding.
    pub provenance: Option<&'a Provenance>,
    /// The line of its deciding choice.
    pub choice: Option<&'a str>,
    /// Whether a course's tester has run it.
    pub is_lab: bool,
    /// The folder to which source lines are relative.
    pub root: &'a Path,
}

/// A command of `peerscope`.
#[derive(Debug, PartialEq, Eq)]
pub struct Question {
    /// Its name.
    pub command: &'static str,
    /// What follows the name of the run.
    pub arguments: Vec<String>,
}

/// Returns the next questions about `failure`. It calls `read_trace` only if the report is not enough.
pub fn questions(failure: &Failure<'_>, read_trace: &dyn Fn() -> Option<Trace>) -> Vec<Question> {
    let bug = failure.bug();
    let Some(finding) = bug.first() else { return Vec::new() };
    let trace = LazyCell::new(read_trace);
    let trace_file = failure.report.traces.first().map_or("", |trace| &trace.path);
    let mut sources =
        Sources { tester: Tester::new(trace_file, failure.is_lab), excerpts: Excerpts::new(Some(failure.root)) };
    let line = failure.shown_lines(&bug).into_iter().find_map(|shown| sources.own_line(shown));
    let line = line.or_else(|| sources.last_own_line(trace.as_ref()?, finding));

    let execution = line.as_ref().and_then(|line| line.execution.clone());
    let executed = execution.as_ref().map(|execution| execution.ts);
    let by_peer = execution.filter(|execution| execution.peer.is_some());
    let peer = by_peer.and_then(|execution| execution.peer_in(trace.as_ref()?));
    let on_peer = Vec::from_iter(peer.into_iter().flat_map(|name| ["--peer".to_owned(), name]));
    let witnessed = bug.iter().flat_map(|finding| &finding.witnesses).map(|witness| witness.ts);
    let end = witnessed.chain(executed).max();

    let mut questions = Vec::new();
    let mut scope = Vec::new();
    if let Some(OwnLine { file, line, function, .. }) = line {
        let mut arguments = vec![format!("{file}:{line}")];
        arguments.extend(on_peer.iter().cloned());
        arguments.extend(until(executed));
        arguments.extend(["--last".into(), LAST_ROWS.into()]);
        questions.push(Question { command: "print", arguments });
        scope.push(function.map_or(file.clone(), |function| format!("{file}:{function}")));
    }
    scope.extend(on_peer);
    if let Some(stall) = failure.own_provenance().and_then(|provenance| provenance.stall.as_ref()) {
        let seconds = |ns: u64| format!("{:.3}s", ns as f64 / 1e9);
        scope.extend(["--time".into(), format!("..{}", seconds(stall.period.onset))]);
        scope.extend(["--time".into(), format!("{}..", seconds(stall.period.settled))]);
    } else {
        scope.extend(until(end));
    }
    questions.push(Question { command: "lines", arguments: scope });

    let witnesses = Vec::from_iter(bug.iter().flat_map(|finding| &finding.witnesses));
    let cites_client = witnesses.iter().any(|it| it.kind == Kind::OpReturn.name() || it.kind == Kind::OpCall.name());
    if cites_client && let Some(trace) = trace.as_ref() {
        let cited = Vec::from_iter(witnesses.iter().map(|witness| EventId(witness.event)));
        if let Some(value) = request::disputed_value(trace, &cited) {
            let arguments = if value.starts_with('-') {
                [until(end), vec!["--".into(), value.into()]].concat()
            } else {
                [vec![value.into()], until(end)].concat()
            };
            questions.push(Question { command: "follow", arguments });
        }
    }
    questions
}

/// The option that ends an answer with the millisecond of `ts`, if that is known.
fn until(ts: Option<u64>) -> Vec<String> {
    ts.map_or(Vec::new(), |ts| vec!["--time".into(), format!("..{}ms", ts / 1_000_000 + 1)])
}

/// A line that a report shows.
struct Shown<'a> {
    src: &'a str,
    execution: Option<Execution>,
}

/// The execution of a line that a report shows.
#[derive(Clone)]
struct Execution {
    ts: u64,
    /// Its own event, or the last one of its task.
    event: Option<EventId>,
    /// The name or the ID of its peer, which several clusters can have.
    peer: Option<String>,
}

impl<'a> Shown<'a> {
    fn of_place(place: &'a Place) -> Shown<'a> {
        let execution = Execution { ts: place.ts, event: place.event, peer: place.peer.clone() };
        Shown { src: &place.src, execution: Some(execution) }
    }

    fn of_witness(witness: &'a WitnessNote) -> Option<Shown<'a>> {
        let event = Some(EventId(witness.event));
        let execution = Execution { ts: witness.ts, event, peer: witness.peer.clone() };
        Some(Shown { src: witness.src.as_deref()?, execution: Some(execution) })
    }

    fn of_event(event: Event<'a>) -> Option<Shown<'a>> {
        let peer = event.peer().map(|peer| event.trace().peers().name(peer).into_owned());
        let execution = Execution { ts: event.ts(), event: Some(event.id()), peer };
        Some(Shown { src: event.src()?, execution: Some(execution) })
    }

    /// The line that `finding` is reported at.
    fn of_finding(finding: &'a FindingNote) -> Option<Shown<'a>> {
        let src = finding.src()?;
        let on_line = finding.witnesses.iter().filter(|witness| witness.src.as_deref() == Some(src));
        let witness = on_line.max_by_key(|witness| witness.is_responsible);
        Some(witness.and_then(Shown::of_witness).unwrap_or(Shown { src, execution: None }))
    }
}

impl Execution {
    /// Its peer as `--peer` takes it, if that can name it alone.
    fn peer_in(&self, trace: &Trace) -> Option<String> {
        let name = self.peer.clone()?;
        let peers = trace.peers();
        let is_named = |peer: &PeerId| peers.name(*peer) == name || peers.id(*peer).to_string() == name;
        let clusters = BTreeSet::from_iter(peers.ids().filter(is_named).map(|peer| peers.scope(peer).cluster));
        let full_name = if clusters.len() == 1 {
            name
        } else {
            let event = self.event.filter(|event| (event.0 as usize) < trace.len())?;
            let peer = trace.event(event).peer().filter(is_named)?;
            format!("{}/{name}", trace.clusters().name(peers.scope(peer).cluster?))
        };
        // It would be taken for an option.
        if full_name.starts_with('-') { None } else { Some(full_name) }
    }
}

impl<'a> Failure<'a> {
    /// Its finding, and then the consequences of that.
    fn bug(&self) -> Vec<&'a FindingNote> {
        let groups = self.report.groups();
        let mut from_own = groups.iter().skip_while(|group| group.shown != self.finding);
        let depth = from_own.next().map_or(usize::MAX, |own| own.depth);
        let consequences = from_own.take_while(|group| group.depth > depth).map(|group| group.shown);
        let indexes = std::iter::once(self.finding).chain(consequences);
        indexes.filter_map(|index| self.report.findings.get(index)).collect()
    }

    /// A run can have several bugs, and only the first has a provenance.
    fn own_provenance(&self) -> Option<&'a Provenance> {
        let first = self.report.groups_from_failure().first()?.shown;
        let is_own = first == self.finding || self.report.findings[first].blames_no_line();
        if is_own { self.provenance } else { None }
    }

    /// The lines that the report shows for `bug`, beginning with the one that it leads with.
    fn shown_lines(&self, bug: &[&'a FindingNote]) -> Vec<Shown<'a>> {
        let finding = bug[0];
        let mut places = Vec::<&Place>::new();
        if let Some(provenance) = self.own_provenance() {
            places.extend(&provenance.places);
            places.extend(provenance.stall.iter().flat_map(|stall| &stall.places));
        }
        // A line that reads nothing, such as `reply.Success = false`, would print the same each time.
        places.sort_by_key(|place| place.values.iter().all(|value| value.is_write));
        let of_provenance = places.into_iter().map(Shown::of_place);

        let mut lines = Vec::new();
        let names_cause = !is_symptom(finding) && !finding.blames_no_line();
        let leads_with_finding = names_cause && !finding.is_of_service() && !is_absence(finding);
        if leads_with_finding {
            lines.extend(Shown::of_finding(finding));
        }
        lines.extend(of_provenance);
        if !names_cause {
            lines.extend(self.choice.map(|src| Shown { src, execution: None }));
        }
        lines.extend(Shown::of_finding(finding));
        // The witnesses are in the order of time, so the last is the nearest to the failure.
        let witnesses = bug.iter().flat_map(|finding| finding.witnesses.iter().rev());
        lines.extend(witnesses.filter_map(Shown::of_witness));
        lines
    }
}

/// A line of the program under test.
struct OwnLine {
    file: String,
    line: usize,
    function: Option<String>,
    execution: Option<Execution>,
}

struct Sources<'a> {
    tester: Tester<'a>,
    excerpts: Excerpts,
}

impl Sources<'_> {
    /// Returns `None` for a line of a test, and for one outside the project.
    fn own_line(&mut self, Shown { src, execution }: Shown<'_>) -> Option<OwnLine> {
        let (file, line) = excerpt::split(src)?;
        if self.tester.has(src) || self.excerpts.line(src).is_none() {
            return None;
        }
        let mut above = self.excerpts.around(file, line, line);
        above.truncate(line);
        let above = Vec::from_iter(above.iter().map(|(_, text)| text.as_str()));
        if is_in_rust_test(&above) {
            return None;
        }
        // A name that begins with a dash would be taken for an option.
        let file = if file.starts_with('-') { format!("./{file}") } else { file.to_owned() };
        Some(OwnLine { file, line, function: function_at_end(&above).map(String::from), execution })
    }

    /// The line of the last event of the program before the last witness of `finding`.
    fn last_own_line(&mut self, trace: &Trace, finding: &FindingNote) -> Option<OwnLine> {
        let end = finding.witnesses.last()?.event as usize;
        let earlier = (0..end.min(trace.len())).rev().take(MAX_EVENTS_BACK).map(|id| trace.event(EventId(id as u32)));
        let mut seen = rustc_hash::FxHashSet::default();
        earlier.filter_map(Shown::of_event).filter(|it| seen.insert(it.src)).find_map(|it| self.own_line(it))
    }
}

/// The indexes of the last of `lines` and of the lines that open the blocks around it, from the innermost. It relies on
/// indentation, so it needs no parser.
fn enclosing(lines: &[&str]) -> Vec<usize> {
    let mut found = Vec::new();
    let mut limit = usize::MAX;
    for (index, line) in lines.iter().enumerate().rev() {
        let text = line.trim_start();
        let indent = line.len() - text.len();
        // The end of a long signature, a label and a comment can be as far left as the line that opens their block.
        let is_label = text.ends_with(':') && !text.contains(' ');
        let is_continuation = text.starts_with([')', '{']) || text.starts_with("where") || text.starts_with("//");
        if indent < limit && !text.is_empty() && !is_label && !is_continuation {
            found.push(index);
            limit = indent;
        }
    }
    found
}

/// The name of the Go or Rust function that the last of `lines` is in.
pub(super) fn function_at_end<'a>(lines: &[&'a str]) -> Option<&'a str> {
    enclosing(lines).into_iter().find_map(|index| {
        let line = lines[index];
        let rest = match line.strip_prefix("func ") {
            Some(method) if method.starts_with('(') => method.split_once(") ")?.1,
            Some(function) => function,
            None => {
                let (modifiers, rest) = line.split_once("fn ")?;
                let is_keyword = modifiers.is_empty() || modifiers.ends_with(char::is_whitespace);
                is_keyword.then_some(rest)?
            }
        };
        let (name, parameters) = rest.split_at(rest.find(|c: char| !c.is_alphanumeric() && c != '_')?);
        (!name.is_empty() && parameters.starts_with(['(', '<', '['])).then_some(name)
    })
}

/// Whether the last of `lines` is in a Rust function or module that is only built for tests.
pub(super) fn is_in_rust_test(lines: &[&str]) -> bool {
    let is_mark = |attribute: &str| attribute == "#[cfg(test)]" || attribute.ends_with("test]");
    enclosing(lines).into_iter().any(|index| {
        let mut attributes = lines[..index].iter().rev().map(|line| line.trim()).take_while(|it| it.starts_with("#["));
        attributes.any(is_mark)
    })
}
