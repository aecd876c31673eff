//! One process of a suite: its connection to the scheduler inside it, and what it leaves behind.

mod awaits;
mod encoder;
mod log_file;
mod refusal;
mod trace;
mod verdicts;

use std::fs;
use std::io::{self, PipeReader, PipeWriter, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use peerscope_trace::parallel::lock;

use self::log_file::LogFile;
use super::executions::{self, read_words};
use super::output::Output;
use super::protocol::{self, HEADER_WORDS, Hang, Header, Kind, MAX_RECORDS, Record, Unordered};
use super::suite::{Suite, Unit};
use crate::os::{self, ProcessId};
use crate::rust::lab::rewrite::Course;
use crate::simulation::replay::MADSIM_SEED;
use crate::supervisor::{End, ns};

pub(crate) use self::trace::context_of;
pub(crate) use super::protocol::MAX_TESTS;

/// The scheduler has lost control if the running thread sleeps in the kernel, or runs without a step, for this long.
const MAX_BLOCKED: Duration = Duration::from_secs(2);
const MAX_COMPUTING: Duration = Duration::from_secs(10);

/// The number of the system call `read`. That of `write` follows it.
const READ: u32 = if cfg!(target_arch = "aarch64") { 63 } else { 0 };

/// The numbers of the processors that simulated processes of ours are using.
static PROCESSORS: Mutex<Vec<u32>> = Mutex::new(Vec::new());

/// What became of a process.
pub enum Ending {
    /// Its trace is written.
    Recorded(End),
    /// It cannot be simulated, for this reason.
    Refused(String),
}

/// What the scheduler has written.
#[derive(Default)]
pub(super) struct Log {
    /// Empty if the process was not simulated.
    pub(super) records: Vec<Record>,
    /// The words of all records of the kind [`Kind::Note`].
    notes: Vec<u64>,
    /// The virtual time that was added because the program never paused.
    pub(super) slowed_ns: u64,
    /// A bit for each of [`protocol::CHOICES`] that the test has made.
    choices: u64,
    /// The position of the test whose thread ran last.
    running_test: usize,
    unordered: Unordered,
}

impl Log {
    /// Whether the added time is beyond the noise of a real machine.
    fn was_slowed(&self) -> bool {
        self.slowed_ns > 100_000_000
    }

    /// The own thread of each of the `count` tests, if it has begun.
    pub(super) fn leaders(&self, count: usize, has_harness: bool) -> Vec<Option<u32>> {
        let mut leaders = vec![None; count];
        // A test's other threads descend from that one.
        for begin in self.records.iter().filter(|it| it.kind == Kind::Begin && it.thread >= has_harness.into()) {
            if let Some(leader) = leaders.get_mut(usize::from(begin.test)) {
                leader.get_or_insert(begin.thread);
            }
        }
        leaders
    }

    /// Why the scheduler has stopped the process, if it hung.
    pub(super) fn hang(&self) -> Option<(Hang, &Record)> {
        let last = self.records.last().filter(|last| last.kind == Kind::Stop)?;
        Some((Hang::from_number(last.values[0])?, last))
    }
}

pub struct Process<'s> {
    pub(super) suite: &'s Suite,
    pub(super) unit: &'s Unit,
    /// The further tests that share the process.
    others: Vec<&'s Unit>,
    /// Has its output and its traces, and nothing of other processes.
    pub(super) directory: PathBuf,
    pub(super) seed: Option<u64>,
    pub(super) stall: Duration,
    /// Its place in the suite, from 1.
    pub(super) part: usize,
    pub(super) begin: Instant,
    /// The time that it has waited for us to read debug information, and since when it waits for that now.
    waited: Mutex<(Duration, Option<Instant>)>,
    processor: Option<u32>,
    connection: Option<Connection>,
    /// `None` if it is not simulated.
    log: Option<LogFile>,
}

struct Connection {
    questions: PipeReader,
    answers: PipeWriter,
    /// The other ends of the pipes, which the scheduler opens through `/proc`, as it does the log.
    lent: (PipeWriter, PipeReader),
}

impl<'s> Process<'s> {
    /// Makes `command`, which starts the unit at `index`, simulate it if there is a seed. Start it with
    /// [`os::with_fixed_addresses`], and then call [`Process::serve`].
    pub fn prepare(
        command: &mut Command,
        (suite, index): (&'s Suite, usize),
        directory: &Path,
        seed: Option<u64>,
        stall: Duration,
    ) -> io::Result<Process<'s>> {
        Process::prepare_group(command, (suite, &[index]), directory, seed, stall)
    }

