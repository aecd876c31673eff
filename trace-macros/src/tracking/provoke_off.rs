//! Stubs of the delay injection behind `peerscope --provoke`, for builds without the `record` feature. They never delay
//! an operation.

use std::task::{Context, Poll};

use crate::tracking::seen::Seen;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Point {
    Lock,
    Channel,
    Sync,
    Start,
}

#[inline(always)]
pub(crate) fn delay(_: Option<Seen>, _: Point) {}

#[derive(Debug)]
pub(crate) struct Pause;

impl Pause {
    #[inline(always)]
    pub(crate) fn new(_: Option<Seen>, _: Point) -> Self {
        Pause
    }

    #[inline(always)]
    pub(crate) fn poll(&mut self, _: &Context<'_>) -> Poll<()> {
        Poll::Ready(())
    }
}
