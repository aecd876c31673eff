//! Buffered standard output, and the choice of color.

pub(super) mod backup;

use std::cell::Cell;
use std::io::{self, BufWriter, IsTerminal, StdoutLock, Write};
use std::sync::OnceLock;

use clap::ColorChoice;
use peerscope_analyzer::report::Style;

use super::{Exit, Failure};

type Output = BufWriter<StdoutLock<'static>>;

static COLOR: OnceLock<ColorChoice> = OnceLock::new();

thread_local! {
    static IS_PLAIN: Cell<bool> = const { Cell::new(false) };
}

pub(crate) fn stdout() -> Output {
    BufWriter::with_capacity(64 << 10, io::stdout().lock())
}

/// Writes to stdout and returns `exit`, even if the reader closes the pipe early.
pub(crate) fn print(exit: Exit, write: impl FnOnce(&mut Output) -> io::Result<()>) -> Result<Exit, Failure> {
    let mut out = stdout();
    match write(&mut out).and_then(|()| out.flush()).map_err(Failure::from) {
        Ok(()) | Err(Failure::Pipe) => Ok(exit),
        Err(failure) => Err(failure),
    }
}

/// Returns what `write` writes, without colors.
pub(crate) fn plain(write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> String {
    let (mut text, before) = (Vec::new(), IS_PLAIN.replace(true));
    // Writing to memory does not fail.
    let _ = write(&mut text);
    IS_PLAIN.set(before);
    String::from_utf8_lossy(&text).into_owned()
}

/// Applies `--color` to all later output.
pub(crate) fn set_color(choice: ColorChoice) {
    COLOR.get_or_init(|| choice);
}

/// The style for stdout.
pub(crate) fn style() -> Style {
    if IS_PLAIN.get() { Style::Plain } else { style_of(&io::stdout()) }
}

pub(crate) fn style_of(stream: &impl IsTerminal) -> Style {
    match COLOR.get() {
        Some(ColorChoice::Always) => Style::Coloured,
        Some(ColorChoice::Never) => Style::Plain,
        _ => Style::of(stream),
    }
}
