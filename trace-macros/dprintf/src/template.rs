//! Parses the `format!`-style template of a `dprintf!` call.
//!
//! The parser finds only which arguments each placeholder uses. The compiler checks the rest of the syntax later. A
//! *place* here is a placeholder such as `{x:?}`.

/// A part of a template.
pub(crate) enum Piece {
    /// Literal text, with its braces still doubled.
    Text(String),
    Place(Place),
}

/// A placeholder. It refers to an argument by its name, or by its position in digits.
#[derive(PartialEq)]
pub(crate) struct Place {
    /// The argument that it shows.
    pub(crate) source: String,
    /// What follows the colon.
    format: Vec<Format>,
}

#[derive(PartialEq)]
enum Format {
    Text(String),
    /// The argument that gives a width or a precision.
    Count(String),
}

impl Place {
    /// The format of its value alone, such as `{:>4}`, if a reader of the trace can apply that. It cannot if the format
    /// has arguments, or depends on the type, as `{:x}` does for a negative number.
    pub(crate) fn recorded_format(&self) -> Option<String> {
        let [Format::Text(format)] = &self.format[..] else { return None };
        let depends_on_type = format.trim_end_matches('?').ends_with(['x', 'X', 'o', 'b', 'e', 'E', 'p']);
        // `{token:.4}` prints only the start of a string, so the trace must not have the rest.
        let has_precision = format[fill_length(format)..].contains('.');
        // A reader limits padding, because it does not trust the trace.
        let is_wide =
            format.split(|it: char| !it.is_ascii_digit()).any(|width| width.parse().is_ok_and(|it: u32| it > 99));
        let is_beyond_reader = is_wide || format.contains(['{', '}']);
        let is_plain = !depends_on_type && !has_precision && !is_beyond_reader;
        is_plain.then(|| if format.is_empty() { "{}".to_owned() } else { format!("{{:{format}}}") })
    }

    /// Returns its text, with the position that `number` gives to each argument.
    pub(crate) fn numbered(&self, number: &mut impl FnMut(&str) -> usize) -> String {
        let mut text = format!("{{{}:", number(&self.source));
        for part in &self.format {
            match part {
                Format::Text(part) => text.push_str(part),
                Format::Count(source) => text.push_str(&format!("{}$", number(source))),
            }
        }
        text + "}"
    }

    /// Parses what is between the braces. `next_position` yields the argument of a `{}` or a `.*`.
    fn parse(inner: &str, next_position: &mut impl FnMut() -> String) -> Place {
        let (name, mut rest) = inner.split_once(':').unwrap_or((inner, ""));
        rest = rest.trim_end();
        let after_fill = &rest[fill_length(rest)..];
        let mut start = rest.len() - after_fill.trim_start_matches(['<', '^', '>', '+', '-', '#']).len();
        // A zero is a flag, unless it is the position in `0$`.
        if rest[start..].starts_with('0') && !rest[start..].starts_with("0$") {
            start += 1;
        }
        let mut format = Vec::new();
        while let Some(end) = rest[start..].find(['$', '*']).map(|end| start + end) {
            let begin = rest[start..end].rfind('.').map_or(start, |dot| start + dot + 1);
            let source = if rest[end..].starts_with('*') { next_position() } else { rest[begin..end].to_owned() };
            format.extend([Format::Text(rest[..begin].to_owned()), Format::Count(source)]);
            rest = &rest[end + 1..];
            start = 0;
        }
        format.push(Format::Text(rest.to_owned()));
        let source = if name.trim().is_empty() { next_position() } else { name.trim().to_owned() };
        Place { source, format }
    }
}

/// The length of the fill character at the start of `format`, which can be any, as in `{:*^9}`.
fn fill_length(format: &str) -> usize {
    format.char_indices().nth(1).filter(|(_, align)| "<^>".contains(*align)).map_or(0, |(at, _)| at)
}

