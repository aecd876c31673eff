//! One process of a suite: its connection to the scheduler inside it, and what it leaves behind.

mod refusal;
mod trace;

use std::fs::{self, File};
use std::io::{self, BufReader, PipeReader, PipeWriter, Read, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::output::Output;
use super::protocol::{self, HEADER_WORDS, Hang, Header, Kind, LOG_BYTES, MAX_RECORDS, Record};
use super::suite::{Suite, Unit};
use crate::cli::launch::private;
use crate::cli::launch::supervisor::{End, ns};
use crate::cli::os::{self, ProcessId};

const LOG: &str = "scheduler.log";

/// The scheduler has lost control if the running thread sleeps in the kernel, or runs without a step, for this long.
const MAX_BLOCKED: Duration = Duration::from_secs(2);
const MAX_COMPUTING: Duration = Duration::from_secs(10);

/// The numbers of the processors that simulated processes of ours are using.
static PROCESSORS: Mutex<Vec<u32>> = Mutex::new(Vec::new());

/// What became of a process.
pub(crate) enum Ending {
    /// Its trace is written.
    Recorded(End),
    /// It cannot be simulated, for this reason. It has left no trace.
    Refused(String),
}

/// What the scheduler has written.
#[derive(Default)]
pub(super) struct Log {
    /// Empty if the process was not simulated.
    pub(super) records: Vec<Record>,
    /// The virtual time that was added because the program never paused.
    pub(super) slowed_ns: u64,
}

impl Log {
    /// Why the scheduler has stopped the process, if it hung.
    pub(super) fn hang(&self) -> Option<(Hang, &Record)> {
        let last = self.records.last().filter(|last| last.kind == Kind::Stop)?;
        Some((Hang::from_number(last.values[0])?, last))
    }
}

pub(crate) struct Process<'s> {
    pub(super) suite: &'s Suite,
    pub(super) unit: &'s Unit,
    /// Has its output and its traces, and nothing of other processes.
    pub(super) directory: PathBuf,
    pub(super) seed: Option<u64>,
    pub(super) stall: Duration,
    /// Its place in the suite, from 1.
    pub(super) part: usize,
    pub(super) begin: Instant,
    processor: Option<u32>,
    pipes: Option<(PipeReader, PipeWriter)>,
}

impl<'s> Process<'s> {
    /// Makes `command`, which starts the unit at `index`, simulate it if there is a seed. Drop the command once it has
    /// started, and call [`Process::serve`] while it runs.
    pub(crate) fn prepare(
        command: &mut Command,
        (suite, index): (&'s Suite, usize),
        directory: &Path,
        seed: Option<u64>,
        stall: Duration,
    ) -> io::Result<Process<'s>> {
        let (unit, directory, begin) = (&suite.units[index], directory.to_owned(), Instant::now());
        let mut process =
            Process { suite, unit, directory, seed, stall, part: index + 1, begin, processor: None, pipes: None };
        let Some(seed) = seed else { return Ok(process) };
        let mut used = PROCESSORS.lock().unwrap_or_else(PoisonError::into_inner);
        // Other instances of this command should start elsewhere.
        let processor = (std::process::id()..).find(|it| !used.contains(it)).unwrap_or(0);
        used.push(*process.processor.insert(processor));
        drop(used);
        let mut header = [0; HEADER_WORDS];
        header[Header::Seed as usize] = seed;
        header[Header::Test as usize] = unit.test.as_deref().map_or(0, protocol::hash);
        header[Header::HasHarness as usize] = unit.has_harness.into();
        header[Header::Processor as usize] = processor.into();
        header[Header::Stall as usize] = ns(stall);
        let mut log = private::file_options().read(true).truncate(true).open(process.directory.join(LOG))?;
        log.write_all(&bytes(&header)).and_then(|()| log.set_len(LOG_BYTES as u64))?;
        let ((questions, asking), (listening, answers)) = (io::pipe()?, io::pipe()?);
        os::pass_to_scheduler(command, protocol::LOG_DESCRIPTOR, (log, asking, listening));
        // The scheduler knows the states of the threads, which the recorder would look for in `/proc`.
        command.env(protocol::VARIABLE, "1").env("PEERSCOPE_CENSUS", "off");
        process.pipes = Some((questions, answers));
        Ok(process)
    }

    /// Answers the scheduler's questions until the process has ended.
    pub(crate) fn serve(&self) {
        let Some((mut questions, mut answers)) = self.pipes.as_ref().map(|(one, other)| (one, other)) else { return };
        let symbols = &self.suite.binaries[self.unit.binary].symbols;
        while let Ok([address]) = read_words(&mut questions) {
            if answers.write_all(&bytes(&symbols.answer(address as u32))).is_err() {
                return;
            }
        }
    }

