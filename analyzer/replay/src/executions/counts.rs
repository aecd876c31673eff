//! Counts how often each statement ran, on some peers and in a range of time.

use std::ops::RangeInclusive;

use peerscope_trace::model::{PeerId, TestId, Trace};

use super::contexts::{Contexts, Who};
use super::files::Steps;

/// A part of a run.
#[derive(Clone, Debug)]
pub struct Column {
    /// `None` is the whole program.
    pub peers: Option<Vec<PeerId>>,
    /// In nanoseconds.
    pub times: RangeInclusive<u64>,
}

impl Column {
    fn has(&self, who: &Who, ts: u64) -> bool {
        let has_peer = self.peers.as_ref().is_none_or(|peers| who.peer.is_some_and(|peer| peers.contains(&peer)));
        has_peer && self.times.contains(&ts)
    }
}

/// How often each site ran in each column.
pub struct Counts {
    columns: usize,
    /// A row for each site.
    cells: Vec<u64>,
}

impl Counts {
    /// Counts the steps of these many `sites`. It leaves out those of other `tests`.
    pub fn new(trace: &Trace, steps: &Steps, sites: usize, tests: &[TestId], columns: &[Column]) -> Counts {
        let mut cells = vec![0; (sites + 1) * columns.len()];
        let mut contexts = Contexts::new(trace);
        let mut latest = None;
        for step in steps.iter().filter(|step| step.site as usize <= sites) {
            // Most steps share the moment of the one before.
            let who = match latest {
                Some((moment, who)) if moment == step.moment => who,
                _ => contexts.at(step.moment),
            };
            latest = Some((step.moment, who));
            let Some(who) = who.filter(|who| who.is_in(tests)) else { continue };
            let row = &mut cells[step.site as usize * columns.len()..];
            for (cell, column) in row.iter_mut().zip(columns) {
                if column.has(&who, step.moment.ts) {
                    *cell += u64::from(step.count);
                }
            }
        }
        Counts { columns: columns.len(), cells }
    }

    /// The count of a site in each column.
    pub fn of(&self, site: u32) -> &[u64] {
        &self.cells[site as usize * self.columns..][..self.columns]
    }
}
