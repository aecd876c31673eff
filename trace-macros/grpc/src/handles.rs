//! [`Handles`], a wrapper for a tonic server that records each gRPC request and its reply in the trace.
//!
//! It reads the call's id and the caller from the request's metadata, and runs the handler as a tracked task of its
//! peer.

use std::convert::Infallible;
use std::task::{Context, Poll};

use peerscope::tokio::task::tracked;
use peerscope::{Peer, rpc};
use tonic::codegen::http::{HeaderMap, Request, Response};
use tonic::codegen::{BoxFuture, Service};
use tonic::server::NamedService;

use crate::{FROM, RPC, method};

/// Wraps a server and records the requests that it handles.
#[derive(Clone, Debug)]
pub struct Handles<S> {
    peer: Peer,
    inner: S,
}

impl<S> Handles<S> {
    /// Records the requests that `inner` handles as those of `peer`.
    pub fn new(peer: &Peer, inner: S) -> Self {
        Handles { peer: peer.clone(), inner }
    }
}

impl<S: NamedService> NamedService for Handles<S> {
    const NAME: &'static str = S::NAME;
}

impl<S, Asked, Answered> Service<Request<Asked>> for Handles<S>
where
    S: Service<Request<Asked>, Response = Response<Answered>, Error = Infallible>,
    S::Future: Send + 'static,
{
    type Response = Response<Answered>;
    type Error = Infallible;
    type Future = BoxFuture<Self::Response, Infallible>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Asked>) -> Self::Future {
        let (method, headers) = (method(&request), request.headers());
        let number = text(headers, RPC).and_then(|number| number.parse::<u64>().ok());
        let from = text(headers, FROM).unwrap_or("unknown").to_owned();
        let peer = self.peer.clone();
        let answer = self.inner.call(request);
        let name = method.clone();
        let handled = async move {
            let id = number.map_or_else(rpc::Id::new, rpc::Id::from);
            let handling = rpc::handle(peer, id, from, &method);
            let response = answer.await;
            handling.reply();
            response
        };
        Box::pin(tracked(&name, self.peer.instrument(handled)))
    }
}

fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).and_then(|value| value.to_str().ok())
}
