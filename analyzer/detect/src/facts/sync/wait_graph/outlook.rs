//! Gives the final verdict on whether a waiting task can ever continue: it continues, is idle on purpose, may be hung,
//! or is hung.
//!
//! It combines the wait-for graph with evidence such as lost events, daemon tasks and the duration of the wait. All of
//! the analyzer's hang reports use this one rule, so that they agree with each other.

use peerscope_trace::model::{Dense, SourceId, TaskId};

use super::doubts::{self, Doubt};
use super::processes::LONG_NS;
use super::{Blocker, Cycle, Moment, Root, Stuck, WaitGraph};
use crate::facts::{Facts, Wait, WaitOn};

/// Whether a task can ever continue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outlook {
    /// It runs, or something can still end its wait: a running task, a timer, input from outside.
    Continues,
    /// Its wait may never end, and that is no bug: a daemon, or a leftover of a killed peer or a passed test.
    Idle,
    /// It is blocked forever unless this doubt applies.
    Uncertain(Doubt),
    /// Nothing can end its wait.
    Hung,
}

impl Facts<'_> {
    /// Whether `task` can ever continue at the moment of `graph`.
    pub fn outlook(&self, graph: &WaitGraph, task: TaskId) -> Outlook {
        graph.place(task).map_or(Outlook::Continues, |place| graph.outlooks[place])
    }
}

impl WaitGraph {
    /// Decides the outlook of each task; `awake` is, by process, whether anything can run.
    pub(super) fn find_outlooks(&mut self, moment: &Moment<'_, '_>, awake: &[bool]) {
        let (facts, trace) = (moment.facts, moment.facts.trace());
        let is_closed = |source: &SourceId| {
            let process = &moment.processes[source.index()];
            let is_promised = trace.source(*source).header.shows_all_tasks() && !facts.losses().are_in(*source);
            let is_counted = process.final_census().is_some_and(|census| census.running.is_some());
            !awake[source.index()] && (is_promised || is_counted || moment.is_alone(*source))
        };
        self.closed = (0..awake.len()).map(SourceId::from_index).filter(is_closed).collect();
        let is_still = moment.processes.iter().zip(awake).map(|(process, awake)| !awake && !process.expects_callbacks);
        self.is_still = is_still.collect();
        let cycles: Vec<_> = self.cycles.iter().map(|cycle| self.of_cycle(moment, cycle, awake)).collect();
        let mut is_in_knot = vec![false; self.stuck.len()];
        self.causes
            .knots
            .iter()
            .flatten()
            .filter_map(|wait| self.place(wait.task))
            .for_each(|place| is_in_knot[place] = true);
        let outlook = |(place, stuck): (usize, &Stuck)| {
            let (wait, end) = (&stuck.wait, self.ends[place].last as usize);
            let (last, source) = (&self.stuck[end].wait, trace.tasks().scope(wait.task));
            // Joining an idle daemon is how a server's main thread waits; daemons also queue for their shared receiver.
            let may_idle = moment.may_last(wait) || matches!(stuck.via, Some(Blocker::Child(_)));
            let ends_in_daemon = moment.may_last(last) && !is_in_knot[end] && last.on != WaitOn::Poll;
            let doubt = match stuck.root {
                Root::Cycle(cycle) => return cycles[cycle],
                Root::HolderEnded { task, acquire } => {
                    if trace.lifetime(task).end.is_some_and(|end| moment.stops.killed(trace.event(acquire), end)) {
                        return Outlook::Idle;
                    }
                    let hold = facts.holds().began_at(acquire);
                    let is_released = hold.is_some_and(|hold| doubts::may_be_released_by_others(facts, &hold));
                    doubts::is_handoff(facts, last)
                        .then_some(Doubt::Handoff)
                        .or(is_released.then_some(Doubt::ReleasedByOthers))
                }
                _ if moment.is_leftover(wait) => return Outlook::Idle,
                Root::Standstill | Root::Forsaken(_) if may_idle && ends_in_daemon => return Outlook::Idle,
                Root::Forsaken(_) => None,
                // A test that fails skips its clean-up, so what it leaves behind is no hang.
                Root::Standstill if self.is_proven(last.task) && moment.has_outlived_its_test(wait) => {
                    return Outlook::Idle;
                }
                Root::Standstill if self.is_proven(last.task) => None,
                Root::Standstill if facts.losses().are_in(source) && !moment.is_alone(source) => {
                    Some(Doubt::EventsLost)
                }
                Root::Standstill => moment.process(last.task).expects_callbacks.then_some(Doubt::MayCallBack),
                _ => return Outlook::Continues,
            };
            doubt.filter(|doubt| !moment.settles(doubt, last, awake)).map_or(Outlook::Hung, Outlook::Uncertain)
        };
        self.outlooks = self.stuck.iter().enumerate().map(outlook).collect();
    }

