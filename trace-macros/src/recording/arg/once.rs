//! Formats a value at most once, however many of the trace, the printer and a subscriber get it.
//!
//! Some values can be formatted only once, such as that of `Itertools::format`, and others change between two calls.

use std::cell::OnceCell;
use std::fmt;

use super::newtype::text;
use super::{Arg, Formatted, Typed};
use crate::recording::printer::may_print;

/// A value with its format, which is applied when the text is first needed.
///
/// Its `Display` and `Debug` both write that text, and ignore any further format such as a width.
pub struct FormatsOnce<'a> {
    value: fmt::Arguments<'a>,
    /// The text for the trace, which needs no allocation, and may be shortened.
    recorded: OnceCell<Formatted>,
    /// The whole text.
    text: OnceCell<String>,
}

impl<'a> FormatsOnce<'a> {
    /// Formats nothing yet.
    pub(crate) fn new(value: fmt::Arguments<'a>) -> Self {
        FormatsOnce { value, recorded: OnceCell::new(), text: OnceCell::new() }
    }

    pub(crate) fn text(&self) -> &str {
        if let Some(literal) = self.value.as_str() {
            return literal;
        }
        self.text.get_or_init(|| match self.recorded.get() {
            // If that were shortened, `format_for_trace` would have kept the whole text.
            Some(recorded) => recorded.with(str::to_owned),
            None => text(self.value),
        })
    }

    fn format_for_trace(&self) -> Formatted {
        if let Some(text) = self.text.get() {
            return Formatted::new(format_args!("{text}"));
        }
        let may_be_shown = may_print() || may_have_subscriber();
        let (recorded, whole) = Formatted::with_whole_text(self.value, may_be_shown);
        if let Some(whole) = whole {
            self.text.get_or_init(|| whole);
        }
        recorded
    }
}

impl fmt::Display for FormatsOnce<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.text())
    }
}

impl fmt::Debug for FormatsOnce<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.text())
    }
}

/// A value of a line, or one of an event's own fields.
pub trait ToArg {
    /// Returns it in the form in which it is recorded.
    fn to_arg(&self) -> impl Arg;
}

impl<T: Typed + ?Sized> ToArg for T {
    #[inline(always)]
    fn to_arg(&self) -> impl Arg {
        self
    }
}

impl ToArg for FormatsOnce<'_> {
    fn to_arg(&self) -> impl Arg {
        self.recorded.get_or_init(|| self.format_for_trace())
    }
}

/// The whole message of a line that has too many values to record each.
impl ToArg for fmt::Arguments<'_> {
    fn to_arg(&self) -> impl Arg {
        Formatted::new(*self)
    }
}

#[cfg(feature = "tracing")]
fn may_have_subscriber() -> bool {
    use tracing::level_filters::LevelFilter;
    LevelFilter::current() != LevelFilter::OFF
}

#[cfg(not(feature = "tracing"))]
fn may_have_subscriber() -> bool {
    false
}
