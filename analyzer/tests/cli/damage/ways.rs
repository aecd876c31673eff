//! The ways in which the tests damage a trace file. Each is one that its format can reveal: JSON Lines have no
//! checksum, so a digit that changes into another is not among them.

use std::ops::Range;

use peerscope_format::wire::{self, CHUNK_HEAD, CHUNKS_OFFSET, EventChunk, FILE_HEAD, chunk_offset};
use serde_json::Value;

pub(super) type Way = fn(&mut Vec<u8>, &mut Dice);

const PAGE: usize = 4096;

/// Seeded random numbers (SplitMix64).
pub(super) struct Dice(u64);

impl Dice {
    pub(super) fn new(seed: u64) -> Self {
        Dice(seed)
    }

    fn within(&mut self, range: Range<usize>) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        range.start + ((mixed ^ mixed >> 31) % range.len() as u64) as usize
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.within(0..items.len())].clone()
    }
}

pub(super) const OF_LINES: &[(&str, Way)] = &[
    ("a line without its end", |file, dice| {
        let line = any_line(file, dice);
        // A brace alone is other output of the program.
        file.drain(dice.within(line.start + 2..line.end)..line.end);
    }),
    ("a line without its beginning", |file, dice| {
        let line = any_line(file, dice);
        file.drain(line.start..dice.within(line.start + 1..line.start + 30));
    }),
    ("a torn line before the next", |file, dice| {
        let line = any_line(file, dice);
        file.drain(dice.within(line.start + 1..line.end)..=line.end);
    }),
    ("two joined lines", |file, dice| _ = file.remove(any_line(file, dice).end)),
    ("a line break in a line", |file, dice| {
        let line = any_line(file, dice);
        file.insert(dice.within(line.start + 2..line.end), b'\n');
    }),
    ("ten torn lines", |file, dice| {
        for _ in 0..10 {
            file.remove(any_line(file, dice).end - 1);
        }
    }),
    ("a torn header", |file, dice| _ = file.drain(dice.within(2..20)..lines(file)[0].end)),
    ("a flipped high bit", |file, dice| {
        let line = any_line(file, dice);
        file[dice.within(line)] ^= 0x80;
    }),
    ("a zeroed page", |file, dice| {
        let start = dice.within(1..file.len() / PAGE) * PAGE;
        file[start..start + PAGE].fill(0);
    }),
    ("a zeroed range", |file, dice| {
        let start = any_line(file, dice).start;
        overwrite(file, start + dice.within(0..50), dice, |_| 0);
    }),
    ("garbage", |file, dice| {
        let start = any_line(file, dice).start;
        overwrite(file, start + dice.within(0..50), dice, |dice| dice.within(0..256) as u8);
    }),
    ("a truncation", |file, dice| file.truncate(dice.within(file.len() / 10..file.len() - 2))),
    ("a field of the wrong type", |file, dice| {
        edit_event(file, dice, |event, field| event[field] = serde_json::json!({"torn": true}));
    }),
    ("an empty kind", |file, dice| edit_event(file, dice, |event, _| event["kind"] = "".into())),
    ("a misspelled kind", |file, dice| {
        edit_event(file, dice, |event, _| {
            event["kind"] = format!("{}x", event["kind"].as_str().expect("a kind")).into()
        });
    }),
];

fn lines(file: &[u8]) -> Vec<Range<usize>> {
    let mut start = 0;
    let ends = (0..file.len()).filter(|at| file[*at] == b'\n');
    ends.map(|end| std::mem::replace(&mut start, end + 1)..end).collect()
}

