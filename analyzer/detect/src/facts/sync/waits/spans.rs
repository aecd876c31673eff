//! Packed storage for the waits of a trace. A wait is a period in which a task is blocked on something.
//!
//! Each wait is three numbers: its first event, the distance to its end, and the object that it waits for. The task and
//! the duration of a sleep are not stored, because the first event has them.

use std::num::NonZeroU64;

use peerscope_format::vocabulary::Sleep;
use peerscope_trace::model::packed::{Packed, Packer};
use peerscope_trace::model::{
    ChannelId, ConditionId, Dense, EventId, GroupId, LockId, OrNone, RpcId, SemaphoreId, TaskId, TimerId, Trace,
};

use super::{Wait, WaitOn};
use crate::facts::store::packed::{Lost, LostPacker, at, offset_from};

/// A wait while the trace is being read.
#[derive(Clone, Copy)]
pub(super) struct Span {
    pub(super) begin: EventId,
    end: OrNone<EventId>,
    /// Its [`number`] plus one, which leaves a niche for `Option`.
    on: NonZeroU64,
}

impl Span {
    pub(super) fn new(begin: EventId, on: WaitOn) -> Span {
        Span { begin, end: OrNone::default(), on: NonZeroU64::MIN.saturating_add(number(on)) }
    }

    /// What it waits for, without the duration of a sleep.
    pub(super) fn on(&self) -> WaitOn {
        of_number(self.on.get() - 1, || None)
    }

    pub(super) fn is_call(&self) -> bool {
        matches!(self.on(), WaitOn::Rpc(_))
    }

    pub(super) fn end(&self) -> Option<EventId> {
        self.end.get()
    }

    pub(super) fn end_at(&mut self, event: EventId) {
        self.end = Some(event).into();
    }
}

/// The waits of a trace in the order of their begins.
#[derive(Debug, Default)]
pub(super) struct Spans {
    /// The first event; the distance to the end plus one (0 if there is none); what the wait is for, see [`number`].
    rows: Packed<3>,
    lost: Lost,
}

/// Columns of `rows`.
const BEGIN: usize = 0;
const END: usize = 1;
const ON: usize = 2;

/// The number of bits that store the kind of object that a wait is for.
const SORT_BITS: u32 = 4;

impl Spans {
    /// Packs the waits, each with its [`Wait::lost`].
    pub(super) fn new(found: impl Iterator<Item = (Span, Option<EventId>)>) -> Spans {
        let (mut rows, mut all_lost) = (Packer::default(), LostPacker::default());
        for (place, (wait, lost)) in found.enumerate() {
            all_lost.note(place, wait.begin, lost);
            rows.push([wait.begin.0.into(), offset_from(wait.begin, wait.end()), wait.on.get() - 1]);
        }
        Spans { rows: rows.finish(), lost: all_lost.finish() }
    }

    #[inline]
    pub(super) fn len(&self) -> usize {
        self.rows.len()
    }

    /// The number of waits that began at or before `event`.
    pub(super) fn begun_by(&self, event: EventId) -> usize {
        self.rows.lower_bound(0..self.len(), BEGIN, u64::from(event.0) + 1)
    }

    /// The index of the wait that began at `event`.
    pub(super) fn began_at(&self, event: EventId) -> Option<usize> {
        self.begun_by(event).checked_sub(1).filter(|place| self.begin(*place) == event)
    }

    #[inline]
    pub(super) fn begin(&self, place: usize) -> EventId {
        EventId(self.rows.get(place, BEGIN) as u32)
    }

    /// The indexes of the waits that are known to be open at the end of the trace.
    pub(super) fn open(&self) -> impl Iterator<Item = usize> {
        let unended = self.rows.scan([END]).enumerate().filter(|(_, [end])| *end == 0);
        unended.map(|(place, _)| place).filter(|place| self.lost.of(*place, EventId(0)).is_none())
    }

    /// The indexes of the waits that have ended after at least `ns`.
    pub(super) fn finished_after(&self, trace: &Trace, ns: u64) -> impl Iterator<Item = usize> {
        self.rows.scan([BEGIN, END]).enumerate().filter_map(move |(place, [begin, end])| {
            let begin = EventId(begin as u32);
            let lasted = trace.ts(at(begin, end)?).saturating_sub(trace.ts(begin));
            (lasted >= ns).then_some(place)
        })
    }

    /// The indexes of the waits for locks.
    pub(super) fn on_locks(&self) -> impl Iterator<Item = usize> {
        let all = self.rows.scan([ON]).enumerate();
        all.filter_map(|(place, [on])| matches!(of_number(on, || None), WaitOn::Lock(_)).then_some(place))
    }

