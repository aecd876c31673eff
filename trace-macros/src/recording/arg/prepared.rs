//! Event arguments that can only be encoded by running user code, such as a `Display` or `Debug` implementation or an
//! iterator.
//!
//! They are encoded into a thread-local buffer before the record begins, and copied into the record afterwards. User
//! code that itself logs therefore never re-enters the trace writer in the middle of a record.

use std::fmt::{self, Write as _};

use peerscope_format::value::Id;
use peerscope_format::varint::{self, Sink, put_u64};

use super::shorten::{Digest, KEPT};
use super::{Arg, Layout, LogEntry, MAX_TEXT};
use crate::recording::context::belongings::{self, Belongings};
use crate::recording::context::peer::TermArg;
use crate::recording::recorder::recorder;
use crate::recording::site::Keeping;

/// The initial capacity of the thread's buffer, in bytes.
const FIRST: usize = 256;

/// A range at the end of the thread's buffer, which is freed on drop.
///
/// The buffer is used as a stack. A value that is prepared during the preparation of another is placed after it, and is
/// freed before the outer preparation continues.
#[derive(Debug)]
struct Prepared {
    start: usize,
    end: usize,
    count: u64,
}

impl Prepared {
    /// Starts an empty range, which owns the bytes that are appended to the buffer from now on.
    fn begin() -> Self {
        let start = Self::len();
        Prepared { start, end: start, count: 0 }
    }

    /// The buffer's length; 0 once the thread is being torn down.
    fn len() -> usize {
        belongings::with(|own| own.prepared.try_borrow().map_or(0, |buffer| buffer.len())).unwrap_or(0)
    }

    /// Appends to the buffer, borrowing it only for the duration of `write`. Returns whether the buffer was available.
    fn extend(write: impl FnOnce(&mut Vec<u8>)) -> bool {
        // The buffer is already borrowed if an allocator logs while the buffer grows.
        let run = |own: &Belongings| {
            let Ok(mut buffer) = own.prepared.try_borrow_mut() else { return false };
            if buffer.capacity() == 0 {
                // Reserve once, so that a thread that records a single event does not have to grow the buffer.
                buffer.reserve(FIRST);
            }
            write(&mut buffer);
            true
        };
        belongings::with(run).unwrap_or(false)
    }

    /// Calls `run` with the bytes of the range, which is empty once the thread is being torn down.
    fn with<R>(&self, run: impl FnOnce(&[u8]) -> R) -> R {
        // Take the buffer out of its cell, so that `run` can prepare another value.
        let buffer = belongings::with(|own| own.prepared.try_borrow_mut().map(|mut place| std::mem::take(&mut *place)));
        let Some(Ok(buffer)) = buffer else { return run(&[]) };
        let result = run(buffer.get(self.start..self.end).unwrap_or_default());
        belongings::with(|own| *own.prepared.borrow_mut() = buffer);
        result
    }
}

impl Drop for Prepared {
    fn drop(&mut self) {
        belongings::with(|own| own.prepared.try_borrow_mut().map(|mut buffer| buffer.truncate(self.start)));
    }
}

/// A value that has no typed encoding, and is recorded as formatted text.
pub struct Formatted(Prepared);

impl fmt::Debug for Formatted {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.with(str::to_owned);
        out.write_str(&text)
    }
}

impl Formatted {
    /// Formats `arguments`.
    pub fn new(arguments: fmt::Arguments<'_>) -> Self {
        Formatted::with_whole_text(arguments, false).0
    }

    /// Formats `arguments`. If the result lacks part of the text, and that `is_needed`, it also returns the whole.
    pub(super) fn with_whole_text(arguments: fmt::Arguments<'_>, is_needed: bool) -> (Self, Option<String>) {
        let mut text = Prepared::begin();
        // If the user's `Display` fails, the partial text is kept. If it panics, dropping `text` frees the range.
        let mut append = Append { start: text.start, digest: None, whole: is_needed.then(String::new) };
        let _ = append.write_fmt(arguments);
        let whole = append.whole.take().filter(|whole| !whole.is_empty());
        append.finish();
        text.end = Prepared::len();
        (Formatted(text), whole)
    }

    pub(super) fn with<R>(&self, run: impl FnOnce(&str) -> R) -> R {
        // Only whole `str` pieces were appended, so the bytes are valid UTF-8.
        self.0.with(|bytes| run(std::str::from_utf8(bytes).unwrap_or_default()))
    }
}

