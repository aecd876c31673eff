//! The report of `peerscope stuck`: the tasks that are unfinished at one moment of a trace. For each, it shows the
//! source line, what it waits for and since when, which task holds that, and which locks it holds itself.
//!
//! The text begins with the overdue waits. It then lists each deadlock cycle once, followed by the tasks that it blocks.
//! The other waiting tasks follow, grouped by the root of their wait chain, and then those that are in no recorded wait.
//! The text shows only the next step of each chain, while the JSON has whole chains.

mod blocks;
mod ended;
mod goroutines;
mod groups;
mod helpers;
mod overdue;
mod stalls;
#[cfg(test)]
mod tests;

use std::io::{self, Write};

use peerscope_format::vocabulary::Kind;
use serde::{Serialize, Serializer};

pub(crate) use self::blocks::verdict;
use self::blocks::{Block, blocks, fold};
use self::ended::Ended;
use self::goroutines::Dump;
pub(crate) use self::groups::Listed;
use self::helpers::OtherEnds;
use self::overdue::OverdueNote;
pub use self::stalls::Stalls;
use std::collections::BTreeSet;

use peerscope_detect::describe::Words;
use peerscope_detect::detect::chains;
use peerscope_detect::detect::gaps::filtered;
use peerscope_detect::detect::stacks::called_from;
use peerscope_detect::facts::{Doubt, Facts, Hold, Outlook, Root, Stuck, WAITING_KINDS, WaitGraph};
use peerscope_detect::kinds::{Fix, FixKind};
use peerscope_trace::model::{Dense, Event, EventId, PeerId, Source, TaskId, Trace};
use peerscope_trace::read::{Problem, ProblemKind};
use peerscope_trace::text::duration::{self, timestamp};
use peerscope_trace::text::{count, enumerate};

use self::stalls::cause;
use super::json::ProblemDto;
use super::panics::{self, PanicNote};
use super::style::{Ink, Pen, Style};

/// The default width of the text, in characters.
pub const WIDTH: usize = 120;
/// The maximum number of tasks shown in one block. The rest are only counted.
const MAX_WAITING: usize = 30;
/// The maximum number of tasks shown that are in no recorded wait.
const MAX_RUNNING: usize = 10;
/// The number of blocks shown.
const MAX_BLOCKS: usize = 12;
/// The number of locks shown per task.
const MAX_HOLDS: usize = 8;

/// The tasks that were not finished at one moment.
#[derive(Clone, Debug)]
pub struct StuckReport {
    at: Option<EventId>,
    ts: u64,
    waiting: Vec<TaskNote>,
    running: Vec<TaskNote>,
    /// The deadlock cycles, each as the names of its tasks.
    cycles: Vec<Vec<String>>,
    /// The sections of the text, in order.
    blocks: Vec<Block>,
    overdue: Vec<OverdueNote>,
    dumps: Vec<Dump>,
    /// The processes that had ended by then.
    ended: Vec<Ended>,
    panics: Vec<PanicNote>,
    problems: Vec<(&'static str, String)>,
    /// Set if the programs are still running. Times are then shown as durations up to now.
    live: Option<Evidence>,
}

/// The source of a report on programs that are still running.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Evidence {
    /// All their events.
    Events,
    /// The recorder's slots, which show what each live task holds and waits for now, but no history.
    Slots,
}

/// The unfinished tasks at one moment.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "stuck"))]
pub(crate) struct StuckDto<'r> {
    version: u32,
    /// The number of the event.
    at: Option<u32>,
    ts: u64,
    waiting: Vec<&'r TaskNote>,
    running: Vec<&'r TaskNote>,
    /// The cycles in the wait-for graph, as lists of tasks.
    cycles: &'r [Vec<String>],
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    overdue: &'r [OverdueNote],
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    ended: &'r [Ended],
    panics: &'r [PanicNote],
    problems: Vec<ProblemDto<'r>>,
}