    /// Decodes the wait at `place`. `trace` must be the trace that it came from.
    pub(super) fn wait(&self, trace: &Trace, place: usize) -> Wait {
        let [begin, end, on] = self.rows.row(place);
        let begin = EventId(begin as u32);
        Wait {
            task: trace.head(begin).task.expect("only tasks wait"),
            begin,
            end: at(begin, end),
            lost: self.lost.of(place, begin),
            on: of_number(on, || trace.event(begin).typed::<Sleep<'_>>().and_then(|sleep| sleep.duration)),
        }
    }
}

/// Encodes what a wait is for: the kind of object in the low bits, and the object's index above them. The duration of a
/// sleep is not stored.
fn number(on: WaitOn) -> u64 {
    let (sort, row) = match on {
        WaitOn::Lock(lock) => (0, lock.index()),
        WaitOn::Join(task) => (1, task.index()),
        WaitOn::Rpc(rpc) => (2, rpc.index()),
        WaitOn::Sleep { .. } => (3, 0),
        WaitOn::Condition(condition) => (4, condition.index()),
        WaitOn::Channel { channel, sends: false } => (5, channel.index()),
        WaitOn::Channel { channel, sends: true } => (6, channel.index()),
        WaitOn::Group(group) => (7, group.index()),
        WaitOn::Semaphore(semaphore) => (8, semaphore.index()),
        WaitOn::Timer(timer) => (9, timer.index()),
        WaitOn::Poll => (10, 0),
    };
    (row as u64) << SORT_BITS | sort
}

/// Decodes the result of [`number`]. `for_ns` supplies the duration of a sleep.
fn of_number(number: u64, for_ns: impl Fn() -> Option<u64>) -> WaitOn {
    let row = (number >> SORT_BITS) as usize;
    match number & ((1 << SORT_BITS) - 1) {
        0 => WaitOn::Lock(LockId::from_index(row)),
        1 => WaitOn::Join(TaskId::from_index(row)),
        2 => WaitOn::Rpc(RpcId::from_index(row)),
        4 => WaitOn::Condition(ConditionId::from_index(row)),
        sort @ 5..=6 => WaitOn::Channel { channel: ChannelId::from_index(row), sends: sort == 6 },
        7 => WaitOn::Group(GroupId::from_index(row)),
        8 => WaitOn::Semaphore(SemaphoreId::from_index(row)),
        9 => WaitOn::Timer(TimerId::from_index(row)),
        10 => WaitOn::Poll,
        _ => WaitOn::Sleep { for_ns: for_ns() },
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::testing::trace_from_jsonl;

    proptest! {
        #![proptest_config(crate::test_support::seeded())]

        #[test]
        fn waits_round_trip(
            waits in prop::collection::vec((any::<u32>(), any::<[Option<u16>; 2]>()), 0..150)
        ) {
            let sleep = |event: usize| format!("{{\"ts\":{event},\"task\":{},\"kind\":\"sleep\",\"for\":{event}}}\n", event % 7);
            let trace = trace_from_jsonl(&(0..150).map(sleep).collect::<String>());
            let plain = (0..).zip(&waits).map(|(begin, (group, [end, lost]))| Wait {
                task: trace.event(EventId(begin)).task().expect("each names one"),
                begin: EventId(begin),
                end: end.map(|offset_from| EventId(begin + u32::from(offset_from))),
                lost: lost.map(|offset_from| EventId(begin + u32::from(offset_from))),
                on: if group % 3 == 0 { WaitOn::Sleep { for_ns: Some(begin.into()) } } else { WaitOn::Group(GroupId(*group)) },
            });
            let plain: Vec<Wait> = plain.collect();
            let spans = Spans::new(plain.iter().map(|wait| {
                let mut span = Span::new(wait.begin, wait.on);
                wait.end.into_iter().for_each(|end| span.end_at(end));
                (span, wait.lost)
            }));
            prop_assert!(spans.open().eq((0..plain.len()).filter(|place| plain[*place].is_open())));
            prop_assert_eq!(spans.len(), plain.len());
            for (place, wait) in plain.iter().enumerate() {
                prop_assert_eq!(spans.wait(&trace, place), *wait);
                prop_assert_eq!(spans.begin(place), wait.begin);
            }
        }
    }

    #[test]
    fn wait_targets_round_trip() {
        for row in [0, 1, u32::MAX] {
            let all = [
                WaitOn::Lock(LockId(row)),
                WaitOn::Join(TaskId(row)),
                WaitOn::Rpc(RpcId(row)),
                WaitOn::Sleep { for_ns: Some(row.into()) },
                WaitOn::Condition(ConditionId(row)),
                WaitOn::Channel { channel: ChannelId(row), sends: false },
                WaitOn::Channel { channel: ChannelId(row), sends: true },
                WaitOn::Group(GroupId(row)),
                WaitOn::Semaphore(SemaphoreId(row)),
                WaitOn::Timer(TimerId(row)),
                WaitOn::Poll,
            ];
            assert_eq!(all, all.map(|on| of_number(number(on), || Some(row.into()))));
        }
    }
}
