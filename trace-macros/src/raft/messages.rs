//! Records calls and one-way messages by their content, for [`call!`](crate::call), [`handle!`](crate::handle),
//! [`sent!`](crate::sent) and [`received!`](crate::received).
//!
//! Each end has an id of its own, which ties its reply to it. The analyzer joins the two ends by their digests. As in
//! [`transport`](super::transport), a reply counts as used if the next change of the declared state results from it.

use std::panic::Location;
use std::sync::Arc;

use super::activity::Activity;
use super::transport::{Sender, record_term_of_request};
use crate::recording::context::peer::{Called, InScope, Peer, PeerId};
use crate::recording::context::scope;
use crate::rpc::Id;
use crate::rpc::content::{Content, Fields, Request, Summary};
use crate::tracking::task::reply::{self, Reply, Source};
use crate::{__event, rpc_reply, rpc_return};

/// What a call or its handler has given: the reply, or the outcome that stands for none.
pub type Answer = Result<Content, &'static str>;

/// One end of a call or message.
#[derive(Debug)]
struct End {
    id: Id,
    /// `None` for a client.
    peer: Option<Peer>,
    at: Called<Sender>,
    caller: &'static Location<'static>,
    /// The peer at the other end.
    other: Option<PeerId>,
    term: Option<u64>,
    is_vote: bool,
}

impl End {
    #[track_caller]
    fn new(given: &impl InScope, other: Option<PeerId>, summary: &Summary) -> End {
        let caller = given.caller().unwrap_or(Location::caller());
        // A library such as tonic runs handlers in tasks that have inherited no peer. Only a peer has terms, though.
        let is_this_end = |peer: &Peer| other.as_ref().is_none_or(|other| other.as_id() != peer.id().as_id());
        let only_peer = || summary.term.and_then(|_| Peer::only_one()).filter(is_this_end);
        let peer = given.__peer().or_else(only_peer);
        let scope = peer.as_ref().map(Peer::scope).or_else(scope::current);
        End {
            id: Id::new(),
            peer,
            at: Called::new(Sender(scope), caller),
            caller,
            other,
            term: summary.term,
            is_vote: summary.name.to_lowercase().contains("vote"),
        }
    }

    fn activity(&self) -> Option<Arc<Activity>> {
        Activity::of(self.peer.as_ref()?)
    }

    /// Notes that this task now processes a reply of the other end.
    fn set_reply(&self, source: Source) {
        if let (Some(peer), Some(from), Some(request_term)) = (&self.peer, &self.other, self.term) {
            let caller = peer.scope().number();
            let from = from.clone();
            reply::set(Arc::new(Reply { source, caller, from, request_term, is_vote: self.is_vote, lingers: false }));
        }
    }

    /// The fields `granted`, `success` and `index` of a reply to this call.
    fn verdict(&self, reply: &Summary) -> (Option<bool>, Option<bool>, Option<u64>) {
        match reply.fields {
            // A reply's own name need not say that it is a vote.
            Fields::Reply { granted, success, .. } if self.is_vote => (granted.or(success), None, None),
            Fields::Reply { granted, success, index } => (granted, success, index),
            Fields::Request(_) => (None, None, None),
        }
    }
}

/// Records an end of a request, or of a one-way message that is no reply.
macro_rules! request {
    ($end:ident $kind:ident $id:literal $other:literal $content:ident) => {{
        let none = Request::default();
        let request = if let Fields::Request(request) = &$content.summary.fields { request } else { &none };
        __event!(
            ($end.at) $kind "debug" DEBUG $id ($end.id) "method" ($content.summary.name)
            $other ($end.other.as_ref().map(PeerId::as_id)) "msg_term" ($end.term)
            "prev_index" (request.prev_index) "prev_term" (request.prev_term) "count" (request.count)
            "leader_commit" (request.leader_commit)
            "last_index" (request.last_index) "last_term" (request.last_term); "digest" ($content.digest)
        )
    }};
}

