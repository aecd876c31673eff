//! Records the Raft lab's RPCs in the trace, with their Raft fields. A call is attributed to the line that made it.

use super::message::{Loss, Message};
use super::rpc::{Reply, Request};
use peerscope::{Current, rpc_reply, rpc_return, rpc_send};
use std::panic::Location;

/// A source location.
pub(super) type Line = &'static Location<'static>;

/// Records that the caller sends its request.
pub(super) fn request(Message { rpc, method, callee, term, .. }: Message, request: &Request, line: Line) {
    let caller = Current.called_from(line);
    match request {
        Request::RequestVote(args) => rpc_send!(
            caller,
            rpc,
            method.name(),
            callee,
            msg_term = term,
            last_index = args.last_log_index,
            last_term = args.last_log_term,
        ),
        Request::AppendEntries(args) => rpc_send!(
            caller,
            rpc,
            method.name(),
            callee,
            msg_term = term,
            prev_index = args.prev_log_index,
            prev_term = args.prev_log_term,
            count = args.entries.len(),
            leader_commit = args.leader_commit,
        ),
        Request::InstallSnapshot(args) => rpc_send!(
            caller,
            rpc,
            method.name(),
            callee,
            msg_term = term,
            last_index = args.snapshot.last_index,
            last_term = args.snapshot.last_term,
        ),
    }
}

/// Records the handler's reply.
pub(super) fn reply(message: Message, reply: &Reply) {
    match reply {
        Reply::RequestVote(reply) => {
            rpc_reply!(Current, message.rpc, msg_term = reply.term, granted = reply.granted);
        }
        Reply::AppendEntries(reply) => {
            rpc_reply!(Current, message.rpc, msg_term = reply.term, success = reply.success);
        }
        Reply::InstallSnapshot(reply) => rpc_reply!(Current, message.rpc, msg_term = reply.term),
    }
}

/// Records the outcome of the call, at the caller.
pub(super) fn outcome(message: Message, outcome: &Result<Reply, Loss>, line: Line) {
    let caller = Current.called_from(line);
    match outcome {
        Ok(Reply::RequestVote(reply)) => {
            rpc_return!(caller, message.rpc, "ok", msg_term = reply.term, granted = reply.granted);
        }
        Ok(Reply::AppendEntries(reply)) => {
            rpc_return!(caller, message.rpc, "ok", msg_term = reply.term, success = reply.success);
        }
        Ok(Reply::InstallSnapshot(reply)) => rpc_return!(caller, message.rpc, "ok", msg_term = reply.term),
        Err(Loss::TimedOut) => rpc_return!(caller, message.rpc, "timeout"),
        Err(_) => rpc_return!(caller, message.rpc, "dropped"),
    }
}
