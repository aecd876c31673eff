//! Tests a replicated system with partitions, slow links, crashes and losses of power. Needs the feature `nodes`.
//!
//! Write one test that says how a node starts, and how a client writes and reads. Then run
//! `peerscope search -- cargo test`, which generates the scenarios and shrinks those that fail.
//!
//! ```no_run
//! # mod store {
//! #     use std::{io::Result, net::SocketAddr};
//! #     pub fn serve(_: SocketAddr, _: &[SocketAddr], _: &std::path::Path) -> Result<()> { Ok(()) }
//! #     pub fn put(_: SocketAddr, _: &str, _: &str) -> Result<()> { Ok(()) }
//! #     pub fn get(_: SocketAddr, _: &str) -> Result<Option<String>> { Ok(None) }
//! # }
//! use peerscope::nodes::System;
//!
//! System::start(|node| store::serve(node.addr(0), &node.addrs(0), node.dir()).unwrap())
//!     .put(|node, key, value| Ok(store::put(node.addr(0), key, value)?))
//!     .get(|node, key| Ok(store::get(node.addr(0), key)?))
//!     .run();
//! ```
//!
//! A node owns the threads that it starts, their sockets, and its directory. All nodes are in one process, so they share
//! its statics and environment variables. Give each node its own tokio runtime.

mod checks;
mod clients;
mod crashes;
mod driver;
mod endings;
mod links;
mod node;
mod operations;
mod register;
mod scheduler;
mod system;
mod world;

pub use self::node::Node;
pub use self::operations::Random;
pub use self::system::{Fault, Result, System};
