//! Benchmarks of lower bounds (*floors*) on the cost of recording an event, such as reading the clock, or writing a
//! timestamp and four integers to a mapped file. The recorder's targets are multiples of these.

use std::cell::Cell;
use std::fmt::Debug;
use std::hint::black_box;
use std::time::Instant;

use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::{Interest, set_global_default};
use tracing::{Event, Metadata, Subscriber};
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::{Context, Layer, SubscriberExt as _};

use super::copies::{Copier, Mapping};
use super::ours::{foreign, nothing};
use super::{Contender, Group};
use crate::measure::{integers, ticks};

/// The *floor* (the minimum possible cost) of Peerscope's own events. It was 10 ns when the targets were set to 20 ns
/// for an event and 40 ns for a lock with its two events.
pub(super) const RECORD: &str = "floor: the time and 4 integers, written into a mapped file";
/// The floor of `tracing` events. It was 25 to 30 ns when the target was set to 35 ns.
pub(super) const LAYER: &str = "floor: the same by a Layer on the Registry, for one thread";

pub(super) const ALL: &[Contender] = &[
    Contender {
        name: "floor: rdtsc",
        group: Group::Event,
        targets: &[],
        writes: false,
        run: |bench| Ok(bench.run_with_base(USUAL, |_| _ = black_box(ticks()), nothing)),
    },
    Contender {
        name: "floor: Instant::now",
        group: Group::Event,
        targets: &[],
        writes: false,
        run: |bench| Ok(bench.run_with_base(USUAL, |_| _ = black_box(Instant::now()), nothing)),
    },
    Contender {
        name: "floor: tracing event, no subscriber",
        group: Group::Event,
        targets: &[],
        writes: false,
        run: |bench| Ok(bench.run_with_base(USUAL, foreign, nothing)),
    },
    Contender {
        name: "floor: tracing event, no-op subscriber",
        group: Group::Event,
        targets: &[],
        writes: false,
        run: |bench| {
            set_global_default(Deaf)?;
            Ok(bench.run_with_base(USUAL, foreign, nothing))
        },
    },
    Contender {
        name: "floor: tracing event, Registry with a filtered Layer that does nothing",
        group: Group::Event,
        targets: &[],
        writes: false,
        run: |bench| {
            // A layer needs a per-layer filter, so that it does not disable events for other layers.
            set_global_default(tracing_subscriber::registry().with(DeafLayer.with_filter(LevelFilter::DEBUG)))?;
            Ok(bench.run_with_base(USUAL, foreign, nothing))
        },
    },
    Contender {
        // This writes only the time and the values: no call site, task, peer or commit, and no reader exists.
        name: RECORD,
        group: Group::Event,
        targets: &[],
        writes: true,
        run: |bench| {
            let mapping = Mapping::create(bench, 6 * WRITTEN, true)?;
            let mut records = Records { copier: mapping.copier(), last: ticks() };
            Ok(bench.run(WRITTEN, |number| {
                records.append(|out| integers(number).into_iter().fold(out, put_varint));
            }))
        },
    },
    Contender {
        name: LAYER,
        group: Group::Event,
        targets: &[],
        writes: true,
        run: |bench| {
            let mapping = Mapping::create(bench, 6 * WRITTEN, true)?;
            let mut records = Records { copier: mapping.copier(), last: ticks() };
            set_global_default(tracing_subscriber::registry().with(Sketch.with_filter(LevelFilter::DEBUG)))?;
            RECORDS.set((&raw mut records).cast());
            let outcome = bench.run(WRITTEN, foreign);
            RECORDS.set(std::ptr::null_mut());
            Ok(outcome)
        },
    },
];

/// The number of events per batch.
const USUAL: u64 = 2_000_000;
const WRITTEN: u64 = 500_000;

/// A writer of minimal records: the time since the previous record, and the values.
struct Records<'m> {
    copier: Copier<'m>,
    last: u64,
}

impl Records<'_> {
    #[inline(always)]
    fn append(&mut self, put: impl FnOnce(*mut u8) -> *mut u8) {
        let now = ticks();
        let since = now.wrapping_sub(self.last);
        self.last = now;
        self.copier.append(|out| put(put_varint(out, since)));
    }
}

/// Writes a varint of at most 10 bytes, and returns the address after it.
#[inline(always)]
fn put_varint(mut out: *mut u8, mut number: u64) -> *mut u8 {
    loop {
        let more = number >= 0x80;
        // SAFETY: `Copier::append` has room for six numbers.
        unsafe { out.write(number as u8 & 0x7f | u8::from(more) << 7) };
        out = out.wrapping_add(1);
        number >>= 7;
        if !more {
            return out;
        }
    }
}

thread_local! {
    /// Where [`Sketch`] writes.
    static RECORDS: Cell<*mut Records<'static>> = const { Cell::new(std::ptr::null_mut()) };
}

/// A minimal layer that records integers.
struct Sketch;

impl<S: Subscriber> Layer<S> for Sketch {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        // SAFETY: the pointer is null, or points to a value that lives until the run ends and is used only here.
        let Some(records) = (unsafe { RECORDS.get().as_mut() }) else { return };
        records.append(|out| {
            let mut integers = Integers(out);
            event.record(&mut integers);
            integers.0
        });
    }
}

/// A visitor that writes an event's integers, starting at this address.
struct Integers(*mut u8);

impl Visit for Integers {
    fn record_u64(&mut self, _: &Field, value: u64) {
        self.0 = put_varint(self.0, value);
    }
    fn record_debug(&mut self, _: &Field, _: &dyn Debug) {}
}

/// As [`Deaf`], but a layer that can be combined with others.
struct DeafLayer;

impl<S: Subscriber> Layer<S> for DeafLayer {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        black_box(event);
    }
}

/// A subscriber that enables every event and discards it.
struct Deaf;

impl Subscriber for Deaf {
    fn register_callsite(&self, _: &'static Metadata<'static>) -> Interest {
        Interest::always()
    }
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }
    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }
    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn event(&self, event: &Event<'_>) {
        black_box(event);
    }
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}
