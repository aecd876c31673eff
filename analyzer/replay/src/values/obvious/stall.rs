//! Compares the lines that peers run during a stall with those that they ran before it.
//!
//! It needs only the steps of a [`Recording`], so it covers whole runs in both languages. Of a block of lines that has
//! appeared or disappeared, it shows the first.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::Path;

use peerscope_detect::describe::Words;
use peerscope_trace::model::{PeerId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use super::super::log::Number;
use super::super::provenance::MAX_VALUES;
use super::super::{Place, Replay, StepId};
use super::Tester;
use crate::executions::files::{Moment, Site, Step};
use crate::executions::{Contexts, Recording, split};
use peerscope_report::report::duration;
use peerscope_report::report::excerpt::Excerpts;
use peerscope_report::report::provenance::{MIN_SPREAD_NS, Period, Stall};

/// A line that runs less often in the second half of the stall is not repeated.
const MIN_REPEATS: u64 = 3;
/// How many repeated lines, and how many lines that are no longer reached, are shown.
const MAX_LINES: usize = 3;
/// The same below the provenance of a request.
const MAX_LINES_OF_REQUEST: usize = 2;

/// A source line. Lines are ordered by their function, and then as in the source.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Line<'a> {
    file: &'a str,
    function: &'a str,
    number: u32,
}

impl Line<'_> {
    fn src(self) -> String {
        format!("{}:{}", self.file, self.number)
    }
}

/// The executions of one line on one peer.
#[derive(Clone, Copy)]
struct Tally {
    /// How many are in the second half of the stall.
    late: u64,
    first: Moment,
    last: Moment,
}

impl Tally {
    fn is_repeated(&self) -> bool {
        self.late >= MIN_REPEATS
    }
}

/// A line to show.
struct Change<'a> {
    peer: PeerId,
    line: Line<'a>,
    moment: Moment,
    note: String,
    /// The line above it that the peer repeats, and when to show that.
    above: Option<(Line<'a>, Moment)>,
}

struct Comparison<'a> {
    period: &'a Period,
    /// The lines of tasks without a peer are under `None`.
    tallies: BTreeMap<(Option<PeerId>, Line<'a>), Tally>,
}

