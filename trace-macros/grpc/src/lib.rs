//! Records [`tonic`] calls at the client and the server, without changes to the service or its messages.
//!
//! ```
//! use peerscope::Peer;
//! use peerscope_grpc::{Calls, Handles};
//! # use tonic::transport::Endpoint;
//! # #[derive(Clone)] struct VotesServer;
//! # struct VotesClient<S>(S);
//! # impl<S> VotesClient<S> { fn new(service: S) -> Self { VotesClient(service) } }
//! # let runtime = peerscope::tokio::runtime::Runtime::new().unwrap();
//! # let _entered = runtime.enter();
//! let me = Peer::new(0);
//! // The caller: around the channel that the generated client gets.
//! let channel = Endpoint::from_static("http://[::1]:50051").connect_lazy();
//! let client = VotesClient::new(Calls::new(&me, 1, channel));
//! // The handler: around the generated server, before it is given to `add_service`; or as a layer of them all.
//! let service = Handles::new(&me, VotesServer);
//! # drop((client, service));
//! ```
//!
//! The call id and the caller are sent as the metadata `peerscope-rpc` and `peerscope-from`.
//!
//! # Recorded events
//! - A call returns when its response is complete, with the outcome `ok`, `timeout` ([`tonic::Request::set_timeout`],
//!   [`tonic::transport::Endpoint::timeout`]) or `error`; a dropped call is `cancelled`. Its source line is where
//!   [`Calls`] was created.
//! - Each handler is a task of its peer. It replies when the response, or the start of a stream, is ready. If tonic
//!   drops the handler, the task ends as `cancelled` without a reply.
//! - A request without an id is recorded with no matching send.

mod calls;
mod handles;

pub use calls::{Answer, Calls};
pub use handles::Handles;

/// The call's id.
const RPC: &str = "peerscope-rpc";
/// The id of the peer that calls.
const FROM: &str = "peerscope-from";

/// The method that a request asks for: the last part of its path.
fn method<B>(request: &tonic::codegen::http::Request<B>) -> String {
    let path = request.uri().path();
    path.rsplit('/').next().unwrap_or(path).to_owned()
}
