//! Reads a native trace file into memory, as an [`Image`].
//!
//! The file may be damaged, truncated, or still being written by a running process. The reader returns everything that
//! is valid, with a list of the problems that it found.

use std::io::{self, Read, Seek, SeekFrom};

use super::damage;
use super::definition::Kept;
use super::file::{CHUNKS_OFFSET, NEWEST_OFFSET};
use super::put_back::{cut, put_back};
use super::restate::restate_peers;
use super::slot::{Found, checked};
use super::{
    CHUNK_HEAD, ChunkHead, ChunkRole, Definition, EventChunk, FILE_HEAD, FileHead, Image, Problem, ProblemKind,
    ReadError, Tables, chunk_offset,
};
use crate::header::TraceHeader;
use crate::varint::Cursor;

impl Image {
    /// Reads as much of a file as possible. A concurrent writer may append to it, or overwrite its oldest events.
    ///
    /// # Errors
    /// If the file cannot be read at all, or is not a trace.
    pub fn read(file: &mut (impl Read + Seek)) -> Result<(Image, Vec<Problem>), ReadError> {
        let mut reader = Reader::new(file)?;
        let (mut events, others) = reader.all_chunks()?;
        // Reload the ring's counters. Events up to the latest overwritten one are dropped from all chunks, so that the
        // rest has no gaps. Anything that is overwritten later has already been read.
        reader.head.overwritten = read_head(reader.file)?.overwritten;
        let overwritten = reader.head.overwritten;
        let is_ring = overwritten.events > 0;
        let found = if is_ring {
            reader.drop_reused(&mut events)?;
            reader.slots(&others.tasks)?
        } else {
            Found::default()
        };
        // Read definitions last, because the records above may refer to definitions that were committed after the read
        // began.
        others.definitions.iter().try_for_each(|number| reader.definitions(*number))?;
        let kept = reader.kept();
        let mut pins = reader.pins(found);
        events.sort_by_key(|(generation, chunk)| (*generation, chunk.offset));
        let mut chunks: Vec<_> = events.into_iter().map(|(_, chunk)| chunk).collect();
        reader.unsealed.sort_unstable();
        damage::cut_invalid(&mut chunks, &reader.unsealed, &reader.tables, &mut reader.problems);
        if is_ring {
            let lost = cut(&mut chunks, overwritten, &reader.tables, &mut reader.problems);
            restate_peers(&mut pins, &mut reader.tables, overwritten.until);
            pins.retain(|pin| pin.ticks <= overwritten.until);
            // Only declarations go before the `lost` event. A failure keeps its time.
            let (kept, pins) = kept.into_iter().chain(pins).partition(|record| record.introduces(&reader.tables));
            chunks.splice(0..0, put_back(&mut reader.tables, kept, pins, Some(lost)));
        } else {
            chunks.splice(0..0, put_back(&mut reader.tables, kept, pins, None));
        }
        let chunk_size = u64::from(reader.head.chunk_size);
        let (mut image, problems) = reader.finish(chunks);
        // A ring reuses its chunks, and definitions apply to the whole run.
        let has_place = |offset: u64| {
            let number = offset.checked_sub(FILE_HEAD as u64).map(|after_head| (after_head / chunk_size) as u32);
            !is_ring && number.is_some_and(|number| !others.definitions.contains(&number))
        };
        damage::mark(&mut image, &problems, has_place);
        Ok((image, problems))
    }

    /// Reads only what the program's tasks hold and wait for, and the definitions needed for that. It skips all event
    /// chunks, so it is as fast for a long trace as for a short one. The program may still be running.
    ///
    /// # Errors
    /// As [`Image::read`].
    pub fn read_slots(file: &mut (impl Read + Seek)) -> Result<(Image, Vec<Problem>), ReadError> {
        let mut reader = Reader::new(file)?;
        let others = reader.other_chunks()?;
        let found = reader.slots(&others.tasks)?;
        others.definitions.iter().try_for_each(|number| reader.definitions(*number))?;
        let (mut kept, mut pins) = (reader.kept(), reader.pins(found));
        kept.append(&mut pins);
        let chunks = put_back(&mut reader.tables, kept, Vec::new(), None);
        Ok(reader.finish(chunks))
    }
}

pub(super) fn read_head(file: &mut (impl Read + Seek)) -> Result<FileHead, ReadError> {
    let mut head = Vec::new();
    file.seek(SeekFrom::Start(0))?;
    file.by_ref().take(FILE_HEAD as u64).read_to_end(&mut head)?;
    FileHead::decode(&head).map_err(ReadError::Corrupt)
}

