//! [`Calls`], a wrapper for a tonic client's channel that records each gRPC call and its outcome in the trace.
//!
//! It adds the call's id and the caller's peer id to the request's metadata, so that the server can record the same
//! call.

use std::error::Error;
use std::panic::Location;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use http_body::{Body, Frame, SizeHint};
use peerscope::{Called, Peer, PeerId, rpc};
use pin_project_lite::pin_project;
use tonic::codegen::http::{HeaderMap, HeaderValue, Request, Response};
use tonic::codegen::{BoxFuture, Service};
use tonic::{Code, Status, TimeoutExpired};

use crate::{FROM, RPC, method};

/// Wraps a client's channel, or any other service, and records its calls.
#[derive(Clone, Debug)]
pub struct Calls<S> {
    peer: Called<Peer>,
    /// `None` if the peer's id is not a valid header value. The server then does not know the caller.
    from: Option<HeaderValue>,
    to: PeerId,
    inner: S,
}

impl<S> Calls<S> {
    /// Records the calls that `peer` makes to the peer `to` through `inner`.
    #[track_caller]
    pub fn new(peer: &Peer, to: impl Into<PeerId>, inner: S) -> Self {
        let from = HeaderValue::try_from(peer.id().to_string()).ok();
        Calls { peer: Called::new(peer.clone(), Location::caller()), from, to: to.into(), inner }
    }
}

type Call = rpc::Call<Called<Peer>>;

impl<S, Asked, Answered> Service<Request<Asked>> for Calls<S>
where
    S: Service<Request<Asked>, Response = Response<Answered>>,
    S::Future: Send + 'static,
    S::Error: Error + 'static,
{
    type Response = Response<Answer<Answered>>;
    type Error = S::Error;
    type Future = BoxFuture<Self::Response, Self::Error>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, mut request: Request<Asked>) -> Self::Future {
        let call = rpc::call(self.peer.clone(), self.to.clone(), &method(&request));
        request.headers_mut().insert(RPC, u64::from(call.id()).into());
        if let Some(from) = &self.from {
            request.headers_mut().insert(FROM, from.clone());
        }
        let answer = self.inner.call(request);
        Box::pin(async move {
            match answer.await {
                Ok(response) => Ok(response_of(call, response)),
                Err(error) => {
                    if is_timeout(&error) {
                        call.timed_out();
                    } else {
                        call.failed();
                    }
                    Err(error)
                }
            }
        })
    }
}

/// A response without a body has its status in its headers. Any other response ends the call later.
fn response_of<B>(call: Call, response: Response<B>) -> Response<Answer<B>> {
    let call = match Status::from_header_map(response.headers()) {
        Some(status) => {
            ends(call, &status);
            None
        }
        None => Some(call),
    };
    response.map(|inner| Answer { call, inner })
}

fn ends(call: Call, status: &Status) {
    match status.code() {
        Code::Ok => call.returned(),
        Code::DeadlineExceeded => call.timed_out(),
        // Tonic's server reports this if it is the first to notice that the deadline has passed.
        Code::Cancelled if status.message() == TimeoutExpired(()).to_string() => call.timed_out(),
        _ => call.failed(),
    }
}

fn is_timeout(error: &(dyn Error + 'static)) -> bool {
    error.is::<TimeoutExpired>() || error.source().is_some_and(is_timeout)
}

pin_project! {
    /// A response body. The call is recorded as returned when the body ends.
    #[derive(Debug)]
    pub struct Answer<B> {
        call: Option<Call>,
        #[pin]
        inner: B,
    }
}

impl<B: Body> Body for Answer<B> {
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<B::Data>, B::Error>>> {
        let this = self.project();
        let frame = ready!(this.inner.poll_frame(context));
        let status = |trailers: &HeaderMap| Status::from_header_map(trailers);
        match &frame {
            Some(Ok(frame)) => {
                if let Some(status) = frame.trailers_ref().and_then(status)
                    && let Some(call) = this.call.take()
                {
                    ends(call, &status);
                }
            }
            // The body failed, or ended without a status.
            Some(Err(_)) | None => drop(this.call.take().map(Call::failed)),
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.inner.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.inner.size_hint()
    }
}
