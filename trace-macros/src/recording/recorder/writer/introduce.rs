//! Records that introduce objects: later ones only name those, and so these must not go with the ring.

use std::panic::Location;

use peerscope_format::varint::{Sink as _, put_u64};
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::{put_context, put_head, put_simulated, put_task};

use super::append::append_pinned;
use super::{Form, HEAD_ROOM, append, append_at, decoded, with_writer};
use crate::clock;
use crate::recording::context::scope::Scope;
use crate::recording::context::task::{self, NOBODY};
use crate::recording::recorder::Recorder;
use crate::recording::recorder::reserved::Reserved;
use crate::recording::recorder::slots::Objects;
use crate::recording::site::Pinning;

/// The most bytes of a source line's id.
const LINE: usize = 5;

/// Appends a record that introduces an object, where later ones find it whatever happens to the chunks of events: among the
/// definitions, or, in a ring, as long as the object is there, if it is a `tracked` one of this kind, whose first value is its id.
/// Of others nobody knows when they are gone, and so a ring keeps some of them only.
#[cold]
pub(crate) fn introduce(
    recorder: &Recorder,
    scope: &Scope,
    (tracked, shape): (Option<Kind>, u32),
    line: Option<&'static Location<'static>>,
    max_len: usize,
    put: impl FnOnce(&mut Reserved),
) {
    let mut values = Vec::new();
    Reserved::append_to(&mut values, max_len, put);
    introduce_with(recorder, scope, (tracked, shape), line, &values);
}

/// As [`introduce`], with these values: once for all places that introduce something.
fn introduce_with(
    recorder: &Recorder,
    scope: &Scope,
    (tracked, shape): (Option<Kind>, u32),
    line: Option<&'static Location<'static>>,
    values: &[u8],
) {
    let put = |out: &mut Reserved| out.put_slice(values);
    match (&recorder.objects, tracked, line) {
        (Some(objects), Some(kind), Some(line)) if values.len() + LINE <= Objects::ROOM => {
            append_pinned(recorder, scope, shape, line, values.len(), put, |task, record| {
                objects.keep(recorder, kind, task.id(), record);
            });
        }
        (Some(objects), None, _) if !objects.may_stay(values.len() + HEAD_ROOM) => {
            let form = Form { shape, pinning: Pinning::Introduces };
            match line {
                Some(line) => append_at(recorder, scope, form, line, values.len(), put),
                None => append(recorder, scope, form, values.len(), put),
            }
        }
        _ => define(recorder, scope, shape, line, values),
    }
}

/// Keeps a record among the definitions.
fn define(recorder: &Recorder, scope: &Scope, shape: u32, line: Option<&'static Location<'static>>, values: &[u8]) {
    let simulated = clock::now();
    let kept = task::with_current(|task| {
        with_writer(|writer| {
            if !writer.prepare(recorder, scope, task, 0) {
                // It was counted.
                return Some(());
            }
            let mut record = Vec::with_capacity(values.len() + HEAD_ROOM);
            put_context(&mut record, writer.context_id, decoded(scope.encoded_term()));
            if writer.task != NOBODY {
                put_task(&mut record, writer.task);
            }
            if simulated != 0 {
                put_simulated(&mut record, simulated.checked_sub(1));
            }
            put_head(&mut record, shape, 0);
            record.extend_from_slice(values);
            if let Some(line) = line {
                put_u64(&mut record, u64::from(writer.line_id(recorder, line)?));
            }
            // Within a task, time alone tells the order of records that stand in different places.
            let ticks = recorder.clock.ticks_after(writer.last_ticks);
            recorder.definitions.keep(&recorder.target(), ticks, record)?;
            recorder.clock.ticks_after(ticks);
            Some(())
        })
    });
    if kept.flatten().is_none() {
        recorder.file.lose(values.len() as u64);
    }
}
