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

/// Rows that belong together. All but primitives are compared with the first of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Group {
    /// One event with four integers.
    Event,
    /// A primitive's operation that finds what it needs.
    Primitive,
    /// Two threads at once.
    Threads,
    /// How long the slowest events take.
    Tail,
}

/// What the project wants of a row.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Target {
    /// At most this many times what the floor of this name takes; beyond the base, where there is one. So the project's ns, which were
    /// set on another machine, keep their meaning on this one.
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
    /// Whether it leaves behind what it was told.
    pub(crate) writes: bool,
    pub(crate) run: fn(&Bench) -> Measured,
}

impl Contender {
    /// The floor that its targets speak of.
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
