//! Reads the steps of a scenario from the plan that the search has written.

use std::time::Duration;

use peerscope_format::vocabulary::Kind;

use crate::recording::site::Site;
use crate::tracking::seen::Seen;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Plan {
    pub(super) seed: u64,
    pub(super) steps: Vec<Step>,
}

/// `docs/topics/scenarios.md` describes the fields.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Step {
    pub(super) action: String,
    pub(super) who: usize,
    pub(super) amount: u64,
    pub(super) wait: Duration,
    /// Its position among all rules of the plan.
    rule: u64,
}

impl Step {
    /// Records that the step has an effect, as a phase of the test.
    pub(super) fn record(&self, text: &str) {
        static PHASE: Site = Site::extended_by(5, Kind::TestPhase, &["name", "action", "who", "amount", "for", "rule"]);
        if let Some(seen) = Seen::here() {
            seen.record(&PHASE, &(text, &*self.action, self.who, self.amount, self.wait.as_nanos() as u64, self.rule));
        }
    }
}

/// Returns `None` if there is no plan.
pub(super) fn load() -> Result<Option<Plan>, String> {
    let Some(path) = std::env::var_os("PEERSCOPE_PLAN").filter(|path| !path.is_empty()) else { return Ok(None) };
    let steps = std::fs::read_to_string(&path).map_err(|error| error.to_string()).and_then(|text| parse(&text));
    steps.map(Some).map_err(|why| format!("cannot use PEERSCOPE_PLAN={}: {why}", path.display()))
}

pub(super) fn parse(plan: &str) -> Result<Plan, String> {
    let mut steps = Vec::new();
    for (line, rule) in plan.lines().skip(1).zip(0..) {
        let field = |key: &str| line.split('\t').find_map(|field| field.strip_prefix(key)?.strip_prefix('='));
        let number = |key: &str| {
            let value = field(key).and_then(|text| text.parse::<u64>().ok());
            value.ok_or_else(|| format!("line {}: expected a number for `{key}`", rule + 2))
        };
        if let (Some("step"), Some(action)) = (field("effect"), field("action")) {
            let wait = Duration::from_nanos(number("for")?);
            steps.push(Step {
                action: action.into(),
                who: number("who")? as usize,
                amount: number("amount")?,
                wait,
                rule,
            });
        }
    }
    let seed = plan.lines().next().and_then(|header| header.split(' ').nth(2)?.parse().ok());
    Ok(Plan { seed: seed.unwrap_or(0), steps })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_keeps_its_position_among_the_rules_and_must_be_whole() {
        let plan = "peerscope-plan 1 7\npoint=lock\tfor=1\nfor=5\teffect=step\taction=crash\twho=2\tamount=0";
        let step = Step { action: "crash".into(), who: 2, amount: 0, wait: Duration::from_nanos(5), rule: 1 };
        assert_eq!(parse(plan), Ok(Plan { seed: 7, steps: vec![step] }));
        for end in 0..plan.len() {
            assert!(parse(&plan[..end]).map_or_else(|why| why.starts_with("line 3"), |plan| plan.steps.is_empty()));
        }
    }
}
