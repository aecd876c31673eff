//! The turns of a search: one plain run, and then preemptions, pauses, delays and network faults in rotation.
//!
//! Preemptions need a simulation, so a search in real time has only delays.

use peerscope_report::report::Report;
use peerscope_trace::model::Trace;

use super::aim::{Aim, Seen};
use super::network::{Fault, Network};
use super::order;
use super::pauses::{Pauses, Tried};
use super::plan::{self, Injection};
use super::steering::{Random, Steering};
use super::tuning::suite::LONGEST_DELAY_IN_COURSE;

/// What one run injects. Some failures need a delay to bring two tasks together, and then a preemption.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Turn {
    Nothing,
    Order,
    /// Preemptions, and a count of the points at which a pause is possible.
    Census,
    OrderWithTest,
    Pause,
    LongPause,
    OrderAndPause,
    Delays,
    OrderAndDelays,
}

/// Each round has every kind of turn, so that a few runs reach them all.
const TURNS: [[Turn; 8]; 4] = {
    use Turn::*;
    [
        [OrderAndDelays, Census, Pause, Order, Delays, Pause, Order, OrderAndPause],
        [OrderAndDelays, Census, Pause, Order, Delays, Pause, OrderWithTest, OrderAndPause],
        [OrderAndDelays, Census, LongPause, Order, Delays, Pause, Order, OrderAndPause],
        [OrderAndDelays, Census, Pause, Order, Delays, Pause, OrderWithTest, OrderAndPause],
    ]
};

/// What a search has learned from its runs.
#[derive(Debug, Default)]
pub struct Search {
    steering: Steering,
    network: Network,
    seen: Seen,
    pauses: Pauses,
    /// The testers of the labs assume that peers are fast, so a pause shows nothing there.
    is_lab: bool,
}

impl Search {
    /// Before any run. It also tries these `faults`, which a healthy test may assume never happen.
    pub fn new(faults: Vec<Fault>) -> Search {
        let mut search = Search::default();
        search.network.requested = faults;
        search
    }

    /// Learns from a run.
    pub fn learn(&mut self, trace: &Trace, report: &Report) {
        self.network.learn(trace);
        self.seen.add(trace);
        self.seen.add_gaps(report);
        self.pauses.learn(trace);
        self.is_lab |= peerscope_detect::course::is_lab(trace);
        self.steering.learn(trace, report, &plan::delays(trace));
    }

    /// The plan of the run at this position in the search, from 0.
    ///
    /// Pauses last `pause_ns`. Once a test has a margin, most last `shorter_ns`, to look for a smaller one.
    pub fn plan(&mut self, position: u64, seed: u64, pause_ns: u64, shorter_ns: Option<u64>) -> Vec<Injection> {
        let turns = TURNS.as_flattened();
        let turn = if position == 0 { Turn::Nothing } else { turns[position as usize % turns.len()] };
        let length_ns = match shorter_ns {
            _ if self.is_lab || pause_ns == 0 => 0,
            Some(ns) if !position.is_multiple_of(3) => ns,
            None if turn == Turn::LongPause => pause_ns.saturating_mul(super::tuning::experiment::LONG_PAUSE_FACTOR),
            _ => pause_ns,
        };
        let mut injections = self.injections(turn, &mut Random(!seed), seed, length_ns);
        if self.is_lab {
            for injection in &mut injections {
                injection.rule.duration_ns = injection.rule.duration_ns.min(LONGEST_DELAY_IN_COURSE.as_nanos() as u64);
            }
        }
        [injections, super::choices::all(seed)].concat()
    }

    /// The same for a scenario, without its steps. A failure is easiest to follow if it needs nothing else, and hardest if
    /// it needs preemptions.
    pub fn plan_for_scenario(&mut self, position: u64, seed: u64) -> Vec<Injection> {
        let mut random = Random(!seed);
        let injections = match position % 10 {
            0..4 => Vec::new(),
            4..8 => self.steering.widen_windows(&mut random),
            8 => self.delays_or_fault(&mut random, seed),
            _ => order::sample(),
        };
        [injections, super::choices::all(seed)].concat()
    }

    /// The same for a test that cannot be simulated. A delay leaves half of `pause_ns` to the real machine.
    pub fn plan_in_real_time(&mut self, position: u64, seed: u64, pause_ns: u64) -> Vec<Injection> {
        let has_delay = position % 3 != 1 && pause_ns > 0 && !self.is_lab;
        Vec::from_iter(has_delay.then(|| self.steering.one_delay(&mut Random(!seed), pause_ns / 2)).flatten())
    }

    /// The same for a whole program in real time. Its delays are as long as the program's own timers.
    pub fn plan_delays(&mut self, seed: u64) -> Vec<Injection> {
        self.steering.injections(seed)
    }

