//! Tests that crossbeam's scoped threads are recorded as tasks in the trace, and that the end of the scope is recorded
//! as a join of each.

use peerscope::crossbeam::thread;
use peerscope::dprintf;
use peerscope_format::vocabulary::Kind;

use crate::common::{marked, recorded};

#[test]
fn a_scope_waits_for_all_its_threads_and_theirs() {
    let trace = recorded(|| {
        let ended = thread::scope(|scope| {
            let work = |scope: &thread::Scope<'_>| {
                dprintf!("in a thread");
                scope.spawn(|_| dprintf!("in a thread of a thread"));
            };
            scope.spawn(work); // line: spawned
        });
        ended.expect("no thread panicked");
    });
    let main = trace.events().into_iter().find(|event| event.kind() == Kind::TaskSpawn).expect("the first").task();
    let children = trace.children();
    assert_eq!(children.len(), 2);
    let joined: Vec<u64> = {
        let events = trace.events().into_iter();
        let joined = events.filter(|event| event.kind() == Kind::TaskJoined && event.task() == main);
        joined.map(|event| event.field("child").expect("a child")).collect()
    };
    assert_eq!(joined.len(), 2, "the scope's own thread waits for both");
    let logs: Vec<_> = trace.of_topic("log").iter().map(|event| event.task()).collect();
    assert_eq!(logs, children);
    let spawn = trace.events().into_iter().find(|event| event.kind() == Kind::TaskSpawn).expect("the first");
    assert_eq!(spawn.src(), marked(file!(), "spawned"));
}
