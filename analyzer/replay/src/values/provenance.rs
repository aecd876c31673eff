//! The provenance of a failure or a value: the few statements that answer a [`Question`] about a run, each with its
//! source line and values.
//!
//! `questions` picks where the search starts and `search` finds the statements. This file orders and prints them.

use std::path::Path;

use peerscope_detect::course;
use peerscope_detect::facts::Facts;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, Trace};

use super::contrast::Span;
use super::links::Links;
use super::log::Number;
use super::obvious::stall::{self, Input};
use super::obvious::{Tester, first_refusal};
use super::search::{Found, Search};
use super::{Replay, StepId};
use peerscope_report::plumbing::Plumbing;
use peerscope_report::report::Report;
use peerscope_report::report::escape::clip;
use peerscope_report::report::excerpt::Excerpts;
use peerscope_report::report::log::describe;
use peerscope_report::report::provenance::{Period, Place, Provenance, REQUEST_PLACES, failed_request, subject};

pub(super) const MAX_VALUES: usize = 6;
const MAX_LOG_LINES: usize = 3;

/// What a provenance starts from.
#[derive(Clone, Debug)]
pub enum Question {
    /// The first violated invariant of a report, or else its failed assertion, panic or hang.
    Failure,
    /// The statement that recorded an event.
    Event(EventId),
    /// The last execution of a line (`file:line`), or why there was none. With a variable, only its value there.
    Line(String, Option<String>),
    /// The last value that was read or written under this name, such as `rf.commitIndex`.
    Variable(String),
}

