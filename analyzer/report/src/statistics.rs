//! Statistics on the durations of RPCs, lock waits and lock holds in a trace: histograms ([`Statistics`]) and
//! percentiles ([`Summary`]).
//!
//! An operation that does not end in the trace has no duration, and is counted separately. Only [`Contended`] includes
//! unfinished waits, measured up to the end of the trace.

mod leaderless;
mod summary;

use std::cmp::Reverse;
use std::collections::HashMap;
use std::ops::Range;

use peerscope_detect::facts::{Facts, Holders, Holds, Rpc, Wait, WaitOn};
use peerscope_trace::model::{EventId, LockId, PeerId};

pub use self::summary::Summary;

use crate::words::filter::Query;
use crate::words::names;

/// The clock that times are measured on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Clock {
    /// Real time.
    #[default]
    Real,
    /// A simulator's time.
    Simulated,
}

/// How many members of a histogram bar are kept, longest first. A user who clicks through them can reach only these.
const MOST_MEMBERS: usize = 1_000;
/// The most locks that are listed.
const MOST_LOCKS: usize = 50;
/// The most holders that are named for one wait.
const MOST_HOLDERS: usize = 4;

/// The user's filter for the statistics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counted {
    /// Count only operations that began in the selected time range, or in the visible range if none is selected.
    pub is_visible: bool,
    /// Count only operations that this peer began.
    pub peer: Option<PeerId>,
    /// Count only operations that began in this term.
    pub term: Option<u64>,
}

/// A filter like [`Counted`], with the time range resolved to a range of events.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wish {
    /// Count only operations whose first event has an id in this range; `None` means all.
    pub events: Option<Range<u32>>,
    /// Count only operations that this peer began.
    pub peer: Option<PeerId>,
    /// Count only operations that began in this term.
    pub term: Option<u64>,
    /// The clock on which durations are measured.
    pub clock: Clock,
}

/// One bar of a histogram: the operations in one range of durations.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bar {
    /// The lower bound of the range in ns, inclusive.
    pub from: u64,
    /// The upper bound of the range in ns, exclusive.
    pub to: u64,
    /// The number of operations.
    pub count: usize,
    /// The first event of each operation, longest first. At most 1,000 are kept.
    pub members: Vec<EventId>,
}

/// A histogram of durations, with logarithmic bars.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Histogram {
    /// The bars, from the shortest durations to the longest. Bars in between may be empty.
    pub bars: Vec<Bar>,
    /// The number of operations with a duration.
    pub count: usize,
    /// The number of operations without a duration, because the trace does not show their end.
    pub endless: usize,
}

impl Histogram {
    /// Returns an upper bound on the median, in ns: the end of the bar that contains it.
    pub fn half_within(&self) -> Option<u64> {
        let mut seen = 0;
        let middle = self.bars.iter().find(|bar| {
            seen += bar.count;
            2 * seen >= self.count
        });
        middle.map(|bar| bar.to)
    }
}

/// A lock for which tasks have waited.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contended {
    /// The lock.
    pub lock: LockId,
    /// Its display name.
    pub name: String,
    /// The total duration of all waits, in ns.
    pub waited: u64,
    /// How many waits there are.
    pub waits: usize,
    /// How many of them do not end in the trace.
    pub endless: usize,
    /// The duration of the longest wait, in ns. An unfinished wait is measured up to the end of the trace.
    pub longest: u64,
    /// The event that began the longest wait.
    pub event: EventId,
    /// The task that held the lock during the longest wait. If there were several, this lists them with their times,
    /// the longest first.
    pub holder: Option<String>,
}

/// Duration histograms and the most contended locks of a trace.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Statistics {
    /// RPC latencies, from the request to its outcome.
    pub calls: Histogram,
    /// Waits for locks.
    pub waits: Histogram,
    /// Holds of locks.
    pub holds: Histogram,
    /// The locks with the highest total wait time.
    pub locks: Vec<Contended>,
    /// The number of contended locks that are not in `locks`.
    pub other_locks: usize,
    /// All Raft terms of the trace, in ascending order.
    pub terms: Vec<u64>,
}

