//! Checks that adding Peerscope's `tracing` layer does not change which events another layer receives, however the two
//! are combined.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use peerscope::{ForeignEvents, PeerscopeLayer, boxed_layer, layer};
use peerscope_format::vocabulary::Kind;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::Filtered;
use tracing_subscriber::layer::Context;
use tracing_subscriber::prelude::*;
use tracing_subscriber::{Layer, fmt, registry};

use crate::common::Stage;

static SEEN: AtomicUsize = AtomicUsize::new(0);

struct Counter;

impl<S: Subscriber> Layer<S> for Counter {
    fn on_event(&self, _: &Event<'_>, _: Context<'_, S>) {
        SEEN.fetch_add(1, Relaxed);
    }
}

macro_rules! combinations {
    ($($name:ident: $subscriber:expr;)*) => { $(
        #[test]
        fn $name() {
            let stage = Stage::new(|| {
                $subscriber.init();
                let _spans = (tracing::trace_span!("too verbose").entered(), tracing::info_span!("kept").entered());
                tracing::trace!("verbose");
                tracing::error!("foreign");
                peerscope::dprintf!("own");
                assert_eq!(SEEN.load(Relaxed), 3);
            });
            let trace = stage.record();
            assert_eq!((trace.count(Kind::Log), trace.count(Kind::SpanEnter)), (3, 1));
            stage.untraced().run_ok();
        }
    )* };
}

combinations! {
    after: registry().with(Counter).with(layer());
    before: registry().with(layer()).with(Counter);
    and_then_after: registry().with(Counter.and_then(layer()));
    and_then_before: registry().with(layer().and_then(Counter));
    in_a_vec: registry().with(vec![Counter.boxed(), boxed_layer()]);
    released_type: registry().with::<Filtered<PeerscopeLayer, ForeignEvents, _>>(layer()).with(Counter);
    optional: registry().with(Counter).with(Some(layer()));
    on_fmt: fmt().with_max_level(Level::TRACE).finish().with(boxed_layer()).with(Counter);
    above_fmt: fmt().with_max_level(Level::TRACE).finish().with(Counter).with(boxed_layer());
}
