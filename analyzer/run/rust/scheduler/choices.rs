//! Makes the choices that are not about the schedule: hash keys, random bytes and the phase of the wall clock. Each comes
//! from the seed, unless a `choose` rule of the plan applies.

#![forbid(unsafe_code)]

use crate::plan::Injection;
use crate::protocol::{Choice, Draw, Kind, Origin};
use crate::queue::Random;
use crate::simulation::Simulation;
use crate::stack::Site;

fn fill_from(random: &mut Random, buffer: &mut [u8]) {
    for chunk in buffer.chunks_mut(8) {
        chunk.copy_from_slice(&random.next().to_le_bytes()[..chunk.len()]);
    }
}

impl Simulation {
    /// Fills `buffer` with random bytes, and returns its length.
    pub(crate) fn fill(&mut self, buffer: &mut [u8], choice: Choice) -> isize {
        self.note_choice(choice);
        // The seed's stream always advances, so that a rule does not change the choices that it does not select.
        fill_from(&mut self.me().entropy, buffer);
        if !buffer.is_empty() && !self.is_in_harness() && self.plan.can_choose(choice) {
            self.apply_choice(choice).iter_mut().for_each(|random| fill_from(random, buffer));
        }
        buffer.len() as isize
    }

    /// Counts a choice, and returns its random stream if a rule applies.
    fn apply_choice(&mut self, choice: Choice) -> Option<Random> {
        let site = self.site_of_choice();
        // A thread has one pair of hash keys, so they are the program's even if its logging draws them.
        if site.place.line == 0 || site.place.is_quiet && choice != Choice::MapOrder {
            return None;
        }
        let arrival = self.arrival(site.place.line);
        let chosen = self.plan.choose(arrival, choice)?;
        let draw = match choice {
            Choice::MapOrder if site.place.is_tokio_seed => Draw::TokioSeed,
            Choice::MapOrder => Draw::HashKeys,
            _ => Draw::Bytes,
        };
        if chosen.is_reported {
            self.report_choice(site.origin, &chosen.injection, draw);
        }
        Some(chosen.random)
    }

    fn site_of_choice(&mut self) -> Site {
        self.places.locate_outside_std(&self.threads[&self.running].stack)
    }

    fn report_choice(&mut self, origin: Origin, injection: &Injection, draw: Draw) {
        if self.can_record_injections() {
            self.record_for(self.running, origin, Kind::Choose, injection.values(draw as usize));
        }
    }

    /// Reports the rule for files at the first operation on one.
    pub(crate) fn report_files(&mut self, origin: Origin) {
        let arrival = self.arrival(0);
        if let Some(chosen) = self.plan.choose(arrival, Choice::Files).filter(|chosen| chosen.injection.nth == 1) {
            self.report_choice(origin, &chosen.injection, Draw::Files);
        }
    }

    /// Sets the phase of the wall clock at the start of a test, if a rule applies. A process has only one phase.
    pub(crate) fn choose_phase(&mut self) {
        if self.clock.has_chosen_phase {
            return;
        }
        let arrival = self.arrival(0);
        if let Some(chosen) = self.plan.choose(arrival, Choice::Clock) {
            self.clock.set_phase(self.queue.now, chosen.injection.amount);
            self.unreported_phase = Some(chosen.injection);
        }
    }

    /// Follows a reading of the wall clock. The program's first one reports the rule that has set the phase.
    pub(crate) fn report_phase(&mut self) {
        let Some(injection) = self.unreported_phase.filter(|_| !self.is_in_harness()) else { return };
        let site = self.site_of_choice();
        if !site.place.is_quiet {
            self.unreported_phase = None;
            self.report_choice(site.origin, &injection, Draw::Phase);
        }
    }
}
