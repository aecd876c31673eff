//! A drop-in replacement for madsim's simulated network. It records each RPC at both ends, and the faults that a test
//! injects, in the Peerscope trace.

use std::any::{Any, TypeId, type_name};
use std::cell::RefCell;
use std::fmt::Debug;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::io;
use std::net::SocketAddr;
use std::ops::Deref;
use std::panic::Location;
use std::rc::Rc;
use std::time::Duration;

use peerscope::raft::transport::{self, Request};
use serde::{Serialize, de::DeserializeOwned};
pub use sim::net::{Config, Stat};
use sim::rand::Rng as _;

use crate::{fields, task, world};

/// A request or a reply.
pub trait Message: Debug + Serialize + DeserializeOwned + Any + Send + Sync {}
impl<T: Debug + Serialize + DeserializeOwned + Any + Send + Sync> Message for T {}

/// As [`sim::net::NetHandle`].
#[derive(Clone)]
pub struct NetHandle(pub(crate) sim::net::NetHandle);

impl NetHandle {
    /// Returns a node's end of the network.
    pub fn local_handle(&self, address: SocketAddr) -> NetLocalHandle {
        NetLocalHandle(self.0.local_handle(address))
    }

    /// Returns the network's statistics.
    pub fn stat(&self) -> Stat {
        self.0.stat()
    }

    /// Changes loss and latency.
    #[track_caller]
    pub fn update_config(&self, update: impl FnOnce(&mut Config)) {
        let mut lossy = false;
        self.0.update_config(|config| {
            update(config);
            lossy = config.packet_loss_rate > 0.0;
        });
        if lossy {
            world::fault("drop", &[]);
        }
    }

    /// Connects a node.
    #[track_caller]
    pub fn connect(&self, address: SocketAddr) {
        world::fault("connect", &[address]);
        self.0.connect(address);
    }

    /// Disconnects a node.
    #[track_caller]
    pub fn disconnect(&self, address: SocketAddr) {
        world::fault("disconnect", &[address]);
        self.0.disconnect(address);
    }

    /// Restores the link between two nodes.
    #[track_caller]
    pub fn connect2(&self, a: SocketAddr, b: SocketAddr) {
        if world::with(|world| world.cut_links.remove(&[a.min(b), a.max(b)])) {
            world::fault("heal", &[a, b]);
        }
        self.0.connect2(a, b);
    }

    /// Cuts the link between two nodes.
    #[track_caller]
    pub fn disconnect2(&self, a: SocketAddr, b: SocketAddr) {
        if world::with(|world| world.cut_links.insert([a.min(b), a.max(b)])) {
            world::fault("partition", &[a, b]);
        }
        self.0.disconnect2(a, b);
    }
}

/// As [`sim::net::NetLocalHandle`]. RPCs are recorded; raw datagrams are not.
#[derive(Clone)]
pub struct NetLocalHandle(sim::net::NetLocalHandle);

impl Deref for NetLocalHandle {
    type Target = sim::net::NetLocalHandle;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

fn request_tag<Req: Any>() -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(TypeId::of::<Req>())
}

/// `raft::RequestVoteArgs` becomes `RequestVote`.
fn method<Req>() -> &'static str {
    let name = type_name::<Req>().split('<').next().and_then(|path| path.rsplit("::").next()).unwrap_or_default();
    name.strip_suffix("Args").filter(|stem| !stem.is_empty()).unwrap_or(name)
}

impl NetLocalHandle {
    /// Returns the current node's end of the network.
    pub fn current() -> Self {
        NetLocalHandle(sim::net::NetLocalHandle::current())
    }

    /// Calls the handler for `Req` on another node.
    #[track_caller]
    pub fn call<Req: Message, Rsp: Message>(
        &self,
        to: SocketAddr,
        request: Req,
    ) -> impl Future<Output = io::Result<Rsp>> {
        self.recorded_call(to, request, None, Location::caller())
    }