impl Statistics {
    /// Computes the statistics for the operations that `wish` selects.
    pub fn new(facts: &Facts<'_>, wish: &Wish) -> Statistics {
        let counter = Counter { facts, wish, query: &Query::default() };
        let (waits, locks) = counter.waits();
        let other_locks = locks.len().saturating_sub(MOST_LOCKS);
        let locks = locks.into_iter().take(MOST_LOCKS).map(|lock| counter.summarize(lock)).collect();
        let terms = facts.trace().terms().into_iter().collect();
        Statistics {
            calls: histogram(counter.calls()),
            waits,
            holds: histogram(counter.holds()),
            locks,
            other_locks,
            terms,
        }
    }
}

fn histogram<T>(samples: impl Iterator<Item = (T, EventId, Option<u64>)>) -> Histogram {
    let mut tally = Tally::default();
    samples.for_each(|(_, event, length)| tally.add(event, length));
    tally.finish()
}

/// A histogram under construction.
#[derive(Default)]
struct Tally {
    /// The bars, indexed by [`place`].
    bars: Vec<Members>,
    count: usize,
    endless: usize,
}

#[derive(Default)]
struct Members {
    count: usize,
    longest: Vec<(Reverse<u64>, EventId)>,
}

impl Members {
    fn cut(&mut self) {
        self.longest.sort();
        self.longest.truncate(MOST_MEMBERS);
    }
}

impl Tally {
    /// Counts the operation that `event` began. A `length` of `None` means that it did not end.
    fn add(&mut self, event: EventId, length: Option<u64>) {
        let Some(ns) = length else {
            self.endless += 1;
            return;
        };
        self.count += 1;
        let place = place(ns);
        if self.bars.len() <= place {
            self.bars.resize_with(place + 1, Members::default);
        }
        let bar = &mut self.bars[place];
        bar.count += 1;
        bar.longest.push((Reverse(ns), event));
        // Trim in batches, so that the amortized cost per member stays constant.
        if bar.longest.len() == 2 * MOST_MEMBERS {
            bar.cut();
        }
    }

    fn finish(self) -> Histogram {
        let Tally { bars, count, endless } = self;
        let first = bars.iter().position(|bar| bar.count > 0).unwrap_or(0);
        let bar = |(place, mut bar): (usize, Members)| {
            bar.cut();
            let members = bar.longest.into_iter().map(|(_, event)| event).collect();
            Bar { from: edge(place), to: edge(place + 1), count: bar.count, members }
        };
        Histogram { bars: bars.into_iter().enumerate().skip(first).map(bar).collect(), count, endless }
    }
}

/// The bar for a duration. Each power of ten has three bars, starting at 1, 2 and 5. A duration of 0 is in the first
/// bar.
fn place(ns: u64) -> usize {
    let power = ns.max(1).ilog10();
    let part = match ns / 10_u64.pow(power) {
        0 | 1 => 0,
        2..5 => 1,
        _ => 2,
    };
    3 * power as usize + part
}

/// The shortest length in the bar at `place`, in ns.
fn edge(place: usize) -> u64 {
    let part = if place == 0 { 0 } else { [1, 2, 5][place % 3] };
    10_u64.checked_pow((place / 3) as u32).map_or(u64::MAX, |power| power.saturating_mul(part))
}

struct Counter<'f, 't> {
    facts: &'f Facts<'t>,
    wish: &'f Wish,
    query: &'f Query,
}

/// The running totals of the waits for one lock.
struct Waited {
    lock: LockId,
    all: u64,
    waits: usize,
    endless: usize,
    longest: (u64, EventId),
}

