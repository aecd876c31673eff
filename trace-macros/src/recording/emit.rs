//! The functions that the event macros expand to. They pass a call site, its peer and its arguments to the recorder.

use peerscope_format::filter::Wanted;
use peerscope_format::vocabulary::Kind;

use crate::recording::arg::{Args, RpcId};
use crate::recording::context::belongings;
use crate::recording::context::peer::{InScope, TermArg};
use crate::recording::context::scope::Scope;
use crate::recording::printer::printer;
use crate::recording::recorder::{Recorder, is_recording, recorder};
use crate::recording::site::Site;

/// Records an event of `site` and attributes it to `peer`.
#[inline]
pub fn emit<A: Args>(site: &'static Site, peer: &impl InScope, args: A) {
    emit_by(site, peer, &args, Site::record);
    // A declared Raft state needs this to tell a peer's first step from the reading of its disk.
    let note = match site.kind() {
        Kind::MsgRecv | Kind::RpcRecv => Scope::note_received,
        Kind::MsgSend | Kind::RpcSend | Kind::RpcReply => Scope::note_sent,
        _ => return,
    };
    if is_recording() {
        peer.with_scope(|scope| note(scope.scope()));
    }
}

/// As [`emit`], for a line of [`dprintf!`](crate::dprintf).
#[inline]
pub fn emit_line<A: Args>(site: &'static Site, peer: &impl InScope, args: A) {
    emit_by(site, peer, &args, |site, recorder, scope, args| {
        site.record_line(recorder, scope, peer.exact_term(), args)
    });
}

#[inline(always)]
fn emit_by<A: Args>(
    site: &'static Site,
    peer: &impl InScope,
    args: &A,
    record: impl FnOnce(&'static Site, &Recorder, &Scope, &A),
) {
    if let Some(recorder) = recorder() {
        peer.with_scope(|scope| match peer.caller() {
            None => record(site, recorder, scope.scope(), args),
            Some(caller) => site.record_at(recorder, scope.scope(), args, caller),
        });
    }
}

/// Whether any event of this kind is recorded or printed. A macro checks this if it has work to do before it reaches
/// its call site.
#[inline]
pub fn records(kind: Kind) -> bool {
    recorder().is_some_and(|recorder| recorder.filter().wanted_kind(kind) != Wanted::Never)
        || printer().is_some_and(|printer| printer.may_want_kind(kind))
}

/// Sets the peer's current term.
#[inline]
pub fn set_term(peer: &impl InScope, term: impl TermArg) {
    // Only recorded events use the term.
    if cfg!(feature = "record") {
        peer.with_scope(|scope| scope.scope().set_term(term.number()));
    }
}

/// Remembers `rpc` as the RPC that returned last on this thread, and returns it.
#[inline]
pub fn remember_reply(rpc: impl Into<RpcId>) -> RpcId {
    let rpc = rpc.into();
    belongings::with(|own| own.last_reply.replace(Some(rpc.clone())));
    rpc
}

/// Returns the RPC that returned last on this thread, if any.
#[inline]
pub fn last_reply() -> Option<RpcId> {
    belongings::with(|own| own.last_reply.borrow().clone()).flatten()
}
