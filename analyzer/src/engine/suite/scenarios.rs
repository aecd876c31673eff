//! Fits our scenarios to how far a student has come, by the results of the course's tests.

use std::time::Duration;

use super::test::{Role, Searched};
use super::{State, Suite};
use crate::explore::scenario::generate::Part;

/// Each part of the lab, the letter that ends the names of its tests, and a short test that cannot pass without it.
const PARTS: [(Part, char, &str); 4] = [
    (Part::Elections, 'A', "TestReElection"),
    (Part::Log, 'B', "TestFailAgree"),
    (Part::Persistence, 'C', "TestPersist1"),
    (Part::Snapshots, 'D', "TestSnapshotInstall"),
];

impl Suite<'_> {
    /// Gives the scenarios of each Raft as much time as all its tests, once it can elect a leader.
    pub(super) fn update_scenarios(&self, state: &mut State) {
        for index in 0..state.tests.len() {
            let id = &state.tests[index].id;
            if id.is_scenario() {
                let share = &mut state.shares.tests[index];
                share.weight = state.tests.iter().filter(|test| test.id.binary == id.binary).count() as f64;
                share.is_always_new = true;
                share.guess(Duration::from_millis(500));
                let is_early = finished_part(&state.tests, id.binary).is_none();
                state.tests[index].is_replaced = is_early && state.tests[index].runs() == 0;
                self.update(state, index);
            }
        }
    }
}

/// Whether the result of the test with this name is needed before scenarios can use its part.
pub(super) fn is_key(name: &str) -> bool {
    PARTS.iter().any(|(.., key)| name.strip_prefix(key).is_some_and(|rest| rest.len() == 2))
}

/// Returns the last part up to which the tests of a binary pass. A part without tests is taken to work.
pub(super) fn finished_part(tests: &[Searched], binary: Option<usize>) -> Option<Part> {
    let own = || tests.iter().filter(|test| test.id.binary == binary && test.role == Role::Test);
    let works = |letter: char| {
        own().all(|test| {
            let name = test.id.name.as_deref().unwrap_or_default();
            !name.ends_with(letter) || test.has_passed_assertions || test.runs() == 0 && !is_key(name)
        })
    };
    PARTS.iter().take_while(|(_, letter, _)| works(*letter)).last().map(|(part, ..)| *part)
}

/// Returns what the scenarios have left out, if anything.
pub(super) fn gap(part: Option<Part>) -> Option<String> {
    let (what, letter) = match part {
        None => ("any scenario", 'A'),
        Some(Part::Elections) => ("scenarios with commands", 'B'),
        Some(Part::Log) => ("scenarios with crashes", 'C'),
        Some(Part::Persistence) => ("scenarios with snapshots", 'D'),
        Some(Part::Snapshots) => return None,
    };
    Some(format!("{what}, because the tests of part {letter} have not all passed; `--scenarios only` runs them anyway"))
}