impl Counter<'_, '_> {
    fn is_wanted(&self, event: EventId) -> bool {
        let Wish { events, peer, term, .. } = self.wish;
        let begun = || self.facts.trace().event(event);
        events.as_ref().is_none_or(|events| events.contains(&event.0))
            && peer.is_none_or(|peer| begun().peer() == Some(peer))
            && term.is_none_or(|term| begun().term().is_some_and(|of| of.0 == term))
            && self.query.matches(self.facts, event)
    }

    /// The last event before the selected range, and the first one after it.
    fn edges(&self) -> (Option<EventId>, EventId) {
        let events = self.wish.events.clone().unwrap_or(0..u32::MAX);
        (events.start.checked_sub(1).map(EventId), EventId(events.end))
    }

    /// The time of `event` on the selected clock, in ns.
    fn at(&self, event: EventId) -> Option<u64> {
        let event = self.facts.trace().event(event);
        match self.wish.clock {
            Clock::Real => Some(event.ts()),
            Clock::Simulated => event.sim(),
        }
    }

    fn length(&self, begin: EventId, end: Option<EventId>) -> Option<u64> {
        Some(self.at(end?)?.saturating_sub(self.at(begin)?))
    }

    /// The selected RPCs, each with its first event and duration.
    fn calls(&self) -> impl Iterator<Item = (Rpc<'_>, EventId, Option<u64>)> {
        self.facts.rpcs().all().filter_map(|rpc| {
            let first = rpc.first_step().filter(|first| self.is_wanted(*first))?;
            // If two requests share an id, the return may belong to either.
            let end = rpc.return_.filter(|_| rpc.send.is_some() && !rpc.ambiguous);
            Some((rpc, first, self.length(first, end)))
        })
    }

    fn holds(&self) -> impl Iterator<Item = (LockId, EventId, Option<u64>)> {
        let (before, end) = self.edges();
        let holds: &Holds<'_> = self.facts.holds();
        let holds = before.map_or_else(|| holds.all(), |before| holds.after(before));
        let wanted = holds.take_while(move |hold| hold.acquire < end).filter(|hold| self.is_wanted(hold.acquire));
        wanted.map(|hold| {
            (hold.lock, hold.acquire, self.length(hold.acquire, hold.release.filter(|_| hold.lost.is_none())))
        })
    }

    fn lock_waits(&self) -> impl Iterator<Item = (LockId, Wait, Option<u64>)> {
        let (waits, (before, end)) = (self.facts.waits(), self.edges());
        let earlier = before.map_or(0, |before| waits.begun_by(before).len());
        waits.all().skip(earlier).take_while(move |wait| wait.begin < end).filter_map(|wait| {
            let WaitOn::Lock(lock) = wait.on else { return None };
            self.is_wanted(wait.begin)
                .then(|| (lock, wait, self.length(wait.begin, wait.end.filter(|_| wait.lost.is_none()))))
        })
    }

    /// Returns the histogram of lock waits, and the locks in descending order of total wait time.
    fn waits(&self) -> (Histogram, Vec<Waited>) {
        let mut tally = Tally::default();
        let mut locks: HashMap<LockId, Waited> = HashMap::new();
        for (lock, wait, length) in self.lock_waits() {
            tally.add(wait.begin, length);
            let known = length.unwrap_or_else(|| self.known_length(&wait));
            let of_lock =
                locks.entry(lock).or_insert(Waited { lock, all: 0, waits: 0, endless: 0, longest: (0, wait.begin) });
            of_lock.all = of_lock.all.saturating_add(known);
            of_lock.waits += 1;
            of_lock.endless += usize::from(length.is_none());
            if known > of_lock.longest.0 {
                of_lock.longest = (known, wait.begin);
            }
        }
        let mut locks: Vec<Waited> = locks.into_values().collect();
        locks.sort_by_key(|lock| (Reverse(lock.all), lock.lock));
        (tally.finish(), locks)
    }

    /// How long an unfinished wait is known to have lasted.
    fn known_length(&self, wait: &Wait) -> u64 {
        let trace = self.facts.trace();
        let ending = trace.endings().cutting(trace, wait.begin, wait.lost).map(|ending| ending.nearest);
        let last = EventId(trace.len().saturating_sub(1) as u32);
        self.length(wait.begin, ending.or(wait.lost).or(Some(last))).unwrap_or(0)
    }

