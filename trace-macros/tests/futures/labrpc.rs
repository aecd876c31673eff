//! A minimal stand-in for `labrpc`, the simulated network of the talent-plan Raft labs, with the interface that the
//! `labrpc!` macro wraps. The caller polls the handler itself, so the tests that use it are deterministic.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use futures::channel::mpsc;
use futures::executor::ThreadPool;

peerscope::labrpc!();

#[derive(Debug, PartialEq)]
pub enum Error {
    Timeout,
    Stopped,
    Other,
}
pub type Result<T> = std::result::Result<T, Error>;

mod labcodec {
    pub use serde_json::from_slice as decode;

    pub trait Message: serde::Serialize + serde::de::DeserializeOwned + Send {}
    impl<T: serde::Serialize + serde::de::DeserializeOwned + Send> Message for T {}
}

mod server {
    use super::*;

    pub type RpcFuture<T> = futures::future::BoxFuture<'static, T>;
    pub type Handler = dyn FnOnce(&[u8]) -> RpcFuture<Result<Vec<u8>>>;
    pub type ServerBuilder = Server;

    pub trait HandlerFactory: Send + Sync {
        fn handler(&self, method: &'static str) -> Box<Handler>;
    }

    pub struct Server(pub String, pub Vec<Box<dyn HandlerFactory>>);

    impl Server {
        pub fn new(name: String) -> Self {
            Server(name, Vec::new())
        }
        pub fn add_service(&mut self, _: &str, service: Box<dyn HandlerFactory>) -> Result<()> {
            self.1.push(service);
            Ok(())
        }
        pub fn build(self) -> Self {
            self
        }
    }
}

mod client {
    use super::*;

    pub struct Rpc;

    pub trait RpcHooks: Send + Sync {
        fn before_dispatch(&self, method: &str, request: &[u8]) -> Result<()>;
        fn after_dispatch(&self, method: &str, reply: Result<Vec<u8>>) -> Result<Vec<u8>>;
    }

    #[derive(Clone)]
    pub struct Client {
        pub name: String,
        pub network: network::Network,
        pub hooks: Arc<Mutex<Option<Arc<dyn RpcHooks>>>>,
        pub worker: ThreadPool,
    }

    impl Client {
        pub fn call<Q: labcodec::Message, R: labcodec::Message>(
            &self,
            method: &'static str,
            request: &Q,
        ) -> RpcFuture<Result<R>> {
            let (bytes, server) = (serde_json::to_vec(request).unwrap(), self.network.route(&self.name));
            let hooks = self.hooks.lock().unwrap().clone().unwrap();
            Box::pin(async move {
                let server = server.ok_or(Error::Timeout)?;
                hooks.before_dispatch(method, &bytes)?;
                let handling = server.1[0].handler(method)(&bytes);
                Ok(labcodec::decode(&hooks.after_dispatch(method, handling.await)?).unwrap())
            })
        }
    }
}

mod network {
    use super::*;

    #[derive(Default)]
    struct Routes {
        servers: HashMap<String, Arc<Server>>,
        targets: HashMap<String, String>,
        enabled: HashMap<String, bool>,
    }

    #[derive(Clone)]
    pub struct Network(Arc<Mutex<Routes>>, ThreadPool);

    impl Network {
        pub fn new() -> Self {
            Network(Arc::default(), ThreadPool::new().unwrap())
        }
        pub fn create() -> (Self, mpsc::UnboundedReceiver<Rpc>) {
            (Self::new(), mpsc::unbounded().1)
        }
        pub fn route(&self, client: &str) -> Option<Arc<Server>> {
            let routes = self.0.lock().unwrap();
            routes.servers.get(&routes.targets[client]).filter(|_| routes.enabled[client]).cloned()
        }
        pub fn create_client(&self, name: String) -> client::Client {
            client::Client { name, network: self.clone(), hooks: Arc::default(), worker: self.1.clone() }
        }
        pub fn connect(&self, client: &str, server: &str) {
            self.0.lock().unwrap().targets.insert(client.into(), server.into());
        }
        pub fn enable(&self, client: &str, enabled: bool) {
            self.0.lock().unwrap().enabled.insert(client.into(), enabled);
        }
        pub fn add_server(&self, server: Server) {
            self.0.lock().unwrap().servers.insert(server.0.clone(), server.into());
        }
        pub fn delete_server(&self, server: &str) {
            self.0.lock().unwrap().servers.remove(server);
        }
        pub fn set_reliable(&self, _: bool) {}
        pub fn set_long_reordering(&self, _: bool) {}
        pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
            self.1.spawn_ok(task);
        }
        pub fn spawn_poller(&self, task: impl Future<Output = ()> + Send + 'static) {
            self.spawn(task);
        }
    }
}
