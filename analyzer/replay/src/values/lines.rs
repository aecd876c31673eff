//! Lists every execution of some lines in the log of values.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashMap;

use super::log::{Kind, Number, Record};
use super::program::Statement;
use super::{Replay, StepId, Value};
use crate::executions::files::Moment;
use crate::executions::{Execution, Executions, Operand, Recording};

/// The latest execution of an asked line in one call.
struct Open {
    index: usize,
    step: Number,
    statement: u32,
}

/// The asked cases that have conditions, by the statement of their switch.
type Cases<'p> = BTreeMap<u32, Vec<&'p Statement>>;

fn moment_of(step: Record) -> Moment {
    Moment { events: step.events(), task: step.task() as u32, context: step.context(), ts: step.ts() }
}

impl Recording {
    /// The executions of these Go lines with their own operands, from the log of values.
    pub fn operands(&self, srcs: &BTreeSet<String>) -> Result<Executions, String> {
        let statements = BTreeSet::from_iter(self.sites().filter(|it| srcs.contains(&it.1.src)).map(|it| it.0));
        let replay = Replay::open(&self.directory)?;
        let cases = replay.cases_among(&statements);
        let (all, logged) = replay.executions(&statements, &cases);
        // The log leaves out the start of a long run, some packages, and the rounds of a busy wait. The counts do not.
        let steps = self.steps()?;
        let own = steps.iter().filter(|step| statements.contains(&step.site) || cases.contains_key(&step.site));
        let counted: u64 = own.map(|step| u64::from(step.count)).sum();
        let gap = if steps.is_cut_off {
            Some("executions may be missing, because the run is too long to record them all".into())
        } else if logged < counted {
            Some(format!(
                "only {logged} of the {counted} statements that ran on these lines have recorded values; the others are \
                 too early in a long run, or rounds of a busy wait. Name an expression to see every execution"
            ))
        } else {
            None
        };
        Ok(Executions { all, gap })
    }
}

impl Replay {
    fn cases_among(&self, statements: &BTreeSet<u32>) -> Cases<'_> {
        let mut cases = Cases::new();
        let asked = statements.iter().filter_map(|id| self.log.program.statement(*id));
        for case in asked.filter(|statement| !statement.tests.is_empty()) {
            if let Some(switch) = case.guards.last() {
                cases.entry(switch.statement).or_default().push(case);
            }
        }
        cases
    }

    /// Returns the executions of the lines that have these statements, and how many steps they consist of.
    fn executions(&self, statements: &BTreeSet<u32>, cases: &Cases<'_>) -> (Vec<Execution>, u64) {
        let of_statement = |statement: &u32| self.log.steps_of_statement(*statement, 0..Number::MAX);
        let mut steps = Vec::from_iter(statements.iter().chain(cases.keys()).flat_map(of_statement).copied());
        steps.sort_unstable();
        steps.dedup();

        let mut executions = Vec::<Execution>::new();
        let mut by_call = FxHashMap::<Number, Open>::default();
        for &number in &steps {
            let Some(record) = self.log.get(number) else { continue };
            if statements.contains(&record.id()) {
                let index = self.add_step(number, record, by_call.get(&record.frame()), &mut executions);
                by_call.insert(record.frame(), Open { index, step: number, statement: record.id() });
            }
            let of_switch = cases.get(&record.id()).into_iter().flatten();
            for test in of_switch.filter_map(|case| self.test_of(case, number, record)) {
                // If the case is taken, its own step comes next, and continues this row.
                if test.outcome == Some(true) {
                    let open = Open { index: executions.len(), step: number, statement: record.id() };
                    by_call.insert(record.frame(), open);
                }
                executions.push(test);
            }
        }
        (executions, steps.len() as u64)
    }

    /// Adds a step to the `open` execution of its call, or as a new one. Returns the index of that execution.
    fn add_step(&self, number: Number, record: Record, open: Option<&Open>, executions: &mut Vec<Execution>) -> usize {
        let step = self.step(StepId(number));
        // A line such as `if v, ok := m[k]; ok {` has several statements. Each round of a loop is a new row.
        let continued = open.filter(|open| {
            let is_next = self.log.next_in_call(open.step) == Some(number);
            is_next && open.statement < record.id() && executions[open.index].src == step.src
        });
        let index = continued.map_or(executions.len(), |open| open.index);
        if index == executions.len() {
            executions.push(Execution { src: step.src, moment: moment_of(record), ..Execution::default() });
        }
        let execution = &mut executions[index];
        execution.outcome = execution.outcome.or(step.outcome);
        for Value { name, text, is_write } in step.values {
            // The log has a function's parameters as assignments.
            let value = Operand { name, text, is_write: is_write && !record.is(Kind::Enter) };
            let is_shown = execution.values.iter().any(|it| it.name == value.name && it.text == value.text);
            if value.is_write || !is_shown {
                execution.values.push(value);
            }
        }
        index
    }

    /// How the step `switch` has tested the conditions of `case`. It is `None` if an earlier case was taken.
    fn test_of(&self, case: &Statement, switch: Number, record: Record) -> Option<Execution> {
        // The first condition that holds is the last one to be evaluated.
        let (_, last) = case.tests.iter().rev().find_map(|test| self.log.value(switch, *test))?;
        let values = self.shown_values_among(switch, case.first_tested..=*case.tests.last()?);
        let operand = |(_, Value { name, text, is_write })| Operand { name, text, is_write };
        Some(Execution {
            src: case.src.clone(),
            moment: moment_of(record),
            outcome: Some(last.summary() != 0),
            values: values.into_iter().map(operand).collect(),
        })
    }
}
