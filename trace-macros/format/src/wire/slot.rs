//! The layout and the reader of *task slots*: the part of a native trace file (chunk role 3) with copies of the records
//! that show what each live task holds and waits for. They survive ring overwrites and `kill -9`, and can be read
//! without scanning the events.
//!
//! Each record occupies a *pin*, which has one writer at a time and concurrent readers. The writer clears a pin by
//! storing state 0. It fills one by storing the record and then, with release ordering, a state that includes the low
//! bits of its timestamp. A reader accepts a pin after three identical reads: timestamps differ between records, so the
//! record was in place throughout the second read. `trace-macros/loom` checks this, and shows that two reads are not
//! enough.

use std::io::{self, Read, Seek, SeekFrom};
use std::sync::atomic::{Ordering, fence};

use super::definition::Kept;
use super::{Corrupt, Records, Tables, put_context, put_head, put_task};
use crate::value::Term;
use crate::varint::Cursor;
use crate::vocabulary::Kind;

/// The size of a slot in bytes. A chunk's payload holds as many as fit.
pub const SLOT: usize = 1216;
/// Byte offsets within a slot.
pub mod slot_offset {
    /// `more:u32`: the number of the task's holds that found no free pin.
    pub const MORE: usize = 0;
    /// `task:u64`: the task that owns the slot. It changes only while all pins are empty.
    pub const TASK: usize = 8;
    /// The task's first record.
    pub const BEGIN: usize = 64;
    /// The [`super::WAITS`] pins for the task's waits. If the task ended while holding something, they store its last
    /// record.
    pub const WAITS: usize = 192;
    /// The [`super::HOLDS`] pins for the task's holds, and for the request that it is handling.
    pub const HOLDS: usize = 704;
}
/// How many waits a slot keeps: the cases of one select.
pub const WAITS: usize = 4;
/// How many holds a slot keeps.
pub const HOLDS: usize = 8;
/// The size of a pin for a hold in bytes, including its header.
pub const SHORT_PIN: usize = 64;
/// The size of any other pin, in bytes.
pub const LONG_PIN: usize = 128;
/// The size of a pin's header, which precedes its values.
pub const PIN_HEAD: usize = 32;

const _: () = assert!(slot_offset::WAITS == slot_offset::BEGIN + LONG_PIN);
const _: () = assert!(slot_offset::HOLDS == slot_offset::WAITS + WAITS * LONG_PIN);
const _: () = assert!(SLOT == slot_offset::HOLDS + HOLDS * SHORT_PIN);

/// A flag in a pin's shape id: the task id precedes the values, because the slot belongs to no task.
pub const OWN_TASK: u32 = 1 << 31;

/// The parts of a peer's state that a ring keeps, each in one pin.
#[doc(hidden)]
pub const STATE_PINS: [Kind; 7] =
    [Kind::PeerStart, Kind::PeerStop, Kind::Role, Kind::TermChange, Kind::LogAppend, Kind::Snapshot, Kind::Commit];

/// Returns which of [`STATE_PINS`] an event of this kind replaces.
#[doc(hidden)]
pub const fn state_pin(kind: Kind) -> Option<Kind> {
    match kind {
        // Either says where the log ends.
        Kind::LogAppend | Kind::LogTruncate => Some(Kind::LogAppend),
        Kind::PeerStart | Kind::PeerStop | Kind::Role | Kind::TermChange | Kind::Snapshot | Kind::Commit => Some(kind),
        _ => None,
    }
}

/// A marker in the state of a full pin, which a damaged empty pin is unlikely to have.
const FULL: u64 = 0xa5 << 8;

/// Returns the state word of a full pin, for a record at time `ticks` with `len` bytes of values.
#[inline]
pub fn pin_state(len: u8, ticks: u64) -> u64 {
    ticks << 32 | FULL | u64::from(len)
}

/// The contents of the slots that were read.
#[derive(Default)]
pub(super) struct Found {
    /// Each record with its file offset. The records are not validated yet.
    pub(super) kept: Vec<(u64, Kept)>,
    /// The pins that could not be decoded, each with its file offset.
    pub(super) damaged: Vec<(u64, Corrupt)>,
    /// How many holds found no pin.
    pub(super) more: u64,
}

