//! The value that is followed, and the rule for when a string has it.

use std::fmt;

/// A longer string is shown as the part around the value.
const MAX_SHOWN: usize = 72;
/// How many characters that part has on each side.
const CONTEXT: usize = 16;

/// A string, or an integer, which also stands for its digits in a string.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sought {
    text: String,
    number: Option<i128>,
}

impl Sought {
    /// Reads a value as a user writes it. In double quotes, digits are only a string.
    pub fn parse(word: &str) -> Result<Sought, String> {
        let quoted = word.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
        let text = quoted.unwrap_or(word);
        if text.is_empty() {
            return Err("expected a string that is not empty, or an integer".into());
        }
        let number = word.parse::<i128>().ok().filter(|number| number.to_string() == word);
        Ok(Sought { text: text.into(), number })
    }

    /// The string, or the digits.
    pub fn text(&self) -> &str {
        &self.text
    }

    pub(super) fn is_number(&self) -> bool {
        self.number.is_some()
    }

    pub(super) fn equals(&self, number: impl Into<i128>) -> bool {
        self.number == Some(number.into())
    }

    /// Whether `text` has the value. A longer number does not count, so `v260` lacks `v26`.
    pub(super) fn is_in(&self, text: &str) -> bool {
        // Nearly all texts lack it, and `contains` is several times as fast as a search for the position.
        text.contains(&self.text) && self.positions(text).next().is_some()
    }

    /// Whether the value begins in `left` and ends in `right`, once they are joined.
    pub(super) fn is_across(&self, left: &str, right: &str) -> bool {
        let tail = self.tail(left);
        let seam = [tail, self.head(right)].concat();
        let crosses = |start: usize| start < tail.len() && tail.len() < start + self.text.len();
        seam.contains(&self.text) && self.positions(&seam).any(crosses)
    }

    /// Replaces the middle of a long `text` by `…`. What remains is enough for [`Sought::is_across`].
    pub(super) fn ends_of(&self, text: String) -> String {
        if text.len() <= MAX_SHOWN + 2 * self.text.len() {
            return text;
        }
        format!("{}…{}", self.head(&text), self.tail(&text))
    }

    /// The start of `text`, at least as long as the value.
    fn head<'a>(&self, text: &'a str) -> &'a str {
        let end = (self.text.len()..text.len()).find(|at| text.is_char_boundary(*at));
        &text[..end.unwrap_or(text.len())]
    }

    /// The end of `text`, at least as long as the value.
    fn tail<'a>(&self, text: &'a str) -> &'a str {
        let start = (0..=text.len().saturating_sub(self.text.len())).rfind(|at| text.is_char_boundary(*at));
        &text[start.unwrap_or(0)..]
    }

    fn positions(&self, text: &str) -> impl Iterator<Item = usize> {
        let is_digit = |it: char| it.is_ascii_digit();
        text.match_indices(&self.text).map(|(start, _)| start).filter(move |start| {
            let continues_before = self.text.starts_with(is_digit) && text[..*start].ends_with(is_digit);
            let continues_after =
                self.text.ends_with(is_digit) && text[start + self.text.len()..].starts_with(is_digit);
            !continues_before && !continues_after
        })
    }

    /// `text` in quotes. Of a long one, it gives the part around the value, the length, and how often it has the value.
    pub(super) fn quote(&self, text: &str) -> String {
        if text.len() <= MAX_SHOWN.max(self.text.len()) {
            return format!("{text:?}");
        }
        let (start, end) = match self.positions(text).next().or_else(|| text.find(&self.text)) {
            Some(start) => (start, start + self.text.len()),
            None => (text.len(), text.len()),
        };
        let from = text[..start].char_indices().rev().take(CONTEXT).last().map_or(start, |(at, _)| at);
        let to = text[end..].char_indices().nth(CONTEXT).map_or(text.len(), |(at, _)| end + at);
        let before = if from > 0 { "…" } else { "" };
        let after = if to < text.len() { "…" } else { "" };
        let part = format!("{before}{}{after}", &text[from..to]);
        let mut remarks = Vec::new();
        // The length of a string with unknown parts is unknown too.
        if !text.contains('…') {
            remarks.push(format!("{} bytes", text.len()));
        }
        if let times @ 2.. = self.positions(text).count() {
            remarks.push(format!("with it {times} times"));
        }
        if remarks.is_empty() { format!("{part:?}") } else { format!("{part:?} ({})", remarks.join(", ")) }
    }
}

impl fmt::Display for Sought {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_number() { f.write_str(&self.text) } else { write!(f, "{:?}", self.text) }
    }
}