/// The numbers of the chunks that carry no events.
#[derive(Default)]
struct Others {
    definitions: Vec<u32>,
    tasks: Vec<u32>,
}

/// A chunk's head and its committed bytes.
type Committed = (ChunkHead, Vec<u8>);

enum Next {
    End,
    Unused,
    Events(u64, EventChunk),
    Definitions,
    Tasks,
}

struct Reader<'f, F> {
    file: &'f mut F,
    head: FileHead,
    problems: Vec<Problem>,
    tables: Tables,
    /// The offset of each event chunk, and its generation when it was read.
    met: Vec<(u64, u64)>,
    /// The offsets of the payloads of event chunks that have no checksum.
    unsealed: Vec<u64>,
    /// The number of the last chunk that has a header, once all have been scanned.
    last_used: Option<u32>,
    /// The number of the last chunk of events that has been read.
    last_of_events: Option<u32>,
    /// An upper bound on the number of definitions in the file.
    definition_limit: usize,
}

impl<'f, F: Read + Seek> Reader<'f, F> {
    fn new(file: &'f mut F) -> Result<Self, ReadError> {
        let head = read_head(file)?;
        let definition_limit =
            usize::try_from(file.seek(SeekFrom::End(0))?).unwrap_or(usize::MAX) / Definition::MIN_LEN;
        Ok(Reader {
            file,
            head,
            problems: Vec::new(),
            tables: Tables::default(),
            met: Vec::new(),
            unsealed: Vec::new(),
            last_used: None,
            last_of_events: None,
            definition_limit,
        })
    }

    /// The chunks of events and their generations, and the numbers of all others.
    ///
    /// The newest chunks are read first. A concurrent writer then causes no gap, because a thread closes one chunk
    /// before it starts the next.
    fn all_chunks(&mut self) -> io::Result<(Vec<(u64, EventChunk)>, Others)> {
        // A scan takes time, and would see only some of the chunks that a ring reuses meanwhile. So scan twice, and use
        // only the chunks that existed before the second scan.
        let newest_before = self.generations()?.into_iter().map(|(generation, _)| generation).max().flatten();
        let mut numbers = self.generations()?;
        let found = numbers.len() as u32;
        self.last_used = numbers.iter().rfind(|(generation, _)| generation.is_some()).map(|(_, number)| *number);
        numbers.sort_unstable_by(|one, other| other.cmp(one));
        let (mut events, mut others) = (Vec::new(), Others::default());
        for (generation, number) in numbers {
            match self.chunk(number)? {
                Next::End | Next::Unused => {}
                // Skip a chunk that was taken during or after the scan. Its writer may have used another new chunk
                // before it, which the scan missed.
                Next::Events(now, chunk) if generation == Some(now) && generation <= newest_before => {
                    events.push((now, chunk));
                }
                Next::Events(..) => {}
                Next::Definitions => others.definitions.push(number),
                Next::Tasks => others.tasks.push(number),
            }
        }
        others.definitions.sort_unstable();
        others.tasks.sort_unstable();
        self.problems.sort_by_key(|problem| problem.offset);
        self.check_length(found)?;
        let newest = others.definitions.last().max(others.tasks.last()).copied();
        // Other damage explains a mismatch, and has a place.
        let is_comparable = self.head.chunks.is_some() && self.head.is_chained && self.problems.is_empty();
        if is_comparable && self.head.newest != newest {
            let detail = "the header's newest chunk does not match the file's contents".into();
            self.problem(ProblemKind::Corrupt, NEWEST_OFFSET as u64, detail);
        }
        Ok((events, others))
    }

    /// The generations and numbers of all chunks.
    fn generations(&mut self) -> io::Result<Vec<(Option<u64>, u32)>> {
        let mut numbers = Vec::new();
        while let Some(generation) = self.generation(numbers.len() as u32)? {
            numbers.push((generation, numbers.len() as u32));
        }
        Ok(numbers)
    }

    /// Returns the generation of a chunk, if its header is valid. The outer `None` means that the file has no such
    /// chunk.
    fn generation(&mut self, number: u32) -> io::Result<Option<Option<u64>>> {
        let mut bytes = Vec::with_capacity(CHUNK_HEAD);
        self.file.seek(SeekFrom::Start(self.offset(number)))?;
        self.file.by_ref().take(CHUNK_HEAD as u64).read_to_end(&mut bytes)?;
        if bytes.is_empty() {
            return Ok(None);
        }
        let head = <[u8; CHUNK_HEAD]>::try_from(bytes).ok();
        let head = head.and_then(|bytes| ChunkHead::decode(&bytes, self.head.chunk_size).ok().flatten());
        Ok(Some(head.map(|head| head.generation)))
    }

