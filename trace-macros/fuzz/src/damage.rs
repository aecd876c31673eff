//! The fuzzer's mutations, which damage a valid trace in the native format or in JSON Lines.
//!
//! Some change random bytes. Others know the format and remove or repair checksums, because otherwise the checksums
//! would reject nearly all damage before it reached the decoders.

use peerscope_format::wire::{CHUNK_HEAD, ChunkHead, ChunkRole, FILE_HEAD, FileHead, Overwritten, chunk_offset};

/// A seeded random number generator (xorshift).
pub(crate) struct Random(u64);

impl Random {
    /// Creates a generator from `seed`.
    pub(crate) fn new(seed: u64) -> Self {
        // Adjacent seeds must give unrelated sequences, and the state must not be 0.
        Random((seed.wrapping_add(1)).wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1)
    }

    fn next(&mut self) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0.wrapping_mul(0x2545_f491_4f6c_dd1d)
    }

    /// Returns a number below `end`, or 0 if `end` is 0.
    pub(crate) fn below(&mut self, end: usize) -> usize {
        ((u128::from(self.next()) * end as u128) >> 64) as usize
    }

    /// True once in `count` times.
    pub(crate) fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }
}

/// Byte sequences that are likely to hit edge cases: the limits of integer ranges and of varints.
const TELLING: &[&[u8]] = &[
    &[0],
    &[1],
    &[0x7f],
    &[0x80],
    &[0xff],
    &[0xff; 4],
    &[0xff; 8],
    &[0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01],
    &[0x80; 12],
    &[0, 0, 0, 0x80],
];

/// Returns a damaged copy of a native trace file.
pub(crate) fn file(whole: &[u8], other: &[u8], chunk_size: usize, random: &mut Random) -> Vec<u8> {
    let mut file = fewer_chunks(whole, chunk_size, random);
    if random.one_in(8) {
        let from = other.len() / chunk_size;
        swap_chunk(&mut file, other, (random.below(from), random.below(from)), chunk_size);
    }
    let chunks = chunks(&file, chunk_size);
    // Remove the checksums, so that the damage reaches the record decoder.
    if !random.one_in(8) {
        for &start in &chunks {
            file[start + chunk_offset::SEALED..][..4].fill(0);
        }
    }
    for _ in 0..=random.below(6) {
        let Some(&start) = chunks.get(random.below(chunks.len())) else { break };
        match random.below(12) {
            // Damage any part of the file, including the headers.
            0 => damage(&mut file, 0, random),
            1 => reword_head(&mut file, start, random),
            2 => {
                let committed = random.below(chunk_size) as u32;
                file[start + chunk_offset::COMMITTED..][..4].copy_from_slice(&committed.to_le_bytes());
            }
            _ => {
                let end = start + CHUNK_HEAD + committed(&file, start).min(chunk_size - CHUNK_HEAD);
                let end = end.min(file.len());
                damage(&mut file[..end], start + CHUNK_HEAD, random);
            }
        }
    }
    if random.one_in(4) {
        claim_ring(&mut file, random);
    }
    if random.one_in(16) {
        file.truncate(random.below(file.len()));
    }
    file
}

/// Returns a damaged copy of a JSON Lines trace.
pub(crate) fn text(whole: &[u8], random: &mut Random) -> Vec<u8> {
    let header = whole.iter().position(|byte| *byte == b'\n').map_or(0, |end| end + 1);
    // Keep the header, and some lines from a random position.
    let start = header + random.below(whole.len() - header);
    let end = (start + 200 + random.below(20_000)).min(whole.len());
    let mut text = whole[..header].to_vec();
    text.extend_from_slice(&whole[start..end]);
    for _ in 0..=random.below(8) {
        let first = if random.one_in(16) { 0 } else { header };
        damage(&mut text, first, random);
    }
    text
}

