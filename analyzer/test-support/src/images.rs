//! Native trace files, built from lists of events.

use peerscope_format::header::TraceHeader;
use peerscope_format::shape::{Encoding, Field, Shape};
use peerscope_format::value::Value;
use peerscope_format::varint::put_u64;
use peerscope_format::wire::{Context, EventChunk, Image, ImageBuilder, put_context, put_head};

/// The events of one task, as (time, kind, fields).
pub type Lines<'a> = Vec<(u64, &'a str, Vec<(&'a str, u64)>)>;

/// A native file in which every task has a chunk of its own.
pub fn native(tasks: &[Lines<'_>]) -> Image {
    let mut builder = ImageBuilder::new(TraceHeader::default());
    let mut chunks = Vec::new();
    for (task, lines) in tasks.iter().enumerate() {
        let context = Context { task: Some(Value::U64(task as u64)), ..Context::default() };
        let (mut payload, mut now) = (Vec::new(), 0);
        put_context(&mut payload, builder.context(&context), None);
        for (ts, kind, values) in lines {
            let fields = values.iter().map(|(name, _)| Field { name: (*name).into(), encoding: Encoding::U64 });
            let shape = builder.shape(&Shape { kind: (*kind).into(), fields: fields.collect() });
            put_head(&mut payload, shape, ts - now);
            values.iter().for_each(|(_, value)| put_u64(&mut payload, *value));
            now = *ts;
        }
        chunks.push(EventChunk { offset: 0, base_ticks: 0, payload: payload.into() });
    }
    Image { chunks, ..builder.finish() }
}

pub fn lock(seq: u64) -> Vec<(&'static str, u64)> {
    vec![("lock", 1), ("seq", seq)]
}
