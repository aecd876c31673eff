//! Bookmarks are kept beside their trace, in a file that people can read and write: `run.pscope` has `run.pscope.marks.toml`, the
//! folder `runs/17` has `runs/17.marks.toml`. Of several traces the first has it.
//!
//! ```toml
//! [[bookmark]]
//! at = 1204331
//! what = "peer 2, task 21: vote for=0"
//! note = "the vote that is counted too late"
//! ```

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::{Bookmark, MAX_NOTE, MOST};
use crate::data::words::names;

/// What the name of such a file ends in.
const ENDS: &str = ".marks.toml";
/// The largest that is read, in bytes.
const MAX_BYTES: u64 = 1 << 20;
/// What stands above all.
const HEAD: &str = "# peerscope-viewer bookmarks: time (ns), event and note. The viewer overwrites this file.\n";

/// The file for the bookmarks of these traces.
///
/// # Errors
/// If the first of them has no name, and none can be found for it.
pub fn of(traces: &[PathBuf]) -> io::Result<PathBuf> {
    let first = traces.first().ok_or_else(|| io::Error::other("there is no trace"))?;
    // `.` and `..` have none of their own.
    let first = if first.file_name().is_some() { std::path::absolute(first)? } else { fs::canonicalize(first)? };
    let mut name = first.file_name().ok_or_else(|| io::Error::other("the folder has no name"))?.to_owned();
    name.push(ENDS);
    Ok(first.with_file_name(name))
}

/// The bookmarks in `file`; none if there is no such file.
///
/// # Errors
/// If it cannot be read, is larger than a MiB, or is none of the viewer's: with the line.
pub fn read(file: &Path) -> io::Result<Vec<Bookmark>> {
    match fs::metadata(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        // A pipe might never end.
        Ok(there) if !there.is_file() => return Err(io::Error::other("not a regular file")),
        _ => {}
    }
    let mut text = String::new();
    let length = File::open(file)?.take(MAX_BYTES + 1).read_to_string(&mut text)?;
    if length as u64 > MAX_BYTES {
        return Err(io::Error::other("the file is larger than 1 MiB"));
    }
    parse(&text).map_err(io::Error::other)
}

/// Puts `bookmarks` into the place of what `file` has: whoever reads it meanwhile sees all of the one or of the other. Without a
/// bookmark there is no file.
///
/// # Errors
/// If it cannot be written or removed.
pub fn write(file: &Path, bookmarks: &[Bookmark]) -> io::Result<()> {
    if bookmarks.is_empty() {
        return match fs::remove_file(file) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        };
    }
    let mut name = file.file_name().unwrap_or_default().to_owned();
    name.push(format!(".{}.new", std::process::id()));
    let new = file.with_file_name(name);
    let written = fill(&new, &text(bookmarks)).and_then(|()| fs::rename(&new, file));
    if written.is_err() {
        // What is left of it helps nobody; that it cannot be removed is no worse than why it was not written.
        drop(fs::remove_file(&new));
    }
    written
}

fn fill(new: &Path, text: &str) -> io::Result<()> {
    // It must not be there: in a folder that others may write to it could be a link.
    let mut file = OpenOptions::new().write(true).create_new(true).open(new)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

fn text(bookmarks: &[Bookmark]) -> String {
    let mut text = HEAD.to_owned();
    for bookmark in bookmarks {
        text.push_str(&format!("\n[[bookmark]]\nat = {}\n", bookmark.at));
        let said = bookmark.what.iter().map(|what| ("what", what));
        for (key, value) in said.chain([("note", &bookmark.note)]) {
            text.push_str(&format!("{key} = {}\n", quoted(value)));
        }
    }
    text
}

/// As a string of TOML. What is harmless on the screen has no control characters; from elsewhere it may.
fn quoted(text: &str) -> String {
    let mut quoted = String::from('"');
    for character in text.chars() {
        match character {
            '"' | '\\' => quoted.extend(['\\', character]),
            control if control.is_control() => quoted.push_str(&format!("\\u{:04x}", control as u32)),
            other => quoted.push(other),
        }
    }
    quoted.push('"');
    quoted
}

/// The bookmarks in `text`, or what is wrong with it.
fn parse(text: &str) -> Result<Vec<Bookmark>, String> {
    let wrong = |place: usize, why: &str| {
        let line = text.as_bytes()[..place.min(text.len())].iter().filter(|byte| **byte == b'\n').count() + 1;
        format!("line {line}: {why}")
    };
    let all =
        DeTable::parse(text).map_err(|error| wrong(error.span().map_or(0, |span| span.start), error.message()))?;
    let Some(bookmarks) = all.get_ref().get("bookmark") else { return Ok(Vec::new()) };
    let Some(list) = bookmarks.get_ref().as_array() else {
        return Err(wrong(bookmarks.span().start, "expected [[bookmark]]"));
    };
    if list.len() > MOST {
        return Err(format!("too many bookmarks ({}): the limit is {MOST}", list.len()));
    }
    let read = |value: &Spanned<DeValue<'_>>| {
        bookmark(value).ok_or_else(|| wrong(value.span().start, "expected `at`, a time in ns"))
    };
    list.iter().map(read).collect()
}

fn bookmark(value: &Spanned<DeValue<'_>>) -> Option<Bookmark> {
    let table = value.get_ref().as_table()?;
    let at = table.get("at")?.get_ref().as_integer()?;
    let at = i64::from_str_radix(at.as_str(), at.radix()).ok()?;
    let said = |key: &str| Some(names::safe(table.get(key)?.get_ref().as_str()?, MAX_NOTE));
    Some(Bookmark { at, what: said("what"), note: said("note").unwrap_or_default(), event: None })
}
