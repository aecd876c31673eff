//! The stages of a search: one plain run, then preemptions, then delays and network faults.
//!
//! Preemptions come first because every failure that they show is real, while one that needs a delay may not be. They
//! need a simulation, so a search in real time begins with delays.

use peerscope_report::report::Report;
use peerscope_trace::model::Trace;

use super::aim::{Aim, Seen};
use super::network::{Fault, Network};
use super::order;
use super::pauses::{Pauses, Tried};
use super::plan::{self, Injection};
use super::steering::{Random, Steering, Strategy};
use super::tuning::suite::LONGEST_DELAY_IN_COURSE;

/// The first stage covers about this many events, so a small test gets many runs, and a long one leaves time for delays.
const FIRST_STAGE_EVENTS: u64 = 100_000;
/// Even the longest test gets two orders. The upper limit leaves a short search most of its runs for delays.
const FIRST_STAGE_RUNS: std::ops::RangeInclusive<u64> = 2..=100;

/// What a search may inject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Means {
    /// Preemptions, and then delays too.
    Both,
    /// Preemptions alone.
    Order,
    /// Delays alone.
    Delays,
}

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

/// Each round has every stage, so that a few runs reach them all.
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
#[derive(Debug)]
pub struct Search {
    means: Means,
    steering: Steering,
    network: Network,
    seen: Seen,
    pauses: Pauses,
    /// The testers of the labs assume that peers are fast, so a pause shows nothing there.
    is_lab: bool,
    /// The size of the first trace.
    events: Option<u64>,
    /// How many runs there will be at most.
    runs: u64,
}

impl Search {
    /// Before any run.
    pub fn new(means: Means, strategy: Strategy) -> Search {
        Search {
            means,
            steering: Steering::new(strategy),
            network: Network::default(),
            seen: Seen::default(),
            pauses: Pauses::default(),
            is_lab: false,
            events: None,
            runs: u64::MAX,
        }
    }

    /// Also tries these faults, which a healthy test may assume never happen.
    pub fn with_faults(mut self, faults: Vec<Fault>) -> Search {
        self.network.requested = faults;
        self
    }

    /// Shortens the first stage, so that most of this many runs are left for the second.
    pub fn limit(&mut self, runs: u64) {
        self.runs = runs;
    }

    /// Learns from a run.
    pub fn learn(&mut self, trace: &Trace, report: &Report) {
        self.events.get_or_insert(trace.len() as u64);
        self.network.learn(trace);
        self.seen.add(trace);
        self.seen.add_gaps(report);
        self.pauses.learn(trace);
        self.is_lab |= peerscope_detect::course::is_lab(trace);
        self.steering.learn(trace, report, &plan::delays(trace));
    }

    /// The plan of the run at this position in the search, from 0.
    pub fn plan(&mut self, position: u64, seed: u64) -> Vec<Injection> {
        let mut random = Random(!seed);
        let first_stage = (FIRST_STAGE_EVENTS / self.events.unwrap_or(0).max(1)).min(self.runs / 3);
        let is_first_stage = position <= first_stage.clamp(*FIRST_STAGE_RUNS.start(), *FIRST_STAGE_RUNS.end());
        let turn = match self.means {
            Means::Delays => Turn::Delays,
            _ if position == 0 => Turn::Nothing,
            Means::Order => Turn::Order,
            Means::Both if is_first_stage || self.events.is_none() => Turn::Order,
            Means::Both if random.below(2) == 0 => Turn::OrderAndDelays,
            Means::Both => Turn::Delays,
        };
        self.injections(turn, &mut random, seed, 0)
    }

    /// The same for the search of a suite, which follows `TURNS` from the start.
    ///
    /// Pauses last `pause_ns`. Once a test has a margin, most last `shorter_ns`, to look for a smaller one.
    pub fn plan_in_turns(
        &mut self,
        position: u64,
        seed: u64,
        pause_ns: u64,
        shorter_ns: Option<u64>,
    ) -> Vec<Injection> {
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
            8 => self.second_stage(&mut random, seed),
            _ => order::sample(),
        };
        [injections, super::choices::all(seed)].concat()
    }

    /// The same for a test that cannot be simulated. A delay leaves half of `pause_ns` to the real machine.
    pub fn plan_in_real_time(&mut self, position: u64, seed: u64, pause_ns: u64) -> Vec<Injection> {
        let has_delay = position % 3 != 1 && pause_ns > 0 && !self.is_lab;
        Vec::from_iter(has_delay.then(|| self.steering.one_delay(&mut Random(!seed), pause_ns / 2)).flatten())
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
            Turn::Pause | Turn::LongPause | Turn::Delays => self.second_stage(random, seed),
            Turn::OrderAndPause if !pauses.is_empty() => [order::sample(), pauses].concat(),
            Turn::OrderAndPause | Turn::OrderAndDelays => [order::sample(), self.second_stage(random, seed)].concat(),
        }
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
            1 => self.second_stage(&mut random, seed),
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

    fn second_stage(&mut self, random: &mut Random, seed: u64) -> Vec<Injection> {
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
    fn a_plain_run_is_followed_by_preemptions_and_then_by_delays() {
        let trace = crate::trace_of(&[r#""kind":"lock.acquire","task":2,"lock":1,"src":"a.go:3""#]);
        let mut search = Search::new(Means::Both, Strategy::Steered);
        assert_eq!(search.plan(0, 1), []);
        search.learn(&trace, &Report::default());
        for position in 1..200 {
            let plan = search.plan(position, position);
            assert!(!plan.is_empty());
            assert_eq!(plan.iter().all(Injection::is_preemption), position <= 100, "{position}");
        }
        search.limit(30);
        assert!(search.plan(10, 1).iter().all(Injection::is_preemption));
        assert!(!search.plan(11, 1).iter().all(Injection::is_preemption));
    }
}
