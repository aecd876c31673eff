//! The short form of a log, as `--log` and `log --prints` show it: what the program has printed, and what a reader
//! needs to make sense of that. `peerscope_format::print` has its layout.

mod context;
mod echoes;
mod killed;
mod last;
mod output;
mod repeats;
mod selection;
#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, VecDeque};
use std::io::{self, Write};

use peerscope_detect::facts::Facts;
use peerscope_format::print::{self, Columns, Seconds};
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, Trace};
use peerscope_trace::text::duration;

pub use self::context::DefaultLines;
use self::context::{News, Peers, is_go, test_of};
pub use self::killed::Killed;
pub use self::last::{LastLines, last_lines};
use self::output::{Output, Unrecorded};
use self::repeats::Repeats;
pub use self::selection::Selection;
use crate::plumbing::Plumbing;
use crate::report::Style;
use crate::report::escape::{clip, escape};
use crate::report::log::line::{is_violation, label_of, line_of, name_test};
use crate::report::log::{self, MAX_TEXT, describe_with_arguments, time_of_day_of};
use crate::words::event_text;

/// How many topics a message lists, and how many characters of each.
const MAX_TOPICS: usize = 30;
const MAX_TOPIC: usize = 40;

/// Prints the selected lines of a trace, or of the successive parts of a run.
#[derive(Debug)]
pub struct Prints {
    selection: Selection,
    style: Style,
    columns: Option<Columns>,
    /// The id of the test whose name was printed last.
    test: Option<String>,
    peers: Peers,
    count: usize,
    /// Some of the topics that have occurred, as long as nothing has been printed.
    topics: BTreeSet<String>,
    repeats: Repeats,
    output: Output,
}

impl Prints {
    /// Starts with nothing printed.
    pub fn new(selection: Selection, style: Style) -> Prints {
        Prints {
            selection,
            style,
            columns: None,
            test: None,
            peers: Peers::default(),
            count: 0,
            topics: BTreeSet::new(),
            repeats: Repeats::default(),
            output: Output::default(),
        }
    }

    /// Returns how many events it has printed.
    pub fn count(&self) -> usize {
        self.count
    }

    /// Says that nothing was printed, and which topics there are, if that is so.
    pub fn miss(&self) -> Option<String> {
        if self.count > 0 {
            return None;
        }
        let topics = Vec::from_iter(self.topics.iter().map(|topic| clip(topic, MAX_TOPIC)));
        Some(format!("no recorded line matches; some of the run's topics: {}", topics.join(", ")))
    }

