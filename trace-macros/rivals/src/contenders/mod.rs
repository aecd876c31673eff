//! The list of *contenders*: the benchmark cases that compare Peerscope's recorder with other tracing libraries.
//!
//! The child processes, the rounds and the result tables are all derived from this one list.

mod copies;
mod fastrace;
mod floors;
mod formats;
mod locks;
mod ours;
pub(crate) mod primitives;
mod subscribers;

use std::error::Error;

use crate::measure::{Bench, Outcome, cpu_ns};

/// What a contender's measuring function yields.
pub(crate) type Measured = Result<Outcome, Box<dyn Error>>;

/// A group of rows in the results. Except for primitives, each row is compared with the first of its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Group {
    /// One event with four integers.
    Event,
    /// An uncontended operation of a synchronization primitive.
    Primitive,
    /// Two threads at once.
    Threads,
    /// The tail latency of events.
    Tail,
}

/// A performance target for a row.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Target {
    /// At most this multiple of the time of the named floor, after subtracting the base if there is one. A ratio keeps
    /// targets that were set on another machine meaningful on this one.
    OfFloor(f64, &'static str),
    /// At most this many ns per event beyond the base.
    Net(f64),
    /// At most this many bytes per event.
    Bytes(f64),
    /// At least this many times the reference's time.
    TimesOurs(f64),
    /// Two threads emit at no less than this many times the rate of one.
    Scale(f64),
    /// No allocation.
    NoAllocation,
    /// No system call per event: those that take a chunk of thousands of events are allowed.
    NoSystemCall,
}

/// One row of the table.
pub(crate) struct Contender {
    pub(crate) name: &'static str,
    pub(crate) group: Group,
    pub(crate) targets: &'static [Target],
    /// Whether it writes the events to a file.
    pub(crate) writes: bool,
    pub(crate) run: fn(&Bench) -> Measured,
}

impl Contender {
    /// Returns the floor that the contender's targets refer to.
    pub(crate) fn floor(&self) -> Option<&'static str> {
        self.targets.iter().find_map(|target| match target {
            Target::OfFloor(_, floor) => Some(*floor),
            _ => None,
        })
    }
}

/// All contenders, in the table's order.
pub(crate) fn all() -> impl Iterator<Item = &'static Contender> {
    let events = [ours::EVENTS, subscribers::ALL, formats::ALL, fastrace::ALL, floors::ALL];
    let primitives = primitives::ALL.iter().map(|both| &both[..]).chain([locks::ALL]);
    events.into_iter().chain(primitives).chain([ours::THREADS, copies::ALL]).flatten()
}

/// Measures one contender, in a process of its own.
pub(crate) fn measure(name: &str, bench: &Bench) -> Result<Outcome, Box<dyn Error>> {
    let contender = all().find(|contender| contender.name == name).ok_or("there is no such contender")?;
    let before = cpu_ns();
    let outcome = (contender.run)(bench)?;
    // The function has dropped its guards, so background threads are done.
    Ok(Outcome { cpu_ns: cpu_ns() - before, ..outcome })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_unique() {
        let mut names: Vec<_> = all().map(|contender| contender.name).collect();
        names.sort_unstable();
        assert!(names.windows(2).all(|pair| pair[0] != pair[1]));
    }
}