#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Task"))]
struct TaskNote {
    #[serde(skip)]
    id: Option<TaskId>,
    task: String,
    name: String,
    peer: Option<String>,
    /// The event that began its wait, else its last one.
    event: u32,
    since_ts: u64,
    for_ns: u64,
    src: Option<String>,
    /// The lines that have called its wait, innermost first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    callers: Vec<String>,
    /// Where its stack shows it to be, if it is in no recorded wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    stack: Option<String>,
    /// Its wait chain up to the root, or `None` if it is in no recorded wait.
    waits: Option<String>,
    /// How that chain ends: `cycle`, `holder-ended`, `no-waker` (an async task that nothing will wake), `standstill`
    /// (all tasks wait), `running`, `sleeping`, `not-handled` (an RPC) or `unknown`.
    root: Option<&'static str>,
    /// For a wait that any task can end: the task that last performed the operation that ends such a wait.
    last_operation: Option<String>,
    /// Why it hangs, where its wait chain does not show that.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    holds: Vec<HoldNote>,
    /// Whether it may wait forever.
    daemon: bool,
    /// How many goroutines it stands for, if it is a stack of a goroutine profile.
    #[serde(skip_serializing_if = "Option::is_none")]
    count: Option<u32>,
    /// `hung`, `uncertain`, `idle` or `continues`.
    #[serde(serialize_with = "outlook_name")]
    #[cfg_attr(feature = "schema", schemars(with = "String"))]
    outlook: Outlook,
    /// Whether a supervisor may end the run because of this task.
    #[serde(skip)]
    is_fatal: bool,
    /// How long both its own wait and the last wait of its chain have lasted.
    #[serde(skip)]
    unchanged_ns: u64,
    #[serde(skip)]
    title: String,
    /// What it waits for, and which task could end the wait.
    #[serde(skip)]
    hop: String,
    /// Why it waits, in a form that stays the same while it does.
    #[serde(skip)]
    cause: String,
}

impl TaskNote {
    /// Its source line, or what it waits for if no line is recorded.
    fn place(&self) -> &str {
        self.src.as_deref().unwrap_or(&self.hop)
    }

    /// For a task in an untracked call, whose last event may be far from that call: makes a remark of the event's line.
    fn mark_line_unknown(&mut self) {
        let last = self.src.take().map_or_else(String::new, |src| format!("its last event before that is at {src}; "));
        self.reason = Some(format!("{last}{}", Fix::of(FixKind::FindUntrackedCall)));
    }
}

fn outlook_name<S: Serializer>(outlook: &Outlook, out: S) -> Result<S::Ok, S::Error> {
    out.serialize_str(match outlook {
        Outlook::Continues => "continues",
        Outlook::Idle => "idle",
        Outlook::Hung => "hung",
        _ => "uncertain",
    })
}

#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Hold"))]
struct HoldNote {
    lock: String,
    lock_id: String,
    /// The peer to which the lock belongs.
    lock_of: Option<String>,
    since_ts: u64,
    for_ns: u64,
    src: Option<String>,
    #[serde(skip)]
    title: String,
}

/// The moment up to which unfinished waits and holds are measured.
struct Until<'n> {
    /// The last event that counts.
    last: EventId,
    /// For each file whose clock can be read: the current time, in ns on the trace's timeline.
    now: &'n [Option<u64>],
}

impl Until<'_> {
    /// How long ago `event` was, in ns.
    fn since(&self, event: Event<'_>) -> u64 {
        let now = self.now.get(event.source().index()).copied().flatten();
        let now = now.unwrap_or_else(|| event.trace().event(self.last).ts());
        let ending = event.trace().endings().of(event.source());
        ending.map_or(now, |ending| ending.ns.min(now)).saturating_sub(event.ts())
    }
}

impl StuckReport {
    /// The tasks that were not finished right after the event `at`, by default at the end of `trace`.
    pub fn new(trace: &Trace, problems: &[Problem], at: Option<EventId>) -> StuckReport {
        Self::at_time(trace, problems, at, None)
    }

