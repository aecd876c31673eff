//! Writes the records that must not be lost when a ring-buffer trace overwrites its oldest events.
//!
//! Some declare an object, such as a lock or a channel with its name; later events refer to it only by its id. Others
//! change a peer's state, and a leader may keep its role for weeks. The rest are failures.

use std::panic::Location;

use peerscope_format::varint::{Sink as _, put_u64};
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::{put_context, put_head, put_simulated, put_task};

use super::append::append_pinned;
use super::{Form, HEAD_ROOM, append, append_at, decoded, with_writer};
use crate::clock;
use crate::recording::context::scope::Scope;
use crate::recording::context::task::{self, NO_TASK};
use crate::recording::recorder::Recorder;
use crate::recording::recorder::reserved::Reserved;
use crate::recording::recorder::slots::Objects;
use crate::recording::site::Pinning;

/// The maximum encoded size of a source line's id, in bytes.
const LINE: usize = 5;

/// Stores a record that declares an object, so that it survives whatever happens to the event chunks.
///
/// Normally it goes among the definitions. In a ring, the declaration of a `tracked` primitive, whose first value is
/// its id, is pinned for as long as the object lives. The lifetime of other objects is unknown, so a ring keeps only a
/// limited number of their declarations.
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

/// The non-generic part of [`introduce`], which all call sites share.
fn introduce_with(
    recorder: &Recorder,
    scope: &Scope,
    (tracked, shape): (Option<Kind>, u32),
    line: Option<&'static Location<'static>>,
    values: &[u8],
) {
    let put = |out: &mut Reserved| out.put_slice(values);
    match (&recorder.objects, tracked, line) {
        (Some(objects), Some(kind), Some(_)) if values.len() + LINE <= Objects::ROOM => {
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

/// Appends a record that may be a failure or change the state of a peer. A ring stores a failure among the definitions,
/// and pins a state in place of the previous one.
#[cold]
pub(crate) fn append_kept(
    recorder: &Recorder,
    scope: &Scope,
    (kind, is_restored, form): (Kind, bool, Form),
    line: Option<&'static Location<'static>>,
    max_len: usize,
    put: &dyn Fn(&mut Reserved),
) {
    if recorder.objects.as_ref().is_some_and(|objects| objects.may_keep_failure(max_len + HEAD_ROOM)) {
        let mut values = Vec::new();
        Reserved::append_to(&mut values, max_len, put);
        return define(recorder, scope, form.shape, line, &values);
    }
    append_pinned(recorder, scope, form.shape, line, max_len, put, |task, record| {
        task.slot().note(recorder, task.id(), form.pinning, record);
        if let Some(objects) = &recorder.objects
            && scope.peer.is_some()
        {
            objects.keep_state(recorder, kind, is_restored, record);
        }
    });
}

/// Keeps a record among the definitions.
fn define(recorder: &Recorder, scope: &Scope, shape: u32, line: Option<&'static Location<'static>>, values: &[u8]) {
    let simulated = clock::now();
    let kept = task::with_current(|task| {
        with_writer(|writer| {
            if !writer.prepare(recorder, scope, task, 0) {
                // `prepare` has already counted the event as lost.
                return Some(());
            }
            let mut record = Vec::with_capacity(values.len() + HEAD_ROOM);
            put_context(&mut record, writer.context_id, decoded(scope.encoded_term()));
            if writer.task != NO_TASK {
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
            // Only timestamps order a task's records across chunks, so the clock must advance before and after this
            // one.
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
