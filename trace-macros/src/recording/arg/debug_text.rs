//! Reads the text that a derived `Debug` writes, such as `Vote { term: Term(7), granted: true }`.
//!
//! JSON has the same brackets, commas and quotes, so it is read too. No text causes a panic.

/// Finds the brackets and commas that are outside strings and character literals, with their positions.
pub(crate) fn punctuation(text: &str) -> impl Iterator<Item = (usize, u8)> {
    let bytes = text.as_bytes();
    let mut next = 0;
    let mut is_quoted = false;
    std::iter::from_fn(move || {
        loop {
            let at = next;
            next += 1;
            match bytes.get(at..)? {
                [b'\\', ..] => next += 1,
                [b'"', ..] => is_quoted = !is_quoted,
                _ if is_quoted => {}
                [b'\'', b'\\', _, b'\'', ..] => next += 3,
                [b'\'', _, b'\'', ..] => next += 2,
                [mark @ (b'(' | b'[' | b'{' | b')' | b']' | b'}' | b','), ..] => return Some((at, *mark)),
                _ => {}
            }
        }
    })
}

/// A struct, a variant with data, a tuple or a collection.
pub(crate) struct Compound<'a> {
    /// What precedes the bracket. It may be empty.
    pub(crate) name: &'a str,
    /// The opening bracket.
    pub(crate) bracket: u8,
    pub(crate) items: Vec<&'a str>,
}

impl<'a> Compound<'a> {
    /// Returns `None` unless the whole text is one compound value.
    pub(crate) fn parse(text: &'a str) -> Option<Self> {
        let mut marks = punctuation(text);
        let Some((open, bracket @ (b'(' | b'[' | b'{'))) = marks.next() else { return None };
        let mut compound = Compound { name: text[..open].trim(), bracket, items: Vec::new() };
        let mut start = open + 1;
        let mut depth = 0_usize;
        for (at, mark) in marks {
            match mark {
                b'(' | b'[' | b'{' => depth += 1,
                b',' if depth > 0 => {}
                _ if depth > 0 => depth -= 1,
                _ => {
                    let item = text[start..at].trim();
                    if !item.is_empty() {
                        compound.items.push(item);
                    }
                    start = at + 1;
                    if mark != b',' {
                        return text[start..].trim().is_empty().then_some(compound);
                    }
                }
            }
        }
        None
    }

    /// Returns the name and value of each field of a struct, or of a map whose keys are names.
    pub(crate) fn fields(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let items = if self.bracket == b'{' { &self.items[..] } else { &[] };
        items.iter().filter_map(|item| {
            let (name, value) = item.split_once(':')?;
            Some((name_in(name)?, value.trim()))
        })
    }

    /// Returns the content of `Name(content)` or `Name { field: content }`.
    pub(crate) fn only_value(&self) -> Option<&'a str> {
        match (self.bracket, &self.items[..]) {
            _ if self.name.is_empty() => None,
            (b'(', [value]) => Some(value),
            (b'{', [_]) => self.fields().next().map(|(_, value)| value),
            _ => None,
        }
    }
}

/// Returns the text without its quotes, if it is a short name such as `term`, `Heartbeat` or `"request-vote"`.
fn name_in(text: &str) -> Option<&str> {
    const LONGEST: usize = 64;
    let name = unquoted(text.trim());
    let is_part = |letter: char| letter.is_alphanumeric() || matches!(letter, '_' | '-');
    let is_name = name.len() <= LONGEST && name.starts_with(char::is_alphabetic) && name.chars().all(is_part);
    is_name.then_some(name)
}

/// Removes the quotes of a string.
pub(crate) fn unquoted(text: &str) -> &str {
    text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(text)
}

/// Returns the content of `text` if it shows a newtype that is part of the type `type_name`.
///
/// An enum's variant looks the same, but `Server(1)` and `Client(1)` are different values.
pub(crate) fn newtype_content<'a>(text: &'a str, type_name: &str) -> Option<&'a str> {
    let compound = Compound::parse(text)?;
    let mut names = type_name.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    if names.any(|name| name == compound.name) { compound.only_value() } else { None }
}

/// Reads a decimal number, which may have a label, as in `7`, `T7` or `term 7`.
///
/// Only these labels count, because other letters may be digits (`f3`) or a second value (`b7`).
pub(crate) fn labeled_number(text: &str) -> Option<u64> {
    const LABELS: [&str; 10] = ["", "t", "i", "term", "index", "idx", "epoch", "view", "round", "ballot"];
    let (label, digits) = text.split_at(text.find(|letter: char| letter.is_ascii_digit())?);
    let label = label.trim_end_matches([' ', ':', '=', '#', '@']);
    if LABELS.iter().any(|known| known.eq_ignore_ascii_case(label)) { digits.parse().ok() } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn punctuation_in_strings_and_characters_is_text() {
        let text = r#"A { s: "\"}, (", c: ',', q: '"', e: '\'', list: [1, (2, 3)] }"#;
        let fields: Vec<_> = Compound::parse(text).unwrap().fields().map(|(name, _)| name).collect();
        assert_eq!(fields, ["s", "c", "q", "e", "list"]);
    }

    #[test]
    fn only_an_unmistakable_number_is_read() {
        for text in ["7", "T7", "t007", "#7", "term 7", "Term: 7", "I7"] {
            assert_eq!(labeled_number(text), Some(7), "{text}");
        }
        for text in ["", "T", "-7", "T-7", "7.2", "T7/N3", "0x7", "Tf7", "7ms", "18446744073709551616"] {
            assert_eq!(labeled_number(text), None, "{text}");
        }
    }

    #[test]
    fn a_variant_is_not_a_newtype() {
        assert_eq!(newtype_content("Id { value: 1 }", "alloc::sync::Arc<app::Id>"), Some("1"));
        assert_eq!(newtype_content("Server(1)", "app::Id"), None);
        assert_eq!(newtype_content("Id(1, 2)", "app::Id"), None);
        assert_eq!(newtype_content("Id(1) + 1", "app::Id"), None);
    }
}
