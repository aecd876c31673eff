//! Makes a copy of tokio's source that calls `tokio/hooks.rs`. No line moves, so the copy can stand for the original in
//! debug information and in the messages of panics.

use std::path::Path;
use std::{fs, io};

use crate::edits::{self, EVERY_FILE, Edit, edit};

const CURRENT_THREAD: &str = "runtime/scheduler/current_thread/mod.rs";
const SEMAPHORE: &[&str] = &["sync/batch_semaphore.rs"];

/// The first releases of 1.53 call `trace_leaf` without the task's context, which the hook in it needs.
const RESTORE_CONTEXT: &[Edit] = &[
    edit(&["lib.rs"], &["fn trace_leaf()"], "fn trace_leaf(_: &mut std::task::Context<'_>)"),
    edit(&["lib.rs"], &["poll_fn(|_cx| trace_leaf())"], "poll_fn(trace_leaf)"),
    edit(EVERY_FILE, &["crate::trace::trace_leaf()"], "crate::trace::trace_leaf(cx)"),
];

const EDITS: &[Edit] = &[
    edit(&["runtime/task/mod.rs"], &["let raw = RawTask::new::<T, S>("], "crate::peerscope::spawn::<S, _>(&id); $0"),
    edit(
        &["runtime/task/core.rs"],
        &["future.poll(&mut cx)"],
        "crate::peerscope::poll_task::<S, _, _>(&self.task_id, &mut cx, |cx| future.poll(cx))",
    ),
    edit(
        &[CURRENT_THREAD],
        &["future.as_mut().poll(&mut cx)"],
        "crate::peerscope::poll(0, crate::peerscope::Flavor::Main, &mut cx, |cx| future.as_mut().poll(cx))",
    ),
    edit(
        &["runtime/park.rs"],
        &["f.as_mut().poll(&mut cx)"],
        "crate::peerscope::poll(0, crate::peerscope::Flavor::Blocking, &mut cx, |cx| f.as_mut().poll(cx))",
    ),
    edit(
        &["runtime/task/harness.rs"],
        &["fn cancel_task<T: Future, S: Schedule>(core: &Core<T, S>) {"],
        "$0 let _leave = crate::peerscope::cancel::<S, _>(&core.task_id);",
    ),
    edit(
        &["runtime/task/core.rs"],
        &["fn take_output(&self) -> super::Result<T::Output> {"],
        "$0 crate::peerscope::join(&self.task_id);",
    ),
    edit(
        &["runtime/task/waker.rs", CURRENT_THREAD],
        &["unsafe fn wake_by_val(ptr: *const ()) {", "unsafe fn wake_by_ref(ptr: *const ()) {"],
        "$0 crate::peerscope::wake(ptr);",
    ),
    edit(&["runtime/scheduler/defer.rs"], &["fn defer(&self, waker: &Waker) {"], "$0 crate::peerscope::defer(waker);"),
    // Tokio calls this at the start of each operation, and can cope with `Pending` there.
    edit(
        &["lib.rs"],
        &["fn trace_leaf(_: &mut std::task::Context<'_>) -> std::task::Poll<()> {"],
        "fn trace_leaf(cx: &mut std::task::Context<'_>) -> std::task::Poll<()> { \
         if crate::peerscope::yields(cx) { return std::task::Poll::Pending; }",
    ),
    edit(
        &["sync/notify.rs"],
        &["fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {"],
        "$0 if crate::peerscope::yields(cx) { return Poll::Pending; }",
    ),
    edit(
        &["runtime/time/mod.rs"],
        &[
            "fn process_at_time(&self, mut now: u64) {",
            "fn process_at_sharded_time(&self, id: u32, mut now: u64) -> Option<u64> {",
        ],
        "$0 let _timers = crate::peerscope::fire_timers();",
    ),
    edit(&["time/clock.rs"], &["fn pause(&self) -> Result<(), &'static str> {"], "$0 crate::peerscope::pause_clock();"),
    edit(SEMAPHORE, &["fn release(&self, added: usize) {"], "$0 crate::peerscope::release(self);"),
    edit(
        SEMAPHORE,
        &["fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {"],
        "$0 crate::peerscope::acquire(self.semaphore, self.poll_plainly(cx)) } } impl Acquire<'_> { \
         fn poll_plainly(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Result<(), AcquireError>> {",
    ),
    edit(
        SEMAPHORE,
        &[
            "fn try_acquire(&self, num_permits: usize) -> Result<(), TryAcquireError> {",
            "fn try_acquire(&self, num_permits: u32) -> Result<(), TryAcquireError> {",
        ],
        "$0 crate::peerscope::try_acquire(self, self.try_plainly(num_permits as _)) } \
         fn try_plainly(&self, num_permits: usize) -> Result<(), TryAcquireError> {",
    ),
];

/// These apply only to some versions.
const OPTIONAL: &[Edit] = &[
    edit(
        &["time/sleep.rs"],
        &["pub fn sleep(duration: Duration) -> Sleep {"],
        "$0 let duration = crate::peerscope::start_timer(duration);",
    ),
    edit(
        &["time/timeout.rs"],
        &["Instant::now().checked_add(duration)"],
        "Instant::now().checked_add(crate::peerscope::start_timer(duration))",
    ),
    // From 1.46 to 1.48, this waker is that of `util/wake.rs`.
    edit(
        &["runtime/park.rs"],
        &["unsafe fn wake(raw: *const ()) {", "unsafe fn wake_by_ref(raw: *const ()) {"],
        "$0 crate::peerscope::wake(raw);",
    ),
    edit(
        SEMAPHORE,
        &["AcquireError>> {\n        #[cfg(all(tokio_unstable"],
        "AcquireError>> { ready!(crate::trace::trace_leaf(cx));\n #[cfg(all(tokio_unstable",
    ),
    edit(
        &["util/wake.rs"],
        &["fn wake_arc_raw<T: Wake>(data: *const ()) {", "fn wake_by_ref_arc_raw<T: Wake>(data: *const ()) {"],
        "$0 crate::peerscope::wake(data);",
    ),
];

/// Writes the edited `source` to the directory `copy`. Fails if an edit does not fit.
pub(crate) fn edit_copy(source: &Path, copy: &Path, hooks: &Path) -> io::Result<()> {
    edits::copy_directory(source, copy)?;
    edits::apply_fitting(RESTORE_CONTEXT, copy)?;
    edits::apply_all(EDITS, copy)?;
    edits::apply_fitting(OPTIONAL, copy)?;
    let root = fs::read_to_string(copy.join("lib.rs"))?;
    fs::write(
        copy.join("lib.rs"),
        format!("{root}\n#[allow(warnings, dead_code)] #[path = {hooks:?}] mod peerscope;\n"),
    )
}
