//! Decodes `values.records`, the log of a detailed replay, and indexes it by statement, task and call.
//!
//! A step is one execution of a statement. Its record is followed by one for each value that it read or wrote. The file is
//! a ring, so the log may begin in the middle of the run. `analyzer/replay/DESIGN.md` has the layout of a record.

use std::io::{self, Read};
use std::iter::successors;
use std::ops::Range;

use rustc_hash::FxHashMap;

use super::program::{Program, Statement};

/// The size of a record, and of the header.
pub(crate) const RECORD_BYTES: usize = 48;
/// How many records the ring holds.
pub(crate) const WINDOW: usize = 2 << 20;
/// How many executions of a statement, or steps of a call, are looked at.
pub(crate) const MAX_STEPS: usize = 100_000;
const VERSION: u64 = 1;
const ADDRESS_MASK: u64 = (1 << 48) - 1;

/// The number of a record, from 1. A step is known by its record, and a call by its first step.
pub(crate) type Number = u32;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Enter = 1,
    Leave,
    Step,
    Read,
    Write,
    ReadEntry,
    WriteEntry,
}

#[derive(Clone, Copy)]
pub(crate) struct Record([u64; 6]);

impl Record {
    pub(crate) fn is(self, kind: Kind) -> bool {
        self.0[0] >> 60 == kind as u64
    }

    pub(crate) fn is_step(self) -> bool {
        self.is(Kind::Enter) || self.is(Kind::Step)
    }

    pub(crate) fn is_write(self) -> bool {
        self.is(Kind::Write) || self.is(Kind::WriteEntry)
    }

    /// Its statement or operand.
    pub(crate) fn id(self) -> u32 {
        (self.0[0] << 4 >> 36) as u32
    }

    /// How many events the trace had by then.
    pub(crate) fn events(self) -> u32 {
        self.0[0] as u32
    }

    /// The record before it in the same call.
    fn previous(self) -> Number {
        (self.0[1] >> 32) as u32
    }

    pub(crate) fn step(self) -> Number {
        self.0[1] as u32
    }

    /// Of a step, the step that made its call.
    pub(crate) fn caller(self) -> Number {
        (self.0[2] >> 32) as u32
    }

    /// Of a step, its call.
    pub(crate) fn frame(self) -> Number {
        self.0[2] as u32
    }

    pub(crate) fn task(self) -> u64 {
        self.0[3]
    }

    pub(crate) fn ts(self) -> u64 {
        self.0[4]
    }

    /// Of a round, how many before it were left out because they only repeated themselves.
    pub(crate) fn skipped_rounds(self) -> usize {
        self.0[5] as u32 as usize
    }

    /// Of a step, the latest event with the same test and peer, numbered from 1.
    pub(crate) fn context(self) -> u32 {
        (self.0[5] >> 32) as u32
    }

    /// Of a value, where it is stored; of an entry, its map.
    pub(crate) fn address(self) -> u64 {
        self.0[2] & ADDRESS_MASK
    }

    pub(crate) fn declared_type(self) -> u16 {
        (self.0[2] >> 48) as u16
    }

    /// Differs from the declared type for an interface.
    pub(crate) fn shown_type(self) -> u16 {
        (self.0[5] >> 48) as u16
    }

    /// The value itself, a length, an address or a hash.
    pub(crate) fn summary(self) -> u64 {
        self.0[3]
    }

    /// Of a slice, the address of its first element.
    pub(crate) fn elements(self) -> u64 {
        self.0[4] & ADDRESS_MASK
    }

    /// A short string, or both ends of a long one.
    pub(crate) fn text(self) -> [u8; 14] {
        std::array::from_fn(|index| self.0[4 + index / 8].to_le_bytes()[index % 8])
    }
}

/// A write to memory or to a map.
pub(crate) struct Write {
    pub(crate) number: Number,
    pub(crate) range: Range<u64>,
}

