//! Executes the recorded steps of a Go run again, in one pass, and notes each one that moves the sought value.

use peerscope_format::vocabulary::Kind as EventKind;
use rustc_hash::{FxHashMap, FxHashSet};

use super::flows::{Loop, Machine};
use super::memory::{Entry, Fingerprints, Id, Memory, NOTHING, Node, Object, Origin, Shape};
use super::walks::Hit;
use super::{Action, Gap, History, Holding, Question, Recording, Step, events};
use crate::executions::files::Moment;
use crate::executions::{Contexts, Who};
use crate::facts::Facts;
use crate::model::{Event, EventId, PeerId, RpcId, Trace};
use crate::report::values::links::{self, Links};
use crate::report::values::log::{Kind, Log, Number, Record};
use crate::report::values::program::{Flow, FlowKind, Operand, StatementKind};
use crate::words::names;

/// How far up a stack a method is looked for.
const MAX_CALLERS: usize = 64;

/// A variable from which the state of a peer is reached: the receiver of a goroutine's outermost method, a global
/// variable, or a map in a goroutine's outermost function.
struct Root<'r> {
    name: &'r str,
    of: u16,
    /// The last peer that used it, or else the last task.
    owner: Who,
    is_shared: bool,
    /// Of a local variable, its call.
    frame: Option<Number>,
}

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
    history.gaps.extend(unrecorded(facts.trace(), log, question.until));
    history
}

fn flows_by_operand(log: &Log) -> FxHashMap<u32, &Flow> {
    let of_statements = log.program.statements().flat_map(|(_, it)| it.flows.iter().chain(&it.calls));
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

/// The parts of the run that have no statements in the log.
fn unrecorded(trace: &Trace, log: &Log, until: u64) -> Vec<Gap> {
    let mut gaps = Vec::new();
    let steps = || (log.first()..log.end()).filter_map(|number| log.get(number)).filter(|it| it.is_step());
    if log.first() > 1 {
        gaps.push(Gap::StartLost(steps().next().map_or(0, Record::ts)));
    }
    // A handler of an RPC is a function of the program, so it would have been recorded.
    let handlers = || trace.events_of(&[EventKind::RpcRecv]);
    if let Some(last) = steps().next_back()
        && last.ts() < until
        && handlers().any(|event| event.id().0 > last.events() && event.ts() > last.ts())
    {
        gaps.push(Gap::EndLost(last.ts()));
    }
    let mut has_run = FxHashMap::<&str, bool>::default();
    for (id, statement) in log.program.statements() {
        *has_run.entry(statement.package()).or_default() |= !log.steps_of_statement(id, 0..Number::MAX).is_empty();
    }
    let recorded = steps().next().map_or(0, Record::events)..steps().next_back().map_or(0, Record::events);
    for src in handlers().filter(|event| recorded.contains(&event.id().0)).filter_map(Event::src) {
        let package = src.rsplit_once('/').map_or("", |(folder, _)| folder);
        if has_run.insert(package, true) == Some(false) {
            gaps.push(Gap::LeftOut(src.rsplit_once(':').map_or(src, |(file, _)| file).into()));
        }
    }
    gaps
}

fn is_identifier(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|it| it.is_alphanumeric() || it == '_')
}

/// The flow whose value `flow` passes on unchanged.
fn source(mut flow: &Flow) -> &Flow {
    while let (FlowKind::Same, Some(inner)) = (flow.kind, flow.parts.first()) {
        flow = inner;
    }
    flow
}

/// Replaces the last index of `expression`: `m[op.Key]` becomes `m["a"]`.
fn with_index(expression: &str, index: &str) -> String {
    let mut depth = 0;
    for (at, letter) in expression.char_indices().rev() {
        depth += i32::from(letter == ']') - i32::from(letter == '[');
        if depth == 0 && letter == '[' {
            return format!("{}[{index}]", &expression[..at]);
        } else if depth == 0 {
            break;
        }
    }
    expression.into()
}

/// A write, with the places that had the sought value before it and after it.
struct Change {
    place: String,
    before: Vec<Hit>,
    after: Vec<Hit>,
    /// What was written, if that has a text.
    written: Option<String>,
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

