//! Executes the commands that select events and findings, and moves the view to show the selection.
//!
//! Selecting a finding zooms to its witnesses, the events that it cites as evidence.

use std::cmp::Reverse;

use peerscope_trace::model::{Dense, EventId};

use super::navigation::Step;
use super::picking::test_of_finding;
use super::{Loaded, State};
use crate::analysis::found::Found;
use crate::control::command::Command;
use crate::data::lane::{Block, Lane, Track};
use crate::time::axis::Times;
use crate::time::timescale::Span;

/// The minimum length of the view around witnesses, in ns, so that their context is visible.
const MIN_FRAME: i64 = 20_000;
/// The minimum under `--simulate`, where computing takes almost no time and a whole interleaving fits in a microsecond.
const MIN_SIMULATED_FRAME: i64 = 200;
/// How much of the run is shown before a finding that is one instant of one task, at most: in events, and in ns.
const LEAD_IN_EVENTS: u32 = 200;
const LEAD_IN: i64 = 100_000_000;
/// The margin on each side of a marked range, as a fraction of its length.
const RANGE_MARGIN: f64 = 0.03;
/// The margin before the first and after the last witness, as a fraction of their time range.
const FRAME_MARGIN: f64 = 0.15;
/// A cause is shown with all its effects, unless that lengthens the view by more than this factor.
const CHAIN_FRAME: i64 = 20;
/// The larger right margin that is used if a witness's block never ends, to show that it continues.
const ENDLESS_MARGIN: f64 = 0.5;
/// How many nearby blocks of a track are searched for an event. Few are enough, because blocks rarely overlap.
const NEAR: usize = 8;

impl State {
    /// Carries out a command that selects.
    pub(super) fn select_by(&mut self, command: &Command, loaded: &Loaded) {
        self.is_range_last &= matches!(command, Command::FitSelection | Command::ClearSelection);
        match command {
            Command::Select(event) => self.select(loaded, *event, None),
            Command::SelectOnLane { event, lane } => {
                self.select(loaded, *event, Some(*lane).filter(|lane| *lane < loaded.scene.lanes.len()));
            }
            Command::Click { event, lane } => self.click(loaded, *event, *lane),
            Command::SelectFinding(finding) => self.frame_finding(loaded, *finding),
            Command::NextFinding => self.step_to_finding(loaded, true),
            Command::PreviousFinding => self.step_to_finding(loaded, false),
            Command::FitSelection => self.frame_selection(loaded),
            Command::ClearSelection if self.range.is_some() => self.range = None,
            Command::ClearSelection => {
                if self.event.is_none() {
                    self.finding = None;
                    self.found = Found::default();
                }
                (self.event, self.lane, self.folding.visited) = (None, None, None);
            }
            // Other commands are handled elsewhere and do not select anything.
            _ => {}
        }
    }

    /// Selects `event`, and moves the view only if its time is out of sight. The rows change only to show a given
    /// `lane`, or the event's test in place of the picked one.
    pub(super) fn select(&mut self, loaded: &Loaded, event: EventId, lane: Option<usize>) {
        let trace = loaded.run.trace();
        if event.index() >= trace.len() {
            return;
        }
        (self.event, self.lane) = (Some(event), lane.or_else(|| loaded.scene.lane_of(trace, event)));
        self.arranged.test = self.arranged.test.map(|picked| trace.event(event).test().unwrap_or(picked));
        let at = loaded.scene.times(trace).at(event);
        if !self.view.contains(at) {
            self.center(loaded, at);
        }
        if let Some(lane) = lane {
            self.reveal_lane(loaded, lane);
        }
    }

    /// Selects the clicked event. It is already visible, so the view does not move.
    fn click(&mut self, loaded: &Loaded, event: Option<EventId>, lane: Option<usize>) {
        let trace = loaded.run.trace();
        match event {
            None => (self.event, self.lane) = (None, None),
            Some(event) if event.index() < trace.len() => {
                let lane = lane.filter(|lane| *lane < loaded.scene.lanes.len());
                (self.event, self.lane) = (Some(event), lane.or_else(|| loaded.scene.lane_of(trace, event)));
            }
            Some(_) => {}
        }
    }

    /// The selected event and its lane.
    pub(super) fn current(&self, loaded: &Loaded) -> Option<(EventId, usize)> {
        let event = self.event?;
        let lane = self.lane.or_else(|| loaded.scene.lane_of(loaded.run.trace(), event))?;
        (lane < loaded.scene.lanes.len()).then_some((event, lane))
    }

    /// Toggles the dimming of everything outside the selected event's causal past. If no event is selected, it selects
    /// the event at the cursor, so that the key always has a visible effect.
    pub(super) fn toggle_past(&mut self, loaded: Option<&Loaded>) {
        self.settings.past ^= true;
        let Some(loaded) = loaded.filter(|_| self.settings.past && self.event.is_none()) else { return };
        let before = self.place();
        if let Some(event) = self.cursor(loaded) {
            self.select(loaded, event, None);
        }
        self.remember(before, Step::Large);
        self.touched = true;
        self.went(loaded);
    }

