//! Escapes untrusted strings for a terminal: control sequences, direction marks and invisible characters.

use std::borrow::Cow;
use std::fmt::Write;

/// Whether any byte of `text` passes `test`. Unlike `Iterator::any`, it tests many bytes with one instruction.
#[inline(always)]
pub fn any_byte(text: &str, test: impl Fn(u8) -> bool) -> bool {
    let Some(last) = text.as_bytes().last_chunk::<16>() else { return text.bytes().any(&test) };
    for chunk in text.as_bytes().as_chunks::<16>().0 {
        if any_of(chunk, &test) {
            return true;
        }
    }
    any_of(last, &test)
}

#[inline(always)]
fn any_of(bytes: &[u8; 16], test: &impl Fn(u8) -> bool) -> bool {
    let mut found = false;
    for byte in bytes {
        found |= test(*byte);
    }
    found
}

/// Whether `byte` is a space or a visible character of ASCII.
#[inline(always)]
pub fn is_printable(byte: u8) -> bool {
    (b' '..=b'~').contains(&byte)
}

/// Replaces each terminal control character and invisible character in `text` with its escape (`\n`, `\u{1b}`).
///
/// Backslashes are not escaped, so the result is for display and cannot be parsed back.
pub fn escape(text: &str) -> Cow<'_, str> {
    let is_plain = !any_byte(text, |byte| !is_printable(byte));
    if is_plain || !text.contains(is_unsafe) {
        return Cow::Borrowed(text);
    }
    let mut safe = String::with_capacity(text.len() + 8);
    for character in text.chars() {
        match character {
            '\n' => safe.push_str("\\n"),
            '\r' => safe.push_str("\\r"),
            '\t' => safe.push_str("\\t"),
            other if is_unsafe(other) => drop(write!(safe, "\\u{{{:x}}}", other as u32)),
            other => safe.push(other),
        }
    }
    Cow::Owned(safe)
}

/// Removes the codes that set a terminal's colors and font. Other control codes are left for [`escape`].
pub fn without_colors(text: String) -> String {
    const START: &str = "\x1b[";
    // Searching for one character is much faster, and nearly all texts lack it.
    if !text.contains('\x1b') {
        return text;
    }
    let Some((plain, rest)) = text.split_once(START) else { return text };
    let mut plain = plain.to_owned();
    for part in rest.split(START) {
        match part.trim_start_matches(|it: char| it.is_ascii_digit() || matches!(it, ';' | ':')).strip_prefix('m') {
            Some(after) => plain.push_str(after),
            None => plain.extend([START, part]),
        }
    }
    plain
}

/// Whether `character` must be escaped before it is written to a terminal or a JSON report.
pub fn is_unsafe(character: char) -> bool {
    match character {
        // C0, DEL and C1 (a lone U+009B begins a control sequence as ESC [ does).
        '\0'..='\x1f' | '\x7f'..='\u{9f}' => true,
        // Marks, embeddings, overrides and isolates of writing direction.
        '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => true,
        // Line ends of Unicode, invisible characters and tags.
        '\u{ad}' | '\u{200b}' | '\u{2028}' | '\u{2029}' | '\u{2060}'..='\u{2065}' | '\u{206a}'..='\u{206f}' => true,
        '\u{feff}' | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e007f}' => true,
        _ => false,
    }
}
