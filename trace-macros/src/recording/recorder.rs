//! The recorder, which writes a process's events to its trace file. This module starts it and holds its global state.
//!
//! Each process has one memory-mapped file. Threads append to separate chunks of it without a lock, and the file is
//! valid up to the last committed record however the process ends. [`peerscope_format::wire`] describes the format and
//! why it survives a crash.

pub(crate) mod census;
mod claim;
mod definitions;
#[cfg(windows)]
mod detach;
mod ending;
mod file;
#[cfg_attr(not(unix), path = "recorder/fork_off.rs")]
mod fork;
mod growing;
mod hold;
#[cfg_attr(not(unix), path = "recorder/holes_off.rs")]
mod holes;
mod lines;
mod os;
mod panics;
mod protocol;
mod reserved;
mod settings;
mod slots;
mod writer;

use std::cell::Cell;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{self as atomics, AtomicBool, AtomicU8, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use peerscope_format::filter::{FILTER_KEY, Filter};
use peerscope_format::header::{MONOTONIC_START, TraceHeader};
use peerscope_format::value::Value;
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::slot::STATE_PINS;
use peerscope_format::wire::{FileHead, Overwritten, Tick};

use self::definitions::{Definitions, Target};
use self::file::{CHUNK_SIZE, TraceFile};
pub(crate) use self::hold::{Hold, HoldCell};
use self::os::RecorderClock;
#[cfg(feature = "scenario")]
pub(crate) use self::os::simulator::end_simulated_delays;
pub(crate) use self::os::{has_threads_at_most, monotonic_ns};
#[cfg(feature = "tracing")]
pub(crate) use self::reserved::Reserved;
use self::settings::{LIMIT_VARIABLE, RING_VARIABLE, TRACE_VARIABLE};
use self::settings::{Place, program};
use self::slots::{Objects, Slots};
pub(crate) use self::slots::{Pin, Slot, TaskSlot};
use self::writer::Pool;
#[cfg(feature = "tracing")]
pub(crate) use self::writer::append_if;
pub(crate) use self::writer::{
    Form, append, append_at, append_here, append_hold, append_kept, busy, introduce, thread_ends,
};
pub(crate) use self::writer::{Packed, try_acquire, try_release};
use crate::recording::apart::Apart;
use crate::recording::arg::shorten::cut;
use crate::recording::arg::{Layout, MAX_TEXT, TextId};
use crate::recording::site::{Keeping, Site};

/// The default of [`Builder::size_limit`], in bytes.
pub(crate) const DEFAULT_SIZE_LIMIT: u64 = 1 << 30;

/// The environment variable that selects the events to record; see [`Builder::filter`].
pub(crate) const FILTER_VARIABLE: &str = "PEERSCOPE";

pub(crate) struct Recorder {
    clock: RecorderClock,
    file: TraceFile,
    definitions: Definitions,
    pool: Apart<Mutex<Pool>>,
    filter: Filter,
    slots: Apart<Slots>,
    /// The names of live objects and the state of peers. Only a ring-buffer trace needs them.
    objects: Option<Objects>,
    /// The first level whose events are kept with care. A field makes that one comparison for each event.
    keeps_from: Keeping,
    place: Place,
    /// The working directory when recording began. A forked child resolves relative trace paths against it, even after
    /// changing directory.
    folder: PathBuf,
}

static RECORDER: OnceLock<Recorder> = OnceLock::new();

/// Whether events are recorded; one byte, so that a disabled call site costs a load and a branch.
///
/// It fills a memory page of its own, which the kernel zeroes in forked children.
#[repr(C, align(4096))]
struct State {
    now: AtomicU8,
    /// Whether the recorder belongs to this process, rather than being inherited from its parent.
    has_begun: AtomicBool,
}

static STATE: State = State { now: AtomicU8::new(UNDECIDED), has_begun: AtomicBool::new(false) };
// This must be 0, the value that a forked child finds in the zeroed page.
const UNDECIDED: u8 = 0;
const OFF: u8 = 1;
const ON: u8 = 2;

/// Returns whether events are being recorded. Unless [`Builder::start`] was called, the first call starts recording if
/// `PEERSCOPE_TRACE` is set.
#[inline]
pub fn is_recording() -> bool {
    match STATE.now.load(Ordering::Relaxed) {
        OFF => false,
        ON => true,
        _ => decide(),
    }
}

/// Whether events may be recorded; [`recorder`] gives the definite answer. This is the only check that is inlined in
/// places where the program's code must stay small.
#[inline(always)]
pub(crate) fn may_record() -> bool {
    STATE.now.load(Ordering::Relaxed) != OFF
}

/// Returns the recorder if recording has already started. Unlike [`recorder`], it never starts recording.
pub(crate) fn started() -> Option<&'static Recorder> {
    if STATE.now.load(Ordering::Acquire) == ON { RECORDER.get() } else { None }
}

