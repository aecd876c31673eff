//! Builds the timeline lanes for tests, which show each test's phases and the faults that it injects.
//!
//! A fault is drawn as an interval if a later event undoes it:
//!
//! - `partition` lasts until `heal` or the next partition.
//! - `disconnect` lasts until `connect`, and `crash` until `restart`, for each peer that it names.
//! - `delay`, `drop`, `reorder` and `pause` last until `heal`, if they apply to all messages.
//!
//! The end of the test ends all faults. A fault is drawn as a single event if it applies to one message (it has a
//! `detail` field), or if nothing undoes it.

use peerscope_trace::model::{Event, EventId, TestId};
use peerscope_trace::value::Id;
use peerscope_trace::vocabulary::{Body, Kind};

use super::material::{Material, NEVER};
use super::{Whose, push_track, shown};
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
        walk.open.iter().for_each(|fault| walk.done.push((fault.begin, fault.lasts.then_some(NEVER))));
        let mut tracks = Vec::new();
        push_track(&mut tracks, Place::Main, material.times, &mut walk.phases);
        for (place, mut strip) in (0_u8..).zip(strips(&mut walk.done)) {
            push_track(&mut tracks, Place::Strip(place), material.times, &mut strip);
        }
        let brief = walk.done.iter().filter(|(_, end)| end.is_none());
        walk.points.extend(brief.map(|(begin, _)| Block::point(*begin, Look::Fault)));
        push_track(&mut tracks, Place::Points, material.times, &mut walk.points);
        let (label, about) = label_and_tooltip(material, test);
        lanes.push(Lane { subject: Subject::Test(test), label, about, tracks });
    }
}

fn label_and_tooltip(material: &Material<'_, '_>, test: Option<TestId>) -> (String, String) {
    let Some(test) = test else { return ("run".to_owned(), "Phases and faults outside any test.".to_owned()) };
    let name = shown(&material.trace.tests().name(test));
    let about = format!("Phases of test “{name}”, and the faults that it injects.");
    (format!("test {name}"), about)
}

/// The maximum number of faults that are tracked as open at once, so that a malformed file cannot take quadratic time.
const OPEN_FAULTS: usize = 64;

/// How many strips of faults a test has at most.
const STRIPS: usize = 4;

/// A fault that is still in effect.
struct Open<'t> {
    begin: EventId,
    what: &'t str,
    /// The peers for which it has not been undone yet.
    peers: Vec<Id<'t>>,
    /// Whether it is drawn as an interval even if nothing undoes it.
    lasts: bool,
}

/// Whether `verdict` means that the test failed.
fn is_failure(verdict: Option<&str>) -> bool {
    verdict.is_some_and(|verdict| verdict.eq_ignore_ascii_case("fail") || verdict.eq_ignore_ascii_case("failed"))
}

/// Builds the blocks of one test.
#[derive(Default)]
struct Walk<'t> {
    phases: Vec<Block>,
    points: Vec<Block>,
    open: Vec<Open<'t>>,
    /// The first and last event of each fault. The end is [`NEVER`] if it stays open, and `None` if it is
    /// instantaneous.
    done: Vec<(EventId, Option<EventId>)>,
}

impl<'t> Walk<'t> {
    fn event(&mut self, event: Event<'t>) {
        match event.kind() {
            Some(Kind::TestBegin | Kind::TestPhase) => {
                self.end_phase(event.id());
                self.phases.push(Block::new(event.id(), None, Look::Phase));
            }
            Some(Kind::TestEnd) => {
                let failed = matches!(event.body(), Body::TestEnd(body) if is_failure(body.verdict));
                if failed {
                    self.points.push(Block::point(event.id(), Look::Failed));
                    // The phase that is still open is the one that failed.
                    let phase = self.phases.last_mut().filter(|phase| phase.end.is_none());
                    phase.into_iter().for_each(|phase| phase.look = Look::Failed);
                }
                self.end_phase(event.id());
                for fault in self.open.drain(..) {
                    self.done.push((fault.begin, fault.lasts.then_some(event.id())));
                }
            }
            Some(Kind::ProcessEnd) => self.points.push(Block::point(event.id(), Look::Other)),
            _ => self.fault(event),
        }
    }

    fn end_phase(&mut self, at: EventId) {
        if let Some(last) = self.phases.last_mut() {
            last.end.get_or_insert(at);
        }
    }

    fn fault(&mut self, event: Event<'t>) {
        let Body::Fault(body) = event.body() else { return self.points.push(Block::point(event.id(), Look::Fault)) };
        let what = body.what.unwrap_or_default();
        let peers: Vec<Id<'t>> = body.peers.iter().flat_map(|peers| peers.iter()).collect();
        let ends: &[&str] = match what {
            "heal" => &["partition", "delay", "drop", "reorder", "pause"],
            "connect" => &["disconnect"],
            "restart" => &["crash"],
            "partition" => &["partition"],
            _ => &[],
        };
        let undid_any = self.undo(ends, &peers, what == "partition", event.id());
        let lasts = matches!(what, "partition" | "disconnect" | "crash");
        let may_last = lasts || (matches!(what, "delay" | "drop" | "reorder" | "pause") && body.detail.is_none());
        if may_last && self.open.len() < OPEN_FAULTS {
            self.open.push(Open { begin: event.id(), what, peers, lasts });
        } else if !undid_any {
            self.points.push(Block::point(event.id(), Look::Fault));
        }
    }

    /// Ends the open faults of the kinds in `ends` for `peers`, or for all peers if `peers` is empty or `all` is set.
    /// Returns whether any fault was affected.
    fn undo(&mut self, ends: &[&str], peers: &[Id<'t>], all: bool, at: EventId) -> bool {
        let mut any = false;
        let done = &mut self.done;
        self.open.retain_mut(|fault| {
            if !ends.contains(&fault.what) {
                return true;
            }
            let before = fault.peers.len();
            let all_peers = all || peers.is_empty() || fault.peers.is_empty();
            if all_peers {
                fault.peers.clear();
            } else {
                fault.peers.retain(|peer| !peers.contains(peer));
            }
            any |= all_peers || fault.peers.len() < before;
            if fault.peers.is_empty() {
                done.push((fault.begin, Some(at)));
            }
            !fault.peers.is_empty()
        });
        any
    }
}

/// Distributes the lasting faults over strips, so that overlapping ones are stacked.
fn strips(done: &mut [(EventId, Option<EventId>)]) -> Vec<Vec<Block>> {
    done.sort_unstable();
    let mut strips: Vec<(Vec<Block>, EventId)> = Vec::new();
    for (begin, end) in done.iter().filter_map(|(begin, end)| Some((*begin, (*end)?))) {
        let free = strips.iter().position(|(_, last)| *last <= begin);
        let place = free.unwrap_or(strips.len()).min(STRIPS - 1);
        if place == strips.len() {
            strips.push((Vec::new(), begin));
        }
        let (blocks, last) = &mut strips[place];
        blocks.push(Block::new(begin, (end != NEVER).then_some(end), Look::Fault));
        *last = (*last).max(end);
    }
    strips.into_iter().map(|(blocks, _)| blocks).collect()
}
