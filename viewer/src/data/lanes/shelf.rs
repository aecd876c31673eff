//! Decides which timeline lane an event belongs on: that of its test, its peer's role, its client or its task.
//!
//! Building the lanes and navigating to an event both use this rule, so they always agree.

use peerscope_trace::model::{ClientId, Event, PeerId, TaskId, TestId};
use peerscope_trace::vocabulary::Kind;

use crate::data::words::names::client_of;

/// Where an event belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Shelf {
    /// On its test's lane. `None` if it names no test and the trace does not have exactly one.
    Test(Option<TestId>),
    /// On its peer's role lane.
    Role(PeerId),
    /// On the lane of the client that performs the operation, whichever task recorded it.
    Client(ClientId),
    /// On its task's lane.
    Task(TaskId),
    /// On the lane for events without a task, of its peer or of no peer.
    Untasked(Option<PeerId>),
}

/// Where `event` belongs.
#[inline]
pub fn shelf(event: Event<'_>) -> Shelf {
    match event.kind() {
        Some(kind) if is_of_test(event, kind) => Shelf::Test(test_of(event)),
        Some(kind) if is_of_role(kind) => event.peer().map_or_else(|| by_writer(event), Shelf::Role),
        Some(Kind::OpCall | Kind::OpReturn) => client_of(event).map_or_else(|| by_writer(event), Shelf::Client),
        _ => by_writer(event),
    }
}

/// Whether an event belongs to the test or to the whole run, rather than to the task that recorded it.
#[inline]
pub(crate) fn is_of_test(event: Event<'_>, kind: Kind) -> bool {
    match kind {
        Kind::TestBegin | Kind::TestEnd | Kind::TestPhase | Kind::Fault => true,
        Kind::SpanEnter | Kind::SpanExit => event.task().is_none() && event.topic() == Some("tester"),
        Kind::ProcessEnd => event.task().is_none() && event.peer().is_none(),
        _ => false,
    }
}

/// The test that `event` names, or else the trace's only test.
fn test_of(event: Event<'_>) -> Option<TestId> {
    let tests = event.trace().tests();
    event.test().or_else(|| tests.ids().next().filter(|_| tests.len() == 1))
}

fn by_writer(event: Event<'_>) -> Shelf {
    event.task().map_or_else(|| Shelf::Untasked(event.peer()), Shelf::Task)
}

/// Whether events of this kind belong on the peer's role lane, whichever task recorded them.
#[inline]
pub fn is_of_role(kind: Kind) -> bool {
    use Kind::{
        Apply, Commit, Config, LogAppend, LogTruncate, PeerStart, PeerStop, Persist, Progress, Role, Snapshot,
        TermChange, Vote,
    };
    matches!(
        kind,
        Apply
            | Commit
            | Config
            | LogAppend
            | LogTruncate
            | PeerStart
            | PeerStop
            | Persist
            | Progress
            | Role
            | Snapshot
            | TermChange
            | Vote
    )
}
