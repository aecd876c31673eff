//! Drop-in replacements for `parking_lot`'s `Mutex`, `FairMutex`, `RwLock` and `ReentrantMutex`.
//!
//! Each is a `lock_api` lock around a raw lock that records its operations in the trace. The wrapper adds constructors
//! that name the lock, by default after the type that it protects.

use std::ops::{Deref, DerefMut};
use std::time::{Duration, Instant};

use ::parking_lot::{RawThreadId, lock_api};
use lock_api::GetThreadId as _;

use super::ReentrantMutexGuard;
use super::raw_mutex::{RawFairMutex, RawMutex};
use super::raw_rw_lock::RawRwLock;
use super::tracked::CallerLine;
use crate::tracking::identity::{Name, short_type_name};

macro_rules! lock {
    ($name:ident, $const_new:ident, $inner:ty, |$raw:ident, $value:ident| $make:expr, $raw_type:ident) => {
        #[doc = concat!("As [`parking_lot::", stringify!($name), "`](::parking_lot::", stringify!($name), "), tracked.")]
        #[repr(transparent)]
        pub struct $name<T: ?Sized>($inner);

        impl<T> $name<T> {
            #[doc = concat!("Creates a lock, named in the trace after the type it protects: `", stringify!($name), "<State>`.")]
            #[track_caller]
            pub const fn new(value: T) -> Self {
                Self::of(Name::Type(|| format!(concat!(stringify!($name), "<{}>"), short_type_name::<T>())), value)
            }

            /// Creates a lock with a name to show in reports.
            #[track_caller]
            pub const fn named(name: &'static str, value: T) -> Self {
                Self::of(Name::Given(name), value)
            }

            #[track_caller]
            const fn of(name: Name, $value: T) -> Self {
                let $raw = $raw_type::new(name);
                $name($make)
            }

            /// Same as in the original type.
            pub fn into_inner(self) -> T {
                self.0.into_inner()
            }
        }

        impl<T: ?Sized> Deref for $name<T> {
            type Target = $inner;
            #[inline]
            fn deref(&self) -> &Self::Target {
                &self.0
            }
        }

        impl<T: ?Sized> DerefMut for $name<T> {
            #[inline]
            fn deref_mut(&mut self) -> &mut Self::Target {
                &mut self.0
            }
        }

        /// For the lock that a guard returns, as in `MutexGuard::mutex(&guard).into()`.
        impl<'a, T: ?Sized> From<&'a $inner> for &'a $name<T> {
            fn from(inner: &'a $inner) -> Self {
                // SAFETY: the wrapper is `repr(transparent)` and has no invariant of its own.
                unsafe { &*(std::ptr::from_ref(inner) as *const $name<T>) }
            }
        }

        crate::forward::lock_traits!($name => 0);

        #[doc = concat!("As [`", stringify!($name), "::new`], for compatibility with `parking_lot`.")]
        #[track_caller]
        pub const fn $const_new<T>(value: T) -> $name<T> {
            $name::new(value)
        }
    };
}

lock!(
    Mutex,
    const_mutex,
    lock_api::Mutex<RawMutex, T>,
    |raw, value| lock_api::Mutex::from_raw(raw, value),
    RawMutex
);
lock!(
    FairMutex,
    const_fair_mutex,
    lock_api::Mutex<RawFairMutex, T>,
    |raw, value| lock_api::Mutex::from_raw(raw, value),
    RawFairMutex
);
lock!(
    RwLock,
    const_rwlock,
    lock_api::RwLock<RawRwLock, T>,
    |raw, value| lock_api::RwLock::from_raw(raw, value),
    RawRwLock
);
lock!(
    ReentrantMutex,
    const_reentrant_mutex,
    lock_api::ReentrantMutex<RawMutex, RawThreadId, T>,
    |raw, value| lock_api::ReentrantMutex::from_raw(raw, RawThreadId::INIT, value),
    RawMutex
);

/// These methods pass the caller's line to the raw lock, because `lock_api` does not do so for a re-entrant mutex.
impl<T: ?Sized> ReentrantMutex<T> {
    /// Same as in the original type.
    #[inline]
    #[track_caller]
    pub fn lock(&self) -> ReentrantMutexGuard<'_, T> {
        let _caller = CallerLine::here();
        self.0.lock()
    }

    /// Same as in the original type.
    #[inline]
    #[track_caller]
    pub fn try_lock(&self) -> Option<ReentrantMutexGuard<'_, T>> {
        let _caller = CallerLine::here();
        self.0.try_lock()
    }

    /// Same as in the original type.
    #[track_caller]
    pub fn try_lock_for(&self, timeout: Duration) -> Option<ReentrantMutexGuard<'_, T>> {
        let _caller = CallerLine::here();
        self.0.try_lock_for(timeout)
    }

    /// Same as in the original type.
    #[track_caller]
    pub fn try_lock_until(&self, timeout: Instant) -> Option<ReentrantMutexGuard<'_, T>> {
        let _caller = CallerLine::here();
        self.0.try_lock_until(timeout)
    }
}
