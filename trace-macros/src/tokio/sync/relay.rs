//! Conversions between tracked channel ends and tokio's. Tracked values carry an id, so a conversion cannot reuse the
//! channel: it creates a second one, and a task that relays the values.

use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;

use ::tokio::sync as original;

use crate::tokio::task::tracked;

mod ours {
    pub(super) use super::super::{mpsc, oneshot};
}

#[track_caller]
fn spawn(relay: impl Future<Output = Option<()>> + Send + 'static) {
    ::tokio::spawn(tracked("channel relay", async {
        crate::tracking::marks::mark_daemon();
        relay.await
    }));
}

/// The output of `receive`, unless `closed` completes first.
async fn unless<T>(closed: impl Future, receive: impl Future<Output = T>) -> Option<T> {
    let (mut closed, mut receive) = (pin!(closed), pin!(receive));
    poll_fn(|context| match closed.as_mut().poll(context) {
        Poll::Ready(_) => Poll::Ready(None),
        Poll::Pending => receive.as_mut().poll(context).map(Some),
    })
    .await
}

macro_rules! relay {
    ($($channel:tt)*) => {
        relay_between!(ours original $($channel)*);
        relay_between!(original ours $($channel)*);
    };
}

macro_rules! relay_between {
    ($from:ident $to:ident $module:ident::{$sender:ident, $receiver:ident, $new:ident $args:tt}, |$input:pat_param, $output:pat_param| $relay:expr) => {
        /// Spawns a relay task, so it panics outside a runtime. See [conversions](crate::tokio#conversions).
        impl<T: Send + 'static> From<$from::$module::$receiver<T>> for $to::$module::$receiver<T> {
            #[track_caller]
            fn from($input: $from::$module::$receiver<T>) -> Self {
                let ($output, receiver) = $to::$module::$new $args;
                spawn(async move { $relay });
                receiver
            }
        }

        /// Spawns a relay task, so it panics outside a runtime. See [conversions](crate::tokio#conversions).
        impl<T: Send + 'static> From<$from::$module::$sender<T>> for $to::$module::$sender<T> {
            #[track_caller]
            fn from($output: $from::$module::$sender<T>) -> Self {
                let (sender, $input) = $to::$module::$new $args;
                spawn(async move { $relay });
                sender
            }
        }
    };
}

// Reserving before receiving would take capacity from the channel's other senders.
relay!(mpsc::{Sender, Receiver, channel(1)}, |mut input, output| loop {
    let value = unless(output.closed(), input.recv()).await??;
    output.send(value).await.ok()?;
});
relay!(mpsc::{UnboundedSender, UnboundedReceiver, unbounded_channel()}, |mut input, output| loop {
    output.send(unless(output.closed(), input.recv()).await??).ok()?;
});
relay!(oneshot::{Sender, Receiver, channel()}, |input, mut output| {
    let value = unless(output.closed(), input).await?.ok()?;
    output.send(value).ok()
});
