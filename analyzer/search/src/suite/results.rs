//! Adds the result of each run to the history of its test. Only the judge may excuse a failure.

use std::collections::BTreeSet;

use peerscope_explore::shares::Ending;
use peerscope_explore::tuning::suite as tuning;
use peerscope_run::supervisor::End;
use peerscope_run::target::{Run, TestId};

use super::focus::Relation;
use super::step::Step;
use super::test::{Role, Searched};
use super::{State, Suite, gaps, observations, stopped};
use crate::campaign::Done;
use crate::judge::account::Weight;
use crate::judge::history::{Opinion, Purpose, Shown};
use crate::judge::test::Blame;

impl Suite<'_> {
    /// Learns from a run of the entry at `index`, beside which the `neighbors` ran. Returns it unless its files are kept.
    pub(super) fn learn(
        &self,
        state: &mut State,
        (index, step): (usize, Step),
        mut done: Done,
        mut neighbors: Vec<usize>,
    ) -> (Ending, Option<Done>) {
        let share = &mut state.shares.tests[index];
        if share.is_exclusive {
            // None of them was known to write files.
            neighbors.clear();
        }
        share.is_exclusive |= done.outcome.has_written;
        if step != Step::List {
            done.outcome
                .reports
                .iter()
                .for_each(|report| state.rules.add(index, report, self.target.session().checks()));
        }
        if matches!(step, Step::Batch | Step::Survey | Step::Together) {
            // A test that needs a process of its own, as one with nodes does, is checked in its other runs.
            gaps::enter_lesser(&done.outcome, &mut state.gaps);
        }
        // Some of their tests have a result even if the run was cut off.
        match step {
            Step::Batch => self.count_batch(state, index, &done),
            Step::Survey => self.count_survey(state, &done),
            Step::Opinion(Opinion::InGroup) => self.note_other_failures(state, index, &done),
            _ => {}
        }
        if done.outcome.end == End::Interrupted && !done.verdict.has_failed() {
            return (self.set_aside(state, index, step, &done), stopped::keep(state, index, step, done));
        }
        match step {
            Step::Opinion(opinion) => {
                self.hear(state, index, opinion, &done);
                (Ending::Other, Some(done))
            }
            Step::Plain => (Ending::New, self.count_plain(state, index, done)),
            Step::Together => {
                state.tests[index].has_parallel_tests |= done.outcome.has_parallel_tests();
                done.outcome.traces.clear();
                (Ending::Familiar, self.count_together(state, index, done))
            }
            Step::Batch => (Ending::New, Some(done)),
            Step::Survey if done.outcome.has_written => {
                (Ending::Other, self.count_writing_survey(state, done, neighbors))
            }
            Step::Survey => (Ending::Other, Some(done)),
            Step::List => {
                // Its subtests were left out, so its result says nothing.
                state.tests[index].history.add(step.purpose(), Shown::Nothing);
                self.split(state, index, done.outcome.subtests.clone());
                (Ending::Other, Some(done))
            }
            _ => {
                let (ending, parts) = self.observe(state, index, step, &done);
                state.tests[index].sightings.add(step.purpose(), &done);
                done.outcome.traces.clear();
                let discarded = match step {
                    Step::First => self.count_first(state, index, done, neighbors),
                    Step::Repeat => state.tests[index].count_in_real_time(step, done),
                    _ => state.tests[index].count(step, done),
                };
                if !state.tests[index].awaits_control() {
                    self.split(state, index, parts);
                }
                (if step == Step::Overlong { Ending::Other } else { ending }, discarded)
            }
        }
    }

    /// Learns what the traces of a run of one test show. Also returns its parts that deserve a search of their own.
    fn observe(&self, state: &mut State, index: usize, step: Step, done: &Done) -> (Ending, Vec<String>) {
        let is_sibling = |other: &&Searched| other.id.binary == done.run.binary && other.role == Role::Test;
        let has_group = step == Step::First && state.tests.iter().filter(is_sibling).nth(1).is_some();
        let test = &mut state.tests[index];
        if matches!(step, Step::First | Step::Suspected | Step::Repeat) {
            test.history.add_repeat_alone();
        }
        gaps::enter_recorded(&done.outcome, self.options.asks_for_scenarios, &mut state.gaps);
        // A failure ends a run early, which leaves most detectors without its end.
        if !done.verdict.has_failed() {
            done.outcome.reports.iter().for_each(|report| state.detectors.add(report));
        }
        if let Some(focus) = self.options.focus.as_ref().filter(|_| test.relation == Relation::Unknown) {
            test.relation = focus.of_run(&done.outcome.traces);
            state.shares.tests[index].weight *= test.relation.weight() / Relation::Unknown.weight();
        }
        let (ending, parts) = (test.observe(step, done), test.parts(step, &done.outcome));
        // The runs of its group vary what `init` chooses.
        if has_group && observations::is_sequential(&done.outcome, &test.id.to_string()) {
            test.has_choices = false;
        }
        if step == Step::First && test.situation.profile.has_short_tests {
            let start = &mut state.surveys.entry(done.run.binary).or_default().start;
            *start = Some(start.map_or(done.took, |other| other.min(done.took)));
        }
        (ending, parts)
    }

    /// Notes the tests that have failed in a run of their whole package, which was for the one at `index`.
    fn note_other_failures(&self, state: &mut State, index: usize, done: &Done) {
        if state.tests[index].is_subtest() {
            return;
        }
        for failed in done.outcome.failed_tests(self.target.session().checks()) {
            if let Some(other) = state.position(done.run.binary, &failed.name).filter(|other| *other != index) {
                state.tests[other].needs_own_process = true;
            }
        }
    }

    /// Learns from a second opinion on the test at `index`.
    fn hear(&self, state: &mut State, index: usize, opinion: Opinion, done: &Done) {
        let test = &mut state.tests[index];
        let shown = opinion.shown(&done.outcome, test.id.name.as_deref(), self.target.session().checks());
        test.history.add(Purpose::Opinion(opinion), shown);
        if test.verdict().blame == Some(Blame::Isolation) {
            self.rejoin(state, index);
        }
    }

    /// Searches these subtests of the test at `index` by themselves, or these tests of a whole command.
    fn split(&self, state: &mut State, index: usize, mut names: Vec<String>) {
        let (whole, usual) = (&mut state.tests[index], state.shares.tests[index].usual());
        let mut seen = BTreeSet::new();
        names.retain(|name| seen.insert(name.clone()));
        let (id, is_test) = (whole.id.clone(), whole.id.name.is_some());
        let can_select = |name: &String| self.target.command(&Run { test: Some(name), ..Run::default() }).is_some();
        if names.len() < 1 + usize::from(is_test)
            || is_test && names.len() > tuning::MAX_SUBTESTS
            || !can_select(&names[0])
        {
            return;
        }
        // Subtests can affect each other, so a test that can be simulated as a whole is searched as a whole too.
        whole.is_replaced = !is_test || whole.runs() == 0 || whole.real_time.is_some();
        let count = names.len() as u32;
        let guess = (!whole.is_replaced).then(|| usual.unwrap_or_default() / count);
        let weight = if is_test { f64::from(count).sqrt().recip() } else { 1.0 };
        names.into_iter().for_each(|name| self.add(state, TestId { name: Some(name), ..id.clone() }, weight, guess));
    }

    /// Gives up on the test at `index` by itself, because it needs what runs before it.
    fn rejoin(&self, state: &mut State, index: usize) {
        let group = state.tests[index].id.parent().filter(|group| group.name.is_some());
        if let Some(parent) = state.tests.iter().position(|test| Some(&test.id) == group.as_ref()) {
            (state.tests[index].is_replaced, state.tests[parent].is_replaced) = (true, false);
            state.shares.tests[parent].is_settled = false;
            let name = &state.tests[parent].id;
            let text = format!("some subtests of {name} by themselves; they fail alone, and pass after the others");
            state.gaps.add(Weight::Lesser, text);
        }
    }
}
