//! Formats a `peerscope` command line so that the user can paste it into a shell.
//!
//! Reports are shared, so an argument that may be a secret stays in the cache. The line reads it from there.

mod arguments;

use std::ffi::{OsStr, OsString};
use std::io::Write;

use peerscope_report::report::escape::Escaped;

use crate::{Error, cache, private};

/// A command line of `peerscope` that runs the user's `command`, quoted for a shell.
pub fn command(subcommand: &str, options: &[OsString], command: &[OsString]) -> String {
    let own = [&["peerscope".into(), subcommand.into()], options, &["--".into()]].concat();
    format!("{} {}", line(&own), shareable(command))
}

/// The user's `command` without its private arguments, quoted for a shell.
pub fn shareable(command: &[OsString]) -> String {
    shareable_words(command).join(" ")
}

pub fn shareable_words(command: &[OsString]) -> Vec<String> {
    let shown = |(word, is_public): (&OsString, bool)| {
        if is_public { shell_word(&word.to_string_lossy()) } else { private_word(word) }
    };
    command.iter().zip(arguments::public(command)).map(shown).collect()
}

/// Whether `words` stand for `command`. They come from [`shareable_words`], or are the command itself.
pub fn stand_for(words: &[String], command: &[OsString]) -> bool {
    // Whether a word is public can change, when the command creates the file that it names.
    let stands_for = |(shown, word): (&String, &OsString)| {
        let text = word.to_string_lossy();
        *shown == text || *shown == shell_word(&text) || *shown == private_word(word)
    };
    words.len() == command.len() && words.iter().zip(command).all(stands_for)
}

pub(crate) fn has_private_arguments(command: &[OsString]) -> bool {
    arguments::public(command).contains(&false)
}

/// An expression that gives `word` on this machine. It shows only the name of a flag.
fn private_word(word: &OsStr) -> String {
    let with_flag = word.to_str().and_then(|word| word.split_once('=')).filter(|(flag, _)| arguments::is_flag(flag));
    let (flag, value) = with_flag.map_or((String::new(), word), |(flag, value)| (format!("{flag}="), value.as_ref()));
    match keep(value) {
        Ok(file) => format!("{flag}\"$(cat {})\"", line(&[file])),
        Err(_) => format!("{flag}'<private>'"),
    }
}

/// Writes `value` into the cache, and returns its file.
fn keep(value: &OsStr) -> Result<OsString, Error> {
    // Without the token, the name does not confirm a guess of the value.
    let path = cache::directory("arguments")?.join(cache::key((cache::owner()?, value)));
    let write = || private::create(&path)?.write_all(value.as_encoded_bytes());
    write().map_err(|error| cache::unwritable(&path, &error))?;
    Ok(path.into())
}

/// Any words, quoted for a shell.
pub fn line(words: &[OsString]) -> String {
    Vec::from_iter(words.iter().map(|word| shell_word(&word.to_string_lossy()))).join(" ")
}

/// Quotes a word for a POSIX shell. The result has no control characters, so it can be printed as it is.
fn shell_word(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-+=:,./@%".contains(c);
    if !word.is_empty() && !word.starts_with('=') && word.chars().all(is_plain) {
        word.to_owned()
    } else if Escaped(word).to_string() == word {
        format!("'{}'", word.replace('\'', r"'\''"))
    } else {
        let byte = |byte: u8| if is_plain(byte.into()) { char::from(byte).into() } else { format!("\\{byte:03o}") };
        format!("$'{}'", word.bytes().map(byte).collect::<String>())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted_for_a_shell() {
        let words = ["-count=2", "", "^TestA$", "it's", "a b;c", "a\n\u{1b}'"].map(shell_word);
        assert_eq!(words, ["-count=2", "''", "'^TestA$'", r"'it'\''s'", "'a b;c'", r"$'a\012\033\047'"]);
    }
}
