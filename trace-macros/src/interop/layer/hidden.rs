//! Notices the events that a global filter of the program's subscriber hides from the layer.
//!
//! Such a filter can reject a call site before the layer is asked. But `tracing` shows each call site to all subscribers
//! that exist, so a second one, which gets no events, asks the program's subscriber about it.

use std::cell::Cell;
use std::sync::OnceLock;

use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::Interest;
use tracing::{Dispatch, Event, Metadata, Subscriber, dispatcher};

use super::{ForeignEvents, PeerscopeLayer, levels};
use crate::recording::recorder::started;

thread_local! {
    static IS_ENDING_QUESTION: Cell<bool> = const { Cell::new(false) };
}

/// Starts to watch the call sites, if events are recorded.
pub(super) fn watch() {
    static WATCHER: OnceLock<Dispatch> = OnceLock::new();
    if started().is_some() {
        WATCHER.get_or_init(|| Dispatch::new(Watcher));
    }
}

/// Whether the layer must reject the event that it is asked about; see [`is_enabled`].
pub(super) fn is_ending_question() -> bool {
    IS_ENDING_QUESTION.get()
}

/// Whether an event that the layer wants would reach it now.
fn is_enabled(subscriber: &Dispatch, metadata: &Metadata<'_>) -> bool {
    let is_enabled = subscriber.enabled(metadata);
    // After a yes, per-layer filters would apply their answers to the next event. A no from any layer clears them.
    if is_enabled {
        IS_ENDING_QUESTION.set(true);
        subscriber.enabled(metadata);
        IS_ENDING_QUESTION.set(false);
    }
    is_enabled
}

fn filter_of(subscriber: &Dispatch) -> Option<&ForeignEvents> {
    subscriber.downcast_ref().or_else(|| subscriber.downcast_ref::<PeerscopeLayer>()?.filter.as_ref())
}

struct Watcher;

impl Subscriber for Watcher {
    fn register_callsite(&self, metadata: &'static Metadata<'static>) -> Interest {
        dispatcher::get_default(|subscriber| {
            let interest = subscriber.register_callsite(metadata);
            let is_wanted = metadata.is_event() && filter_of(subscriber).is_some_and(|filter| filter.wants(metadata));
            if is_wanted && (interest.is_never() || interest.is_sometimes() && !is_enabled(subscriber, metadata)) {
                levels::note_hidden(metadata.target());
            }
            // If two subscribers disagreed, `tracing` would ask again at every event.
            interest
        })
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::OFF)
    }

    fn enabled(&self, _: &Metadata<'_>) -> bool {
        false
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn event(&self, _: &Event<'_>) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}