    /// Writes those events of `trace` that are selected and pass `keep`. The name of a test precedes its lines.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write(&mut self, trace: &Trace, keep: &dyn Fn(Event<'_>) -> bool, out: &mut dyn Write) -> io::Result<()> {
        let facts = Facts::new(trace, &[]);
        let selected = self.select(&facts, keep);
        self.write_selected(&facts, &selected, VecDeque::new(), out)?;
        self.write_repeats(out)
    }

    /// Writes the next part of a running command. The repeats at its end wait for [`Prints::write_repeats`].
    ///
    /// `output` is given for a Go command, and has what that has printed since the last part. The lines of it that no event
    /// shows are written too. Their events must be in this part or an earlier one.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write_part(&mut self, trace: &Trace, output: Option<&[String]>, out: &mut dyn Write) -> io::Result<()> {
        let facts = Facts::new(trace, &[]);
        let selected = self.select(&facts, &|_| true);
        let unrecorded = match output {
            Some(output) if self.selection.wants_bare_lines() => self.output.unrecorded(trace, output),
            _ => VecDeque::new(),
        };
        self.write_selected(&facts, &selected, unrecorded, out)
    }

    /// Writes the repeats that have been counted so far.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write_repeats(&mut self, out: &mut dyn Write) -> io::Result<()> {
        let mut text = String::new();
        self.print_repeats(&mut text);
        out.write_all(text.as_bytes())
    }

    fn select<'t>(&mut self, facts: &Facts<'t>, keep: &dyn Fn(Event<'_>) -> bool) -> Vec<(Event<'t>, News)> {
        let plumbing = Plumbing::of(facts.trace());
        let mut selected = Vec::new();
        for event in facts.trace().events().filter(|event| keep(*event)) {
            if self.count == 0 && self.topics.len() < MAX_TOPICS {
                self.topics.extend(event.topic().map(str::to_owned));
            }
            let news = self.peers.note(event);
            if self.selection.selects(facts, plumbing, event, news) {
                selected.push((event, news));
            }
        }
        selected
    }

    fn write_selected(
        &mut self,
        facts: &Facts<'_>,
        selected: &[(Event<'_>, News)],
        mut unrecorded: VecDeque<Unrecorded>,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        let mut text = String::new();
        // The test whose peers in this trace have their columns.
        let mut prepared = None;
        for &(event, news) in selected {
            let due = unrecorded.iter().take_while(|line| line.precedes(event)).count();
            unrecorded.drain(..due).for_each(|line| self.print_unrecorded(&line.text, &mut text));
            self.enter_test(event, &mut text);
            if prepared.replace(event.test()) != Some(event.test()) {
                self.add_columns(event);
            }
            self.print(facts, event, news, &mut text);
            out.write_all(text.as_bytes())?;
            text.clear();
        }
        unrecorded.iter().for_each(|line| self.print_unrecorded(&line.text, &mut text));
        out.write_all(text.as_bytes())
    }

    /// Prints the name of the event's test, unless the line before was of the same test.
    fn enter_test(&mut self, event: Event<'_>, text: &mut String) {
        let id = test_of(event);
        if self.test == id {
            return;
        }
        self.print_repeats(text);
        self.repeats.forget();
        self.test = id;
        name_test(event.trace(), event.test(), self.style, text);
        self.columns.iter_mut().for_each(Columns::clear);
    }

    /// Gives all selected peers of the event's test their columns, so that those do not move with each first line.
    fn add_columns(&mut self, event: Event<'_>) {
        let options = &self.selection.options;
        if !options.columns {
            return;
        }
        let heading = format!("{:>1$}", "time", time_of(event).len());
        let columns = self.columns.get_or_insert_with(|| options.new_columns(&heading, self.style));
        let trace = event.trace();
        for peer in trace.peers().ids() {
            if trace.peers().scope(peer).test == event.test() && options.selects_peer(trace, peer) {
                columns.add_peer(&label_of(trace, peer));
            }
        }
    }

    fn print(&mut self, facts: &Facts<'_>, event: Event<'_>, news: News, text: &mut String) {
        let peer = event.peer().map(|peer| label_of(event.trace(), peer));
        let message = message_of(facts, event, news);
        let line = line_of(event, peer.as_deref(), &message);
        let time = time_of(event);
        self.count += 1;
        // Roles and faults are news even if they have occurred before.
        let may_fold = self.columns.is_some() && event.kind() == Some(Kind::Log);
        if may_fold && self.repeats.holds(&time, &line) {
            return;
        }
        self.print_repeats(text);
        match &mut self.columns {
            Some(columns) => columns.print(time, &line, text),
            None => print::row(time, &line, self.style == Style::Coloured, text),
        }
    }

    fn print_repeats(&mut self, text: &mut String) {
        let Some(columns) = &mut self.columns else { return };
        for fold in self.repeats.release() {
            columns.print_repeated(&fold.time, &fold.line.as_line(), fold.count, text);
        }
    }

    fn print_unrecorded(&mut self, line: &str, text: &mut String) {
        self.print_repeats(text);
        text.push_str(&escape(&line.replace('\t', "    ")));
        text.push('\n');
    }
}

/// The words of one line, for a reader that lays them out itself. They are not escaped.
#[derive(Debug)]
pub struct Words {
    /// Such as `t3`. It is empty if the term is unknown.
    pub term: String,
    /// The message, after its topic.
    pub text: String,
}

impl Words {
    /// Works for any event, also one that is not shown by default.
    pub fn of(facts: &Facts<'_>, event: Event<'_>) -> Words {
        let is_start = event.kind() == Some(Kind::PeerStart);
        let news = if is_start { News::of_start(event, event.incarnation() > 0) } else { News::Other };
        let message = message_of(facts, event, news);
        let line = line_of(event, None, print::without_line_end(&message));
        let mut term = String::new();
        line.push_term(&mut term);
        let topic = line.shown_topic().map(|topic| format!("{topic}: "));
        Words { term, text: topic.unwrap_or_default() + line.message }
    }
}

fn message_of(facts: &Facts<'_>, event: Event<'_>, news: News) -> String {
    let word = match event.body() {
        Body::Role(body) => body.role,
        Body::PeerStart(_) if news == News::Restart => Some("restarted"),
        Body::PeerStop(body) => body.how,
        _ => None,
    };
    let text = match (word, event.kind()) {
        (Some(word), _) => word.to_owned(),
        // Go programs align their lines with tabs, whose escapes would be harder to read.
        (None, Some(Kind::Log)) if is_go(event) => describe_with_arguments(event).replace('\t', " "),
        (None, None | Some(Kind::Log)) => describe_with_arguments(event).into(),
        // Its values tell why.
        (None, Some(Kind::Invariant)) if is_violation(event) => log::describe(event),
        (None, Some(_)) => event_text(facts, event.id()),
    };
    clip(&text, MAX_TEXT).into_owned()
}

/// Seconds since the start of the run, by the simulated clock if there is one. An imported log can have times of day.
fn time_of(event: Event<'_>) -> String {
    if event.trace().source(event.source()).time_of_day().is_some() {
        return format!("{:15}", time_of_day_of(event).unwrap_or_default());
    }
    match event.sim() {
        Some(ns) => Seconds(ns).to_string(),
        None if duration::is_unix_time(event.ts()) => duration::timestamp(event.ts()),
        None => Seconds(event.ts()).to_string(),
    }
}