    /// The holders during the wait that begins at `event`.
    fn holders(&self, event: EventId) -> Holders {
        // An event without a simulated time takes that of the wait's start.
        let time = |other| self.at(other).or(self.at(event)).unwrap_or(0);
        let wait = self.facts.waits().began_at(event);
        wait.map(|wait| self.facts.holders_on_clock(&wait, &time)).unwrap_or_default()
    }

    fn summarize(&self, lock: Waited) -> Contended {
        let Waited { lock, all: waited, waits, endless, longest: (longest, event) } = lock;
        let holders = self.holders(event);
        let holder = match holders.sole() {
            Some(only) => Some(names::author(self.facts.trace(), only.hold.acquire)),
            None => holders.are_several().then(|| names::holders(self.facts.trace(), &holders, MOST_HOLDERS)),
        };
        Contended { lock, name: names::lock(self.facts, lock), waited, waits, endless, longest, event, holder }
    }
}

#[cfg(test)]
mod tests {
    use peerscope_trace::model::Dense as _;
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    /// Task 2 waits 3 µs for a lock that task 1 holds, and task 3 waits forever. One RPC takes 40 µs, and another never
    /// returns.
    const TRACE: &str = r#"
        {"ts":1000,"peer":0,"task":1,"term":1,"kind":"lock.acquire","lock":"a","seq":1}
        {"ts":2000,"peer":0,"task":2,"term":1,"kind":"lock.wait","lock":"a"}
        {"ts":5000,"peer":0,"task":1,"term":1,"kind":"lock.release","lock":"a","seq":1}
        {"ts":5000,"peer":0,"task":2,"term":1,"kind":"lock.acquire","lock":"a","seq":2}
        {"ts":6000,"peer":1,"task":3,"term":2,"kind":"lock.wait","lock":"a"}
        {"ts":7000,"peer":1,"task":4,"term":2,"kind":"rpc.send","rpc":1,"method":"Vote","to":0}
        {"ts":8000,"peer":1,"task":5,"term":2,"kind":"rpc.send","rpc":2,"method":"Vote","to":0}
        {"ts":47000,"peer":1,"task":4,"term":2,"kind":"rpc.return","rpc":1,"outcome":"ok"}
    "#;

    fn counted(wish: &Wish) -> Statistics {
        let trace = trace_from_jsonl(TRACE);
        Statistics::new(&Facts::new(&trace, &[]), wish)
    }

    /// `from..to: members`, then how many have no end.
    fn bars(histogram: &Histogram) -> (Vec<String>, usize) {
        let bar = |bar: &Bar| {
            let members: Vec<_> = bar.members.iter().map(|event| event.0).collect();
            format!("{}..{}: {members:?}", bar.from, bar.to)
        };
        (histogram.bars.iter().filter(|bar| bar.count > 0).map(bar).collect(), histogram.endless)
    }

    #[test]
    fn lengths_are_counted_and_what_never_ends_is_not_dropped() {
        let all = counted(&Wish::default());
        assert_eq!(bars(&all.calls), (vec!["20000..50000: [5]".to_owned()], 1));
        assert_eq!(bars(&all.waits), (vec!["2000..5000: [1]".to_owned()], 1));
        assert_eq!(bars(&all.holds), (vec!["2000..5000: [0]".to_owned()], 1));
        assert_eq!((all.calls.half_within(), all.terms.as_slice()), (Some(50_000), &[1, 2][..]));
        let [lock] = &all.locks[..] else { panic!("{:?}", all.locks) };
        assert_eq!((lock.name.as_str(), lock.waits, lock.endless), ("a", 2, 1));
        assert_eq!((lock.waited, lock.longest, lock.event), (3_000 + 41_000, 41_000, EventId(4)));
        assert_eq!(lock.holder.as_deref(), Some("task 2 of peer 0"));
    }

