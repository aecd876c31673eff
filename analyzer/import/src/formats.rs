//! The formats that can be imported, and how each is recognized.

mod clocks;
mod go_test_json;
mod jepsen;
mod reports;
mod server;

pub(crate) use self::go_test_json::TEST_JSON;
use self::server::{etcd, etcd_trace, hashicorp, tikv};
use crate::format::Format;
use crate::origin::Origin;
use crate::prefix::{self, Line};
use crate::rules::Rule;
use crate::syntax::{console, dslogs, env_logger, go_log, structured};
use crate::text::lines_of;
use crate::writers::wrapped::Wrapped;
use crate::{go, print};

/// All formats. The first that recognizes a file reads it, so specific formats precede the print logs.
pub const FORMATS: &[Format] = &[
    TEST_JSON,
    // Servers and histories.
    clocks::FORMAT,
    jepsen::LOG,
    jepsen::FORMAT,
    etcd_trace::FORMAT,
    tikv::FORMAT,
    etcd::FORMAT,
    hashicorp::FORMAT,
    // Print logs.
    DUMP,
    RACE,
    print_log("tracing-json", "tracing-subscriber JSON", |head| head.lines().any(structured::is_tracing_record)),
    print_log("json-log", "JSON logs, such as those of slog, zap, zerolog and logrus", |head| {
        structured::is_json_log(head) || head.lines().next().and_then(Wrapped::parse).is_some()
    }),
    print_log("key-value-log", "key=value logs, such as those of slog and logrus", |head| {
        head.lines().any(structured::is_record_of_pairs)
    }),
    print_log("env-logger", "env_logger", |head| lines(head).any(|line| env_logger::parse(line.bare).is_some())),
    print_log("tracing", "console logs, such as those of tracing, slog, zap, zerolog and logrus", |head| {
        lines(head).any(|line| console::parse(line).is_some())
    }),
    print_log("dslogs", "dslogs", |head| lines(head).any(|line| dslogs::parse(line.raw).is_some())),
    print_log("go-log", "lines with a time, such as those of DPrintf, Go's log, klog, log4j and syslog", |head| {
        lines(head).filter_map(go_log::parse).any(|record| record.time.is_some())
    }),
    PLAIN,
];

pub(crate) const DUMP: Format = print_log("go-dump", "Go goroutine dumps and panics", |head| {
    head.lines().map(prefix::strip).any(go::dump::is_header)
});

pub(crate) const RACE: Format =
    print_log("go-race", "Go race reports", |head| head.lines().map(prefix::strip).any(go::race::is_header));

/// Lines without a known prefix.
pub(crate) const PLAIN: Format = print_log("test-output", "output of `go test`, `cargo test` and nextest", |head| {
    head.lines().map(prefix::strip).any(print::is_marker)
});

/// All print logs share one parser, because a file often mixes them with the output of tests.
const fn print_log(name: &'static str, description: &'static str, recognizes: fn(&str) -> bool) -> Format {
    Format { name, description, recognizes, parser: reports::print_log }
}

fn lines(head: &str) -> impl Iterator<Item = Line<'_>> {
    head.lines().map(|line| Line::new(line.trim()))
}

/// The name of the format whose files must be read together: see [`Origin::clock_logs`].
pub const VECTOR_CLOCKS: &str = clocks::FORMAT.name;

/// How many leading bytes of a file [`detect`] needs.
pub const HEAD: usize = 64 << 10;

/// Returns the format of a file that starts with `head`. Text in no known format is accepted if a rule matches it.
pub fn detect(head: &[u8], rules: &[Rule]) -> Option<&'static Format> {
    let head = lines_of(&head[..head.len().min(HEAD)]);
    let matched = || head.lines().any(|line| rules.iter().any(|rule| rule.is_match(line)));
    FORMATS.iter().find(|format| (format.recognizes)(&head)).or_else(|| matched().then_some(&PLAIN))
}

/// The format of a file that is neither a trace nor recognized by [`detect`], if it is still a log: by its name, or
/// because its lines begin with peers, levels or containers.
pub fn detect_bare_log(head: &[u8], origin: &Origin) -> Option<&'static Format> {
    let head = lines_of(head);
    let text = head.trim_start();
    // A damaged trace must stay an error.
    if text.is_empty() || text.contains('\0') || text.contains("\"peerscope\"") {
        return None;
    }
    let is_json = text.starts_with("{\"") || text.starts_with("[{") || matches!(text.lines().next(), Some("{" | "["));
    let is_log = if is_json {
        origin.is_named_log() && text.lines().next().is_some_and(structured::is_plain_object)
    } else {
        origin.is_named_log() || origin.is_node() || print::is_log(text)
    };
    is_log.then_some(&PLAIN)
}
