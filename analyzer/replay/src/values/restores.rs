//! Follows values through `Encode` and `Decode`, whose bytes are not recorded.
//!
//! A decoded value is matched with an encoded one by its position among the calls of its function. This also finds fields
//! that a restore left at their initial value, and fields that are restored from another field's position.

use super::costs;
use super::log::{Kind, Number, Record};
use super::origins::Location;
use super::program::{Statement, StatementKind, field_name};
use super::search::{Ask, Part, Search, Trail};

const ENCODERS: [&str; 2] = ["Encode", "Marshal"];
pub(super) const DECODERS: [&str; 2] = ["Decode", "Unmarshal"];
/// How far the calls and steps around an encoder or decoder are searched.
const MAX_STEPS: usize = 200;

/// The statements of a function that encode a value, each with the field or variable that it encodes.
fn saved<'r>(function: &[(u32, &'r Statement)]) -> Vec<(u32, &'r str)> {
    let calls = function.iter().flat_map(|(id, statement)| statement.calls.iter().map(|call| (*id, call)));
    let encoders = calls.filter(|(_, call)| ENCODERS.contains(&&*call.name));
    encoders.filter_map(|(id, call)| Some((id, field_name(&call.parts.last()?.target)))).collect()
}

impl<'r> Search<'r> {
    /// How many steps of the same call, up to `step`, call one of `names`.
    fn ordinal(&self, step: Number, names: &[&str]) -> usize {
        let earlier = self.log.back_in_call(step).take(MAX_STEPS).filter_map(|step| self.log.statement(step));
        earlier.filter(|statement| statement.call(names).is_some()).count()
    }

