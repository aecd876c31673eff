//! The last stage of the JSON Lines reader, which turns parsed lines into binary records of an in-memory trace.
//!
//! It normalizes lines that are not in canonical form. It also assigns ids to the strings, field layouts (*shapes*) and
//! contexts that repeat between events.

use std::collections::HashMap;
use std::hash::{BuildHasher, Hasher, RandomState};

use super::arrange::Layout;
use super::lines::Place;
use super::nested::put_id;
use super::normalize::{self, Checks};
use super::plan::{Plan, Step, element_type};
use super::scan::Line;
use super::time::Clock;
use super::trouble::Troubles;
use super::{extract, header};
use crate::header::{AMBIGUOUS, LOST_EVENTS, TraceHeader};
use crate::value::{FieldType, FromValue, Id, Term, Value, ValueRef, put_text};
use crate::varint::{Cursor, put_u64, zigzag};
use crate::wire::{Context, Corrupt, EventHead, Image, ImageBuilder, ProblemKind, Strings, damage};

/// The maximum number of interned strings. An emitter that formats its own messages would otherwise fill the table with
/// strings that never repeat.
const MAX_TEXTS: usize = 1 << 16;
/// Longer texts are unlikely to repeat.
const MAX_TEXT: usize = 256;

/// Builds the image. Shapes, contexts and strings that repeat from line to line cost one lookup each.
pub(super) struct Assembler {
    builder: ImageBuilder,
    /// The first header, or why it is invalid.
    header: Option<Result<TraceHeader, Corrupt>>,
    clock: Clock,
    layout: Layout,
    /// The first line that was skipped since the last event, and why.
    skipped: Option<(Place, String)>,
    normalized: Line,
    /// The checks and the plan for each signature. The plan is created when the first such event is stored.
    plans: Vec<(Option<Checks>, Option<Plan>)>,
    plan_of: HashMap<Box<[u8]>, u32, Folding>,
    /// Whether strings go into the string table. The messages of a log rarely repeat.
    interns: bool,
    contexts: HashMap<Box<[u8]>, (u32, Option<u64>), Folding>,
    context: (Vec<u8>, (u32, Option<u64>)),
    texts: Texts,
    key: Vec<u8>,
    values: Vec<u8>,
}

impl Assembler {
    pub(super) fn new() -> Self {
        let folding = Folding::default();
        Assembler {
            builder: ImageBuilder::new(TraceHeader::default()),
            header: None,
            clock: Clock::default(),
            layout: Layout::default(),
            skipped: None,
            normalized: Line::default(),
            plans: Vec::new(),
            plan_of: HashMap::with_hasher(folding),
            interns: true,
            contexts: HashMap::with_hasher(folding),
            context: (Vec::new(), (0, None)),
            texts: Texts(HashMap::with_hasher(folding)),
            key: Vec::new(),
            values: Vec::new(),
        }
    }

    /// For the events of a log. Their times are in nanoseconds, and their header is known only at the end.
    pub(super) fn for_log() -> Self {
        let header = Some(Ok(TraceHeader::default()));
        Assembler { header, clock: Clock::new(Some(1)), interns: false, ..Assembler::new() }
    }

    /// Moves the events so far to another assembler. This one goes on with the same header and unit of time.
    pub(super) fn split_off(&mut self) -> Self {
        let (header, clock) = (self.header.clone(), self.clock.clone());
        let mut rest = Assembler { header, clock, interns: self.interns, ..Assembler::new() };
        rest.layout.previous.1 = self.layout.previous.1;
        std::mem::replace(self, rest)
    }

    /// Processes one line: an event, a header or some other object.
    pub(super) fn line(&mut self, line: &Line, place: Place, troubles: &mut Troubles) {
        if let Some(ts) = line.ts {
            let plan = self.plan(line);
            if self.plans[plan].0.as_ref().is_some_and(|checks| checks.pass(line, &self.clock)) {
                let ts = self.clock.integer(ts);
                return self.event(line, plan, ts, place, troubles);
            }
        }
        self.irregular(line, place, troubles);
    }