    /// As [`StuckReport::new`], at the time `ns`, which is after `at` and before the next event.
    pub fn at_time(trace: &Trace, problems: &[Problem], at: Option<EventId>, ns: Option<u64>) -> StuckReport {
        let stopped: Vec<_> = trace.sources().iter().map(Source::stopped_ns).collect();
        Self::until(trace, problems, (at, ns), if at.is_none() { &stopped } else { &[] }, None)
    }

    /// The tasks of programs that still run. `now` has the time for each file, in ns of the trace's time, where it is
    /// known. Threads are read one after the other, so a hang is reliable once a later report
    /// [confirms](Self::confirms) it.
    pub fn live(trace: &Trace, problems: &[Problem], now: &[Option<u64>], evidence: Evidence) -> StuckReport {
        Self::until(trace, problems, (None, None), now, Some(evidence))
    }

    fn until(
        trace: &Trace,
        problems: &[Problem],
        (at, ns): (Option<EventId>, Option<u64>),
        now: &[Option<u64>],
        live: Option<Evidence>,
    ) -> StuckReport {
        let from_slots = live == Some(Evidence::Slots);
        // The slots are stored apart from the events, so problems with the events do not affect them.
        let mut known = if from_slots { Vec::new() } else { problems.to_vec() };
        if live.is_some() && trace.count_of(&[Kind::ProcessEnd]) == 0 && !known.iter().any(is_cut_off) {
            known.push(Problem { source: None, kind: ProblemKind::CutOff, offset: None, detail: String::new() });
        }
        Self::of(&Facts::new(trace, &known), problems, (at, ns), now, live)
    }

    /// As [`StuckReport::new`], with facts that may have been computed already.
    pub(crate) fn of_facts(facts: &Facts<'_>, at: EventId) -> StuckReport {
        Self::of(facts, facts.problems(), (Some(at), None), &[], None)
    }