    /// Selects the next or previous finding of the list, wrapping around.
    fn step_to_finding(&mut self, loaded: &Loaded, forward: bool) {
        let told = loaded.told();
        let listed = self.finding.map(|finding| loaded.chains().listed(finding));
        let here = told.iter().position(|told| Some(told.finding) == listed);
        let next = match forward {
            true => here.and_then(|here| told.get(here + 1)).or(told.first()),
            false => here.and_then(|here| told[..here].last()).or(told.last()),
        };
        if let Some(next) = next {
            self.frame_finding(loaded, next.finding);
        }
    }

    pub(super) fn frame_finding(&mut self, loaded: &Loaded, finding: usize) {
        let known = loaded.report.as_ref().is_some_and(|report| finding < report.findings.len());
        if !known {
            return;
        }
        self.finding = Some(finding);
        self.question = None;
        (self.event, self.lane, self.folding.visited) = (None, None, None);
        let trace = loaded.run.trace();
        let times = loaded.scene.times(trace);
        let witnesses = witnesses(loaded, finding);
        let Some(own) = spanned(times, &with_releases(loaded, &witnesses)) else { return };
        let chain = with_effects(loaded, finding, own);
        let span = if chain == own { with_lead_in(loaded, &witnesses, own) } else { chain };
        let lanes: Vec<Option<usize>> = witnesses.iter().map(|witness| loaded.scene.lane_of(trace, *witness)).collect();
        let endless = witnesses
            .iter()
            .zip(&lanes)
            .filter_map(|(witness, lane)| block_of(loaded.scene.lanes.get((*lane)?)?, *witness))
            .any(|(_, end)| end.is_none());
        let after = if endless { ENDLESS_MARGIN } else { FRAME_MARGIN };
        self.set_view(loaded, widened(span, FRAME_MARGIN, after, min_frame(loaded, own)));
        self.arranged.test = test_of_finding(loaded, finding).filter(|_| loaded.tests().len() > 1);
        self.reveal_witnesses(loaded);
    }

    /// Zooms to whichever was chosen last: the marked range, the event or the finding.
    fn frame_selection(&mut self, loaded: &Loaded) {
        if let Some(range) = self.range.filter(|_| self.is_range_last) {
            return self.set_view(loaded, range.with_margin(RANGE_MARGIN));
        }
        let Some((event, lane)) = self.current(loaded) else {
            if let Some(finding) = self.finding {
                self.frame_finding(loaded, finding);
            }
            return;
        };
        let times = loaded.scene.times(loaded.run.trace());
        // On the lane of a lock, the block of a wait ends as soon as another task joins the queue.
        let wait = loaded.run.facts(|facts| facts.waits().began_at(event));
        let block = wait.and_then(|wait| Some((wait.begin, Some(wait.end?))));
        let block = block.or_else(|| block_of(&loaded.scene.lanes[lane], event));
        let block = block.filter(|(begin, end)| Some(*begin) != *end);
        match block {
            Some((begin, end)) => {
                let span = Span::new(times.at(begin), times.end_of(begin, end));
                self.set_view(loaded, widened(span, FRAME_MARGIN, FRAME_MARGIN, 0));
            }
            // A single event has no duration to zoom to.
            None => self.center(loaded, times.at(event)),
        }
        self.reveal_lane(loaded, lane);
    }
}

/// The least time that is shown around witnesses that span `own`, in ns. Zooming in cannot separate simultaneous ones.
fn min_frame(loaded: &Loaded, own: Span) -> i64 {
    if loaded.has_simulated_clock() && own.length() > 1 { MIN_SIMULATED_FRAME } else { MIN_FRAME }
}

/// The witnesses of a finding that the trace has.
pub(super) fn witnesses(loaded: &Loaded, finding: usize) -> Vec<EventId> {
    let known = loaded.run.trace().len();
    let note = loaded.report.as_ref().and_then(|report| report.findings.get(finding));
    let events = note.into_iter().flat_map(|note| &note.witnesses).map(|witness| EventId(witness.event));
    events.filter(|event| event.index() < known).collect()
}

/// Adds the end of each hold that a witness begins, because the finding may be about how long it lasts.
fn with_releases(loaded: &Loaded, witnesses: &[EventId]) -> Vec<EventId> {
    loaded.run.facts(|facts| {
        let releases = witnesses.iter().filter_map(|witness| facts.holds().began_at(*witness)?.release);
        witnesses.iter().copied().chain(releases).collect()
    })
}

/// The time range that covers `events`.
fn spanned(times: Times<'_>, events: &[EventId]) -> Option<Span> {
    let moments = events.iter().map(|event| times.at(*event));
    Some(Span::new(moments.clone().min()?, moments.max()?))
}