    /// If `write` stores a decoded value, leads to the latest step that encoded an equal value in the same position.
    pub(super) fn follow_decoded(&mut self, write: Record, path: &[Part<'r>], trail: Trail) -> bool {
        let (log, step) = (self.log, write.step());
        if log.statement(step).and_then(|statement| statement.call(&DECODERS)).is_none() {
            return false;
        }
        let is_decoded = |(_, it): &(Number, Record)| it.is(Kind::Write);
        let position = log.values(step).filter(is_decoded).take_while(|(_, it)| it.id() != write.id()).count();
        let (ordinal, peer) = (self.ordinal(step, &DECODERS) + position, self.links.peer(step));
        let mut candidates = Vec::new();
        for (id, statement) in log.program.statements() {
            let Some(value) = statement.call(&ENCODERS).and_then(|call| call.parts.last()) else { continue };
            let is_equal = |it: Record| it.summary() == write.summary() && it.shown_type() == write.shown_type();
            let steps = log.steps_of_statement(id, 0..step).iter().rev();
            let steps = steps.filter(|it| log.value(**it, value.operand).is_none_or(|(_, it)| is_equal(it)));
            let steps = steps.take(MAX_STEPS / 10).filter(|it| self.ordinal(**it, &ENCODERS) == ordinal);
            candidates.extend(steps.map(|it| ((self.links.peer(*it) == peer, *it), value)));
        }
        self.decides = true;
        if let Some(((_, encoder), value)) = candidates.into_iter().max_by_key(|(rank, _)| *rank) {
            self.lead(encoder, Ask::Flow(value, path.to_vec()), trail);
        }
        true
    }

    /// Leads to the last step before `moment` that saved a field in the position from which another one was restored.
    pub(super) fn follow_swapped_fields(&mut self, moment: Number, trail: Trail) {
        let log = self.log;
        let statements = Vec::from_iter(log.program.statements());
        let functions = statements.chunk_by(|_, (_, next)| next.kind != StatementKind::Enter);
        let last = |id| log.steps_of_statement(id, 0..moment).last().copied();
        let (saves, restores): (Vec<_>, Vec<_>) = functions.map(|all| (saved(all), self.restored(all, moment))).unzip();
        for saved in saves.iter().filter(|saved| !saved.is_empty()) {
            let is_saved = |field: &str| saved.iter().any(|(_, it)| *it == field);
            // Both are of one format if all that is restored was saved.
            let is_same = |all: &&Vec<Vec<&str>>| {
                all.len() == saved.len() && all.iter().all(|fields| fields.iter().any(|it| is_saved(it)))
            };
            for ((id, field), restored) in restores.iter().filter(is_same).flat_map(|all| saved.iter().zip(all)) {
                let other = restored.iter().find(|other| *other != field && is_saved(other));
                if let Some((step, other)) = last(*id).zip(other) {
                    let note = format!("saves `{field}` in the position from which `{other}` is restored");
                    self.show(step, Ask::Nothing, trail, note);
                }
            }
        }
    }

    /// For each value that a function decodes, the fields that get it. Empty unless that happened before `moment`.
    fn restored(&self, function: &[(u32, &'r Statement)], moment: Number) -> Vec<Vec<&'r str>> {
        let log = self.log;
        let ran =
            || function.iter().filter_map(|(id, it)| Some((*log.steps_of_statement(*id, 0..moment).last()?, *it)));
        let decoders = ran().filter(|(_, it)| it.call(&DECODERS).is_some());
        let is_decoded = |it: &Record| {
            let flow = log.program.operand(it.id()).and_then(|it| it.flow.as_ref());
            it.is(Kind::Write) && flow.is_some_and(|it| DECODERS.contains(&&*it.name))
        };
        let mut decoded =
            Vec::from_iter(decoders.flat_map(|(step, _)| log.values(step).map(|(_, it)| it).filter(is_decoded)));
        decoded.sort_by_key(|it| it.id());
        let fields = |decoded: Record| {
            let is_copy = |it: Record| it.is(Kind::Read) && it.address() == decoded.address();
            let copies =
                ran().filter(|(step, it)| it.targets.len() == 1 && log.values(*step).any(|(_, it)| is_copy(it)));
            let direct = log.program.operand(decoded.id()).map(|it| &*it.text).filter(|it| it.contains('.'));
            copies.map(|(_, it)| &*it.targets[0]).chain(direct).map(field_name).collect()
        };
        decoded.into_iter().map(fields).collect()
    }

    /// If the object that `place` is in was restored after `write`, shows the last field that was.
    pub(super) fn follow_restore(&mut self, place: Location, write: Number, trail: Trail) {
        let log = self.log;
        let step_of = |number| log.get(number).map(Record::step);
        let task_of = |number| step_of(number).and_then(|step| log.get(step)).map(Record::task);
        let is_in_restore = |step: &Number| self.ordinal(*step, &DECODERS) > 0;
        if step_of(write).as_ref().is_some_and(is_in_restore) {
            return;
        }
        let is_creation =
            |number| log.get(number).and_then(|it| log.program.operand(it.id())).is_some_and(|it| it.text.is_empty());
        // An initial value is written at most once after the creation.
        let mut earlier = log.writes_to(place.address..place.address.saturating_add(1), write + 1).take(2);
        let Some(object) = earlier.find(|it| is_creation(it.number)) else { return };
        let (task, mut later) =
            (task_of(object.number), Vec::from_iter(log.writes_to(object.range.clone(), place.moment)));
        later.retain(|it| it.number > write);
        let first = later.iter().rev().take(MAX_STEPS).filter(|it| task_of(it.number) == task);
        let restores = first.filter_map(|it| step_of(it.number)).filter(is_in_restore);
        let Some(last) = restores.last() else { return };
        let fields = log.get(object.number).and_then(|it| log.program.type_of(it.declared_type())).map(|it| &it.fields);
        let offset = place.address.saturating_sub(object.range.start);
        if let Some(field) = fields.and_then(|fields| fields.iter().rfind(|field| field.offset <= offset)) {
            let note = format!("this restores other fields; `{}` keeps its initial value", field.name);
            self.show(last, Ask::Nothing, trail.plus(costs::UNRESTORED_FIELD), note);
        }
    }
}
