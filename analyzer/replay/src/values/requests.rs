//! Where the story of a failed request starts: the reply that its client acted on, or the step that it is waiting for.

use peerscope_detect::diagnose::request::{Attempt, Conflict, FailedRequest, Trouble};
use peerscope_detect::facts::Facts;
use peerscope_trace::text::duration;

use super::contrast::{Likeness, Span};
use super::log::{Number, Record};
use super::program::{Statement, StatementKind};
use super::search::{Ask, Search, Trail};
use super::{costs, links, obvious};

/// How many of a client's branches after a reply are followed.
const MAX_CLIENT_BRANCHES: usize = 4;
/// A select that ends sooner has only polled.
const MIN_TIMEOUT_NS: u64 = 1_000_000;

impl Search<'_> {
    /// Adds the leads for `request`, which had failed at the record `moment`.
    pub(super) fn follow_request(&mut self, facts: &Facts<'_>, request: &FailedRequest, moment: Number) {
        let (log, trace, trail) = (self.log, facts.trace(), Trail::default());
        self.trouble = Some(request.trouble);
        let step_of = |event| links::cause_of(log, trace.event(event));
        let first_refusal = obvious::first_refusal(request, log, trace);
        let attempts = request.followed.iter().chain(&request.first_alike).chain(first_refusal);
        for (followed, (control, name)) in attempts.zip(request.control.iter().cycle()) {
            let pairs = self.spans(facts, followed).into_iter().zip(self.spans(facts, control));
            for (failed, control) in pairs.filter_map(|(failed, control)| failed.zip(control)) {
                self.compare(failed, &control, name);
            }
        }
        let spans = request.followed.iter().flat_map(|attempt| self.spans(facts, attempt)).flatten();
        let steps = spans.flat_map(|span| span.steps(log)).chain(request.call.and_then(step_of));
        self.packages = steps.filter_map(|step| log.statement(step)).map(Statement::package).collect();
        let entry = request.followed.as_ref().and_then(|attempt| attempt.entry.as_ref());
        if request.trouble != Trouble::Slow
            && let Some(delivery) = entry.and_then(|entry| log.statement(step_of(entry.delivery?)?))
        {
            self.packages.remove(delivery.package());
        }
        match request.trouble {
            Trouble::Slow => {
                for (step, text) in request.delay.iter().filter_map(|it| Some((step_of(it.event)?, &it.text))) {
                    self.show(step, Ask::Inputs, trail, text.clone());
                }
            }
            Trouble::Stalled(step, peer, since) => {
                self.follow_blocked(facts, peer, moment, trail);
                let within = log.after_events(since.0)..moment;
                let attempt = first_refusal.or(request.followed.as_ref());
                self.follow_stall(facts, (step, peer, within), attempt, trail.of_wait());
                if let Some(first) = first_refusal {
                    self.follow_backing_up(facts, first, trail.of_wait().plus(costs::SHOWN));
                }
                // The first refusal can be right, and the reason for the lasting one may be another.
                if let Some((first, last)) = first_refusal.zip(request.followed.as_ref())
                    && !first.has_answer_of(last, facts)
                {
                    self.follow_refusal(facts, last, trail.of_wait().plus(costs::LAST_REFUSAL));
                }
            }
            Trouble::Result => match request.conflict.as_ref().filter(|conflict| conflict.is_missing) {
                // As in a wait, the question is what did not happen.
                Some(lost) => {
                    self.since = log.after_events(lost.call.0);
                    self.follow_result(facts, request, trail.of_wait());
                }
                None => self.follow_result(facts, request, trail),
            },
            Trouble::Repeated => {
                self.follow_result(facts, request, trail);
                let send = request.followed.as_ref().and_then(|attempt| step_of(attempt.send));
                send.inspect(|send| self.follow_loops(*send, trail.of_wait()));
                send.inspect(|send| self.follow_outer_loop(*send, trail.plus(costs::CLIENT_LOOP)));
            }
            Trouble::Unfinished => {
                self.follow_retries(facts, request, moment, trail.of_wait());
                if let Some([_, _, caller]) = request.between_servers.as_ref().map(|it| self.spans(facts, it)) {
                    let trail = trail.of_wait().plus(costs::BETWEEN_SERVERS);
                    self.follow_reaction(&self.own_branches(caller.as_ref()), trail);
                }
            }
        }
    }

    /// What the handler, its replica and the caller did for `attempt`.
    pub(super) fn spans(&self, facts: &Facts<'_>, attempt: &Attempt) -> [Option<Span>; 3] {
        [
            attempt.recv.and_then(|recv| self.links.span(recv, attempt.reply)),
            attempt.own_apply(facts).and_then(|apply| self.links.execution(apply)),
            attempt.returned.and_then(|returned| self.links.reaction(returned)),
        ]
    }

    /// The branches of the user's code in `span` that the control did not take too.
    pub(super) fn own_branches(&self, span: Option<&Span>) -> Vec<Number> {
        let is_own = |step: &Number| {
            let is_branch = self.log.statement(*step).is_some_and(Statement::is_branch);
            is_branch && !self.is_tester(*step) && self.likeness(*step) != Likeness::Common
        };
        span.iter().flat_map(|span| span.steps(self.log)).filter(is_own).collect()
    }

    /// Leads to the origin of what the client tested in the reply, and then to that test itself.
    fn follow_reaction(&mut self, branches: &[Number], trail: Trail) {
        let branches = match branches.iter().position(|branch| self.parts(*branch)) {
            Some(first) => &branches[first..=first],
            None => &branches[..branches.len().min(MAX_CLIENT_BRANCHES)],
        };
        branches.iter().for_each(|branch| self.lead(*branch, Ask::Tested, trail));
        if let Some(branch) = branches.first() {
            self.lead(*branch, Ask::Inputs, trail.plus(costs::CLIENT));
        }
    }

    fn follow_result(&mut self, facts: &Facts<'_>, request: &FailedRequest, trail: Trail) {
        let (log, trace) = (self.log, facts.trace());
        request.conflict.as_ref().inspect(|conflict| _ = self.follow_conflict(facts, conflict, trail));
        let Some([_, _, Some(client)]) = request.followed.as_ref().map(|attempt| self.spans(facts, attempt)) else {
            return;
        };
        let has_failed = request.end.is_some_and(|end| !matches!(trace.event(end).field("outcome"), None | Some("ok")));
        let mut branches = self.own_branches(Some(&client));
        branches.retain(|branch| has_failed || self.parts(*branch));
        self.follow_reaction(&branches, trail);
        // Without a declared return, the span goes on into the test.
        let own = client.steps(log).take_while(|step| !self.is_tester(*step));
        let returns = own.filter_map(|it| Some((it, log.statement(it).filter(|it| it.kind == StatementKind::Return)?)));
        if let Some((step, statement)) = returns.last() {
            let trail = trail.plus(match request.conflict {
                _ if has_failed => costs::CLIENT_LOOP,
                Some(Conflict { is_missing: true, .. }) => 0,
                _ => costs::WHOLE_RESULT,
            });
            statement.flows.iter().for_each(|flow| self.lead(step, Ask::Flow(flow, Vec::new()), trail));
        }
    }

    /// Leads to the branch that kept a replica from storing the value of an earlier write.
    fn follow_conflict(&mut self, facts: &Facts<'_>, conflict: &Conflict, trail: Trail) -> Option<()> {
        let log = self.log;
        let step_of = |event| links::cause_of(log, facts.trace().event(event));
        let Some(apply) = conflict.apply else {
            let (recv, reply) = conflict.handler.filter(|_| conflict.is_missing)?;
            let last = *self.own_branches(self.links.span(recv, Some(reply)).as_ref()).last()?;
            self.show(last, Ask::Inputs, trail, format!("the last branch of the handler of {}", conflict.name));
            return Some(());
        };
        let (control, store, name) = conflict.control.as_ref()?;
        let (failed, store) = (self.links.execution(apply)?, step_of(*store)?);
        self.compare(failed.clone(), &self.links.execution(*control)?, name);
        let needed = Vec::from_iter(self.branches_around(store).filter_map(|it| log.get(it)).map(Record::id));
        let is_needed = |step: &Number| log.get(*step).is_some_and(|record| needed.contains(&record.id()));
        let parting = failed.steps(log).filter(is_needed).find(|step| self.parts(*step))?;
        self.show(parting, Ask::Inputs, trail, format!("{} is not stored", conflict.name));
        Some(())
    }

    fn follow_retries(&mut self, facts: &Facts<'_>, request: &FailedRequest, moment: Number, trail: Trail) {
        let (log, trace) = (self.log, facts.trace());
        let is_leader = |recv| !trace.has_terms() || facts.roles().leading_at(trace.event(recv)).is_some();
        // A request that reaches no leader is its client's problem.
        let has_arrived = request.followed.as_ref().and_then(|attempt| attempt.recv).is_some_and(is_leader);
        let (of_server, of_client) = if has_arrived { (0, costs::CLIENT_LOOP) } else { (costs::CLIENT_LOOP, 0) };
        let task = request.call.and_then(|call| self.links.span(call, None)).map(|span| span.task);
        if let Some(top) = task.and_then(|task| log.current_step(task, moment)) {
            self.follow_loops(top, trail.plus(of_client));
            self.follow_wait(top, None, moment, trail.plus(of_client + costs::WAITING_CALL));
        }
        let Some(attempt) = &request.followed else { return };
        attempt.callee.inspect(|peer| _ = self.follow_blocked(facts, *peer, moment, trail.plus(costs::GUARD)));
        let [handler, execution, client] = self.spans(facts, attempt);
        self.follow_reaction(&self.own_branches(client.as_ref()), trail.plus(of_server));
        // Later attempts often get a stored copy of the first one's reply, which is then nearer to its origin.
        if let Some([_, _, client]) = request.first_alike.as_ref().map(|first| self.spans(facts, first)) {
            let branch = self.own_branches(client.as_ref()).into_iter().take(MAX_CLIENT_BRANCHES);
            branch.for_each(|branch| self.lead(branch, Ask::Tested, trail.plus(of_server + costs::GUARD)));
        }
        if !has_arrived && let Some(send) = links::cause_of(log, trace.event(attempt.send)) {
            self.follow_address(send, trail.with_obstacle(true).lasting(moment).plus(costs::GUARD));
        }
        let Some(handler) = handler else { return };
        if attempt.reply.is_none() {
            let Some(top) = log.current_step(handler.task, moment) else { return };
            self.show(top, Ask::Nothing, trail, "the handler is still here".into());
            self.follow_loops(top, trail);
            self.follow_wait(top, execution, moment, trail);
        } else if let Some((select, case, waited)) = self.timeout(&handler) {
            self.show(
                case,
                Ask::Nothing,
                trail,
                format!("the handler stops waiting after {}", duration::format(waited)),
            );
            self.follow_wait(select, execution, case, trail);
        }
    }

    /// If the last select of `handler` waited and received nothing from the program, returns it, its case and the time.
    fn timeout(&self, handler: &Span) -> Option<(Number, Number, u64)> {
        let log = self.log;
        let select = handler
            .steps(log)
            .rfind(|step| log.statement(*step).is_some_and(|it| it.is_branch() && it.awaits.len() > 1))?;
        let case = log.next_in_call(select)?;
        let waited = log.get(case)?.ts().saturating_sub(log.get(select)?.ts());
        (waited >= MIN_TIMEOUT_NS && self.links.send_event(case).is_none()).then_some((select, case, waited))
    }

    /// Leads to the sends that the step `wait` was waiting for, in the `execution` of its entry or else until `end`.
    fn follow_wait(&mut self, wait: Number, execution: Option<Span>, end: Number, trail: Trail) {
        let (log, Some(waiting)) = (self.log, self.log.statement(wait)) else { return };
        let object = self.receiver(wait).map(|(address, _)| (address, &*waiting.receiver));
        let sends = log.program.statements().filter(|(_, it)| it.targets.iter().any(|it| waiting.awaits.contains(it)));
        let sends = Vec::from_iter(sends.filter(|(_, it)| it.package() == waiting.package()).map(|(id, _)| id));
        let is_send = |step: &Number| log.get(*step).is_some_and(|record| sends.contains(&record.id()));
        if let Some(send) = execution.as_ref().and_then(|span| span.steps(log).find(is_send)) {
            return self.show(send, Ask::Guards, trail, "this ran for its entry, but the handler got nothing".into());
        }
        let within = execution.map_or(wait..end, |span| span.records);
        sends.into_iter().for_each(|id| self.follow_absent(id, within.clone(), object, trail, 0));
    }

    /// Leads to the choice of the server that the step `send` calls.
    fn follow_address(&mut self, send: Number, trail: Trail) {
        if let Some(call) = self.log.statement(send).and_then(|statement| statement.call(&["Call"])) {
            // The method's name, the request and the reply come last.
            let address = &call.parts[..call.parts.len().saturating_sub(3)];
            address.last().inspect(|flow| self.lead(send, Ask::Again(flow), trail));
        }
    }
}
