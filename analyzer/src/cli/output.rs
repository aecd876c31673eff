//! Buffered standard output, and the choice of color.

pub(super) mod backup;
#[cfg(all(test, feature = "schema"))]
mod schema;

use std::io::{self, BufWriter, IsTerminal, StdoutLock, Write};
use std::sync::OnceLock;

use clap::ColorChoice;
use peerscope_report::report::Style;
use peerscope_search::results::{Exit, Format, Results};

use super::Failure;

type Output = BufWriter<StdoutLock<'static>>;

static COLOR: OnceLock<ColorChoice> = OnceLock::new();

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

/// Prints the results of a command that has run tests, and returns its exit status.
pub(crate) fn report(results: Results<'_>, format: Format) -> Result<Exit, Failure> {
    print(results.exit(), |out| results.write(format, out))
}

/// Applies `--color` to all later output.
pub(crate) fn set_color(choice: ColorChoice) {
    COLOR.get_or_init(|| choice);
}

/// The style for stdout.
pub(crate) fn style() -> Style {
    style_of(&io::stdout())
}

pub(crate) fn style_of(stream: &impl IsTerminal) -> Style {
    match COLOR.get() {
        Some(ColorChoice::Always) => Style::Coloured,
        Some(ColorChoice::Never) => Style::Plain,
        _ => Style::of(stream),
    }
}
