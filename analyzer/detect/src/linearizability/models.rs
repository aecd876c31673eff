//! The built-in models for the linearizability checker: a register, a key-value store, a lock and a queue.
//!
//! A model is the sequential specification of an object. It defines which results are valid when operations run one at
//! a time.

mod key_value;
mod lock;
mod queue;
mod register;
mod text;

pub use self::key_value::{KeyValue, KeyValueOperation};
pub use self::lock::{Lock, LockOperation};
pub use self::queue::{Queue, QueueOperation};
pub use self::register::{Register, RegisterOperation};
pub use self::text::Text;