impl Replay {
    /// Answers `question` with its nearest places, leaving out the first `places.start`.
    ///
    /// `facts` and `report` are of the replay's own trace. Source lines are quoted from below `root`.
    pub fn story(
        &self,
        (facts, report): (&Facts<'_>, &Report),
        question: &Question,
        places: std::ops::Range<usize>,
        root: Option<&Path>,
    ) -> Result<Provenance, String> {
        let (log, trace) = (&self.log, facts.trace());
        let tester = Tester::of(trace);
        let is_tester = |src: &str| tester.has(src);
        let mut search = Search::new(log, Links::new(log, trace), &is_tester);
        let is_about_failure = matches!(question, Question::Failure);
        let request = if is_about_failure { failed_request(facts, report) } else { None };
        // The tester's clock only shows that it has waited. The counts say what the cluster did in that time.
        search.skips_clock = is_about_failure && subject(facts, report).is_some_and(|it| it.counts().is_some());
        // A question for further places has already had the lines of the stall.
        let wants_stall = is_about_failure && places.start == 0;
        let period = if wants_stall { Period::of(facts, report, request.as_ref()) } else { None };
        let compare = |period, packages: &[String]| {
            stall::of_recording(&self.directory, period, &Input { trace, values: Some(self), packages, root })
        };
        // No value leads from a check of the nodes into their code.
        if let Some(period) = period.clone().filter(Period::is_of_nodes) {
            return Ok(Provenance::of_stall(compare(period, &[])));
        }
        let moment = self.ask(&mut search, (facts, report), question, request.as_ref())?;
        let mut excerpts = Excerpts::new(root);
        let mut sizes = match (question, facts.failures().first()) {
            (Question::Failure, Some(failure)) => {
                self.size_places((trace, failure.event), &search.links, &mut excerpts)
            }
            _ => Vec::new(),
        };
        let sized = sizes.len();
        sizes.retain(|place| places.contains(&place.rank));
        let places = places.start.saturating_sub(sized)..places.end.saturating_sub(sized);
        let mut found = search.run(places.end.saturating_add(1));
        let continues = found.len() > places.end;
        found.truncate(places.end);
        // The provenance leads with the branch at which the request parts from its control.
        let first = found.iter().take(REQUEST_PLACES / 2).position(|it| search.parts(it.step));
        first.into_iter().for_each(|first| found[first].parent = None);
        let place = |(index, depth): (usize, usize)| {
            let (Found { step, src, notes, .. }, links) = (&found[index], &search.links);
            let super::Step { src: first_line, ts, mut values, .. } = self.step(StepId(*step));
            let excerpt = excerpts.line(src);
            if *src != first_line {
                values.retain(|value| excerpt.as_ref().is_none_or(|line| line.contains(&value.name)));
            }
            values.truncate(MAX_VALUES);
            Place {
                excerpt,
                src: src.clone(),
                depth,
                ts,
                peer: links.peer(*step),
                peer_in_words: links.peer_in_words(*step),
                values,
                notes: notes.clone(),
                rank: sized + index,
                event: links.last_event(*step),
                step: *step,
            }
        };
        let places = in_tree_order(&found, first).into_iter().filter(|(index, _)| places.contains(index)).map(place);
        let mut places = Vec::from_iter(sizes.into_iter().chain(places));
        if let Some(refusal) = request.as_ref().and_then(|request| first_refusal(request, log, trace))
            && let [Some(handler), ..] = search.spans(facts, refusal)
            && let Some(place) = places.iter_mut().find(|place| handler.contains(log, place.step))
        {
            place.notes.insert(0, "the first refusal".into());
        }
        let spans =
            request.as_ref().map(|it| it.followed.iter().flat_map(|it| search.spans(facts, it)).flatten().collect());
        let log = last_messages(&search, trace, moment, spans);
        let subject = subject(facts, report).filter(|_| is_about_failure);
        let title = subject.filter(|it| it.is_of_service()).map(|it| it.title.to_string());
        let (request, raft) = request.map_or((title, None), |it| (Some(it.summary), it.health));
        let packages = Vec::from_iter(search.packages.iter().map(|package| (*package).to_owned()));
        let stall = period.map(|period| compare(period, &packages));
        // The sizes need all packages, so a further replay without some of them would show less.
        let incomplete = search.is_cut_off && sized == 0;
        Ok(Provenance { request, raft, places, log, continues, incomplete, stall, packages })
    }

    /// The ranges of statements that another replay can leave out, so that its log reaches further back. They are in
    /// other packages than the tester and the first place in the user's code.
    pub fn unrelated_to(&self, provenance: &Provenance) -> Vec<(u32, u32)> {
        let Some(first) = provenance.places.iter().find(|place| !course::is_tester_file(&place.src)) else {
            return Vec::new();
        };
        let statements = Vec::from_iter(self.log.program.statements());
        let packages = statements.chunk_by(|one, other| one.1.package() == other.1.package());
        let has_run = |id| !self.log.steps_of_statement(id, 0..Number::MAX).is_empty();
        let others =
            packages.filter(|all| !all[0].1.package().is_empty() && all.iter().all(|it| it.1.src != first.src));
        let others = others.filter(|all| provenance.packages.iter().all(|package| package != all[0].1.package()));
        others.filter(|all| all.iter().any(|it| has_run(it.0))).map(|all| (all[0].0, all[all.len() - 1].0)).collect()
    }
}

/// The program's last log messages before the record `moment`. With `spans`, only those of a request.
fn last_messages(search: &Search<'_>, trace: &Trace, moment: Number, spans: Option<Vec<Span>>) -> Vec<String> {
    let end = search.log.get(moment.saturating_sub(1)).map_or(0, |record| record.events());
    let plumbing = Plumbing::of(trace);
    let is_line = |it: Event<'_>| it.is_printed() || plumbing.is_own_line(it);
    let is_own = |it: &Event<'_>| is_line(*it) && it.src().is_some_and(|src| !search.is_tester_line(src));
    let mut messages = Vec::from_iter(trace.events_of(&[Kind::Log]).filter(|it| it.id().0 < end).filter(is_own));
    if let Some(spans) = spans {
        messages.retain(|message| spans.iter().any(|span| search.links.is_during(span, *message)));
    }
    let last = &messages[messages.len().saturating_sub(MAX_LOG_LINES)..];
    last.iter().map(|message| clip(describe(*message).trim_end(), 200).into_owned()).collect()
}

/// The indexes and depths of the places, each before those that explain it. The root `first` comes first.
fn in_tree_order(found: &[Found], first: Option<usize>) -> Vec<(usize, usize)> {
    let children = |parent| (0..found.len()).rev().filter(move |index| found[*index].parent == parent);
    let (mut ordered, mut stack) = (Vec::new(), Vec::from_iter(children(None).map(|index| (index, 0))));
    stack.sort_by_key(|(index, _)| Some(*index) == first);
    while let Some((index, depth)) = stack.pop() {
        ordered.push((index, depth));
        stack.extend(children(Some(index)).map(|child| (child, depth + 1)));
    }
    ordered
}
