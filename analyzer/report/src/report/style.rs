//! The writer through which all text reports are printed. It escapes everything, because text from a trace is
//! untrusted, and adds color only on request.

use std::fmt::Display;
use std::io::{self, IsTerminal, Write};

use peerscope_detect::finding::Severity;
use peerscope_format::print;
use textwrap::WordSplitter;

use super::escape::{Escaped, escape};

/// Whether text output uses color.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    /// No color.
    Plain,
    /// ANSI colors.
    Coloured,
}

impl Style {
    /// Uses color on a terminal, unless `NO_COLOR` is set or the terminal is `dumb`.
    pub fn of(stream: &impl IsTerminal) -> Style {
        if print::wants_color(stream.is_terminal()) { Style::Coloured } else { Style::Plain }
    }
}

/// The role of a piece of text, which determines its color.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ink {
    /// Ordinary text.
    Plain,
    /// A heading, or what a line is about.
    Strong,
    /// Secondary details.
    Faint,
    /// A problem of this severity.
    Of(Severity),
    /// A good result.
    Good,
    /// A peer's colour, by its number.
    Peer(usize),
    /// One of the terminal's 256 colors.
    Color(u8),
}

impl Ink {
    fn style(self) -> anstyle::Style {
        use anstyle::AnsiColor as Colour;
        let coloured = |colour: Colour| anstyle::Style::new().fg_color(Some(colour.into()));
        match self {
            Ink::Plain => anstyle::Style::new(),
            Ink::Strong => anstyle::Style::new().bold(),
            Ink::Faint => anstyle::Style::new().dimmed(),
            Ink::Of(Severity::Error) => coloured(Colour::Red).bold(),
            Ink::Of(Severity::Warning) => coloured(Colour::Yellow).bold(),
            Ink::Of(Severity::Info) => coloured(Colour::Cyan),
            Ink::Good => coloured(Colour::Green),
            Ink::Color(color) => anstyle::Ansi256Color(color).on_default(),
            Ink::Peer(number) => {
                const COLOURS: [Colour; 6] =
                    [Colour::Cyan, Colour::Magenta, Colour::Green, Colour::Yellow, Colour::Blue, Colour::BrightRed];
                coloured(COLOURS[number % COLOURS.len()])
            }
        }
    }
}

/// Writes pieces of text. It writes line ends itself and escapes those inside a piece, so that a string from a trace
/// cannot forge a line of the report.
pub struct Pen<'o> {
    out: &'o mut dyn Write,
    style: Style,
}

impl<'o> Pen<'o> {
    /// A pen that writes to `out`.
    pub fn new(out: &'o mut dyn Write, style: Style) -> Self {
        Pen { out, style }
    }

    /// Writes `piece`, escaped for a terminal.
    pub fn put(&mut self, ink: Ink, piece: impl Display) -> io::Result<()> {
        if self.style == Style::Plain || ink == Ink::Plain {
            return write!(self.out, "{}", Escaped(piece));
        }
        let style = ink.style();
        write!(self.out, "{style}{}{style:#}", Escaped(piece))
    }

    /// As [`Pen::put`], and much faster.
    #[inline]
    pub(crate) fn put_text(&mut self, ink: Ink, text: &str) -> io::Result<()> {
        self.put_own(ink, &escape(text))
    }

    /// As [`Pen::put_text`], for a text that has been escaped or is not from a trace.
    #[inline]
    pub(crate) fn put_own(&mut self, ink: Ink, text: &str) -> io::Result<()> {
        if self.style == Style::Plain || ink == Ink::Plain {
            return self.out.write_all(text.as_bytes());
        }
        let style = ink.style();
        write!(self.out, "{style}{text}{style:#}")
    }

    /// Writes `piece` without color.
    pub fn plain(&mut self, piece: impl Display) -> io::Result<()> {
        self.put(Ink::Plain, piece)
    }

    /// Copies lines that another pen has written.
    pub fn copy(&mut self, lines: &str) -> io::Result<()> {
        self.out.write_all(lines.as_bytes())
    }

    /// Ends the line.
    pub fn end(&mut self) -> io::Result<()> {
        self.out.write_all(b"\n")
    }

    /// Writes `piece`, and ends the line.
    pub fn line(&mut self, ink: Ink, piece: impl Display) -> io::Result<()> {
        self.put(ink, piece)?;
        self.end()
    }

    /// Writes `text` wrapped at `width` characters. Continuation lines are indented by four more spaces.
    pub fn hanging(&mut self, ink: Ink, indent: usize, width: usize, text: &str) -> io::Result<()> {
        let lines = wrap(text, width.saturating_sub(indent));
        let Some((first, rest)) = lines.split_first() else { return Ok(()) };
        self.plain(format_args!("{:indent$}", ""))?;
        self.line(ink, first)?;
        self.paragraph(ink, indent + 4, width, &rest.join(" "))
    }

    /// Writes `text` in lines of at most `width` characters, all indented by `indent` blanks.
    pub fn paragraph(&mut self, ink: Ink, indent: usize, width: usize, text: &str) -> io::Result<()> {
        for line in wrap(text, width.saturating_sub(indent)) {
            self.plain(format_args!("{:indent$}", ""))?;
            self.line(ink, line)?;
        }
        Ok(())
    }
}

/// Escapes `text`, and wraps it at spaces into lines of at most `width` cells. A longer word gets a line of its own.
pub(crate) fn wrap(text: &str, width: usize) -> Vec<String> {
    let text = Vec::from_iter(escape(text).split_ascii_whitespace()).join(" ");
    // A name or a path stays in one piece, so that it can be copied.
    let options = textwrap::Options::new(width).break_words(false).word_splitter(WordSplitter::NoHyphenation);
    textwrap::wrap(&text, options).into_iter().filter(|line| !line.is_empty()).map(String::from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_wraps_at_spaces_by_its_width_on_a_terminal() {
        assert_eq!(wrap(" one  two double-vote a\nb", 7), ["one two", "double-vote", "a\\nb"]);
        assert_eq!(wrap("选举 超时 é ü", 7), ["选举", "超时 é", "ü"]);
        assert_eq!(wrap("", 7), [""; 0]);
    }

    #[test]
    fn no_piece_can_end_a_line_or_change_colours() {
        let mut out = Vec::new();
        let mut pen = Pen::new(&mut out, Style::Coloured);
        pen.line(Ink::Strong, "a\nerror: forged\x1b[0m").expect("writing to a Vec cannot fail");
        assert_eq!(String::from_utf8(out).expect("UTF-8"), "\x1b[1ma\\nerror: forged\\u{1b}[0m\x1b[0m\n");
    }

    #[test]
    fn long_text_is_broken_at_blanks() {
        assert_eq!(wrap("one two three", 7), ["one two", "three"]);
        assert_eq!(wrap("incomprehensible", 4), ["incomprehensible"]);
    }
}
