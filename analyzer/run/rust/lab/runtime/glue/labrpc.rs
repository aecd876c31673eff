// Included in the root of `labrpc`. It wraps the two functions through which each RPC passes.

#[doc(hidden)]
pub mod peerscope_glue {
    pub use ::futures::executor::block_on_stream;
    use ::peerscope_lab::network::{Call, Delays, Request, fields, handler_of};
    use ::peerscope_lab::scenario::Leg;
    pub use ::peerscope_lab::task;

    use crate::{Client, Error, Result, RpcFuture, Server};

    async fn travel(delays: Delays) {
        for time in delays {
            ::futures_timer::Delay::new(time).await;
        }
    }

    impl Client {
        pub fn call<Req, Rsp>(&self, method: &'static str, request: &Req) -> RpcFuture<Result<Rsp>>
        where
            Req: labcodec::Message,
            Rsp: labcodec::Message + 'static,
        {
            let decode = |bytes: &[u8]| Some(fields(&labcodec::decode::<Rsp>(bytes).ok()?));
            let Some((call, name)) = Call::through(&self.name, method, request, (std::any::type_name::<Rsp>(), decode))
            else {
                return self.call_unrecorded(method, request);
            };
            let result = self.call_unrecorded::<Req, Rsp>(name, request);
            Box::pin(async move {
                let result = result.await;
                if result.is_ok() {
                    travel(call.request.delays(Leg::Reply)).await;
                }
                call.end(if result.is_ok() { "ok" } else { "dropped" });
                result
            })
        }
    }

    impl Server {
        pub(crate) fn dispatch(&self, name: &'static str, bytes: &[u8]) -> RpcFuture<Result<Vec<u8>>> {
            let Some((request, decode)) = Request::arrive(name) else { return self.dispatch_unrecorded(name, bytes) };
            let (server, bytes) = (self.clone(), bytes.to_vec());
            Box::pin(handler_of(self.name()).wrap(async move {
                travel(request.delays(Leg::Request)).await;
                request.receive();
                let reply = server.dispatch_unrecorded(name, &bytes).await;
                if request.reply(reply.as_deref().ok().and_then(decode)) { reply } else { Err(Error::Stopped) }
            }))
        }
    }
}
