//! Picks the few steps that best explain a failure, out of the many that it depends on.
//!
//! This is a shortest-path search. A lead is a question about one step, such as where a value came from. Answering it adds
//! further leads, each costlier than the last. Copies and the tester's code are cheap to pass and are not shown, so the
//! places of a story go to statements that decide something.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use peerscope_detect::diagnose::request::Trouble;
use rustc_hash::{FxHashMap, FxHashSet};

use super::contrast::{Contrast, Likeness, innermost};
use super::costs::{self, PASSED, SHOWN};
use super::links::Links;
use super::log::{Log, Number};
use super::program::{Flow, FlowKind, Statement, StatementKind};

const MIN_CALLERS_OF_ACCESSOR: usize = 3;
const MAX_LEADS: usize = 20_000;
/// How many executions of one statement are followed, unless they only pass a value on.
const MAX_VISITS: u32 = 4;

/// Leads from a value to the part of it that matters.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Part<'r> {
    Field(&'r str),
    Index(Option<i64>),
    /// The entry of a map, by the summary of its key.
    Key(u64),
}

/// What to ask of a step.
#[derive(Clone)]
pub(super) enum Ask<'r> {
    /// Where this part of one of its expressions came from.
    Flow(&'r Flow, Vec<Part<'r>>),
    /// Where this part of the value of one of its writes came from.
    Write(Number, Vec<Part<'r>>),
    /// Where the value of a condition came from, whose line is shown with a later execution that saw the same.
    Again(&'r Flow),
    /// Where all that it read came from.
    Inputs,
    /// The same for a branch that is not shown.
    Tested,
    /// Why it ran.
    Guards,
    /// The same, for a step that is shown.
    Itself,
    /// Why it made its call. It is shown if that depends on a branch.
    Call,
    /// Nothing; it is only shown.
    Nothing,
}

#[derive(Clone)]
pub(super) struct Lead<'r> {
    pub(super) step: Number,
    pub(super) ask: Ask<'r>,
    pub(super) trail: Trail,
    pub(super) note: Option<String>,
}

impl Lead<'_> {
    /// Whether it follows a value, and not a branch.
    pub(super) fn is_value(&self) -> bool {
        matches!(self.ask, Ask::Flow(..) | Ask::Write(..))
    }
}

/// How the search got to a lead.
#[derive(Clone, Copy, Default)]
pub(super) struct Trail {
    cost: u32,
    /// The index of the last place.
    parent: Option<usize>,
    /// Whether the value kept something from happening, so that it matters why it did not change.
    pub(super) is_obstacle: bool,
    /// Of an obstacle, the record up to which it kept something from happening.
    pub(super) until: Number,
    /// Whether it starts at a wait. Otherwise, what did not happen is a side question.
    is_wait: bool,
    /// Whether it has left the package of the first place.
    is_abroad: bool,
}

impl Trail {
    pub(super) fn plus(self, cost: u32) -> Trail {
        Trail { cost: self.cost + cost, ..self }
    }

    pub(super) fn of_wait(self) -> Trail {
        Trail { is_wait: true, ..self }
    }

    pub(super) fn lasting(self, until: Number) -> Trail {
        Trail { until, ..self }
    }

    pub(super) fn cost(self) -> u32 {
        self.cost
    }

    pub(super) fn with_obstacle(self, is_obstacle: bool) -> Trail {
        Trail { is_obstacle, ..self }
    }
}

/// A step that is worth showing.
pub(super) struct Found {
    pub(super) step: Number,
    pub(super) src: String,
    pub(super) parent: Option<usize>,
    pub(super) notes: Vec<String>,
}