    /// Finds the chunks without events by following their chain, or by scanning all chunks if the chain is broken.
    fn other_chunks(&mut self) -> io::Result<Others> {
        let mut others = Others::default();
        let mut next = self.head.newest;
        if !self.head.is_chained {
            return Ok(self.all_chunks()?.1);
        }
        while let Some(number) = next {
            let Ok(Some((head, _))) = self.committed(number)? else { return Ok(self.all_chunks()?.1) };
            match head.role {
                ChunkRole::Definitions => others.definitions.push(number),
                ChunkRole::Tasks => others.tasks.push(number),
                ChunkRole::Events => {}
            }
            // The chain must lead backwards. Otherwise it is damaged.
            next = head.previous.filter(|previous| *previous < number);
        }
        others.definitions.reverse();
        others.tasks.reverse();
        Ok(others)
    }

    /// Reads the slots in these chunks. Call it before reading the definitions, so that those include all that the
    /// slots use.
    fn slots(&mut self, numbers: &[u32]) -> io::Result<Found> {
        let mut found = Found::default();
        for &number in numbers {
            let reported = self.problems.len();
            let chunk = self.committed(number)?;
            self.problems.truncate(reported);
            let Ok(Some((_, payload))) = chunk else { continue };
            found.take_in(self.file, self.offset(number) + CHUNK_HEAD as u64, &payload)?;
        }
        Ok(found)
    }

    /// Returns the valid records in `found`, and reports a problem for each of the others.
    fn pins(&mut self, found: Found) -> Vec<Kept> {
        let mut pins = Vec::with_capacity(found.kept.len());
        let mut damaged = found.damaged;
        for (place, kept) in found.kept {
            match checked(kept, &self.tables) {
                Ok(kept) => pins.push(kept),
                Err(error) => damaged.push((place, error)),
            }
        }
        for (place, error) in damaged {
            let detail = format!("{error}; the locks and waits of one task are unknown");
            self.problem(ProblemKind::Corrupt, place, detail);
        }
        if found.more > 0 {
            let detail = format!("{} held locks did not fit in their tasks' slots", found.more);
            self.problem(ProblemKind::Lost, 0, detail);
        }
        pins
    }

    /// Returns the valid records among the definitions, and reports a problem if some are invalid.
    fn kept(&mut self) -> Vec<Kept> {
        let all = std::mem::take(&mut self.tables.kept);
        let count = all.len();
        let whole: Vec<_> = all.into_iter().filter_map(|kept| checked(kept, &self.tables).ok()).collect();
        if whole.len() < count {
            let detail = format!("{} records among the definitions cannot be read", count - whole.len());
            self.problem(ProblemKind::Corrupt, 0, detail);
        }
        whole
    }

    /// Drops the chunks that the ring reused while they were being read, and the problems reported for them.
    fn drop_reused(&mut self, events: &mut Vec<(u64, EventChunk)>) -> io::Result<()> {
        let size = u64::from(self.head.chunk_size);
        let mut reused = Vec::new();
        for &(start, generation) in &self.met {
            let mut bytes = Vec::with_capacity(CHUNK_HEAD);
            self.file.seek(SeekFrom::Start(start))?;
            self.file.by_ref().take(CHUNK_HEAD as u64).read_to_end(&mut bytes)?;
            let bytes = <[u8; CHUNK_HEAD]>::try_from(bytes).ok();
            let head = bytes.and_then(|bytes| ChunkHead::decode(&bytes, self.head.chunk_size).ok().flatten());
            if head.is_none_or(|head| head.generation != generation) {
                reused.push(start);
            }
        }
        // They were read in the order of their generations, not of their offsets.
        reused.sort_unstable();
        let is_reused = |offset: u64| {
            let place = reused.partition_point(|start| *start <= offset);
            place > 0 && offset - reused[place - 1] < size
        };
        events.retain(|(_, chunk)| !is_reused(chunk.offset));
        self.problems.retain(|problem| !is_reused(problem.offset));
        Ok(())
    }

    fn offset(&self, number: u32) -> u64 {
        FILE_HEAD as u64 + u64::from(number) * u64::from(self.head.chunk_size)
    }

    fn problem(&mut self, kind: ProblemKind, offset: u64, detail: String) {
        self.problems.push(Problem { kind, offset, detail });
    }

