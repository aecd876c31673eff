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

/// Records the end of such a thread. The event has no outcome, because that is unknown here.
#[cfg(feature = "record")]
pub(crate) fn end_untracked() {
    static END: Site = Site::primitive(Kind::TaskEnd, &[]);
    let Some(recorder) = recorder() else { return };
    scope::with_current(|scope| END.record(recorder, scope, &()));
}

/// The last event of a process that ends by itself. `how` is `exit`, `exit N` or `panic`.
#[cfg(feature = "record")]
pub(crate) fn process_end(how: String) {
    use crate::recording::context::{peer, task};
    use crate::recording::emit;
    static SITE: Site = Site::primitive(Kind::ProcessEnd, &["how"]);
    // The layer may not have got a single event.
    #[cfg(feature = "tracing")]
    if let Some(note_unseen_levels) = crate::recording::globals::LAYER_AT_END.get() {
        note_unseen_levels();
    }
    task::become_task(task::NO_TASK);
    emit::emit(&SITE, &peer::Current, (how,));
}
