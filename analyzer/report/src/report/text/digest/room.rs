//! Fits the parts of a digest into a number of lines, by dropping the least important ones.

use std::io::{self, Write};

use super::LeftOut;
use crate::report::style::{Pen, Style};

/// How much the reader needs a part, from the most. A number is its distance from the blamed line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Priority {
    Essential,
    /// A witness, a statement that led to the failure, or a line of a stall.
    Step(usize, Link),
    /// More about a line that another part shows.
    Repeated,
    /// An event shortly before a failure of unknown cause.
    Nearby(usize),
    /// The source line of a witness.
    Quote(usize),
    /// What happened between the witnesses. A part of that would mislead, so all of it is dropped at once.
    LeadUp,
}

/// How a step belongs to the failure. This decides between two steps at one distance if only one of them fits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Link {
    Direct,
    /// The line only runs, or no longer runs, since the run stalled.
    Stall,
}

/// What a part counts as if it is dropped.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Counted {
    Witness,
    Place,
    No,
}

struct Part {
    priority: Priority,
    counted: Counted,
    /// Whole lines, which a [`Pen`] has written.
    text: Vec<u8>,
}

impl Part {
    fn lines(&self) -> usize {
        self.text.iter().filter(|byte| **byte == b'\n').count()
    }
}

/// The parts in the order of the text.
pub(super) struct Parts {
    style: Style,
    all: Vec<Part>,
}

/// Writes the lines of a part.
pub(super) trait Writer: FnOnce(&mut Pen<'_>) -> io::Result<()> {}
impl<F: FnOnce(&mut Pen<'_>) -> io::Result<()>> Writer for F {}

impl Parts {
    pub(super) fn new(style: Style) -> Parts {
        Parts { style, all: Vec::new() }
    }

    pub(super) fn add(&mut self, priority: Priority, write: impl Writer) -> io::Result<()> {
        self.push(priority, Counted::No, write)
    }

    pub(super) fn add_witness(&mut self, priority: Priority, write: impl Writer) -> io::Result<()> {
        self.push(priority, Counted::Witness, write)
    }

    pub(super) fn add_place(&mut self, priority: Priority, write: impl Writer) -> io::Result<()> {
        self.push(priority, Counted::Place, write)
    }

    fn push(&mut self, priority: Priority, counted: Counted, write: impl Writer) -> io::Result<()> {
        let mut text = Vec::new();
        write(&mut Pen::new(&mut text, self.style))?;
        self.all.push(Part { priority, counted, text });
        Ok(())
    }

    /// Writes the most important parts that fit into `room` lines.
    pub(super) fn write(&self, out: &mut dyn Write, room: usize) -> io::Result<LeftOut> {
        let least = self.least_priority_within(room);
        let mut left_out = LeftOut::default();
        for part in &self.all {
            match part.counted {
                _ if part.priority <= least => out.write_all(&part.text)?,
                Counted::Witness => left_out.steps += 1,
                Counted::Place => left_out.statements += 1,
                Counted::No => {}
            }
        }
        Ok(left_out)
    }

    fn least_priority_within(&self, room: usize) -> Priority {
        let mut parts = Vec::from_iter(&self.all);
        parts.sort_by_key(|part| part.priority);
        let mut least = Priority::Essential;
        let mut lines = 0;
        for equals in parts.chunk_by(|one, other| one.priority == other.priority) {
            lines += equals.iter().map(|part| part.lines()).sum::<usize>();
            if lines > room {
                break;
            }
            least = equals[0].priority;
        }
        least
    }
}
