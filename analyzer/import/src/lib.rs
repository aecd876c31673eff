//! Converts logs, goroutine dumps and client histories to Peerscope's JSON Lines format.
//!
//! You rarely need this crate directly: `peerscope check FILE` and `peerscope_analyzer::read` import these files
//! automatically.
//!
//! # Example: a Go program that deadlocked
//!
//! [`detect`] chooses one of [`FORMATS`] by content, and [`Reader`] streams the converted file. Here, the only goroutine
//! sends on a channel that has no receiver:
//!
//! ```
//! use std::io::Read;
//!
//! let dump = "fatal error: all goroutines are asleep - deadlock!
//!
//! goroutine 1 [chan send]:
//! main.main()
//! \t/src/main.go:5 +0x28
//! ";
//! let format = peerscope_import::detect(dump.as_bytes(), &[]).unwrap();
//! let mut events = String::new();
//! peerscope_import::Reader::new(format, dump.as_bytes(), &[]).read_to_string(&mut events)?;
//! assert!(events.contains("main.go:5"));
//! # Ok::<(), std::io::Error>(())
//! ```
//!
//! `peerscope stuck` on the dump shows the blocked send at `main.go:5`. Importers only translate: the JSON Lines reader
//! normalizes and validates their output like any other trace.

mod format;
#[doc(hidden)]
pub mod go;
mod jepsen;
mod output;
mod prefix;
mod print;
mod reader;
mod rules;
mod server;
#[cfg(test)]
mod test_support;
mod time;

pub use format::Format;
pub use output::Summary;
#[doc(hidden)]
pub use print::rust_tests::parse_panic;
#[doc(hidden)]
pub use reader::strip_escapes;
pub use reader::{MAX_LINE, Reader};
pub use rules::{Rule, RuleBudget, RuleError};

/// All formats. The first that recognizes a file reads it, so specific formats precede the print logs.
pub const FORMATS: &[Format] = &[
    // Go's tools.
    go::TEST_JSON,
    // Servers and histories.
    jepsen::LOG,
    jepsen::FORMAT,
    server::etcd_trace::FORMAT,
    server::tikv::FORMAT,
    server::etcd::FORMAT,
    server::hashicorp::FORMAT,
    // Print logs.
    go::DUMP,
    go::RACE,
    with_go_reports(print::tracing_json::FORMAT),
    with_go_reports(print::env_logger::FORMAT),
    with_go_reports(print::tracing_text::FORMAT),
    with_go_reports(print::dslogs::FORMAT),
    with_go_reports(print::go_log::FORMAT),
    PLAIN,
];

const PLAIN: Format = with_go_reports(print::FORMAT);

/// A goroutine dump or a race report can follow any amount of logging.
const fn with_go_reports(print_log: Format) -> Format {
    Format { parser: go::DUMP.parser, ..print_log }
}

/// How many leading bytes of a file [`detect`] needs.
pub const HEAD: usize = 64 << 10;

/// Returns the format of a file that starts with `head`. Text in no known format is accepted if a rule matches it.
pub fn detect(head: &[u8], rules: &[Rule]) -> Option<&'static Format> {
    let head = String::from_utf8_lossy(&head[..head.len().min(HEAD)]);
    let head = reader::strip_escapes(head.trim_start_matches('\u{feff}'));
    let head = if head.contains('\n') { head } else { head.replace('\r', "\n").into() };
    let matched = || head.lines().any(|line| rules.iter().any(|rule| rule.is_match(line)));
    FORMATS.iter().find(|format| (format.recognizes)(&head)).or_else(|| matched().then_some(&PLAIN))
}
