//! Reads the steps of a scenario from the plan that the search has written.

use std::ffi::OsStr;
use std::fs::File;
use std::io::Read;
use std::time::Duration;

use super::record;

/// A replay has a shorter plan. That must not move the program's memory, because some locks hash their addresses.
const RESERVED_BYTES: usize = 1 << 20;
const RESERVED_STEPS: usize = 1 << 10;

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Plan {
    /// False in a plain run of the test.
    pub(crate) is_from_search: bool,
    pub(super) seed: u64,
    pub(crate) steps: Vec<Step>,
}

impl Plan {
    /// Whether the scenario ends its faults, and checks what follows. A search skips that to shrink an earlier failure.
    pub(crate) fn has_recovery(&self) -> bool {
        self.steps.last().is_none_or(|step| step.action != "skip-recovery")
    }

    /// Returns the number of peers.
    pub(super) fn size(&self) -> usize {
        if self.steps.first().is_some_and(|step| step.action == "five-peers") { 5 } else { 3 }
    }
}

/// `docs/reference/scenarios.md` describes the fields.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) action: &'static str,
    pub(crate) who: usize,
    pub(crate) amount: u64,
    pub(crate) wait: Duration,
    /// Its position among all rules of the plan.
    pub(crate) rule: u64,
}

impl Step {
    /// Records that the step has an effect, as a phase of the test.
    pub(super) fn record(&self, text: &str) {
        record::phase(text, Some(self.fields()));
    }

    /// The same for a step whose commands go `to` these leaders, such as `to peer 0`, or to none.
    pub(super) fn record_commands(&self, to: &str) {
        record::commands(&self.describe_commands(to), self.fields(), to);
    }

    pub(crate) fn describe_commands(&self, to: &str) -> String {
        match self.amount {
            _ if to.is_empty() => "no peer leads".into(),
            1 => format!("a command goes {to}"),
            count => format!("{count} commands go {to}"),
        }
    }

    fn fields(&self) -> (&str, [u64; 4]) {
        (self.action, [self.who as u64, self.amount, self.wait.as_nanos() as u64, self.rule])
    }
}

/// `path` is the value of `PEERSCOPE_PLAN`. Fails the test if the plan is unreadable.
pub(crate) fn load(path: &OsStr) -> Plan {
    if path.is_empty() {
        return Plan::default();
    }
    let mut text = String::with_capacity(RESERVED_BYTES);
    let read = File::open(path).and_then(|mut file| file.read_to_string(&mut text));
    let plan = read.map_err(|error| error.to_string()).and_then(|_| parse(text.leak()));
    plan.unwrap_or_else(|why| panic!("cannot use PEERSCOPE_PLAN={}: {why}", path.to_string_lossy()))
}

pub(super) fn parse(plan: &'static str) -> Result<Plan, String> {
    let mut steps = Vec::with_capacity(RESERVED_STEPS);
    for (line, rule) in plan.lines().skip(1).zip(0..) {
        let field = |key: &str| line.split('\t').find_map(|field| field.strip_prefix(key)?.strip_prefix('='));
        let number = |key: &str| {
            let value = field(key).and_then(|text| text.parse::<u64>().ok());
            value.ok_or_else(|| format!("line {}: expected a number for `{key}`", rule + 2))
        };
        if let (Some("step"), Some(action)) = (field("effect"), field("action")) {
            let wait = Duration::from_nanos(number("for")?);
            steps.push(Step { action, who: number("who")? as usize, amount: number("amount")?, wait, rule });
        }
    }
    let seed = plan.lines().next().and_then(|header| header.split(' ').nth(2)?.parse().ok());
    Ok(Plan { is_from_search: true, seed: seed.unwrap_or(0), steps })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_keeps_its_position_among_the_rules_and_must_be_whole() {
        let plan = "peerscope-plan 1 7\npoint=lock\tfor=1\nfor=5\teffect=step\taction=crash\twho=2\tamount=0";
        let step = Step { action: "crash", who: 2, amount: 0, wait: Duration::from_nanos(5), rule: 1 };
        assert_eq!(parse(plan), Ok(Plan { is_from_search: true, seed: 7, steps: vec![step] }));
        for end in 0..plan.len() {
            assert!(parse(&plan[..end]).map_or_else(|why| why.starts_with("line 3"), |plan| plan.steps.is_empty()));
        }
    }
}