/// The recorder, if events are recorded.
#[inline]
pub(crate) fn recorder() -> Option<&'static Recorder> {
    if is_recording() { RECORDER.get() } else { None }
}

/// Whether the recorder's file and mappings belong to this process. A forked child must not write to its parent's.
fn is_own() -> bool {
    STATE.has_begun.load(Ordering::Relaxed)
}

thread_local! {
    /// Whether this thread is deciding whether to record, or is starting the recorder.
    static BEGINS: Cell<bool> = const { Cell::new(false) };
}

/// Acquires the lock that serializes the start of recording.
fn beginning() -> MutexGuard<'static, ()> {
    static BEGINNING: Mutex<()> = Mutex::new(());
    BEGINNING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs `begin` under the startup lock. Returns `None` on re-entry, which only an allocator that logs can cause.
fn alone<R>(begin: impl FnOnce() -> R) -> Option<R> {
    if BEGINS.replace(true) {
        return None;
    }
    // Install the fork handlers before acquiring a lock that a child could inherit.
    fork::watch();
    let result = {
        let _alone = beginning();
        begin()
    };
    BEGINS.set(false);
    Some(result)
}

#[cold]
fn decide() -> bool {
    // The process was forked without our handlers, so any lock may be held by a thread that no longer exists.
    if RECORDER.get().is_some() && !is_own() && !fork::is_new_child() {
        STATE.now.store(OFF, Ordering::Relaxed);
        return false;
    }
    match alone(decide_now) {
        Some(Ok(Begun::First)) => has_begun(),
        Some(Err(error)) => os::warn(format_args!("recording is disabled: {error}")),
        Some(Ok(Begun::Already)) | None => {}
    }
    STATE.now.load(Ordering::Relaxed) == ON
}

/// The result of an attempt to start recording.
enum Begun {
    /// The program's first recorder has started.
    First,
    /// There was nothing to start, or a forked child continues with its parent's recorder.
    Already,
}

fn decide_now() -> io::Result<Begun> {
    if STATE.now.load(Ordering::Relaxed) != UNDECIDED {
        return Ok(Begun::Already);
    }
    let pattern = || std::env::var_os(TRACE_VARIABLE).filter(|pattern| !pattern.is_empty());
    let begun = match RECORDER.get() {
        Some(of_parent) => Builder::at(of_parent.place.clone()).resume_in_child(of_parent, &of_parent.folder),
        None => pattern().map_or(Ok(Begun::Already), |pattern| {
            Builder::at(Place::Pattern(pattern.to_string_lossy().into_owned())).begin()
        }),
    };
    if STATE.now.load(Ordering::Relaxed) == UNDECIDED {
        STATE.now.store(OFF, Ordering::Relaxed);
    }
    begun
}

/// Notifies `tracing` that recording has started, and installs the panic hook. It must run without the startup lock,
/// because a thread that waits for that lock may hold one that these calls need.
fn has_begun() {
    crate::recording::globals::ask_layer_again();
    panics::record_all();
}

