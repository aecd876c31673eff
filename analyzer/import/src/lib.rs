//! Converts logs, goroutine dumps and client histories to Peerscope's events.
//!
//! You rarely need this crate directly: `peerscope check FILE` and `peerscope_analyzer::read` import these files
//! automatically.
//!
//! # Example: a Go program that deadlocked
//!
//! [`detect`] chooses one of [`FORMATS`] by content, and [`Reader`] converts the file. Here, the only goroutine
//! sends on a channel that has no receiver:
//!
//! ```
//! use peerscope_import::{Origin, Reader, detect};
//!
//! let dump = "fatal error: all goroutines are asleep - deadlock!
//!
//! goroutine 1 [chan send]:
//! main.main()
//! \t/src/main.go:5 +0x28
//! ";
//! let mut reader = Reader::new(detect(dump.as_bytes(), &[]).unwrap(), Origin::default(), &[]);
//! reader.read(dump.as_bytes())?;
//! assert!(reader.finish()?.summary.events > 0);
//! # Ok::<(), std::io::Error>(())
//! ```
//!
//! `peerscope stuck` on the dump shows the blocked send at `main.go:5`. Importers only translate: their events are
//! normalized and validated like those of a JSON Lines trace.

mod by_writer;
mod event;
mod fields;
mod format;
mod formats;
pub mod go;
mod guess;
mod key;
mod level;
mod origin;
mod output;
mod prefix;
mod print;
mod reader;
mod record;
mod rules;
mod share;
mod syntax;
#[cfg(test)]
mod test_support;
mod text;
mod time;
mod value;
mod vector_clocks;
mod writers;

pub use event::{Guess, IS_CONTINUED, IS_FATAL};
pub use format::Format;
pub use formats::{FORMATS, HEAD, VECTOR_CLOCKS, detect, detect_bare_log};
pub use origin::Origin;
pub use output::{DAY_OF_YEAR, IMPLIED_ZONE, Imported, Summary, TIME_OF_DAY, ZONE};
pub use print::rust_tests::parse_panic;
pub use reader::{MAX_LINE, PREVIEW, Reader};
pub use rules::{Rule, RuleBudget, RuleError};
pub use syntax::structured::is_log_record;
pub use text::strip_escapes;
pub use vector_clocks::ClockLogs;
