// Included by `main.rs`, once for the original types and once for the tracked ones: code that exercises the atomics.
// They are `std`'s own unless the `atomic` feature is on.

#[cfg_attr(not(feature = "atomic"), allow(deprecated))]
pub(crate) fn atomics() -> Seen {
    use sync::atomic::Ordering::{AcqRel, Acquire, Relaxed, Release, SeqCst};
    use sync::atomic::*;
    let mut seen = Seen::new();
    macro_rules! integers {
        ($($atomic:ident of $type:ident)*) => { $(
            let mut number = $atomic::new(7);
            number.store($type::MAX, Release);
            seen.push(format!("{} {} {:?}", number.fetch_add(2, AcqRel), number.load(Acquire), number));
            seen.push(format!("{} {}", number.fetch_sub(3, Relaxed), number.swap(12, SeqCst)));
            seen.push(format!("{} {}", number.fetch_and(10, SeqCst), number.fetch_nand(9, SeqCst)));
            seen.push(format!("{} {}", number.fetch_or(1, SeqCst), number.fetch_xor(6, SeqCst)));
            seen.push(format!("{} {}", number.fetch_max(5, SeqCst), number.fetch_min(3, SeqCst)));
            seen.push(format!("{:?}", number.compare_exchange(3, 4, AcqRel, Acquire)));
            seen.push(format!("{:?}", number.compare_exchange_weak(99, 5, AcqRel, Relaxed)));
            seen.push(format!("{:?}", number.fetch_update(SeqCst, Relaxed, |number| number.checked_add(1))));
            seen.push(format!("{:?}", number.fetch_update(SeqCst, Relaxed, |_| None)));
            *number.get_mut() = 1;
            seen.push(format!("{} {:?} {:?}", number.into_inner(), $atomic::default(), $atomic::from(1)));
        )* };
    }
    integers!(
        AtomicU8 of u8 AtomicU16 of u16 AtomicU32 of u32 AtomicU64 of u64 AtomicUsize of usize
        AtomicI8 of i8 AtomicI16 of i16 AtomicI32 of i32 AtomicI64 of i64 AtomicIsize of isize
    );
    static FLAG: AtomicBool = AtomicBool::new(false);
    FLAG.store(false, SeqCst);
    seen.push(format!("{} {}", FLAG.fetch_not(SeqCst), FLAG.fetch_nand(true, SeqCst)));
    seen.push(format!("{} {:?}", FLAG.fetch_or(true, SeqCst), FLAG.compare_exchange(true, false, SeqCst, SeqCst)));
    let (mut one, mut other) = (1, 2);
    let pointer = AtomicPtr::new(&raw mut one);
    seen.push(format!("{}", std::ptr::eq(pointer.swap(&raw mut other, SeqCst), &raw const one)));
    seen.push(format!("{}", std::ptr::eq(pointer.load(SeqCst), &raw const other)));
    seen.push(format!("{}", AtomicPtr::<u8>::default().load(SeqCst).is_null()));
    fence(SeqCst);
    compiler_fence(SeqCst);
    seen
}