/// Configures and starts recording from code, instead of through environment variables.
///
/// ```no_run
/// peerscope::Builder::new("run.pscope").meta("seed", 42_u64).start()?;
/// # Ok::<(), std::io::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct Builder {
    place: Place,
    size_limit: u64,
    ring: Option<u64>,
    shared: bool,
    filter: Option<String>,
    meta: Vec<(String, Value)>,
}

impl Builder {
    /// Records to the file `path`. If `path` is a directory, the process creates its own file there.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Builder::at(Place::Path(path.into()))
    }

    fn at(place: Place) -> Self {
        Builder { place, size_limit: DEFAULT_SIZE_LIMIT, ring: None, shared: false, filter: None, meta: Vec::new() }
    }

    /// Limits the file to `bytes`. Events that do not fit are counted as lost, and the program warns once.
    ///
    /// A full trace still takes the starts, stops and roles of peers, panics, the ends of failed tasks and tests,
    /// violated invariants and the end of the process. They may add up to 512 KiB to the file.
    ///
    /// The environment variable `PEERSCOPE_LIMIT` overrides this, with a value such as `64MiB`.
    pub fn size_limit(mut self, bytes: u64) -> Self {
        self.size_limit = bytes;
        self
    }

    /// Keeps only about the last `bytes` of events, so that recording can stay on for weeks. Older events are
    /// overwritten and counted.
    ///
    /// Object names, what each live task holds and waits for, and each peer's role, term, last index and commit index
    /// are stored separately, so the present is reported correctly however long the program has run. So are the first
    /// 256 KiB of panics and failed tests, and 64 KiB of violated invariants. Objects that you declare with [`event!`](crate::event) have no known
    /// lifetime: their names are kept until such declarations fill a quarter of `bytes`, and later ones are overwritten
    /// like other events.
    ///
    /// The environment variable `PEERSCOPE_RING` overrides this, with a value such as `64MiB`.
    pub fn ring(mut self, bytes: u64) -> Self {
        self.ring = Some(bytes);
        self
    }

    /// Makes the file readable by all users. By default, only its owner can read it.
    pub fn readable_by_all(mut self, shared: bool) -> Self {
        self.shared = shared;
        self
    }

    /// Records only the events that match `filter`, such as `vote,log=debug,lock=off,peer.2=trace`.
    ///
    /// Each comma-separated part is a default level, a topic (`vote`, `lock`, `raft::log`) or a peer (`peer.2`), the
    /// last two with an optional `=LEVEL`. See [`peerscope_format::filter`] for the full syntax. The environment
    /// variable `PEERSCOPE` overrides this without a rebuild. Invalid parts are reported on stderr and ignored.
    ///
    /// A filtered call site costs about as much as it does with recording off. The trace stores the filter, and
    /// `peerscope check` never reports a detector as clean if its events were filtered out.
    pub fn filter(mut self, filter: &str) -> Self {
        self.filter = Some(filter.to_owned());
        self
    }

    /// Adds metadata that helps to reproduce the run, such as a seed or a configuration.
    pub fn meta(mut self, key: &str, value: impl Into<Value>) -> Self {
        self.meta.push((key.to_owned(), value.into()));
        self
    }

    /// Starts recording.
    ///
    /// In a forked child that has not recorded an event yet, this sets the child's path and adds its metadata. All
    /// other options are inherited from the parent.
    ///
    /// # Errors
    /// If the file cannot be created, or this process is already recording.
    pub fn start(self) -> io::Result<()> {
        let begun = alone(|| self.begin())
            .unwrap_or_else(|| Err(io::Error::other("this thread is already starting the recorder")));
        if let Begun::First = begun? {
            has_begun();
        }
        Ok(())
    }

    /// In a forked child, continues recording in a new file. A relative path is resolved against `folder`.
    fn resume_in_child(self, recorder: &Recorder, folder: &Path) -> io::Result<Begun> {
        let path = self.place.file(folder);
        if !fork::is_new_child() {
            return Err(named(&path, &io::Error::other("this process is already recording")));
        }
        STATE.has_begun.store(true, Ordering::Relaxed);
        if let Err(error) = fork::resume_in_child(recorder, &path) {
            // The recorder's mappings may still be those of the parent.
            STATE.has_begun.store(false, Ordering::Relaxed);
            STATE.now.store(OFF, Ordering::Relaxed);
            return Err(named(&path, &error));
        }
        self.meta.into_iter().for_each(|(key, value)| recorder.definitions.meta(&recorder.target(), &key, value));
        STATE.now.store(ON, Ordering::SeqCst);
        Ok(Begun::Already)
    }

    fn begin(self) -> io::Result<Begun> {
        if let Some(recorder) = RECORDER.get() {
            return self.resume_in_child(recorder, Path::new(""));
        }
        let path = self.place.file(Path::new(""));
        os::empty_in_children(&STATE);
        STATE.has_begun.store(true, Ordering::Relaxed);
        let clock = RecorderClock::start();
        let first = clock.pair();
        let head = FileHead {
            chunk_size: CHUNK_SIZE as u32,
            tick: clock.tick,
            header: TraceHeader {
                // humantime panics at a time before 1970.
                start: Some(humantime::format_rfc3339_seconds(SystemTime::now().max(UNIX_EPOCH)).to_string()),
                host: os::host(),
                boot: os::boot(),
                pid: Some(u64::from(os::process_id())),
                clock: Some("monotonic".into()),
                one_writer: false,
                meta: Vec::new(),
            },
            lost_events: 0,
            lost_bytes: 0,
            chunks: None,
            newest: None,
            is_chained: true,
            overwritten: Overwritten::default(),
        };
        let size_limit = settings::bytes(LIMIT_VARIABLE).unwrap_or(self.size_limit);
        let ring = settings::bytes(RING_VARIABLE).or(self.ring);
        let file = TraceFile::create(&path, &head, size_limit, ring, self.shared);
        let file = file.map_err(|error| named(&path, &error))?;
        let (filter, text) = settings::filter(self.filter);
        let recorder = Recorder {
            clock,
            file,
            definitions: Definitions::default(),
            pool: Apart::default(),
            slots: Apart::default(),
            objects: ring.map(Objects::of_ring),
            keeps_from: if ring.is_some() { Keeping::InRing } else { Keeping::Always },
            filter,
            place: self.place,
            folder: std::env::current_dir().unwrap_or_default(),
        };
        recorder.describe_run(self.meta);
        if let Some(start) = os::process_start() {
            recorder.definitions.meta(&recorder.target(), claim::PROCESS_START, Value::U64(start));
        }
        if let Some(now) = os::monotonic_ns() {
            let start = now.saturating_sub(recorder.clock.pair().1);
            recorder.definitions.meta(&recorder.target(), MONOTONIC_START, Value::U64(start));
        }
        if let Some(bytes) = ring {
            recorder.definitions.meta(&recorder.target(), "ring", Value::U64(bytes));
        }
        if !recorder.filter.is_all() {
            recorder.definitions.meta(&recorder.target(), FILTER_KEY, Value::Text(text));
        }
        if recorder.clock.tick == Tick::Counter {
            recorder.measure_tick(first);
        }
        let recorder = RECORDER.get_or_init(|| recorder);
        settings::allow_debuggers();
        // Register the exit hook before any thread can record an event.
        os::at_exit(ending::at_exit);
        #[cfg(windows)]
        detach::watch();
        STATE.now.store(ON, Ordering::SeqCst);
        debug_assert!(recorder.file.path().exists());
        Ok(Begun::First)
    }
}

