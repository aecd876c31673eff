//! The files in which a replay leaves the executions of lines, beside its trace.
//!
//! Go's runtime writes the steps and the printed values itself. For Rust, a [`Writer`] does.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs::{self, File};
use std::io::{self, BufRead, BufWriter, Read, Seek, Write};
use std::path::{Path, PathBuf};

use rustc_hash::FxHashMap;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// A [`Table`], as JSON.
pub const TABLE: &str = "lines.table";
/// An [`Extent`], as JSON.
pub const EXTENT: &str = "lines.extent";
/// A header, and then [`Step`]s. Each has four little-endian words.
pub const STEPS: &str = "lines.steps";
/// One [`Printed`] on each line, as JSON.
pub const PRINTED: &str = "lines.printed";

/// How many records of steps a replay for a question may write.
pub const MAX_STEPS: u64 = 8 << 20;
/// How many bytes of printed values it may write. `go/rt/print.go` has the same limit.
pub const MAX_PRINTED_BYTES: u64 = 64 << 20;

const MAX_JSON_BYTES: u64 = 256 << 20;
pub(super) const STEP_BYTES: usize = 32;
pub(super) const VERSION: u64 = 1;

/// What the steps of a recording refer to.
#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Table {
    /// They are numbered from 1. The first one on a line is the one whose count the line shows.
    pub sites: Vec<Site>,
    /// What the recording lacks, for the user.
    pub notes: Vec<String>,
    /// Whether some values were not printed, because there were too many.
    pub lacks_printed: bool,
}

/// A statement, or the entry of a function.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Site {
    /// Its `file:line`, as the trace spells it.
    pub src: String,
    /// The function around it, with the type of a method: `Raft.apply` or `Raft::apply`.
    pub function: String,
    /// Whether it is the entry of that function, and not of a closure in it.
    pub is_entry: bool,
}

/// When a line ran, and in which task.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq, Serialize)]
#[serde(default)]
pub struct Moment {
    /// How many events the trace has before it.
    pub events: u32,
    /// The ID of the task in the trace, or 0 if the trace does not have it.
    pub task: u32,
    /// The latest event with the same test and peer, numbered from 1. With 0, that is the task's last event.
    pub context: u32,
    /// Its time in the trace, in nanoseconds.
    pub ts: u64,
}

/// The executions of one site at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// Its number in [`Table::sites`].
    pub site: u32,
    /// How often it ran.
    pub count: u32,
    /// When it ran.
    pub moment: Moment,
}

impl Step {
    fn of_words([first, second, context, ts]: [u64; 4]) -> Step {
        let high = |word: u64| (word >> 32) as u32;
        let moment = Moment { events: high(second), task: second as u32, context: context as u32, ts };
        Step { site: high(first), count: first as u32, moment }
    }

    fn to_words(self) -> [u64; 4] {
        let join = |high: u32, low: u32| (u64::from(high) << 32) | u64::from(low);
        let Moment { events, task, context, ts } = self.moment;
        [join(self.site, self.count), join(events, task), context.into(), ts]
    }
}

/// One execution of a line that the user has asked about.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Printed {
    /// The line, as in [`Site::src`].
    pub src: String,
    /// When it ran.
    pub moment: Moment,
    /// Whether its condition held, if it has one and that is known.
    pub outcome: Option<bool>,
    /// Each expression as the user or the source spells it, and its value.
    pub values: Vec<(String, String)>,
}

/// Writes the three files. What exceeds their limits is left out, and marked.
pub struct Writer {
    directory: PathBuf,
    table: Table,
    steps: BufWriter<File>,
    written_steps: u64,
    lacks_steps: bool,
    /// The latest moment, and how often each site has run at it.
    moment: Moment,
    counts: FxHashMap<u32, u32>,
    printed: BufWriter<File>,
    printed_bytes: u64,
}

impl Writer {
    /// Begins a recording of these sites in `directory`.
    pub fn create(directory: &Path, sites: Vec<Site>) -> io::Result<Writer> {
        let mut steps = BufWriter::new(create(&directory.join(STEPS))?);
        write_words(&mut steps, [0, VERSION, 0, 0])?;
        Ok(Writer {
            directory: directory.to_owned(),
            table: Table { sites, ..Table::default() },
            steps,
            written_steps: 0,
            lacks_steps: false,
            moment: Moment::default(),
            counts: FxHashMap::default(),
            printed: BufWriter::new(create(&directory.join(PRINTED))?),
            printed_bytes: 0,
        })
    }

