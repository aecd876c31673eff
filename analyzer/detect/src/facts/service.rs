//! Analyzes a service that is replicated with Raft, such as a key/value store.
//!
//! It follows each request from the client (the labs call it a clerk) to its reply, and records what each replica did
//! with each log entry. From that it finds replicas that diverge, and snapshots that omit part of the state.

mod comparison;
mod replicas;
mod requests;
mod restores;
mod steps;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, TestId, Trace};
use rustc_hash::FxHashSet;

pub(crate) use self::comparison::{Difference, Divergence};
pub(crate) use self::replicas::{Applied, Replicas, Write};
pub(crate) use self::requests::{Request, Submission};
pub(crate) use self::restores::Omission;
pub(crate) use self::steps::Step;

use super::Facts;
use crate::course::{self, Symptom};
use crate::facts::trace::failures::Failure;

/// What the trace shows of replicated services.
#[derive(Default)]
pub(crate) struct Service<'t> {
    /// In the order of their calls.
    pub(crate) requests: Vec<Request<'t>>,
    pub(crate) replicas: Replicas<'t>,
    /// The first difference between the replicas of each cluster. Computed only for tests that failed.
    pub(crate) divergences: Vec<Divergence<'t>>,
    pub(crate) omissions: Vec<Omission<'t>>,
    failed_tests: FxHashSet<Option<TestId>>,
}

impl<'t> Service<'t> {
    pub(super) fn new(facts: &Facts<'t>) -> Self {
        let trace = facts.trace();
        if !has_steps(trace) && !has_requests(trace) {
            return Service::default();
        }
        let replicas = Replicas::new(trace);
        let mut service = Service {
            requests: requests::follow(facts, &replicas),
            replicas,
            failed_tests: failed_tests(facts),
            ..Service::default()
        };
        service.divergences =
            comparison::divergences(trace, &service.replicas, &service.requests, |event| service.fails(trace, event));
        service.omissions = restores::omissions(trace, &service.replicas, &service.divergences);
        service
    }

    /// Whether the test of `event` failed in a way that a wrong state can explain.
    pub(crate) fn fails(&self, trace: &Trace, event: EventId) -> bool {
        self.failed_tests.contains(&None) || self.failed_tests.contains(&trace.event(event).test())
    }

    /// The incomplete restore that the state of a replica came from when it applied an entry.
    pub(crate) fn omission_before(&self, applied: &Applied<'_>) -> Option<&Omission<'t>> {
        self.omissions.iter().find(|omission| omission.replica == applied.replica && omission.event < applied.event)
    }
}

/// Returns the tests whose failure makes a suspicious state an error. One that our delays can explain does not.
fn failed_tests(facts: &Facts<'_>) -> FxHashSet<Option<TestId>> {
    let trace = facts.trace();
    let is_delayed = trace.events_with_field(&[Kind::Fault], "point").next().is_some();
    let is_unrelated = |failure: &Failure<'_>| match failure.symptom() {
        Symptom::RemovedGroup => true,
        symptom => is_delayed && (symptom == Symptom::Size || course::assumes_timing(failure.cause, failure.message)),
    };
    let failures = facts.failures().iter().filter(|failure| !is_unrelated(failure));
    failures.map(|failure| trace.event(failure.event).test()).collect()
}

/// The operations of key/value clients, also those that cannot be followed to a server.
pub(crate) fn operations(trace: &Trace) -> Vec<Request<'_>> {
    requests::calls(trace, &[])
}

/// Whether the service's own steps are recorded.
pub(crate) fn has_steps(trace: &Trace) -> bool {
    trace.may_have_field(Kind::Log, steps::FIELD)
}

/// Whether client operations can be followed to the servers.
pub(crate) fn has_requests(trace: &Trace) -> bool {
    trace.may_have_field(Kind::OpCall, "op") && trace.may_have_field(Kind::RpcRecv, "rpc")
}
