//! Folds the lines that a program repeats, such as those of its heartbeats.
//!
//! Peers take turns, so a repeat seldom follows its original. A line therefore counts as a repeat if it equals any of the
//! latest ones. Repeats are held until something new happens, and so never change places with that.

use std::collections::VecDeque;

use peerscope_format::filter::Level;
use peerscope_format::print::Line;

/// About a screenful, and more than one round of heartbeats among five peers.
const MAX_RECENT: usize = 64;

/// A [`Line`] that outlives its part of the trace.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct KeptLine {
    peer: Option<String>,
    term: Option<u64>,
    next_term: Option<u64>,
    is_term_guessed: bool,
    topic: Option<String>,
    level: Option<Level>,
    message: String,
}

impl KeptLine {
    fn of(line: &Line<'_>) -> KeptLine {
        KeptLine {
            peer: line.peer.map(str::to_owned),
            term: line.term,
            next_term: line.next_term,
            is_term_guessed: line.is_term_guessed,
            topic: line.topic.map(str::to_owned),
            level: line.level,
            message: line.message.to_owned(),
        }
    }

    pub(super) fn as_line(&self) -> Line<'_> {
        Line {
            peer: self.peer.as_deref(),
            term: self.term,
            next_term: self.next_term,
            is_term_guessed: self.is_term_guessed,
            topic: self.topic.as_deref(),
            level: self.level,
            message: &self.message,
        }
    }
}

/// The repeats of one line.
#[derive(Debug)]
pub(super) struct Fold {
    pub(super) line: KeptLine,
    pub(super) count: usize,
    /// The time of the last one.
    pub(super) time: String,
}

#[derive(Debug, Default)]
pub(super) struct Repeats {
    /// The latest different lines, oldest first.
    recent: VecDeque<KeptLine>,
    /// In the order of their last repeats.
    held: Vec<Fold>,
}

impl Repeats {
    /// Holds `line` if it is a repeat, and returns whether it is.
    pub(super) fn holds(&mut self, time: &str, line: &Line<'_>) -> bool {
        let line = KeptLine::of(line);
        let earlier = self.recent.iter().position(|recent| *recent == line);
        if let Some(place) = earlier {
            self.recent.remove(place);
            let fold = self.held.iter().position(|fold| fold.line == line).map(|place| self.held.remove(place));
            let count = fold.map_or(0, |fold| fold.count) + 1;
            self.held.push(Fold { line: line.clone(), count, time: time.to_owned() });
        }
        if self.recent.len() == MAX_RECENT {
            self.recent.pop_front();
        }
        self.recent.push_back(line);
        earlier.is_some()
    }

    pub(super) fn release(&mut self) -> Vec<Fold> {
        std::mem::take(&mut self.held)
    }

    /// Makes each line new again, as at the start of a test.
    pub(super) fn forget(&mut self) {
        self.recent.clear();
    }
}
