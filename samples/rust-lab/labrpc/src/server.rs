//! A named table of RPC handlers.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::{self, BoxFuture};

use crate::{Error, Result};

pub type RpcFuture<T> = BoxFuture<'static, T>;

pub type Handler = dyn FnOnce(&[u8]) -> RpcFuture<Result<Vec<u8>>>;

pub trait HandlerFactory: Send + Sync + 'static {
    fn handler(&self, method: &'static str) -> Box<Handler>;
}

pub struct ServerBuilder {
    pub(crate) name: String,
    services: BTreeMap<&'static str, Box<dyn HandlerFactory>>,
}

impl ServerBuilder {
    pub fn new(name: String) -> ServerBuilder {
        ServerBuilder { name, services: BTreeMap::new() }
    }

    pub fn add_service(&mut self, name: &'static str, factory: Box<dyn HandlerFactory>) -> Result<()> {
        match self.services.insert(name, factory) {
            Some(_) => Err(Error::Other(format!("two services are called {name}"))),
            None => Ok(()),
        }
    }

    pub fn build(self) -> Server {
        Server { core: Arc::new(self) }
    }
}

#[derive(Clone)]
pub struct Server {
    pub(crate) core: Arc<ServerBuilder>,
}

impl Server {
    pub fn name(&self) -> &str {
        &self.core.name
    }

    pub(crate) fn dispatch(&self, fq_name: &'static str, req: &[u8]) -> RpcFuture<Result<Vec<u8>>> {
        let (service, method) = fq_name.split_once('.').unwrap_or_default();
        match self.core.services.get(service) {
            Some(factory) => factory.handler(method)(req),
            None => Box::pin(future::err(Error::Unimplemented(fq_name.to_owned()))),
        }
    }
}
