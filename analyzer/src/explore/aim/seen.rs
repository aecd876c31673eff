//! Which lines the runs of one version have executed, and how long they waited there.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::Kind;
use rustc_hash::FxHashMap;

use crate::model::Trace;

/// What the runs of one version have executed.
#[derive(Debug, Default)]
pub struct Seen {
    /// By "file:line", the most events in one trace.
    pub(super) lines: BTreeMap<String, u64>,
    /// By "file:line", the longest sleep in ns.
    pub(super) sleeps: BTreeMap<String, u64>,
    /// The same for timers.
    pub(super) timers: BTreeMap<String, u64>,
}

impl Seen {
    /// Adds what a trace shows.
    pub fn add(&mut self, trace: &Trace) {
        let mut counts = FxHashMap::<&str, u64>::default();
        trace.events().filter_map(|event| event.src()).for_each(|src| *counts.entry(src).or_default() += 1);
        for (src, count) in counts {
            self.lines.entry(src.to_owned()).and_modify(|most| *most = count.max(*most)).or_insert(count);
        }
        for (all, kind, field) in [(&mut self.sleeps, Kind::Sleep, "for"), (&mut self.timers, Kind::TimerSet, "after")]
        {
            let mut waits = FxHashMap::<&str, u64>::default();
            waits.extend(trace.events_of(&[kind]).filter_map(|wait| Some((wait.src()?, wait.field(field)?))));
            for (src, ns) in waits {
                all.entry(src.to_owned()).and_modify(|longest| *longest = ns.max(*longest)).or_insert(ns);
            }
        }
    }

    /// The lines with a sleep or a timer, each with its longest one in ns.
    pub(crate) fn waits(&self) -> impl Iterator<Item = (&String, &u64)> {
        self.sleeps.iter().chain(&self.timers)
    }

    /// Those of `lines` that have had an event.
    pub(super) fn among<'l>(&self, lines: impl IntoIterator<Item = &'l String>) -> Vec<&'l String> {
        lines.into_iter().filter(|line| self.lines.contains_key(*line)).collect()
    }
}
