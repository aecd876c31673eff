//! Executes the recorded steps of a Go run again, in one pass, and notes each one that moves the sought value.

mod accesses;
mod coverage;
mod roots;
mod rpcs;
mod steps;

use peerscope_detect::facts::Facts;
use peerscope_trace::model::{PeerId, RpcId, Trace};
use rustc_hash::FxHashMap;

use self::roots::Root;
use super::fingerprints::Fingerprints;
use super::flows::{Loop, Machine};
use super::memory::{Id, Memory, NOTHING};
use super::{Gap, History, Question, Recording};
use crate::executions::Contexts;
use crate::values::links::Links;
use crate::values::log::{Kind, Log, Number, Record};
use crate::values::program::{Flow, FlowKind, StatementKind};

struct Pass<'r, 't> {
    facts: &'r Facts<'t>,
    trace: &'r Trace,
    log: &'r Log,
    machine: Machine<'r>,
    /// The flows of the operands that have no address.
    flows: &'r FxHashMap<u32, &'r Flow>,
    now: u64,
    /// How many events were executed.
    events: u32,
    contexts: Contexts<'r>,
    incarnations: FxHashMap<PeerId, u64>,
    roots: FxHashMap<u64, Root<'r>>,
    /// The request of each RPC, and later its reply, as they were sent.
    requests: FxHashMap<RpcId, Id>,
    replies: FxHashMap<RpcId, Id>,
    /// By task, the second parameter of its outermost call. That is the reply, if the task handles an RPC.
    reply_pointers: FxHashMap<u64, Id>,
    /// How often the source of a decoded value was unknown.
    unknown_bytes: usize,
    history: History,
}

pub(super) fn follow(facts: &Facts<'_>, recording: &Recording, question: Question<'_>) -> History {
    let log = &recording.replay.log;
    let links = Links::new(log, facts.trace());
    let flows = flows_by_operand(log);
    let run = |fingerprints| {
        let machine = Machine::new(&links, Memory::new(recording, question.sought, fingerprints));
        Pass::run(facts, machine, &flows, question)
    };
    let (mut history, late) = run(Fingerprints::default());
    if let Some(fingerprints) = late {
        history = run(fingerprints).0;
    }
    history.steps.retain(|step| question.covers(&step.who));
    history.gaps.extend(coverage::gaps(facts.trace(), log, question.until));
    history
}

fn flows_by_operand(log: &Log) -> FxHashMap<u32, &Flow> {
    let of_statements = log.program.statements().flat_map(|(_, it)| it.expressions());
    let mut open = Vec::from_iter(of_statements.chain(log.program.operands().iter().flat_map(|it| &it.flow)));
    let mut flows = FxHashMap::default();
    while let Some(flow) = open.pop() {
        if flow.operand != 0 {
            flows.insert(flow.operand, flow);
        } else if matches!(flow.kind, FlowKind::Append | FlowKind::Concatenate) {
            flows.extend(flow.parts.first().map(|base| (flow.key, base)));
        }
        open.extend(&flow.parts);
    }
    flows
}

impl<'r, 't> Pass<'r, 't> {
    /// Also returns the fingerprints for a second pass, if that would see more.
    fn run(
        facts: &'r Facts<'t>,
        machine: Machine<'r>,
        flows: &'r FxHashMap<u32, &'r Flow>,
        question: Question<'_>,
    ) -> (History, Option<Fingerprints<'r>>) {
        let until = question.until;
        let log = machine.log;
        let mut pass = Pass {
            facts,
            trace: facts.trace(),
            log,
            machine,
            flows,
            now: 0,
            events: 0,
            contexts: Contexts::new(facts.trace()),
            incarnations: FxHashMap::default(),
            roots: FxHashMap::default(),
            requests: FxHashMap::default(),
            replies: FxHashMap::default(),
            reply_pointers: FxHashMap::default(),
            unknown_bytes: 0,
            history: History::default(),
        };
        for number in log.first()..log.end() {
            let Some(record) = log.get(number) else { break };
            pass.catch_up(record.events(), until);
            if record.is_step() {
                pass.now = pass.now.max(record.ts());
            }
            if pass.now > until {
                break;
            } else if pass.machine.memory.is_exhausted() {
                pass.history.gaps.push(Gap::TooMuchWork(pass.now));
                break;
            }
            pass.execute(number, record);
        }
        pass.history.end = pass.now.min(until);
        let is_exhausted = pass.machine.memory.is_exhausted();
        pass.machine.memory.work.set(0);
        pass.find_copies(question);
        let mut memory = pass.machine.memory;
        if memory.shortened_strings > 0 {
            pass.history.gaps.push(Gap::ShortenedStrings(memory.shortened_strings));
        }
        if pass.unknown_bytes > 0 {
            pass.history.gaps.push(Gap::UnknownBytes(pass.unknown_bytes));
        }
        if memory.was_too_deep.get() {
            pass.history.gaps.push(Gap::TooDeep);
        }
        let is_worth_repeating = !is_exhausted && memory.has_learned_late();
        (pass.history, is_worth_repeating.then_some(memory.fingerprints))
    }

    fn execute(&mut self, number: Number, record: Record) {
        let node = if record.is_step() {
            self.count_round(number, record);
            NOTHING
        } else if record.is(Kind::Read) {
            self.read(number, record)
        } else if record.is(Kind::Write) {
            self.write(number, record)
        } else if record.is(Kind::ReadEntry) || record.is(Kind::WriteEntry) {
            self.machine.entry(record.address(), number).unwrap_or(NOTHING)
        } else {
            NOTHING
        };
        self.machine.seen.push(node);
        let is_value = !record.is_step() && !record.is(Kind::Leave);
        if is_value && self.log.values(number).next().is_none() {
            self.finish_step(record.step());
        }
    }

    fn count_round(&mut self, step: Number, record: Record) {
        let Some(statement) = self.log.program.statement(record.id()) else { return };
        if statement.kind == StatementKind::Loop && !statement.flows.is_empty() {
            self.machine.loops.insert((record.frame(), record.id()), Loop { start: step, rounds: 0, over: None });
        } else if statement.kind == StatementKind::Round
            && let Some(running) = self.machine.loops.get_mut(&(record.frame(), statement.start))
        {
            running.rounds += 1;
        }
    }
}