/// Parses a template, or returns an error message.
pub(crate) fn parse(text: &str) -> Result<Vec<Piece>, String> {
    let mut positions = 0_usize..;
    let mut next_position = || positions.next().unwrap_or_default().to_string();
    let mut pieces = Vec::new();
    let mut rest = text;
    while let Some(at) = rest.find(['{', '}']) {
        let is_doubled = rest[at..].starts_with("{{") || rest[at..].starts_with("}}");
        let (plain, behind) = rest.split_at(if is_doubled { at + 2 } else { at });
        pieces.push(Piece::Text(plain.to_owned()));
        rest = behind;
        if is_doubled {
            continue;
        }
        if rest.starts_with('}') {
            return Err("unmatched `}` in the template; write `}}` for a literal brace".into());
        }
        let unclosed = "unclosed `{` in the template; write `{{` for a literal brace";
        let mut end = rest.find([':', '}']).ok_or(unclosed)?;
        if rest[end..].starts_with(':') {
            end += 1 + fill_length(&rest[end + 1..]);
            end += rest[end..].find('}').ok_or(unclosed)?;
        }
        pieces.push(Piece::Place(Place::parse(&rest[1..end], &mut next_position)));
        rest = &rest[end + 1..];
    }
    pieces.push(Piece::Text(rest.to_owned()));
    Ok(pieces)
}

/// Returns the value of a string literal, given its source text. Returns `None` if it is not a string literal.
pub(crate) fn unquote(source: &str) -> Option<String> {
    if let Some(raw) = source.strip_prefix('r') {
        let inner = raw.trim_matches('#');
        return Some(inner.strip_prefix('"')?.strip_suffix('"')?.to_owned());
    }
    let inner = source.strip_prefix('"')?.strip_suffix('"')?;
    let mut out = String::new();
    let mut rest = inner.chars().peekable();
    while let Some(character) = rest.next() {
        if character != '\\' {
            out.push(character);
            continue;
        }
        match rest.next()? {
            'n' => out.push('\n'),
            'r' => out.push('\r'),
            't' => out.push('\t'),
            '0' => out.push('\0'),
            'x' => {
                let code: String = rest.by_ref().take(2).collect();
                out.push(char::from(u8::from_str_radix(&code, 16).ok()?));
            }
            'u' => {
                let code: String = rest.by_ref().skip(1).take_while(|digit| *digit != '}').collect();
                out.push(char::from_u32(u32::from_str_radix(&code.replace('_', ""), 16).ok()?)?);
            }
            // A line continuation, which skips the following whitespace.
            '\n' => while rest.next_if(|next| next.is_whitespace()).is_some() {},
            other => out.push(other),
        }
    }
    Some(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_argument_of_a_placeholder_is_found() {
        for (text, expected) in [
            ("{} and {x:?} {{not this}} {:>4} {1}", "0 x 1 1"),
            ("{:.*} {}", "1 0 2"),
            ("{x:>+#0w$.p$e} {:0$} {:01$.2}", "x w p 0 0 1 1"),
            ("{:$>3} {:*^9} {:}<2}", "0 1 2"),
        ] {
            let mut sources = Vec::new();
            for piece in parse(text).unwrap_or_default() {
                let Piece::Place(place) = piece else { continue };
                place.numbered(&mut |source| {
                    sources.push(source.to_owned());
                    0
                });
            }
            assert_eq!(sources.join(" "), expected, "{text}");
        }
    }

    #[test]
    fn invalid_templates_are_rejected() {
        for text in ["{", "}", "{x", "{x:"] {
            assert!(parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn literals_are_read_as_the_compiler_reads_them() {
        assert_eq!(unquote(r#""a\n\"b\"\x41\u{1f980}""#).as_deref(), Some("a\n\"b\"A\u{1f980}"));
        assert_eq!(unquote("r#\"a\\n\"#").as_deref(), Some("a\\n"));
        assert_eq!(unquote("\"a\\\n   b\"").as_deref(), Some("ab"));
        assert_eq!(unquote("7"), None);
    }
}
