//! The crate `peerscope_probe`, which the copies for `peerscope print` and `peerscope lines` call.
//! `scheduler/probe.rs` describes the functions that it calls in turn.
//!
//! The command compiles it with the user's `rustc`, however old that is. Outside a copy of the process, this code neither
//! allocates nor uses an atomic operation, so it does not change a run.

use std::fmt::{self, Display, Write};
use std::ops::Deref;
use std::{any, mem, panic, thread};

/// For the types to which a copy adds `Debug`.
pub use std::fmt::{Debug, Formatter, Result as Formatted};

/// Where a value is to be evaluated.
const NOWHERE: u8 = 0;
const IN_COPY: u8 = 2;

/// A line has several operands, and the user has not asked for all of a log or a snapshot among them.
const MAX_OPERAND_BYTES: usize = 200;

extern "C" {
    fn peerscope_probe_step(site: u32);
    fn peerscope_probe_question(site: u32) -> bool;
    fn peerscope_probe_outcome(site: u32, has_held: bool);
    fn peerscope_probe_begin_value(is_plain: bool) -> u8;
    fn peerscope_probe_text(text: *const u8, length: usize) -> bool;
    fn peerscope_probe_end_text(is_cut: bool);
    fn peerscope_probe_end_value();
}

pub fn step(site: u32) {
    unsafe { peerscope_probe_step(site) }
}

pub fn question(site: u32) -> bool {
    unsafe { peerscope_probe_question(site) }
}

pub fn outcome(site: u32, has_held: bool) {
    unsafe { peerscope_probe_outcome(site, has_held) }
}

/// If it returns true, the caller creates an [`Evaluation`], and shows one value.
pub fn begin(is_plain: bool) -> bool {
    let place = unsafe { peerscope_probe_begin_value(is_plain) };
    // A thread that is unwinding cannot change the hook.
    if place == IN_COPY && !thread::panicking() {
        mem::forget(panic::take_hook());
        panic::set_hook(Box::new(|info| {
            let text = info.payload().downcast_ref::<&str>().copied();
            let formatted = info.payload().downcast_ref::<String>().map(String::as_str);
            print(format_args!("<panicked: {}>", text.or(formatted).unwrap_or("?")), false);
        }));
    }
    place != NOWHERE
}

pub struct Evaluation;

impl Drop for Evaluation {
    fn drop(&mut self) {
        unsafe { peerscope_probe_end_value() }
    }
}

/// If `T` lacks `Debug`, a call of `show` or `as_debug` finds that of [`TypeName`] instead.
pub struct Value<'a, T: ?Sized> {
    value: &'a T,
    pub type_name: TypeName,
}

pub struct TypeName(&'static str);

pub fn value<T: ?Sized>(value: &T) -> Value<'_, T> {
    Value { value, type_name: TypeName(any::type_name::<T>()) }
}

impl<T: ?Sized + Debug> Value<'_, T> {
    pub fn show(&self, is_operand: bool) {
        print(format_args!("{:?}", self.value), is_operand);
    }

    pub fn as_debug(&self) -> &dyn Debug {
        &self.value
    }
}

impl<T: ?Sized> Deref for Value<'_, T> {
    type Target = TypeName;

    fn deref(&self) -> &TypeName {
        &self.type_name
    }
}

impl TypeName {
    pub fn show(&self, is_operand: bool) {
        print(format_args!("{:?}", self), is_operand);
    }

    pub fn as_debug(&self) -> &dyn Debug {
        self
    }
}

impl Debug for TypeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "<{}>", self)
    }
}

impl Display for TypeName {
    /// Leaves out the modules: `Arc<Mutex<Raft>>`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_in_path = |letter: char| letter.is_alphanumeric() || letter == '_' || letter == ':';
        for path in self.0.split_inclusive(|letter| !is_in_path(letter)) {
            f.write_str(path.rsplit("::").next().unwrap_or(path))?;
        }
        Ok(())
    }
}

struct Text {
    is_cut: bool,
    /// How many more bytes it takes. The scheduler has a limit too.
    capacity: usize,
}

impl Write for Text {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let mut length = text.len().min(self.capacity);
        while !text.is_char_boundary(length) {
            length -= 1;
        }
        self.capacity -= length;
        self.is_cut |= length < text.len();
        self.is_cut |= !unsafe { peerscope_probe_text(text.as_ptr(), length) };
        // The error also ends a value that contains itself.
        if self.is_cut { Err(fmt::Error) } else { Ok(()) }
    }
}

fn print(arguments: fmt::Arguments<'_>, is_operand: bool) {
    let capacity = if is_operand { MAX_OPERAND_BYTES } else { usize::MAX };
    let mut text = Text { is_cut: false, capacity };
    let has_failed = text.write_fmt(arguments).is_err();
    unsafe { peerscope_probe_end_text(text.is_cut || has_failed) }
}