/// Records an end of a one-way message.
macro_rules! message {
    ($end:ident $kind:ident $other:literal $content:ident) => {
        match $content.summary.fields {
            Fields::Request(_) => request!($end $kind "msg" $other $content),
            Fields::Reply { granted, success, index } => __event!(
                ($end.at) $kind "debug" DEBUG "msg" ($end.id) "method" ($content.summary.name)
                $other ($end.other.as_ref().map(PeerId::as_id)) "msg_term" ($end.term)
                "granted" (granted) "success" (success) "index" (index); "digest" ($content.digest)
            ),
        }
    };
}

/// Records the send of a one-way message.
#[track_caller]
pub fn sent(peer: &impl InScope, to: Option<PeerId>, content: &Content) {
    let end = End::new(peer, to, &content.summary);
    message!(end MsgSend "to" content);
}

/// Records the arrival of a one-way message.
#[track_caller]
pub fn received(peer: &impl InScope, from: Option<PeerId>, content: &Content) {
    let end = End::new(peer, from, &content.summary);
    message!(end MsgRecv "from" content);
    reply::forget_lingering();
    // A refused vote makes no leader.
    if matches!(content.summary.fields, Fields::Reply { granted: None | Some(true), .. }) {
        end.set_reply(Source::Message(end.id.into()));
    }
}

/// A call that has been sent. Dropping it records that the caller has given up.
#[derive(Debug)]
pub struct Call {
    end: End,
    is_open: bool,
}

impl Call {
    /// Records the request.
    #[track_caller]
    pub fn begin(peer: &impl InScope, to: Option<PeerId>, request: &Content) -> Call {
        let end = End::new(peer, to, &request.summary);
        if let (Some(peer), Some(term), Some(_)) = (&end.peer, end.term, end.activity()) {
            record_term_of_request(peer.called_from(end.caller), term, &request.summary.name);
        }
        request!(end RpcSend "rpc" "to" request);
        Call { end, is_open: true }
    }

    /// Records the outcome.
    pub fn end(mut self, answer: Answer) {
        self.is_open = false;
        let end = &self.end;
        let reply = match answer {
            Ok(reply) => reply,
            Err(outcome) => return rpc_return!(end.at, end.id, outcome),
        };
        let (granted, success, index) = end.verdict(&reply.summary);
        rpc_return!(
            end.at, end.id, "ok", msg_term = reply.summary.term, granted = granted, success = success, index = index;
            digest = reply.digest
        );
        end.set_reply(Source::Call(end.id.into()));
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        if self.is_open {
            rpc_return!(self.end.at, self.end.id, outcome_of_drop());
        }
    }
}

/// A request that is being handled. Dropping it records that the handler has ended with no known reply.
#[derive(Debug)]
pub struct Handling {
    end: End,
    activity: Option<Arc<Activity>>,
    is_open: bool,
}

impl Handling {
    /// Records the arrival of the request.
    #[track_caller]
    pub fn begin(peer: &impl InScope, from: Option<PeerId>, request: &Content) -> Handling {
        let end = End::new(peer, from, &request.summary);
        request!(end RpcRecv "rpc" "from" request);
        let activity = end.activity();
        if let (Some(activity), Fields::Request(request)) = (&activity, &request.summary.fields) {
            activity.begin_append(end.id.into(), request.prev_index, request.count);
        }
        Handling { end, activity, is_open: true }
    }

    /// Records the reply.
    pub fn end(mut self, answer: Answer) {
        self.is_open = false;
        let end = &self.end;
        let reply = match answer {
            Ok(reply) => reply,
            Err(outcome) => return rpc_reply!(end.at, end.id, outcome = outcome),
        };
        let (granted, success, index) = end.verdict(&reply.summary);
        rpc_reply!(
            end.at, end.id, msg_term = reply.summary.term, granted = granted, success = success, index = index;
            digest = reply.digest
        );
    }
}

impl Drop for Handling {
    fn drop(&mut self) {
        if self.is_open {
            rpc_reply!(self.end.at, self.end.id, outcome = outcome_of_drop());
        }
        if let Some(activity) = &self.activity {
            activity.end_append(self.end.id.into());
        }
    }
}

fn outcome_of_drop() -> &'static str {
    if std::thread::panicking() { "error" } else { "cancelled" }
}
