//! The detectors, each of which checks a trace for one kind of bug. There is one file per detector and one folder per
//! family. [`super::registry::DETECTORS`] lists them.

pub(crate) mod distributed;
pub(crate) mod locks;
pub(crate) mod races;
pub(crate) mod raft;
pub(crate) mod service;
pub(crate) mod signaling;
pub(crate) mod tasks;

pub use self::distributed::*;
pub use self::locks::*;
pub use self::races::*;
pub use self::raft::election::*;
pub use self::raft::liveness::*;
pub use self::raft::replication::*;
pub use self::raft::state::*;
pub use self::signaling::*;
pub use self::tasks::*;
