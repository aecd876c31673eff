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

            pub fn add_service(service: impl Service, builder: &mut $crate::ServerBuilder) -> $crate::Result<()> {
                $(
                    let shared = service.clone();
                    builder.add_method(concat!(stringify!($name), ".", stringify!($method)), move |args| {
                        let own = shared.clone();
                        Box::pin(async move { own.$method(args).await })
                    })?;
                )+
                Ok(())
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
