//! Benchmarks another instrumented lock, `tracing-mutex`, for comparison with Peerscope's. The baseline is a plain
//! mutex, measured in alternating batches in the same process.

use std::sync::{Mutex, PoisonError};

use super::{Contender, Group};

pub(super) const ALL: &[Contender] = &[Contender {
    name: "tracing-mutex: lock, unlock (looks at the order, writes nothing)",
    group: Group::Primitive,
    targets: &[],
    writes: false,
    run: |bench| {
        // Use the `tracing` module, which tracks locks in release builds too.
        let (tracked, plain) = (tracing_mutex::stdsync::tracing::Mutex::new(0), Mutex::new(0));
        let tracked = |number| *tracked.lock().unwrap_or_else(PoisonError::into_inner) += number;
        Ok(bench
            .run_with_base(500_000, tracked, |number| *plain.lock().unwrap_or_else(PoisonError::into_inner) += number))
    },
}];
