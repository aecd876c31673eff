//! The calling end of a connection.

use std::sync::{Arc, Mutex};

use futures::channel::{mpsc, oneshot};
use futures::executor::ThreadPool;
use labcodec::Message;

use crate::{Error, Result, RpcFuture};

/// A call on its way through the network.
pub struct Rpc {
    pub(crate) client_name: String,
    pub(crate) fq_name: &'static str,
    pub(crate) req: Vec<u8>,
    pub(crate) resp: oneshot::Sender<Result<Vec<u8>>>,
    pub(crate) hooks: Option<Arc<dyn RpcHooks>>,
}

/// Lets a test drop a client's requests, or replace their replies.
pub trait RpcHooks: Send + Sync + 'static {
    fn before_dispatch(&self, fq_name: &str, req: &[u8]) -> Result<()>;
    fn after_dispatch(&self, fq_name: &str, resp: Result<Vec<u8>>) -> Result<Vec<u8>>;
}

#[derive(Clone)]
pub struct Client {
    pub(crate) name: String,
    pub(crate) sender: mpsc::UnboundedSender<Rpc>,
    pub(crate) hooks: Arc<Mutex<Option<Arc<dyn RpcHooks>>>>,
    pub worker: ThreadPool,
}

impl Client {
    /// Sends the request at once, whether or not the result is polled.
    pub fn call<Req, Rsp>(&self, fq_name: &'static str, req: &Req) -> RpcFuture<Result<Rsp>>
    where
        Req: Message,
        Rsp: Message + 'static,
    {
        let (resp, reply) = oneshot::channel();
        let hooks = self.hooks.lock().unwrap().clone();
        let mut rpc = Rpc { client_name: self.name.clone(), fq_name, req: Vec::new(), resp, hooks };
        req.write(&mut rpc.req);
        // A failure drops `resp`, which ends the wait below.
        let _ = self.sender.unbounded_send(rpc);
        Box::pin(async move {
            let bytes = reply.await.unwrap_or(Err(Error::Stopped))?;
            labcodec::decode(&bytes).map_err(Error::Decode)
        })
    }

    pub fn set_hooks(&self, hooks: Arc<dyn RpcHooks>) {
        self.hooks.lock().unwrap().replace(hooks);
    }
}
