//! Matches the events at both ends of an RPC or message.

pub(crate) mod rpcs;
pub(crate) mod transfers;

use std::collections::BTreeSet;

use peerscope_format::value::Id;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{PeerId, Trace};

pub(super) fn receivers_without_ids(trace: &Trace) -> Vec<PeerId> {
    let nameless = trace.events_of(&[Kind::MsgRecv]).filter(|receive| receive.field::<Id<'_>>("msg").is_none());
    Vec::from_iter(BTreeSet::from_iter(nameless.filter_map(|receive| receive.peer())))
}
