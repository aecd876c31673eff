//! Records the RPCs of `labrpc`, the simulated network of the talent-plan Raft labs, at both the client and the server.
//!
//! Each handler runs as a tracked task of the peer that serves the request.

use std::cell::Cell;
use std::fmt::{self, Debug};
use std::panic::{AssertUnwindSafe, Location};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use ::futures::future::BoxFuture;

use crate::futures::executor::on_worker;
use crate::raft::transport::{self, Call, Fields, Request};
use crate::recording::context::scope::{self, Scope};
use crate::recording::context::task::become_worker;
use crate::recording::recorder::is_recording;
use crate::tracking::marks::mark_daemon;
use crate::tracking::task::{Life, Tracked};

/// How long a request waits for its sender to unlock. A sender may be waiting for the reply with the lock held.
const MAX_HOLD_MS: usize = 20;

type Decode = fn(&[u8]) -> Option<Fields>;
type Handling<E> = BoxFuture<'static, Result<Vec<u8>, E>>;

/// The times for which a message waits, one after the other.
pub type Delays = Box<dyn Iterator<Item = Duration> + Send>;
/// Gets the method of a message, and whether it is a reply.
type DelaySource = Box<dyn Fn(&str, bool) -> Delays + Send + Sync>;

/// The delays of one client, which its requests carry to the server.
#[derive(Clone, Default)]
struct Link(Arc<OnceLock<AssertUnwindSafe<DelaySource>>>);

impl Link {
    async fn travel(&self, method: &str, is_reply: bool) {
        let Some(AssertUnwindSafe(source)) = self.0.get() else { return };
        for time in source(method, is_reply) {
            ::futures_timer::Delay::new(time).await;
        }
    }
}

impl Debug for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Link").finish_non_exhaustive()
    }
}

/// A client or a service, which belongs to the scope that created it.
#[derive(Debug)]
pub struct End {
    scope: Option<Arc<Scope>>,
    pub(super) server: OnceLock<String>,
    link: Link,
}

impl End {
    /// Creates an end in the current scope.
    pub fn new() -> Arc<Self> {
        Arc::new(End { scope: scope::current(), server: OnceLock::new(), link: Link::default() })
    }

    /// Makes the messages of this client late.
    pub fn set_delays(&self, source: DelaySource) {
        self.link.0.get_or_init(|| AssertUnwindSafe(source));
    }

    /// Waits for as long as a message of this client is late.
    pub async fn travel(&self, method: &str, is_reply: bool) {
        self.link.travel(method, is_reply).await;
    }

    /// Records a request, unless recording is off or the client has no server.
    #[track_caller]
    pub fn send(&self, method: &str, request: &impl Debug, decode: Decode) -> Option<(Call, Delivery)> {
        let to = self.server.get().filter(|_| is_recording())?.as_str().into();
        let _in = self.scope.clone().map(scope::enter);
        let (call, request) = transport::send(&camel_case(method), to, Fields::from_debug(request), Location::caller());
        Some((call, Delivery { request, decode, link: self.link.clone() }))
    }
}

/// `raft.request_vote` becomes `RequestVote`.
fn camel_case(method: &str) -> String {
    let words = method.rsplit('.').take(1).flat_map(|name| name.split('_'));
    words.flat_map(|word| word.chars().take(1).flat_map(char::to_uppercase).chain(word.chars().skip(1))).collect()
}

/// A request in the network.
#[derive(Clone, Debug)]
pub struct Delivery {
    request: Request,
    decode: Decode,
    link: Link,
}

thread_local! {
    static ARRIVED: Cell<Option<Delivery>> = const { Cell::new(None) };
}

impl Delivery {
    /// Passes the request to [`handle`], which labrpc calls next on this thread.
    pub fn arrive(&self) {
        ARRIVED.set(Some(self.clone()));
    }
}

/// Records `handler` as the task that handles the request that just arrived.
pub fn handle<E: 'static>(
    service: &End,
    method: &str,
    line: &'static Location<'static>,
    handler: Handling<E>,
) -> Handling<E> {
    let Some(Delivery { request, decode, link }) = ARRIVED.take() else { return handler };
    become_worker();
    let _in = service.scope.clone().map(scope::enter);
    let name = method.to_owned();
    let task = Box::pin(async move {
        link.travel(&name, false).await;
        for _ in (0..MAX_HOLD_MS).take_while(|_| request.is_early()) {
            ::futures_timer::Delay::new(Duration::from_millis(1)).await;
        }
        request.received(line);
        let reply = handler.await;
        match &reply {
            Ok(bytes) => request.replied(decode(bytes).unwrap_or_default(), line),
            Err(_) => request.failed(line),
        }
        reply
    });
    Box::pin(on_worker(Tracked::new(task, Life::announce(Some(method), || None, line))))
}

/// Tracks a task of the tester, which never stops its tasks.
#[track_caller]
pub fn harness_task(task: impl Future<Output = ()>) -> impl Future<Output = ()> {
    on_worker(crate::task::unnamed(async {
        mark_daemon();
        task.await;
    }))
}
