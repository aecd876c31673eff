//! Tests the handling of the waker that tokio keeps after a join has completed. The trace must not count it as an open
//! wait, and it must still wake its task.

use std::future::poll_fn;
use std::task::Poll;

use peerscope::tokio;
use peerscope_format::vocabulary::Kind;

use super::recorded_async;

#[test]
fn a_join_that_is_over_keeps_no_waker() {
    let trace = recorded_async(async {
        let mut emptied = tokio::task::JoinSet::new();
        emptied.spawn(async {});
        emptied.join_next().await;
        let mut kept = tokio::spawn(async {});
        (&mut kept).await.expect("it ends well");
        tokio::spawn(async {}).await.expect("it ends well");
    });
    let pends = trace.events().into_iter().filter(|event| event.kind() == Kind::TaskPend);
    let pends: Vec<_> = pends.map(|event| event.says()).collect();
    assert!(!pends.is_empty() && pends.iter().all(|says| !says.contains("wakers")), "{pends:?}");
}

#[test]
fn an_emptied_join_set_still_wakes_its_task() {
    recorded_async(async {
        let (mut set, mut joined) = (tokio::task::JoinSet::new(), 0);
        set.spawn(async {});
        poll_fn(|context| {
            if set.poll_join_next(context).is_ready() {
                joined += 1;
                set.spawn(async {});
            }
            if joined == 2 { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    });
}