/// Extends `own`, the time range of `witnesses`, to what came before, if they are one instant of one task, as a panic
/// is. Zooming in on those would show no interleaving, and nothing of the run.
fn with_lead_in(loaded: &Loaded, witnesses: &[EventId], own: Span) -> Span {
    let trace = loaded.run.trace();
    let Some(first) = witnesses.iter().min().map(|first| trace.event(*first)) else { return own };
    let is_one_task = witnesses.iter().all(|witness| trace.event(*witness).task() == first.task());
    if !is_one_task || first.task().is_none() || own.length() >= MIN_FRAME {
        return own;
    }
    let earlier = EventId(first.id().0.saturating_sub(LEAD_IN_EVENTS));
    let begin = loaded.scene.times(trace).at(earlier);
    Span::new(begin.clamp(own.begin.saturating_sub(LEAD_IN), own.begin), own.end)
}

/// Extends `own`, the time range of a finding's witnesses, to cover the finding's consequences, unless that would make
/// the cause too small to see. A witness that begins a wait or a hold is covered until that ends.
fn with_effects(loaded: &Loaded, finding: usize, own: Span) -> Span {
    let times = loaded.scene.times(loaded.run.trace());
    let effects = loaded.chains().descendants(finding).into_iter();
    // The timeout that fails a hung test would squeeze the hang itself into a few pixels.
    let is_test_end = |events: &[EventId]| events.iter().any(|event| loaded.failed().contains(event));
    let effects = effects.map(|effect| witnesses(loaded, effect)).filter(|events| !is_test_end(events));
    let spans = effects.filter_map(|events| spanned(times, &events));
    let chain = spans.fold(own, |all, one| Span::new(all.begin.min(one.begin), all.end.max(one.end)));
    let lasts = |witness: &EventId| {
        let lane = loaded.scene.lane_of(loaded.run.trace(), *witness)?;
        let blocks = loaded.scene.lanes.get(lane)?.tracks.iter().flat_map(|track| {
            let first = first_block(track, |begin| begin < *witness);
            (first..track.len()).map(|index| track.block(index)).take_while(|block| block.begin == *witness)
        });
        blocks.filter(|block| block.look.should_end()).map(|block| times.end_of(block.begin, block.end)).max()
    };
    // The view also includes a margin after the chain.
    let frame = widened(chain, FRAME_MARGIN, FRAME_MARGIN, 0);
    let seen_until = witnesses(loaded, finding).iter().filter_map(lasts).fold(own.end, i64::max).min(frame.end);
    let most = (seen_until - own.begin).max(min_frame(loaded, own)).saturating_mul(CHAIN_FRAME);
    if chain.length() <= most { chain } else { own }
}

/// The lanes of a finding's witnesses.
pub(super) fn lanes_of_witnesses(loaded: &Loaded, finding: usize) -> Vec<usize> {
    let trace = loaded.run.trace();
    witnesses(loaded, finding).into_iter().filter_map(|witness| loaded.scene.lane_of(trace, witness)).collect()
}

/// The index of the first block of `track` for whose first event `before` returns false.
fn first_block(track: &Track, before: impl Fn(EventId) -> bool) -> usize {
    let (mut low, mut high) = (0, track.len());
    while low < high {
        let half = low + (high - low) / 2;
        if before(track.block(half).begin) {
            low = half + 1;
        } else {
            high = half;
        }
    }
    low
}

/// The first and last event of the longest block of `lane` that `event` began, or else ended.
fn block_of(lane: &Lane, event: EventId) -> Option<(EventId, Option<EventId>)> {
    let near = lane.tracks.iter().flat_map(|track| {
        let place = first_block(track, |begin| begin < event);
        let last = (place + NEAR).min(track.len());
        (place.saturating_sub(NEAR)..last).map(|index| track.block(index))
    });
    let own = near.filter(|block| block.begin == event || block.end == Some(event));
    let length = |block: &Block| block.end.map_or(u32::MAX, |end| end.0.saturating_sub(block.begin.0));
    // A click selects the event that began a block, which also ended the block before it.
    let begins = |block: &Block| block.begin == event && length(block) > 0;
    let best = own.max_by_key(|block| (begins(block), length(block), Reverse(block.begin)))?;
    Some((best.begin, best.end))
}

/// Widens `span` by the fractions `before` and `after` of its length, and to at least `at_least` ns.
fn widened(span: Span, before: f64, after: f64, at_least: i64) -> Span {
    let share = |share: f64| (span.length() as f64 * share) as i64;
    let (begin, end) = (span.begin.saturating_sub(share(before)), span.end.saturating_add(share(after)));
    let short = at_least.saturating_sub(end.saturating_sub(begin)).max(0);
    Span::new(begin.saturating_sub(short / 2), end.saturating_add(short - short / 2))
}
