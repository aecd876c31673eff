//! Follows an expression back to the steps that produced its value.
//!
//! A `Flow` from the rewriter says how the expression depends on its parts. The writer of a value in memory is the last
//! write to its address. A path of fields and indexes is carried along, so that copying a struct or a slice does not make
//! its other parts matter.

use peerscope_format::vocabulary::Kind as EventKind;

use super::costs;
use super::log::{Kind, Number, Record};
use super::program::{Flow, FlowKind, StatementKind};
use super::search::{Ask, Part, Search, Trail};

/// How many writes to the parts of a struct or map are followed when all of it matters.
const MAX_PARTIAL_WRITES: usize = 3;
/// Bounds the walks through types, which a damaged file could make circular.
const MAX_NESTING: usize = 16;

/// A part of memory just before a record.
#[derive(Clone, Copy)]
pub(super) struct Location {
    pub(super) address: u64,
    pub(super) of: u16,
    pub(super) moment: Number,
}

fn joined<'r>(first: impl IntoIterator<Item = Part<'r>>, rest: &[Part<'r>]) -> Vec<Part<'r>> {
    first.into_iter().chain(rest.iter().copied()).take(MAX_NESTING).collect()
}

impl<'r> Search<'r> {
    pub(super) fn follow_inputs(&mut self, step: Number, trail: Trail) {
        let (log, Some(statement)) = (self.log, self.log.statement(step)) else { return };
        self.decides = true;
        // A nil channel blocks forever. Where any other channel came from rarely matters.
        for channel in &statement.channels {
            if self.recorded(step, channel.operand) == Some(0) {
                self.follow(step, channel, &[], trail);
            }
        }
        statement.flows.iter().for_each(|flow| self.follow(step, flow, &[], trail));
        for (number, _) in log.values(step).filter(|(_, record)| record.is_write()) {
            self.follow_write(number, &[], trail);
        }
    }

    pub(super) fn follow_write(&mut self, write: Number, path: &[Part<'r>], trail: Trail) {
        let Some(record) = self.log.get(write) else { return };
        let (step, Some(operand)) = (record.step(), self.log.program.operand(record.id())) else { return };
        let kind = self.log.statement(step).map(|statement| statement.kind);
        self.decides |= operand.text.contains(['.', '[']) && kind != Some(StatementKind::Enter);
        if record.is(Kind::WriteEntry) {
            // The value may be right, and the key wrong.
            let keys = self.log.values(step).take_while(|(number, _)| *number < write);
            let key = keys.filter(|(_, it)| it.is(Kind::Read) && it.summary() == record.summary()).last();
            key.inspect(|(number, key)| _ = self.follow_record(*number, *key, &[], trail.plus(costs::STORED_KEY)));
        }
        match &operand.flow {
            Some(flow) if flow.kind == FlowKind::Output => self.follow_output(write, flow, path, trail),
            // The variable of a type switch has the value that the switch has read.
            Some(flow) if kind == Some(StatementKind::Case) && flow.kind != FlowKind::Receive => {
                let switch = self.log.back_in_call(step).nth(1);
                switch.inspect(|switch| self.follow(*switch, flow, path, trail));
            }
            Some(flow) => self.follow(step, flow, path, trail),
            None => {}
        }
    }

    fn follow_all(&mut self, step: Number, flows: &'r [Flow], trail: Trail) {
        flows.iter().for_each(|flow| self.follow(step, flow, &[], trail));
    }

    fn follow_first(&mut self, step: Number, flow: &'r Flow, path: &[Part<'r>], trail: Trail) {
        flow.parts.first().inspect(|part| self.follow(step, part, path, trail));
    }

    /// The value of `flow` that `step` recorded as a number.
    fn recorded(&self, step: Number, operand: u32) -> Option<i64> {
        self.log.value(step, operand).map(|(_, record)| record.summary() as i64)
    }

    /// Adds the leads for the part of `flow` that `path` leads to.
    pub(super) fn follow(&mut self, step: Number, flow: &'r Flow, path: &[Part<'r>], trail: Trail) {
        let fields = || flow.names.iter().map(|name| Part::Field(name));
        match flow.kind {
            FlowKind::Constant | FlowKind::Zero | FlowKind::Deleted => self.end_at_constant(step, flow, path, trail),
            FlowKind::Same => self.follow_first(step, flow, path, trail),
            FlowKind::Field => self.follow_first(step, flow, &joined(fields(), path), trail),
            FlowKind::Load => self.follow_load(step, flow, path, trail),
            FlowKind::Entry => self.follow_entry(step, flow, path, trail),
            FlowKind::Parameter => self.follow_parameter(step, flow.index, path, trail),
            FlowKind::Call => self.follow_call(step, flow, path, trail),
            FlowKind::Receive => self.follow_receive(step, flow, path, trail),
            FlowKind::Element | FlowKind::Member => {
                let log = self.log;
                let start = log.statement(step).map_or(0, |round| round.start);
                let (id, mut rounds) = (log.get(step).map(Record::id), -1);
                let first = log.back_in_call(step).find(|earlier| {
                    rounds += i64::from(log.get(*earlier).map(Record::id) == id);
                    log.get(*earlier).is_some_and(|record| record.id() == start)
                });
                if let Some((first, key)) = first.zip(self.key_of_round(step, flow)) {
                    return self.follow_first(first, flow, &joined([Part::Key(key)], path), trail);
                } else if flow.kind == FlowKind::Member {
                    // The order of a map's entries is a decision of its own.
                    self.decides = true;
                }
                let index = Some(Part::Index(Some(rounds))).filter(|_| flow.kind == FlowKind::Element);
                let path = if index.is_some() { joined(index, path) } else { Vec::new() };
                first.inspect(|first| self.follow_first(*first, flow, &path, trail));
            }
            FlowKind::Literal => match path.split_first() {
                Some((Part::Field(name), rest)) => match flow.names.iter().position(|it| it == name) {
                    Some(position) => {
                        self.line = flow.lines.get(position).map(String::as_str).or(self.line);
                        flow.parts.get(position).inspect(|part| self.follow(step, part, rest, trail));
                    }
                    None => self.end_at_constant(step, flow, path, trail),
                },
                _ => self.compute(step, flow, trail),
            },
            FlowKind::Slice | FlowKind::Append | FlowKind::Concatenate | FlowKind::Elements => {
                self.follow_element(step, flow, path, trail);
            }
            FlowKind::And | FlowKind::Or => {
                // A part that settled the outcome by itself is the only one that matters.
                let settling = i64::from(flow.kind == FlowKind::Or);
                self.decides = true;
                match flow.parts.iter().find(|part| self.recorded(step, part.operand) == Some(settling)) {
                    Some(part) => self.follow(step, part, &[], trail),
                    None => self.follow_all(step, &flow.parts, trail),
                }
            }
            FlowKind::Compute | FlowKind::Length | FlowKind::Output => self.compute(step, flow, trail),
        }
    }

    fn follow_receive(&mut self, step: Number, flow: &Flow, path: &[Part<'r>], trail: Trail) {
        let log = self.log;
        let moment = log.value(step, flow.operand).map_or(step, |(number, _)| number);
        match (self.links.submitter(moment), path) {
            // Raft has delivered the command as it was submitted, so its statements explain nothing.
            (Some(Some(start)), [Part::Field("Command"), rest @ ..]) => {
                let command = log.statement(start).and_then(|it| it.call(&["Start"])?.parts.get(1));
                command.inspect(|command| self.lead(start, Ask::Flow(command, rest.to_vec()), trail));
            }
            (Some(_), _) if self.trouble.is_some() => {}
            _ => {
                let Some(sender) = self.links.sender(moment) else { return };
                for flow in log.statement(sender).iter().flat_map(|it| &it.flows) {
                    self.lead(sender, Ask::Flow(flow, path.to_vec()), trail);
                }
            }
        }
    }

    /// If `flow` is that of the value in a round of a loop over a map, returns the key.
    fn key_of_round(&self, step: Number, flow: &Flow) -> Option<u64> {
        let stored = |it: Record| self.log.program.operand(it.id())?.flow.as_ref();
        let mut variables = self.log.values(step).map(|(_, record)| record);
        let (key, value) = (variables.next()?, variables.next()?);
        (flow.kind == FlowKind::Member && std::ptr::eq(stored(value)?, flow)).then(|| key.summary())
    }

    fn compute(&mut self, step: Number, flow: &'r Flow, trail: Trail) {
        self.decides = true;
        let parts = flow.parts.iter().filter(|part| part.kind != FlowKind::Constant);
        parts.for_each(|part| self.follow(step, part, &[], trail));
    }

    /// Only the branches that led here can explain more.
    fn end_at_constant(&mut self, step: Number, flow: &'r Flow, path: &[Part<'r>], trail: Trail) {
        if let (Some(Part::Field(name)), FlowKind::Zero | FlowKind::Literal) = (path.first(), flow.kind) {
            self.notes.push(format!("`{name}` starts with its zero value here"));
        }
        self.decides = true;
        self.follow_all(step, if flow.kind == FlowKind::Zero { &flow.parts } else { &[] }, trail);
    }

    /// Follows one element through an operation on slices, which is only shown if it adds or moves that element.
    fn follow_element(&mut self, step: Number, flow: &'r Flow, path: &[Part<'r>], trail: Trail) {
        if flow.parts.is_empty() && path.is_empty() {
            return;
        }
        let Some((Part::Index(Some(index)), rest)) = path.split_first() else { return self.compute(step, flow, trail) };
        let (bound, index) = (self.recorded(step, flow.key).unwrap_or(0), *index);
        let at = |index: i64| joined([Part::Index(Some(index))], rest);
        let beyond = index.saturating_sub(bound);
        let (part, path) = match flow.kind {
            FlowKind::Slice => (0, at(index.saturating_add(bound))),
            FlowKind::Elements => (index, rest.to_vec()),
            _ if index < bound => (0, path.to_vec()),
            FlowKind::Append => (beyond.saturating_add(1), rest.to_vec()),
            _ => (1, at(beyond)),
        };
        if flow.kind == FlowKind::Slice && bound != 0 {
            self.decides = true;
            flow.parts.get(1).inspect(|low| self.follow(step, low, &[], trail.plus(costs::INDEX)));
        } else if flow.kind != FlowKind::Slice {
            self.decides = part > 0 || flow.kind == FlowKind::Elements;
        }
        flow.parts.get(part as usize).inspect(|part| self.follow(step, part, &path, trail));
    }

    fn follow_load(&mut self, step: Number, flow: &'r Flow, path: &[Part<'r>], trail: Trail) {
        let Some((number, record)) = self.log.value(step, flow.operand) else {
            // The step panicked before it got the value.
            return flow
                .parts
                .iter()
                .filter(|it| it.kind != FlowKind::Constant)
                .for_each(|it| self.follow(step, it, &[], trail));
        };
        if record.is(Kind::Write) {
            // The expression creates an object.
            return self.follow_write(number, path, trail);
        }
        // Reading shared state is a choice, unlike passing a variable on.
        self.decides |= !flow.names.is_empty()
            && flow.parts.first().is_some_and(|it| it.kind == FlowKind::Constant)
            && self.receiver(step).is_some_and(|object| self.is_inside(object, record.address()));
        if let Some(index) = flow.parts.get(1).filter(|index| index.kind != FlowKind::Constant) {
            self.follow(step, index, &[], trail.plus(costs::INDEX));
        }
        // A task that waits after its check is still held up by the value, for as long as that does not change.
        let mut later = self.log.writes_to(record.address()..record.address() + 1, trail.until);
        // The fields of a request are not expected to change.
        let can_change = self.trouble.is_none() || self.log.statement(step).is_some_and(|it| it.owns(&flow.target));
        let lasts =
            can_change && trail.is_obstacle && trail.until > number && later.next().is_none_or(|it| it.number < number);
        // Why it did not change then matters more than where it came from.
        let written =
            self.follow_record(number, record, path, trail.plus(if lasts { costs::ORIGIN_OF_OBSTACLE } else { 0 }));
        if written.is_none() {
            let index = Part::Index(self.recorded(step, flow.key));
            let names = flow.names.iter().map(|name| if name == "[]" { index } else { Part::Field(name) });
            match flow.parts.first().filter(|base| base.kind != FlowKind::Constant) {
                Some(base) => self.follow(step, base, &joined(names, path), trail),
                None => self.is_cut_off |= self.log.first() > 1,
            }
        }
        let end = if lasts { trail.until } else { number };
        self.follow_absent_writes(step, &flow.target, written.unwrap_or(0)..end, trail);
    }

    /// Follows a value that was read from memory. Returns the last write to it.
    pub(super) fn follow_record(
        &mut self,
        moment: Number,
        read: Record,
        path: &[Part<'r>],
        trail: Trail,
    ) -> Option<Number> {
        let shown = self.log.program.type_of(read.shown_type())?;
        if shown.kind == "ptr" && read.summary() != 0 && !path.is_empty() {
            let target = Location { address: read.summary(), of: shown.element, moment };
            if let Some(write) = self.follow_location(target, path, trail) {
                return Some(write);
            }
        } else if let ("map", Some((Part::Key(key), rest))) = (&*shown.kind, path.split_first()) {
            let write = self.log.writes_to_map(read.summary(), moment).find(|(_, it)| it.summary() == *key);
            if let Some((write, record)) = write {
                self.lead(record.step(), Ask::Write(write, rest.to_vec()), trail);
                return Some(write);
            }
        } else if shown.kind == "map" {
            for (write, record) in self.log.writes_to_map(read.summary(), moment).take(MAX_PARTIAL_WRITES) {
                self.lead(record.step(), Ask::Write(write, Vec::new()), trail.plus(costs::ANY_ENTRY));
            }
        }
        // Which object a pointer leads to is seldom in doubt.
        let is_identity = shown.kind == "ptr" && read.summary() != 0 && path.is_empty();
        let trail = trail.plus(if is_identity { costs::POINTER } else { 0 });
        // Uninstrumented code has changed it since, or the memory was reused.
        let range = read.address()..read.address() + 1;
        let last = self.log.writes_to(range, moment).next().and_then(|write| self.log.get(write.number));
        let is_other = |last: Record| last.declared_type() == read.declared_type() && last.summary() != read.summary();
        if shown.kind != "struct" && last.is_some_and(is_other) {
            return None;
        }
        if let ("slice", Some((Part::Index(Some(index)), rest))) = (&*shown.kind, path.split_first()) {
            // An element that was assigned since the slice was.
            let size = self.log.program.size_of(shown.element);
            let address = read.elements().wrapping_add(size.wrapping_mul(*index as u64));
            let since = last.map_or(0, Record::step);
            if self
                .log
                .writes_to(address..address.saturating_add(size), moment)
                .next()
                .is_some_and(|it| it.number > since)
            {
                return self.follow_location(Location { address, of: shown.element, moment }, rest, trail);
            }
        }
        self.follow_location(Location { address: read.address(), of: read.declared_type(), moment }, path, trail)
    }

    /// Adds leads for the writes that are visible in a part of `place`. Returns the last.
    pub(super) fn follow_location(
        &mut self,
        mut place: Location,
        mut path: &[Part<'r>],
        trail: Trail,
    ) -> Option<Number> {
        let (log, program) = (self.log, &self.log.program);
        while let Some((Part::Field(name), rest)) = path.split_first()
            && let Some(field) = program.type_of(place.of)?.fields.iter().find(|field| field.name == *name)
        {
            (place.address, place.of, path) = (place.address.saturating_add(field.offset), field.of, rest);
        }
        let range = place.address..place.address.saturating_add(program.size_of(place.of));
        let (mut last, mut partial) = (None, Vec::new());
        for write in log.writes_to(range.clone(), place.moment) {
            let record = log.get(write.number)?;
            last = last.or(Some(write.number));
            if write.range.start <= range.start && range.end <= write.range.end {
                let inner = self.path_to(record.declared_type(), range.start - write.range.start, place.of);
                self.lead_to_write(write.number, joined(inner, path), trail);
                self.follow_restore(place, write.number, trail);
                break;
            } else if partial.len() == MAX_PARTIAL_WRITES {
                break;
            } else if !partial.contains(&write.range) {
                partial.push(write.range.clone());
                self.lead(record.step(), Ask::Write(write.number, Vec::new()), trail);
            }
        }
        last
    }

    /// Of a statement that keeps updating its own result, such as a counter, it also leads to the value before the first time.
    fn lead_to_write(&mut self, write: Number, path: Vec<Part<'r>>, trail: Trail) {
        let (log, Some(record)) = (self.log, self.log.get(write)) else { return };
        self.lead(record.step(), Ask::Write(write, path.clone()), trail);
        let reads_itself = |it: Record| it.is(Kind::Read) && it.address() == record.address();
        if path.is_empty() && log.values(record.step()).any(|(_, it)| reads_itself(it)) {
            let earlier = log.writes_to(record.address()..record.address() + 1, write);
            let series = earlier.take_while(|it| log.get(it.number).is_some_and(|it| it.id() == record.id()));
            if let Some(first) = series.last().and_then(|first| Some((first.number, log.get(first.number)?))) {
                self.lead(first.1.step(), Ask::Write(first.0, path), trail);
            }
        }
    }

    /// The fields or indexes that lead from a value of type `outer` to the one of type `inner` at `offset`.
    fn path_to(&self, mut outer: u16, mut offset: u64, inner: u16) -> Vec<Part<'r>> {
        let (program, mut path) = (&self.log.program, Vec::new());
        while outer != inner && path.len() < MAX_NESTING {
            let fields = program.type_of(outer).map_or(&[][..], |it| &it.fields);
            let covers = |start: u64, of| (start..start + program.size_of(of)).contains(&offset);
            let Some(field) = fields.iter().find(|field| covers(field.offset, field.of)) else { break };
            path.push(Part::Field(&field.name));
            (outer, offset) = (field.of, offset - field.offset);
        }
        path
    }

    fn follow_entry(&mut self, step: Number, flow: &'r Flow, path: &[Part<'r>], trail: Trail) {
        self.decides = true;
        flow.parts
            .get(1)
            .filter(|it| it.kind != FlowKind::Constant)
            .inspect(|key| self.follow(step, key, &[], trail.plus(costs::INDEX)));
        let Some((number, key)) = self.log.value(step, flow.key) else {
            return self.follow_first(step, flow, &[], trail);
        };
        let write = self.log.writes_to_map(key.address(), number).find(|(_, it)| it.summary() == key.summary());
        match write {
            // The second result says only that there is an entry.
            Some((_, record)) if flow.index == 1 && self.trouble.is_some() => {
                self.lead(record.step(), Ask::Itself, trail)
            }
            Some((write, record)) => self.lead(record.step(), Ask::Write(write, path.to_vec()), trail),
            // The map may have been decoded from another one, which had the entry.
            None => {
                self.follow_first(step, flow, &joined([Part::Key(key.summary())], path), trail.plus(costs::COPIED_MAP))
            }
        }
        let is_deleted = |(_, it): (Number, Record)| {
            self.log
                .program
                .operand(it.id())
                .and_then(|it| it.flow.as_ref())
                .is_some_and(|it| it.kind == FlowKind::Deleted)
        };
        self.is_cut_off |= write.is_none() && self.log.first() > 1;
        let is_missing = write.map_or(self.log.first() == 1, is_deleted);
        // Deletions have a target of their own, since they cannot add what is missing.
        if !is_missing {
            // A local variable may only be another name for the map that the entry was stored in.
            let stored = write.and_then(|(_, it)| self.log.statement(it.step())?.targets.first());
            let target = stored.filter(|_| flow.target.contains('@')).unwrap_or(&flow.target);
            self.follow_absent_writes(step, &format!("{target} deleted"), write.map_or(0, |it| it.0)..number, trail);
        }
        let trail = trail.with_obstacle(trail.is_obstacle || is_missing);
        self.follow_absent_writes(step, &flow.target, write.map_or(0, |it| it.0)..number, trail);
    }

    fn follow_call(&mut self, step: Number, flow: &'r Flow, path: &[Part<'r>], trail: Trail) {
        let log = self.log;
        let end = log.value(step, flow.operand).map_or(Number::MAX, |(number, _)| number);
        let is_callee =
            |call: &&Number| log.statement(**call).is_some_and(|it| flow.name.is_empty() || it.function == flow.name);
        let call = log.calls_of(step).iter().filter(|call| **call < end).rfind(is_callee);
        let last = call.and_then(|call| log.last_step(*call)).and_then(|last| Some((last, log.statement(last)?)));
        match last.and_then(|(last, statement)| Some((last, statement.flows.get(flow.index)?, statement.kind))) {
            Some((last, result, StatementKind::Return))
                if result.kind == FlowKind::Constant && result.parts.is_empty() && self.is_guarded(last) =>
            {
                // The branch before it says all.
                self.lead(last, Ask::Guards, trail);
            }
            Some((last, result, StatementKind::Return)) => {
                // If a method always returns the same, the type of its receiver decided.
                if result.kind == FlowKind::Constant && log.statement(last).is_some_and(|it| !it.receiver.is_empty()) {
                    self.follow_first(step, flow, &[], trail);
                }
                self.lead(last, Ask::Flow(result, path.to_vec()), trail);
            }
            // The network decides whether a reply arrives, and not the contents of the request.
            _ if flow.name == "Call" && self.trouble.is_some() => {}
            _ => self.compute(step, flow, trail),
        }
    }

    /// Whether a condition chose `step`. The case of a select has none to show.
    fn is_guarded(&self, step: Number) -> bool {
        let guard = self.log.statement(step).and_then(|statement| statement.guards.last());
        guard
            .and_then(|guard| self.log.program.statement(guard.statement))
            .is_some_and(|branch| branch.awaits.is_empty())
    }

    pub(super) fn follow_parameter(&mut self, step: Number, index: usize, path: &[Part<'r>], trail: Trail) {
        let (log, Some(callee)) = (self.log, self.log.statement(step)) else { return };
        let caller = log.stack(step).nth(1);
        if caller.is_none()
            && let Some(rpc) = self.links.rpc(EventKind::RpcRecv, step)
        {
            let call = rpc.caller.and_then(|caller| Some((caller, log.statement(caller)?.call(&["Call", "Go"])?)));
            // The reply follows the request, and `Go` takes a channel after that.
            let request = |call: &'r Flow| call.parts.iter().nth_back(if call.name == "Go" { 2 } else { 1 });
            if index == 1
                && let Some((caller, request)) = call.and_then(|(it, call)| Some((it, request(call)?)))
            {
                self.lead(caller, Ask::Flow(request, path.to_vec()), trail);
            }
            return;
        }
        let Some(caller) = caller.or_else(|| self.links.spawner(step)) else { return };
        let calls = log.statement(caller).map_or(&[][..], |it| &it.calls);
        let named = |name: &str| calls.iter().find(|call| call.name == name);
        if let Some(argument) = named(&callee.function).or_else(|| named("")).and_then(|call| call.parts.get(index)) {
            self.lead(caller, Ask::Flow(argument, path.to_vec()), trail);
        }
    }

    /// Follows what uninstrumented code has stored: a reply, or a decoded value.
    fn follow_output(&mut self, write: Number, flow: &'r Flow, path: &[Part<'r>], trail: Trail) {
        let (log, Some(record)) = (self.log, self.log.get(write)) else { return };
        let rpc = self.links.rpc(EventKind::RpcReturn, write).filter(|rpc| rpc.caller == Some(record.step()));
        let Some(rpc) = rpc else {
            if !self.follow_decoded(record, path, trail) {
                self.compute(record.step(), flow, trail);
            }
            return;
        };
        let Some((handler, moment)) = rpc.handler.and_then(|handler| Some((handler, log.leave(handler)?))) else {
            self.decides = true;
            return self.notes.push("no handler replied to this call".into());
        };
        self.follow_reply(handler, moment, path, trail);
    }

    /// Follows what the call `handler` of an RPC had put in its reply by the record `moment`.
    pub(super) fn follow_reply(&mut self, handler: Number, moment: Number, path: &[Part<'r>], trail: Trail) {
        let log = self.log;
        let reply = log.values(handler).filter(|(_, it)| self.parameter_index(*it) == Some(2)).last();
        let of = reply.and_then(|(_, it)| log.program.type_of(it.shown_type())).map_or(0, |it| it.element);
        let place = Location { address: reply.map_or(0, |(_, it)| it.summary()), of, moment };
        if self.follow_location(place, path, trail).is_none()
            // A call without a reply among its parameters is one that the handler has made.
            && reply.is_some()
            && let Some(last) = log.last_step(handler)
        {
            let name = if let Some(Part::Field(name)) = path.first() { format!("`{name}` of ") } else { String::new() };
            self.show(last, Ask::Guards, trail, format!("the handler ends here without assigning {name}its reply"));
        }
    }

    pub(super) fn parameter_index(&self, record: Record) -> Option<usize> {
        let flow = self.log.program.operand(record.id())?.flow.as_ref()?;
        (flow.kind == FlowKind::Parameter).then_some(flow.index)
    }
}
