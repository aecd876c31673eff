//! What the scheduler and the `peerscope` command exchange. Both compile this file, so it has no version.
//!
//! The command passes a file and two pipes. The file is the *log*, of 64-bit words: a header with the settings, then the
//! scheduler's records. Through the pipes the scheduler asks about a code address, and the command answers with a count
//! and that many entries. Each has an address, its [`Place`], and the [`hash`] of its line in a dependency or 0. Address 0
//! asks for all that are known.

#![allow(dead_code, reason = "each side uses its half")]

/// Is set if the process is to be simulated. It has the command's process ID, and then its descriptors for the log, the
/// questions and the answers. The numbers are padded with spaces, so that the size of the environment never changes.
pub const VARIABLE: &str = "PEERSCOPE_SCHEDULER";
/// Is set instead to make the process a template, which forks for each run. It writes its process ID to its standard
/// output, and then that of a copy for each request on its standard input. A request has a length in bytes, that many
/// bytes of strings, and an answer with the addresses that are new to the template. The strings end with zeros, and are
/// the path of the output file, the arguments and the environment.
pub const TEMPLATE_VARIABLE: &str = "PEERSCOPE_TEMPLATE";
/// The scheduler's copies of the descriptors in [`VARIABLE`]. They are high, so that the program's own have their usual numbers.
pub const LOG_DESCRIPTOR: i32 = 200;
pub const QUESTION_DESCRIPTOR: i32 = 201;
pub const ANSWER_DESCRIPTOR: i32 = 202;
/// The exit status after a [`Kind::Stop`] or [`Kind::Refuse`].
pub const STOPPED: i32 = 86;
/// The exit status if the scheduler cannot work at all. It has printed why.
pub const BROKEN: i32 = 87;
/// Why it cannot work on a system where no test could be simulated.
pub const NO_SECCOMP: &str = "this kernel, container or emulator does not allow seccomp filters";
/// Is set in the number of an async task, which otherwise is like that of a thread.
pub const TASK: u32 = 1 << 31;

/// Locks and waits are recorded in this many records. The rest is for threads and injections.
pub const DETAILED_RECORDS: usize = 200_000;
pub const MAX_RECORDS: usize = 2_000_000;
/// How many operations a watch rule records.
pub const MAX_WATCHED: u64 = 100_000;
/// The most tests that can share a process.
pub const MAX_TESTS: usize = 1 << 15;
pub const HEADER_WORDS: usize = 17;
pub const RECORD_WORDS: usize = 8;
pub const LOG_BYTES: usize = 8 * (HEADER_WORDS + MAX_RECORDS * RECORD_WORDS);

/// The positions of the header's words.
pub enum Header {
    Seed,
    /// The number of tests, at least 1. The [`hash`] of each name follows the header, until records replace them. It is 0
    /// if the program is not a test.
    Tests,
    /// 1 if the main thread is that of Rust's test harness.
    HasHarness,
    /// Which of the available processors to use.
    Processor,
    /// How long a deadlock must last, in ns.
    Stall,
    /// The offset in the executable of the lock with which `std` guards the environment, or 0.
    EnvironmentLock,
    /// The scheduler writes the rest.
    Records,
    /// Grows for as long as the scheduler is in control.
    Heartbeat,
    /// The kernel's ID of the running thread.
    Running,
    /// As [`Record::test`], for the running thread.
    RunningTest,
    /// How much virtual time was added because the program never paused.
    Slowed,
    /// 1 if a write has found a socket's buffer full. TCP's buffers are larger.
    HasFilledBuffer,
    /// 1 if the program has used a file or a named Unix socket, which another process could use too.
    HasUsedFiles,
    /// A bit for each [`Choice`] that the test has made.
    Choices,
    /// 1 if the test has changed a path, or bound a named Unix socket, outside `TMPDIR` and `/dev`.
    HasWritten,
    /// An [`Unordered`].
    Unordered,
}

