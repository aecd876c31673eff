//! Atomics that record their accesses. Without the `atomic` feature, these are the types of [`std`], and the compiler
//! warns that they are not recorded. Atomics can dominate a trace; `PEERSCOPE=var=off` omits them without a rebuild.
//!
//! Each access uses the ordering you pass, then records that ordering and the value. A read-modify-write is a read
//! followed by a write. A task's repeated reads of one value with one ordering are recorded once, until it writes.
//!
//! # Not recorded
//! - Which write a read observed (`version`): counting writes would add synchronization that the program lacks. The
//!   analyzer matches by value, if only one write stored it.
//! - Fences, and accesses through the underlying [`std`] type.
//!
//! ```
//! use peerscope::sync::atomic::{AtomicU64, Ordering};   // instead of std::sync::atomic::{...}
//!
//! static VOTES: AtomicU64 = AtomicU64::new(0);
//! VOTES.fetch_add(1, Ordering::Relaxed);
//! assert_eq!(VOTES.load(Ordering::Acquire), 1);
//! ```

use std::cell::Cell;
use std::fmt;
use std::ops::Deref;
use std::sync::atomic as original;

use peerscope_format::vocabulary::Kind;

#[allow(deprecated, reason = "kept for callers that still use it")]
pub use std::sync::atomic::{Ordering, compiler_fence, fence, spin_loop_hint};

use crate::recording::arg::Arg;
use crate::recording::context::task;
use crate::recording::site::Site;
use crate::tracking::identity::{Identity, Name, Sort, short_type_name};
use crate::tracking::provoke::{self, Point};
use crate::tracking::seen::Seen;

/// The call sites for reads or writes of one atomic type, indexed by ordering. A variable's first access uses `named`.
struct Sites {
    plain: [Site; 5],
    named: [Site; 5],
}

impl Sites {
    const fn new(kind: Kind) -> Self {
        const fn each(kind: Kind, names: &'static [&'static str]) -> [Site; 5] {
            [
                Site::primitive(kind, names).with(&[("atomic", "relaxed")]),
                Site::primitive(kind, names).with(&[("atomic", "acquire")]),
                Site::primitive(kind, names).with(&[("atomic", "release")]),
                Site::primitive(kind, names).with(&[("atomic", "acqrel")]),
                Site::primitive(kind, names).with(&[("atomic", "seqcst")]),
            ]
        }
        Sites { plain: each(kind, &["var", "value"]), named: each(kind, &["var", "name", "value"]) }
    }
}

fn place(order: Ordering) -> usize {
    match order {
        Ordering::Relaxed => 0,
        Ordering::Acquire => 1,
        Ordering::Release => 2,
        Ordering::AcqRel => 3,
        // `SeqCst`, and any ordering that `std` may add.
        _ => 4,
    }
}

/// The size of a thread's cache of recorded reads. Two reads that collide are recorded repeatedly.
const REMEMBERED: usize = 16;
thread_local! {
    // Each entry is the variable and ordering, the value read, and the task. There is no destructor, so the cache can
    // be used until the thread is gone.
    static READ: [Cell<(u64, u64, u64)>; REMEMBERED] = const { [const { Cell::new((0, 0, 0)) }; REMEMBERED] };
}

/// The access that the caller is about to make, after any delay that a plan has for it.
#[inline]
#[track_caller]
fn access() -> Option<Seen> {
    let seen = Seen::here();
    provoke::delay(seen, Point::Sync);
    seen
}

/// An atomic variable in the trace.
struct Variable(Identity);

impl Variable {
    /// Records a read, unless it repeats the task's previous one.
    fn reads(&self, seen: Seen, sites: &'static Sites, order: Ordering, value: impl Arg, bits: u64) {
        if self.0.known() == 0 {
            self.record(seen, sites, order, value);
            self.is_new_read(order, bits);
        } else if self.is_new_read(order, bits) {
            self.record(seen, sites, order, value);
        }
    }

    #[inline(never)]
    fn record(&self, seen: Seen, sites: &'static Sites, order: Ordering, value: impl Arg) {
        match self.0.id_and_name(seen) {
            (id, None) => seen.record(&sites.plain[place(order)], &(id, value)),
            (id, Some(name)) => seen.record(&sites.named[place(order)], &(id, name, value)),
        }
    }

    /// Whether this read differs from the task's previous one, as far as the cache knows. Updates the cache.
    fn is_new_read(&self, order: Ordering, bits: u64) -> bool {
        let read = (self.0.known() * 8 + place(order) as u64, bits, task::current_id());
        READ.with(|known| known[read.0 as usize % REMEMBERED].replace(read) != read)
    }

    /// Clears the cached reads after a write. If the task then reads an earlier value again, another task has written
    /// it since, and that read must be recorded.
    fn is_written(&self) {
        let first = self.0.known() as usize * 8 % REMEMBERED;
        READ.with(|known| known[first..first + 5].iter().for_each(|read| read.set((0, 0, 0))));
    }
}