    /// The key of a map's entry is recorded before the value, so those writes wait for the end of their step.
    fn finish_step(&mut self, step: Number) {
        let log = self.log;
        for (number, record) in log.values(step).filter(|(_, record)| record.is(Kind::WriteEntry)) {
            self.write_entry(number, record);
        }
        for call in log.statement(step).map_or(&[][..], |statement| &statement.calls) {
            let is_of_encoder = matches!(&*call.name, "Encode" | "Marshal" | "MarshalIndent" | "Reset");
            if is_of_encoder
                && self.machine.callee(step, call).is_none()
                && let Some(value) = self.machine.encode(step, call)
                && let Some(hit) = self.machine.memory.hits(value).first()
            {
                let name = call.parts.get(1).map_or("", |argument| self.name_of(argument));
                self.add(step, Action::Encoded, name, hit);
            }
        }
    }

    fn name_of(&self, flow: &Flow) -> &'r str {
        self.log.program.operand(source(flow).operand).map_or("", |operand| &operand.text)
    }

    fn read(&mut self, number: Number, record: Record) -> Id {
        let address = record.address();
        let of = record.declared_type();
        if self.machine.memory.shape(of) == Shape::Irrelevant {
            return NOTHING;
        } else if address == 0 {
            return self.read_result(number, record);
        }
        let name = self.log.program.operand(record.id()).map_or("", |operand| &operand.text);
        let object = self.machine.memory.object_at(address);
        if object.is_none() && is_identifier(name) {
            self.add_root(address, record, name, None);
        }
        let memory = &mut self.machine.memory;
        let known = memory.load(address, of);
        let had_it = memory.holds_directly(known);
        let node = memory.observe(known, number, record, Origin::Memory);
        if node != known {
            memory.store(address, of, node);
        }
        let is_local = object.is_some_and(|(_, object)| object.frame.is_some());
        if !had_it && !is_local && memory.holds_directly(node) {
            self.add_first(record.step(), Action::Found, name, node);
        }
        node
    }

    /// Reads a value that has no address.
    fn read_result(&mut self, number: Number, record: Record) -> Id {
        let step = record.step();
        let Some(flow) = self.flows.get(&record.id()).copied() else { return NOTHING };
        if flow.kind == FlowKind::Call && self.machine.memory.shape(record.shown_type()) == Shape::Pointer {
            self.machine.open_stream(step, flow, record.summary());
        }
        self.transfer(step, flow, number, record)
    }

    /// Evaluates `flow`, whose value `record` shows.
    fn transfer(&mut self, step: Number, flow: &'r Flow, number: Number, record: Record) -> Id {
        let source = source(flow);
        // The record of an operand has already been compared with the model.
        let is_checked = self.machine.recorded(step, source.operand).is_some();
        let known = self.machine.evaluate(step, flow);
        let had_it = self.machine.memory.holds_directly(known);
        let origin = if source.kind == FlowKind::Element { Origin::Memory } else { Origin::Transfer };
        let node = self.machine.memory.observe(known, number, record, origin);
        // A type assertion that fails gives a zero value, which says nothing about the entry.
        let is_converted =
            flow.kind == FlowKind::Same && flow.parts.first().is_some_and(|it| it.kind == FlowKind::Same);
        if is_checked || is_converted {
            return node;
        }
        let entry = match source.kind {
            FlowKind::Entry => self.log.value(step, source.key).map(|(key, record)| (record.address(), key)),
            FlowKind::Member => self.machine.member(step, source),
            _ => None,
        };
        if let Some((map, key)) = entry {
            let summary = self.log.get(key).map_or(0, Record::summary);
            if let Some(entry) = self.machine.memory.maps.get_mut(&map).and_then(|it| it.get_mut(&summary)) {
                entry.value = node;
            }
            if !had_it && self.machine.memory.holds_directly(node) {
                let map = source.parts.first().map_or("", |map| self.name_of(map));
                let place = format!("{map}[{}]", self.machine.memory.key_text(key));
                self.add_first(step, Action::Found, &place, node);
            }
        } else if source.kind == FlowKind::Receive {
            self.add_first(step, Action::Received, "", node);
        }
        node
    }

    fn write(&mut self, number: Number, record: Record) -> Id {
        let step = record.step();
        let address = record.address();
        let of = record.declared_type();
        let Some(operand) = self.log.program.operand(record.id()) else { return NOTHING };
        let Some(flow) = &operand.flow else { return NOTHING };
        let is_decoded = flow.kind == FlowKind::Output && matches!(&*flow.name, "Decode" | "Unmarshal");
        // An irrelevant value takes its turn in the stream too.
        let decoded = if is_decoded { self.machine.decode(step, flow) } else { None };
        if self.machine.memory.shape(of) == Shape::Irrelevant {
            return NOTHING;
        } else if operand.defines || operand.text.is_empty() {
            return self.define(number, record, operand, flow);
        }
        let frame = self.log.get(step).map(Record::frame);
        let object = self.machine.memory.object_at(address);
        let variable_frame = object.and_then(|(_, object)| object.frame);
        // A function literal can assign to a variable of the function around it.
        let is_local = variable_frame.is_some() && (variable_frame == frame || is_identifier(&operand.text));
        if object.is_none() && is_identifier(&operand.text) {
            self.add_root(address, record, &operand.text, None);
        }
        let is_reported = is_decoded || !is_local || self.roots.contains_key(&address);
        let old = self.machine.memory.load(address, of);
        let before = if is_reported { self.machine.memory.hits(old) } else { Vec::new() };
        let node = if is_decoded {
            self.unknown_bytes += usize::from(decoded.is_none() && self.machine.memory.has_appeared);
            let known = decoded.unwrap_or_else(|| self.machine.memory.add(Node::Unknown));
            self.machine.memory.observe(known, number, record, Origin::Transfer)
        } else if flow.kind == FlowKind::Output {
            self.machine.memory.observe(old, number, record, Origin::Memory)
        } else if flow.kind == FlowKind::Same && flow.name == "copy" {
            let target = self.machine.memory.observe(old, number, record, Origin::Memory);
            self.machine.copy_elements(step, flow, target);
            target
        } else {
            self.transfer(step, flow, number, record)
        };
        self.machine.memory.store(address, of, node);
        if is_reported {
            let after = self.machine.memory.hits(node);
            let written = if before.is_empty() { None } else { self.machine.memory.text(number) };
            let change = Change { place: self.with_recorded_index(step, &operand.text), before, after, written };
            self.report(step, change, if is_decoded { Action::Decoded } else { Action::Stored });
        } else {
            self.count_local(step, &operand.text, node);
        }
        node
    }

    /// Turns `values[i]` into `values[2]`.
    fn with_recorded_index(&self, step: Number, expression: &str) -> String {
        let is_index = |record: &Record| {
            let operand = self.log.program.operand(record.id());
            operand.is_some_and(|operand| expression.ends_with(&format!("[{}]", operand.text)))
        };
        if !expression.ends_with(']') {
            return expression.into();
        }
        let index = self.log.values(step).find(|(_, record)| is_index(record));
        match index.and_then(|(number, _)| self.machine.memory.text(number)) {
            Some(index) => with_index(expression, &index),
            None => expression.into(),
        }
    }

    /// Creates a variable, or the object of `new` or `&T{}`.
    fn define(&mut self, number: Number, record: Record, operand: &'r Operand, flow: &'r Flow) -> Id {
        let step = record.step();
        let Some(started) = self.log.get(step) else { return NOTHING };
        let Some(statement) = self.log.statement(step) else { return NOTHING };
        // The variable of a type switch has the value that the switch has read.
        let is_of_switch = statement.kind == StatementKind::Case && flow.kind != FlowKind::Receive;
        let evaluated_in = if is_of_switch { self.log.back_in_call(step).nth(1).unwrap_or(step) } else { step };
        let node = self.transfer(evaluated_in, flow, number, record);
        let frame = operand.defines.then_some(started.frame());
        self.machine.memory.create(record.address(), Object { of: record.declared_type(), node, frame });
        let is_outermost = started.caller() == 0;
        match (flow.kind, flow.index, &self.machine.memory.nodes[node]) {
            (FlowKind::Parameter, 0, &Node::Pointer { address, of }) => self.note_receiver(record, address, of),
            (FlowKind::Parameter, 2, _) if is_outermost => _ = self.reply_pointers.insert(started.task(), node),
            (FlowKind::Zero | FlowKind::Elements, _, Node::Map { .. }) if is_outermost => {
                self.add_root(record.address(), record, &operand.text, frame);
            }
            _ => {}
        }
        self.count_local(step, &operand.text, node);
        node
    }

    fn write_entry(&mut self, key: Number, record: Record) {
        let step = record.step();
        let Some(operand) = self.log.program.operand(record.id()) else { return };
        let Some(flow) = &operand.flow else { return };
        let old = self.machine.memory.maps.get(&record.address()).and_then(|it| it.get(&record.summary())).copied();
        let before = old.map(|old| self.machine.memory.hits_of_entry(old)).unwrap_or_default();
        if flow.kind == FlowKind::Deleted {
            self.machine.memory.maps.entry(record.address()).or_default().remove(&record.summary());
            if let Some(hit) = before.first() {
                let place = with_index(&operand.text, &self.machine.memory.key_text(key));
                self.add(step, Action::Deleted, &place, hit).text = None;
            }
            return;
        }
        let value = self.machine.evaluate(step, flow);
        let entry = Entry { key, key_holds: self.machine.memory.matches(record, false), value };
        self.machine.memory.maps.entry(record.address()).or_default().insert(record.summary(), entry);
        let after = self.machine.memory.hits_of_entry(entry);
        if !before.is_empty() || !after.is_empty() {
            let place = with_index(&operand.text, &self.machine.memory.key_text(key));
            let written = self.machine.memory.text_of(value);
            self.report(step, Change { place, before, after, written }, Action::Stored);
        }
    }

    /// Adds a step for a write that changes where the value is. `gain` is the action if the place has got it.
    fn report(&mut self, step: Number, change: Change, gain: Action) {
        let Change { place, before, after, written } = change;
        let missing_from = |others: &[Hit]| {
            let paths = FxHashSet::from_iter(others.iter().map(|hit| hit.path.clone()));
            move |hit: &&Hit| !paths.contains(&hit.path)
        };
        if after.len() < before.len() {
            let lost = before.iter().find(missing_from(&after)).unwrap_or(&before[0]);
            let step = self.add(step, Action::Overwritten, &place, lost);
            step.text = written;
            step.detail = Some(place);
        } else if after.len() > before.len() || gain == Action::Decoded && !after.is_empty() {
            let gained = after.iter().find(missing_from(&before)).unwrap_or(&after[0]);
            self.add(step, gain, &place, gained);
        } else if let ([old], [new]) = (&before[..], &after[..])
            && new.path.is_empty()
        {
            // A container that keeps the value is no news, but a string that is written again is.
            let is_same = self.machine.memory.text_of(old.leaf) == self.machine.memory.text_of(new.leaf);
            let action = if is_same { gain } else { Action::Changed };
            self.add(step, action, &place, new);
        }
    }

    fn count_local(&mut self, step: Number, name: &str, node: Id) {
        if !self.machine.memory.holds_directly(node) {
            return;
        }
        if self.history.steps.is_empty() {
            self.add_first(step, Action::Appeared, name, node);
        } else {
            self.history.local_copies += 1;
        }
    }

    /// Whose step it is, at this point of the run.
    fn who(&mut self, step: Number) -> Who {
        let Some(record) = self.log.get(step) else { return Who::default() };
        let moment =
            Moment { events: self.events, task: record.task() as u32, context: record.context(), ts: self.now };
        self.contexts.at(moment).unwrap_or_default()
    }

    fn add(&mut self, step: Number, action: Action, name: &str, hit: &Hit) -> &mut Step {
        let who = self.who(step);
        let place = format!("{name}{}", hit.path);
        let index = self.history.steps.len();
        self.history.steps.push(Step {
            ts: self.now,
            who,
            events: self.events,
            event: None,
            src: self.log.statement(step).map(|statement| statement.src.clone()),
            action,
            place: Some(place.trim_start_matches(['.', ' ']).to_owned()).filter(|place| !place.is_empty()),
            text: self.machine.memory.text_of(hit.leaf),
            detail: None,
        });
        &mut self.history.steps[index]
    }

    /// Adds a step for the first place in `node` that has the value, if there is one.
    fn add_first(&mut self, step: Number, action: Action, name: &str, node: Id) {
        if let Some(hit) = self.machine.memory.hits(node).first() {
            self.add(step, action, name, hit);
        }
    }

    /// Executes the events until the trace has `count` of them.
    fn catch_up(&mut self, count: u32, until: u64) {
        while self.events < count.min(self.trace.len() as u32) && self.now <= until {
            let event = self.trace.event(EventId(self.events));
            self.events += 1;
            self.now = self.now.max(event.ts());
            match event.kind() {
                _ if self.now > until => {}
                Some(EventKind::PeerStart) => {
                    self.incarnations.extend(event.peer().map(|peer| (peer, event.incarnation())));
                }
                Some(EventKind::RpcSend | EventKind::RpcRecv | EventKind::RpcReply | EventKind::RpcReturn) => {
                    self.execute_rpc(event);
                }
                _ => {}
            }
        }
    }

    /// The request and the reply in the call of an RPC that recorded `event`.
    fn arguments(&mut self, event: Event<'r>) -> Option<(Id, Id)> {
        let step = links::step_of(self.log, event)?;
        let call = self.log.statement(step)?.call(&["Call", "Go"])?;
        // `Go` takes a channel after them.
        let mut last = call.parts.iter().rev().skip(usize::from(call.name == "Go"));
        let reply = last.next()?;
        let request = last.next()?;
        Some((self.machine.evaluate(step, request), self.machine.evaluate(step, reply)))
    }

    fn execute_rpc(&mut self, event: Event<'r>) -> Option<()> {
        if !self.machine.memory.has_appeared {
            return None;
        }
        let rpc = names::rpc_of(event)?;
        let task = links::number_of(self.trace, event.task()?)?;
        let (action, message) = match event.kind()? {
            EventKind::RpcSend => {
                let (request, _) = self.arguments(event)?;
                let sent = self.machine.memory.encoded(request);
                self.requests.insert(rpc, sent);
                (Action::Sent, sent)
            }
            EventKind::RpcRecv => {
                let received = self.machine.memory.encoded(*self.requests.get(&rpc)?);
                self.machine.requests.insert(task, received);
                (Action::Received, received)
            }
            EventKind::RpcReply => {
                let sent = self.machine.memory.encoded(self.reply_pointers.remove(&task)?);
                self.replies.insert(rpc, sent);
                (Action::Sent, sent)
            }
            _ if event.field("outcome").is_some_and(|outcome: &str| outcome != "ok") => {
                (Action::Unanswered, *self.requests.get(&rpc)?)
            }
            _ => {
                let received = self.replies.remove(&rpc)?;
                let (_, pointer) = self.arguments(event)?;
                let Node::Pointer { address, of } = self.machine.memory.nodes[pointer] else { return None };
                self.machine.memory.store(address, of, received);
                (Action::Received, received)
            }
        };
        let hit = self.machine.memory.hits(message).into_iter().next()?;
        self.history.steps.push(Step {
            place: Some(hit.path.trim_start_matches(['.', ' ']).to_owned()).filter(|place| !place.is_empty()),
            text: self.machine.memory.text_of(hit.leaf),
            detail: Some(events::message(self.facts, event)),
            ..Step::of(event, action)
        });
        Some(())
    }

    /// Makes the receiver of a method a root, unless another method has called it.
    fn note_receiver(&mut self, record: Record, address: u64, of: u16) {
        let log = self.log;
        let mut callers = log.stack(record.step()).skip(1).take(MAX_CALLERS);
        if callers.any(|caller| log.statement(caller).is_some_and(|it| !it.receiver.is_empty())) {
            return;
        }
        let name = log.program.operand(record.id()).map_or("", |operand| &operand.text);
        self.machine.memory.roots.insert(address);
        self.use_root(address, record.step(), Root { name, of, owner: Who::default(), is_shared: false, frame: None });
    }

    fn add_root(&mut self, address: u64, record: Record, name: &'r str, frame: Option<Number>) {
        // Only its first use is seen here, so a global variable counts as shared.
        let root = Root { name, of: record.declared_type(), owner: Who::default(), is_shared: frame.is_none(), frame };
        self.use_root(address, record.step(), root);
    }

    fn use_root(&mut self, address: u64, step: Number, new: Root<'r>) {
        let user = self.who(step);
        let root = self.roots.entry(address).or_insert(new);
        if root.owner.peer.is_none() {
            root.owner = user;
        } else if user.peer.is_some() {
            root.is_shared |= root.owner.peer != user.peer;
            root.owner = user;
        }
    }

    fn find_copies(&mut self, question: Question<'_>) {
        let memory = &self.machine.memory;
        let moment = self.log.first() + self.machine.seen.len() as Number;
        for (address, root) in &self.roots {
            let peer = if root.is_shared { None } else { root.owner.peer };
            let latest = peer.and_then(|peer| self.incarnations.get(&peer));
            let is_outdated = latest.is_some_and(|latest| *latest > root.owner.incarnation);
            let has_returned = root.frame.and_then(|frame| self.log.leave(frame)).is_some_and(|it| it < moment);
            if is_outdated || has_returned || !question.covers(&root.owner) {
                continue;
            }
            for hit in memory.hits(memory.peek(*address, root.of).unwrap_or(NOTHING)) {
                self.history.copies.push(Holding {
                    peer,
                    place: format!("{}{}", root.name, hit.path),
                    text: memory.text_of(hit.leaf),
                });
            }
        }
        self.history.copies.sort_by(|one, other| (one.peer, &one.place).cmp(&(other.peer, &other.place)));
        self.history.copies.dedup();
    }
}
