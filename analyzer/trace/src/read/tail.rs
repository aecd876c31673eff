//! Incrementally reads a native trace file that is still being written.
//!
//! The file consists of chunks, and each chunk's header has the number of `committed` bytes. A poll reads the headers
//! of the chunks that are not yet sealed (finished), and only their new bytes. Sealed chunks are not read again, unless
//! the file is a ring buffer that reuses them. The new bytes are returned as an [`Image`]. Each of its chunks starts
//! with control records that restore the current context, so it can be decoded on its own.
//!
//! A thread timestamps an event shortly before it commits it, so a later event of another thread may become visible
//! first. Events are therefore held back briefly, and then returned in order. An event that is committed after that
//! delay is returned late.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};

use peerscope_format::header::TraceHeader;
use peerscope_format::value::Term;
use peerscope_format::varint::Cursor;
use peerscope_format::wire::{
    CHUNK_HEAD, ChunkHead, ChunkRole, Clock, Definition, EventChunk, FILE_HEAD, FileHead, Image, ReadError, Records,
    Tables, Tick, put_context, put_head, put_simulated, put_task,
};

/// A poll stops after this many consecutive unused chunks. Chunks are allocated in order, but a thread may be preempted
/// between claiming one and marking it as used.
const UNUSED: u32 = 64;

/// An incremental reader of one native file.
pub(super) struct Tail {
    file: File,
    head: FileHead,
    tables: Tables,
    /// The state of the chunks seen so far, by chunk number.
    chunks: Vec<Known>,
    /// All chunks before it are sealed and read.
    first_open: usize,
    /// Event records stored in definition chunks that have not been returned yet: their ticks, and their bytes after a
    /// control record.
    kept: Vec<(u64, Box<[u8]>)>,
    /// Whether the ring buffer overwrote events before they were read.
    has_missed: bool,
}

/// The read state of one chunk.
#[derive(Default)]
struct Known {
    generation: Option<u64>,
    /// Bytes of its payload that have been read.
    read: usize,
    /// Whether it is sealed and fully read, or unreadable from here on. A ring buffer may still reuse it.
    is_done: bool,
    /// Records that have been read but not returned yet.
    held: Vec<u8>,
    /// The time of the event before `held`, in ticks.
    ticks: u64,
    /// The context, task and term of that event.
    context: Option<u32>,
    task: Option<u64>,
    term: Option<Term>,
    /// The simulated time of that event in ns, if any.
    simulated: Option<u64>,
}

impl Tail {
    /// Starts reading a file, which may have just been created.
    ///
    /// # Errors
    /// If it cannot be read, or its header is not complete yet.
    pub(super) fn open(mut file: File) -> Result<Tail, ReadError> {
        let head = read_head(&mut file)?;
        Ok(Tail {
            file,
            head,
            tables: Tables::default(),
            chunks: Vec::new(),
            first_open: 0,
            kept: Vec::new(),
            has_missed: false,
        })
    }

    /// Whether the recording process is alive.
    pub(super) fn is_being_written(&self) -> bool {
        super::files::is_locked(&self.file)
    }

    /// Whether a trace that keeps only its latest events (a ring buffer) overwrote some before they were read.
    pub(super) fn has_missed(&self) -> bool {
        self.has_missed
    }

    /// The file's header, with the metadata read so far.
    pub(super) fn header(&self) -> TraceHeader {
        TraceHeader { meta: [&self.tables.meta[..], &self.head.header.meta].concat(), ..self.head.header.clone() }
    }

    /// The conversion from ticks to ns, based on the calibration points read so far.
    pub(super) fn clock(&self) -> Clock {
        match self.head.tick {
            Tick::Nanosecond => Clock::NANOSECONDS,
            Tick::Counter => Clock::from_pairs(&self.tables.clock),
        }
    }

    /// Reads the data committed since the previous call.
    ///
    /// # Errors
    /// If the file can no longer be read.
    pub(super) fn look(&mut self) -> Result<(), ReadError> {
        self.head = read_head(&mut self.file)?;
        // In a ring buffer, any chunk may have been reused.
        let is_ring = self.head.overwritten.events > 0;
        let (mut number, mut unused) = (if is_ring { 0 } else { self.first_open }, 0);
        let mut definitions = Vec::new();
        while unused < UNUSED {
            if number == self.chunks.len() {
                self.chunks.push(Known::default());
            }
            if is_ring || !self.chunks[number].is_done {
                match self.chunk(number)? {
                    None => break,
                    Some(None) => unused += 1,
                    Some(Some(head)) => {
                        unused = 0;
                        if head.role == ChunkRole::Definitions {
                            definitions.push((number, head));
                        }
                    }
                }
            }
            number += 1;
        }
        // Definitions last: a record that was read above may refer to one that was committed since.
        for (number, head) in definitions {
            self.definitions(number, &head)?;
        }
        self.tables.clock.sort();
        while self.chunks.get(self.first_open).is_some_and(|chunk| chunk.is_done) {
            self.first_open += 1;
        }
        Ok(())
    }