    fn of_cycle(&self, moment: &Moment<'_, '_>, cycle: &Cycle, awake: &[bool]) -> Outlook {
        let waits = || cycle.steps.iter().map(|step| &step.wait);
        let is_active = |wait: &Wait| wait.on != WaitOn::Poll && moment.schedule.active.contains(&wait.task);
        // Two futures of one task may take turns with a lock, however long each holds it.
        let is_settled = cycle.steps.len() > 1 && waits().all(|wait| moment.is_long_ago(wait.begin));
        let woken = (waits().any(is_active) && !is_settled).then_some(Doubt::MayBeWoken);
        let mut all = doubts::doubt(moment.facts, self, cycle).into_iter().chain(woken);
        all.find(|doubt| !waits().all(|wait| moment.settles(doubt, wait, awake)))
            .map_or(Outlook::Hung, Outlook::Uncertain)
    }
}

impl Moment<'_, '_> {
    /// Whether it is normal for `wait` never to end, because its task is a daemon or a server that waits for work.
    fn may_last(&self, wait: &Wait) -> bool {
        let trace = self.facts.trace();
        trace.lifetime(wait.task).daemon || self.facts.sockets().is_idle(trace, wait, |on| self.objects.is_awaited(on))
    }

    /// Whether the trace refutes `doubt` about `wait`. The length of a wait alone never does, except for a reader.
    fn settles(&self, doubt: &Doubt, wait: &Wait, awake: &[bool]) -> bool {
        let (trace, process) = (self.facts.trace(), self.process(wait.task));
        let is_asleep = !awake[trace.tasks().scope(wait.task).index()];
        // A simulation runs all pending callbacks before its clock reaches the limit of a test.
        let has_run_callbacks = trace.is_simulated() && process.was_aborted;
        let is_refuted = match doubt {
            // A reader that may pass does so at once.
            Doubt::ReadersMayPass => true,
            Doubt::SetsTimer(_) | Doubt::TimesOut(_) => false,
            Doubt::EventsLost => process.final_census().is_some(),
            _ => is_asleep && (!process.expects_callbacks || has_run_callbacks),
        };
        process.is_frozen() || self.is_long_ago(wait.begin) && is_refuted
    }

    fn has_outlived_its_test(&self, wait: &Wait) -> bool {
        let begin = self.facts.trace().event(wait.begin);
        let has_ended = |test| self.tests.get(&test).is_some_and(|(end, _)| *end <= self.now);
        let is_long_of_peer = self.facts.is_of_node(begin) && self.is_long_ago(wait.begin);
        !is_long_of_peer && begin.test().map_or(self.process(wait.task).has_exited, has_ended)
    }

    /// Whether `wait` was left behind by a test that passed, or by a peer or process that was stopped.
    pub(super) fn is_leftover(&self, wait: &Wait) -> bool {
        let trace = self.facts.trace();
        let begin = trace.event(wait.begin);
        let test = begin.test().and_then(|test| self.tests.get(&test)).filter(|(end, _)| *end <= self.now);
        let stop = self.stops.of(begin).filter(|stop| stop.event <= self.now).map(|stop| trace.event(stop.event));
        let is_stopped = stop.is_some_and(|stop| {
            let hangs_in_shutdown = stop.task() == Some(wait.task) && stop.id() < wait.begin;
            // A failed test stops its peers too.
            let hung_before = test.is_some() && stop.ts().saturating_sub(begin.ts()) >= LONG_NS;
            !hangs_in_shutdown && !hung_before
        });
        let is_killed = !self.process(wait.task).continues && self.facts.coverage().killed.contains(&begin.source());
        test.is_some_and(|(_, passed)| *passed) || is_stopped || is_killed
    }
}
