//! Events that the recorder emits itself: the start and end of untracked threads, and the end of the process.

use peerscope_format::vocabulary::Kind;

use crate::recording::context::scope;
use crate::recording::recorder::recorder;
use crate::recording::site::Site;

/// Records the start of a thread that was not spawned through this crate, such as `main` or a library's thread.
pub(crate) fn begin_untracked(name: Option<&str>, is_worker: bool) {
    static WORKER: Site = Site::extended(Kind::TaskBegin, &["name", "worker"]);
    static BEGIN: Site = Site::primitive(Kind::TaskBegin, &["name"]);
    let Some(recorder) = recorder() else { return };
    scope::with_current(|scope| match is_worker {
        true => WORKER.record(recorder, scope, &(name, true)),
        false => BEGIN.record(recorder, scope, &(name,)),
    });
}

/// Records the end of such a thread. Its outcome is unknown here, because `std` has already caught any panic.
/// `has_open_panic` is whether the thread has panicked, and was not seen to continue.
#[cfg(feature = "record")]
pub(crate) fn end_untracked(has_open_panic: bool) {
    static END: Site = Site::primitive(Kind::TaskEnd, &[]);
    static AFTER_PANIC: Site = Site::extended(Kind::TaskEnd, &["panicked"]);
    let Some(recorder) = recorder() else { return };
    let _urgent = has_open_panic.then(|| crate::recording::urgency::Urgency::Failure.raise());
    scope::with_current(|scope| match has_open_panic {
        true => AFTER_PANIC.record(recorder, scope, &(true,)),
        false => END.record(recorder, scope, &()),
    });
}

/// The last event of a process that ends by itself. `how` is `exit`, `exit N` or `panic`.
#[cfg(feature = "record")]
pub(crate) fn process_end(how: String) {
    use crate::recording::context::{peer, task};
    use crate::recording::emit;
    static SITE: Site = Site::primitive(Kind::ProcessEnd, &["how"]);
    static DURING_PANIC: Site = Site::extended(Kind::ProcessEnd, &["how", "panicked"]);
    // The layer may not have got a single event.
    #[cfg(feature = "tracing")]
    if let Some(note_unseen_levels) = crate::recording::globals::LAYER_AT_END.get() {
        note_unseen_levels();
    }
    task::become_task(task::NO_TASK);
    // A panic hook or a destructor has called `exit`, with any status.
    if std::thread::panicking() && how != "panic" {
        emit::emit(&DURING_PANIC, &peer::Current, (how, true));
    } else {
        emit::emit(&SITE, &peer::Current, (how,));
    }
}
