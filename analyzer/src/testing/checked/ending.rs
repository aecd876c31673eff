//! Appends a synthetic `test.end` event to a copy of a test's trace, so that the `checked()` guard can analyze the
//! trace as that of a finished test.
//!
//! The real event cannot be recorded yet, because its verdict depends on that analysis. A hung test never records one.

use peerscope_format::header::{StopReason, Stopped};
use peerscope_format::shape::{Encoding, Field, Shape};
use peerscope_format::value::Value;
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::{Context, Definition, EventChunk, FIRST_SHAPE, Image, put_context, put_head};

use super::run::Run;

/// How a test ended.
#[derive(Clone, Copy)]
pub(super) struct Ending<'w> {
    /// When, in the trace's ticks.
    pub(super) at: u64,
    /// Why it failed; `None` if it passed.
    pub(super) failure: Option<&'w str>,
    /// Why the guard aborts it; `None` if it returned or panicked.
    pub(super) stop: Option<StopReason>,
}

impl Ending<'_> {
    /// The stop record, if the guard aborts the test.
    pub(super) fn stopped(self, image: &Image) -> Option<Stopped> {
        Some(Stopped::new(image.clock().ns(self.at), self.stop?))
    }

    /// A copy of `image` in which the test has ended this way.
    pub(super) fn added_to(self, image: &Image, run: &Run) -> Image {
        const MAX_MESSAGE: usize = 4096;
        let mut image = image.clone();
        self.stopped(&image).into_iter().for_each(|stopped| image.stop(stopped));
        let verdict = if self.failure.is_some() { "fail" } else { "pass" };
        let why = self.failure.map(|why| ("why", &why[..why.floor_char_boundary(MAX_MESSAGE)]));
        let fields = [("name", &*run.name), ("verdict", verdict), ("src", &*run.src)].into_iter().chain(why);
        let fields = fields.map(|(name, text)| Field { name: name.into(), encoding: Encoding::constant(&text.into()) });
        let shape = Shape { kind: Kind::TestEnd.name().into(), fields: fields.collect() };
        // An event of a hung task would end its wait.
        let task = self.stop.is_none().then_some(Value::U64(run.task));
        let context = Context { test: Some(run.id.as_str().into()), task, ..Context::default() };
        let shape_id = FIRST_SHAPE.max(image.tables.shapes.len() as u32);
        let context_id = image.tables.contexts.len() as u32;
        for definition in [Definition::Shape(shape_id, shape), Definition::Context(context_id, context)] {
            image.tables.define(definition, usize::MAX).expect("the id is unused");
        }
        // An aborted test ends right after its last event: a later event would make the last census look outdated.
        let records = image.chunks.iter().flat_map(|chunk| image.records(chunk).map_while(Result::ok));
        let base_ticks = self.stop.and_then(|_| records.map(|record| record.ticks + 1).max()).unwrap_or(self.at);
        let mut payload = Vec::new();
        put_context(&mut payload, context_id, None);
        put_head(&mut payload, shape_id, 0);
        image.chunks.push(EventChunk { offset: 0, base_ticks, payload: payload.into() });
        image
    }
}