/// Adds the file's path to an error.
fn named(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

impl Recorder {
    /// The filter that selects the events to record.
    pub(crate) fn filter(&self) -> &Filter {
        &self.filter
    }

    pub(crate) fn target(&self) -> Target<'_> {
        Target { file: &self.file, clock: &self.clock }
    }

    fn give_back(&self, continued: writer::Continued) {
        self.pool().push(continued);
        self.file.clear_full();
    }

    fn pool(&self) -> MutexGuard<'_, Pool> {
        self.pool.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that an object was dropped. `kind` is the kind of the event that declared it.
    pub(crate) fn forget(&self, kind: Kind, id: u64) {
        if let Some(objects) = &self.objects {
            // A call from inside the recorder (an allocator that drops a lock) would deadlock. The name is then kept.
            busy(|| objects.forget(self, kind, id));
        }
    }

    /// Notes that the incarnation of a peer with this context id was dropped.
    pub(crate) fn forget_peer(&self, context: u32) {
        if self.is_ring() {
            STATE_PINS.into_iter().for_each(|pin| self.forget(pin, context.into()));
        }
    }

    /// Whether events of this level need more care than an append.
    #[inline(always)]
    pub(crate) fn keeps(&self, keeping: Keeping) -> bool {
        keeping >= self.keeps_from
    }

    /// Returns the current time, in the trace's ticks.
    pub(crate) fn now(&self) -> u64 {
        self.clock.ticks()
    }

    /// Returns the time since the start of the trace.
    pub(crate) fn now_ns(&self) -> u64 {
        self.clock.elapsed_ns()
    }

    /// Counts an event that could not be recorded.
    pub(crate) fn lose(&self) {
        self.file.lose(0);
    }

    /// Interns a string in the trace's string table. Entries are never removed, so use it only for strings with few
    /// distinct values.
    pub(crate) fn text(&self, text: &str) -> Option<TextId> {
        let id = |text: &str| busy(|| self.definitions.text(&self.target(), text)).flatten().map(TextId);
        if text.len() <= MAX_TEXT {
            return id(text);
        }
        let (kept, mark) = cut(text);
        id(&[kept, mark.as_str()].concat())
    }

    /// Whether the trace is a ring buffer, which keeps only its latest events.
    pub(crate) fn is_ring(&self) -> bool {
        self.objects.is_some()
    }

    /// Returns the shape id of `site` for these argument layouts. With `called`, the caller's line follows the
    /// arguments.
    pub(crate) fn shape(&self, site: &'static Site, layouts: &[Layout], signature: u64, called: bool) -> Option<u32> {
        let key = std::ptr::from_ref(site) as usize;
        self.definitions.shape(&self.target(), key, signature, || site.shape(layouts, called))
    }

    /// Returns the id of the shape that is cached under `key`. On first use, `make` builds the shape.
    pub(crate) fn foreign_shape(
        &self,
        key: usize,
        variant: u64,
        make: impl FnOnce() -> peerscope_format::shape::Shape,
    ) -> Option<u32> {
        busy(|| self.definitions.shape(&self.target(), key, variant, make)).flatten()
    }

    fn describe_run(&self, meta: Vec<(String, Value)>) {
        // The arguments can hold secrets.
        let own = [("program".to_owned(), Value::Text(program()))];
        let built = settings::built_ms().map(|ms| (peerscope_format::header::BUILT_MS.to_owned(), Value::U64(ms)));
        for (key, value) in own.into_iter().chain(built).chain(claim::run_marks()).chain(meta) {
            self.definitions.meta(&self.target(), &key, value);
        }
    }

    /// Records two clock readings far enough apart to estimate the length of a tick. Later readings refine it.
    fn measure_tick(&self, (_, first_ns): (u64, u64)) {
        self.definitions.clock_pair(&self.target());
        let begin = Instant::now();
        while begin.elapsed() < Duration::from_micros(200) && self.clock.pair().1 < first_ns + 200_000 {
            std::hint::spin_loop();
        }
        self.definitions.clock_pair(&self.target());
    }
}

/// Adds metadata that helps to reproduce the run, such as a seed. Does nothing if recording is off.
pub fn meta(key: &str, value: impl Into<Value>) {
    if let Some(recorder) = recorder() {
        let value = value.into();
        busy(|| recorder.definitions.meta(&recorder.target(), key, value));
    }
}

/// The path of the trace that this process writes.
pub fn trace_path() -> Option<PathBuf> {
    recorder().map(|recorder| recorder.file.path())
}

#[cfg(test)]
mod tests;
