//! Attributes `tracing` events to a peer (a node of the distributed program) by a field of their spans.
//!
//! An event belongs to the peer that is named by the innermost enclosing span with that field.

use std::fmt;
use std::sync::Arc;

use tracing::field::{Field, Visit};

use crate::recording::context::named::scope_of;
use crate::recording::context::peer::PeerId;
use crate::recording::context::scope::Scope;

/// The peer of a span. Nested spans that name no peer inherit it.
#[derive(Clone)]
pub(super) struct SpanPeer(pub(super) Arc<Scope>);

/// Returns the peer that the field `name` identifies, if `record` visits such a field.
pub(super) fn peer_of(name: &'static str, record: impl FnOnce(&mut dyn Visit)) -> Option<SpanPeer> {
    let mut found = Named { name, peer: None };
    record(&mut found);
    found.peer.map(|peer| SpanPeer(scope_of(peer)))
}

/// A visitor that finds one field by name.
struct Named {
    name: &'static str,
    peer: Option<PeerId>,
}

impl Named {
    fn take(&mut self, field: &Field, peer: impl FnOnce() -> PeerId) {
        if field.name() == self.name {
            self.peer = Some(peer());
        }
    }
}

impl Visit for Named {
    fn record_u64(&mut self, field: &Field, value: u64) {
        self.take(field, || value.into());
    }
    fn record_i64(&mut self, field: &Field, value: i64) {
        self.take(field, || value.into());
    }
    fn record_str(&mut self, field: &Field, value: &str) {
        self.take(field, || value.into());
    }
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.take(field, || format!("{value:?}").trim_matches('"').into());
    }
}
