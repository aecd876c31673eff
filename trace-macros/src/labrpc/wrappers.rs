//! The `labrpc!` macro, which defines recording wrappers for the `Network`, `Client` and `ServerBuilder` of `labrpc`,
//! the simulated network of the talent-plan Raft labs.
//!
//! It is a macro because `labrpc` is part of each student's checkout, so the wrappers have to be defined inside that
//! crate.

/// Wraps `Network`, `Client` and `ServerBuilder` of talent-plan's `labrpc` so that they record RPCs and faults.
///
/// In `labrpc/src/lib.rs`, it replaces the `pub use` lines of the modules `client`, `network` and `server`. It adds one
/// method, `Network::start_peer(i)`, whose guard the tester holds while it creates the clients, the state and the
/// services of server `i`.
#[macro_export]
macro_rules! labrpc {
    () => {
        pub use self::client::{Rpc, RpcHooks};
        pub use self::recorded::{Client, Network, ServerBuilder};
        pub use self::server::{Handler, HandlerFactory, RpcFuture, Server};

        mod recorded {
            use std::future::Future;
            use std::ops::Deref;
            use std::panic::Location;
            use std::sync::{Arc, Mutex};

            use $crate::labrpc::{Delays, Delivery, End, Recorder, handle, harness_task};
            use $crate::raft::transport::Fields;

            use super::*;

            #[derive(Clone)]
            pub struct Network(network::Network, Arc<Recorder>);

            impl Network {
                #[track_caller]
                pub fn new() -> Self {
                    Network(network::Network::new(), Recorder::begin())
                }

                #[track_caller]
                pub fn create() -> (Self, ::futures::channel::mpsc::UnboundedReceiver<Rpc>) {
                    let (network, incoming) = network::Network::create();
                    (Network(network, Recorder::begin()), incoming)
                }

                /// Starts or restarts a peer. Clients, tasks and services belong to it until the guard is dropped.
                #[track_caller]
                pub fn start_peer(&self, server: impl ToString) -> $crate::Entered {
                    self.1.start_peer(&server.to_string())
                }

                pub fn create_client(&self, name: String) -> Client {
                    let (end, inner) = (self.1.create_end(&name), self.0.create_client(name));
                    Client { worker: inner.worker.clone().into(), inner, end }
                }

                pub fn connect(&self, client: &str, server: &str) {
                    self.1.connect(client, server);
                    self.0.connect(client, server);
                }

                #[track_caller]
                pub fn enable(&self, client: &str, enabled: bool) {
                    self.0.enable(client, enabled);
                    self.1.enable(client, enabled);
                }

                #[track_caller]
                pub fn delete_server(&self, server: &str) {
                    self.0.delete_server(server);
                    self.1.crash(server);
                }

                #[track_caller]
                pub fn set_reliable(&self, yes: bool) {
                    self.1.set_fault("drop", !yes);
                    self.0.set_reliable(yes);
                }

                #[track_caller]
                pub fn set_long_reordering(&self, yes: bool) {
                    self.1.set_fault("reorder", yes);
                    self.0.set_long_reordering(yes);
                }

                /// Records that a scenario delays messages. Returns true, because the clients support that.
                #[doc(hidden)]
                #[track_caller]
                pub fn allow_delays(&self, yes: bool) -> bool {
                    self.1.set_fault("delay", yes);
                    true
                }

                #[track_caller]
                pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
                    self.0.spawn(harness_task(task));
                }

                #[track_caller]
                pub fn spawn_poller(&self, task: impl Future<Output = ()> + Send + 'static) {
                    self.0.spawn_poller(harness_task(task));
                }
            }

            impl Deref for Network {
                type Target = network::Network;

                fn deref(&self) -> &Self::Target {
                    &self.0
                }
            }

            #[derive(Clone)]
            pub struct Client {
                inner: client::Client,
                end: Arc<End>,
                pub worker: $crate::futures::executor::ThreadPool,
            }

            impl Client {
                #[doc(hidden)]
                pub fn set_delays(&self, source: impl Fn(&str, bool) -> Delays + Send + Sync + 'static) {
                    self.end.set_delays(Box::new(source));
                }

                #[track_caller]
                pub fn call<Req, Rsp>(&self, method: &'static str, request: &Req) -> RpcFuture<Result<Rsp>>
                where
                    Req: labcodec::Message + std::fmt::Debug,
                    Rsp: labcodec::Message + std::fmt::Debug + 'static,
                {
                    let decode = |bytes: &[u8]| Some(Fields::from_debug(&labcodec::decode::<Rsp>(bytes).ok()?));
                    let Some((call, delivery)) = self.end.send(method, request, decode) else {
                        return self.inner.call(method, request);
                    };
                    // Hooks travel with a request, so they can carry its id without changing its bytes.
                    let mut client = self.inner.clone();
                    client.hooks = Arc::new(Mutex::new(Some(Arc::new(Hooks(delivery, client.hooks.clone())))));
                    let result = client.call::<Req, Rsp>(method, request);
                    let end = self.end.clone();
                    Box::pin(async move {
                        let result = result.await;
                        if result.is_ok() {
                            end.travel(method, true).await;
                        }
                        match &result {
                            Ok(reply) => call.returned(Fields::from_debug(reply)),
                            Err(Error::Timeout | Error::Stopped) => call.failed("dropped"),
                            Err(_) => call.failed("error"),
                        }
                        result
                    })
                }
            }

            impl Deref for Client {
                type Target = client::Client;

                fn deref(&self) -> &Self::Target {
                    &self.inner
                }
            }

            struct Hooks(Delivery, Arc<Mutex<Option<Arc<dyn RpcHooks>>>>);

            impl RpcHooks for Hooks {
                fn before_dispatch(&self, method: &str, request: &[u8]) -> Result<()> {
                    if let Some(hooks) = &*self.1.lock().unwrap() {
                        hooks.before_dispatch(method, request)?;
                    }
                    self.0.arrive();
                    Ok(())
                }

                fn after_dispatch(&self, method: &str, reply: Result<Vec<u8>>) -> Result<Vec<u8>> {
                    match &*self.1.lock().unwrap() {
                        Some(hooks) => hooks.after_dispatch(method, reply),
                        None => reply,
                    }
                }
            }

            pub struct ServerBuilder(server::ServerBuilder);

            impl ServerBuilder {
                pub fn new(name: String) -> Self {
                    ServerBuilder(server::ServerBuilder::new(name))
                }

                #[track_caller]
                pub fn add_service(&mut self, name: &'static str, factory: Box<dyn HandlerFactory>) -> Result<()> {
                    self.0.add_service(name, Box::new(Service(factory, End::new(), Location::caller())))
                }

                pub fn build(self) -> Server {
                    self.0.build()
                }
            }

            impl Deref for ServerBuilder {
                type Target = server::ServerBuilder;

                fn deref(&self) -> &Self::Target {
                    &self.0
                }
            }

            struct Service(Box<dyn HandlerFactory>, Arc<End>, &'static Location<'static>);

            impl HandlerFactory for Service {
                fn handler(&self, method: &'static str) -> Box<Handler> {
                    let (handler, end, line) = (self.0.handler(method), self.1.clone(), self.2);
                    Box::new(move |request| handle(&end, method, line, handler(request)))
                }
            }
        }
    };
}
