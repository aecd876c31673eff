//! The stub of the recorder for builds without the `record` feature. It has the same public API, but never writes a
//! trace.
//!
//! `Recorder` is an uninhabited type here, so the compiler can prove that all recording code is unreachable and remove
//! it.

use std::io;
use std::panic::Location;
use std::path::PathBuf;

use peerscope_format::filter::Filter;
use peerscope_format::value::Value;
use peerscope_format::vocabulary::Kind;

use crate::recording::arg::Layout;
use crate::recording::context::scope::Scope;
use crate::recording::site::{Keeping, Pinning, Site};

/// Uninhabited, because this build has no recorder.
pub(crate) enum Recorder {}

/// Returns `false`, because this build records no events.
#[inline]
pub const fn is_recording() -> bool {
    false
}

#[inline]
pub(crate) fn recorder() -> Option<&'static Recorder> {
    None
}

/// Never called, because only recording code needs it.
pub(crate) const fn has_threads_at_most(_: usize) -> bool {
    false
}

/// Does nothing, because the thread has no chunk to return.
#[inline]
pub(crate) fn thread_ends() {}

/// Describes a record to append.
#[derive(Clone, Copy)]
pub(crate) struct Form {
    pub(crate) shape: u32,
    pub(crate) pinning: Pinning,
}

/// A stub: tasks have no slots in this build.
#[derive(Debug)]
pub(crate) struct TaskSlot;

impl TaskSlot {
    pub(crate) const fn new() -> Self {
        TaskSlot
    }

    pub(crate) const fn none() -> Self {
        TaskSlot
    }

    pub(crate) fn retire(&self) {}
}

/// A stub: holds have no pins in this build.
pub(crate) struct Pin;

impl Pin {
    pub(crate) const NONE: Pin = Pin;
}

pub(crate) fn append(recorder: &Recorder, _: &Scope, _: Form, _: usize, _: impl FnOnce(&mut Vec<u8>)) {
    match *recorder {}
}

pub(crate) use self::append as append_here;

/// A stub of the write cursor, which discards its input.
#[cfg(feature = "tracing")]
pub(crate) struct Reserved;

#[cfg(feature = "tracing")]
impl Reserved {
    pub(crate) fn put_at_once(&mut self, put: impl FnOnce(&mut Reserved)) {
        put(self);
    }
}

#[cfg(feature = "tracing")]
impl peerscope_format::varint::Sink for Reserved {
    fn put(&mut self, _: u8) {}
    fn put_slice(&mut self, _: &[u8]) {}
}

#[cfg(feature = "tracing")]
pub(crate) fn append_if(
    recorder: &Recorder,
    _: &Scope,
    _: Form,
    _: usize,
    _: impl FnOnce(&mut Reserved) -> bool,
) -> bool {
    match *recorder {}
}

pub(crate) fn introduce(
    recorder: &Recorder,
    _: &Scope,
    _: (Option<Kind>, u32),
    _: Option<&'static Location<'static>>,
    _: usize,
    _: impl FnOnce(&mut Vec<u8>),
) {
    match *recorder {}
}

pub(crate) fn append_kept(
    recorder: &Recorder,
    _: &Scope,
    _: (Kind, bool, Form),
    _: Option<&'static Location<'static>>,
    _: usize,
    _: &dyn Fn(&mut Vec<u8>),
) {
    match *recorder {}
}

pub(crate) fn append_hold(
    recorder: &Recorder,
    _: &Scope,
    _: u32,
    _: &'static Location<'static>,
    _: usize,
    _: impl FnOnce(&mut Vec<u8>),
) -> Pin {
    match *recorder {}
}

pub(crate) fn append_at(
    recorder: &Recorder,
    _: &Scope,
    _: Form,
    _: &'static Location<'static>,
    _: usize,
    _: impl FnOnce(&mut Vec<u8>),
) {
    match *recorder {}
}

#[cfg(feature = "tracing")]
pub(crate) fn started() -> Option<&'static Recorder> {
    None
}

impl Recorder {
    pub(crate) fn keeps(&self, _: Keeping) -> bool {
        match *self {}
    }

    pub(crate) fn filter(&self) -> &Filter {
        match *self {}
    }

    pub(crate) fn lose(&self) {
        match *self {}
    }

    pub(crate) fn forget(&self, _: u64) {
        match *self {}
    }

    pub(crate) fn shape(&self, _: &'static Site, _: &[Layout], _: u64, _: bool) -> Option<u32> {
        match *self {}
    }

    pub(crate) fn foreign_shape(
        &self,
        _: usize,
        _: u64,
        _: impl FnOnce() -> peerscope_format::shape::Shape,
    ) -> Option<u32> {
        match *self {}
    }
}

/// Configures recording. Without the `record` feature, the options have no effect and [`Builder::start`] fails.
#[derive(Clone, Debug)]
pub struct Builder(());

impl Builder {
    /// Ignores the path of the trace file.
    pub fn new(_path: impl Into<PathBuf>) -> Self {
        Builder(())
    }

    /// Ignores the size limit.
    pub fn size_limit(self, _bytes: u64) -> Self {
        self
    }

    /// Ignores the size of the ring buffer.
    pub fn ring(self, _bytes: u64) -> Self {
        self
    }

    /// Ignores the file permissions.
    pub fn readable_by_all(self, _shared: bool) -> Self {
        self
    }

    /// Ignores the filter.
    pub fn filter(self, _filter: &str) -> Self {
        self
    }

    /// Ignores the metadata.
    pub fn meta(self, _key: &str, _value: impl Into<Value>) -> Self {
        self
    }

    /// Returns an error, because this build cannot record.
    ///
    /// # Errors
    /// Always.
    pub fn start(self) -> io::Result<()> {
        Err(io::Error::new(io::ErrorKind::Unsupported, "peerscope was built without the `record` feature"))
    }
}

/// Does nothing, because this build has no trace to add metadata to.
pub fn meta(_key: &str, _value: impl Into<Value>) {}

/// Returns `None`, because this build writes no trace.
pub fn trace_path() -> Option<PathBuf> {
    None
}

pub(crate) fn busy<R>(run: impl FnOnce() -> R) -> Option<R> {
    Some(run())
}
