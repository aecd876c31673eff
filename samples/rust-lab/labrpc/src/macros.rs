//! Typed clients and servers.

/// Declares a module with the trait `Service`, its `Client`, and `add_service`.
#[macro_export]
macro_rules! service {
    (service $name:ident { $(rpc $method:ident($request:ty) returns ($reply:ty);)+ }) => {
        pub mod $name {
            use super::*;

            #[async_trait::async_trait]
            pub trait Service: Clone + Send + Sync + 'static {
                $(async fn $method(&self, args: $request) -> $crate::Result<$reply>;)+
            }

            struct Factory<S>(S);

            impl<S: Service> $crate::HandlerFactory for Factory<S> {
                fn handler(&self, method: &'static str) -> Box<$crate::Handler> {
                    let service = self.0.clone();
                    Box::new(move |request| match method {
                        $(stringify!($method) => {
                            let args = labcodec::decode(request).map_err($crate::Error::Decode);
                            Box::pin(async move {
                                let mut bytes = Vec::new();
                                labcodec::encode(&service.$method(args?).await?, &mut bytes).unwrap();
                                Ok(bytes)
                            })
                        })+
                        _ => Box::pin(async move { Err($crate::Error::Unimplemented(method.to_owned())) }),
                    })
                }
            }

            pub fn add_service(service: impl Service, builder: &mut $crate::ServerBuilder) -> $crate::Result<()> {
                builder.add_service(stringify!($name), Box::new(Factory(service)))
            }

            #[derive(Clone)]
            pub struct Client($crate::Client);

            impl Client {
                pub fn new(end: $crate::Client) -> Self {
                    Self(end)
                }

                pub fn spawn(&self, task: impl std::future::Future<Output = ()> + Send + 'static) {
                    self.0.worker.spawn_ok(task);
                }

                $(pub fn $method(&self, args: &$request) -> $crate::RpcFuture<$crate::Result<$reply>> {
                    self.0.call(concat!(stringify!($name), ".", stringify!($method)), args)
                })+
            }
        }
    };
}