impl<'a> Comparison<'a> {
    /// `lines` has the line of each site, if that is to be compared.
    fn new(trace: &Trace, period: &'a Period, lines: &[Option<Line<'a>>], steps: impl Iterator<Item = Step>) -> Self {
        let mut contexts = Contexts::new(trace);
        let mut tallies = FxHashMap::default();
        for Step { site, count, moment } in steps.take_while(|step| step.moment.ts < period.end) {
            // Sites are numbered from 1.
            let Some(&Some(line)) = lines.get((site as usize).wrapping_sub(1)) else { continue };
            let Some(who) = contexts.at(moment) else { break };
            let tally = tallies.entry((who.peer, line)).or_insert(Tally { late: 0, first: moment, last: moment });
            tally.last = moment;
            if moment.ts > period.settled {
                tally.late += u64::from(count);
            }
        }
        Comparison { period, tallies: tallies.into_iter().collect() }
    }

    /// The tallies of the peers that matter.
    fn of_peers(&self) -> impl Iterator<Item = (PeerId, Line<'a>, &Tally)> {
        let matters = |peer: &PeerId| self.period.waits_for.as_ref().is_none_or(|peers| peers.contains(peer));
        self.tallies.iter().filter_map(move |((peer, line), tally)| Some((peer.filter(matters)?, *line, tally)))
    }

    /// The lines of which any tally passes `test`.
    fn lines_where(&self, test: impl Fn(Option<PeerId>, &Tally) -> bool) -> FxHashSet<Line<'a>> {
        self.tallies.iter().filter(|((peer, _), tally)| test(*peer, tally)).map(|((_, line), _)| *line).collect()
    }

    /// The nearest line above `line` in its function that `peer` has run, and whose tally passes `test`.
    fn above(&self, peer: PeerId, line: Line<'a>, test: impl Fn(&Tally) -> bool) -> Option<(Line<'a>, &Tally)> {
        let start = Line { number: 0, ..line };
        let earlier = self.tallies.range((Some(peer), start)..(Some(peer), line));
        earlier.rev().find(|(_, tally)| test(tally)).map(|((_, line), tally)| (*line, tally))
    }

    fn ran_before(&self, tally: &Tally) -> bool {
        tally.first.ts < self.period.onset
    }

    /// The lines that a peer repeats, and that nothing ran before the stall, in the order of their first executions.
    fn repeated(&self) -> Vec<Change<'a>> {
        let old = self.lines_where(|_, tally| self.ran_before(tally));
        let note = format!("runs again and again from here on, and never ran before {}", self.period.name_of_onset());
        let mut branches = Vec::new();
        let mut functions = Vec::new();
        for (peer, line, tally) in self.of_peers().filter(|(_, line, tally)| tally.is_repeated() && !old.contains(line))
        {
            let change = Change { peer, line, moment: tally.first, note: note.clone(), above: None };
            match self.above(peer, line, Tally::is_repeated) {
                Some((above, _)) if old.contains(&above) => {
                    branches.push(Change { above: Some((above, tally.first)), ..change });
                }
                // It is inside a block whose first line is shown.
                Some(_) => {}
                None => functions.push(change),
            }
        }
        // A function that is new is mostly called from a branch that is new, and that says more.
        let mut changes = if branches.is_empty() { functions } else { branches };
        changes.sort_by_key(|change| change.moment.ts);
        changes
    }

    /// The lines that a peer has stopped running, although it still repeats the line above them. For a peer without such
    /// a line, the last one that it has stopped running.
    fn no_longer_reached(&self) -> Vec<Change<'a>> {
        // A task without a peer can be running the line for any of them.
        let may_still_run = self.lines_where(|peer, tally| peer.is_none() && tally.late > 0);
        let has_stopped = |line: &Line<'a>, tally: &Tally| {
            let was_usual = self.ran_before(tally) && tally.last.ts.saturating_sub(tally.first.ts) >= MIN_SPREAD_NS;
            was_usual && tally.late == 0 && !may_still_run.contains(line)
        };
        let mut stopped = Vec::from_iter(self.of_peers().filter(|(_, line, tally)| has_stopped(line, tally)));
        stopped.sort_by_key(|(_, line, tally)| Reverse((tally.last.ts, *line)));
        let note = "is not reached again after this";
        let mut changes = Vec::new();
        for &(peer, line, tally) in &stopped {
            if let Some((above, of_above)) = self.above(peer, line, |tally| self.ran_before(tally))
                && of_above.is_repeated()
            {
                let note = format!("{note}, although line {} still runs", above.number);
                changes.push(Change { peer, line, moment: tally.last, note, above: Some((above, of_above.last)) });
            }
        }
        // Peers have different roles, so a line that another one still runs says less.
        let runs_elsewhere = self.lines_where(|_, tally| tally.late > 0);
        changes.sort_by_key(|change| runs_elsewhere.contains(&change.line));
        for (peer, line, tally) in stopped {
            if changes.iter().all(|change| change.peer != peer) {
                changes.push(Change { peer, line, moment: tally.last, note: note.into(), above: None });
            }
        }
        changes
    }
}

/// Keeps the first change of each line, and names the other peers in its note.
fn one_for_each_line<'a>(trace: &Trace, mut changes: Vec<Change<'a>>) -> Vec<Change<'a>> {
    let mut merged = Vec::new();
    while !changes.is_empty() {
        let mut change = changes.remove(0);
        let others = Vec::from_iter(changes.extract_if(.., |other| other.line == change.line).map(|other| other.peer));
        if !others.is_empty() {
            change.note += &format!("; also on {}", Words(trace).peers(&others));
        }
        merged.push(change);
    }
    merged
}

/// What a comparison reads, apart from the steps.
pub struct Input<'a> {
    /// The trace of the replay that has recorded the steps.
    pub trace: &'a Trace,
    /// The values of the same replay, if it has any.
    pub values: Option<&'a Replay>,
    /// The packages whose lines are compared. If there is none, all are.
    pub packages: &'a [String],
    /// Source lines are quoted from below this folder.
    pub root: Option<&'a Path>,
}