#[derive(Default)]
pub(crate) struct Log {
    pub(crate) program: Program,
    records: Vec<Record>,
    /// The number of the first record that the ring still held.
    first: Number,
    /// By record, the next one of the same call, or 0.
    next: Vec<Number>,
    writes: Vec<Write>,
    entry_writes: Vec<Write>,
    steps_by_statement: FxHashMap<u32, Vec<Number>>,
    steps_by_task: FxHashMap<u64, Vec<Number>>,
    calls_by_caller: FxHashMap<Number, Vec<Number>>,
    /// The record that ends each call.
    leaves: FxHashMap<Number, Number>,
}

fn words(bytes: &[u8]) -> Record {
    let (words, _) = bytes.as_chunks();
    Record(std::array::from_fn(|index| words.get(index).map_or(0, |word| u64::from_le_bytes(*word))))
}

/// How many records were written to the log with this header, including those that were overwritten.
pub(crate) fn count(header: &[u8]) -> Result<u32, String> {
    match words(header).0 {
        [count, VERSION, ..] if count < u32::MAX.into() => Ok(count as u32),
        _ => Err("it is not a log of values of version 1".into()),
    }
}

fn unreadable(error: io::Error) -> String {
    if error.kind() == io::ErrorKind::UnexpectedEof { "it is cut off".into() } else { error.to_string() }
}

impl Log {
    pub(crate) fn parse(program: Program, mut file: impl Read) -> Result<Log, String> {
        let mut bytes = [0; RECORD_BYTES];
        file.read_exact(&mut bytes).map_err(unreadable)?;
        let count = count(&bytes)? as usize;
        let kept = count.min(WINDOW);
        // A full ring has 100 MB, so it is not held in memory twice.
        let mut records = Vec::with_capacity(kept);
        for _ in 0..kept {
            file.read_exact(&mut bytes).map_err(unreadable)?;
            records.push(words(&bytes));
        }
        let overwritten = count - kept;
        records.rotate_left(overwritten % WINDOW);
        let first = (overwritten + 1) as Number;
        let mut log = Log { program, records, first, next: vec![0; kept], ..Log::default() };
        (first..log.end()).for_each(|number| log.index(number));
        Ok(log)
    }

    fn index(&mut self, number: Number) {
        let record = self.records[(number - self.first) as usize];
        if (self.first..number).contains(&record.previous()) {
            self.next[(record.previous() - self.first) as usize] = number;
        }
        if record.is_step() {
            self.steps_by_statement.entry(record.id()).or_default().push(number);
            self.steps_by_task.entry(record.task()).or_default().push(number);
        }
        let from = record.address();
        if record.is(Kind::Enter) {
            self.calls_by_caller.entry(record.caller()).or_default().push(number);
        } else if record.is(Kind::Leave) {
            self.leaves.extend(self.get(record.step()).map(|last| (last.frame(), number)));
        } else if record.is(Kind::Write) {
            self.writes.push(Write { number, range: from..from + self.program.size_of(record.declared_type()) });
        } else if record.is(Kind::WriteEntry) {
            self.entry_writes.push(Write { number, range: from..from + 1 });
        }
    }

    pub(crate) fn first(&self) -> Number {
        self.first
    }

    /// One more than the last record.
    pub(crate) fn end(&self) -> Number {
        self.first + self.records.len() as Number
    }

    pub(crate) fn get(&self, number: Number) -> Option<Record> {
        self.records.get(number.checked_sub(self.first)? as usize).copied()
    }

    pub(crate) fn statement(&self, step: Number) -> Option<&Statement> {
        self.program.statement(self.get(step).filter(|record| record.is_step())?.id())
    }

    /// The first record after the trace had this many events.
    pub(crate) fn after_events(&self, events: u32) -> Number {
        self.first + self.records.partition_point(|record| record.events() < events) as Number
    }

    /// The records of the same call after `number`.
    fn following(&self, number: Number) -> impl Iterator<Item = (Number, Record)> {
        let next = |number: &Number| self.next.get(number.checked_sub(self.first)? as usize).copied();
        successors(next(&number), next).map_while(|number| Some((number, self.get(number)?)))
    }

    /// The values that a step read and wrote.
    pub(crate) fn values(&self, step: Number) -> impl Iterator<Item = (Number, Record)> {
        self.following(step).take_while(|(_, record)| !record.is_step() && !record.is(Kind::Leave))
    }