/// Changes some bytes from `first` on.
fn damage(bytes: &mut [u8], first: usize, random: &mut Random) {
    let room = bytes.len().saturating_sub(first);
    if room == 0 {
        return;
    }
    let mut at = first + random.below(room);
    if random.one_in(2) {
        // In sparse data, such as slots, aim at the bytes that are in use.
        at = (at..bytes.len()).find(|at| bytes[*at] != 0).unwrap_or(at);
    }
    match random.below(4) {
        0 => bytes[at] ^= 1 << random.below(8),
        1 => bytes[at] = random.next() as u8,
        2 => {
            let telling = TELLING[random.below(TELLING.len())];
            let len = telling.len().min(bytes.len() - at);
            bytes[at..at + len].copy_from_slice(&telling[..len]);
        }
        _ => {
            // Copy a piece from elsewhere in the input, usually about as long as a record or a field.
            let from = first + random.below(room);
            let len = random.below(60).min(bytes.len() - at.max(from));
            bytes.copy_within(from..from + len, at);
        }
    }
}

/// Keeps the file header and only some of the chunks, so that each execution is fast.
fn fewer_chunks(whole: &[u8], chunk_size: usize, random: &mut Random) -> Vec<u8> {
    let mut file = whole[..FILE_HEAD.min(whole.len())].to_vec();
    let chunks = whole.get(FILE_HEAD..).unwrap_or_default().chunks(chunk_size);
    let events = |chunk: &[u8]| chunk.get(4) == Some(&1);
    let count = chunks.clone().filter(|chunk| events(chunk)).count();
    for chunk in chunks {
        // Usually keep the definitions, because nothing else can be decoded without them.
        if if events(chunk) { random.below(count) < 3 } else { !random.one_in(32) } {
            file.extend_from_slice(chunk);
        }
    }
    file
}

fn swap_chunk(file: &mut [u8], other: &[u8], (to, from): (usize, usize), chunk_size: usize) {
    let place = |number: usize| FILE_HEAD + number * chunk_size..FILE_HEAD + (number + 1) * chunk_size;
    if let (Some(to), Some(from)) = (file.get_mut(place(to)), other.get(place(from))) {
        to.copy_from_slice(from);
    }
}

/// Returns the offsets of the chunks that have a header.
fn chunks(file: &[u8], chunk_size: usize) -> Vec<usize> {
    let starts = (FILE_HEAD..file.len().saturating_sub(CHUNK_HEAD)).step_by(chunk_size);
    starts.filter(|start| file[*start] != 0).collect()
}

fn committed(file: &[u8], start: usize) -> usize {
    let at = start + chunk_offset::COMMITTED;
    u32::from_le_bytes([file[at], file[at + 1], file[at + 2], file[at + 3]]) as usize
}

/// Changes the file header to claim that a ring overwrote the oldest events, up to a random time.
fn claim_ring(file: &mut [u8], random: &mut Random) {
    let Ok(mut head) = FileHead::decode(file) else { return };
    let number = |random: &mut Random| random.next() >> random.below(64);
    head.overwritten = Overwritten { events: number(random), bytes: number(random), until: number(random) };
    file[..FILE_HEAD].copy_from_slice(&head.encode());
}

/// Replaces a chunk's header with a different one that has a valid checksum.
fn reword_head(file: &mut [u8], start: usize, random: &mut Random) {
    let Ok(bytes) = <[u8; CHUNK_HEAD]>::try_from(&file[start..start + CHUNK_HEAD]) else { return };
    let Ok(Some(mut head)) = ChunkHead::decode(&bytes, u32::MAX) else { return };
    match random.below(5) {
        0 => head.number = random.next() as u32,
        1 => head.generation = random.next() >> random.below(64),
        2 => head.base_ticks = random.next() >> random.below(64),
        3 => head.previous = Some(random.below(8) as u32),
        _ => head.role = [head.role, ChunkRole::Tasks][random.below(2)],
    }
    file[start..start + CHUNK_HEAD].copy_from_slice(&head.encode());
}