    /// Reports a line that cannot be read. Consecutive ones become one `lost` event.
    #[cold]
    pub(super) fn skip(&mut self, kind: ProblemKind, place: Place, why: String, troubles: &mut Troubles) {
        if kind == ProblemKind::Corrupt && self.skipped.is_none() {
            self.skipped = Some((place, format!("corrupt: line {} {why}", place.number)));
        }
        troubles.line(kind, place, why);
    }

    /// Writes the `lost` event for the skipped lines, if there are any.
    #[cold]
    fn mark_skipped(&mut self, ts: u64) {
        let Some((place, why)) = self.skipped.take() else { return };
        // The header says how to read all events.
        let may_be_header = self.header.is_none() && self.layout.events == 0;
        let fields = damage::unread_fields(&why, may_be_header);
        let pushed = self.builder.unchecked_event(&EventHead { ts, ..EventHead::default() }, "lost", &fields);
        self.layout.lost(ts, pushed.expect("a reason is short"), place);
    }

    /// Like [`Self::mark_skipped`], at the end of a process.
    fn mark_skipped_end(&mut self) {
        if self.layout.events > 0 {
            self.mark_skipped(self.layout.previous.1);
        }
    }

    #[inline(never)]
    fn irregular(&mut self, line: &Line, place: Place, troubles: &mut Troubles) {
        let mut fields = line.to_fields();
        if header::is_header(&fields) {
            self.mark_skipped_end();
            self.layout.begin_process();
            match header::read(fields, place, troubles) {
                Ok((header, unit)) => {
                    self.header.get_or_insert(Ok(header));
                    self.clock = Clock::new(unit);
                }
                Err(error) if self.header.is_none() => self.header = Some(Err(error)),
                Err(error) => {
                    self.skip(ProblemKind::Corrupt, place, format!("is an invalid header: {error}"), troubles)
                }
            }
        } else if let Some(kind) = normalize::kind_name(&mut fields) {
            normalize::event(&kind, &mut fields, &mut self.clock, place, troubles);
            if std::mem::take(&mut self.clock.guessed) {
                troubles.guessed_unit(place);
            }
            let mut line = std::mem::take(&mut self.normalized);
            line.set_fields(&fields);
            let plan = self.plan(&line);
            self.event(&line, plan, line.ts, place, troubles);
            self.normalized = line;
        } else if !extract::is_output(&fields) {
            self.skip(ProblemKind::Corrupt, place, "has no `kind` of type string".to_owned(), troubles);
        }
    }

    fn event(&mut self, line: &Line, plan: usize, ts: Option<u64>, place: Place, troubles: &mut Troubles) {
        if self.skipped.is_some() {
            // Each process has its own clock.
            self.mark_skipped(ts.filter(|_| self.layout.is_at_start()).unwrap_or(self.layout.previous.1));
        }
        let plan = self.plans[plan].1.get_or_insert_with(|| Plan::new(line, self.interns, &mut self.builder, troubles));
        plan.unexpected.iter().for_each(|number| troubles.met_unexpected(*number, place));
        let (shape, values) = match &plan.steps {
            None => (plan.shape, line.values().0),
            Some(steps) => {
                let inline = !convert(steps, line, &mut self.texts, &mut self.builder, &mut self.values, false);
                if inline {
                    convert(steps, line, &mut self.texts, &mut self.builder, &mut self.values, true);
                }
                let shape = if inline { plan.inline_shape } else { None };
                (shape.unwrap_or(plan.shape), &self.values[..])
            }
        };
        line.context(&mut self.key);
        if self.context.0 != self.key || self.contexts.is_empty() {
            let id = match self.contexts.get(&self.key[..]) {
                Some(id) => *id,
                None => {
                    let id = self.builder.writer(&decode_context(&self.key));
                    self.contexts.insert(self.key[..].into(), id);
                    id
                }
            };
            self.context.0.clone_from(&self.key);
            self.context.1 = id;
        }
        let ts = ts.unwrap_or_else(|| {
            troubles.without_ts(place);
            self.layout.previous.1
        });
        match self.builder.push_as(ts, self.context.1, line.term.map(Term), shape, values) {
            Ok(is_late) => self.layout.event(line, plan.kind, ts, is_late, place),
            Err(error) => self.skip(ProblemKind::Corrupt, place, format!("cannot be stored: {error}"), troubles),
        }
    }