    /// Skips the events of all chunks that are already sealed. They will never be returned.
    ///
    /// # Errors
    /// If the file can no longer be read.
    pub(super) fn pass_over_sealed(&mut self) -> Result<(), ReadError> {
        let mut unused = 0;
        while unused < UNUSED {
            let number = self.chunks.len();
            let Some(head) = self.chunk_head(self.offset(number))? else { break };
            unused = if head.is_none() { unused + 1 } else { 0 };
            let is_over = |head: &ChunkHead| head.role == ChunkRole::Events && head.sealed.is_some();
            let over = head.filter(is_over).map(|head| {
                self.tables.clock.push((head.base_ticks, head.base_ns));
                Known { generation: Some(head.generation), is_done: true, ..Known::default() }
            });
            self.chunks.push(over.unwrap_or_default());
        }
        Ok(())
    }

    fn offset(&self, number: usize) -> u64 {
        FILE_HEAD as u64 + number as u64 * u64::from(self.head.chunk_size)
    }

    /// Reads a chunk's header, and its new data if it holds events. Returns `None` if the chunk is beyond the end of
    /// the file, and `Some(None)` if it is unused.
    fn chunk(&mut self, number: usize) -> Result<Option<Option<ChunkHead>>, ReadError> {
        let offset = self.offset(number);
        let Some(head) = self.chunk_head(offset)? else { return Ok(None) };
        let Some(head) = head else { return Ok(Some(None)) };
        let known = &mut self.chunks[number];
        if known.generation != Some(head.generation) {
            if !known.held.is_empty() {
                // The ring buffer has reused the chunk. Its old events must be returned first.
                return Ok(Some(Some(head)));
            }
            self.has_missed |= known.generation.is_some() && !known.is_done;
            *known = Known { generation: Some(head.generation), ticks: head.base_ticks, ..Known::default() };
            if head.role == ChunkRole::Events {
                self.tables.clock.push((head.base_ticks, head.base_ns));
            }
        }
        match head.role {
            ChunkRole::Definitions => {}
            // The events already contain the information in these chunks.
            ChunkRole::Tasks => {}
            ChunkRole::Events => self.events(number, &head)?,
        }
        Ok(Some(Some(head)))
    }

    fn events(&mut self, number: usize, head: &ChunkHead) -> Result<(), ReadError> {
        let offset = self.offset(number);
        let bytes = self.payload(offset, self.chunks[number].read, head.committed)?;
        // The ring buffer may have reused the chunk during the read.
        if !bytes.is_empty() && self.chunk_head(offset)?.flatten().map(|now| now.generation) != Some(head.generation) {
            return Ok(());
        }
        let known = &mut self.chunks[number];
        known.read += bytes.len();
        known.held.extend_from_slice(&bytes);
        known.is_done = head.sealed.is_some() && known.read >= head.committed as usize;
        Ok(())
    }

    fn chunk_head(&mut self, offset: u64) -> Result<Option<Option<ChunkHead>>, ReadError> {
        let mut bytes = [0; CHUNK_HEAD];
        self.file.seek(SeekFrom::Start(offset))?;
        match self.file.read_exact(&mut bytes) {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
            Err(error) => return Err(error.into()),
        }
        // Treat a damaged chunk as unused. A full read of the trace reports it.
        Ok(Some(ChunkHead::decode(&bytes, self.head.chunk_size).unwrap_or(None)))
    }

