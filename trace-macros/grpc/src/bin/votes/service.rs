//! The gRPC messages, client and server of the voting example, as `tonic-prost-build` would generate them from this:
//!
//! ```proto
//! package raft;
//! message VoteRequest { uint64 term = 1; uint64 candidate = 2; }
//! message VoteReply { uint64 term = 1; bool granted = 2; }
//! service Votes { rpc RequestVote(VoteRequest) returns (VoteReply); }
//! ```
//!
//! The code is written by hand, so that building the example does not require `protoc`.

use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};

use tonic::body::Body;
use tonic::client::GrpcService;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::codegen::{Body as HttpBody, BoxFuture, Bytes, Service, StdError, http};
use tonic::server::{NamedService, UnaryService};
use tonic::{Request, Response, Status};
use tonic_prost::ProstCodec;

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct VoteRequest {
    #[prost(uint64, tag = "1")]
    pub(crate) term: u64,
    #[prost(uint64, tag = "2")]
    pub(crate) candidate: u64,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct VoteReply {
    #[prost(uint64, tag = "1")]
    pub(crate) term: u64,
    #[prost(bool, tag = "2")]
    pub(crate) granted: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct VotesClient<S> {
    inner: tonic::client::Grpc<S>,
}

impl<S> VotesClient<S>
where
    S: GrpcService<Body>,
    S::Error: Into<StdError>,
    S::ResponseBody: HttpBody<Data = Bytes> + Send + 'static,
    <S::ResponseBody as HttpBody>::Error: Into<StdError> + Send,
{
    pub(crate) fn new(service: S) -> Self {
        VotesClient { inner: tonic::client::Grpc::new(service) }
    }

    pub(crate) async fn request_vote(&mut self, request: Request<VoteRequest>) -> Result<Response<VoteReply>, Status> {
        let ready = self.inner.ready().await;
        ready.map_err(|error| Status::unknown(format!("the service is not ready: {}", error.into())))?;
        let path = PathAndQuery::from_static("/raft.Votes/RequestVote");
        self.inner.unary(request, path, ProstCodec::default()).await
    }
}

/// The RPC handlers of a voter.
pub(crate) trait Votes: Send + Sync + 'static {
    fn request_vote(&self, request: VoteRequest) -> impl Future<Output = Result<VoteReply, Status>> + Send;
}

#[derive(Debug)]
pub(crate) struct VotesServer<V>(Arc<V>);

impl<V> VotesServer<V> {
    pub(crate) fn new(votes: V) -> Self {
        VotesServer(Arc::new(votes))
    }
}

impl<V> Clone for VotesServer<V> {
    fn clone(&self) -> Self {
        VotesServer(self.0.clone())
    }
}

impl<V> NamedService for VotesServer<V> {
    const NAME: &'static str = "raft.Votes";
}

impl<V: Votes> UnaryService<VoteRequest> for VotesServer<V> {
    type Response = VoteReply;
    type Future = BoxFuture<Response<VoteReply>, Status>;

    fn call(&mut self, request: Request<VoteRequest>) -> Self::Future {
        let votes = self.0.clone();
        Box::pin(async move { votes.request_vote(request.into_inner()).await.map(Response::new) })
    }
}

impl<V, B> Service<http::Request<B>> for VotesServer<V>
where
    V: Votes,
    B: HttpBody + Send + 'static,
    B::Error: Into<StdError> + Send + 'static,
{
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<Self::Response, Infallible>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<B>) -> Self::Future {
        let method = self.clone();
        if request.uri().path() != "/raft.Votes/RequestVote" {
            return Box::pin(async { Ok(Status::unimplemented("there is no such method").into_http()) });
        }
        Box::pin(async move { Ok(tonic::server::Grpc::new(ProstCodec::default()).unary(method, request).await) })
    }
}