    /// Adds executions of a site. Call it in the order of the run.
    pub fn step(&mut self, step: Step) -> io::Result<()> {
        if step.moment != self.moment {
            self.end_moment()?;
            self.moment = step.moment;
        }
        let count = self.counts.entry(step.site).or_default();
        *count = count.saturating_add(step.count);
        Ok(())
    }

    fn end_moment(&mut self) -> io::Result<()> {
        for (site, count) in BTreeMap::from_iter(self.counts.drain()) {
            if self.written_steps == MAX_STEPS {
                self.lacks_steps = true;
                break;
            }
            write_words(&mut self.steps, Step { site, count, moment: self.moment }.to_words())?;
            self.written_steps += 1;
        }
        Ok(())
    }

    /// Adds an execution of a line that the user has asked about, also one without values.
    pub fn printed(&mut self, printed: &Printed) -> io::Result<()> {
        if self.printed_bytes >= MAX_PRINTED_BYTES {
            self.table.lacks_printed = true;
            return Ok(());
        }
        let line = serde_json::to_string(printed)?;
        self.printed_bytes += line.len() as u64;
        writeln!(self.printed, "{line}")
    }

    /// Tells the user what the recording lacks.
    pub fn note(&mut self, text: String) {
        self.table.notes.push(text);
    }

    /// Marks that the run went on after the last step and the last printed values.
    pub fn mark_cut_off(&mut self) {
        self.lacks_steps = true;
        self.table.lacks_printed = true;
    }

    /// Completes the files.
    pub fn finish(mut self) -> io::Result<()> {
        self.end_moment()?;
        self.steps.rewind()?;
        write_words(&mut self.steps, [self.written_steps, VERSION, self.lacks_steps.into(), 0])?;
        self.steps.flush()?;
        self.printed.flush()?;
        self.table.save(&self.directory)
    }
}

impl Table {
    /// Reads it from `directory`.
    pub fn load(directory: &Path) -> Result<Table, String> {
        load_json(&directory.join(TABLE))
    }

    /// Writes it into `directory`.
    pub fn save(&self, directory: &Path) -> io::Result<()> {
        create(&directory.join(TABLE))?.write_all(&serde_json::to_vec(self)?)
    }
}

fn write_words(out: &mut impl Write, words: [u64; 4]) -> io::Result<()> {
    let bytes: [u8; STEP_BYTES] = std::array::from_fn(|index| words[index / 8].to_le_bytes()[index % 8]);
    out.write_all(&bytes)
}

/// The files hold the program's data, so only their owner can read them.
fn create(path: &Path) -> io::Result<File> {
    let mut options = fs::OpenOptions::new();
    options.write(true).create(true).truncate(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.open(path)
}

/// What a recording covers. It is written last, so a recording without it is unfinished.
#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Extent {
    /// The ID of the test in the trace.
    pub test: String,
    /// Whether it has counted every statement, and not only those that were asked for.
    pub counts_all: bool,
    /// What was asked for.
    pub probe: Probe,
    /// The digest of each source file, by its name in the trace.
    pub sources: BTreeMap<String, u64>,
    /// The files that were not as in the run when the replay was built.
    pub edited: Vec<String>,
    /// Where the replay differed from the run.
    pub difference: Option<String>,
    /// Whether real time has ended the replay.
    pub was_stopped: bool,
}

impl Extent {
    /// Writes it into `directory`.
    pub fn save(&self, directory: &Path) -> io::Result<()> {
        create(&directory.join(EXTENT))?.write_all(&serde_json::to_vec(self)?)
    }

    pub(super) fn load(directory: &Path) -> Result<Extent, String> {
        load_json(&directory.join(EXTENT))
    }
}

/// What a replay records. Its paths are absolute, without symbolic links.
#[derive(Clone, Debug, Default, Deserialize, Hash, PartialEq, Eq, Serialize)]
#[serde(default)]
pub struct Probe {
    /// The files whose statements are counted. If there is none, the entries of all functions are.
    pub files: Vec<PathBuf>,
    /// The lines at which values are recorded. Their files are among those.
    pub lines: Vec<(PathBuf, u32)>,
    /// What to evaluate there. If there is none, each line shows its own operands.
    pub expressions: Vec<String>,
    /// Asks for the values of all statements of a Go test, until its trace has this many events.
    pub values_until: Option<u32>,
}

