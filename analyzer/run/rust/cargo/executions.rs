//! Reads the file in which the scheduler has recorded the lines that ran.

use std::fs::{self, File};
use std::io::{self, BufReader, Read, Take, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock};

use peerscope_format::wire::Context;
use peerscope_trace::parallel::lock;

pub(crate) use peerscope_scheduler::probe_protocol::{Ending, MAX_COPIES, MAX_VALUE_BYTES, Moment, VARIABLE};

use crate::private;
use peerscope_scheduler::probe_protocol::{FILE_BYTES, HEADER_WORDS, Head, Header, Tag};

/// The file of one process. It is removed with this value.
pub struct Executions {
    pub path: PathBuf,
    /// One for each moment, up to the end of the trace.
    pub(crate) actors: Mutex<Vec<Actor>>,
    /// The peers of a lab, or the nodes. The first stands for no peer.
    pub peers: OnceLock<Vec<Context>>,
}

/// Whose line it is.
#[derive(Clone, Copy)]
pub(crate) struct Actor {
    /// As the trace has it.
    pub task: u32,
    /// A position in [`Executions::peers`].
    pub peer: u32,
}

pub enum Entry {
    Moment(Moment),
    Step { site: u32, count: u32 },
    Question { site: u32 },
    Value { text: String, ending: Ending },
    Outcome { site: u32, has_held: bool },
}

pub struct Entries {
    /// Whether later ones did not fit.
    pub is_full: bool,
    /// Whether the run was ended, and must be repeated with all values evaluated in copies of the process.
    pub(crate) is_disturbed: bool,
    input: Take<BufReader<File>>,
}

impl Executions {
    pub fn create(directory: &Path, copies_always: bool) -> io::Result<Executions> {
        let path = std::path::absolute(directory.join("executions.log"))?;
        let mut header = [0_u64; HEADER_WORDS];
        header[Header::CopiesAlways as usize] = copies_always.into();
        let mut file = private::create(&path)?;
        file.write_all(header.map(u64::to_ne_bytes).as_flattened())?;
        file.set_len(FILE_BYTES as u64)?;
        Ok(Executions { path, actors: Mutex::default(), peers: OnceLock::new() })
    }

    pub fn entries(&self) -> io::Result<Entries> {
        let mut input = BufReader::new(File::open(&self.path)?);
        let header: [u64; HEADER_WORDS] = read_words(&mut input)?;
        Ok(Entries {
            is_full: header[Header::IsFull as usize] == 1,
            is_disturbed: header[Header::IsDisturbed as usize] == 1,
            input: input.take(header[Header::Length as usize].saturating_mul(8)),
        })
    }
}

impl Drop for Executions {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.path);
    }
}

impl Entries {
    pub fn read(&mut self) -> io::Result<Option<Entry>> {
        if self.input.limit() == 0 {
            return Ok(None);
        }
        let damaged = || io::Error::other("the program has overwritten the record of its lines");
        let [head] = read_words(&mut self.input)?;
        let Head { tag, subject, amount } = Head::decode(head).ok_or_else(damaged)?;
        Ok(Some(match tag {
            Tag::Moment => Entry::Moment(Moment::decode(read_words(&mut self.input)?)),
            Tag::Step => Entry::Step { site: subject, count: amount },
            Tag::Question => Entry::Question { site: subject },
            Tag::Outcome => Entry::Outcome { site: subject, has_held: amount == 1 },
            Tag::Value if amount as usize > MAX_VALUE_BYTES => return Err(damaged()),
            Tag::Value => {
                let mut bytes = vec![0; (amount as usize).next_multiple_of(8)];
                self.input.read_exact(&mut bytes)?;
                let text = String::from_utf8_lossy(&bytes[..amount as usize]).into_owned();
                Entry::Value { text, ending: Ending::from_number(subject.into()) }
            }
        }))
    }

    fn next_moment(&mut self) -> io::Result<Option<Moment>> {
        while let Some(entry) = self.read()? {
            if let Entry::Moment(moment) = entry {
                return Ok(Some(moment));
            }
        }
        Ok(None)
    }
}

/// Fills [`Executions::actors`] while the trace is written. In a lab, the task and the peer of a thread change during the run.
pub(super) struct ActorFinder<'e> {
    executions: &'e Executions,
    entries: Entries,
    next: Option<Moment>,
}

impl<'e> ActorFinder<'e> {
    pub(super) fn new(executions: &'e Executions) -> io::Result<ActorFinder<'e>> {
        let mut entries = executions.entries()?;
        Ok(ActorFinder { executions, next: entries.next_moment()?, entries })
    }

    /// Finds the actors of the moments that precede the record with this `stamp`.
    pub(super) fn advance(&mut self, stamp: u64, actor_of: impl Fn(Moment) -> Actor) -> io::Result<()> {
        let mut actors = lock(&self.executions.actors);
        while let Some(moment) = self.next.filter(|moment| moment.stamp < stamp) {
            actors.push(actor_of(moment));
            self.next = self.entries.next_moment()?;
        }
        Ok(())
    }
}

pub(super) fn read_words<const N: usize>(input: &mut impl Read) -> io::Result<[u64; N]> {
    let mut words = [[0; 8]; N];
    input.read_exact(words.as_flattened_mut())?;
    Ok(words.map(u64::from_ne_bytes))
}
