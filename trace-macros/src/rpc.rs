//! Records RPCs and one-way messages that carry an id, as a transport does for peers on several machines.
//!
//! Send the id of each request in the message, so that both ends record it. Ids are unique across the processes of a
//! run. If the message cannot change, use [`call!`](crate::call) or [`sent!`](crate::sent).
//!
//! ```
//! use peerscope::{Peer, rpc};
//! # let (caller, callee) = (Peer::new(0), Peer::new(1));
//! let call = rpc::call(&caller, 1, "Prepare"); // before the request goes out
//! let id = u64::from(call.id());               // travels in the request
//!
//! let handling = rpc::handle(&callee, id, 0, "Prepare"); // before the handler takes its lock
//! handling.reply();
//!
//! call.returned(); // a call that is dropped is `cancelled`, or `error` during a panic
//! ```
//!
//! The macros [`rpc_send!`](crate::rpc_send), [`rpc_recv!`](crate::rpc_recv), [`rpc_reply!`](crate::rpc_reply) and
//! [`rpc_return!`](crate::rpc_return) record the same events with fields, such as Raft's arguments and results.

mod call;
#[doc(hidden)]
pub mod content;
mod handling;
mod id;
mod message;

pub(crate) use self::call::call_with;
pub use self::call::{Call, call};
pub use self::handling::{Handling, handle};
pub use self::id::Id;
pub use self::message::{arrived, lost, send};