    /// The trace, or `None` if the input had neither a header nor an event.
    pub(super) fn finish(mut self, troubles: &mut Troubles) -> Result<Option<Image>, Corrupt> {
        if self.header.is_none() && self.layout.events == 0 {
            return Ok(None);
        }
        let header = self.header.take().transpose()?.unwrap_or_default();
        self.finish_with(header, troubles).map(Some)
    }

    pub(super) fn finish_with(mut self, mut header: TraceHeader, troubles: &mut Troubles) -> Result<Image, Corrupt> {
        self.mark_skipped_end();
        let mut image = self.layout.apply(self.builder.finish(), troubles)?;
        if let Some(&Value::U64(events @ 1..)) = header.meta(LOST_EVENTS) {
            header.meta.retain(|(key, _)| key != LOST_EVENTS);
            image.lost_events = events;
            troubles.dropped(events);
        }
        // The lines are in the order in which their writer saw the events.
        image.header = TraceHeader { one_writer: true, ..header };
        image.header.meta.extend(troubles.ambiguities().map(|list| (AMBIGUOUS.to_owned(), list)));
        image.tables.meta.clone_from(&image.header.meta);
        Ok(image)
    }

    fn plan(&mut self, line: &Line) -> usize {
        if let Some(plan) = self.plan_of.get(line.signature()) {
            return *plan as usize;
        }
        self.plan_of.insert(line.signature().into(), self.plans.len() as u32);
        self.plans.push((Checks::new(line), None));
        self.plans.len() - 1
    }
}

/// Encodes the values according to `steps`. With `inline`, strings that do not fit in the string table are stored in
/// the record. Without it, such a string makes the function return `false`.
fn convert(
    steps: &[Step],
    line: &Line,
    texts: &mut Texts,
    builder: &mut ImageBuilder,
    out: &mut Vec<u8>,
    inline: bool,
) -> bool {
    out.clear();
    let (values, ends) = line.values();
    let mut start = 0;
    for (step, end) in steps.iter().zip(ends) {
        let value = &values[start..*end];
        start = *end;
        match step {
            Step::Skip => {}
            Step::Copy => out.extend_from_slice(value),
            Step::Intern => match (texts.id(value, builder), inline) {
                (Some(id), false) => put_u64(out, u64::from(id)),
                (None, false) => return false,
                (Some(id), true) => {
                    out.push(7);
                    put_u64(out, u64::from(id));
                }
                (None, true) => {
                    out.push(6);
                    out.extend_from_slice(value);
                }
            },
            Step::Number | Step::Negative => match Id::parse(text_of(value)) {
                Id::Number(number) => put_u64(out, number),
                Id::Negative(number) => put_u64(out, zigzag(number)),
                Id::Text(_) => put_u64(out, 0),
            },
            Step::Ids(ty) => put_ids(value, *ty, out),
        }
    }
    true
}

/// Returns the string that is encoded in `value`.
fn text_of(value: &[u8]) -> &str {
    Cursor::new(value).text().unwrap_or_default()
}

/// Writes a list of ids, id sets or entries with canonical ids.
fn put_ids(value: &[u8], ty: FieldType, out: &mut Vec<u8>) {
    let strings = Strings::default();
    match ValueRef::decode(&mut Cursor::new(value), &strings) {
        Ok(ValueRef::List(list)) => {
            out.push(8);
            put_u64(out, list.len() as u64);
            list.iter().for_each(|item| put_id_item(item, element_type(ty, None), out));
        }
        _ => out.extend_from_slice(value),
    }
}

