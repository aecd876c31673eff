//! Prints a program's lines on its stderr while it runs, with or without a trace.
//!
//! A line is first composed as a [`Text`], which runs the user's `Display` and `Debug` implementations. No lock is held
//! at that time, so those may panic or print lines of their own.

mod silence;
mod terminal;
mod text;

use std::fmt;
use std::panic::PanicHookInfo;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use peerscope_format::filter::{Filter, Level, Wanted};
use peerscope_format::print::{self, Columns, Line, Seconds};
use peerscope_format::value::{Value, ValueRef};
use peerscope_format::vocabulary::Kind;

use self::silence::Silence;
pub(crate) use self::text::Text;
use crate::recording::arg::decoded::Decoded;
use crate::recording::arg::{Args, ToArg};
use crate::recording::context::peer::{InScope, PeerId};
use crate::recording::context::scope::{self, Scope};
use crate::recording::globals;
use crate::recording::site::Site;

/// The environment variable that prints a program's lines on its stderr; see [`print_log`].
pub(crate) const LOG_VARIABLE: &str = "PEERSCOPE_LOG";

/// Prints the program's lines on stderr from now on, each with its time, peer, term, level and topic.
///
/// It prints the lines of [`dprintf!`](crate::dprintf) and those that Peerscope's layer or bridges take in, as well as
/// changes of role, restarts, stops, violated invariants and panics. It needs no subscriber and no trace. `cargo test` captures the output.
///
/// `options` is a list with commas. It may have the word `columns`, for a column for each peer, and the parts of a
/// [filter](crate::Builder::filter). If the filter names a topic such as `vote` or `rpc`, the events of that topic are
/// printed too. `""`, `"1"` and `"on"` give the defaults; `"0"` and `"off"` print nothing.
///
/// The environment variable `PEERSCOPE_LOG` overrides `options`, and also works without this call. Only the first call
/// has an effect, so each test can make it. Without the feature `record`, nothing is printed.
///
/// ```
/// peerscope::print_log("columns");
/// let peer = peerscope::Peer::new(0);
/// peerscope::role!(peer, "candidate", 1);
/// peerscope::dprintf!(peer, vote, "asks {} peers", 2);
/// ```
pub fn print_log(options: &str) {
    if cfg!(feature = "record") {
        match from_environment() {
            Some(options) => start(Source::Variable, &options),
            None => start(Source::Call, options),
        }
    }
}

/// Where the printer's options come from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    Variable,
    Call,
}

impl Source {
    fn name(self) -> &'static str {
        match self {
            Source::Variable => LOG_VARIABLE,
            Source::Call => "print_log",
        }
    }
}

/// The printer of this process.
pub(crate) struct Printer {
    filter: Filter,
    has_columns: bool,
    wraps: bool,
    has_color: bool,
    start: Instant,
    silence: Silence,
}

/// It holds `None` if the options turn printing off.
static PRINTER: OnceLock<Option<Printer>> = OnceLock::new();
/// Whether it is known that nothing is printed. A call site checks only this.
static IS_OFF: AtomicBool = AtomicBool::new(false);

/// Returns the printer, if lines are printed. The first call starts it if `PEERSCOPE_LOG` is set.
#[inline(always)]
pub(crate) fn printer() -> Option<&'static Printer> {
    if may_print() { decide() } else { None }
}

/// Whether lines may be printed; [`printer`] gives the definite answer.
#[inline(always)]
pub(crate) fn may_print() -> bool {
    cfg!(feature = "record") && !IS_OFF.load(Ordering::Relaxed)
}

/// Returns the printer if it has already started. Unlike [`printer`], it never starts it.
pub(crate) fn started() -> Option<&'static Printer> {
    PRINTER.get()?.as_ref()
}

fn from_environment() -> Option<String> {
    let options = std::env::var_os(LOG_VARIABLE).filter(|options| !options.is_empty())?;
    Some(options.to_string_lossy().into_owned())
}

#[cold]
fn decide() -> Option<&'static Printer> {
    if PRINTER.get().is_none()
        && let Some(options) = from_environment()
    {
        start(Source::Variable, &options);
    }
    if started().is_none() {
        // Set the flag and then look again, because another thread may be calling `print_log`.
        IS_OFF.swap(true, Ordering::SeqCst);
        IS_OFF.fetch_and(started().is_none(), Ordering::SeqCst);
    }
    started()
}

