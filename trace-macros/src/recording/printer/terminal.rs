//! The stream that the printer writes to: stderr, or the buffer in which `cargo test` captures it.

use std::io::{self, IsTerminal, Write};

use peerscope_format::print::{Columns, LongLines, Seconds, wants_color};

use crate::recording::context::harness::is_test_program;

/// The width of a stream that is no terminal.
const DEFAULT_WIDTH: usize = 120;
/// Bounds the padding that a mistaken `COLUMNS` can cause.
const MAX_WIDTH: usize = 1000;

/// Writes whole lines with one call, so that those of other threads and processes do not cut into them.
pub(super) fn write(lines: &str) {
    if is_test_program() {
        // The test harness captures only this macro.
        eprint!("{lines}");
    } else {
        // The macro would panic if the reader has gone, as `head` does.
        let _ = io::stderr().write_all(lines.as_bytes());
    }
}

/// Whether the lines end up on a terminal that wants colors.
pub(super) fn has_color() -> bool {
    // The test harness shows captured lines on its stdout.
    let may_be_redirected = is_test_program() && !io::stdout().is_terminal();
    wants_color(io::stderr().is_terminal() && !may_be_redirected)
}

/// Returns empty columns that fit the terminal. `wraps` says whether a long line continues in further rows.
pub(super) fn columns(wraps: bool, has_color: bool) -> Columns {
    let of_variable = std::env::var("COLUMNS").ok().and_then(|width| width.parse().ok());
    let width = of_variable.or_else(width_of_terminal);
    let long_lines = match width {
        _ if wraps => LongLines::Wrapped,
        Some(_) => LongLines::Cut,
        None => LongLines::Whole,
    };
    let width = width.unwrap_or(DEFAULT_WIDTH).min(MAX_WIDTH);
    Columns::new(Seconds::HEADING, width, has_color).with_long_lines(long_lines)
}

#[cfg(all(unix, feature = "record"))]
fn width_of_terminal() -> Option<usize> {
    let mut size = libc::winsize { ws_row: 0, ws_col: 0, ws_xpixel: 0, ws_ypixel: 0 };
    // SAFETY: this request writes one `winsize`. If it fails, the width stays 0.
    unsafe { libc::ioctl(libc::STDERR_FILENO, libc::TIOCGWINSZ, &raw mut size) };
    (size.ws_col > 0).then_some(usize::from(size.ws_col))
}

#[cfg(not(all(unix, feature = "record")))]
fn width_of_terminal() -> Option<usize> {
    None
}
