//! Routes calls from clients to servers.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::channel::mpsc::{unbounded, UnboundedReceiver, UnboundedSender};
use futures::executor::ThreadPool;
use futures::StreamExt;
use futures_timer::Delay;

use crate::client::Client;
use crate::{Error, Result, Rpc, Server};

/// A random number, without the cost of building `rand`.
pub fn random_below(limit: u64) -> u64 {
    RandomState::new().hash_one(0) % limit
}

fn delay_below(millis: u64) -> Delay {
    Delay::new(Duration::from_millis(random_below(millis)))
}

#[derive(Clone, Copy, Default)]
struct Faults {
    loss: bool,
    late_replies: bool,
    late_timeouts: bool,
}

#[derive(Default)]
struct Routes {
    servers: BTreeMap<String, Server>,
    /// The server's name for each client.
    targets: BTreeMap<String, String>,
    enabled: BTreeSet<String>,
    faults: Faults,
    calls: usize,
}

#[derive(Clone)]
pub struct Network {
    routes: Arc<Mutex<Routes>>,
    sender: UnboundedSender<Rpc>,
    poller: ThreadPool,
    worker: ThreadPool,
}

impl Network {
    #[allow(clippy::new_without_default)]
    pub fn new() -> Network {
        let (net, calls) = Network::create();
        net.poller.spawn_ok(net.clone().serve(calls));
        net
    }

    /// Returns a network that delivers nothing by itself, and the calls of its clients.
    pub fn create() -> (Network, UnboundedReceiver<Rpc>) {
        let pool = || ThreadPool::builder().pool_size(2).create().unwrap();
        let (sender, calls) = unbounded();
        (Network { routes: Arc::default(), sender, poller: pool(), worker: pool() }, calls)
    }

    /// The new client is neither connected nor enabled.
    pub fn create_client(&self, name: String) -> Client {
        Client { name, sender: self.sender.clone(), hooks: Arc::default(), worker: self.worker.clone() }
    }

    pub fn connect(&self, client_name: &str, server_name: &str) {
        self.routes.lock().unwrap().targets.insert(client_name.into(), server_name.into());
    }

    pub fn enable(&self, client_name: &str, enabled: bool) {
        let mut routes = self.routes.lock().unwrap();
        if enabled {
            routes.enabled.insert(client_name.into());
        } else {
            routes.enabled.remove(client_name);
        }
    }

    pub fn add_server(&self, server: Server) {
        self.routes.lock().unwrap().servers.insert(server.name().into(), server);
    }

    pub fn delete_server(&self, name: &str) {
        self.routes.lock().unwrap().servers.remove(name);
    }

    pub fn set_reliable(&self, yes: bool) {
        self.routes.lock().unwrap().faults.loss = !yes;
    }

    pub fn set_long_reordering(&self, yes: bool) {
        self.routes.lock().unwrap().faults.late_replies = yes;
    }

    pub fn set_long_delays(&self, yes: bool) {
        self.routes.lock().unwrap().faults.late_timeouts = yes;
    }

    pub fn total_count(&self) -> usize {
        self.routes.lock().unwrap().calls
    }

    pub fn spawn<F: Future<Output = ()> + Send + 'static>(&self, f: F) {
        self.worker.spawn_ok(f);
    }

    /// Runs a task on the threads that deliver calls.
    pub fn spawn_poller<F: Future<Output = ()> + Send + 'static>(&self, f: F) {
        self.poller.spawn_ok(f);
    }

    async fn serve(self, mut calls: UnboundedReceiver<Rpc>) {
        while let Some(rpc) = calls.next().await {
            let net = self.clone();
            self.poller.spawn_ok(async move {
                let reply = net.deliver(&rpc).await;
                let _ = rpc.resp.send(reply);
            });
        }
    }

    fn reachable_server(&self, client_name: &str) -> Option<Server> {
        let routes = self.routes.lock().unwrap();
        let client = routes.enabled.get(client_name)?;
        routes.servers.get(routes.targets.get(client)?).cloned()
    }

    async fn deliver(&self, rpc: &Rpc) -> Result<Vec<u8>> {
        let faults = {
            let mut routes = self.routes.lock().unwrap();
            routes.calls += 1;
            routes.faults
        };
        if faults.loss {
            cross_lossy_link().await?;
        }
        let Some(server) = self.reachable_server(&rpc.client_name) else {
            delay_below(if faults.late_timeouts { 3000 } else { 50 }).await;
            return Err(Error::Timeout);
        };
        if let Some(hooks) = &rpc.hooks {
            hooks.before_dispatch(rpc.fq_name, &rpc.req)?;
        }
        let mut reply = server.dispatch(rpc.fq_name, &rpc.req).await;
        if let Some(hooks) = &rpc.hooks {
            reply = hooks.after_dispatch(rpc.fq_name, reply);
        }
        // A server that has crashed since may have written to a discarded persister.
        if !self.reachable_server(&rpc.client_name).is_some_and(|now| Arc::ptr_eq(&now.core, &server.core)) {
            return Err(Error::Stopped);
        }
        if faults.loss {
            cross_lossy_link().await?;
        }
        if faults.late_replies && random_below(2) == 0 {
            delay_below(1500).await;
        }
        reply
    }
}

async fn cross_lossy_link() -> Result<()> {
    delay_below(20).await;
    if random_below(10) == 0 {
        return Err(Error::Timeout);
    }
    Ok(())
}
