//! Columnar storage for the events of a trace.
//!
//! Each event's timestamp, context (scope) and record layout (shape) are bit-packed, which takes about 6 bytes per
//! event. The event's own fields stay encoded, in one shared byte buffer.

use std::ops::Range;

use super::EventId;
use super::packed::{BLOCK, Packed, Packer};

/// The number of low bits of [`Part::place`] that hold the offset of an event's values.
const OFFSET_BITS: u32 = 40;
/// The number of shapes that fit in the remaining bits.
pub(crate) const MAX_SHAPES: usize = 1 << (64 - OFFSET_BITS);

/// The column indexes of `heads`: the time in ns since the start of the trace, and the event's rows in
/// [`super::Trace::scopes`] and [`super::Trace::shapes`].
const TS: usize = 0;
const SCOPE: usize = 1;
const SHAPE: usize = 2;

/// The event columns, with one row per event.
#[derive(Debug, Default)]
pub(super) struct Columns {
    heads: Packed<3>,
    /// Simulated time in ns, plus one; 0 means unknown. The column may end after the last event that has one.
    simulated: Packed<1>,
    /// Where in `values` the encoded fields begin.
    places: Packed<1>,
    values: Vec<u8>,
}

impl Columns {
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.heads.len()
    }

    // Thousands of places read single events, and inlining the decoding into each is slow to compile.
    #[inline(never)]
    pub(super) fn ts(&self, id: EventId) -> u64 {
        self.heads.get(id.0 as usize, TS)
    }

    #[inline(never)]
    pub(super) fn scope_and_shape(&self, id: EventId) -> (u32, u32) {
        (self.scope(id), self.heads.get(id.0 as usize, SHAPE) as u32)
    }

    #[inline(always)]
    pub(super) fn scope(&self, id: EventId) -> u32 {
        self.heads.get(id.0 as usize, SCOPE) as u32
    }

    /// The scopes of all events.
    pub(super) fn scopes(&self) -> impl Iterator<Item = u32> {
        self.heads.scan([SCOPE]).map(|[row]| row as u32)
    }

    /// The times of a whole block of events.
    #[inline]
    pub(super) fn read_ts(&self, block: usize, into: &mut [u64; BLOCK]) {
        self.heads.read(block, TS, into);
    }

    /// The scopes of a whole block of events.
    #[inline]
    pub(super) fn read_scopes(&self, block: usize, into: &mut [u64; BLOCK]) {
        self.heads.read(block, SCOPE, into);
    }

    /// The shapes of a whole block of events.
    #[inline]
    pub(super) fn read_shapes(&self, block: usize, into: &mut [u64; BLOCK]) {
        self.heads.read(block, SHAPE, into);
    }

    /// The encoded fields of the event, followed by those of other events. The decoder knows where a record ends.
    #[inline(never)]
    pub(super) fn values_of(&self, id: EventId) -> &[u8] {
        &self.values[self.places.get(id.0 as usize, 0) as usize..]
    }

    /// Brings the values of `events` into the CPU's cache.
    #[inline]
    pub(super) fn prefetch_values(&self, events: impl Iterator<Item = EventId>) {
        let first_byte = |id: EventId| self.values.get(self.places.get(id.0 as usize, 0) as usize).copied();
        std::hint::black_box(events.fold(0, |any, id| any | first_byte(id).unwrap_or(0)));
    }

    /// The simulated time in the event's record header, in ns.
    #[inline]
    pub(super) fn simulated(&self, id: EventId) -> Option<u64> {
        let is_known = (id.0 as usize) < self.simulated.len();
        if is_known { self.simulated.get(id.0 as usize, 0).checked_sub(1) } else { None }
    }

    /// Whether any record header has a simulated time.
    pub(super) fn is_simulated(&self) -> bool {
        !self.simulated.is_empty()
    }

    /// Moves a few events. `moved` has `(new position, old position)` pairs, sorted by new position. The encoded fields
    /// are not moved.
    pub(super) fn rearranged(self, moved: &[(u32, u32)]) -> Columns {
        let Columns { heads, simulated, places, values } = self;
        let simulated = if simulated.is_empty() {
            simulated
        } else {
            // This column may be shorter than the others, so pad it first.
            let unknown = std::iter::repeat_n([0], heads.len() - simulated.len());
            simulated.rows().chain(unknown).collect::<Packed<1>>().rearranged(moved)
        };
        Columns { heads: heads.rearranged(moved), simulated, places: places.rearranged(moved), values }
    }

    /// Reorders all events. `order` has the old position of every event, in the new order.
    pub(super) fn in_order(self, order: &[u32]) -> Columns {
        let Columns { heads, simulated, places, values } = self;
        let heads_and_times = || {
            let heads = order.iter().map(|event| heads.row(*event as usize)).collect();
            let len = simulated.len();
            let time = |event: &u32| [if (*event as usize) < len { simulated.get(*event as usize, 0) } else { 0 }];
            (heads, if len == 0 { Packed::default() } else { order.iter().map(time).collect() })
        };
        let ((heads, simulated), (places, values)) =
            crate::parallel::both(heads_and_times, || in_order(&places, &values, order));
        Columns { heads, simulated, places, values }
    }
}

