//! Whether a run goes on: how much its writers have committed, told by the heads of chunks alone. That is cheap enough to be
//! asked many times a second of a trace of any length.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use peerscope_format::header::TraceHeader;
use peerscope_format::wire::{CHUNK_HEAD, ChunkHead, ChunkRole, FILE_HEAD, FileHead};

use super::content::MARK;
use super::{files, is_being_written};

/// A thread may be held up before it says that it has a chunk; so many unused ones on end mean that the rest is unused too.
const UNUSED: u32 = 64;

/// The files of a run that goes on, and how far each has been seen to be full.
#[doc(hidden)]
pub struct Growth {
    paths: Vec<PathBuf>,
    /// By native file, with the run that is in it.
    full: BTreeMap<PathBuf, (TraceHeader, Full)>,
}

/// How far a run is.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Grown {
    /// Bytes of events that count by now, in all files together: if it is another number than before, there are new events.
    pub bytes: u64,
    /// Whether more may come: a process writes, or a file is not there yet. Nobody knows who writes JSON Lines; they may grow.
    pub goes_on: bool,
}

/// Chunks at a file's begin that will not change any more.
#[derive(Clone, Copy, Default)]
struct Full {
    chunks: u64,
    /// What they have together.
    bytes: u64,
}

impl Growth {
    /// Will look at the files and folders at `paths`; none of them need be there yet.
    pub fn new(paths: &[PathBuf]) -> Growth {
        Growth { paths: paths.to_vec(), full: BTreeMap::new() }
    }

    /// How far it is now. What cannot be read has no events; whoever opens it says why.
    pub fn look(&mut self) -> Grown {
        let mut grown = Grown::default();
        for path in self.paths.clone() {
            let found = match path.is_dir() {
                true => files::in_folder(&path, files::EXTENSIONS).unwrap_or_default(),
                false => vec![path],
            };
            grown.goes_on |= found.is_empty();
            for file in found {
                // Asked before the look: what its writer wrote last is then counted.
                let is_written = is_being_written(&file);
                let (bytes, may_grow) = self.file(&file).unwrap_or((0, true));
                grown.bytes = grown.bytes.wrapping_add(bytes);
                grown.goes_on |= is_written || may_grow;
            }
        }
        grown
    }

    /// How much of a file counts, and whether it may grow though nobody has locked it.
    fn file(&mut self, path: &Path) -> io::Result<(u64, bool)> {
        let mut file = File::open(path)?;
        let mut head = Vec::new();
        file.by_ref().take(FILE_HEAD as u64).read_to_end(&mut head)?;
        if !head.starts_with(MARK) {
            return Ok((file.metadata()?.len(), true));
        }
        let Ok(head) = FileHead::decode(&head) else { return Ok((0, true)) };
        // A ring writes anew what was full, and so does a program that was started again.
        let is_ring = head.overwritten.events > 0;
        let known = self.full.get(path).filter(|(run, _)| !is_ring && *run == head.header);
        let mut full = known.map(|(_, full)| *full).unwrap_or_default();
        let bytes = committed(&mut file, &head, &mut full)?;
        self.full.insert(path.to_owned(), (head.header, full));
        Ok((bytes, false))
    }
}

/// The bytes of events in a native file; `full` grows by the chunks behind it that are sealed.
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
            // One that a ring has given away counts anew.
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
