//! Built-in models: register, key-value store, lock and queue.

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