/// Copies the encoded fields in `order`. Returns each event's new offset, and the new buffer.
fn in_order(places: &Packed<1>, values: &[u8], order: &[u32]) -> (Packed<1>, Vec<u8>) {
    let mut moved = Vec::with_capacity(values.len());
    let begin = |event: usize| if event < places.len() { places.get(event, 0) as usize } else { values.len() };
    let place = |event: &u32| {
        let place = [moved.len() as u64];
        moved.extend_from_slice(&values[begin(*event as usize)..begin(*event as usize + 1)]);
        place
    };
    (order.iter().map(place).collect(), moved)
}

/// Columns that events are still appended to.
#[derive(Debug, Default)]
pub(super) struct Growing {
    heads: Packer<3>,
    simulated: Packer<1>,
    places: Packer<1>,
    values: Vec<u8>,
}

impl Growing {
    pub(super) fn len(&self) -> usize {
        self.heads.len()
    }

    /// Reserves space for `bytes` bytes of event fields.
    pub(super) fn reserve(&mut self, bytes: usize) {
        self.values.reserve(bytes);
    }

    /// Appends some `events` of `part`, which all have this `scope`.
    #[inline]
    pub(super) fn append(&mut self, part: &Part, events: Range<usize>, scope: u32) {
        if events.start < part.simulated.len() {
            let unknown = self.heads.len() - self.simulated.len();
            self.simulated.extend(std::iter::repeat_n([0], unknown));
            let known = events.start..events.end.min(part.simulated.len());
            self.simulated.extend(part.simulated[known].iter().map(|time| [*time]));
        }
        let values = part.offset(events.start)..part.offset(events.end);
        // The offset that the part's first value would have in `self.values`. It can be negative, hence the wrapping.
        let base = (self.values.len() as u64).wrapping_sub(values.start as u64);
        self.values.extend_from_slice(&part.values[values]);
        for event in events {
            let place = part.place[event];
            self.heads.push([part.ts[event], scope.into(), place >> OFFSET_BITS]);
            self.places.push([base.wrapping_add(place & ((1 << OFFSET_BITS) - 1))]);
        }
    }

    pub(super) fn finish(self) -> Columns {
        let Growing { heads, simulated, places, mut values } = self;
        values.shrink_to_fit();
        Columns { heads: heads.finish(), simulated: simulated.finish(), places: places.finish(), values }
    }
}

/// Consecutive decoded events of one file, without their scopes. A part can be built on a separate thread.
#[derive(Debug, Default)]
pub(crate) struct Part {
    ts: Vec<u64>,
    /// As [`Columns::simulated`].
    simulated: Vec<u64>,
    /// The row of the event's shape in the high bits, and its offset in `values` in the low bits.
    place: Vec<u64>,
    values: Vec<u8>,
}

impl Part {
    /// Creates a part with capacity for the events of a chunk of `bytes` bytes.
    pub(crate) fn with_capacity(bytes: usize) -> Part {
        // Few records are shorter than 8 bytes.
        let events = bytes / 8;
        Part {
            ts: Vec::with_capacity(events),
            simulated: Vec::new(),
            place: Vec::with_capacity(events),
            values: Vec::with_capacity(bytes),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.ts.len()
    }

    /// The timestamps of its events, in ns.
    #[inline]
    pub(crate) fn times(&self) -> &[u64] {
        &self.ts
    }

    /// The row of an event's shape.
    #[cfg(test)]
    pub(crate) fn shape(&self, event: usize) -> u32 {
        (self.place[event] >> OFFSET_BITS) as u32
    }

    /// The offset of an event's values. For the index after the last event, this is the end of all values.
    #[inline]
    fn offset(&self, event: usize) -> usize {
        self.place.get(event).map_or(self.values.len(), |place| (place & ((1 << OFFSET_BITS) - 1)) as usize)
    }

    /// Appends an event whose encoded `values` the decoder has already scanned. `shape` is a row of the draft.
    #[inline]
    pub(crate) fn push(&mut self, ts: u64, simulated: Option<u64>, shape: u32, values: &[u8]) {
        if let Some(simulated) = simulated {
            self.simulated.resize(self.ts.len(), 0);
            self.simulated.push(simulated.saturating_add(1));
        }
        self.ts.push(ts);
        self.place.push(u64::from(shape) << OFFSET_BITS | self.values.len() as u64);
        self.values.extend_from_slice(values);
    }
}