    fn payload(&mut self, chunk: u64, from: usize, committed: u32) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        if let Some(new) = (committed as usize).checked_sub(from).filter(|new| *new > 0) {
            self.file.seek(SeekFrom::Start(chunk + (CHUNK_HEAD + from) as u64))?;
            self.file.by_ref().take(new as u64).read_to_end(&mut bytes)?;
        }
        Ok(bytes)
    }

    fn definitions(&mut self, number: usize, head: &ChunkHead) -> Result<(), ReadError> {
        let (offset, from) = (self.offset(number), self.chunks[number].read);
        let bytes = self.payload(offset, from, head.committed)?;
        let limit = usize::try_from(self.file.seek(SeekFrom::End(0))?).unwrap_or(usize::MAX) / Definition::MIN_LEN;
        let mut cursor = Cursor::new(&bytes);
        while !cursor.is_at_end() {
            match Definition::decode(&mut cursor) {
                Ok(Ok(Definition::Record(ticks, record))) => self.kept.push((ticks, record)),
                // If a definition is damaged, the records that refer to it are later reported as unreadable.
                Ok(Ok(definition)) => drop(self.tables.define(definition, limit)),
                Ok(Err(_)) => {}
                Err(_) => break,
            }
        }
        let known = &mut self.chunks[number];
        known.read += bytes.len();
        known.is_done = head.sealed.is_some() && known.read >= head.committed as usize;
        Ok(())
    }

    /// Takes the events read so far, up to the time `until` in ns since the start of the trace.
    pub(super) fn take(&mut self, until: u64) -> Image {
        let clock = self.clock();
        self.take_due(|ticks| clock.ns(ticks) <= until)
    }

    /// Takes the events read so far. For each thread, it stops at the first event whose ticks `is_due` rejects.
    pub(super) fn take_due(&mut self, is_due: impl Fn(u64) -> bool) -> Image {
        let mut chunks: Vec<_> = self.take_kept(&is_due).into_iter().collect();
        for (number, known) in self.chunks.iter_mut().enumerate() {
            let base_ticks = known.ticks;
            if let Some(payload) = known.take(&self.tables, &is_due) {
                let offset = FILE_HEAD as u64 + number as u64 * u64::from(self.head.chunk_size);
                chunks.push(EventChunk { offset, base_ticks, payload: payload.into() });
            }
        }
        let (header, mut tables) = (self.header(), self.tables.clone());
        tables.meta.clone_from(&header.meta);
        Image {
            header,
            tick: self.head.tick,
            tables,
            chunks,
            lost_events: self.head.lost_events,
            lost_bytes: self.head.lost_bytes,
        }
    }
}

impl Tail {
    /// Takes the due records of `kept`, as a chunk. Other events refer to the objects that they introduce.
    fn take_kept(&mut self, is_due: impl Fn(u64) -> bool) -> Option<EventChunk> {
        self.kept.sort_by_key(|(ticks, _)| *ticks);
        let due = self.kept.partition_point(|(ticks, _)| is_due(*ticks));
        let base_ticks = self.kept.get(..due)?.first()?.0;
        let (mut payload, mut before) = (Vec::new(), base_ticks);
        for (ticks, bytes) in self.kept.drain(..due) {
            let mut records = Records::new(&bytes, ticks, &self.tables);
            // Skip a damaged record.
            let Some(Ok(record)) = records.next() else { continue };
            if let Some(context) = record.context {
                put_context(&mut payload, context, record.term);
            }
            record.task.into_iter().for_each(|task| put_task(&mut payload, task));
            put_simulated(&mut payload, record.simulated);
            put_head(&mut payload, record.shape, ticks - before);
            payload.extend_from_slice(&bytes[record.values]);
            before = ticks;
        }
        Some(EventChunk { offset: 0, base_ticks, payload: payload.into() })
    }
}

impl Known {
    /// Takes the leading records that `is_due` accepts, as the payload of a chunk.
    fn take(&mut self, tables: &Tables, is_due: impl Fn(u64) -> bool) -> Option<Vec<u8>> {
        if self.held.is_empty() {
            return None;
        }
        let mut payload = Vec::with_capacity(self.held.len() + 48);
        if let Some(context) = self.context {
            put_context(&mut payload, context, self.term);
        }
        self.task.into_iter().for_each(|task| put_task(&mut payload, task));
        if self.simulated.is_some() {
            put_simulated(&mut payload, self.simulated);
        }
        let own = payload.len();
        payload.extend_from_slice(&self.held);
        let mut records = Records::new(&payload, self.ticks, tables);
        let mut end = own;
        loop {
            match records.next() {
                Some(Ok(record)) if is_due(record.ticks) => {
                    // Control records after this event stay in `held`, because they apply to the following events.
                    end = records.position();
                    (self.ticks, self.simulated) = (record.ticks, record.simulated);
                    (self.context, self.task, self.term) = (record.context, record.task, record.term);
                }
                Some(Ok(_)) | None => break,
                Some(Err(_)) => {
                    // Pass the damaged bytes on, so that the decoder reports the error.
                    end = payload.len();
                    self.is_done = true;
                    break;
                }
            }
        }
        self.held.drain(..end - own);
        payload.truncate(end);
        (end > own).then_some(payload)
    }
}

fn read_head(file: &mut File) -> Result<FileHead, ReadError> {
    let mut head = Vec::new();
    file.seek(SeekFrom::Start(0))?;
    file.by_ref().take(FILE_HEAD as u64).read_to_end(&mut head)?;
    FileHead::decode(&head).map_err(ReadError::Corrupt)
}
