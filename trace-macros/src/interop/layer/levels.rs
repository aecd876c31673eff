//! Which levels the layer records, and a note in the trace if some of the program's events cannot reach it.

use std::sync::atomic::{AtomicBool, Ordering};

use tracing::Metadata;
use tracing::level_filters::{LevelFilter, STATIC_MAX_LEVEL};

use crate::recording::arg::in_registry;

/// The most verbose levels that are recorded.
#[derive(Clone, Copy, Debug)]
pub(super) struct Levels {
    /// Of the program's own events.
    pub(super) own: LevelFilter,
    /// Of spans, and of the events of dependencies. At `TRACE`, those of a network library would flood the trace.
    pub(super) other: LevelFilter,
}

impl Levels {
    pub(super) const DEFAULT: Levels = Levels { own: LevelFilter::TRACE, other: LevelFilter::DEBUG };

    pub(super) fn include(self, metadata: &Metadata<'_>) -> bool {
        let level = *metadata.level();
        level <= self.other || level <= self.own && is_own_event(metadata)
    }
}

fn is_own_event(metadata: &Metadata<'_>) -> bool {
    let Some(file) = metadata.file() else { return false };
    let is_from_git = file.contains("/git/checkouts/") || file.contains(r"\git\checkouts\");
    !metadata.is_span() && in_registry(file).is_none() && !is_from_git
}

/// Whether the trace has the note about a level.
static IS_NOTED: AtomicBool = AtomicBool::new(false);

const KEY: &str = "unseen_lines";
const GLOBAL_FILTER: &str =
    "the subscriber's global filter disables them; attach it to your own layer with `with_filter`";

/// Tells the analyzer, once, if a level is disabled before the layer is asked. A rule then has a coverage gap.
///
/// `own` is the layer's own limit.
#[inline]
pub(super) fn note_unseen(own: LevelFilter) {
    let seen = LevelFilter::current().min(STATIC_MAX_LEVEL).min(own);
    if seen < LevelFilter::TRACE && !IS_NOTED.load(Ordering::Relaxed) {
        IS_NOTED.store(true, Ordering::Relaxed);
        write_note(seen, own);
    }
}

#[cold]
fn write_note(seen: LevelFilter, own: LevelFilter) {
    let why = if seen == STATIC_MAX_LEVEL {
        "a `max_level` feature of `tracing` removes them; disable it for tests"
    } else if seen == own {
        "Peerscope's layer has that limit; raise it to `TRACE`"
    } else {
        GLOBAL_FILTER
    };
    crate::meta(KEY, format!("the events of `tracing` below the level `{seen}`, because {why}").as_str());
}

/// Tells the analyzer that a global filter hides events of `target`. The note about a whole level says more, and stays.
pub(super) fn note_hidden(target: &str) {
    static HAS_EXAMPLE: AtomicBool = AtomicBool::new(false);
    if !IS_NOTED.load(Ordering::Relaxed) && !HAS_EXAMPLE.swap(true, Ordering::Relaxed) {
        let note = format!("some events of `tracing`, such as those of `{target}`, because {GLOBAL_FILTER}");
        crate::meta(KEY, note.as_str());
    }
}
