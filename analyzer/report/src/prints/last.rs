//! The last lines of a test before it failed.

use peerscope_detect::facts::Facts;
use peerscope_detect::facts::trace::failures::is_failed_assertion;
use peerscope_format::filter::PANIC_TOPIC;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, TestId, Trace};

use super::context::{Peers, is_context};
use super::{Prints, Selection};
use crate::plumbing::Plumbing;
use crate::report::Style;

/// The end of what a test has printed.
#[derive(Debug)]
pub struct LastLines {
    /// Its rows, escaped and with their line ends.
    pub text: String,
    /// The number of rows in `text`.
    pub shown: usize,
    /// The number of rows of the test up to its failure.
    pub total: usize,
    /// Whether the program has logged more after the failure, as in the test's clean-up.
    pub has_later: bool,
}

/// Returns the last `most` lines of `test` before it failed, or `None` if the program has logged nothing until then.
pub fn last_lines(trace: &Trace, test: TestId, most: usize, style: Style) -> Option<LastLines> {
    let plumbing = Plumbing::of(trace);
    // A thread that the test has started need not record its test.
    let is_only_test = trace.tests().ids().count() == 1;
    let is_of_test = |event: Event<'_>| event.test() == Some(test) || is_only_test;
    let mut peers = Peers::default();
    let mut lines = Vec::new();
    for event in trace.events() {
        // The report has shown a panic already.
        if !is_of_test(event) || event.topic() == Some(PANIC_TOPIC) {
            continue;
        }
        let news = peers.note(event);
        if plumbing.is_own_line(event) || is_context(event, news) {
            lines.push((event, news));
        }
    }

    let facts = Facts::new(trace, &[]);
    // Go records the verdict only after the deferred calls, so the first failed assertion counts too.
    let assertions = trace.events_of(&[Kind::Log]).filter(|log| is_failed_assertion(*log));
    let failures = facts.failures().iter().map(|failure| trace.event(failure.event)).chain(assertions);
    let failure = failures.filter(|event| is_of_test(*event)).map(Event::id).min();
    let later = lines.split_off(lines.partition_point(|(event, _)| failure.is_none_or(|it| event.id() <= it)));
    let has_later = later.iter().any(|(event, _)| plumbing.is_own_line(*event));
    if !lines.iter().any(|(event, _)| plumbing.is_own_line(*event)) {
        return None;
    }
    // A test stops all its peers at the end, which would take the room of the lines before.
    let is_teardown = |event: Event<'_>| matches!(event.kind(), Some(Kind::PeerStop | Kind::TestEnd));
    while lines.pop_if(|(event, _)| is_teardown(*event)).is_some() {}
    let total = lines.len();
    let last = &lines[total.saturating_sub(most)..];

    let mut prints = Prints::new(Selection::default(), style);
    let mut text = String::new();
    last.iter().for_each(|(event, news)| prints.print(&facts, *event, *news, &mut text));
    Some(LastLines { text, shown: last.len(), total, has_later })
}