pub(super) struct Search<'r> {
    pub(super) log: &'r Log,
    pub(super) links: Links<'r>,
    is_tester: &'r dyn Fn(&str) -> bool,
    /// The leads from the step that is being examined.
    pub(super) fresh: Vec<Lead<'r>>,
    /// Whether that step does more than pass a value on.
    pub(super) decides: bool,
    /// The line of that step that matters, if it has several.
    pub(super) line: Option<&'r str>,
    pub(super) notes: Vec<String>,
    /// The statements whose absence has been looked into, with the object that they would have run on, and at what cost.
    missed: FxHashMap<(u32, Option<u64>), u32>,
    /// Whether a value was last written before the log begins.
    pub(super) is_cut_off: bool,
    /// What is wrong with the request that the story follows, if it follows one.
    pub(super) trouble: Option<Trouble>,
    /// The packages that serve that request, without Raft.
    pub(super) packages: FxHashSet<&'r str>,
    /// What did not happen before this record has no bearing on it.
    pub(super) since: Number,
    pub(super) contrasts: Vec<Contrast>,
    /// Whether to leave out the tester's steps that read the clock, and all that only they lead to.
    pub(super) skips_clock: bool,
}

impl<'r> Search<'r> {
    pub(super) fn new(log: &'r Log, links: Links<'r>, is_tester: &'r dyn Fn(&str) -> bool) -> Search<'r> {
        let (fresh, notes, missed, trouble, packages, contrasts) = Default::default();
        Search {
            log,
            links,
            is_tester,
            fresh,
            decides: false,
            since: 0,
            line: None,
            notes,
            missed,
            is_cut_off: false,
            trouble,
            packages,
            contrasts,
            skips_clock: false,
        }
    }

    pub(super) fn is_tester(&self, step: Number) -> bool {
        self.log.statement(step).is_some_and(|statement| self.is_tester_line(&statement.src))
    }

    pub(super) fn is_tester_line(&self, src: &str) -> bool {
        (self.is_tester)(src)
    }

    /// Notes that the absence of statement `id` is looked into. Returns false if it already was, at no higher cost.
    pub(super) fn note_missed(&mut self, id: u32, object: Option<u64>, trail: Trail) -> bool {
        let lowest = self.missed.entry((id, object)).or_insert(u32::MAX);
        let is_cheaper = trail.cost < *lowest;
        *lowest = trail.cost.min(*lowest);
        is_cheaper
    }

    pub(super) fn lead(&mut self, step: Number, ask: Ask<'r>, trail: Trail) {
        self.fresh.push(Lead { step, ask, trail, note: None });
    }

    pub(super) fn show(&mut self, step: Number, ask: Ask<'r>, trail: Trail, note: String) {
        self.fresh.push(Lead { step, ask, trail, note: Some(note) });
    }

    /// Follows the leads until `most` places are found. They are in the order of their cost, each on a line of its own.
    pub(super) fn run(&mut self, most: usize) -> Vec<Found> {
        let (mut leads, mut queue) = (Vec::<Lead<'r>>::new(), BinaryHeap::new());
        let (mut found, mut places) = (Vec::<Found>::new(), FxHashMap::<&str, usize>::default());
        let (mut seen, mut visits, mut tester_places) = (FxHashSet::default(), FxHashMap::<u32, u32>::default(), 0);
        let (mut last, mut home) = ((0, None), self.trouble.map(|_| ""));
        let mut has_own_places = false;
        while found.len() < most && leads.len() < MAX_LEADS {
            for mut lead in self.fresh.drain(..) {
                (lead.trail.cost, lead.trail.parent) = (lead.trail.cost + last.0, last.1.or(lead.trail.parent));
                queue.push(Reverse((lead.trail.cost, leads.len())));
                leads.push(lead);
            }
            let Some(Reverse((_, index))) = queue.pop() else { break };
            let Lead { step, ask, trail, note } = leads[index].clone();
            // A short story of a request is better than one that is filled up with unrelated waits.
            if self.trouble.is_some() && trail.cost >= costs::UNRELATED_WAIT && has_own_places {
                break;
            }
            let (Some(record), Some(statement)) = (self.log.get(step), self.log.statement(step)) else { continue };
            if self.skips_clock && statement.reads_clock() && self.is_tester(step) {
                continue;
            }
            // A service's story would otherwise fill up with the lines of its Raft. The working directory's package is
            // the one under test, so coming back to it is free.
            if !trail.is_abroad
                && !self.is_tester(step)
                && !self.packages.contains(statement.package())
                && ![*home.get_or_insert(statement.package()), ""].contains(&statement.package())
            {
                leads[index].trail = Trail { is_abroad: true, ..trail.plus(costs::OTHER_PACKAGE) };
                queue.push(Reverse((leads[index].trail.cost, index)));
                continue;
            }
            let key = match &ask {
                Ask::Flow(flow, path) => (std::ptr::from_ref(*flow).addr(), path.clone()),
                Ask::Write(write, path) => (*write as usize, path.clone()),
                _ => (0, Vec::new()),
            };
            if !seen.insert((step, std::mem::discriminant(&ask), key, trail.is_obstacle, note.is_some())) {
                continue;
            }
            let is_again = matches!(ask, Ask::Again(_));
            self.decides = note.is_some();
            self.notes = Vec::from_iter(note);
            self.examine(step, ask, trail);
            let is_tester = self.is_tester(step);
            let src = self.line.take().unwrap_or(&statement.src);
            let known = places.get(src).copied();
            // A request passes through many functions, channels and messages.
            last = (if self.trouble.is_some() { 0 } else { PASSED }, None);
            if !self.decides {
                continue;
            }
            let visits = visits.entry(record.id()).or_default();
            *visits += 1;
            if *visits > MAX_VISITS {
                self.fresh.clear();
            } else if let Some(known) = known {
                // A place that explains a later one must stay before it.
                let explained = found[known].parent.map_or(0, |parent| found[parent].step);
                let keeps_order = step < explained || found[known].step > explained;
                if found[known].step == step || found[known].notes.is_empty() && !self.notes.is_empty() && keeps_order {
                    found[known].step = step;
                    self.notes.retain(|note| !found[known].notes.contains(note));
                    found[known].notes.append(&mut self.notes);
                }
                // Another execution of a line explains the one that is shown only in part.
                let is_same = is_tester || trail.parent == Some(known) || found[known].step == step;
                let cost = if is_again { SHOWN } else { SHOWN + costs::OTHER_EXECUTION };
                last = (if is_same { PASSED } else { cost }, Some(known));
            } else if !is_tester || tester_places < self.room_for_tester(statement) {
                has_own_places |= trail.cost < costs::UNRELATED_WAIT;
                tester_places += usize::from(is_tester);
                places.insert(src, found.len());
                // What did not happen is the main question of a wait, and a side question otherwise.
                let cost = match (trail.is_obstacle, trail.is_wait) {
                    _ if is_tester => PASSED,
                    (true, false) => SHOWN + costs::SIDE_OBSTACLE,
                    _ => SHOWN,
                };
                last = (cost, Some(found.len()));
                found.push(Found {
                    step,
                    src: src.into(),
                    parent: trail.parent,
                    notes: std::mem::take(&mut self.notes),
                });
            }
        }
        found
    }

    /// A story has one place in the tester, and another for a note. That of a request says what the tester saw in its summary.
    fn room_for_tester(&self, statement: &Statement) -> usize {
        match self.trouble {
            None => 1 + usize::from(!self.notes.is_empty()),
            Some(Trouble::Repeated) => usize::from(statement.kind == StatementKind::Round && !self.notes.is_empty()),
            Some(_) => 0,
        }
    }

    /// Whether `flow` is a parameter of the plain function that `step` is in.
    fn returns_argument(&self, step: Number, flow: &Flow) -> bool {
        let entry = self.log.get(step).and_then(|record| self.log.statement(record.frame()));
        entry.is_some_and(|entry| entry.receiver.is_empty() && entry.targets.contains(&flow.target))
    }

    /// Whether `statement` depends on an `if` or a `switch`.
    fn is_chosen(&self, statement: &Statement) -> bool {
        let mut branches = statement.guards.iter().filter_map(|guard| self.log.program.statement(guard.statement));
        branches.any(|it| matches!(it.kind, StatementKind::If | StatementKind::Switch))
    }

    /// Whether another statement of its function changes what `statement` does.
    fn has_alternative(&self, statement: &Statement) -> bool {
        let is_like = |it: &Statement| it.function == statement.function && it.targets == statement.targets;
        self.log.program.statements().filter(|(_, it)| is_like(it)).count() > 1
    }

    /// Whether `step` is in a function that changes nothing and has several callers, such as one that converts an index.
    fn is_in_accessor(&self, step: Number) -> bool {
        let (program, Some(own)) = (&self.log.program, self.log.statement(step)) else { return false };
        let in_package = || program.statements().map(|(_, it)| it).filter(|it| it.package() == own.package());
        let mut body = in_package().filter(|it| it.function == own.function);
        body.all(|it| it.targets.is_empty() || it.kind == StatementKind::Enter)
            && in_package().filter(|it| it.call(&[&own.function]).is_some()).count() >= MIN_CALLERS_OF_ACCESSOR
    }

    /// Whether the step of a request only hands on what `ask` is about, or does what it also does for the control.
    fn is_routine(&self, step: Number, ask: &Ask<'_>) -> bool {
        let is_common = self.likeness(step) == Likeness::Common;
        match ask {
            _ if self.trouble.is_none() || !self.notes.is_empty() => false,
            // The statements that compute a wrong result usually run for the right ones too.
            _ if is_common && self.trouble == Some(Trouble::Unfinished) => true,
            Ask::Write(write, _) => self.is_copy(*write),
            Ask::Flow(..) if self.is_in_accessor(step) => true,
            Ask::Flow(flow, _) if innermost(flow).kind == FlowKind::Call => !self.log.calls_of(step).is_empty(),
            Ask::Flow(flow, _) => {
                let flow = innermost(flow);
                flow.kind == FlowKind::Load
                    && self.log.statement(step).is_some_and(|it| !it.owns(&flow.target))
                    && !flow.names.iter().any(|name| name == "[]")
            }
            _ => is_common,
        }
    }

    fn examine(&mut self, step: Number, ask: Ask<'r>, mut trail: Trail) {
        if let (Likeness::Parts(note), Ask::Inputs) = (self.likeness(step), &ask) {
            self.notes.push(note);
            self.follow_parting(self.first_parting(step), trail.plus(costs::GUARD_OF_BRANCH));
            trail.is_obstacle |= trail.is_wait;
        }
        if !matches!(ask, Ask::Tested | Ask::Nothing) {
            self.follow_parting(self.parting_before(step), trail);
        }
        let is_routine = self.is_routine(step, &ask);
        match ask {
            Ask::Flow(flow, path) => {
                // Of several returns, it matters which one was taken, except in a helper such as `min`.
                let returned = self.log.statement(step).filter(|it| it.kind == StatementKind::Return);
                let is_helper = returned.is_some() && self.returns_argument(step, flow);
                self.decides |= !is_helper && returned.is_some_and(|it| it.guards.iter().any(|it| !it.avoided));
                // Likewise of several sends.
                let sent = self.log.statement(step).filter(|it| it.sends() && it.kind == StatementKind::Simple);
                self.decides |= sent.is_some_and(|it| self.is_chosen(it) && self.has_alternative(it));
                self.follow(step, flow, &path, trail);
            }
            Ask::Again(flow) => {
                self.decides = true;
                return self.follow(step, flow, &[], trail);
            }
            Ask::Write(write, path) => self.follow_write(write, &path, trail),
            Ask::Inputs => self.follow_inputs(step, trail),
            Ask::Tested => {
                self.follow_inputs(step, trail);
                self.decides = false;
            }
            Ask::Itself => self.decides = true,
            Ask::Guards => return self.follow_guards(step, trail),
            Ask::Call => {
                self.decides = self.trouble.is_none() && self.log.statement(step).is_some_and(|it| self.is_chosen(it));
                return self.follow_guards(step, trail);
            }
            Ask::Nothing => return,
        }
        if self.decides && is_routine && self.notes.is_empty() {
            self.decides = false;
            self.follow_guards(step, trail.plus(costs::GUARD_OF_COPY));
        } else if self.decides {
            let is_nested = self.trouble.is_some() && self.log.statement(step).is_some_and(Statement::is_branch);
            self.follow_guards(step, trail.plus(if is_nested { costs::GUARD_OF_BRANCH } else { costs::GUARD }));
        }
    }
}
