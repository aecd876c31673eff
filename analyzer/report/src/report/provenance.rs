//! The provenance of a failure or a value: the few statements that led to it, each with its source line and values.
//!
//! This module has the result, and what the events alone can show. The crate `peerscope-replay` finds the rest.

pub mod diagram;
mod rounds;
mod stall;
mod subject;

use std::collections::BTreeSet;
use std::fmt;
use std::io::{self, Write};
use std::path::Path;

use peerscope_detect::describe::Words;
use peerscope_detect::diagnose::request::FailedRequest;
use peerscope_detect::finding::Witness;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, Trace};
use serde::Serialize;

pub use self::stall::{MIN_SPREAD_NS, Period, Stall};
pub use self::subject::{breach, failed_request, is_symptom, is_wait, start_of_failure, subject};
use crate::report::escape::{Escaped, clip};
use crate::report::excerpt::Excerpts;
use crate::report::style::{Ink, Pen};
use crate::report::{Style, duration};

/// How many places a provenance has, unless more are asked for.
pub const PLACES: usize = 12;
/// How many places of a request's provenance a report shows.
pub const REQUEST_PLACES: usize = 6;
const MAX_INDENT: usize = 6;
/// A report keeps this many new places of its provenance, however many its finding shows.
const MIN_NEW_PLACES: usize = 4;

/// One execution of a statement. Later steps have greater IDs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StepId(pub u32);

/// A value that a step read or wrote.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Value {
    /// The expression, as in the source.
    pub name: String,
    /// A number, the name of a constant, a shortened string, the length of a slice, or the type in an interface.
    pub text: String,
    /// Whether the step stored it.
    pub is_write: bool,
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.name, if self.is_write { "becomes" } else { "=" }, self.text)
    }
}

/// A statement that ran, and what it saw.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Place {
    /// Its `file:line`.
    pub src: String,
    /// Its source line.
    pub excerpt: Option<String>,
    /// How many places lie between it and the question.
    pub depth: usize,
    /// Its time in the trace, in nanoseconds.
    pub ts: u64,
    /// The peer that ran it.
    pub peer: Option<String>,
    /// The same, with its group if there are several.
    #[serde(skip)]
    pub peer_in_words: Option<String>,
    /// What it read and wrote.
    pub values: Vec<Value>,
    /// What else is known, such as how often a condition was false.
    pub notes: Vec<String>,
    /// Its position by nearness to the question, from 0. A place ranks after the one that it explains.
    #[serde(skip)]
    pub rank: usize,
    /// The last event of its task before it.
    #[serde(skip)]
    pub event: Option<EventId>,
    /// Orders the places that follow one event.
    #[serde(skip)]
    pub step: u32,
}

/// The statements that led to something. It states facts, and claims no cause.
#[derive(Clone, Debug, Default, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "why"))]
pub struct Provenance {
    /// What happened to the request that it follows, in one sentence.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
    /// One sentence about the Raft below the service, if that did its part for the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub raft: Option<String>,
    /// Each place follows the one that it explains.
    pub places: Vec<Place>,
    /// The program's last log messages.
    pub log: Vec<String>,
    /// Whether there are further places.
    pub continues: bool,
    /// Whether a value was last written before the recorded part of the run.
    pub incomplete: bool,
    /// Of a stall, the lines that have begun to repeat or are no longer reached.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stall: Option<Stall>,
    /// The packages that its request passed through.
    #[serde(skip)]
    pub packages: Vec<String>,
}

impl Place {
    /// The place at which `event` was recorded.
    pub fn of_event(event: Event<'_>, excerpt: Option<String>, notes: Vec<String>) -> Place {
        let (src, ts) = (event.src().unwrap_or_default().into(), event.ts());
        let peer = event.peer().map(|peer| event.trace().peers().name(peer).into_owned());
        let peer_in_words = event.peer().map(|peer| Words(event.trace()).peer(peer));
        let event = Some(event.id());
        Place { src, excerpt, depth: 0, ts, peer, peer_in_words, values: Vec::new(), notes, rank: 0, event, step: 0 }
    }

