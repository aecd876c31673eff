//! Describes the requests and replies on the Raft lab's simulated network, and the stages of their delivery.

use super::rpc::Method;

/// The direction of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leg {
    /// From the caller to the peer that it calls.
    Request,
    /// Back to the caller.
    Reply,
}

/// One message of a call. The reply has the same caller, callee and term as its request.
#[derive(Clone, Copy, Debug)]
pub struct Message {
    /// The id of the call, which is unique in this network.
    pub rpc: u64,
    /// The peer that sent the request.
    pub caller: usize,
    /// The peer that handles the request.
    pub callee: usize,
    /// Which way the message goes.
    pub leg: Leg,
    /// The call's name.
    pub method: Method,
    /// The term in which the caller sent the request.
    pub term: u64,
    /// The incarnation of the caller that sent the request. Each restart begins a new one.
    pub caller_incarnation: u64,
    /// The incarnation of the callee that the request was sent to.
    pub callee_incarnation: u64,
}

/// The progress of a message through the network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// The caller has sent the request.
    Sent,
    /// The message waits at a gate.
    Held,
    /// The message is late.
    Delayed,
    /// The handler has started.
    Delivered,
    /// The handler has replied.
    Answered,
    /// The network has lost the message.
    Lost,
    /// The caller has the reply, or knows that there is none.
    Returned,
}

/// Why a call has no reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// The network dropped the message.
    Dropped,
    /// The caller or the callee is disconnected, or a partition separates them.
    Unreachable,
    /// The caller or the callee has crashed since the request was sent.
    Crashed,
    /// The caller gave up.
    TimedOut,
}