/// The contents of the file of steps.
pub struct Steps {
    bytes: Vec<u8>,
    /// Whether the run went on after the last step.
    pub is_cut_off: bool,
}

impl Steps {
    pub(super) fn load(directory: &Path) -> Result<Steps, String> {
        let path = directory.join(STEPS);
        let mut bytes = read(&path, (MAX_STEPS + 1) * STEP_BYTES as u64)?;
        let header = Header::parse(&bytes).map_err(|why| damaged(&path, why))?;
        if bytes.len() < header.length() {
            return Err(damaged(&path, "it is cut off"));
        }
        bytes.truncate(header.length());
        Ok(Steps { bytes, is_cut_off: header.is_full })
    }

    /// In the order of the run.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = Step> {
        let (records, _) = self.bytes[STEP_BYTES..].as_chunks();
        records.iter().map(|record| Step::of_words(words(record)))
    }
}

struct Header {
    records: usize,
    is_full: bool,
}

impl Header {
    fn parse(bytes: &[u8]) -> Result<Header, &'static str> {
        match bytes.first_chunk().map(words) {
            Some([records, VERSION, is_full, _]) if records <= MAX_STEPS => {
                Ok(Header { records: records as usize, is_full: is_full != 0 })
            }
            _ => Err("it is not a file of steps of version 1"),
        }
    }

    fn length(&self) -> usize {
        (self.records + 1) * STEP_BYTES
    }
}

/// Moves the steps that a Go process has `written` into `directory`, without the room that it has not used.
pub fn collect_steps(written: &Path, directory: &Path) -> io::Result<()> {
    let path = directory.join(STEPS);
    fs::rename(written, &path)?;
    let mut file = fs::OpenOptions::new().read(true).write(true).open(path)?;
    let mut header = [0; STEP_BYTES];
    file.read_exact(&mut header)?;
    file.set_len(Header::parse(&header).map_err(io::Error::other)?.length() as u64)
}

/// The same for its printed values. Returns whether some did not fit.
pub fn collect_printed(written: &Path, directory: &Path) -> io::Result<bool> {
    let path = directory.join(PRINTED);
    fs::rename(written, &path)?;
    let mut file = fs::OpenOptions::new().read(true).write(true).open(path)?;
    let mut text = Vec::new();
    io::BufReader::new(&file).read_until(0, &mut text)?;
    // A process that is killed can leave half a line.
    let length = text.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
    let mut mark = [0];
    file.seek(io::SeekFrom::End(-1))?;
    file.read_exact(&mut mark)?;
    file.set_len(length as u64)?;
    Ok(mark != [0])
}

pub(super) fn load_printed(directory: &Path) -> Result<Vec<Printed>, String> {
    let path = directory.join(PRINTED);
    let bytes = read(&path, 2 * MAX_PRINTED_BYTES)?;
    let all: Result<_, _> = serde_json::Deserializer::from_slice(&bytes).into_iter().collect();
    all.map_err(|error| damaged(&path, error))
}

fn words(bytes: &[u8; STEP_BYTES]) -> [u64; 4] {
    let (words, _) = bytes.as_chunks();
    std::array::from_fn(|index| u64::from_le_bytes(words[index]))
}

fn load_json<T: DeserializeOwned>(path: &Path) -> Result<T, String> {
    serde_json::from_slice(&read(path, MAX_JSON_BYTES)?).map_err(|error| damaged(path, error))
}

fn read(path: &Path, max_bytes: u64) -> Result<Vec<u8>, String> {
    let read = || {
        // A named pipe would block.
        let metadata = fs::metadata(path)?;
        if !metadata.is_file() || metadata.len() > max_bytes {
            return Err(io::Error::other(format!("expected a regular file of at most {max_bytes} bytes")));
        }
        fs::read(path)
    };
    read().map_err(|error| damaged(path, error))
}

fn damaged(path: &Path, why: impl Display) -> String {
    format!("{}: {why}; remove its directory, and ask again", path.display())
}