    /// Writes its source line, and below that what it saw.
    pub(crate) fn write(&self, pen: &mut Pen<'_>) -> io::Result<()> {
        let indent = " ".repeat(2 + 2 * self.depth.min(MAX_INDENT));
        pen.put(Ink::Strong, format_args!("{indent}{}", Escaped(&self.src)))?;
        pen.plain(format_args!("  {}", Escaped(clip(self.excerpt.as_deref().unwrap_or_default(), 100))))?;
        pen.end()?;
        let peer = self.peer_in_words.as_ref().map(|peer| format!(", {}", Escaped(peer))).unwrap_or_default();
        let facts = Some(self.facts()).filter(|it| !it.is_empty()).map(|it| format!(": {}", Escaped(it)));
        let time = duration::format(self.ts);
        pen.line(Ink::Faint, format_args!("{indent}  at {time}{peer}{}", facts.unwrap_or_default()))
    }

    /// Its notes and values, in words.
    pub fn facts(&self) -> String {
        let values = Vec::from_iter(self.values.iter().map(Value::to_string)).join(", ");
        Vec::from_iter(self.notes.iter().cloned().chain(Some(values).filter(|it| !it.is_empty()))).join("; ")
    }
}

impl Provenance {
    pub(crate) const INCOMPLETE: &str = "some values were written before the recorded part of the run";

    /// The path of `request`, from the recorded events alone. Source lines are quoted from below `root`.
    pub fn of_request(trace: &Trace, request: FailedRequest, root: Option<&Path>) -> Provenance {
        let (mut excerpts, mut places) = (Excerpts::new(root), Vec::<Place>::new());
        for Witness { event, text } in request.steps {
            let (event, rank) = (trace.event(event), places.len());
            let Some(src) = event.src() else { continue };
            match places.iter_mut().find(|place| place.src == src) {
                Some(known) => known.notes.push(text),
                None => places.push(Place { rank, ..Place::of_event(event, excerpts.line(src), vec![text]) }),
            }
        }
        Provenance { request: Some(request.summary), raft: request.health, places, ..Provenance::default() }
    }

    /// A provenance that has only the lines of a stall.
    pub fn of_stall(stall: Stall) -> Provenance {
        Provenance { stall: Some(stall), ..Provenance::default() }
    }

    /// Whether it has neither a place nor anything about a stall.
    pub fn is_empty(&self) -> bool {
        self.places.is_empty() && self.stall.is_none()
    }

    /// Drops the farthest places, so that the rest and the lines `shown` before it make [`PLACES`] distinct lines.
    /// Returns whether it dropped any.
    pub fn shorten(&mut self, shown: &BTreeSet<&str>) -> bool {
        let is_new = |place: &&Place| !shown.contains(&*place.src) && !place.src.contains("_test.go:");
        let ranks = BTreeSet::from_iter(self.places.iter().filter(is_new).map(|place| place.rank));
        let room = PLACES.saturating_sub(shown.len()).max(MIN_NEW_PLACES);
        let Some(end) = ranks.into_iter().nth(if self.request.is_some() { REQUEST_PLACES } else { room }) else {
            return false;
        };
        self.places.retain(|place| place.rank < end);
        true
    }

    /// Writes the places and the log messages for a terminal.
    pub fn write_text(&self, out: &mut dyn Write, style: Style) -> io::Result<()> {
        let mut pen = Pen::new(out, style);
        self.request.iter().try_for_each(|summary| pen.line(Ink::Strong, Escaped(summary)))?;
        write_places(&mut pen, &self.places)?;
        self.raft.iter().try_for_each(|health| pen.line(Ink::Faint, format_args!("  {}", Escaped(health))))?;
        self.log
            .iter()
            .try_for_each(|message| pen.line(Ink::Faint, format_args!("  last logged: {}", Escaped(message))))?;
        if self.incomplete {
            pen.line(Ink::Faint, format_args!("  {}", Provenance::INCOMPLETE))?;
        }
        if let Some(stall) = &self.stall {
            pen.line(Ink::Strong, format_args!("stall: {}", Escaped(&stall.summary)))?;
            write_places(&mut pen, &stall.places)?;
        }
        Ok(())
    }
}

fn write_places(pen: &mut Pen<'_>, places: &[Place]) -> io::Result<()> {
    places.iter().try_for_each(|place| place.write(pen))
}

/// The sizes are among this many events before the failure.
const MAX_DISTANCE: u32 = 16;

/// The events with the sizes of what was saved at `failure`.
pub fn sizes_at(trace: &Trace, failure: EventId) -> impl Iterator<Item = Event<'_>> {
    let near = (failure.0.saturating_sub(MAX_DISTANCE)..failure.0).map(|id| trace.event(EventId(id)));
    let test = trace.event(failure).test();
    near.filter(move |it| it.kind() == Some(Kind::Log) && it.topic() == Some("size") && it.test() == test)
        .filter(|it| trace.source(it.source()).is_go())
}
