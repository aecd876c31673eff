//! Executes the recorded reads and writes on the model of memory.

use super::Pass;
use super::steps::Change;
use crate::forwards::Action;
use crate::forwards::memory::{Entry, Id, NOTHING, Node};
use crate::forwards::observations::Origin;
use crate::forwards::types::Shape;
use crate::values::log::{Kind, Number, Record};
use crate::values::program::{Flow, FlowKind, Operand, StatementKind};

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

impl<'r> Pass<'r, '_> {
    /// The key of a map's entry is recorded before the value, so those writes wait for the end of their step.
    pub(super) fn finish_step(&mut self, step: Number) {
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

    pub(super) fn read(&mut self, number: Number, record: Record) -> Id {
        let address = record.address();
        let of = record.declared_type();
        if self.machine.memory.shape(of) == Shape::Irrelevant {
            return NOTHING;
        } else if address == 0 {
            return self.read_result(number, record);
        }
        let name = self.log.program.operand(record.id()).map_or("", |operand| &operand.text);
        let object = self.machine.memory.objects.at(address);
        if object.is_none() && is_identifier(name) {
            self.add_root(address, record, name, None);
        }
        let memory = &mut self.machine.memory;
        let known = memory.load_from(object, address, of);
        let had_it = memory.holds_directly(known);
        let node = memory.observe(known, number, record, Origin::Memory);
        if node != known {
            memory.store(address, of, node);
        }
        let is_local = object.is_some_and(|object| object.frame.is_some());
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

    pub(super) fn write(&mut self, number: Number, record: Record) -> Id {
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
        let object = self.machine.memory.objects.at(address);
        let variable_frame = object.and_then(|object| object.frame);
        // A function literal can assign to a variable of the function around it.
        let is_local = variable_frame.is_some() && (variable_frame == frame || is_identifier(&operand.text));
        if object.is_none() && is_identifier(&operand.text) {
            self.add_root(address, record, &operand.text, None);
        }
        let is_reported = is_decoded || !is_local || self.roots.contains_key(&address);
        let old = self.machine.memory.load_from(object, address, of);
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
            if !before.is_empty() || !after.is_empty() {
                let written = if before.is_empty() { None } else { self.machine.memory.text(number) };
                let change = Change { place: self.with_recorded_index(step, &operand.text), before, after, written };
                self.report(step, change, if is_decoded { Action::Decoded } else { Action::Stored });
            }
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
        self.machine.memory.create(record.address(), record.declared_type(), node, frame);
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
        let value = if flow.kind == FlowKind::Entry && flow.name == "Copy" {
            self.machine.copied_entry(step, flow, key)
        } else {
            self.machine.evaluate(step, flow)
        };
        let entry = Entry { key, key_holds: self.machine.memory.matches(record, false), value };
        self.machine.memory.maps.entry(record.address()).or_default().insert(record.summary(), entry);
        let after = self.machine.memory.hits_of_entry(entry);
        if !before.is_empty() || !after.is_empty() {
            let place = with_index(&operand.text, &self.machine.memory.key_text(key));
            let written = self.machine.memory.text_of(value);
            self.report(step, Change { place, before, after, written }, Action::Stored);
        }
    }
}
