//! An in-process network that loses and delays messages, with the names of the course's crate.

mod client;
mod error;
mod macros;
mod network;
mod server;

pub use self::client::{Client, Rpc, RpcHooks};
pub use self::error::{Error, Result};
pub use self::network::{random_below, Network};
pub use self::server::{Handler, HandlerFactory, RpcFuture, Server, ServerBuilder};