    /// The same for [`Suite::command_of_group`].
    pub(crate) fn prepare_group(
        command: &mut Command,
        (suite, group): (&'s Suite, &[usize]),
        directory: &Path,
        seed: Option<u64>,
        stall: Duration,
    ) -> io::Result<Process<'s>> {
        let (index, others) = (group[0], group[1..].iter().map(|index| &suite.units[*index]).collect());
        let (unit, directory, begin) = (&suite.units[index], directory.to_owned(), Instant::now());
        let mut process = Process {
            suite,
            unit,
            others,
            directory,
            seed,
            stall,
            part: index + 1,
            begin,
            waited: Mutex::default(),
            processor: None,
            connection: None,
            log: None,
        };
        let Some(seed) = seed else { return Ok(process) };
        let mut used = PROCESSORS.lock().unwrap_or_else(PoisonError::into_inner);
        // Other instances of this command should start elsewhere.
        let processor = (std::process::id()..).find(|it| !used.contains(it)).unwrap_or(0);
        used.push(*process.processor.insert(processor));
        drop(used);
        let mut header = [0; HEADER_WORDS];
        header[Header::Seed as usize] = seed;
        header[Header::Tests as usize] = group.len() as u64;
        header[Header::HasHarness as usize] = unit.has_harness.into();
        header[Header::Processor as usize] = processor.into();
        header[Header::Stall as usize] = ns(stall);
        header[Header::EnvironmentLock as usize] = suite.binaries[unit.binary].symbols.environment_lock();
        let names = Vec::from_iter(process.tests().into_iter().map(protocol::hash));
        let log = LogFile::create(&process.directory, &[&header[..], &names].concat())?;
        let ((questions, asking), (listening, answers)) = (io::pipe()?, io::pipe()?);
        // In a container, `/proc` can have other IDs than the process itself sees.
        let own = fs::read_link("/proc/self")?.to_string_lossy().parse().map_err(io::Error::other)?;
        let numbers = [own, log.descriptor(), os::descriptor(&asking), os::descriptor(&listening)];
        command.env(protocol::VARIABLE, numbers.map(|number| format!("{number:11}")).concat());
        command.envs(suite.executions.iter().map(|file| (executions::VARIABLE, &file.path)));
        // The scheduler knows the states of the threads, which the recorder would look for in `/proc`.
        command.env("PEERSCOPE_CENSUS", "off");
        if suite.course == Some(Course::MadRaft) && std::env::var_os(MADSIM_SEED).is_none() {
            command.env(MADSIM_SEED, seed.to_string());
        }
        process.connection = Some(Connection { questions, answers, lent: (asking, listening) });
        process.log = Some(log);
        Ok(process)
    }

