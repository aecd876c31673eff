//! Finds what a failed test was still waiting for in a detailed replay.
//!
//! A retry loop becomes a count of rounds and the conditions of the exits that it did not take. A blocked send or receive
//! becomes a lead too.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::text::duration;

use super::branches::obstacle_note;
use super::costs;
use super::log::{MAX_STEPS, Number, Record};
use super::program::StatementKind;
use super::search::{Ask, Search, Trail};

/// A loop with fewer rounds, or one that took less time, is not retrying.
const MIN_ROUNDS: usize = 3;
const MIN_WAIT_NS: u64 = 1_000_000;
/// How many of the last executions of an exit's condition are compared.
const MAX_COMPARED: usize = 30;

/// One execution of a loop.
struct Retry {
    /// Its last round.
    last: Number,
    count: usize,
    /// Whether its start was seen.
    is_whole: bool,
    waited_ns: u64,
    records: Range<Number>,
}

impl Search<'_> {
    /// Leads to the loops and waits of the calls that the tester had made and that had not returned at `moment`.
    pub(super) fn follow_unfinished(&mut self, moment: Number, trail: Trail) {
        let (log, trail) = (self.log, trail.of_wait());
        let mut current = Vec::from_iter(log.tasks().filter_map(|task| log.current_step(task, moment)));
        current.sort_by_cached_key(|step| Reverse(*step));
        let all = current.clone();
        // A call that began before the log does may have been the tester's too.
        let is_cut_off = |step| log.get(step).is_some_and(|it| (1..log.first()).contains(&it.caller()));
        current.retain(|top| log.stack(*top).any(|step| self.is_tester(step) || is_cut_off(step)));
        // The handler of a request works for its caller.
        let caller = |top: Number| self.links.rpc(Kind::RpcRecv, log.stack(top).last()?)?.caller;
        let handlers =
            all.iter().filter(|top| !current.contains(top) && caller(**top).is_some_and(|it| current.contains(&it)));
        current.extend(Vec::from_iter(handlers));
        let loops = Vec::from_iter(current.iter().flat_map(|top| log.stack(*top)).flat_map(|step| self.retries(step)));
        for retry in loops {
            self.follow_retry(&retry, trail.with_obstacle(true));
        }
        for top in current {
            let awaits = log.statement(top).filter(|_| !self.is_tester(top)).map_or(&[][..], |it| &it.awaits);
            if !awaits.is_empty() {
                self.show(
                    top,
                    Ask::Nothing,
                    trail.plus(costs::WAITING_CALL),
                    "a call of the test is waiting here".into(),
                );
            }
            for (id, _) in log.program.statements().filter(|(_, it)| it.targets.iter().any(|it| awaits.contains(it))) {
                self.follow_absent(id, top..moment, None, trail.plus(costs::ABSENT_SEND), 0);
            }
        }
    }

    /// Leads to the retry loops of the user's code that the step `top` is in.
    pub(super) fn follow_loops(&mut self, top: Number, trail: Trail) {
        let own = self.log.stack(top).filter(|step| !self.is_tester(*step));
        for retry in Vec::from_iter(own.flat_map(|step| self.retries(step))) {
            self.follow_retry(&retry, trail.with_obstacle(true));
        }
    }

    /// Leads to the loop around `step` that has gone round most often, also in the tester.
    pub(super) fn follow_outer_loop(&mut self, step: Number, trail: Trail) {
        let log = self.log;
        let rounds = log.stack(step).filter_map(|step| {
            let is_round = |it: &Number| log.statement(*it).is_some_and(|it| it.kind == StatementKind::Round);
            let last = log.back_in_call(step).take(MAX_STEPS).find(is_round)?;
            let id = log.get(last).map(Record::id);
            Some((log.back_in_call(last).take(MAX_STEPS).filter(|it| log.get(*it).map(Record::id) == id).count(), last))
        });
        if let Some((count, last)) = rounds.max() {
            self.show(last, Ask::Nothing, trail, format!("went round at least {count} times"));
        }
    }

    /// The loops that the call of `step` ran last, if they look like retries.
    fn retries(&self, step: Number) -> Vec<Retry> {
        let (log, mut retries) = (self.log, Vec::new());
        let Some(current) = log.statement(step) else { return retries };
        // By the statement of a round: their count, the last one, and where their loop began.
        let mut loops = BTreeMap::<u32, (usize, Number, Option<Number>)>::new();
        let mut earliest = step;
        for earlier in log.back_in_call(step).take(MAX_STEPS) {
            let Some((record, statement)) = log.get(earlier).zip(log.statement(earlier)) else { break };
            earliest = earlier;
            if statement.kind == StatementKind::Round {
                let (count, _, start) = loops.entry(record.id()).or_insert((0, earlier, None));
                // The test of a condition that ends the loop is no round.
                let is_round = statement.flows.is_empty() || self.outcome(earlier) != Some(0);
                *count += if start.is_none() { usize::from(is_round) + record.skipped_rounds() } else { 0 };
            } else if statement.kind == StatementKind::Loop {
                let own = loops
                    .iter_mut()
                    .filter(|(id, _)| log.program.statement(**id).is_some_and(|it| it.start == record.id()));
                own.for_each(|(_, (_, _, start))| *start = start.or(Some(earlier)));
            }
        }
        for (id, (count, last, start)) in loops {
            let Some(round) = log.program.statement(id) else { continue };
            let is_open = current.guards.iter().any(|guard| guard.statement == id || guard.statement == round.start);
            let first = start.unwrap_or(earliest);
            let time_until = |end| log.get(end).zip(log.get(first)).map_or(0, |(a, b)| a.ts().saturating_sub(b.ts()));
            let waits_for_condition = is_open && !round.flows.is_empty() && !self.is_tester(last);
            if count < MIN_ROUNDS || time_until(last) < MIN_WAIT_NS || round.exits.is_empty() && !waits_for_condition {
                continue;
            }
            // The last round of an open loop can be by far the longest.
            let waited_ns = time_until(if is_open { step } else { last });
            retries.push(Retry { last, count, is_whole: start.is_some(), waited_ns, records: first..step + 1 });
        }
        retries
    }

    fn follow_retry(&mut self, retry: &Retry, trail: Trail) {
        let Some((record, round)) = self.log.get(retry.last).zip(self.log.statement(retry.last)) else { return };
        let (at_least, time) = (if retry.is_whole { "" } else { "at least " }, duration::format(retry.waited_ns));
        let ask = if round.exits.is_empty() { Ask::Inputs } else { Ask::Nothing };
        let (rounds, known) = (format!("went round {at_least}{} times in {time}", retry.count), self.fresh.len());
        for exit in &round.exits {
            self.follow_exit(*exit, retry.records.clone(), Some(record.frame()), trail.plus(costs::PASSED));
        }
        // The tester's loop does not get a place of its own.
        let is_tester = self.is_tester(retry.last);
        match self.fresh.get_mut(known).and_then(|exit| exit.note.as_mut()).filter(|_| is_tester) {
            Some(note) => *note += &format!("; the loop at {} {rounds}", round.src),
            None => self.show(retry.last, ask, trail, rounds),
        }
    }

    /// Of the executions of a condition, from the latest, picks the rarest kind among those that got furthest in it. A
    /// clerk's last reply is usually a follower's, and the leader's says more. Returns its last and first executions.
    fn most_telling(&self, steps: &[&Number]) -> Option<(Number, Number)> {
        let log = self.log;
        let is_plain = |it: &Record| {
            log.program.type_of(it.shown_type()).is_some_and(|it| ["string", "bool"].contains(&&*it.kind))
        };
        let kind = |step| Vec::from_iter(log.values(step).map(|(_, it)| it).filter(is_plain).map(Record::summary));
        let mut kinds = BTreeMap::<Vec<u64>, (usize, Number)>::new();
        for step in steps.iter().take(MAX_COMPARED) {
            kinds.entry(kind(**step)).or_insert((0, **step)).0 += 1;
        }
        let (best, (_, last)) =
            kinds.into_iter().max_by_key(|(values, (count, step))| (values.len(), Reverse(*count), *step))?;
        Some((last, **steps.iter().rfind(|step| kind(***step) == best)?))
    }

    /// As [`Search::follow_absent`], within one call.
    pub(super) fn follow_exit(&mut self, exit: u32, within: Range<Number>, frame: Option<Number>, trail: Trail) {
        let (log, Some(goal)) = (self.log, self.log.program.statement(exit)) else { return };
        for guard in goal.guards.iter().rev() {
            let steps = log.steps_of_statement(guard.statement, within.clone()).iter().rev().take(MAX_STEPS);
            let steps = steps.filter(|it| log.get(**it).map(Record::frame) == frame);
            let blocked = Vec::from_iter(
                steps.filter(|it| self.outcome(**it).is_some_and(|it| (it == guard.outcome) == guard.avoided)),
            );
            let Some(((last, first), branch)) = self.most_telling(&blocked).zip(log.program.statement(guard.statement))
            else {
                continue;
            };
            self.show(
                last,
                Ask::Inputs,
                trail,
                obstacle_note(*guard, branch.kind, blocked.len(), &goal.src, &branch.src),
            );
            // Later rounds often get a stored copy of what the first one got, which is then nearer to its origin.
            for flow in branch.flows.iter().filter(|_| first != last) {
                self.lead(first, Ask::Again(flow), trail);
            }
            return;
        }
    }
}
