//! One view of Raft requests and replies, whether they travel as RPCs or as one-way messages.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Kind, MsgRecv, MsgSend, RpcRecv, RpcReply, RpcReturn, RpcSend};

use super::Request;
use crate::model::Event;

/// Whether the method's name contains `word`, ignoring case.
pub(super) fn mentions(method: Option<&str>, word: &str) -> bool {
    method
        .is_some_and(|name| name.as_bytes().windows(word.len()).any(|part| part.eq_ignore_ascii_case(word.as_bytes())))
}

/// The arguments of a request.
#[derive(Clone, Copy, Default)]
pub(super) struct Arguments<'t> {
    pub(super) method: Option<&'t str>,
    pub(super) term: Option<Term>,
    pub(super) prev: Option<u64>,
    pub(super) count: Option<u64>,
    pub(super) last: Option<u64>,
    pub(super) leader_commit: Option<u64>,
}

impl<'t> Arguments<'t> {
    /// Fills in the missing arguments from `event`: either end may record them.
    pub(super) fn with(self, event: Event<'t>) -> Self {
        macro_rules! read {
            ($kind:ident) => {
                event.typed::<$kind<'t>>().map_or(self, |body| Arguments {
                    method: self.method.or(body.method),
                    term: self.term.or(body.msg_term),
                    prev: self.prev.or(body.prev_index.map(|index| index.0)),
                    count: self.count.or(body.count),
                    last: self.last.or(body.last_index.map(|index| index.0)),
                    leader_commit: self.leader_commit.or(body.leader_commit.map(|index| index.0)),
                })
            };
        }
        match event.kind() {
            Some(Kind::RpcSend) => read!(RpcSend),
            Some(Kind::RpcRecv) => read!(RpcRecv),
            Some(Kind::MsgSend) => read!(MsgSend),
            _ => read!(MsgRecv),
        }
    }

    /// The type of the request; `None` for pre-votes and for requests that are not part of Raft.
    pub(super) fn request(&self) -> Option<Request> {
        let has = |word| mentions(self.method, word);
        if self.prev.is_some() {
            Some(Request::Append)
        } else if has("vote") {
            (!has("pre")).then_some(Request::Vote)
        } else if has("snap") {
            (self.last.is_some() || has("install")).then_some(Request::Snapshot)
        } else if has("heartbeat") {
            (self.term.is_some() || self.leader_commit.is_some()).then_some(Request::Heartbeat)
        } else {
            (self.leader_commit.is_some() || has("append") && has("entr")).then_some(Request::Append)
        }
    }
}

/// The results in a reply.
#[derive(Clone, Copy, Default)]
pub(super) struct Results {
    pub(super) term: Option<Term>,
    pub(super) accepted: Option<bool>,
}

impl Results {
    /// Fills in the missing results from `event`.
    pub(super) fn with(self, event: Event<'_>) -> Self {
        macro_rules! read {
            ($kind:ident) => {
                event.typed::<$kind<'_>>().map_or(self, |body| Results {
                    term: self.term.or(body.msg_term),
                    accepted: self.accepted.or(body.granted).or(body.success),
                })
            };
        }
        match event.kind() {
            _ if self.accepted == Some(true) => self,
            Some(Kind::RpcReply) => read!(RpcReply),
            Some(Kind::RpcReturn) => read!(RpcReturn),
            Some(Kind::MsgSend) => read!(MsgSend),
            _ => read!(MsgRecv),
        }
    }
}