    fn of(
        facts: &Facts<'_>,
        problems: &[Problem],
        (at, ns): (Option<EventId>, Option<u64>),
        now: &[Option<u64>],
        live: Option<Evidence>,
    ) -> StuckReport {
        let trace = facts.trace();
        let from_slots = live == Some(Evidence::Slots);
        let last = EventId(trace.len().saturating_sub(1) as u32);
        let at = at.map(|at| at.min(last)).or((!trace.is_empty()).then_some(last));
        let at_end = at == Some(last);
        let earlier = if at_end { None } else { at.map(|at| WaitGraph::at(facts, at)) };
        let graph = earlier.as_ref().unwrap_or_else(|| facts.wait_graph());
        let words = Words(trace);
        let mut ended = at.map_or_else(Vec::new, |at| Ended::all(facts, graph, at, ns));
        let until = Until { last: at.unwrap_or(last), now };
        let wakers = (!from_slots).then(|| OtherEnds::of(facts, graph, until.last));
        let fatal = live.map(|_| graph.fatal_hangs(facts)).unwrap_or_default();
        let mut hidden = chains::hidden_causes(facts, graph);
        let (mut waiting, mut running) = (Vec::new(), Vec::new());
        let dumps = goroutines::dumps(trace, until.last);
        let stacks = facts.stacks();
        for task in trace.tasks().ids() {
            let stuck = graph.of(task);
            // A task that was never polled has no event of its own yet.
            let here = at.and_then(|at| last_event(trace, task, at)).or(stuck.map(|stuck| stuck.wait.begin));
            let Some(here) = here else { continue };
            if trace.lifetime(task).end.is_some_and(|end| Some(end) <= at)
                || goroutines::is_goroutine(trace.event(here))
                || (from_slots && !is_kept(trace, task))
            {
                continue;
            }
            let process = ended.iter_mut().find(|process| process.source == trace.tasks().scope(task));
            let has_ended = process.is_some();
            if process.is_some_and(Ended::hides_task) {
                continue;
            }
            let mut note = note(facts, graph, task, here, &until, stuck);
            note.callers = stacks.callers(EventId(note.event)).iter().map(ToString::to_string).collect();
            note.stack = stacks.of_task(task, until.last).map(|stack| stack.state_at_line() + &stack.called_from());
            if has_ended {
                note.title.push_str(" (process ended)");
            }
            if from_slots && note.outlook == Outlook::Hung && stuck.is_some_and(|stuck| stuck.root == Root::Standstill)
            {
                note.outlook = Outlook::Uncertain(Doubt::OnlyOpenWaits);
            }
            note.is_fatal = note.outlook == Outlook::Hung && fatal.contains(&task);
            let sought = stuck.filter(|stuck| matches!(stuck.root, Root::Unknown | Root::Standstill));
            let wait = sought.map(|stuck| stuck.wait);
            note.last_operation = wait.and_then(|wait| wakers.as_ref()?.in_words(facts, wait.on, wait.begin));
            note.reason = hidden.remove(&task).filter(|_| note.outlook == Outlook::Hung);
            if stuck.is_some_and(|stuck| chains::untracked(graph, &stuck.wait).is_some()) {
                note.mark_line_unknown();
            }
            if stuck.is_some() { waiting.push((task, note)) } else { running.push(note) }
        }
        waiting.sort_by_key(|(_, note)| (note.since_ts, note.event));
        // List lock holders first, then the tasks that have been silent longest.
        running.sort_by_key(|note| (note.holds.is_empty(), note.since_ts, note.event));
        let blocks = blocks(facts, graph, &waiting, from_slots);
        let cycles = graph.cycles().iter();
        let cycles = cycles.map(|cycle| cycle.steps.iter().map(|step| words.waiter(&step.wait)).collect()).collect();
        let filtered = filtered::gaps(facts, WAITING_KINDS).into_iter().map(|gap| ("filtered", gap.why));
        let problems = super::unexpected_problems(trace, problems)
            .into_iter()
            .filter(|problem| (live.is_none() && dumps.is_empty()) || !is_cut_off(problem));
        let problems = problems.map(|problem| (problem.kind.name(), problem.detail.clone()));
        let mut problems: Vec<_> = problems.chain(filtered).collect();
        problems.dedup();
        let clock = now.iter().flatten().copied().max().filter(|_| live.is_some());
        let ts = clock.unwrap_or_else(|| at.map_or(0, |at| trace.event(at).ts()));
        let waiting = waiting.into_iter().map(|(_, note)| note).collect();
        let panics = at.map_or_else(Vec::new, |at| panics::panics(facts, at));
        // The slots do not show how long earlier waits took.
        let overdue = if from_slots { Vec::new() } else { OverdueNote::all(facts, graph) };
        StuckReport { at, ts, waiting, running, cycles, blocks, overdue, dumps, ended, panics, problems, live }
    }

    /// Whether a task is hung, or waits and is not a daemon.
    pub fn any_waits(&self) -> bool {
        self.waiting.iter().chain(self.goroutines(true)).any(|note| !note.daemon || note.outlook == Outlook::Hung)
    }

    /// The goroutines of dumps that do, or do not, wait.
    fn goroutines(&self, waiting: bool) -> impl Iterator<Item = &TaskNote> {
        self.dumps.iter().flat_map(|dump| &dump.notes).filter(move |note| note.waits.is_some() == waiting)
    }

    /// The tasks that have waited for at least `ns`, each with the start of its wait. Two reports give the same list if
    /// no task has moved in between.
    pub fn waits_of(&self, ns: u64) -> Vec<(String, u64)> {
        let lasting = self.waiting.iter().filter(|note| note.for_ns >= ns);
        lasting.map(|note| (note.title.clone(), note.since_ts)).collect()
    }