fn put_id_item(item: ValueRef<'_>, ty: FieldType, out: &mut Vec<u8>) {
    match (item, ty) {
        (ValueRef::Text(text), FieldType::Id) => put_id(out, Id::parse(text)),
        (ValueRef::Text(text), FieldType::Term) if let Id::Number(term) = Id::parse(text) => {
            put_id(out, Id::Number(term))
        }
        (ValueRef::List(list), FieldType::Ids) => {
            out.push(8);
            put_u64(out, list.len() as u64);
            list.iter().for_each(|item| put_id_item(item, element_type(ty, None), out));
        }
        (ValueRef::Map(map), FieldType::Entries) => {
            out.push(9);
            put_u64(out, map.iter().count() as u64);
            for (name, value) in map.iter() {
                put_text(out, name);
                put_id_item(value, element_type(ty, Some(name)), out);
            }
        }
        (other, _) => other.to_value().encode(out),
    }
}

fn decode_context(key: &[u8]) -> Context {
    let strings = Strings::default();
    let mut cursor = Cursor::new(key);
    let mut value = || {
        let value = ValueRef::decode(&mut cursor, &strings).ok()?;
        Id::from_value(value).map(Value::from)
    };
    let (test, cluster, peer, incarnation, task) = (value(), value(), value(), value(), value());
    Context { test, cluster, peer, incarnation, task }
}

/// The ids of interned strings. The keys are the encoded bytes, so a lookup needs no UTF-8 check.
struct Texts(HashMap<Box<[u8]>, u32, Folding>);

impl Texts {
    /// Interns the encoded string `value` and returns its id, or `None` if the table does not accept it.
    #[inline]
    fn id(&mut self, value: &[u8], builder: &mut ImageBuilder) -> Option<u32> {
        if let Some(id) = self.0.get(value) {
            return Some(*id);
        }
        if self.0.len() >= MAX_TEXTS || value.len() > MAX_TEXT {
            return None;
        }
        let id = builder.new_text(text_of(value));
        self.0.insert(value.into(), id);
        Some(id)
    }
}

/// A fast hash, with two multiplications per 16 bytes, for short keys that are looked up several times per line. It is
/// randomly seeded, so that an input cannot be crafted to collide. The output does not depend on the seed.
#[derive(Clone, Copy)]
struct Folding([u64; 2]);

impl Default for Folding {
    fn default() -> Self {
        let random = RandomState::new();
        Folding([random.hash_one(1), random.hash_one(2)])
    }
}

impl BuildHasher for Folding {
    type Hasher = FoldingHasher;

    fn build_hasher(&self) -> FoldingHasher {
        FoldingHasher { state: self.0[0], key: self.0[1] }
    }
}

struct FoldingHasher {
    state: u64,
    key: u64,
}

impl FoldingHasher {
    #[inline]
    fn fold(&mut self, one: u64, other: u64) {
        let product = u128::from(one ^ self.state) * u128::from(other ^ self.key);
        self.state = (product as u64) ^ (product >> 64) as u64;
    }
}

impl Hasher for FoldingHasher {
    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        let (pairs, rest) = bytes.as_chunks::<16>();
        for pair in pairs {
            let pair = u128::from_le_bytes(*pair);
            self.fold(pair as u64, (pair >> 64) as u64);
        }
        let last = match bytes.last_chunk() {
            Some(last) => u128::from_le_bytes(*last),
            None => rest.iter().fold(0, |bits, byte| bits << 8 | u128::from(*byte)),
        };
        self.fold(last as u64, (last >> 64) as u64 ^ ((bytes.len() as u64) << 56));
    }

    #[inline]
    fn write_u8(&mut self, byte: u8) {
        self.state ^= u64::from(byte);
    }

    #[inline]
    fn write_usize(&mut self, number: usize) {
        self.state = self.state.rotate_left(23) ^ number as u64;
    }

    #[inline]
    fn finish(&self) -> u64 {
        self.state
    }
}