impl Found {
    /// Adds the slots that were read from `offset` of `file`. Other threads may be changing them concurrently.
    pub(super) fn take_in(&mut self, file: &mut (impl Read + Seek), offset: u64, slots: &[u8]) -> io::Result<()> {
        let (second, third) = (read_at(file, offset, slots.len())?, read_at(file, offset, slots.len())?);
        for (number, slot) in slots.chunks_exact(SLOT).enumerate() {
            for (at, size) in pins() {
                let (here, place) = (number * SLOT + at, offset + (number * SLOT + at) as u64);
                let (one, range) = (&slot[at..at + size], here..here + size);
                let stands_still = one == &second[range.clone()] && one == &third[range];
                // Between two identical reads of a record, the slot still belonged to that record's task.
                let task = word(&second[number * SLOT..], slot_offset::TASK);
                let slot = offset + (number * SLOT) as u64;
                match if stands_still { decode(one, task) } else { decode_again(file, slot, at, size)? } {
                    Ok(found) => self.kept.extend(found.map(|kept| (place, kept))),
                    Err(error) => self.damaged.push((place, error)),
                }
            }
            let [a, b, c, d, ..] = *slot else { continue };
            self.more += u64::from(u32::from_le_bytes([a, b, c, d]));
        }
        Ok(())
    }
}

/// Returns the offset and size of each pin in a slot.
pub fn pins() -> impl Iterator<Item = (usize, usize)> {
    let long = (0..=WAITS).map(|number| (slot_offset::BEGIN + number * LONG_PIN, LONG_PIN));
    long.chain((0..HOLDS).map(|number| (slot_offset::HOLDS + number * SHORT_PIN, SHORT_PIN)))
}

/// Reads `len` bytes at `offset`. Bytes beyond the end of the file read as zeros, which is an empty pin.
fn read_at(file: &mut (impl Read + Seek), offset: u64, len: usize) -> io::Result<Vec<u8>> {
    // Order this read after the earlier ones.
    fence(Ordering::Acquire);
    let mut now = Vec::with_capacity(len);
    file.seek(SeekFrom::Start(offset))?;
    file.by_ref().take(len as u64).read_to_end(&mut now)?;
    now.resize(len, 0);
    Ok(now)
}

/// The little-endian number at `at`.
fn word(bytes: &[u8], at: usize) -> u64 {
    let mut word = [0; 8];
    word.copy_from_slice(&bytes[at..at + 8]);
    u64::from_le_bytes(word)
}

/// Rereads the pin at `at` of `slot`, which was changing, until three reads in a row agree. A pin that keeps changing
/// holds only short-lived state, and is skipped.
fn decode_again(
    file: &mut (impl Read + Seek),
    slot: u64,
    at: usize,
    size: usize,
) -> io::Result<Result<Option<Kept>, Corrupt>> {
    const LOOKS: usize = 64;
    let (mut before, mut same, mut task) = (Vec::new(), 0, 0);
    for _ in 0..LOOKS {
        let now = read_at(file, slot + at as u64, size)?;
        same = if now == before { same + 1 } else { 1 };
        if same == 3 {
            return Ok(decode(&now, task));
        }
        before = now;
        task = word(&read_at(file, slot + slot_offset::TASK as u64, 8)?, 0);
    }
    Ok(Ok(None))
}

/// Converts a pin of `task` to a record, preceded by its control records. Returns `Ok(None)` if the pin is empty.
fn decode(pin: &[u8], task: u64) -> Result<Option<Kept>, Corrupt> {
    let word = |number: usize| word(pin, 8 * number);
    let state = word(0);
    if state == 0 {
        return Ok(None);
    }
    let len = state as u8;
    if state != pin_state(len, word(1)) || usize::from(len) > pin.len() - PIN_HEAD {
        return Err(Corrupt("a task slot is inconsistent"));
    }
    let (ticks, term, ids) = (word(1), word(2), word(3));
    let (shape, values) = ((ids >> 32) as u32, &pin[PIN_HEAD..PIN_HEAD + usize::from(len)]);
    let (task, values) = if shape & OWN_TASK == 0 { (task, values) } else { own_task(values)? };
    let mut bytes = Vec::with_capacity(usize::from(len) + 32);
    put_context(&mut bytes, ids as u32, term.checked_sub(1).map(Term));
    if task != 0 {
        put_task(&mut bytes, task);
    }
    put_head(&mut bytes, shape & !OWN_TASK, 0);
    bytes.extend_from_slice(values);
    Ok(Some(Kept { ticks, bytes: bytes.into() }))
}

