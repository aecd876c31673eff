//! The rule of `confirm` for time: which waits a change has added to the program, and how long a pause may then be.
//!
//! A wait makes a race rarer, and does not end it. A pause that is longer than the wait brings the race back.

use std::collections::BTreeMap;

use super::{Aim, Seen};
use crate::change::Change;
use crate::scenario::LONGEST_HOLD_NS;
use crate::schedule::{MAX_PAUSE_NS, Schedule};
use crate::source::{Anchor, Sources};
use crate::test_code::is_test_code;

/// A pause may be this many times as long as an added wait. That also outlasts a few retries with such a wait.
const PAUSE_PER_WAIT: u64 = 10;

/// A sleep or a timer of the program that is new, or longer than before.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddedWait {
    pub at: String,
    pub ns: u64,
    /// Its length in the old version, if a run of that has waited there.
    pub before_ns: Option<u64>,
    /// Whether the change has written its line. Otherwise the change may call it, or edit its constant or argument.
    pub is_edited: bool,
}

/// Returns how many bytes two texts have in common at their start and at their end.
fn shared_ends(old: &str, new: &str) -> usize {
    let start = old.bytes().zip(new.bytes()).take_while(|(old, new)| old == new).count();
    let end = old.bytes().rev().zip(new.bytes().rev()).take_while(|(old, new)| old == new).count();
    (start + end).min(old.len())
}

/// Returns the names of the functions that a line calls.
fn calls(text: &str) -> Vec<&str> {
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
    text.split_inclusive('(').filter_map(|part| part.strip_suffix('(')?.rsplit(is_separator).next()).collect()
}

/// Returns the lines that `change` has written, by their file, their function and the calls that they make.
fn written_calls(change: &Change) -> BTreeMap<(&String, String, Vec<&str>), Vec<String>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for (file, line) in change.added() {
        let called = calls(line.text);
        if !called.is_empty() {
            groups.entry((file, line.function, called)).or_default().push(format!("{file}:{}", line.number));
        }
    }
    groups
}

/// Returns the lines that `change` has written in place of lines with the same calls. They add no wait.
pub(super) fn lines_with_old_calls(change: &Change) -> Vec<String> {
    let back = change.reversed();
    let removed = written_calls(&back);
    let mut lines = Vec::new();
    for (group, written) in written_calls(change) {
        // If the function has more such lines than before, any of them may be the new one.
        if removed.get(&group).is_some_and(|old| written.len() <= old.len()) {
            lines.extend(written);
        }
    }
    lines
}

impl Aim {
    /// Adds the waits of the old version, as a schedule with a delay of that length at each of their lines.
    pub fn after_waits(self, waits: &Schedule, has_old_passed: bool, sources: Sources<'_>) -> Aim {
        let located = Aim::new(waits, sources, &Change::default());
        let mut old_waits = BTreeMap::<String, u64>::new();
        for (entry, (wait, anchor)) in located.entries.iter().zip(&waits.entries) {
            let line = match anchor {
                // For an edited line, the entry has all lines of its function.
                Some(old) if !entry.has_same_text => self.edit_of(&old.text, &entry.lines, sources),
                _ => entry.lines.first(),
            };
            let Some(line) = line else { continue };
            let longest_ns = old_waits.entry(line.clone()).or_default();
            *longest_ns = wait.rule.duration_ns.max(*longest_ns);
        }
        Aim { old_waits: Some(old_waits), has_old_passed, ..self }
    }

    /// Adds which waits of the new version are sleeps, and not timeouts, according to the runs that have been `seen`.
    pub fn with_sleeps_of(self, seen: &Seen) -> Aim {
        Aim { sleeps: seen.waited_out.clone(), ..self }
    }

    /// Whether the old version has failed only after a pause. A longer timeout is then a fix, and `--pause` says how long is
    /// enough.
    pub fn needed_pause(&self) -> bool {
        self.entries.iter().any(|entry| entry.injection.is_pause())
    }

    /// Returns the one of `lines` that the change has made of a line with the text `old`, unless it has removed that.
    fn edit_of<'l>(&self, old: &str, lines: &'l [String], sources: Sources<'_>) -> Option<&'l String> {
        let edited = lines.iter().filter(|line| self.added.contains(*line));
        let compared = edited.filter_map(|line| Some((shared_ends(old, &Anchor::of(line, sources)?.text), line)));
        let (shared, line) = compared.max()?;
        // Otherwise the change has removed this wait, and any wait at that line is another one.
        let keeps_half = 2 * shared >= old.len();
        keeps_half.then_some(line)
    }

    /// Returns the waits that the runs have `seen`, and that the change has added to the program or made longer.
    pub fn waits_of_change(&self, seen: &Seen, sources: Sources<'_>) -> Vec<AddedWait> {
        let mut waits = Vec::new();
        for (at, ns) in self.added_waits(seen) {
            if *ns > 0 && !is_test_code(at, sources) {
                let before_ns = self.old_waits.as_ref().and_then(|old| old.get(at)).copied();
                // The old version has this wait too, but no run has shown its length there.
                let is_unmeasured = before_ns.is_none() && self.with_old_calls.contains(at);
                let has_old_run = self.old_waits.is_some();
                if is_unmeasured && !has_old_run {
                    continue;
                }
                let is_edited = self.added.contains(at) && !is_unmeasured;
                waits.push(AddedWait { at: at.clone(), ns: *ns, before_ns, is_edited });
            }
        }
        waits
    }

    /// Returns the longest pause that the new version must survive because of these `waits`. It is 0 without any.
    pub fn longest_pause_ns(&self, waits: &[AddedWait]) -> u64 {
        // Unlike a longer timeout, a longer sleep never fixes a race.
        let may_hide_race = |wait: &&AddedWait| !self.needed_pause() || self.sleeps.contains(&wait.at);
        // An old version that always fails may only have ended before it got to a wait.
        let is_surely_added = |wait: &&AddedWait| wait.is_edited || wait.before_ns.is_some() || self.has_old_passed;
        let longest_ns =
            waits.iter().filter(may_hide_race).filter(is_surely_added).map(|wait| wait.ns).max().unwrap_or(0);
        // A scenario goes on while a task is paused, and would end without it.
        let is_scenario = self.entries.iter().any(|entry| entry.injection.is_step());
        let limit_ns = if is_scenario { LONGEST_HOLD_NS } else { MAX_PAUSE_NS };
        longest_ns.saturating_mul(PAUSE_PER_WAIT).min(limit_ns)
    }

    /// Returns the lengths of the pauses to try: twice each wait, which no more than undoes it, and the longest.
    pub fn lengths_of_pauses(&self, waits: &[AddedWait]) -> Vec<u64> {
        let longest_ns = self.longest_pause_ns(waits);
        let doubled = waits.iter().map(|wait| wait.ns.saturating_mul(2).min(longest_ns));
        let mut lengths = Vec::from_iter(doubled.chain([longest_ns]).filter(|ns| *ns > 0));
        lengths.sort();
        lengths.dedup();
        lengths
    }
}
