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
//! // The client: wrap the channel that you pass to the generated client.
//! let channel = Endpoint::from_static("http://[::1]:50051").connect_lazy();
//! let client = VotesClient::new(Calls::new(&me, 1, channel));
//! // The server: wrap the generated server before `add_service`, or wrap all services in a layer.
//! let service = Handles::new(&me, VotesServer);
//! # drop((client, service));
//! ```
//!
//! The call id and the caller are sent as the metadata `peerscope-rpc` and `peerscope-from`.
//!
//! # Example: a lock held across a call
//! The `votes` program in this package is wrapped as above. With the argument `lock`, its candidate holds the state lock
//! while it waits for the replies, so nothing else on that peer can use the state until they arrive:
//!
//! ```text
//! PEERSCOPE_TRACE=votes.pscope cargo run --manifest-path trace-macros/grpc/Cargo.toml -- lock
//! peerscope check votes.pscope
//! ```
//!
//! The finding is `lock-held-across-rpc`. To fix it, copy the arguments, release the lock, and then make the call.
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

/// Returns the method of a request, which is the last segment of its path.
fn method<B>(request: &tonic::codegen::http::Request<B>) -> String {
    let path = request.uri().path();
    path.rsplit('/').next().unwrap_or(path).to_owned()
}
