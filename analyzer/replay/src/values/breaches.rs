//! Where the story starts if a service has broken a rule.

use peerscope_trace::model::Event;

use super::contrast::Span;
use super::log::Number;
use super::program::StatementKind;
use super::search::{Ask, Search, Trail};
use super::{costs, links};

impl Search<'_> {
    /// Adds the leads for the `step` at which a service broke a rule. If it `is_surplus`, it should not have run at all.
    pub(super) fn follow_breach(&mut self, step: Number, is_surplus: bool) {
        let (log, trail) = (self.log, Trail::default());
        if !is_surplus {
            self.lead(step, Ask::Inputs, trail);
            self.lead(step, Ask::Guards, trail);
            log.stack(step).nth(1).inspect(|caller| self.lead(*caller, Ask::Itself, trail.plus(costs::GUARD_OF_COPY)));
            return;
        }
        let is_condition = |it: &Number| log.statement(*it).is_some_and(|it| it.kind == StatementKind::If);
        for branch in Vec::from_iter(self.branches_around(step).filter(is_condition).take(2)) {
            self.lead(branch, Ask::Inputs, trail.of_wait().with_obstacle(true));
        }
    }

    /// The last `return` of the clerk's call that begins or ends with `event`.
    pub(super) fn last_return(&self, event: Event<'_>) -> Option<Number> {
        let log = self.log;
        let call = log.get(links::cause_of(log, event)?)?;
        let span = Span { task: call.task(), records: call.frame()..log.leave(call.frame())? };
        let is_return = |step: &Number| {
            log.statement(*step).is_some_and(|it| it.kind == StatementKind::Return && !it.guards.is_empty())
        };
        span.steps(log).rfind(is_return)
    }
}