/// The line of an event, without its line break. Rare kinds are chosen as often as frequent ones.
fn any_line(file: &[u8], dice: &mut Dice) -> Range<usize> {
    let kind = |line: &Range<usize>| {
        let (_, rest) = std::str::from_utf8(&file[line.clone()]).ok()?.split_once(r#""kind":""#)?;
        rest.split('"').next()
    };
    let mut lines = lines(file);
    // The last line has no next one to be joined with.
    lines.pop();
    let mut kinds: Vec<_> = lines.iter().filter_map(kind).collect();
    kinds.sort_unstable();
    kinds.dedup();
    let wanted = Some(dice.pick(&kinds));
    lines.retain(|line| kind(line) == wanted);
    dice.pick(&lines)
}

/// Calls `edit` with an event and the name of one of its fields that holds an id, a number or a flag.
fn edit_event(file: &mut Vec<u8>, dice: &mut Dice, edit: fn(&mut Value, &str)) {
    const FIELDS: &str = "peer task term index first from last_index role for rpc lock chan cond child how outcome \
        granted success restored entries count prev_index msg_term kind";
    let line = any_line(file, dice);
    let mut event: Value = serde_json::from_slice(&file[line.clone()]).expect("an event");
    let fields: Vec<_> = FIELDS.split(' ').filter(|field| event.get(field).is_some()).collect();
    edit(&mut event, dice.pick(&fields));
    file.splice(line, event.to_string().into_bytes());
}

fn overwrite(file: &mut [u8], start: usize, dice: &mut Dice, byte: fn(&mut Dice) -> u8) {
    let length = 1 << dice.within(4..14);
    file.iter_mut().skip(start).take(length).for_each(|old| *old = byte(dice));
}

pub(super) const OF_CHUNKS: &[(&str, Way)] = &[
    ("the first page of a chunk zeroed", |file, dice| {
        let start = any_chunk(file, dice).start;
        file[start..start + PAGE].fill(0);
    }),
    ("a zeroed page", |file, dice| {
        let start = any_byte(file, dice) / PAGE * PAGE;
        file[start..start + PAGE].fill(0);
    }),
    ("a zeroed chunk", |file, dice| {
        let chunk = any_chunk(file, dice);
        file[chunk].fill(0);
    }),
    ("a zeroed range", |file, dice| {
        let start = any_byte(file, dice);
        overwrite(file, start, dice, |_| 0);
    }),
    ("garbage", |file, dice| {
        let start = any_byte(file, dice);
        overwrite(file, start, dice, |dice| dice.within(0..256) as u8);
    }),
    ("a flipped bit", |file, dice| flip(file, dice)),
    ("five flipped bits", |file, dice| (0..5).for_each(|_| flip(file, dice))),
    ("a flipped bit in a chunk's header", |file, dice| {
        let start = any_chunk(file, dice).start;
        file[start + dice.within(0..chunk_offset::COMMITTED)] ^= 1 << dice.within(0..8);
    }),
    ("a truncation", |file, dice| file.truncate(any_byte(file, dice))),
    ("a truncation between chunks", |file, dice| file.truncate(any_chunk(file, dice).start)),
];

fn u32_at(file: &[u8], at: usize) -> usize {
    u32::from_le_bytes(file[at..at + 4].try_into().expect("four bytes")) as usize
}

/// The used part of a chunk that a checksum protects: it is sealed, or has definitions.
fn any_chunk(file: &[u8], dice: &mut Dice) -> Range<usize> {
    let is_protected = |start: &usize| u32_at(file, start + chunk_offset::SEALED) == 1 || u32_at(file, start + 4) == 2;
    let starts = (FILE_HEAD..file.len()).step_by(u32_at(file, 12)).filter(is_protected);
    let used = starts.map(|start| start..start + CHUNK_HEAD + u32_at(file, start + chunk_offset::COMMITTED));
    dice.pick(&Vec::from_iter(used.filter(|chunk| chunk.len() > CHUNK_HEAD)))
}

/// The offset of a byte of records or definitions that is not zero.
fn any_byte(file: &[u8], dice: &mut Dice) -> usize {
    let payload = any_chunk(file, dice).skip(CHUNK_HEAD);
    dice.pick(&Vec::from_iter(payload.filter(|at| file[*at] != 0)))
}

fn flip(file: &mut [u8], dice: &mut Dice) {
    let at = any_byte(file, dice);
    file[at] ^= 1 << dice.within(0..8);
}

/// Converts JSON Lines to a native file that is laid out like a long trace of Go: it has one writer and many chunks, and
/// is never closed.
pub(super) fn in_small_chunks(jsonl: &[u8]) -> Vec<u8> {
    let (mut image, _) = peerscope_format::json::read(&mut &*jsonl).expect("a trace");
    let mut small = Vec::new();
    for chunk in &image.chunks {
        let records: Vec<_> = image.records(chunk).map(|record| record.expect("a valid record")).collect();
        for part in records.chunks(50) {
            let (mut payload, mut now) = (Vec::new(), part[0].ticks);
            for record in part {
                wire::put_context(&mut payload, record.context.expect("a context"), record.term);
                record.task.into_iter().for_each(|task| wire::put_task(&mut payload, task));
                wire::put_head(&mut payload, record.shape, record.ticks - std::mem::replace(&mut now, record.ticks));
                payload.extend_from_slice(&chunk.payload[record.values.clone()]);
            }
            small.push(EventChunk { offset: 0, base_ticks: part[0].ticks, payload: payload.into() });
        }
    }
    image.chunks = small;
    let mut file = Vec::new();
    image.write_to(&mut file).expect("a vector can grow");
    file[CHUNKS_OFFSET..][..4].fill(0);
    file
}