    /// Checks the file's length. Truncation can remove whole chunks, which nothing else would reveal.
    fn check_length(&mut self, found: u32) -> io::Result<()> {
        let length = self.file.seek(SeekFrom::End(0))?;
        let whole = self.offset(found);
        let ends_in_unused_chunk = length < whole && found > 0 && self.generation(found - 1)? == Some(None);
        match self.head.chunks {
            Some(chunks) if chunks > found => {
                let detail = format!("only {found} of the file's {chunks} chunks are present");
                self.problem(ProblemKind::Truncated, length, detail);
            }
            Some(chunks) if chunks < found => {
                let detail =
                    format!("the file was closed with {chunks} chunks, and {} more were found", found - chunks);
                self.problem(ProblemKind::Corrupt, CHUNKS_OFFSET as u64, detail);
            }
            // The writer was killed, or is still running, while it appends a chunk. Nothing is in that chunk yet.
            None if ends_in_unused_chunk => {}
            // Truncation inside a chunk's contents was already reported when that chunk was read.
            _ if length < whole && !self.problems.iter().any(|problem| problem.kind == ProblemKind::Truncated) => {
                let missing = whole - length;
                let detail = format!("the file is truncated in a chunk; at least {missing} bytes are missing");
                self.problem(ProblemKind::Truncated, length, detail);
            }
            _ => {}
        }
        Ok(())
    }

    /// Reads the chunk's head and its committed bytes; `None` after a problem or where there is nothing.
    fn committed(&mut self, number: u32) -> io::Result<Result<Option<Committed>, Next>> {
        let offset = self.offset(number);
        self.file.seek(SeekFrom::Start(offset))?;
        let mut bytes = Vec::with_capacity(CHUNK_HEAD);
        self.file.by_ref().take(CHUNK_HEAD as u64).read_to_end(&mut bytes)?;
        if bytes.is_empty() {
            return Ok(Err(Next::End));
        }
        let Ok(bytes) = <[u8; CHUNK_HEAD]>::try_from(bytes) else {
            self.problem(ProblemKind::Truncated, offset, "the file is truncated in a chunk header".into());
            return Ok(Err(Next::End));
        };
        let head = match ChunkHead::decode(&bytes, self.head.chunk_size) {
            Ok(Some(head)) => head,
            Ok(None) => {
                if self.has_lost_its_head(number)? {
                    let size = self.head.chunk_size;
                    let detail = format!("a chunk has no header; skipped {size} bytes");
                    self.problem(ProblemKind::Corrupt, offset, detail);
                }
                return Ok(Ok(None));
            }
            Err(error) => {
                let size = self.head.chunk_size;
                self.problem(ProblemKind::Corrupt, offset, format!("{error}; skipped {size} bytes"));
                return Ok(Ok(None));
            }
        };
        if head.role == ChunkRole::Events {
            self.met.push((offset, head.generation));
        }
        let mut payload = Vec::with_capacity((head.committed as usize).min(1 << 17));
        self.file.by_ref().take(u64::from(head.committed)).read_to_end(&mut payload)?;
        let offset = offset + CHUNK_HEAD as u64;
        if payload.len() < head.committed as usize {
            let lost = head.committed as usize - payload.len();
            let detail = format!("the file is truncated in a chunk; its last {lost} bytes are missing");
            self.problem(ProblemKind::Truncated, offset + payload.len() as u64, detail);
        } else if head.sealed.is_some_and(|crc| crc != crc32fast::hash(&payload)) {
            let detail = format!("checksum mismatch in a chunk; skipped {} bytes of events", payload.len());
            self.problem(ProblemKind::Corrupt, offset, detail);
            return Ok(Ok(None));
        }
        Ok(Ok(Some((head, payload))))
    }

    /// Whether the chunk `number`, which has no header, once had one. In an open file, a thread may not have written
    /// the header of its new chunk yet.
    fn has_lost_its_head(&mut self, number: u32) -> io::Result<bool> {
        if let Some(chunks) = self.head.chunks {
            return Ok(number < chunks);
        }
        let Some(last_used) = self.last_used else { return Ok(false) };
        let is_passed_by_its_writer = self.head.header.one_writer && number < last_used;
        // The rest is space that the writer has reserved, which is slow to search.
        let may_be_used = number <= last_used + 1;
        Ok(is_passed_by_its_writer || may_be_used && self.hides_records(number)?)
    }