/// Computes the new value after a `fetch_*` operation, which returns only the old one.
trait Operand: Copy {
    fn fetch_and(self, other: Self) -> Self;
    fn fetch_nand(self, other: Self) -> Self;
    fn fetch_or(self, other: Self) -> Self;
    fn fetch_xor(self, other: Self) -> Self;
}

/// As [`Operand`], for the arithmetic operations.
trait Number: Operand {
    fn fetch_add(self, other: Self) -> Self;
    fn fetch_sub(self, other: Self) -> Self;
    fn fetch_max(self, other: Self) -> Self;
    fn fetch_min(self, other: Self) -> Self;
}

macro_rules! operands {
    ($($type:ty)*) => { $(
        impl Operand for $type {
            fn fetch_and(self, other: Self) -> Self {
                self & other
            }
            fn fetch_nand(self, other: Self) -> Self {
                !(self & other)
            }
            fn fetch_or(self, other: Self) -> Self {
                self | other
            }
            fn fetch_xor(self, other: Self) -> Self {
                self ^ other
            }
        }
    )* };
}
macro_rules! numbers {
    ($($type:ty)*) => { $(
        impl Number for $type {
            fn fetch_add(self, other: Self) -> Self {
                self.wrapping_add(other)
            }
            fn fetch_sub(self, other: Self) -> Self {
                self.wrapping_sub(other)
            }
            fn fetch_max(self, other: Self) -> Self {
                self.max(other)
            }
            fn fetch_min(self, other: Self) -> Self {
                self.min(other)
            }
        }
    )* };
}
operands!(bool u8 u16 u32 u64 usize i8 i16 i32 i64 isize);
numbers!(u8 u16 u32 u64 usize i8 i16 i32 i64 isize);

