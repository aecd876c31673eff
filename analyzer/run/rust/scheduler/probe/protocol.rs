//! The file in which the scheduler records the lines that run. The `peerscope` command compiles this source too.
//!
//! The file has 64-bit words: a header, and then entries. Each entry begins with a [`Head`].

#![allow(dead_code, reason = "each side uses its half")]

/// Has the path of the file, if the program was edited to report its lines.
pub const VARIABLE: &str = "PEERSCOPE_PROBE";

pub const HEADER_WORDS: usize = 6;
pub const FILE_BYTES: usize = 256 << 20;
/// The text of a value is cut at this length.
pub const MAX_VALUE_BYTES: usize = 16 << 10;
/// How many values a run evaluates in copies of the process. Each takes about a millisecond.
pub const MAX_COPIES: u64 = 50_000;

/// The positions of the header's words.
pub enum Header {
    /// The command sets it to 1 if even plain values are to be evaluated in copies of the process.
    CopiesAlways,
    /// The number of words that the entries fill.
    Length,
    /// 1 if later entries did not fit.
    IsFull,
    /// 1 if the run was ended because a plain value has done more than read memory.
    IsDisturbed,
    /// The length in bytes and the [`Ending`] of the value that is being evaluated.
    ValueBytes,
    ValueEnding,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tag {
    /// The words of a [`Moment`] follow. It holds for all entries up to the next one.
    Moment,
    /// The subject is a site, and the amount says how often it ran.
    Step,
    /// The subject is a site that the user has asked about. Its values follow.
    Question,
    /// The subject is an [`Ending`]. The amount is the length in bytes of the text that fills the next words.
    Value,
    /// The subject is the site of an earlier question. The amount is 1 if its condition held.
    Outcome,
}

#[derive(Clone, Copy)]
pub struct Head {
    pub tag: Tag,
    /// It has 28 bits.
    pub subject: u32,
    pub amount: u32,
}

impl Head {
    pub fn encode(self) -> u64 {
        (self.tag as u64) << 60 | u64::from(self.subject) << 32 | u64::from(self.amount)
    }

    pub fn decode(word: u64) -> Option<Head> {
        let tags = [Tag::Moment, Tag::Step, Tag::Question, Tag::Value, Tag::Outcome];
        let tag = *tags.get((word >> 60) as usize)?;
        Some(Head { tag, subject: (word << 4 >> 36) as u32, amount: word as u32 })
    }
}

/// How the evaluation of a value has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    Crashed,
    Whole,
    Cut,
    WouldBlock,
    SystemCall,
    TooSlow,
    /// It has not begun, because there were [`MAX_COPIES`] before, or one of them was too slow.
    Skipped,
}

impl Ending {
    pub fn from_number(number: u64) -> Ending {
        use Ending::*;
        let all = [Crashed, Whole, Cut, WouldBlock, SystemCall, TooSlow, Skipped];
        all.get(number as usize).copied().unwrap_or(Crashed)
    }
}

/// When a line runs, and in which task.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Moment {
    /// The virtual time.
    pub now: u64,
    /// That of the latest event before the line.
    pub stamp: u64,
    /// These are as in a record of the scheduler's log.
    pub thread: u32,
    pub task: u32,
    pub tasks: [u32; 2],
}

impl Moment {
    pub fn encode(self) -> [u64; 4] {
        let pair = |high: u32, low: u32| u64::from(high) << 32 | u64::from(low);
        [self.now, self.stamp, pair(self.thread, self.task), pair(self.tasks[0], self.tasks[1])]
    }

    pub fn decode([now, stamp, actor, tasks]: [u64; 4]) -> Moment {
        let halves = |word: u64| [(word >> 32) as u32, word as u32];
        let [thread, task] = halves(actor);
        Moment { now, stamp, thread, task, tasks: halves(tasks) }
    }
}
