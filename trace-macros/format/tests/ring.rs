//! Tests reading a ring-buffer trace while its writer is overwriting it.
//!
//! Chunks are overwritten between the reader's scan of their headers and its read of their events. The reader must drop
//! exactly the overwritten data, and must not report it as damage.

use std::collections::HashMap;
use std::io::{self, Cursor, Read, Seek, SeekFrom};

use peerscope_format::header::TraceHeader;
use peerscope_format::wire::{
    CHUNK_HEAD, ChunkHead, ChunkRole, FILE_HEAD, FileHead, Image, Overwritten, ProblemKind, Tick,
};

const CHUNK: usize = 4096;

/// A file of chunks with these generations, whose bytes are all `fill`.
fn file(generations: &[u64], fill: u8) -> Vec<u8> {
    let head = FileHead {
        chunk_size: CHUNK as u32,
        tick: Tick::Nanosecond,
        header: TraceHeader::default(),
        lost_events: 0,
        lost_bytes: 0,
        chunks: None,
        newest: None,
        is_chained: true,
        overwritten: Overwritten { events: 1, bytes: 1, until: 0 },
    };
    let mut file = head.encode().to_vec();
    let payload = [fill; CHUNK - CHUNK_HEAD];
    for (number, generation) in generations.iter().enumerate() {
        let head = ChunkHead {
            role: ChunkRole::Events,
            number: number as u32,
            generation: *generation,
            base_ticks: *generation,
            base_ns: *generation,
            previous: None,
            committed: payload.len() as u32,
            sealed: Some(crc32fast::hash(&payload)),
        };
        file.extend(head.encode());
        file.extend(payload);
    }
    file
}

/// A ring that is reused during the read: the first reads of each chunk header are old, but the events are new.
struct GoesRound {
    first_looks: u32,
    before: Vec<u8>,
    now: Cursor<Vec<u8>>,
    looks: HashMap<u64, u32>,
}

impl Seek for GoesRound {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let at = self.now.seek(to)?;
        *self.looks.entry(at).or_default() += 1;
        Ok(at)
    }
}

impl Read for GoesRound {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let at = self.now.position() as usize;
        let read = self.now.read(into)?;
        let is_head = at >= FILE_HEAD && (at - FILE_HEAD).is_multiple_of(CHUNK);
        if is_head && self.looks.get(&(at as u64)).is_some_and(|looks| *looks <= self.first_looks) {
            into[..read].copy_from_slice(&self.before[at..at + read]);
        }
        Ok(read)
    }
}

#[test]
fn chunks_overwritten_during_a_read_are_not_reported_as_damaged() {
    // Try each rotation of a ring of four chunks, and each number of chunks that are reused during the read.
    for oldest in 0..4_u64 {
        for reused in 0..=4_u64 {
            let before: Vec<u64> = (0..4).map(|place| 10 + (place + 4 - oldest) % 4).collect();
            let now: Vec<u64> = before
                .iter()
                .map(|generation| if generation - 10 < reused { generation + 4 } else { *generation })
                .collect();
            let (mut after, before) = (file(&now, 1), file(&before, 0));
            // The chunks that were not reused keep their own events.
            for (place, generation) in now.iter().enumerate().filter(|(_, generation)| **generation < 14) {
                assert!(*generation >= 10 + reused);
                let chunk = FILE_HEAD + place * CHUNK..FILE_HEAD + (place + 1) * CHUNK;
                after[chunk.clone()].copy_from_slice(&before[chunk]);
            }
            let mut file = GoesRound { first_looks: 3, before, now: Cursor::new(after), looks: HashMap::new() };
            let (_, problems) = Image::read(&mut file).expect("it is a trace");
            let sums = problems.iter().filter(|problem| problem.detail.contains("checksum mismatch"));
            assert_eq!(sums.count(), 0, "oldest {oldest}, {reused} overwritten: {problems:?}");
            assert!(problems.iter().all(|problem| problem.kind != ProblemKind::Truncated), "{problems:?}");
        }
    }
}

#[test]
fn a_chunk_taken_during_the_first_scan_is_skipped() {
    let (mut before, now) = (file(&[10, 11, 12], 0), file(&[10, 14, 12], 0));
    // The second chunk has no header yet. Its new owner may have used a chunk 13 before, which the scan missed too.
    before[FILE_HEAD + CHUNK..FILE_HEAD + CHUNK + CHUNK_HEAD].fill(0);
    let mut file = GoesRound { first_looks: 1, before, now: Cursor::new(now), looks: HashMap::new() };
    let (image, _) = Image::read(&mut file).expect("it is a trace");
    let ticks: Vec<u64> = image.chunks.iter().map(|chunk| chunk.base_ticks).filter(|ticks| *ticks > 0).collect();
    assert_eq!(ticks, [10, 12]);
}