    fn header(&self) -> io::Result<([u64; HEADER_WORDS], BufReader<File>)> {
        let mut file = File::open(self.directory.join(LOG))?;
        Ok((read_words(&mut file)?, BufReader::new(file)))
    }

    /// Returns a function to call regularly, which says why the scheduler has lost control of the process, if it has.
    pub(crate) fn watchdog(&self, id: ProcessId) -> impl FnMut() -> Option<String> {
        let (mut heartbeat, mut asleep_since, mut first_cpu) = (0, None, None);
        move || {
            let (header, _) = self.header().ok()?;
            if std::mem::replace(&mut heartbeat, header[Header::Heartbeat as usize]) != heartbeat {
                (asleep_since, first_cpu) = (None, None);
                return None;
            }
            let thread = PathBuf::from(format!("/proc/{id}/task/{}", header[Header::Running as usize]));
            let status = fs::read_to_string(thread.join("stat")).ok()?;
            let fields = Vec::from_iter(status.rsplit_once(") ")?.1.split(' '));
            // The time in user mode, in hundredths of a second.
            let cpu = Duration::from_millis(10 * fields.get(11)?.parse::<u64>().ok()?);
            if cpu.saturating_sub(*first_cpu.get_or_insert(cpu)) > MAX_COMPUTING {
                return Some(format!(
                    "a thread runs for {MAX_COMPUTING:?} without an operation that the scheduler sees"
                ));
            }
            let call = fs::read_to_string(thread.join("syscall")).unwrap_or_default();
            // It may be reading our answer, or using the terminal.
            let expected = [(0, protocol::ANSWER_DESCRIPTOR), (0, 0), (1, 1), (1, 2)];
            let is_expected = expected.iter().any(|(number, file)| call.starts_with(&format!("{number} {file:#x} ")));
            let is_asleep = fields[0] == "S" && !is_expected;
            asleep_since = asleep_since.or_else(|| Some(Instant::now())).filter(|_| is_asleep);
            let number =
                call.split(' ').next().filter(|_| asleep_since.is_some_and(|it| it.elapsed() > MAX_BLOCKED))?;
            Some(format!("a thread blocks in a system call that is not simulated (number {number})"))
        }
    }

    fn read_log(&self) -> io::Result<Log> {
        let (header, mut file) = self.header()?;
        let count = (header[Header::Records as usize] as usize).min(MAX_RECORDS);
        let mut records = Vec::with_capacity(count);
        for _ in 0..count {
            records.extend(Record::decode(read_words(&mut file)?));
        }
        Ok(Log { records, slowed_ns: header[Header::Slowed as usize] })
    }

    /// How many steps the process has taken, and how many threads besides the test's own it has started.
    pub(crate) fn size(&self) -> (u64, u64) {
        let header = self.header().map(|(header, _)| header).unwrap_or_default();
        let own = 1 + u64::from(self.unit.has_harness);
        (header[Header::Heartbeat as usize], header[Header::Threads as usize].saturating_sub(own))
    }

    /// Writes the trace of the process with this ID, which has ended.
    pub(crate) fn finish(self, id: ProcessId, end: End) -> io::Result<Ending> {
        let log = if self.seed.is_some() { self.read_log()? } else { Log::default() };
        let own_thread = self.unit.test.as_deref().filter(|_| self.unit.has_harness).unwrap_or("main");
        let (output, symbols) =
            (Output::read(&self.directory, own_thread), &self.suite.binaries[self.unit.binary].symbols);
        let refusal = self.seed.and_then(|_| refusal::find(&log, end, &output, symbols));
        if let Some(cause) = refusal {
            return Ok(Ending::Refused(cause));
        }
        let end = if log.hang().is_some() { End::Hung(self.stall) } else { end };
        trace::write(&self, id, &log, end, &output)?;
        // A search over a few binaries needs their debug information again soon.
        let is_last = self.suite.units.get(self.part).is_none_or(|next| next.binary != self.unit.binary);
        if is_last && self.suite.binaries.len() > 4 {
            symbols.close();
        }
        Ok(Ending::Recorded(end))
    }
}

impl Drop for Process<'_> {
    fn drop(&mut self) {
        PROCESSORS.lock().unwrap_or_else(PoisonError::into_inner).retain(|it| Some(*it) != self.processor);
        let _ = fs::remove_file(self.directory.join(LOG));
    }
}

fn bytes(words: &[u64]) -> Vec<u8> {
    words.iter().flat_map(|word| word.to_ne_bytes()).collect()
}

fn read_words<const N: usize>(input: &mut impl Read) -> io::Result<[u64; N]> {
    let mut words = [[0; 8]; N];
    input.read_exact(words.as_flattened_mut())?;
    Ok(words.map(u64::from_ne_bytes))
}
