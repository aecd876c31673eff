//! The times of a stall, and the lines that show it.

use peerscope_detect::diagnose::request::{FailedRequest, Trouble};
use peerscope_detect::facts::Facts;
use peerscope_detect::kinds::Check;
use peerscope_detect::nodes;
use peerscope_trace::model::PeerId;
use serde::Serialize;

use super::Place;
use super::subject::{failed_request, subject};
use crate::report::Report;

/// A line whose executions are all closer together has run on one occasion, such as the start of its peer.
pub const MIN_SPREAD_NS: u64 = 1_000_000;

/// The times of a stall, in nanoseconds.
#[derive(Clone, Debug)]
pub struct Period {
    /// The end of the time in which the system has worked.
    pub onset: u64,
    /// The middle of the wait. What ends before it is part of a normal recovery.
    pub settled: u64,
    /// The failure, or the end of the trace.
    pub end: u64,
    /// The peers that a stalled request waits for. Under nodes, there is no request and all peers matter.
    pub waits_for: Option<Vec<PeerId>>,
}

impl Period {
    /// The stall with which the run has failed, if it has one. `request` is the one that the failure is about.
    pub fn of(facts: &Facts<'_>, report: &Report, request: Option<&FailedRequest>) -> Option<Period> {
        let trace = facts.trace();
        let failure = facts.failures().first().map(|failure| trace.event(failure.event));
        let end = failure.or(trace.events().next_back())?.ts();
        if let Some(start) = nodes::starts(trace).next() {
            if subject(facts, report)?.check() != Some(Check::NoRecovery) {
                return None;
            }
            let onset = nodes::first_fault(start)?.ts();
            return Some(Period {
                onset,
                settled: nodes::end_of_faults(start)?.ts().midpoint(end),
                end,
                waits_for: None,
            });
        }
        let request = request?;
        let attempts = request.followed.iter().chain(&request.between_servers);
        let ends = attempts.flat_map(|attempt| [trace.event(attempt.send).peer(), attempt.callee]);
        let mut peers = Vec::from_iter(ends.flatten());
        let since = match request.trouble {
            Trouble::Stalled(_, peer, since) => {
                peers.push(peer);
                since
            }
            Trouble::Unfinished => request.call?,
            Trouble::Repeated | Trouble::Result | Trouble::Slow => return None,
        };
        let onset = trace.event(since).ts();
        // A cluster that has never had a leader has no better time to compare with.
        let has_worked = onset.saturating_sub(trace.events().next()?.ts()) >= MIN_SPREAD_NS;
        has_worked.then(|| Period { onset, settled: onset.midpoint(end), end, waits_for: Some(peers) })
    }

    /// As `Period::of`, for a caller that has not followed a request.
    pub fn of_failure(facts: &Facts<'_>, report: &Report) -> Option<Period> {
        Period::of(facts, report, failed_request(facts, report).as_ref())
    }

    /// Whether it is the stall of a scenario with nodes.
    pub fn is_of_nodes(&self) -> bool {
        self.waits_for.is_none()
    }

    /// What a sentence calls the onset.
    pub fn name_of_onset(&self) -> &'static str {
        if self.is_of_nodes() { "the first fault" } else { "the stall" }
    }
}

/// The lines that peers only repeat during a stall, and those that they no longer reach.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Stall {
    /// What was compared, or why nothing was.
    pub summary: String,
    /// Those lines.
    pub places: Vec<Place>,
    /// When it has happened.
    #[serde(skip)]
    pub period: Period,
}

impl Stall {
    /// A stall whose lines could not be compared, for this reason.
    pub fn not_compared(period: Period, why: &str) -> Stall {
        Stall { summary: format!("the lines that peers run were not compared: {why}"), places: Vec::new(), period }
    }

    /// Says that only the lines of these files were recorded.
    pub fn limit_to(&mut self, files: &[&str]) {
        self.summary += &format!(" (in {})", files.join(", "));
    }
}