    /// Like [`Self::call`], but fails with [`io::ErrorKind::TimedOut`] after `timeout`.
    #[track_caller]
    pub fn call_timeout<Req: Message, Rsp: Message>(
        &self,
        to: SocketAddr,
        request: Req,
        timeout: Duration,
    ) -> impl Future<Output = io::Result<Rsp>> {
        self.recorded_call(to, request, Some(timeout), Location::caller())
    }

    async fn recorded_call<Req: Message, Rsp: Message>(
        &self,
        to: SocketAddr,
        request: Req,
        timeout: Option<Duration>,
        caller: &'static Location<'static>,
    ) -> io::Result<Rsp> {
        let (call, header) = transport::send(method::<Req>(), to.into(), fields::of(&request), caller);
        let id = u64::from(header.id());
        let exchange = async {
            let reply_tag: u64 = sim::rand::rng().r#gen();
            self.send(to, request_tag::<Req>(), id, (reply_tag, header, request)).await?;
            self.receive::<Rsp>(reply_tag).await
        };
        let result = match timeout {
            Some(timeout) => sim::time::timeout(timeout, exchange).await,
            None => Ok(exchange.await),
        };
        let Ok(result) = result else {
            call.failed(if world::with(|world| world.dropped.remove(&id)) { "dropped" } else { "timeout" });
            return Err(io::Error::new(io::ErrorKind::TimedOut, "RPC timeout"));
        };
        let (_, _, reply) = result?;
        call.returned(fields::of(&reply));
        Ok(reply)
    }

    /// Handles each request of type `Req` in a new task.
    #[track_caller]
    pub fn add_rpc_handler<Req: Message, Rsp: Message, Handler, Fut>(&self, handler: Handler)
    where
        Handler: FnMut(Req) -> Fut + Send + 'static,
        Fut: Future<Output = Rsp> + Send + 'static,
    {
        let (net, line, handler) = (self.clone(), Location::caller(), Rc::new(RefCell::new(handler)));
        let serve = async move {
            peerscope::mark_daemon();
            while let Ok((id, from, payload)) = net.receive(request_tag::<Req>()).await {
                let (reply_tag, header, request): (u64, Request, Req) = payload;
                let (net, handler) = (net.clone(), handler.clone());
                let respond = async move {
                    header.received(line);
                    let handling = handler.borrow_mut()(request);
                    let reply = handling.await;
                    header.replied(fields::of(&reply), line);
                    net.send(from, reply_tag, id, reply).await
                };
                sim::task::spawn_local(world::timed(peerscope::task::tracked(method::<Req>(), respond))).detach();
            }
        };
        task::spawn_local(serve).detach();
    }

    async fn send(&self, to: SocketAddr, tag: u64, id: u64, payload: impl Any) -> io::Result<()> {
        let (packet, mut payload) = (id.to_le_bytes(), Some(payload));
        let mut sending = std::pin::pin!(self.0.send_to(to, tag, &packet));
        // madsim decides a packet's fate in the first poll, and counts only those that it will deliver.
        let accepted = || sim::Handle::current().net.stat().msg_count;
        let before = accepted();
        std::future::poll_fn(|context| {
            let poll = sending.as_mut().poll(context);
            if let Some(payload) = payload.take() {
                if accepted() > before {
                    world::with(|world| world.payloads.insert(id, Box::new(payload)));
                } else {
                    world::with(|world| world.dropped.insert(id));
                }
            }
            poll
        })
        .await
    }

    async fn receive<T: Any>(&self, tag: u64) -> io::Result<(u64, SocketAddr, T)> {
        let mut packet = [0; 8];
        let (_, from) = self.0.recv_from(tag, &mut packet).await?;
        let id = u64::from_le_bytes(packet);
        let payload = world::with(|world| world.payloads.remove(&id)).and_then(|payload| payload.downcast().ok());
        Ok((id, from, *payload.unwrap_or_else(|| panic!("expected a `{}` from {from}", type_name::<T>()))))
    }
}
