//! A named table of RPC handlers.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::{self, BoxFuture};
use labcodec::Message;

use crate::{Error, Result};

pub type RpcFuture<T> = BoxFuture<'static, T>;

type Method = Box<dyn Fn(&[u8]) -> RpcFuture<Result<Vec<u8>>> + Send + Sync>;

pub struct ServerBuilder {
    pub(crate) name: String,
    methods: BTreeMap<&'static str, Method>,
}

impl ServerBuilder {
    pub fn new(name: String) -> ServerBuilder {
        ServerBuilder { name, methods: BTreeMap::new() }
    }

    pub fn add_method<Req: Message, Rsp: Message + 'static>(
        &mut self,
        fq_name: &'static str,
        handler: impl Fn(Req) -> RpcFuture<Result<Rsp>> + Send + Sync + 'static,
    ) -> Result<()> {
        let method: Method = Box::new(move |request| {
            let reply = labcodec::decode(request).map(&handler).map_err(Error::Decode);
            Box::pin(async move {
                let mut bytes = Vec::new();
                labcodec::encode(&reply?.await?, &mut bytes).unwrap();
                Ok(bytes)
            })
        });
        match self.methods.insert(fq_name, method) {
            Some(_) => Err(Error::Other(format!("two handlers for {fq_name}"))),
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
        match self.core.methods.get(fq_name) {
            Some(method) => method(req),
            None => Box::pin(future::err(Error::Unimplemented(fq_name.to_owned()))),
        }
    }
}