/// Starts the printer, unless that is decided already.
fn start(source: Source, options: &str) {
    let (printer, troubles) = Printer::parse(options);
    let is_on = printer.is_some();
    let is_first = PRINTER.set(printer).is_ok();
    if started().is_some() {
        IS_OFF.swap(false, Ordering::SeqCst);
    }
    if !is_first || !is_on {
        return;
    }
    for trouble in troubles {
        terminal::write(&format!("peerscope: {}: {}\n", source.name(), peerscope_format::escape::escape(&trouble)));
    }
    // A call is part of the program, and may well select lines that most runs lack.
    if source == Source::Variable
        && let Some(printer) = started()
    {
        printer.silence.watch();
        silence::at_exit(explain_silence);
    }
    globals::ask_layer_again();
    globals::wrap_panic_hook(|panic, before| {
        print_panic(panic);
        before(panic);
    });
}

extern "C" fn explain_silence() {
    if let Some(printer) = started() {
        printer.silence.explain();
    }
}

impl Printer {
    /// Returns `None` if `options` turn printing off. Also returns a message for each invalid part.
    fn parse(options: &str) -> (Option<Printer>, Vec<String>) {
        if matches!(options.trim(), "0" | "false" | "no" | "off") {
            return (None, Vec::new());
        }
        let parts = || options.split(',').map(str::trim);
        let is_switch = |part: &str| matches!(part, "1" | "true" | "yes" | "on" | "columns" | "wrap");
        let of_filter: Vec<&str> = parts().filter(|part| !is_switch(part)).collect();
        let (filter, troubles) = Filter::parse(&of_filter.join(","));
        let printer = Printer {
            filter,
            has_columns: parts().any(|part| part == "columns" || part == "wrap"),
            wraps: parts().any(|part| part == "wrap"),
            has_color: terminal::has_color(),
            start: Instant::now(),
            silence: Silence::new(options),
        };
        (Some(printer), troubles)
    }

    /// Whether a line of this topic and level is printed for any peer.
    pub(crate) fn may_want(&self, topic: &str, level: Level) -> bool {
        self.note_choice(topic, self.filter.wanted(topic, level) != Wanted::Never)
    }

    /// Returns `is_wanted`, and remembers the topic otherwise.
    fn note_choice(&self, topic: &str, is_wanted: bool) -> bool {
        if !is_wanted {
            self.silence.pass_over(topic, self.start);
        }
        is_wanted
    }

    /// Whether events of this kind are printed for any peer.
    pub(crate) fn may_want_kind(&self, kind: Kind) -> bool {
        self.may_want_event(kind, kind.topic(), Level::of(kind))
    }

    /// Most events would bury the user's own lines, so the filter must name their topic.
    pub(crate) fn may_want_event(&self, kind: Kind, topic: &str, level: Level) -> bool {
        let is_violation = kind == Kind::Invariant && level == Level::Warn;
        let is_eligible = kind == Kind::Role || is_violation || self.filter.names_topic(topic);
        self.note_choice(topic, is_eligible) && self.may_want(topic, level)
    }

    /// Whether a line of this topic and level is printed in `scope`.
    pub(crate) fn wants(&self, topic: &str, level: Level, scope: &Scope) -> bool {
        self.note_choice(topic, self.filter.wants(topic, level, scope.peer.as_ref()))
    }

    /// Prints a line, if the filter selects it.
    pub(crate) fn line(&self, scope: &Scope, topic: &str, level: Level, text: &Text) {
        if self.wants(topic, level, scope) {
            self.silence.end();
            self.print(scope, Some(topic), level, text);
        }
    }

    /// Gives the members of a starting peer their columns, and prints a restart.
    pub(crate) fn peer_starts(&self, scope: &Scope, members: &[Value]) {
        if self.has_columns {
            let is_shown = |peer: &&Value| self.filter.wants_peer(peer);
            self.with_columns(scope, |columns| {
                for peer in members.iter().chain(&scope.peer).filter(is_shown) {
                    columns.add_peer(&PeerId::text_of(peer));
                }
            });
        }
        if scope.incarnation > 0 {
            self.change(scope, Kind::PeerStart, "restarted");
        } else if self.filter.names_topic(Kind::PeerStart.topic()) {
            self.change(scope, Kind::PeerStart, "started");
        }
    }