/// Splits the values of a pin with [`OWN_TASK`] into the task id (0 for none) and the remaining values.
pub fn own_task(values: &[u8]) -> Result<(u64, &[u8]), Corrupt> {
    let mut cursor = Cursor::new(values);
    let task = cursor.u64()?;
    Ok((task, &values[cursor.position()..]))
}

/// Returns `kept` if it contains exactly one valid record.
pub(super) fn checked(kept: Kept, tables: &Tables) -> Result<Kept, Corrupt> {
    let mut records = Records::new(&kept.bytes, kept.ticks, tables);
    match records.next() {
        Some(Ok(record)) if record.context.is_some() && record.ticks == kept.ticks && records.is_at_end() => Ok(kept),
        Some(Err(error)) => Err(error),
        _ => Err(Corrupt("a slot entry is not exactly one record")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pin() -> [u8; SHORT_PIN] {
        let mut bytes = [0; SHORT_PIN];
        for (place, word) in [pin_state(2, 700), 700, 3, 5 << 32 | 1, 0x0201].into_iter().enumerate() {
            bytes[8 * place..8 * place + 8].copy_from_slice(&u64::to_le_bytes(word));
        }
        bytes
    }

    #[test]
    fn a_pin_decodes_to_its_record() {
        // Control records: context 1, term 2, task 9; record: shape 5, the same time, two bytes of values.
        for (task, bytes) in [(9, &[1, 1, 3, 3, 9, 5, 0, 1, 2][..]), (0, &[1, 1, 3, 5, 0, 1, 2])] {
            let kept = decode(&pin(), task).expect("whole").expect("full");
            assert_eq!((kept.ticks, &kept.bytes[..]), (700, bytes));
        }
        assert_eq!(decode(&[0; SHORT_PIN], 9), Ok(None));
    }

    #[test]
    fn a_flipped_bit_never_empties_a_pin_nor_fills_one() {
        for bit in 0..SHORT_PIN * 8 {
            for mut bytes in [pin(), [0; SHORT_PIN]] {
                let empty = bytes == [0; SHORT_PIN];
                bytes[bit / 8] ^= 1 << (bit % 8);
                match decode(&bytes, 0) {
                    Ok(found) => assert_eq!(found.is_none(), empty, "bit {bit}"),
                    Err(_) => assert!(bit < 96, "bit {bit}: the state or the time that it repeats"),
                }
            }
        }
    }

    /// A file whose pin changes on each of the first reads.
    struct Changing(u8, io::Cursor<Vec<u8>>);

    impl Read for Changing {
        fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
            self.1.read(into)
        }
    }

    impl Seek for Changing {
        fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
            if self.0 > 0 {
                self.0 -= 1;
                // A torn pin: its timestamp does not match its state.
                self.1.get_mut()[slot_offset::HOLDS + 8] = self.0;
            } else {
                self.1.get_mut()[slot_offset::HOLDS..][..SHORT_PIN].copy_from_slice(&pin());
            }
            self.1.seek(to)
        }
    }

    #[test]
    fn a_changing_pin_is_reread_until_it_is_stable() {
        for (changes, kept) in [(0, 1), (5, 1), (200, 0)] {
            let mut slot = vec![0; SLOT];
            slot[slot_offset::HOLDS..][..SHORT_PIN].copy_from_slice(&pin());
            let mut found = Found::default();
            found.take_in(&mut Changing(changes, io::Cursor::new(slot.clone())), 0, &slot).expect("memory can be read");
            assert_eq!((found.kept.len(), found.damaged.len()), (kept, 0), "{changes} changes");
        }
    }
}
