//! Builds the timeline lanes for tests, which show each test's phases, the tester's steps and the state of the network.

use std::collections::BTreeMap;

use peerscope_trace::model::{Event, EventId, SourceId, TestId};
use peerscope_trace::value::Id;
use peerscope_trace::vocabulary::{Body, Kind};

use super::material::Material;
use super::{Whose, network, push_track, shown};
use crate::data::lane::{Block, Lane, Look, Place, Subject};

/// The lanes of all tests.
pub(super) fn lanes(material: &Material<'_, '_>, whose: Whose, lanes: &mut Vec<Lane>) {
    if whose != Whose::Tests {
        return;
    }
    // The end of the trace already shows that the program ended, so that event alone gets no lane.
    let ends = |event: &EventId| material.trace.event(*event).kind() == Some(Kind::ProcessEnd);
    for (test, events) in material.tests().filter(|(test, events)| test.is_some() || !events.iter().all(ends)) {
        let mut walk = Walk::default();
        events.iter().for_each(|event| walk.event(material.trace.event(*event)));
        let mut tracks = Vec::new();
        push_track(&mut tracks, Place::Main, material.times, &mut walk.phases);
        push_track(&mut tracks, Place::Main, material.times, &mut walk.steps);
        walk.points.extend(network::track(material, events, &mut tracks));
        push_track(&mut tracks, Place::Points, material.times, &mut walk.points);
        let (label, about) = label_and_tooltip(material, test);
        lanes.push(Lane { subject: Subject::Test(test), label, about, tracks });
    }
}

fn label_and_tooltip(material: &Material<'_, '_>, test: Option<TestId>) -> (String, String) {
    let Some(test) = test else { return ("run".to_owned(), "Phases and faults outside any test.".to_owned()) };
    let name = shown(&material.trace.tests().name(test));
    let about = format!("Phases and steps of test “{name}”; below, the faults that it injects.");
    (format!("test {name}"), about)
}

/// Whether `verdict` means that the test failed.
fn is_failure(verdict: Option<&str>) -> bool {
    verdict.is_some_and(|verdict| verdict.eq_ignore_ascii_case("fail") || verdict.eq_ignore_ascii_case("failed"))
}

/// Builds the blocks of one test.
#[derive(Default)]
struct Walk<'t> {
    phases: Vec<Block>,
    steps: Vec<Block>,
    points: Vec<Block>,
    /// The steps that have not returned, as indexes into `steps`, by file and span.
    open: BTreeMap<(SourceId, Option<Id<'t>>), usize>,
}

impl<'t> Walk<'t> {
    fn event(&mut self, event: Event<'t>) {
        match event.body() {
            Body::TestBegin(_) | Body::TestPhase(_) => {
                self.end_phase(event.id());
                self.phases.push(Block::new(event.id(), None, Look::Phase));
            }
            Body::SpanEnter(_) => {
                self.open.insert((event.source(), event.field("span")), self.steps.len());
                self.steps.push(Block::new(event.id(), None, Look::Step));
            }
            Body::SpanExit(_) => {
                if let Some(step) = self.open.remove(&(event.source(), event.field("span"))) {
                    self.steps[step].end = Some(event.id());
                }
            }
            Body::TestEnd(body) => self.end_test(event.id(), is_failure(body.verdict)),
            Body::ProcessEnd(_) => self.points.push(Block::point(event.id(), Look::Other)),
            _ => {}
        }
    }

    fn end_test(&mut self, at: EventId, has_failed: bool) {
        let open = Vec::from_iter(std::mem::take(&mut self.open).into_values());
        open.iter().for_each(|step| self.steps[*step].end = Some(at));
        if has_failed {
            self.points.push(Block::point(at, Look::Failed));
            // Of several steps that have not returned, any could be the one that failed.
            let culprit = match open[..] {
                [step] => self.steps.get_mut(step),
                _ => self.phases.last_mut().filter(|phase| phase.end.is_none()),
            };
            culprit.into_iter().for_each(|block| block.look = Look::Failed);
        }
        self.end_phase(at);
    }

    fn end_phase(&mut self, at: EventId) {
        if let Some(last) = self.phases.last_mut() {
            last.end.get_or_insert(at);
        }
    }
}