/// What a test can leave to the seed. Each is the number of a bit in [`Header::Choices`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Choice {
    /// There is a thread besides the harness's and the test's.
    Order,
    /// `std` has drawn the keys of a thread's hash maps.
    MapOrder,
    Random,
    Clock,
    /// Operations on files are points. Only a rule makes this choice.
    Files,
}

/// The name of each [`Choice`], by bit number. Go's traces use the same names.
pub const CHOICES: [&str; 5] = ["order", "map-order", "random", "clock", "files"];

/// Declares an enum that is stored as a number.
macro_rules! numbered {
    ($(#[$doc:meta])* $name:ident { $($(#[$variant_doc:meta])* $variant:ident,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
        pub enum $name { #[default] $($(#[$variant_doc])* $variant,)* }

        impl $name {
            pub fn from_number(number: u64) -> Option<$name> {
                const ALL: &[$name] = &[$($name::$variant),*];
                ALL.get(number as usize).copied()
            }
        }
    };
}

numbered! {
    /// What the user's code has called.
    Operation {
        /// Only functions that pass a call on, such as most of `std`.
        Plain,
        /// A function of a dependency. The locks that it uses are its own.
        Library,
        Lock,
        TryLock,
        Read,
        TryRead,
        Wait,
        Notify,
        Channel,
        /// Those of tokio's locks.
        AsyncLock,
        AsyncRead,
    }
}

numbered! {
    /// Why the order of some async tasks was left to their executor.
    Unordered {
        None,
        /// It is not tokio, or our edits do not fit that version.
        Executor,
        /// Tokio would move a paused clock ahead while a task is held back.
        PausedClock,
    }
}

numbered! {
    /// How a poll has ended.
    Polled {
        Pending,
        Ready,
        Panicked,
        Cancelled,
    }
}

/// The flags of a [`Kind::Access`].
pub mod access {
    pub const READS: u64 = 1;
    pub const FAILED: u64 = 2;
    pub const UNLOCKS: u64 = 4;
    pub const FLAG_BITS: u32 = 3;
}

/// The bits that an injection adds to the number of its point.
pub mod hold {
    pub const POINT: usize = 0xf;
    /// It holds up an async task, and not its thread.
    pub const TASK: usize = 0x10;
    /// Its rule applies to the test's own future as well.
    pub const WITH_TEST: usize = 0x20;
    /// Only one thread can run the task.
    pub const ONE_THREAD: usize = 0x40;
    /// That is because it is in a `LocalSet`.
    pub const LOCAL: usize = 0x80;
}

numbered! {
    /// What is being done to an async task. Of nested calls, the one that is listed later counts.
    WakerCall {
        None,
        Drop,
        /// Cancelling a task ends its wait too.
        Wake,
        Clone,
    }
}

numbered! {
    /// Why a function may read the clock. Of nested calls, the outermost one that is known counts.
    Purpose {
        Unknown,
        /// To return the time to its caller.
        Reading,
        /// For a timeout, or for the internals of a library.
        Other,
    }
}

numbered! {
    /// What a `choose` rule has decided.
    Draw {
        HashKeys,
        /// The same keys, if tokio was the first to need them.
        TokioSeed,
        Bytes,
        Phase,
        Files,
    }
}

numbered! {
    /// What a record says. The comments name its `values`.
    Kind {
        /// The new thread, and its machine or 0.
        Spawn,
        Begin,
        /// Up to 16 bytes of text.
        Name,
        End,
        /// The lock, and 1 if it is shared plus 2 if the attempt failed. Then the latest stamp when the thread last did
        /// something that may have synchronized it without a record, or 0.
        Acquire,
        /// The lock, and 1 if it is async.
        Release,
        /// An [`Awaited`], its object, and the timeout in ns or `u64::MAX`.
        Block,
        /// 1 if the wait timed out.
        Resume,
        /// The thread that can continue.
        Wake,
        /// The condition variable, the number of threads that it wakes, and the most that it would.
        Notify,
        /// The rule and the point (see [`Record::rule`]), the arrival, and the rank.
        Preempt,
        /// The same, with the duration in ns.
        Delay,
        Pause,
        Stall,
        /// The rule and a [`Draw`], the arrival, and the salt.
        Choose,
        /// What a census reports: the point, and the arrival.
        Arrive,
        /// The user's code reads the clock: the number of the reading at its line.
        Reading,
        /// Follows an access to what a preempted thread is about to use: that thread, 1 if this one writes, and
        /// this one's caller as in a [`Kind::Caller`] or 0.
        Overtake,
        /// Follows a preemption whose rule names a line: the innermost return address in test code.
        Caller,
        /// The thread prints the message of a panic.
        Panic,
        /// A loopback port on which no simulated socket listens.
        Unanswered,
        /// No more locks and waits follow, except for those that a [`Kind::Stop`] finds.
        Truncate,
        /// An async task that is suspended at a [`Kind::Stop`]: since when, 1 if its waker was its thread's first, and 1
        /// if its poll was seen to return.
        Await,
        /// The new task. Its other records are those that have it as [`Record::task`].
        TaskSpawn,
        /// The task, or the future of a `block_on`, is polled.
        Poll,
        /// It returns `Pending` at the line that it waits at: an [`Awaited`] or `u64::MAX` if it can continue, and the lock.
        Pend,
        /// A [`Polled`].
        TaskEnd,
        /// The task or the thread of the future that is woken, 1 if a timer does that, and 1 if the executor does.
        TaskWake,
        /// The task whose result is taken.
        TaskJoin,
        /// Follows the first use of memory by a task that was held back, if another has written to it meanwhile: the
        /// `caller` and the `callee` of that write.
        Conflict,
        /// 24 bytes of the next [`Kind::Print`] or [`Kind::Event`].
        Text,
        /// A logger prints a line: its length, and 1 if the line continues in the next such record.
        Print,
        /// The first write on a connection to the server that listens here.
        Stream,
        /// As [`Kind::Delay`], with the position in [`FAULTS`] for the point. Its origin is that of the server.
        Fault,
        /// An operation under a watch rule: its object; a hash of its calls, its number and the flags of [`access`]; and
        /// the return addresses in the user's next frame and in the test.
        Access,
        /// A timer that is started under a watch rule: its length.
        Timer,
        /// A note of a lab: the number of its words, which fill the next records. 0 says that no more notes fit.
        Note,
        /// A node starts: the number of its new machine, the node, and how often it has started before.
        Boot,
        /// The machine whose threads end.
        Kill,
        /// An event of a scenario with nodes: the length of its text, and its machine or 0. The text has the kind, and
        /// then the name and the value of each field, with [`SEPARATOR`] between them. A value begins with its type: `t`
        /// for text, `n` for a number, `m` for the `args` of a panic, and `l` for numbers with spaces between them.
        Event,
        /// A message between nodes: its ID, the other node, and its [`Transport`] with its length in the upper bytes.
        Send,
        Receive,
        /// A [`Hang`].
        Stop,
        /// A [`Refusal`], and the number of the system call.
        Refuse,
    }
}

numbered! {
    /// What a thread blocks on.
    Awaited {
        /// Its address.
        Futex,
        Lock,
        SharedLock,
        Time,
        Descriptors,
        Thread,
    }
}

numbered! {
    /// Why the scheduler ends a program that has not finished.
    Hang {
        /// Every thread is blocked, and no timer is set.
        Blocked,
        /// The test waits for a cycle of locks, or for a lock whose holder has ended.
        Deadlock,
        /// Threads only read memory that nobody writes.
        Spinning,
        /// The same, but their local variables keep changing. It may be a long computation that checks a flag.
        Reading,
        /// The test keeps running.
        Endless,
    }
}

numbered! {
    /// What cannot be simulated.
    Refusal {
        Call,
        Process,
        Signal,
        IoUring,
        ForeignAddress,
        SocketFeature,
        SocketBuffer,
        TooManyThreads,
        /// A thread waits for a lock that a killed node holds.
        SharedLock,
        /// A node changes a file outside its directory through a relative path.
        PathLeavesNode,
        /// A thread that all nodes share changes a file through a relative path.
        PathWithoutNode,
        /// No descriptor is left with which to find out whose file a call changes.
        NoDescriptors,
        /// A node ends the process, which all nodes share, after an error of its disk.
        ExitAfterDiskError,
    }
}

/// Separates the parts of a [`Kind::Event`]. UTF-8 never has this byte.
pub const SEPARATOR: u8 = 0xff;

/// In the text of a [`Kind::Event`], a return address between two of these stands for " at file:line".
pub const AT_LINE: char = '\0';

numbered! {
    Transport { Tcp, Udp, Grpc, }
}

/// The names of the points in a plan that the scheduler has, by their numbers in a record.
pub const POINTS: [&str; 4] = ["lock", "channel", "sync", "start"];
/// The further places at which a thread can pause. Their numbers follow those of [`POINTS`].
pub const PLACES: [&str; 3] = ["clock", "wake", "await"];
/// The faults of the network that the scheduler has.
pub const FAULTS: [&str; 2] = ["late", "split"];

/// What debug information says about a return address, or about a stack up to the user's innermost frame.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Place {
    /// The [`hash`] of the user's "file:line"; 0 if the code is not the user's.
    pub line: u64,
    pub column: u16,
    /// The outermost one inside the user's code that is not [`Operation::Plain`].
    pub operation: Operation,
    pub waker: WakerCall,
    pub purpose: Purpose,
    /// Whether it is code for printing or bookkeeping, which must not affect the schedule.
    pub is_quiet: bool,
    /// Whether it is a primitive of the `peerscope` crate, which records and delays itself.
    pub is_tracked: bool,
    /// Whether tokio seeds its random numbers here.
    pub is_tokio_seed: bool,
    /// Whether the outermost frame is in the code of a test, or is inlined into that.
    pub is_in_test: bool,
    /// Whether the outermost frame is at an `.await`, or in a macro that awaits.
    pub is_await: bool,
    /// Whether a value is being dropped.
    pub is_drop: bool,
    /// Whether it handles an event of the `log` or `tracing` crate.
    pub is_logging: bool,
    /// Whether it is in `print!` or `eprint!`.
    pub is_printing: bool,
    /// Whether it is in a function of `std::env`.
    pub is_in_std_env: bool,
    /// Whether the outermost frame is in tokio's scheduler, timers or I/O driver.
    pub is_runtime: bool,
}

impl Place {
    /// Extends a stack with its next outer frame.
    pub fn called_from(self, outer: Place) -> Place {
        Place {
            operation: if outer.operation == Operation::Plain { self.operation } else { outer.operation },
            waker: self.waker.max(outer.waker),
            purpose: if outer.purpose == Purpose::Unknown { self.purpose } else { outer.purpose },
            is_tokio_seed: self.is_tokio_seed || outer.is_tokio_seed,
            is_quiet: self.is_quiet || outer.is_quiet,
            is_tracked: self.is_tracked || outer.is_tracked,
            is_drop: self.is_drop || outer.is_drop,
            is_logging: self.is_logging || outer.is_logging,
            is_printing: self.is_printing || outer.is_printing,
            is_in_std_env: self.is_in_std_env || outer.is_in_std_env,
            ..outer
        }
    }

    pub fn encode(self) -> [u64; 2] {
        let flags = u64::from(self.is_quiet) | u64::from(self.is_tracked) << 1 | (self.waker as u64) << 2;
        let flags =
            flags | (self.purpose as u64) << 4 | u64::from(self.is_tokio_seed) << 6 | u64::from(self.is_in_test) << 7;
        let flags = flags | u64::from(self.is_await) << 32 | u64::from(self.is_drop) << 33;
        let flags = flags | u64::from(self.is_logging) << 34 | u64::from(self.is_in_std_env) << 35;
        let flags = flags | u64::from(self.is_printing) << 36 | u64::from(self.is_runtime) << 37;
        [self.line, u64::from(self.column) << 16 | (self.operation as u64) << 8 | flags]
    }

    pub fn decode([line, rest]: [u64; 2]) -> Place {
        let operation = Operation::from_number(rest >> 8 & 0xff).unwrap_or_default();
        let waker = WakerCall::from_number(rest >> 2 & 3).unwrap_or_default();
        Place {
            line,
            column: (rest >> 16) as u16,
            operation,
            waker,
            purpose: Purpose::from_number(rest >> 4 & 3).unwrap_or_default(),
            is_tokio_seed: rest >> 6 & 1 != 0,
            is_in_test: rest >> 7 & 1 != 0,
            is_await: rest >> 32 & 1 != 0,
            is_drop: rest >> 33 & 1 != 0,
            is_logging: rest >> 34 & 1 != 0,
            is_in_std_env: rest >> 35 & 1 != 0,
            is_printing: rest >> 36 & 1 != 0,
            is_runtime: rest >> 37 & 1 != 0,
            is_quiet: rest & 1 != 0,
            is_tracked: rest & 2 != 0,
        }
    }
}

/// Where a thread is. Addresses are offsets in the executable, and 0 if there is no such frame.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Origin {
    /// The return address in the user's innermost frame.
    pub caller: u32,
    /// The one in the function that it called.
    pub callee: u32,
    pub operation: Operation,
    pub is_tracked: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Record {
    /// The virtual time, raised if necessary so that it differs from all earlier records and events.
    pub stamp: u64,
    pub kind: Kind,
    /// Threads are numbered from 0 in the order of their creation.
    pub thread: u32,
    /// The spawned task of tokio that it concerns, or 0.
    pub task: u32,
    /// The position of the thread's test among those of the process.
    pub test: u16,
    /// The IDs that the recorder of the `peerscope` crate has for the thread, and for the task that it runs; or 0.
    pub tasks: [u32; 2],
    pub origin: Origin,
    pub values: [u64; 3],
}

impl Record {
    /// The first value of an injection: the position of its rule, and the number of its point or [`Draw`].
    pub fn rule(index: usize, detail: usize) -> u64 {
        (index << 8 | detail) as u64
    }

    pub fn split_rule(value: u64) -> (u64, usize) {
        (value >> 8, value as u8 as usize)
    }

    pub fn encode(&self) -> [u64; RECORD_WORDS] {
        let pair = |high: u32, low: u32| u64::from(high) << 32 | u64::from(low);
        let Record { stamp, kind, thread, task, test, tasks, origin, values: [a, b, c] } = *self;
        let tags =
            u32::from(test) << 17 | u32::from(origin.is_tracked) << 16 | (origin.operation as u32) << 8 | kind as u32;
        [stamp, pair(thread, tags), pair(tasks[0], tasks[1]), pair(origin.caller, origin.callee), a, b, c, task.into()]
    }

    #[inline]
    pub fn decode([stamp, tags, tasks, addresses, a, b, c, task]: [u64; RECORD_WORDS]) -> Option<Record> {
        let halves = |word: u64| [(word >> 32) as u32, word as u32];
        let ([caller, callee], operation) = (halves(addresses), Operation::from_number(tags >> 8 & 0xff)?);
        let origin = Origin { caller, callee, operation, is_tracked: tags >> 16 & 1 != 0 };
        let (kind, thread) = (Kind::from_number(tags & 0xff)?, halves(tags)[0]);
        let (test, task) = ((tags as u32 >> 17) as u16, task as u32);
        Some(Record { stamp, kind, thread, task, test, tasks: halves(tasks), origin, values: [a, b, c] })
    }
}

/// Combines two numbers into one that looks random, with the finalizer of SplitMix64.
pub fn mix(sum: u64, value: u64) -> u64 {
    let x = sum.wrapping_mul(0x9e37_79b9_7f4a_7c15).wrapping_add(value).wrapping_add(1);
    let x = (x ^ x >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let x = (x ^ x >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    x ^ x >> 31
}

/// Never 0.
pub fn hash(text: &str) -> u64 {
    text.bytes().fold(0, |sum, byte| mix(sum, byte.into())) | 1
}
