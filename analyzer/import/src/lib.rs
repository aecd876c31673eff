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

mod clocks;
mod format;
pub mod go;
mod jepsen;
mod level;
mod origin;
mod output;
mod prefix;
mod print;
mod reader;
mod rules;
mod server;
#[cfg(test)]
mod test_support;
mod time;

pub use clocks::ClockLogs;
pub use format::Format;
pub use origin::Origin;
pub use output::Summary;
pub use output::TIME_OF_DAY;
pub use print::doubts::Guess;
pub use print::rust_tests::parse_panic;
pub use print::structured::is_log_record;
pub use reader::strip_escapes;
pub use reader::{MAX_LINE, Reader};
pub use rules::{Rule, RuleBudget, RuleError};

/// All formats. The first that recognizes a file reads it, so specific formats precede the print logs.
pub const FORMATS: &[Format] = &[
    // Go's tools.
    go::TEST_JSON,
    // Servers and histories.
    clocks::FORMAT,
    jepsen::LOG,
    jepsen::FORMAT,
    server::etcd_trace::FORMAT,
    server::tikv::FORMAT,
    server::etcd::FORMAT,
    server::hashicorp::FORMAT,
    // Print logs.
    go::DUMP,
    go::RACE,
    with_go_reports(print::structured::TRACING_JSON),
    with_go_reports(print::structured::JSON),
    with_go_reports(print::structured::PAIRS),
    with_go_reports(print::env_logger::FORMAT),
    with_go_reports(print::console::FORMAT),
    with_go_reports(print::dslogs::FORMAT),
    with_go_reports(print::go_log::FORMAT),
    PLAIN,
];

const PLAIN: Format = with_go_reports(print::FORMAT);

/// The name of the format whose files must be read together: see [`Origin::clock_logs`].
pub const VECTOR_CLOCKS: &str = clocks::FORMAT.name;

/// A goroutine dump or a race report can follow any amount of logging.
const fn with_go_reports(print_log: Format) -> Format {
    Format { parser: go::DUMP.parser, ..print_log }
}

/// How many leading bytes of a file [`detect`] needs.
pub const HEAD: usize = 64 << 10;

/// Returns the format of a file that starts with `head`. Text in no known format is accepted if a rule matches it.
pub fn detect(head: &[u8], rules: &[Rule]) -> Option<&'static Format> {
    let head = reader::lines_of(&head[..head.len().min(HEAD)]);
    let matched = || head.lines().any(|line| rules.iter().any(|rule| rule.is_match(line)));
    FORMATS.iter().find(|format| (format.recognizes)(&head)).or_else(|| matched().then_some(&PLAIN))
}

/// The format of a file that is neither a trace nor recognized by [`detect`], if it is still a log: by its name, or
/// because its lines begin with peers, levels or containers.
pub fn detect_bare_log(head: &[u8], origin: &Origin) -> Option<&'static Format> {
    let head = reader::lines_of(head);
    let text = head.trim_start();
    // A damaged trace must stay an error.
    if text.is_empty() || text.contains('\0') || text.contains("\"peerscope\"") {
        return None;
    }
    let is_json = text.starts_with("{\"") || text.starts_with("[{") || matches!(text.lines().next(), Some("{" | "["));
    let is_log = if is_json {
        origin.is_named_log() && text.lines().next().is_some_and(print::structured::is_plain_object)
    } else {
        origin.is_named_log() || origin.is_node() || print::is_log(text)
    };
    is_log.then_some(&PLAIN)
}
