// Included instead of `labrpc.rs` for the edition that uses futures 0.1.

#[doc(hidden)]
pub mod peerscope_glue {
    use ::futures::{Future, Stream, future, stream};
    use ::peerscope_lab::Task;
    use ::peerscope_lab::network::{Call, Delays, Request, fields, handler_of};
    use ::peerscope_lab::scenario::Leg;

    use crate::{Client, Error, RpcFuture, Server};

    fn travel(delays: Delays) -> impl Future<Item = (), Error = Error> {
        stream::iter_ok(delays).for_each(|time| ::futures_timer::Delay::new(time).map_err(|_| Error::Timeout))
    }

    fn wrap<F: Future>(mut task: Task, mut inner: F) -> impl Future<Item = F::Item, Error = F::Error> {
        future::poll_fn(move || task.run(|| inner.poll()))
    }

    pub fn task<F: Future>(inner: F) -> impl Future<Item = F::Item, Error = F::Error> {
        wrap(Task::spawn(), inner)
    }

    pub fn block_on_stream<S: Stream>(items: S) -> impl Iterator<Item = S::Item> {
        items.wait().map_while(Result::ok)
    }

    impl Client {
        pub fn call<Req, Rsp>(&self, method: &'static str, request: &Req) -> RpcFuture<Rsp>
        where
            Req: labcodec::Message,
            Rsp: labcodec::Message + 'static,
        {
            let decode = |bytes: &[u8]| Some(fields(&labcodec::decode::<Rsp>(bytes).ok()?));
            let Some((call, name)) = Call::through(&self.name, method, request, (std::any::type_name::<Rsp>(), decode))
            else {
                return self.call_unrecorded(method, request);
            };
            let sent = call.request.clone();
            let reply = self.call_unrecorded::<Req, Rsp>(name, request);
            Box::new(reply.and_then(move |reply| travel(sent.delays(Leg::Reply)).map(|()| reply)).then(|result| {
                call.end(if result.is_ok() { "ok" } else { "dropped" });
                result
            }))
        }
    }

    impl Server {
        pub(crate) fn dispatch(&self, name: &'static str, bytes: &[u8]) -> RpcFuture<Vec<u8>> {
            let Some((request, decode)) = Request::arrive(name) else { return self.dispatch_unrecorded(name, bytes) };
            let (server, bytes, handler) = (self.clone(), bytes.to_vec(), handler_of(self.name()));
            let handling = travel(request.delays(Leg::Request)).and_then(move |()| {
                request.receive();
                server.dispatch_unrecorded(name, &bytes).then(move |reply| {
                    if request.reply(reply.as_deref().ok().and_then(decode)) { reply } else { Err(Error::Stopped) }
                })
            });
            Box::new(wrap(handler, handling))
        }
    }
}
