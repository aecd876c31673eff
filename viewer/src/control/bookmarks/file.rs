//! Reads and writes the bookmarks file, a TOML file next to the trace that users can also edit by hand.
//!
//! The bookmarks of `run.pscope` are in `run.pscope.marks.toml`, and those of the folder `runs/17` are in
//! `runs/17.marks.toml`. If several traces are opened together, the file is named after the first.
//!
//! ```toml
//! [[bookmark]]
//! at = 1204331
//! what = "peer 2, task 21: vote for=0"
//! note = "the vote that is counted too late"
//! ```

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::{Bookmark, MAX_NOTE, MOST};
use crate::data::words::names;

/// The suffix of a bookmarks file's name.
const SUFFIX: &str = ".marks.toml";
/// The maximum file size, in bytes.
const MAX_BYTES: u64 = 1 << 20;
/// The comment at the top of the file.
const HEAD: &str = "# peerscope-viewer bookmarks: time (ns), event and note. The viewer does not preserve comments.\n";

/// The file for the bookmarks of these traces.
///
/// # Errors
/// Fails if `traces` is empty, or if its first path cannot be resolved to one with a file name.
pub fn of(traces: &[PathBuf]) -> io::Result<PathBuf> {
    let first = traces.first().ok_or_else(|| io::Error::other("there is no trace"))?;
    // `.` and `..` have no file name until they are resolved.
    let first = if first.file_name().is_some() { std::path::absolute(first)? } else { fs::canonicalize(first)? };
    let mut name =
        first.file_name().ok_or_else(|| io::Error::other("the folder has no name; open its files instead"))?.to_owned();
    name.push(SUFFIX);
    Ok(first.with_file_name(name))
}

/// The bookmarks in `file`; none if there is no such file.
///
/// # Errors
/// Fails if the file cannot be read, is larger than 1 MiB, or is malformed. A syntax error includes the line number.
pub fn read(file: &Path) -> io::Result<Vec<Bookmark>> {
    match fs::metadata(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        // Reading a pipe could block forever.
        Ok(there) if !there.is_file() => return Err(io::Error::other("not a regular file; move it away")),
        _ => {}
    }
    let mut text = String::new();
    let length = File::open(file)?.take(MAX_BYTES + 1).read_to_string(&mut text)?;
    if length as u64 > MAX_BYTES {
        return Err(io::Error::other("the file is larger than 1 MiB; shorten it or move it away"));
    }
    parse(&text).map_err(|why| io::Error::other(format!("{why}; correct the file or move it away")))
}

/// Applies the changes from `before` to `after` to the bookmarks that `file` has now, and returns the result. Changes
/// by other windows are kept: if two rewrite the same note, both versions stay. Removing the last bookmark removes the
/// file.
///
/// # Errors
/// If the file cannot be read, locked or written, or would exceed its limits. It is then unchanged.
pub fn update(file: &Path, before: &[Bookmark], after: &[Bookmark]) -> io::Result<Vec<Bookmark>> {
    let (removed, added) = (without(before.to_vec(), after), without(after.to_vec(), before));
    if removed.is_empty() && added.is_empty() {
        return read(file);
    }
    // The lock file receives the new content, so one rename both publishes it and unlocks.
    let lock = file.with_added_extension("lock");
    let mut out = acquire(&lock)?;
    let updated = read(file).and_then(|stored| {
        let mut all = [without(stored, &removed), added].concat();
        all.sort_by_key(|bookmark| bookmark.at);
        let text = text(&all);
        if all.len() > MOST || text.len() as u64 > MAX_BYTES {
            return Err(io::Error::other(format!("the limit is {MOST} bookmarks and 1 MiB; delete some bookmarks")));
        }
        out.write_all(text.as_bytes())?;
        out.sync_all()?;
        if !all.is_empty() {
            fs::rename(&lock, file)?;
        } else if file.exists() {
            fs::remove_file(file)?;
        }
        Ok(all)
    });
    let is_renamed = updated.as_ref().is_ok_and(|all| !all.is_empty());
    if !is_renamed {
        // If this fails, the next update reports the leftover lock.
        drop(fs::remove_file(&lock));
    }
    updated
}

/// Removes one equal bookmark from `all` for each of `others`.
fn without(mut all: Vec<Bookmark>, others: &[Bookmark]) -> Vec<Bookmark> {
    for other in others {
        if let Some(index) = all.iter().position(|bookmark| bookmark.is_stored_as(other)) {
            all.remove(index);
        }
    }
    all
}

/// Creates the lock file, waiting up to two seconds for another window to finish.
fn acquire(lock: &Path) -> io::Result<File> {
    for _ in 0..200 {
        match File::create_new(lock) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => thread::sleep(Duration::from_millis(10)),
            created => return created,
        }
    }
    let name = lock.file_name().unwrap_or_default().display();
    Err(io::Error::other(format!("locked by another window; if none is saving, delete {name}")))
}

fn text(bookmarks: &[Bookmark]) -> String {
    let mut text = HEAD.to_owned();
    for bookmark in bookmarks {
        text.push_str(&format!("\n[[bookmark]]\nat = {}\n", bookmark.at));
        let what = bookmark.what.iter().map(|what| ("what", what));
        for (key, value) in what.chain([("note", &bookmark.note)]) {
            text.push_str(&format!("{key} = {}\n", quoted(value)));
        }
    }
    text
}

/// Quotes `text` as a TOML string. Control characters are escaped, in case the text was not sanitized for display.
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

/// Parses the bookmarks in `text`, or returns an error message.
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
    let string = |key: &str| Some(names::safe(table.get(key)?.get_ref().as_str()?, MAX_NOTE));
    Some(Bookmark { at, what: string("what"), note: string("note").unwrap_or_default(), event: None })
}
