//! Lists every execution of some lines in the log of values.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;

use super::log::{Kind, Number};
use super::{Replay, StepId, Value};
use crate::executions::files::Moment;
use crate::executions::{Execution, Executions, Operand, Recording};

/// The latest execution of an asked line in one call.
struct Open {
    index: usize,
    step: Number,
    statement: u32,
}

impl Recording {
    /// The executions of these Go lines with their own operands, from the log of values.
    pub fn operands(&self, srcs: &BTreeSet<String>) -> Result<Executions, String> {
        let statements = BTreeSet::from_iter(self.sites().filter(|it| srcs.contains(&it.1.src)).map(|it| it.0));
        let (all, logged) = Replay::open(&self.directory)?.executions(&statements);
        // The log leaves out the start of a long run, some packages, and the rounds of a busy wait. The counts do not.
        let steps = self.steps()?;
        let own = steps.iter().filter(|step| statements.contains(&step.site));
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
    /// Returns the executions of the lines that have these statements, and how many steps they consist of.
    fn executions(&self, statements: &BTreeSet<u32>) -> (Vec<Execution>, u64) {
        let of_statement = |statement: &u32| self.log.steps_of_statement(*statement, 0..Number::MAX);
        let mut steps = Vec::from_iter(statements.iter().flat_map(of_statement).copied());
        steps.sort_unstable();

        let mut executions = Vec::<Execution>::new();
        let mut by_call = FxHashMap::<Number, Open>::default();
        for &number in &steps {
            let Some(record) = self.log.get(number) else { continue };
            let step = self.step(StepId(number));
            // A line such as `if v, ok := m[k]; ok {` has several statements. Each round of a loop is a new row.
            let continued = by_call.get(&record.frame()).filter(|open| {
                let is_next = self.log.next_in_call(open.step) == Some(number);
                is_next && open.statement < record.id() && executions[open.index].src == step.src
            });
            let index = continued.map_or(executions.len(), |open| open.index);
            if index == executions.len() {
                let task = record.task() as u32;
                let moment = Moment { events: record.events(), task, context: record.context(), ts: step.ts };
                executions.push(Execution { src: step.src, moment, ..Execution::default() });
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
            by_call.insert(record.frame(), Open { index, step: number, statement: record.id() });
        }
        (executions, steps.len() as u64)
    }
}
