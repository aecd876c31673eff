//! The functions that the program calls in place of atomic instructions, after LLVM's ThreadSanitizer pass has
//! rewritten it. Each gives the scheduler a chance to switch threads, and then performs the operation.
//!
//! All are sequentially consistent, whatever ordering the program asks for.

use core::sync::atomic::{AtomicU8, AtomicU16, AtomicU32, AtomicU64, Ordering::SeqCst, fence};

use crate::baton::Baton;
use crate::threads::Change;

/// Takes a step, and then runs `operation`, which returns the values before and after it.
#[inline(always)]
pub(crate) fn access<A, T: Ord>(atomic: &A, operation: impl FnOnce() -> (T, T)) -> T {
    let address = atomic as *const A as usize;
    let mut baton = Baton::take().and_then(|mut baton| baton.point(Some(address)).then_some(baton));
    let watched = baton.as_mut().and_then(Baton::reach_watched);
    let (old, new) = operation();
    if let Some(mut baton) = baton {
        watched.into_iter().for_each(|point| baton.record_atomic(point, address, old != new));
        baton.accessed(address, Change::between(&old, &new));
    } else {
        crate::probe::values::note_atomic();
    }
    old
}

macro_rules! atomics {
    ($bits:literal, $atomic:ty, $value:ty) => {
        const _: () = {
            #[export_name = concat!("__tsan_atomic", $bits, "_load")]
            extern "C" fn load(atomic: &$atomic) -> $value {
                access(atomic, || [atomic.load(SeqCst); 2].into())
            }

            #[export_name = concat!("__tsan_atomic", $bits, "_compare_exchange_val")]
            extern "C" fn compare_exchange(atomic: &$atomic, expected: $value, new: $value) -> $value {
                access(atomic, || match atomic.compare_exchange(expected, new, SeqCst, SeqCst) {
                    Ok(old) => (old, new),
                    Err(old) => (old, old),
                })
            }
        };
        atomics!($bits, $atomic, $value: "store" swap, "exchange" swap, "fetch_add" fetch_add, "fetch_sub" fetch_sub,
            "fetch_and" fetch_and, "fetch_or" fetch_or, "fetch_xor" fetch_xor, "fetch_nand" fetch_nand);
    };
    ($bits:literal, $atomic:ty, $value:ty: $($name:literal $method:ident),*) => {$(
        const _: () = {
            #[export_name = concat!("__tsan_atomic", $bits, "_", $name)]
            extern "C" fn modify(atomic: &$atomic, operand: $value) -> $value {
                access(atomic, || (atomic.$method(operand, SeqCst), atomic.load(SeqCst)))
            }
        };
    )*};
}

atomics!(8, AtomicU8, u8);
atomics!(16, AtomicU16, u16);
atomics!(32, AtomicU32, u32);
atomics!(64, AtomicU64, u64);

#[no_mangle]
extern "C" fn __tsan_atomic_thread_fence() {
    fence(SeqCst);
}

#[no_mangle]
extern "C" fn __tsan_atomic_signal_fence() {}

#[no_mangle]
extern "C" fn __tsan_init() {}
