//! The stub of the tracked atomics for builds that record, but lack the `atomic` feature.
//!
//! These are the atomics of [`std`], whose accesses are not recorded. They are marked as deprecated, so that the
//! compiler warns a user who expects them to appear in the trace.

pub use std::sync::atomic::*;

macro_rules! unrecorded {
    ($($width:literal: $($name:ident$(<$parameter:ident>)?),*;)*) => {$($(
        #[doc = concat!("[`std::sync::atomic::", stringify!($name), "`].")]
        #[cfg(target_has_atomic = $width)]
        #[deprecated(note = "this atomic is not recorded; enable the `atomic` feature of peerscope, or import it from `std`")]
        pub type $name$(<$parameter>)? = std::sync::atomic::$name$(<$parameter>)?;
    )*)*};
}

unrecorded! {
    "8": AtomicBool, AtomicI8, AtomicU8;
    "16": AtomicI16, AtomicU16;
    "32": AtomicI32, AtomicU32;
    "64": AtomicI64, AtomicU64;
    "ptr": AtomicIsize, AtomicUsize, AtomicPtr<T>;
}
