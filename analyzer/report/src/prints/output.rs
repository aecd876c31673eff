//! Finds the lines of a Go command's output that no event shows, such as those of a script, and their places in the log.

use std::collections::VecDeque;

use peerscope_format::vocabulary::Kind;
use peerscope_import::go::test_output::Line as GoLine;
use peerscope_trace::model::{Dense, Event, Trace};

use super::context::{News, is_context};
use super::echoes::Echoes;
use crate::plumbing::Plumbing;
use crate::report::escape::without_colors;
use crate::report::log::{MAX_TEXT, describe, describe_with_arguments};
use crate::rules::whole;

/// Compares the output of a run with the successive parts of its trace.
#[derive(Debug, Default)]
pub(super) struct Output {
    echoes: Echoes,
    /// Each part numbers its events from 0.
    earlier_events: usize,
}

/// A line that no event shows.
pub(super) struct Unrecorded {
    pub(super) text: String,
    /// The position of the first event of its part that follows it.
    before: usize,
}

impl Unrecorded {
    pub(super) fn precedes(&self, event: Event<'_>) -> bool {
        self.before <= event.id().index()
    }
}

impl Output {
    /// Returns those of `lines` that are in neither this part nor an earlier one. Output has no times, so each goes before
    /// the next line whose position is known, or else after all events.
    pub(super) fn unrecorded(&mut self, part: &Trace, lines: &[String]) -> VecDeque<Unrecorded> {
        self.expect_lines_of(part);
        let mut placed = VecDeque::new();
        let mut unplaced = Vec::new();
        for line in lines {
            let text = without_colors(line.clone());
            let position = match self.echoes.take(&text) {
                Some(number) => Some(number.saturating_sub(self.earlier_events)),
                None => {
                    let position = position_by_test(part, &text);
                    unplaced.push(text);
                    position
                }
            };
            if let Some(before) = position {
                placed.extend(unplaced.drain(..).map(|text| Unrecorded { text, before }));
            }
        }
        placed.extend(unplaced.into_iter().map(|text| Unrecorded { text, before: part.len() }));
        self.earlier_events += part.len();
        placed
    }

    /// A line that the user has turned off by its level or topic counts too, or it would come back as output.
    fn expect_lines_of(&mut self, part: &Trace) {
        let plumbing = Plumbing::of(part);
        for event in part.events_of(&[Kind::Log]) {
            let is_shown_by_default = plumbing.is_own_line(event) || is_context(event, News::Other);
            if is_shown_by_default && is_shown_whole(event) {
                self.echoes.expect(self.earlier_events + event.id().index(), event.topic(), &describe(event));
            }
        }
    }
}

/// Returns the position of a line with which `go test` announces a test of `part`, or its result.
fn position_by_test(part: &Trace, line: &str) -> Option<usize> {
    let position_of = |kind, name: &str| {
        let event = part.events_of(&[kind]).find(|event| event.field("name") == Some(name))?;
        Some(event.id().index())
    };
    match GoLine::parse(line) {
        GoLine::Progress => position_of(Kind::TestBegin, line.rsplit(' ').next()?),
        GoLine::Test(_, name) => position_of(Kind::TestEnd, name?).map(|end| end + 1),
        _ => None,
    }
}

/// Whether the row of a log line has all that the program may have printed for it.
fn is_shown_whole(event: Event<'_>) -> bool {
    let text = describe_with_arguments(event);
    text.chars().count() <= MAX_TEXT && !whole::has_mark(&text)
}