    #[test]
    fn the_longest_wait_lists_its_holders_with_the_longest_first() {
        let trace = trace_from_jsonl(
            r#"
            {"ts":0,"task":"quick","kind":"lock.acquire","lock":"mu"}
            {"ts":0,"task":"victim","kind":"lock.wait","lock":"mu"}
            {"ts":1000000,"task":"quick","kind":"lock.release","lock":"mu"}
            {"ts":1000000,"task":"slow","kind":"lock.acquire","lock":"mu"}
            {"ts":9000000,"task":"slow","kind":"lock.release","lock":"mu"}
            {"ts":9000000,"task":"victim","kind":"lock.acquire","lock":"mu"}
            "#,
        );
        let facts = Facts::new(&trace, &[]);
        let [long, short] = [8_000_000, 1_000_000].map(crate::report::duration::format);
        let holders = format!("slow for {long} and quick for {short}");
        assert_eq!(Statistics::new(&facts, &Wish::default()).locks[0].holder, Some(holders.clone()));

        let summary = Summary::new(&facts, &Query::default(), Clock::Real);
        let mut text = Vec::new();
        summary.write_text(&mut text).unwrap();
        let text = String::from_utf8(text).unwrap();
        assert!(text.contains(&format!("mu #1: held by {holders}\n")), "{text}");
        let json = serde_json::to_value(&summary).unwrap();
        let longest = serde_json::json!({"name": "slow", "event": 3, "held_ns": 8_000_000});
        assert_eq!(json["lock_waits"][0]["max_holders"][0], longest);
    }

    #[test]
    fn only_what_was_asked_for_is_counted() {
        let of = |wish: Wish| {
            let all = counted(&wish);
            let sum = |histogram: &Histogram| (histogram.count, histogram.endless);
            (sum(&all.calls), sum(&all.waits), sum(&all.holds), all.locks.len())
        };
        assert_eq!(of(Wish { term: Some(1), ..Wish::default() }), ((0, 0), (1, 0), (1, 1), 1));
        assert_eq!(of(Wish { term: Some(9), ..Wish::default() }), ((0, 0), (0, 0), (0, 0), 0));
        assert_eq!(of(Wish { peer: Some(PeerId::from_index(1)), ..Wish::default() }), ((1, 1), (0, 1), (0, 0), 1));
        assert_eq!(of(Wish { events: Some(1..4), ..Wish::default() }), ((0, 0), (1, 0), (0, 1), 1));
        assert_eq!(of(Wish { events: Some(0..1), ..Wish::default() }), ((0, 0), (0, 0), (1, 0), 0));
        // This trace has no simulated times.
        assert_eq!(of(Wish { clock: Clock::Simulated, ..Wish::default() }), ((0, 2), (0, 2), (0, 2), 1));
    }

    #[test]
    fn each_length_is_in_one_bar() {
        let lengths = [0, 1, 2, 4, 5, 9, 10, 19, 20, 999, 1_000, 5_000_000, 10_000_000, u64::MAX];
        for ns in lengths {
            let place = place(ns);
            assert!(edge(place) <= ns && (ns < edge(place + 1) || ns == u64::MAX), "{ns} at {place}");
        }
        assert_eq!([0, 1, 2, 3, 4].map(edge), [0, 2, 5, 10, 20]);
    }

    #[test]
    fn of_thousands_the_longest_can_be_reached() {
        let mut tally = Tally::default();
        (0..5_000).for_each(|event| tally.add(EventId(event), Some(100_000 + u64::from(event))));
        let histogram = tally.finish();
        let [bar] = &histogram.bars[..] else { panic!("{} bars", histogram.bars.len()) };
        assert_eq!((bar.count, bar.members.len()), (5_000, MOST_MEMBERS));
        assert_eq!((bar.members[0], bar.members[MOST_MEMBERS - 1]), (EventId(4_999), EventId(4_000)));
    }
}
