//! Parses the lines of a JSON Lines trace on two threads.
//!
//! Each line can be parsed independently, so lines are grouped into blocks and divided between the calling thread and a
//! helper. The results are delivered in file order, so the output is the same as with one thread.

use std::io::{self, BufRead};
use std::sync::mpsc;
use std::thread;

use super::lines::{Lines, Place, RawLine};
use super::read::{Refusal, scan};
use super::scan::Line;

/// A block is full when it reaches this many lines, or `BYTES` bytes.
const LINES: usize = 512;
const BYTES: usize = 128 << 10;
/// The calling thread parses only one in this many blocks, because it also has to consume all the results.
const SHARE: usize = 4;

/// Parses all `lines`, and passes each result to `take` with its position, in order.
pub(super) fn each<I: BufRead>(
    lines: &mut Lines<'_, I>,
    mut take: impl FnMut(Place, Result<&Line, Refusal>),
) -> io::Result<()> {
    let mut first = Block::default();
    first.fill(lines)?;
    if !first.is_full() {
        // The input fits in one block, so no second thread is needed.
        first.scan();
        first.deliver(&mut take);
        return Ok(());
    }
    thread::scope(|scope| {
        let (to_scan, unscanned) = mpsc::channel::<Block>();
        let (done, scanned) = mpsc::channel::<Block>();
        // The helper ends when either channel is closed.
        scope.spawn(move || {
            unscanned.into_iter().all(|mut block| {
                block.scan();
                done.send(block).is_ok()
            })
        });
        let mut free = Vec::new();
        let mut given = give(&to_scan, &mut free, lines)?;
        let mut own = Some(first);
        while let Some(mut block) = own {
            // Give the helper its next blocks before waiting for its current ones.
            own = next(&mut free, lines)?;
            let given_next = if own.is_some() { give(&to_scan, &mut free, lines)? } else { 0 };
            block.scan();
            block.deliver(&mut take);
            free.push(block);
            // If the helper panicked, it sends no more blocks, and the scope propagates the panic.
            for mut block in scanned.iter().take(given) {
                block.deliver(&mut take);
                free.push(block);
            }
            given = given_next;
        }
        Ok(())
    })
}

/// Sends the next blocks to the helper thread, and returns their number.
fn give<I: BufRead>(
    to_scan: &mpsc::Sender<Block>,
    free: &mut Vec<Block>,
    lines: &mut Lines<'_, I>,
) -> io::Result<usize> {
    for given in 0..SHARE - 1 {
        match next(free, lines)? {
            Some(block) => _ = to_scan.send(block),
            None => return Ok(given),
        }
    }
    Ok(SHARE - 1)
}

/// Reads the next block of lines, if there is one. It reuses a block from `free` if possible.
fn next<I: BufRead>(free: &mut Vec<Block>, lines: &mut Lines<'_, I>) -> io::Result<Option<Block>> {
    let mut block = free.pop().unwrap_or_default();
    block.fill(lines)?;
    Ok((!block.lines.is_empty()).then_some(block))
}

#[derive(Default)]
struct Block {
    text: Vec<u8>,
    lines: Vec<Unscanned>,
    /// The parse result of each line; `refused` has the errors. There may be leftover entries from an earlier use.
    scanned: Vec<Line>,
    refused: Vec<Option<Refusal>>,
}

/// A line without its bytes, see [`RawLine`].
struct Unscanned {
    place: Place,
    /// Where its bytes end in the block's text.
    end: usize,
    ended: bool,
    too_long: bool,
}

impl Block {
    fn is_full(&self) -> bool {
        self.lines.len() >= LINES || self.text.len() >= BYTES
    }

    fn fill<I: BufRead>(&mut self, lines: &mut Lines<'_, I>) -> io::Result<()> {
        if self.text.len() > 2 * BYTES {
            // Free the memory that a huge line needed.
            *self = Block::default();
        }
        self.text.clear();
        self.lines.clear();
        while !self.is_full()
            && let Some(line) = lines.next()?
        {
            let RawLine { place, bytes, ended, too_long } = line;
            // The contents of an overlong line are never used.
            self.text.extend_from_slice(if too_long { &[] } else { bytes });
            self.lines.push(Unscanned { place, end: self.text.len(), ended, too_long });
        }
        Ok(())
    }

    fn scan(&mut self) {
        self.scanned.resize_with(self.scanned.len().max(self.lines.len()), Line::default);
        self.refused.clear();
        let mut begin = 0;
        for (line, scanned) in self.lines.iter().zip(&mut self.scanned) {
            let Unscanned { place, end, ended, too_long } = *line;
            let raw = RawLine { place, bytes: &self.text[begin..end], ended, too_long };
            self.refused.push(scan(&raw, scanned).err());
            begin = end;
        }
    }

    fn deliver(&mut self, take: &mut impl FnMut(Place, Result<&Line, Refusal>)) {
        for ((line, scanned), refused) in self.lines.iter().zip(&self.scanned).zip(&mut self.refused) {
            take(line.place, refused.take().map_or(Ok(scanned), Err));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_stay_in_order_across_scanning_threads() {
        for count in [0, 1, LINES - 1, LINES, LINES + 1, LINES * SHARE, LINES * SHARE * 3 + 7].map(|count| count as u64)
        {
            // Every ninth line is not an event.
            let line = |ts: u64| {
                if ts.is_multiple_of(9) { format!("{ts}\n") } else { format!("{{\"ts\":{ts},\"kind\":\"a\"}}\n") }
            };
            let text: String = (0..count).map(line).collect();
            let mut input = text.as_bytes();
            let mut next: u64 = 0;
            each(&mut Lines::new(&mut input, &[]), |place, scanned| {
                let ts = scanned.ok().and_then(|line| line.ts);
                assert_eq!((place.number, ts), (next + 1, (!next.is_multiple_of(9)).then_some(next)));
                next += 1;
            })
            .expect("memory can be read");
            assert_eq!(next, count);
        }
    }
}