    /// Writes the report as text, wrapped at `width` characters where possible.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write_text(&self, out: &mut dyn Write, style: Style, width: usize) -> io::Result<()> {
        let mut pen = Pen::new(out, style);
        let waiting =
            format!("{} {}", count(self.waiting.len(), "task"), if self.waiting.len() == 1 { "waits" } else { "wait" });
        let ink = if self.any_waits() { Ink::Strong } else { Ink::Good };
        let event = self.at.map_or_else(String::new, |at| format!(" (event {})", at.0));
        let when = if self.live.is_some() {
            format!("{} after the start", duration::format(self.ts))
        } else {
            format!("at {}{event}", timestamp(self.ts))
        };
        self.dumps.iter().try_for_each(|dump| dump.write(&mut pen, width))?;
        if self.dumps.is_empty() || !self.waiting.is_empty() {
            pen.line(ink, format_args!("{waiting}, {}, {when}", count(self.running.len(), "other")))?;
        }
        overdue::write(&mut pen, &self.overdue, width)?;
        let places = |tasks: &[usize]| tasks.iter().map(|task| self.waiting[*task].place()).collect::<BTreeSet<_>>();
        let blocks = fold(&self.blocks, |block| (places(&block.cycle_tasks), places(&block.blocked)));
        for &(block, others) in blocks.iter().take(MAX_BLOCKS) {
            pen.end()?;
            pen.hanging(block.ink, 0, width, &block.title)?;
            // Every task of a short cycle is needed to follow it.
            let is_short = block.cycle_tasks.len() <= MAX_RUNNING;
            let cycle = fold(&block.cycle_tasks, |task| (self.waiting[*task].place(), is_short.then_some(*task)));
            self.write_tasks(&mut pen, &cycle, width)?;
            if !block.cycle_tasks.is_empty() && !block.blocked.is_empty() {
                pen.line(block.ink, "blocked by the cycle")?;
            }
            self.write_tasks(&mut pen, &fold(&block.blocked, |task| self.waiting[*task].place()), width)?;
            if others > 0 {
                pen.line(block.ink, format_args!("and {others} more groups that wait at the same lines"))?;
            }
        }
        if blocks.len() > MAX_BLOCKS {
            let hidden = blocks[MAX_BLOCKS..].iter().map(|(_, others)| 1 + others).sum();
            pen.end()?;
            pen.line(Ink::Faint, format_args!("{} not shown, see --format json", count(hidden, "group")))?;
        }
        if !self.running.is_empty() {
            pen.end()?;
            // A slot has no room for a select with many cases.
            let from_slots = self.live == Some(Evidence::Slots);
            let or_select = if from_slots { " or in a large select" } else { "" };
            pen.line(Ink::Strong, format_args!("running, or blocked in untracked code{or_select}"))?;
        }
        for note in self.running.iter().take(MAX_RUNNING) {
            let held: Vec<_> = note.holds.iter().map(|hold| &hold.title[..]).map(str::to_owned).collect();
            let held = if held.is_empty() { String::new() } else { format!(", holds {}", enumerate(&held)) };
            let seen = if self.live.is_some() {
                format!("{} ago", duration::format(note.for_ns))
            } else {
                format!("at {}", timestamp(note.since_ts))
            };
            let last = match self.live {
                // The slots do not store the time of a task's last event.
                Some(Evidence::Slots) => format!("{}{held}", note.title),
                _ => format!("{}{held}, last seen {seen}{}", note.title, at_line(&note.src)),
            };
            pen.hanging(Ink::Faint, 2, width, &last)?;
            if let Some(stack) = &note.stack {
                pen.hanging(Ink::Plain, 6, width, stack)?;
            }
        }
        more(&mut pen, self.running.len(), MAX_RUNNING)?;
        ended::write(&mut pen, &self.ended, width)?;
        if !self.panics.is_empty() {
            pen.end()?;
            pen.line(Ink::Strong, "earlier panics")?;
            panics::write(&mut pen, &self.panics, width)?;
        }
        if !self.problems.is_empty() {
            pen.end()?;
        }
        for (what, detail) in &self.problems {
            pen.paragraph(Ink::Plain, 0, width, &format!("problem: {what}: {detail}"))?;
        }
        Ok(())
    }

    /// One line a task, and one for each lock that it holds.
    fn write_tasks(&self, pen: &mut Pen<'_>, places: &[(&usize, usize)], width: usize) -> io::Result<()> {
        for &(place, others) in places.iter().take(MAX_WAITING) {
            let note = &self.waiting[*place];
            let daemon = if note.daemon { ", a daemon," } else { "" };
            let hop = format!("{}{daemon} waits {}", note.title, note.hop);
            let callers = called_from(&note.callers);
            let since = format!("{}{}{callers}", self.since(note.since_ts, note.for_ns), at_line(&note.src));
            let both = format!("{hop}, {since}");
            if both.chars().count() + 2 <= width {
                pen.hanging(Ink::Plain, 2, width, &both)?;
            } else {
                pen.hanging(Ink::Plain, 2, width, &hop)?;
                pen.hanging(Ink::Faint, 6, width, &since)?;
            }
            if let Some(remark) = note.reason.as_ref().or(note.last_operation.as_ref()) {
                pen.hanging(Ink::Faint, 6, width, remark)?;
            }
            for hold in note.holds.iter().take(MAX_HOLDS) {
                let since = self.since(hold.since_ts, hold.for_ns);
                let hold = format!("holds {} {since}{}", hold.title, at_line(&hold.src));
                pen.hanging(Ink::Faint, 6, width, &hold)?;
            }
            if note.holds.len() > MAX_HOLDS {
                pen.hanging(Ink::Faint, 6, width, &format!("holds {} more", note.holds.len() - MAX_HOLDS))?;
            }
            if others > 0 {
                let place = if note.src.is_some() { at_line(&note.src) } else { format!(" {}", note.hop) };
                pen.hanging(Ink::Plain, 2, width, &format!("and {others} more tasks wait{place}"))?;
            }
        }
        more(pen, places.iter().skip(MAX_WAITING).map(|(_, others)| 1 + others).sum(), 0)
    }

    /// Formats the start of a wait: as a timestamp for a finished trace, and as a duration for a running program.
    fn since(&self, since_ts: u64, for_ns: u64) -> String {
        if self.live.is_some() {
            format!("for {}", duration::format(for_ns))
        } else {
            format!("since {}", timestamp(since_ts))
        }
    }

    /// Writes the report as one line of JSON.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write_json(&self, out: &mut dyn Write) -> io::Result<()> {
        let problems = self.problems.iter().map(|(what, detail)| ProblemDto { what, detail }).collect();
        let waiting = self.waiting.iter().chain(self.goroutines(true)).collect();
        let running = self.running.iter().chain(self.goroutines(false)).collect();
        let cycles = &self.cycles[..];
        let (at, ts, panics) = (self.at.map(|at| at.0), self.ts, &self.panics[..]);
        let (ended, overdue) = (&self.ended[..], &self.overdue[..]);
        super::json::write(
            out,
            &StuckDto { version: 1, at, ts, waiting, running, cycles, overdue, ended, panics, problems },
        )
    }
}