/// Compares the steps that a replay has recorded in `directory`. If that fails, the summary says why.
pub fn of_recording(directory: &Path, period: Period, input: &Input<'_>) -> Stall {
    let recorded = Recording::open(directory).and_then(|recording| Ok((recording.steps()?, recording)));
    match recorded {
        Ok((steps, _)) if steps.is_cut_off => Stall::not_compared(period, "the run is too long"),
        Ok((steps, recording)) => of_steps(&recording.table.sites, steps.iter(), period, input),
        Err(why) => Stall::not_compared(period, &why),
    }
}

pub(super) fn of_steps(sites: &[Site], steps: impl Iterator<Item = Step>, period: Period, input: &Input<'_>) -> Stall {
    let tester = Tester::of(input.trace);
    let lines = Vec::from_iter(sites.iter().map(|site| {
        let (file, number) = split(&site.src)?;
        let package = file.rsplit_once('/').map_or("", |(folder, _)| folder);
        let is_wanted = input.packages.is_empty() || input.packages.iter().any(|wanted| wanted == package);
        (is_wanted && !tester.has(&site.src)).then_some(Line { file, function: &site.function, number })
    }));
    let comparison = Comparison::new(input.trace, &period, &lines, steps);
    let most = if period.is_of_nodes() { MAX_LINES } else { MAX_LINES_OF_REQUEST };
    let mut changes = Vec::new();
    let mut is_cut = false;
    for found in [comparison.repeated(), comparison.no_longer_reached()] {
        let found = one_for_each_line(input.trace, found);
        is_cut |= found.len() > most;
        changes.extend(found.into_iter().take(most));
    }
    let places = places(changes, &period, input);
    let onset = format!("{} at {}", period.name_of_onset(), duration::format(period.onset));
    let summary = match (places.is_empty(), is_cut) {
        (true, _) => format!("no peer repeats a new line, or has stopped running a usual one, since {onset}"),
        (false, false) => format!("the lines that peers only repeat, or no longer reach, since {onset}"),
        (false, true) => format!("some of the lines that peers only repeat, or no longer reach, since {onset}"),
    };
    Stall { summary, places, period }
}

/// Each change with its values, and below it the condition above its line.
fn places(changes: Vec<Change<'_>>, period: &Period, input: &Input<'_>) -> Vec<Place> {
    let mut excerpts = Excerpts::new(input.root);
    let mut places = Vec::<Place>::new();
    for Change { peer, line, moment, note, above } in changes {
        let mut place = |src: String, depth, ts, note, mut values: Vec<_>| {
            values.truncate(MAX_VALUES);
            let excerpt = excerpts.line(&src);
            let peer_in_words = Some(Words(input.trace).peer(peer));
            let peer = Some(input.trace.peers().name(peer).into_owned());
            Place {
                src,
                excerpt,
                depth,
                ts,
                peer,
                peer_in_words,
                values,
                notes: vec![note],
                rank: 0,
                event: None,
                step: 0,
            }
        };
        let step_at = |line: Line<'_>, moment| {
            let replay = input.values?;
            Some(replay.step(last_step(replay, &line.src(), moment)?))
        };
        let values = step_at(line, moment).map(|step| step.values).unwrap_or_default();
        places.push(place(line.src(), 0, moment.ts, note, values));
        // The provenance of a request has its own branches.
        if period.is_of_nodes()
            && let Some(branch) = above.and_then(|(line, moment)| step_at(line, moment))
            && let Some(outcome) = branch.outcome
            && places.iter().all(|shown| shown.src != branch.src)
        {
            places.push(place(branch.src, 1, branch.ts, format!("was {outcome}"), branch.values));
        }
    }
    places
}

/// The last step of the line `src` that its task took at `moment`, if the log of values still has that.
fn last_step(replay: &Replay, src: &str, moment: Moment) -> Option<StepId> {
    let log = &replay.log;
    let records = log.after_events(moment.events)..log.after_events(moment.events.saturating_add(1));
    let is_on_line = |step: &Number| log.statement(*step).is_some_and(|statement| statement.src == src);
    log.steps_of_task(moment.task.into(), records).iter().copied().rfind(is_on_line).map(StepId)
}