impl Arg for Formatted {
    const LAYOUT: Layout = Layout::Formatted;
    fn max_len(&self) -> usize {
        (self.0.end - self.0.start).min(MAX_TEXT) + varint::MAX_LEN
    }
    fn put(&self, sink: &mut impl Sink) {
        self.with(|text| text.put(sink));
    }
}

/// A value that is formatted with `Debug`, then recorded as a number or boolean if the text parses as one, and as a
/// string otherwise.
#[derive(Debug)]
pub struct Shown(Formatted);

impl Shown {
    /// Formats `value`.
    pub fn new(value: &impl fmt::Debug) -> Self {
        Shown(Formatted::new(format_args!("{value:?}")))
    }
}

impl Arg for Shown {
    const LAYOUT: Layout = Layout::Any;
    fn max_len(&self) -> usize {
        1 + self.0.max_len()
    }
    fn put(&self, sink: &mut impl Sink) {
        self.0.with(|text| match text {
            "true" => true.put_any(sink),
            "false" => false.put_any(sink),
            text => Id::parse(text).put(sink),
        });
    }
}

/// A list of named values.
pub struct Values<const N: usize>(pub [(&'static str, Shown); N]);

impl<const N: usize> fmt::Debug for Values<N> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (place, (name, Shown(value))) in self.0.iter().enumerate() {
            let comma = if place == 0 { "" } else { ", " };
            write!(out, "{comma}{name} = {value:?}")?;
        }
        Ok(())
    }
}

impl<const N: usize> Arg for Values<N> {
    const LAYOUT: Layout = Layout::Any;
    fn max_len(&self) -> usize {
        let values = self.0.iter().map(|(name, value)| name.max_len() + value.max_len());
        1 + varint::MAX_LEN + values.sum::<usize>()
    }
    fn put(&self, sink: &mut impl Sink) {
        sink.put(9);
        put_u64(sink, N as u64);
        for (name, value) in &self.0 {
            name.put(sink);
            value.put(sink);
        }
    }
}

/// Appends formatted text to the thread's buffer, up to the length limit. It borrows the buffer for one piece at a
/// time.
struct Append {
    start: usize,
    /// That of the whole text, once it is too long.
    digest: Option<Digest>,
    /// The whole text, if that is needed. It stays empty as long as the buffer has all of it.
    whole: Option<String>,
}

impl fmt::Write for Append {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        if let Some(digest) = &mut self.digest {
            digest.add(text.as_bytes());
            self.keep(text);
            return Ok(());
        }
        let has_buffer = Prepared::extend(|buffer| {
            let written = buffer.get(self.start..).unwrap_or_default();
            let room = MAX_TEXT.saturating_sub(written.len());
            if text.len() > room {
                self.digest.insert(Digest::of(written)).add(text.as_bytes());
                self.keep(std::str::from_utf8(written).unwrap_or_default());
                self.keep(text);
            }
            buffer.extend_from_slice(&text.as_bytes()[..text.floor_char_boundary(room)]);
        });
        // A thread that is being torn down can still print.
        if !has_buffer {
            self.keep(text);
        }
        // Never return an error. A `Display` implementation may unwrap the result, because writing to a `String` cannot
        // fail.
        Ok(())
    }
}

impl Append {
    fn keep(&mut self, text: &str) {
        if let Some(whole) = &mut self.whole {
            whole.push_str(text);
        }
    }

    /// Shortens the text as if it had come in one piece.
    fn finish(self) {
        let Some(digest) = self.digest else { return };
        Prepared::extend(|buffer| {
            let written = buffer.get(self.start..).unwrap_or_default();
            let kept = std::str::from_utf8(written).map_or(0, |text| text.floor_char_boundary(KEPT));
            buffer.truncate(self.start + kept);
            buffer.extend_from_slice(digest.mark().as_str().as_bytes());
        });
    }
}

/// A list of log entries. They are encoded before the record begins, because iterating over them runs user code.
pub struct EntryList {
    /// The first entry, stored inline unless it is long. Most events have only one entry, so a thread that records one
    /// such event needs no buffer.
    first: Short,
    /// The remaining entries.
    rest: Option<Prepared>,
}

impl fmt::Debug for EntryList {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} entries", self.count())
    }
}

/// Inline storage for one encoded entry of the usual size.
struct Short {
    bytes: [u8; Short::ROOM],
    len: usize,
}

impl Short {
    /// The maximum encoded size of an entry with a numeric digest, in bytes.
    const ROOM: usize = 48;
}