    /// Prints a word such as `leader` or `killed`, without a topic.
    pub(crate) fn change(&self, scope: &Scope, kind: Kind, word: &str) {
        if self.wants(kind.topic(), Level::of(kind), scope) {
            self.silence.end();
            self.print(scope, None, Level::of(kind), &Text::new(format_args!("{word}")));
        }
    }

    fn print(&self, scope: &Scope, topic: Option<&str>, level: Level, text: &Text) {
        let peer = scope.peer.as_ref().map(PeerId::text_of);
        let term = text.term().or(scope.encoded_term().checked_sub(1));
        let line = Line {
            peer: peer.as_deref(),
            term,
            next_term: None,
            is_term_guessed: false,
            topic,
            level: Some(level),
            message: text.as_str(),
        };
        let time = Seconds(self.start.elapsed().as_nanos() as u64);
        let mut out = String::with_capacity(128 + line.message.len());
        if self.has_columns {
            self.with_columns(scope, |columns| columns.print(time, &line, &mut out));
        } else {
            print::row(time, &line, self.has_color, &mut out);
        }
        terminal::write(&out);
    }

    /// Each test has its own columns, because its output is captured apart from that of others.
    fn with_columns(&self, scope: &Scope, run: impl FnOnce(&mut Columns)) {
        let new = || terminal::columns(self.wraps, self.has_color);
        run(globals::columns().entry(scope.test.clone()).or_insert_with(new));
    }
}

/// Returns the term that the value of a line's `{term}` states.
pub fn term_in(value: &(impl ToArg + ?Sized)) -> Option<u64> {
    let mut term = None;
    Decoded::of(&(value.to_arg(),)).each(|_, value| term = print::term_of(value));
    term
}

/// Prints a line of [`dprintf!`](crate::dprintf) that may state its `term`. `values` are those that `message` does not show.
#[cold]
pub fn print_line<A: Args>(
    site: &Site,
    peer: &impl InScope,
    term: Option<u64>,
    message: fmt::Arguments<'_>,
    names: &[&str],
    values: A,
) {
    let Some(printer) = started() else { return };
    let mut text = Text::new(message).with_term(term);
    Decoded::of(&values).each(|place, value| text.field(names[place], value));
    if let Some(spans) = globals::span_fields() {
        text.span_fields(&spans, |name| site.names().contains(&name));
    }
    peer.with_scope(|scope| printer.line(scope.scope(), site.topic(), site.level(), &text));
}

/// Prints an event of a macro such as [`role!`](crate::role).
#[cold]
pub fn print_event<A: Args>(site: &Site, peer: &impl InScope, values: A) {
    let values = Decoded::of(&values);
    peer.with_scope(|scope| print_decoded(site, scope.scope(), &values));
}

fn print_decoded(site: &Site, scope: &Scope, values: &Decoded) {
    let Some(printer) = started() else { return };
    let is_role = site.kind() == Kind::Role;
    let mut text = Text::new(format_args!("{}", if is_role { "" } else { site.kind_name() }));
    values.each(|place, value| match (site.names()[place], value) {
        ("role", role) if is_role => text.message(format_args!("{role}")),
        // An absent field. A null vote says something: the peer has none.
        (name, ValueRef::Null) if !matches!(name, "for" | "vote") => {}
        (name, value) => text.field(name, value),
    });
    // Many programs become followers again at each heartbeat.
    let is_repeated = is_role && !scope.note_printed_role(text.as_str());
    if !is_repeated && printer.wants(site.topic(), site.level(), scope) {
        printer.silence.end();
        printer.print(scope, None, site.level(), &text);
    }
}

/// Prints a panic with its peer and term, whatever the filter says.
fn print_panic(panic: &PanicHookInfo<'_>) {
    let Some(printer) = started() else { return };
    let text = Text::new(format_args!("panicked: {}", panic.payload_as_str().unwrap_or("(no message)")));
    scope::with_current(|scope| printer.print(scope, None, Level::Error, &text));
}