    pub(crate) fn value(&self, step: Number, operand: u32) -> Option<(Number, Record)> {
        self.values(step).find(|(_, record)| record.id() == operand)
    }

    pub(crate) fn next_in_call(&self, step: Number) -> Option<Number> {
        self.following(step).find(|(_, record)| record.is_step()).map(|(number, _)| number)
    }

    /// `step`, and the earlier ones of its call.
    pub(crate) fn back_in_call(&self, step: Number) -> impl Iterator<Item = Number> {
        successors(Some(step), |step| Some(self.get(self.get(*step)?.previous())?.step()).filter(|it| it < step))
    }

    /// `step`, and the steps whose calls it is in.
    pub(crate) fn stack(&self, step: Number) -> impl Iterator<Item = Number> {
        successors(Some(step), |step| Some(self.get(*step)?.caller()).filter(|it| (self.first..*step).contains(it)))
    }

    pub(crate) fn steps_of_statement(&self, statement: u32, within: Range<Number>) -> &[Number] {
        between(self.steps_by_statement.get(&statement), within)
    }

    /// The last execution of `statement` in the call of `step`, before it.
    pub(crate) fn last_in_call(&self, statement: u32, step: Number) -> Option<Number> {
        let frame = self.get(step)?.frame();
        let mut steps = self.steps_of_statement(statement, frame..step).iter().rev().take(MAX_STEPS).copied();
        steps.find(|it| self.get(*it).is_some_and(|it| it.frame() == frame))
    }

    pub(crate) fn steps_of_task(&self, task: u64, within: Range<Number>) -> &[Number] {
        between(self.steps_by_task.get(&task), within)
    }

    pub(crate) fn tasks(&self) -> impl Iterator<Item = u64> {
        self.steps_by_task.keys().copied()
    }

    /// The step that `task` was in just before the record `moment`.
    pub(crate) fn current_step(&self, task: u64, moment: Number) -> Option<Number> {
        let is_open =
            |step: &Number| self.get(*step).is_some_and(|it| self.leave(it.frame()).is_none_or(|it| it >= moment));
        self.stack(*self.steps_of_task(task, 0..moment).last()?).find(is_open)
    }

    pub(crate) fn calls_of(&self, step: Number) -> &[Number] {
        self.calls_by_caller.get(&step).map_or(&[], |calls| calls)
    }

    pub(crate) fn leave(&self, call: Number) -> Option<Number> {
        self.leaves.get(&call).copied()
    }

    /// Whether `step` begins a call that has not returned.
    pub(crate) fn is_open_call(&self, step: Number) -> bool {
        self.get(step).is_some_and(|record| record.is(Kind::Enter)) && self.leave(step).is_none()
    }

    pub(crate) fn last_step(&self, call: Number) -> Option<Number> {
        Some(self.get(self.leave(call)?)?.step())
    }

    /// The writes that overlap `range` before the record `moment`, from the latest.
    pub(crate) fn writes_to(&self, range: Range<u64>, moment: Number) -> impl Iterator<Item = &Write> {
        latest(&self.writes, range, moment)
    }

    /// As [`Log::writes_to`], for the entries of a map.
    pub(crate) fn writes_to_map(&self, map: u64, moment: Number) -> impl Iterator<Item = (Number, Record)> {
        let writes = latest(&self.entry_writes, map..map.saturating_add(1), moment);
        writes.filter_map(|write| Some((write.number, self.get(write.number)?)))
    }
}

fn between(steps: Option<&Vec<Number>>, within: Range<Number>) -> &[Number] {
    let steps = steps.map_or(&[][..], |steps| &steps[..steps.partition_point(|step| *step < within.end)]);
    &steps[steps.partition_point(|step| *step < within.start)..]
}

fn latest(writes: &[Write], range: Range<u64>, moment: Number) -> impl Iterator<Item = &Write> {
    let earlier = writes[..writes.partition_point(|write| write.number < moment)].iter().rev();
    earlier.filter(move |write| write.range.start < range.end && range.start < write.range.end)
}