impl Sink for Short {
    #[inline]
    fn put(&mut self, byte: u8) {
        self.put_slice(&[byte]);
    }

    #[inline]
    fn put_slice(&mut self, bytes: &[u8]) {
        // The bytes fit, because the caller has checked `max_len`.
        if let Some(place) = self.bytes.get_mut(self.len..self.len + bytes.len()) {
            place.copy_from_slice(bytes);
            self.len += bytes.len();
        }
    }
}

/// The size in bytes at which an event's list of entries is full. The remaining entries go into another event.
const PIECE: usize = 8 << 10;
/// The size in bytes up to which a list of entries fits in a ring's pin, together with its index and line.
const PINNED: usize = 64;

/// Splits `entries` into pieces that each fit in one event, and passes on each piece with the index of its first entry.
/// It iterates only once. If there are no entries, it produces one empty piece.
pub fn in_pieces<D: Arg>(
    first: impl TermArg,
    entries: impl IntoIterator<Item = LogEntry<D>>,
    mut take: impl FnMut(u64, EntryList),
) {
    let (mut index, mut entries) = (first.number(), entries.into_iter().peekable());
    loop {
        let piece = EntryList::new(&mut entries);
        let count = piece.count();
        let is_long = piece.max_len() > PINNED;
        take(index, piece);
        index += count;
        if entries.peek().is_some() {
            continue;
        }
        // A ring keeps a peer's last append only if it is short. An empty one also says where the log ends.
        if is_long && recorder().is_some_and(|recorder| recorder.keeps(Keeping::InRing)) {
            take(index, EntryList::new(entries));
        }
        return;
    }
}

impl EntryList {
    /// Takes items from `entries` until the piece is full.
    pub(super) fn new<D: Arg>(entries: impl IntoIterator<Item = LogEntry<D>>) -> Self {
        let mut list = EntryList { first: Short { bytes: [0; Short::ROOM], len: 0 }, rest: None };
        for entry in entries {
            if list.count() == 0 && entry.max_len() <= Short::ROOM {
                entry.put(&mut list.first);
                continue;
            }
            // Create the range first, so that it is freed if `entries` panics.
            let rest = list.rest.get_or_insert_with(Prepared::begin);
            rest.count += 1;
            Prepared::extend(|buffer| entry.put(buffer));
            rest.end = Prepared::len();
            if rest.end - rest.start >= PIECE {
                break;
            }
        }
        list
    }

    fn count(&self) -> u64 {
        u64::from(self.first.len > 0) + self.rest.as_ref().map_or(0, |rest| rest.count)
    }
}

impl Arg for EntryList {
    const LAYOUT: Layout = Layout::Any;
    fn max_len(&self) -> usize {
        1 + varint::MAX_LEN + self.first.len + self.rest.as_ref().map_or(0, |rest| rest.end - rest.start)
    }
    fn put(&self, sink: &mut impl Sink) {
        let first = &self.first.bytes[..self.first.len];
        let mut put = |count: u64, rest: &[u8]| {
            sink.put(8);
            put_u64(sink, count);
            sink.put_slice(first);
            sink.put_slice(rest);
        };
        match &self.rest {
            None => put(self.count(), &[]),
            Some(rest) => rest.with(|rest| match rest {
                // The thread is being torn down, and its buffer is gone.
                [] => put(u64::from(!first.is_empty()), &[]),
                rest => put(self.count(), rest),
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formatting_within_formatting_leaves_the_outer_text_whole() {
        struct Chatty;
        impl fmt::Display for Chatty {
            fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
                out.write_str("out")?;
                drop(Formatted::new(format_args!("inner")));
                out.write_str("er")
            }
        }
        let outer = Formatted::new(format_args!("{Chatty}"));
        assert_eq!(outer.with(str::to_owned), "outer");
    }

    #[test]
    fn a_panic_during_preparation_frees_the_buffer_range() {
        struct Broken;
        impl fmt::Display for Broken {
            fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
                out.write_str("half a text")?;
                panic!("a broken Display")
            }
        }
        let entries = || {
            let broken = (0..2_u64).rev().map(|place| LogEntry { term: 1, digest: 1 / place });
            drop(EntryList::new(broken));
        };
        assert!(std::panic::catch_unwind(|| drop(Formatted::new(format_args!("{Broken}")))).is_err());
        assert!(std::panic::catch_unwind(entries).is_err());
        assert_eq!(Prepared::len(), 0);
    }
}