fn is_cut_off(problem: &Problem) -> bool {
    problem.kind == ProblemKind::CutOff
}

fn more(pen: &mut Pen<'_>, all: usize, shown: usize) -> io::Result<()> {
    match all.saturating_sub(shown) {
        0 => Ok(()),
        more => pen.line(Ink::Faint, format_args!("  and {more} more, see --format json")),
    }
}

fn at_line(src: &Option<String>) -> String {
    src.as_ref().map_or_else(String::new, |src| format!(" at {src}"))
}

/// Whether the slots show the task itself, and not just the objects that it created.
fn is_kept(trace: &Trace, task: TaskId) -> bool {
    let mut kinds = trace.task_events(task).iter().map(|event| trace.event(event).kind());
    kinds.any(|kind| !kind.is_some_and(Kind::introduces))
}

/// The task's last event up to `at`.
fn last_event(trace: &Trace, task: TaskId, at: EventId) -> Option<EventId> {
    let own = trace.task_events(task);
    if at.0 == u32::MAX { own.last() } else { own.before(EventId(at.0 + 1)).last() }
}

fn note(
    facts: &Facts<'_>,
    graph: &WaitGraph,
    task: TaskId,
    here: EventId,
    until: &Until<'_>,
    stuck: Option<&Stuck>,
) -> TaskNote {
    let trace = facts.trace();
    let words = Words(trace);
    // Log messages may follow the event that began the wait.
    let here = stuck.map_or(here, |stuck| stuck.wait.begin);
    let event = trace.event(here);
    let peer_id = |peer: PeerId| trace.peers().id(peer).to_string();
    let hold = |hold: Hold| HoldNote {
        lock: trace.label_of(hold.lock).map_or_else(|| trace.locks().name(hold.lock).into_owned(), str::to_owned),
        lock_id: trace.locks().id(hold.lock).to_string(),
        lock_of: facts.holds().owner(hold.lock).map(peer_id),
        since_ts: trace.event(hold.acquire).ts(),
        for_ns: until.since(trace.event(hold.acquire)),
        src: trace.event(hold.acquire).src().map(str::to_owned),
        title: words.lock(facts, hold.lock, event.peer()),
    };
    TaskNote {
        id: Some(task),
        task: trace.tasks().id(task).to_string(),
        name: trace.tasks().name(task).into_owned(),
        peer: event.peer().map(peer_id),
        event: here.0,
        since_ts: event.ts(),
        for_ns: until.since(event),
        src: event.src().map(str::to_owned),
        callers: Vec::new(),
        stack: None,
        waits: stuck.map(|_| chains::chain(facts, graph, task)),
        root: stuck.map(|stuck| root(stuck.root)),
        last_operation: None,
        reason: None,
        holds: facts.holds().held_by_task_at(task, until.last).map(hold).collect(),
        daemon: trace.lifetime(task).daemon,
        count: None,
        title: stuck.map_or_else(|| words.author(here), |stuck| words.waiter(&stuck.wait)),
        hop: stuck.map(|stuck| hop(facts, graph, stuck)).unwrap_or_default(),
        cause: stuck.map(|stuck| cause(trace, graph, stuck)).unwrap_or_default(),
        outlook: facts.outlook(graph, task),
        is_fatal: false,
        unchanged_ns: graph
            .end(task)
            .map_or(0, |(last, _)| until.since(trace.event(last.wait.begin)).min(until.since(event))),
    }
}

/// What a task waits for, and which task could end the wait: ``for lock `a`, held by task 2``.
pub(crate) fn hop(facts: &Facts<'_>, graph: &WaitGraph, stuck: &Stuck) -> String {
    let trace = facts.trace();
    let words = Words(facts.trace());
    let wait = words.wait(facts, stuck.wait.on, trace.event(stuck.wait.begin).peer());
    let wait = chains::special_wait(facts, graph, &stuck.wait).unwrap_or(&wait);
    // In a cycle, the next line describes the blocking task with its name and peer.
    let in_cycle = chains::in_same_cycle(graph, stuck);
    let name = |event| match trace.event(event).task() {
        Some(task) if in_cycle => words.tasks(&[task]),
        _ => words.author(event),
    };
    format!("{wait}{}", chains::describe_blockers(stuck, name))
}

fn root(root: Root) -> &'static str {
    match root {
        Root::Cycle(_) => "cycle",
        Root::HolderEnded { .. } => "holder-ended",
        Root::Forsaken(_) => "no-waker",
        Root::Standstill => "standstill",
        Root::Running(_) => "running",
        Root::Sleeping(_) => "sleeping",
        Root::NotHandled(_) => "not-handled",
        Root::Unknown => "unknown",
    }
}