    /// The names of its tests, in the order in which they start. A program that is not a test has none.
    fn tests(&self) -> Vec<&'s str> {
        [self.unit].into_iter().chain(self.others.iter().copied()).filter_map(|unit| unit.test.as_deref()).collect()
    }

    /// The name of the thread of its first test.
    fn own_thread(&self) -> &'s str {
        self.unit.test.as_deref().filter(|_| self.unit.has_harness).unwrap_or("main")
    }

    /// The same for each test.
    fn own_threads(&self) -> Vec<&'s str> {
        if self.others.is_empty() { vec![self.own_thread()] } else { self.tests() }
    }

    /// Answers the scheduler's questions during `supervise`, which must wait until the process has ended.
    pub fn serve<R>(&mut self, supervise: impl FnOnce(&Self) -> R) -> R {
        let Some(Connection { mut questions, mut answers, lent }) = self.connection.take() else {
            return supervise(self);
        };
        let symbols = &self.suite.binaries[self.unit.binary].symbols;
        let look_up = |address: u64| {
            let (before, since) = (lock(&self.waited).0, Instant::now());
            *lock(&self.waited) = (before, Some(since));
            let answer = symbols.answer(address as u32);
            *lock(&self.waited) = (before + since.elapsed(), None);
            answer
        };
        let answer = || {
            while let Ok([address]) = read_words(&mut questions)
                && answers.write_all(&look_up(address)).is_ok()
            {}
        };
        let supervise = || {
            // Closing the pipes ends `answer`.
            let _lent = lent;
            supervise(self)
        };
        peerscope_trace::parallel::beside(answer, supervise).1
    }

    fn header(&self) -> Option<[u64; HEADER_WORDS]> {
        self.log.as_ref()?.header().ok()
    }

    /// Returns a function to call regularly, which says why the scheduler has lost control of the process, if it has.
    pub fn watchdog(&self, id: ProcessId) -> impl FnMut() -> Option<String> {
        let (mut heartbeat, mut asleep_since, mut first_cpu) = (0, None, None);
        move || {
            let header = self.header()?;
            if std::mem::replace(&mut heartbeat, header[Header::Heartbeat as usize]) != heartbeat {
                (asleep_since, first_cpu) = (None, None);
                return None;
            }
            let thread = PathBuf::from(format!("/proc/{id}/task/{}", header[Header::Running as usize]));
            let (is_sleeping, cpu) = status(&thread)?;
            if cpu.saturating_sub(*first_cpu.get_or_insert(cpu)) > MAX_COMPUTING {
                return Some(format!(
                    "a thread runs for {MAX_COMPUTING:?} without an operation that the scheduler sees"
                ));
            }
            let call = fs::read_to_string(thread.join("syscall")).unwrap_or_default();
            // It may be reading our answer, or using the terminal.
            let expected = [(READ, protocol::ANSWER_DESCRIPTOR), (READ, 0), (READ + 1, 1), (READ + 1, 2)];
            let is_expected = expected.iter().any(|(number, file)| call.starts_with(&format!("{number} {file:#x} ")));
            let is_asleep = is_sleeping && !is_expected;
            asleep_since = asleep_since.or_else(|| Some(Instant::now())).filter(|_| is_asleep);
            let number =
                call.split(' ').next().filter(|_| asleep_since.is_some_and(|it| it.elapsed() > MAX_BLOCKED))?;
            Some(format!("a thread blocks in a system call that is not simulated (number {number})"))
        }
    }

    fn take_log(&mut self) -> io::Result<Log> {
        let Some(file) = self.log.take() else { return Ok(Log::default()) };
        let header = file.header()?;
        let count = (header[Header::Records as usize] as usize).min(MAX_RECORDS);
        let mut records = Vec::with_capacity(count);
        let (mut notes, mut missing) = (Vec::new(), 0);
        file.read_records(count, |words| {
            if missing > 0 {
                notes.extend_from_slice(&words[..missing.min(words.len())]);
                missing = missing.saturating_sub(words.len());
            } else if let Some(record) = Record::decode(words) {
                missing = if record.kind == Kind::Note { record.values[0] as usize } else { 0 };
                records.push(record);
            }
        })?;
        file.recycle();
        Ok(Log {
            records,
            notes,
            slowed_ns: header[Header::Slowed as usize],
            choices: header[Header::Choices as usize],
            running_test: header[Header::RunningTest as usize] as usize,
            unordered: Unordered::from_number(header[Header::Unordered as usize]).unwrap_or_default(),
        })
    }

    /// Whether the process has written outside its temporary directory.
    pub fn has_written(&self) -> bool {
        self.header().is_some_and(|header| header[Header::HasWritten as usize] == 1)
    }

    /// Whether the process has used a file or a named socket, apart from those of the system.
    pub(crate) fn has_used_files(&self) -> bool {
        self.header().is_some_and(|header| header[Header::HasUsedFiles as usize] == 1)
    }

    /// How long it has run. Reading debug information does not count, because later runs need not repeat that.
    pub fn elapsed(&self) -> Duration {
        let (waited, since) = *lock(&self.waited);
        since.unwrap_or_else(Instant::now).duration_since(self.begin).saturating_sub(waited)
    }

    /// Writes the trace of the process with this ID, which has ended.
    pub fn finish(mut self, id: ProcessId, end: End) -> io::Result<Ending> {
        let mut log = self.take_log()?;
        let (output, symbols) =
            (Output::read(&self.directory, &self.own_threads()), &self.suite.binaries[self.unit.binary].symbols);
        if output.scheduler_error.as_ref().is_some_and(|why| why.ends_with(protocol::NO_SECCOMP)) {
            let remedy = "allow them, or use `peerscope soak` without --simulate";
            return Err(io::Error::other(format!("cannot simulate Rust: {}; {remedy}", protocol::NO_SECCOMP)));
        }
        let refusal = self.seed.and_then(|_| refusal::find(&log, end, &output, symbols));
        if let Some(cause) = refusal {
            return Ok(Ending::Refused(cause));
        }
        let end = if log.hang().is_some() { End::Hung(self.stall) } else { end };
        awaits::apply(&mut log, symbols);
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
    }
}

/// The tests that have skipped their scenario with nodes, by the output in `directory`.
pub(crate) fn skipped_scenarios(directory: &Path) -> Vec<String> {
    Output::read(directory, &[]).skipped
}

/// The CPU time of a process that has not been reaped yet.
pub(crate) fn cpu_time(id: ProcessId) -> Option<Duration> {
    Some(status(format!("/proc/{id}").as_ref())?.1)
}

/// Whether the process or thread with this directory in `/proc` sleeps, and its CPU time.
fn status(directory: &Path) -> Option<(bool, Duration)> {
    let status = fs::read_to_string(directory.join("stat")).ok()?;
    let fields = Vec::from_iter(status.rsplit_once(") ")?.1.split(' '));
    // The times in user mode and in the kernel, in hundredths of a second.
    let ticks: u64 = fields.get(11..13)?.iter().map(|field| field.parse::<u64>().ok()).sum::<Option<_>>()?;
    Some((fields[0] == "S", Duration::from_millis(10 * ticks)))
}