    /// Whether the chunk `number` has records, although its header shows none.
    fn hides_records(&mut self, number: u32) -> io::Result<bool> {
        const PAGE: usize = 4096;
        let mut bytes = Vec::new();
        self.file.seek(SeekFrom::Start(self.offset(number)))?;
        self.file.by_ref().take(self.head.chunk_size.into()).read_to_end(&mut bytes)?;
        // A writer that is killed can leave a part of its first record.
        let data = if self.head.chunks.is_some() { CHUNK_HEAD } else { PAGE };
        let parts = [chunk_offset::COMMITTED..chunk_offset::SEALED, data..bytes.len()];
        if parts.into_iter().filter_map(|part| bytes.get(part)).flatten().all(|byte| *byte == 0) {
            return Ok(false);
        }
        // A running writer may have begun the chunk meanwhile, and a ring leaves the old records in one that it reuses.
        let mut head = [0; CHUNK_HEAD];
        self.file.seek(SeekFrom::Start(self.offset(number)))?;
        self.file.read_exact(&mut head)?;
        let has_begun =
            ChunkHead::decode(&head, self.head.chunk_size).is_ok_and(|it| it.is_some_and(|it| it.committed > 0));
        let is_ring = read_head(self.file).is_ok_and(|head| head.overwritten.events > 0);
        Ok(!has_begun && !is_ring)
    }

    /// Reads a chunk. Call it for the newest chunks first.
    fn chunk(&mut self, number: u32) -> io::Result<Next> {
        let (head, payload) = match self.committed(number)? {
            Ok(Some(chunk)) => chunk,
            Ok(None) => return Ok(Next::Unused),
            Err(end) => return Ok(end),
        };
        if head.number != number {
            let offset = self.offset(number);
            let detail = format!("expected chunk {number}, found chunk {}; skipped", head.number);
            self.problem(ProblemKind::Corrupt, offset, detail);
            return Ok(Next::Unused);
        }
        match head.role {
            ChunkRole::Definitions => Ok(Next::Definitions),
            ChunkRole::Tasks => Ok(Next::Tasks),
            ChunkRole::Events => {
                let offset = self.offset(number) + CHUNK_HEAD as u64;
                // One writer seals a chunk before it takes the next.
                let must_be_sealed = self.head.header.one_writer && self.last_of_events > Some(number);
                self.last_of_events = self.last_of_events.max(Some(number));
                if head.sealed.is_none() {
                    if must_be_sealed || head.committed == 0 && self.hides_records(number)? {
                        let detail = "a chunk has lost its length or its checksum; skipped".into();
                        self.problem(ProblemKind::Corrupt, offset, detail);
                        return Ok(Next::Unused);
                    }
                    self.unsealed.push(offset);
                }
                self.tables.clock.push((head.base_ticks, head.base_ns));
                let chunk = EventChunk { offset, base_ticks: head.base_ticks, payload: payload.into() };
                Ok(Next::Events(head.generation, chunk))
            }
        }
    }

    fn definitions(&mut self, number: u32) -> io::Result<()> {
        // This chunk's problems were reported when it was first read.
        let reported = self.problems.len();
        let chunk = self.committed(number)?;
        self.problems.truncate(reported);
        let Ok(Some((_, payload))) = chunk else { return Ok(()) };
        let offset = self.offset(number) + CHUNK_HEAD as u64;
        let mut cursor = Cursor::new(&payload);
        while !cursor.is_at_end() {
            let at = offset + cursor.position() as u64;
            match Definition::decode(&mut cursor) {
                Ok(Ok(definition)) => {
                    if let Err(error) = self.tables.define(definition, self.definition_limit) {
                        self.problem(ProblemKind::Corrupt, at, error.to_string());
                    }
                }
                Ok(Err(error)) => {
                    let detail = format!("{error}; records that refer to it cannot be read");
                    self.problem(ProblemKind::Corrupt, at, detail);
                }
                Err(_) => {
                    let detail = "the definitions end here; records that refer to later ones cannot be read".into();
                    self.problem(ProblemKind::Truncated, at, detail);
                    break;
                }
            }
        }
        Ok(())
    }

    fn finish(self, chunks: Vec<EventChunk>) -> (Image, Vec<Problem>) {
        let Reader { mut problems, mut tables, head, .. } = self;
        if head.lost_events > 0 {
            let detail = format!("{} ({} bytes)", damage::dropped(head.lost_events), head.lost_bytes);
            problems.push(Problem { kind: ProblemKind::Lost, offset: super::LOST_EVENTS_OFFSET as u64, detail });
        }
        tables.clock.sort_unstable();
        tables.meta.extend(head.header.meta);
        let header = TraceHeader { meta: tables.meta.clone(), ..head.header };
        let (tick, lost_events, lost_bytes) = (head.tick, head.lost_events, head.lost_bytes);
        (Image { header, tick, tables, chunks, lost_events, lost_bytes }, problems)
    }
}
