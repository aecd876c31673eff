//! Detects whether a run is still being recorded, and whether it has new events.
//!
//! It reads only the headers of the files' chunks, which hold the number of committed bytes. That is cheap enough to
//! poll many times per second, on a trace of any length.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use peerscope_format::header::TraceHeader;
use peerscope_format::wire::{CHUNK_HEAD, ChunkHead, ChunkRole, FILE_HEAD, FileHead};

use super::content::MARK;
use super::runs::logs::logs_in;
use super::{files_at, is_being_written, may_restart};

/// The scan stops after this many consecutive unused chunks. One is not enough, because a thread may be preempted
/// between claiming a chunk and marking it as used.
const UNUSED: u32 = 64;

/// Polls the files of a run for growth, and remembers how much of each is already final.
pub struct Growth {
    paths: Vec<PathBuf>,
    /// For each native file: its header, which identifies the run, and its final chunks.
    full: BTreeMap<PathBuf, (TraceHeader, Full)>,
    /// Whether a poll has found a process that was recording.
    has_run: bool,
}

/// The result of one poll.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Grown {
    /// The committed bytes of events in all files. If this differs from the previous poll, there are new events.
    pub bytes: u64,
    /// Whether more events may come: a process is recording or may restart, or a file does not exist yet. Logs and JSON Lines files may always
    /// grow, because their writers cannot be detected.
    pub goes_on: bool,
}

/// The chunks at the start of a file that will no longer change.
#[derive(Clone, Copy, Default)]
struct Full {
    chunks: u64,
    /// Their total number of event bytes.
    bytes: u64,
}

impl Growth {
    /// Creates a poller for the files and folders at `paths`. They do not have to exist yet.
    pub fn new(paths: &[PathBuf]) -> Growth {
        Growth { paths: paths.to_vec(), full: BTreeMap::new(), has_run: false }
    }

    /// Polls the files. An unreadable file counts as empty; the error is reported when the file is opened for reading.
    pub fn look(&mut self) -> Grown {
        let mut grown = Grown::default();
        for path in self.paths.clone() {
            let found = logs_in(&path, &[], &mut Vec::new()).unwrap_or_else(|| files_at(&path));
            grown.goes_on |= found.is_empty();
            for file in found {
                // Check this before reading, so that the last events of a writer that exits are counted.
                let is_written = is_being_written(&file);
                let (bytes, may_grow) = self.file(&file).unwrap_or((0, true));
                grown.bytes = grown.bytes.wrapping_add(bytes);
                grown.goes_on |= is_written || may_grow;
                self.has_run |= is_written;
            }
            grown.goes_on = grown.goes_on || self.has_run && may_restart(&path);
        }
        grown
    }

    /// Returns the committed bytes of a file, and whether it may grow even though it is not locked.
    fn file(&mut self, path: &Path) -> io::Result<(u64, bool)> {
        let mut file = File::open(path)?;
        let mut head = Vec::new();
        file.by_ref().take(FILE_HEAD as u64).read_to_end(&mut head)?;
        if !head.starts_with(MARK) {
            return Ok((file.metadata()?.len(), true));
        }
        let Ok(head) = FileHead::decode(&head) else { return Ok((0, true)) };
        // A ring buffer overwrites chunks that were final, and so does a restarted program.
        let is_ring = head.overwritten.events > 0;
        let known = self.full.get(path).filter(|(run, _)| !is_ring && *run == head.header);
        let mut full = known.map(|(_, full)| *full).unwrap_or_default();
        let bytes = committed(&mut file, &head, &mut full)?;
        self.full.insert(path.to_owned(), (head.header, full));
        Ok((bytes, false))
    }
}

/// Returns the committed bytes of events in a native file. Extends `full` by the sealed chunks that directly follow it.
fn committed(file: &mut File, head: &FileHead, full: &mut Full) -> io::Result<u64> {
    let (mut unused, mut open, mut is_full) = (0, 0_u64, true);
    let mut bytes = [0; CHUNK_HEAD];
    for number in full.chunks.. {
        file.seek(SeekFrom::Start(FILE_HEAD as u64 + number * u64::from(head.chunk_size)))?;
        match file.read_exact(&mut bytes) {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => break,
            read => read?,
        }
        let chunk = ChunkHead::decode(&bytes, head.chunk_size).ok().flatten();
        unused = if chunk.is_none() { unused + 1 } else { 0 };
        if unused == UNUSED {
            break;
        }
        let own = match &chunk {
            // Include the generation, so that the count changes when a ring buffer reuses the chunk.
            Some(chunk) if chunk.role == ChunkRole::Events => {
                u64::from(chunk.committed).wrapping_add(chunk.generation.wrapping_mul(u64::from(head.chunk_size)))
            }
            _ => 0,
        };
        is_full &= chunk.is_some_and(|chunk| chunk.sealed.is_some());
        if is_full {
            *full = Full { chunks: number + 1, bytes: full.bytes.wrapping_add(own) };
        } else {
            open = open.wrapping_add(own);
        }
    }
    Ok(full.bytes.wrapping_add(open))
}