/// Defines atomic types. Each entry gives the value type, its conversion for recording, and its `fetch_*` operations.
macro_rules! atomics {
    ($($atomic:ident$(<$T:ident>)? of $value:ty, recorded as $repr:ident by $to:expr,
        and $($operation:ident)*;)*) => { $(
        #[doc = concat!("As [`std::sync::atomic::", stringify!($atomic), "`]; see the [module](self) for what is recorded.")]
        pub struct $atomic$(<$T>)? {
            variable: Variable,
            inner: original::$atomic$(<$T>)?,
        }

        impl$(<$T>)? $atomic$(<$T>)? {
            /// Same as in the original type, and named in the trace after its type.
            #[track_caller]
            pub const fn new(value: $value) -> Self {
                Self::of(Name::Type(short_type_name::<Self>), value)
            }

            /// Creates a variable with a name to show in reports.
            #[track_caller]
            pub const fn named(name: &'static str, value: $value) -> Self {
                Self::of(Name::Given(name), value)
            }

            #[track_caller]
            const fn of(name: Name, value: $value) -> Self {
                let variable = Variable(Identity::new(Sort::Variable, name));
                $atomic { variable, inner: original::$atomic::new(value) }
            }

            /// Same as in the original type.
            pub fn get_mut(&mut self) -> &mut $value {
                self.inner.get_mut()
            }

            /// Same as in the original type.
            pub fn into_inner(self) -> $value {
                self.inner.into_inner()
            }

            /// Same as in the original type.
            #[inline]
            #[track_caller]
            pub fn load(&self, order: Ordering) -> $value {
                let seen = access();
                let value = self.inner.load(order);
                self.reads(seen, order, value);
                value
            }

            /// Same as in the original type.
            #[inline]
            #[track_caller]
            pub fn store(&self, value: $value, order: Ordering) {
                let seen = access();
                self.inner.store(value, order);
                self.writes(seen, order, value);
            }

            /// Same as in the original type.
            #[inline]
            #[track_caller]
            pub fn swap(&self, value: $value, order: Ordering) -> $value {
                let seen = access();
                self.changes(seen, order, self.inner.swap(value, order), value)
            }

            /// Same as in the original type.
            ///
            /// # Errors
            /// Returns the actual value if it differs from `current`.
            #[inline]
            #[track_caller]
            pub fn compare_exchange(
                &self,
                current: $value,
                new: $value,
                success: Ordering,
                failure: Ordering,
            ) -> Result<$value, $value> {
                let seen = access();
                let result = self.inner.compare_exchange(current, new, success, failure);
                self.tries(seen, result, new, success, failure)
            }

            /// Same as in the original type.
            ///
            /// # Errors
            /// Returns the actual value if it differs from `current`, or on a spurious failure.
            #[inline]
            #[track_caller]
            pub fn compare_exchange_weak(
                &self,
                current: $value,
                new: $value,
                success: Ordering,
                failure: Ordering,
            ) -> Result<$value, $value> {
                let seen = access();
                let result = self.inner.compare_exchange_weak(current, new, success, failure);
                self.tries(seen, result, new, success, failure)
            }

            /// Same as in the original type.
            ///
            /// # Errors
            /// Returns the current value if `change` returns `None`.
            #[inline]
            #[track_caller]
            pub fn fetch_update(
                &self,
                set: Ordering,
                fetch: Ordering,
                mut change: impl FnMut($value) -> Option<$value>,
            ) -> Result<$value, $value> {
                let (seen, mut new) = (access(), None);
                let result = self.inner.fetch_update(set, fetch, |value| {
                    new = change(value);
                    new
                });
                match new {
                    Some(new) => self.tries(seen, result, new, set, fetch),
                    None => {
                        let (Ok(value) | Err(value)) = result;
                        self.reads(seen, fetch, value);
                        result
                    }
                }
            }

            $(
                /// Same as in the original type.
                #[inline]
                #[track_caller]
                pub fn $operation(&self, value: $value, order: Ordering) -> $value {
                    let seen = access();
                    let old = self.inner.$operation(value, order);
                    self.changes(seen, order, old, old.$operation(value))
                }
            )*

            fn tries(
                &self,
                seen: Option<Seen>,
                result: Result<$value, $value>,
                new: $value,
                success: Ordering,
                failure: Ordering,
            ) -> Result<$value, $value> {
                match result {
                    Ok(old) => drop(self.changes(seen, success, old, new)),
                    Err(value) => self.reads(seen, failure, value),
                }
                result
            }

            fn changes(&self, seen: Option<Seen>, order: Ordering, old: $value, new: $value) -> $value {
                self.reads(seen, order, old);
                self.writes(seen, order, new);
                old
            }

            #[inline]
            fn reads(&self, seen: Option<Seen>, order: Ordering, value: $value) {
                static READ: Sites = Sites::new(Kind::VarRead);
                let convert: fn($value) -> $repr = $to;
                if let Some(seen) = seen {
                    self.variable.reads(seen, &READ, order, convert(value), convert(value) as u64);
                }
            }

            #[inline]
            fn writes(&self, seen: Option<Seen>, order: Ordering, value: $value) {
                static WRITE: Sites = Sites::new(Kind::VarWrite);
                let convert: fn($value) -> $repr = $to;
                if let Some(seen) = seen {
                    self.variable.record(seen, &WRITE, order, convert(value));
                    self.variable.is_written();
                }
            }
        }

        impl$(<$T>)? Deref for $atomic$(<$T>)? {
            type Target = original::$atomic$(<$T>)?;

            fn deref(&self) -> &Self::Target {
                &self.inner
            }
        }

        impl$(<$T>)? From<$value> for $atomic$(<$T>)? {
            #[track_caller]
            fn from(value: $value) -> Self {
                Self::new(value)
            }
        }

        /// Shows the value; this is not recorded as a read.
        impl$(<$T>)? fmt::Debug for $atomic$(<$T>)? {
            fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.inner.fmt(out)
            }
        }
    )* };
}

macro_rules! integers {
    ($($atomic:ident of $value:ty, recorded as $repr:ident;)*) => {
        atomics! { $(
            $atomic of $value, recorded as $repr by |value| value as $repr, and
                fetch_add fetch_sub fetch_and fetch_nand fetch_or fetch_xor fetch_max fetch_min;
        )* }

        $(
            impl Default for $atomic {
                #[track_caller]
                fn default() -> Self {
                    Self::new(0)
                }
            }
        )*
    };
}

integers! {
    AtomicU8 of u8, recorded as u64;
    AtomicU16 of u16, recorded as u64;
    AtomicU32 of u32, recorded as u64;
    AtomicU64 of u64, recorded as u64;
    AtomicUsize of usize, recorded as u64;
    AtomicI8 of i8, recorded as i64;
    AtomicI16 of i16, recorded as i64;
    AtomicI32 of i32, recorded as i64;
    AtomicI64 of i64, recorded as i64;
    AtomicIsize of isize, recorded as i64;
}

atomics! {
    AtomicBool of bool, recorded as bool by |value| value, and fetch_and fetch_nand fetch_or fetch_xor;
    AtomicPtr<T> of *mut T, recorded as u64 by |value| value.addr() as u64, and;
}

impl AtomicBool {
    /// Same as in the original type.
    #[track_caller]
    pub fn fetch_not(&self, order: Ordering) -> bool {
        self.fetch_xor(true, order)
    }
}

impl Default for AtomicBool {
    #[track_caller]
    fn default() -> Self {
        Self::new(false)
    }
}

impl<T> Default for AtomicPtr<T> {
    #[track_caller]
    fn default() -> Self {
        Self::new(std::ptr::null_mut())
    }
}