    /// Returns the plan for one turn of any search. Delays take the place of pauses that are not possible.
    fn injections(&mut self, turn: Turn, random: &mut Random, seed: u64, pause_ns: u64) -> Vec<Injection> {
        let pauses = match turn {
            Turn::Pause | Turn::OrderAndPause if pause_ns > 0 => self.pauses.plan(random, pause_ns),
            Turn::LongPause if pause_ns > 0 => self.pauses.plan_long(random, pause_ns),
            _ => Vec::new(),
        };
        match turn {
            Turn::Nothing => Vec::new(),
            Turn::Census if pause_ns > 0 => [order::sample(), vec![Injection::census()]].concat(),
            Turn::Order | Turn::Census => order::sample(),
            Turn::OrderWithTest => order::sample_with_test(),
            Turn::Pause | Turn::LongPause if !pauses.is_empty() => pauses,
            Turn::Pause | Turn::LongPause | Turn::Delays => self.delays_or_fault(random, seed),
            Turn::OrderAndPause if !pauses.is_empty() => [order::sample(), pauses].concat(),
            Turn::OrderAndPause | Turn::OrderAndDelays => {
                [order::sample(), self.delays_or_fault(random, seed)].concat()
            }
        }
    }

    /// Whether the runs so far have used sockets on which it injects faults.
    pub fn has_network_faults(&self) -> bool {
        self.network.is_used()
    }

    /// Returns where it has tried pauses, for [`Search::resume`].
    pub fn tried(&self) -> Tried {
        self.pauses.tried()
    }

    pub fn resume(&mut self, tried: &Tried) {
        self.pauses.resume(tried);
    }

    /// The pauses of a run outside those turns.
    pub fn pauses(&mut self, seed: u64, pause_ns: u64) -> Vec<Injection> {
        if pause_ns > 0 && !self.is_lab { self.pauses.plan(&mut Random(!seed), pause_ns) } else { Vec::new() }
    }

    /// The plan of a run that is directed at a known failure.
    pub fn plan_around(&mut self, aim: &Aim, recipe: u64, seed: u64) -> Vec<Injection> {
        let mut random = Random(recipe);
        let usual_ns = self.steering.duration(&mut Random(!recipe));
        // A change can move the bug far from the known lines, so a quarter of the runs use the general search.
        aim.with_steps(match random.below(8) {
            0 => order::sample(),
            1 => self.delays_or_fault(&mut random, seed),
            _ => aim.plan(&mut random, usual_ns, &self.seen),
        })
    }

    /// The number of lines at which [`Search::plan_holding`] can hold up a task.
    pub fn lines_to_hold(&self) -> usize {
        self.pauses.count(|_| true)
    }

    /// The plan of a run that holds up one task for `ns`, usually near a known failure.
    pub fn plan_holding(&self, aim: &Aim, seed: u64, ns: u64) -> Vec<Injection> {
        let mut random = Random(!seed);
        let is_anywhere = random.below(4) == 0 || self.pauses.count(|line| aim.is_near(line)) == 0;
        let is_near = |line: &str| is_anywhere || aim.is_near(line);
        let hold = self.pauses.hold(&mut random, is_near, ns);
        let order = match (hold.as_ref().map(|it| it.effect), random.below(4)) {
            (None, _) | (_, 0) => self.pauses.turns(&mut random, is_near),
            // A stall wakes all tasks that wait for a time, and the race is then one of order again.
            (Some(super::plan::Effect::Stall), _) | (_, 1) => order::sample(),
            _ => Vec::new(),
        };
        // What is left of a race may need all that the old one did, and the hold too.
        let is_directed = random.below(4) < if aim.needs_time() { 3 } else { 1 };
        let usual_ns = self.steering.duration(&mut random);
        let directed = if is_directed { aim.plan(&mut random, usual_ns, &self.seen) } else { Vec::new() };
        aim.with_steps(hold.into_iter().chain(order).chain(directed).chain(super::choices::all(seed)).collect())
    }

    /// What the runs so far have executed.
    pub fn seen(&self) -> &Seen {
        &self.seen
    }

    fn delays_or_fault(&mut self, random: &mut Random, seed: u64) -> Vec<Injection> {
        if !self.network.is_used() || random.below(2) == 0 {
            return self.steering.injections(seed);
        }
        let duration_ns = self.steering.duration(random);
        vec![self.network.plan(random, duration_ns)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plain_run_is_followed_by_rounds_with_preemptions_and_delays() {
        let trace = crate::trace_of(&[r#""kind":"lock.acquire","task":2,"lock":1,"src":"a.go:3""#]);
        let mut search = Search::new(Vec::new());
        assert!(search.plan(0, 1, 0, None).iter().all(Injection::is_choice));
        search.learn(&trace, &Report::default());
        let round = Vec::from_iter((1..=8).flat_map(|position| search.plan(position, position, 0, None)));
        assert!(round.iter().any(Injection::is_preemption) && round.iter().any(Injection::takes_time));
    }
}
