//! `Serialize` and `Deserialize` for the tracked types whose originals have them. Serializing acquires the lock, which
//! is recorded like any other acquisition.

use ::serde::ser::Error as _;
use ::serde::{Deserialize, Deserializer, Serialize, Serializer};

macro_rules! lock {
    ($lock:ty, $acquire:ident $(, $poisoned:expr)?) => {
        impl<T: Serialize + ?Sized> Serialize for $lock {
            #[track_caller]
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                T::serialize(&*self.$acquire()$(.map_err(|_| S::Error::custom($poisoned))?)?, serializer)
            }
        }

        impl<'de, T: Deserialize<'de>> Deserialize<'de> for $lock {
            #[track_caller]
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                Ok(Self::new(T::deserialize(deserializer)?))
            }
        }
    };
}

const POISONED: &str = "cannot serialize a poisoned lock";

lock!(crate::sync::Mutex<T>, lock, POISONED);
lock!(crate::sync::RwLock<T>, read, POISONED);
#[cfg(feature = "parking_lot")]
const _: () = {
    lock!(crate::parking_lot::Mutex<T>, lock);
    lock!(crate::parking_lot::FairMutex<T>, lock);
    lock!(crate::parking_lot::ReentrantMutex<T>, lock);
    lock!(crate::parking_lot::RwLock<T>, read);
};

#[cfg(feature = "atomic")]
macro_rules! atomics {
    ($($atomic:ident)*) => { $(
        impl Serialize for crate::sync::atomic::$atomic {
            #[track_caller]
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                self.load(std::sync::atomic::Ordering::Relaxed).serialize(serializer)
            }
        }

        impl<'de> Deserialize<'de> for crate::sync::atomic::$atomic {
            #[track_caller]
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                Ok(Self::new(Deserialize::deserialize(deserializer)?))
            }
        }
    )* };
}
#[cfg(feature = "atomic")]
atomics!(AtomicBool AtomicI8 AtomicI16 AtomicI32 AtomicI64 AtomicIsize AtomicU8 AtomicU16 AtomicU32 AtomicU64 AtomicUsize);
